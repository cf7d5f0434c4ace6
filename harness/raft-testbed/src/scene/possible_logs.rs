//! The logs that a correct server can have, given the entries that it has appended, received and acknowledged.

use std::fmt;

use labrpc::{CallId, Step};
use litemap::LiteMap;
use test_runner::events::ServerMessage;
use test_runner::events::{Content, Event, EventKind};

use super::history::EventsSoFar;

/// The last entry of a log. The greater of two is more up-to-date (section 5.4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LogEnd {
    pub(super) term: u64,
    pub(super) index: u64,
}

impl LogEnd {
    pub(super) fn new(index: u64, term: u64) -> LogEnd {
        // There is no entry 0, so a solution may send any term for it.
        LogEnd { index, term: if index == 0 { 0 } else { term } }
    }
}

impl fmt::Display for LogEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {} of term {}", self.index, self.term)
    }
}

/// The entries with which the log of `server` can end when it stands for `term`: in its present life, and before it
/// hears from a leader of that term or a later one. The list is empty if the server has applied entries that no
/// readable message has brought.
pub(super) fn possible_ends(history: EventsSoFar<'_>, server: usize, term: u64) -> Vec<LogEnd> {
    let started = history.start_of(server);
    let is_too_late = |event: &&Event| {
        let arrival = ServerMessage::of(event).filter(|hop| hop.to == server && hop.step == Step::Delivered);
        event.number > started && arrival.is_some_and(|hop| hop.content.term_led() >= Some(term))
    };
    let mut log = Log::default();
    log.store(LogEnd::new(0, 0));
    for event in history.events().take_while(|event| !is_too_late(event)) {
        log.see(server, event);
    }
    log.possible_ends()
}

/// The event that shows that a server has an entry: its first reply that acknowledges it, or the answer of `start`.
pub(super) fn source_of<'a>(history: EventsSoFar<'a>, server: usize, entry: LogEnd) -> Option<&'a Event> {
    history.events().find(|event| match event.what {
        EventKind::Accept { life, index, term, .. } => {
            life.server == server && LogEnd::new(index, term) == entry
        }
        _ => {
            let reply = ServerMessage::of(event).filter(|hop| hop.from == server && hop.step == Step::Sent);
            reply
                .and_then(|reply| reply.accepted())
                .is_some_and(|request| entries_of(request).contains(&entry))
        }
    })
}

#[derive(Default)]
struct Log {
    /// The term of each entry that a message has shown, by its index.
    terms: LiteMap<u64, u64>,
    /// The log reaches at least this index.
    certain: u64,
    /// The log reaches at least this index after a crash too.
    promised: u64,
    /// The last entry of each request that has arrived and has no reply yet. The server may have stored it.
    unanswered: Vec<(CallId, LogEnd)>,
}

impl Log {
    fn see(&mut self, server: usize, event: &Event) {
        match event.what {
            EventKind::Accept { life, index, term, .. } if life.server == server => {
                self.store(LogEnd::new(index, term));
                self.certain = index;
            }
            EventKind::Apply { life, index, .. } | EventKind::ApplySnapshot { life, index, .. }
                if life.server == server =>
            {
                self.promise(index);
            }
            // A leader may save its own entries later than it sends them.
            EventKind::Start { life, .. } if life.server == server => self.certain = self.promised,
            _ => match ServerMessage::of(event) {
                Some(hop) if hop.to == server && hop.step == Step::Delivered => {
                    self.unanswered
                        .extend(entries_of(hop.content).pop().map(|last| (hop.message.call, last)));
                }
                Some(hop) if hop.from == server && hop.step == Step::Sent => self.sends(&hop),
                _ => {}
            },
        }
    }

    fn sends(&mut self, hop: &ServerMessage<'_>) {
        self.unanswered.retain(|(call, _)| *call != hop.message.call);
        for entry in hop.accepted().map(entries_of).unwrap_or_default() {
            self.store(entry);
            self.promise(entry.index);
        }
        if let Content::AppendEntries(append) = hop.content {
            self.promise(append.leader_commit);
        }
    }

    /// "If an existing entry conflicts with a new one (same index but different terms), delete the existing entry and
    /// all that follow it" (figure 2). Figure 13 says the same of a snapshot's last entry.
    fn store(&mut self, LogEnd { index, term }: LogEnd) {
        if self.terms.get(&index).is_some_and(|known| *known != term) {
            self.terms.retain(|earlier, _| *earlier < index);
            self.certain = self.certain.min(index - 1);
            self.promised = self.promised.min(index - 1);
        }
        self.terms.insert(index, term);
    }

    fn promise(&mut self, index: u64) {
        self.promised = self.promised.max(index);
        self.certain = self.certain.max(index);
    }

    fn possible_ends(&self) -> Vec<LogEnd> {
        let stored = self.terms.iter().map(|(index, term)| LogEnd::new(*index, *term));
        let unanswered = self.unanswered.iter().map(|(_, last)| *last);
        stored.chain(unanswered).filter(|end| end.index >= self.certain).collect()
    }
}

/// The entries that a follower has if it accepts this message, in the order of the log.
fn entries_of(content: &Content) -> Vec<LogEnd> {
    match content {
        Content::AppendEntries(append) => {
            let new = append.indexed().map(|(index, entry)| LogEnd::new(index, entry.term));
            [LogEnd::new(append.prev_log_index, append.prev_log_term)].into_iter().chain(new).collect()
        }
        Content::InstallSnapshot(snapshot) => {
            vec![LogEnd::new(snapshot.last_included_index, snapshot.last_included_term)]
        }
        _ => Vec::new(),
    }
}
