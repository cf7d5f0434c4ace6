//! A clerk for tests: the student's clerk, with every operation recorded and supervised.

use std::sync::Arc;
use std::thread;

use labrpc::Client;
use labtest::{Rule, observe, rules, seconds};
use linearizability::Model;
use linearizability::models::{KvClient, KvInput, KvStore};
use shardkv::Clerk;

use super::{Config, controllers, ends, make_end, shard_of};
use crate::admin::Duty;
use crate::appends;

/// Advice if an operation does not return, and nothing shows where its shard is.
const OF_STORE: &str = "the shard's group must serve it as soon as it has arrived";

/// Advice for a shard to which no write has been answered yet.
const OF_FIRST: &str = "no write to this shard has been answered yet.\nIf its group has a leader: does it wait \
                        for the shard, although no group has had it before?";

/// Advice that is added for a shard that belonged to no group.
const OF_ORPHANS: &str = ". Before that, all groups had left, and the shard belonged to group 0, which does not \
                          exist. The last owner must keep it and remember that, also in snapshots. Then it must \
                          send it to the next owner, or serve it if that is itself";

/// A clerk of the store.
pub(crate) struct TestClerk {
    cfg: Config,
    number: usize,
    log: KvClient,
    clerk: Clerk,
    clients: Vec<Client>,
}

impl TestClerk {
    pub(super) fn new(cfg: &Config, number: usize) -> TestClerk {
        let clients = ends::clients(&cfg.run, cfg.network(), &format!("clerk {number}"));
        let clerk = Clerk::new(controllers(&clients), make_end(clients.clone()));
        TestClerk { cfg: cfg.clone(), number, log: cfg.record.client(number), clerk, clients }
    }

    /// The clerk's number, which identifies it in an [`End`](super::End).
    pub(crate) fn number(&self) -> usize {
        self.number
    }

    #[track_caller]
    pub(crate) fn get(&mut self, key: &str) -> String {
        self.execute(KvInput::get(key), |clerk| clerk.get(key))
    }

    #[track_caller]
    pub(crate) fn put(&mut self, key: &str, value: &str) {
        self.execute(KvInput::put(key, value), |clerk| {
            clerk.put(key, value);
            String::new()
        });
    }

    #[track_caller]
    pub(crate) fn append(&mut self, key: &str, value: &str) {
        self.execute(KvInput::append(key, value), |clerk| {
            clerk.append(key, value);
            String::new()
        });
    }

    #[track_caller]
    fn execute(&mut self, input: KvInput, operation: impl FnOnce(&mut Clerk) -> String) -> String {
        let TestClerk { cfg, number, log, clerk, .. } = self;
        let (op, key, value) = match &input {
            KvInput::Get { key } => ("get", key, None),
            KvInput::Put { key, value } => ("put", key, Some(&**value)),
            KvInput::Append { key, value } => ("append", key, Some(&**value)),
        };
        let (key, is_read) = (key.to_string(), value.is_none());
        let asked = cfg.run.client_asks(&format!("clerk {number}"), op, &key, value);
        let call = observe(|| {
            cfg.record.number(*number, asked);
            log.call(input.clone()).note(format!("from {}", seconds(cfg.run.elapsed())))
        });
        if !is_read {
            cfg.owners.begin(*number, &key, value.unwrap_or_default());
        }
        let what =
            || format!("{} of clerk {number}, in shard {}", KvStore.describe(&input, None), shard_of(&key));
        cfg.scene.begin(*number, cfg.run.elapsed());
        let (its, shard, called) = (cfg.clone(), shard_of(&key), cfg.run.elapsed());
        let asker = *number;
        let hint = move || {
            let usual = if its.owners.was_served(shard) { OF_STORE } else { OF_FIRST };
            let orphan = if its.owners.was_nobodys(shard) { OF_ORPHANS } else { "" };
            let why = its.scene.asks_wrong_group(asker, shard).or_else(|| its.why_not_served(shard));
            let why = why.unwrap_or_else(|| usual.to_owned());
            // A guess stays below the first line.
            match why.split_once(".\n") {
                Some((fact, guess)) => format!("{fact}{orphan}.\n{guess}"),
                None => why + orphan,
            }
        };
        let duty = Duty { rule: &rules::SHARDS_SERVED, hint: Arc::new(hint) };
        let answer = cfg.waiting.call(duty, what, || operation(clerk));
        cfg.trail.returned(*number, &key, value, called);
        cfg.scene.end(*number);
        observe(|| if is_read { call.returned_value(&answer) } else { call.returned() });
        if !is_read {
            cfg.owners.end(*number);
        }
        cfg.run.client_told(asked, is_read.then_some(&answer));
        answer
    }

    /// Fails unless `key` has this value.
    #[track_caller]
    pub(crate) fn check(&mut self, key: &str, expected: &str) {
        let value = self.get(key);
        if value != expected {
            if let Some((text, times)) = self.cfg.owners.repeated(key, &value) {
                let text = format!(
                    "clerk {} read the wrong value of {key:?}: {text:?} was appended once, but is there {times} \
                     times: a repeated request must not be executed again (section 8)",
                    self.number
                );
                self.fail_read(key, &value, true, "", &rules::EXECUTED_ONCE, text);
            }
            let difference = appends::difference(expected, &value);
            let text = format!("clerk {} read the wrong value of {key:?}: {difference}", self.number);
            // The text that was written last is at the end of the value.
            let last = self.cfg.owners.last_of(key, expected);
            let begins = value.chars().next() == expected.chars().next();
            self.fail_read(key, &value, begins, &last, &rules::LINEARIZABLE, text);
        }
    }

    /// Fails unless `key` holds the first `count` texts of `client`, each once and in order.
    #[track_caller]
    pub(crate) fn check_appends(&mut self, key: &str, client: usize, count: usize) {
        let value = self.get(key);
        if let Some((rule, objection)) = appends::objection(&value, client, count) {
            let text = format!("key {key:?} has a wrong value: {objection}");
            let texts = (0..count).map(|number| appends::text(client, number));
            let missing = texts.into_iter().find(|text| !value.contains(text)).unwrap_or_default();
            let begins = value.contains(&appends::text(client, 0));
            self.fail_read(key, &value, begins, &missing, rule, text);
        }
    }

    /// Fails because the clerk has read `value`, which lacks the text `missing`. `begins` tells whether the
    /// value begins as it should. If the shard has moved since that write, the message names the move as the
    /// reason.
    #[track_caller]
    fn fail_read(
        &self,
        key: &str,
        value: &str,
        begins: bool,
        missing: &str,
        rule: &'static Rule,
        text: String,
    ) -> ! {
        if rule == &rules::EXECUTED_ONCE {
            let twice = self.cfg.owners.repeated(key, value);
            let why = twice.and_then(|(text, _)| self.cfg.trail.with(|seen| seen.why_twice(key, &text)));
            self.cfg.run.fail_under(rule, why.map_or_else(|| text.clone(), |why| format!("{text}. {why}")))
        }
        // A write that is refused must leave no trace. A server that counts it as executed would confirm it
        // at the clerk's next attempt.
        let refused = self.cfg.owners.refused_by(key, missing).map_or(String::new(), |server| {
            format!(
                " Did server {server}, which the clerk had asked before, refuse the write, and count it as executed all the same?"
            )
        });
        let Some((from, to)) = self.cfg.owners.moved(self.number, key, missing) else {
            let why = "Did a late copy of the shard replace it, or did a server answer that no longer leads?";
            self.cfg.run.fail_under(rule, format!("{text}.{refused}\n{why}"))
        };
        let shard = shard_of(key);
        if self.cfg.owners.was_nobodys(shard) {
            let text = format!(
                "{text}. Group {from} executed that write. Then all groups left, shard {shard} belonged to none, \
                 and group {to} answered the read. The last owner must keep a shard and send it to the next one: \
                 does the next owner take a shard of group 0 for a new one?"
            );
            self.cfg.run.fail_under(&rules::SHARDS_WHOLE, text)
        }
        let mut owners = Vec::from_iter(self.cfg.configurations.all().values().map(|it| it.shards[shard]));
        owners.dedup();
        let has_left = value.is_empty() && owners.last().is_some_and(|owner| *owner != to);
        if let Some(why) =
            self.cfg.trail.with(|seen| seen.why_missing(key, missing, value, to, has_left, &owners))
        {
            let text = format!(
                "{text}. Group {from} executed that write, shard {shard} has moved since, and group {to} answered the read: {why}"
            );
            self.cfg.run.fail_under(&rules::SHARDS_WHOLE, text)
        }
        let why = if value.is_empty() {
            "was the shard served before it had arrived or after it had been sent, or was it lost on the way?"
        } else if begins {
            "earlier writes are still there: did an older copy replace the shard, or was the write executed after \
             the shard had been sent?"
        } else {
            "all earlier writes are gone: was the shard served before it had arrived, deleted before the new owner \
             had it, or written after it had been sent?"
        };
        let text = format!(
            "{text}. Group {from} executed that write, shard {shard} has moved since, and group {to} answered the read: {why}{refused}"
        );
        self.cfg.run.fail_under(&rules::SHARDS_WHOLE, text)
    }
}

impl Drop for TestClerk {
    fn drop(&mut self) {
        if !thread::panicking() {
            self.clients.iter().for_each(|client| self.cfg.network().close(client));
        }
    }
}
