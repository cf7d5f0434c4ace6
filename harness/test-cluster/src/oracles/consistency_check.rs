//! **The consistency check.** "Reply false if log doesn't contain an entry at prevLogIndex whose term matches
//! prevLogTerm" (figure 2, AppendEntries, receiver 2). This holds for heartbeats too, since they carry a commit index.
//!
//! Harm: a follower has a deposed leader's entry at that index, or none. After the success, the leader counts a copy
//! that does not exist, and the follower applies the deposed leader's entry.
//!
//! Why it has no false positives: a server gets an entry only from a message (AppendEntries or a snapshot) or
//! by making it as the leader of the entry's term. The oracle counts everything that ever reached the server, in any of
//! its lives, including entries that have been deleted since. A leader may save an entry and crash before it shows that
//! it leads, so an entry also counts for the server that first sent it, even in a later term. Everything inside a
//! snapshot that reached the server is committed and matches every leader. An entry also counts if a custom message
//! can have brought it.

use std::collections::BTreeSet;

use super::log_matching::LogMatching;
use super::rules::CONSISTENCY_CHECK as RULE;
use super::{CustomMessages, Judged, Witness};
use crate::events::{Content, EventView};

pub(crate) struct ConsistencyCheck {
    servers: Vec<Server>,
}

#[derive(Default)]
struct Server {
    /// Terms that the server has led.
    led: BTreeSet<u64>,
    /// The last index of the newest snapshot that reached the server.
    snapshot: u64,
}

impl ConsistencyCheck {
    pub(crate) fn new(servers: usize) -> ConsistencyCheck {
        ConsistencyCheck { servers: (0..servers).map(|_| Server::default()).collect() }
    }

    pub(crate) fn see(&mut self, seen: &EventView<'_>, log: &LogMatching, custom: &CustomMessages) -> Judged {
        if let Some((life, term)) = seen.leads {
            self.servers[life.server].led.insert(term);
        }
        if let Some(arrival) = seen.arrival {
            if let Content::InstallSnapshot(install) = arrival.request {
                let server = &mut self.servers[arrival.to.server];
                server.snapshot = server.snapshot.max(install.last_included_index);
            }
        }
        let Some(answer) = seen.answer else { return Ok(()) };
        let (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) =
            (answer.request, answer.reply)
        else {
            return Ok(());
        };
        let follower = answer.from.server;
        let server = &self.servers[follower];
        let (index, term) = (asked.prev_log_index, asked.prev_log_term);
        let may_have = index <= server.snapshot
            || server.led.contains(&term)
            || log.was_made_by(follower, index, term)
            || log.has_reached(follower, index, term);
        if reply.success && !may_have && !custom.relaxes_for_entry(&RULE, follower, (index, term)) {
            let fact = match (&log.terms_at(follower, index)[..], log.own_term_at(follower, index)) {
                ([], None) => format!("it had never received an entry {index}"),
                ([], Some(own)) => {
                    format!("it had received no entry {index}, and had last made one itself in term {own}")
                }
                ([other], _) => format!("the only entry {index} that it had received is from term {other}"),
                _ => format!("every entry {index} that it had received is from another term"),
            };
            return Witness::of(seen.observed())
                .with(format_args!("prev_log_index {index}, prev_log_term {term}"))
                .although(fact)
                .citing([answer.begun])
                .index(index)
                .term(asked.term)
                .breaks(&RULE);
        }
        Ok(())
    }
}
