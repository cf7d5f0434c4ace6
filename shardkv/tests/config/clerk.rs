//! A clerk for tests: the student's clerk, with every operation recorded and supervised.

use labtest::{Rule, rules};
use linearizability::models::{KvInput, KvStore};
use service_testbed::kv::{self, Expected, WrongRead, appends};
use service_testbed::{
    ClerkLog, Deferred, Host, PendingOperation, Recordable, RequestSummary, call_text, clerk_name,
};

use super::{Config, EACH, adapter, members, shard_of};

/// A clerk of the store. When it is dropped, its connections close.
pub(crate) type TestClerk = kv::TestClerk<Supervised>;

/// The student's clerk, whose operations the harness records and supervises.
pub(crate) struct Supervised {
    cfg: Config,
    host: Host,
    log: ClerkLog<KvStore>,
    clerk: Deferred<adapter::Store>,
}

impl Config {
    /// Makes a clerk of the store.
    pub(crate) fn clerk(&self) -> TestClerk {
        TestClerk::new(self.supervised(None))
    }

    /// Makes a clerk. With the id of a group, its requests go there, whichever group it means to ask.
    pub(super) fn supervised(&self, group: Option<u64>) -> Supervised {
        let route = move |server: usize| group.map_or(server, |id| members(id).start + server % EACH);
        let host = self.clerk_host(&Vec::from_iter(self.all()));
        let servers = host.clients().to_vec();
        let clerk = Deferred::new(move || adapter::store(servers, route));
        Supervised { cfg: self.clone(), log: self.history.log(host.number()), host, clerk }
    }

    /// The message for an operation of a clerk that has not returned.
    fn overdue(&self, clerk: usize, input: &KvInput, pending: PendingOperation) -> String {
        let shard = shard_of(input.key());
        let (operation, name) = (call_text::<KvStore>(input), clerk_name(clerk));
        let calls = self.calls.why_unanswered(clerk, &name).map_or(String::new(), |calls| calls + "\n");
        let hint = calls + &self.whereabouts(shard);
        pending.overdue(&format!("{operation} of {name}, in shard {shard}"), &hint)
    }
}

impl kv::Store for Supervised {
    fn number(&self) -> usize {
        self.host.number()
    }

    fn execute(&mut self, input: &KvInput) -> String {
        let Supervised { cfg, host, log, clerk } = self;
        let number = host.number();
        let RequestSummary { key, value: written, .. } = KvStore::request(input);
        if let Some(text) = written {
            cfg.owners.begin(number, key, text);
        }
        let (clone, asked) = (cfg.clone(), input.clone());
        let message = move |pending| clone.overdue(number, &asked, pending);
        let answer =
            cfg.watchdog.call(&rules::SHARDS_SERVED, message, || log.record(input, || clerk.made()(input)));
        cfg.calls.forget(number);
        if written.is_some() {
            cfg.owners.end(number);
        }
        answer
    }

    fn fail(&self, read: WrongRead<'_>) -> ! {
        let WrongRead { key, value, expected, rule, text } = read;
        match expected {
            Expected::Value(expected) => {
                if let Some((text, times)) = self.cfg.owners.repeated(key, value) {
                    let text = format!(
                        "{} read the wrong value of {key:?}: {text:?} was appended once, but is there {times} \
                         times",
                        clerk_name(self.number())
                    );
                    self.cfg.fail_under(&rules::EXECUTED_ONCE, text);
                }
                // The text that was written last is at the end of the value.
                let last = self.cfg.owners.last_of(key, expected);
                self.fail_read(key, &last, rule, text)
            }
            Expected::Appends { client, count } => {
                let mut texts = (0..count).map(|number| appends::text(client, number));
                let missing = texts.find(|text| !value.contains(text)).unwrap_or_default();
                self.fail_read(key, &missing, rule, text)
            }
        }
    }
}

impl Supervised {
    /// Fails because the clerk has read a value that lacks the text `missing` or repeats another. If the shard has
    /// moved since the missing write, the rule is that shards arrive whole.
    #[track_caller]
    fn fail_read(&self, key: &str, missing: &str, rule: &'static Rule, text: String) -> ! {
        let owners = &self.cfg.owners;
        let moved = owners.moved(self.host.number(), key, missing).filter(|_| rule != &rules::EXECUTED_ONCE);
        let Some((from, to)) = moved else { self.cfg.fail_under(rule, text) };
        let shard = shard_of(key);
        // If the groups differ, the shard may have moved before the write, and the old owner may have gone on reading.
        let between = match (owners.was_unassigned(shard), from == to) {
            (true, _) => format!(" shard {shard} belonged to no group for a while,"),
            (false, true) => format!(" a configuration took shard {shard} from it after the write began,"),
            (false, false) => String::new(),
        };
        let text =
            format!("{text}. Group {from} answered that write,{between} and group {to} answered the read");
        self.cfg.fail_under(&rules::SHARDS_WHOLE, text)
    }
}
