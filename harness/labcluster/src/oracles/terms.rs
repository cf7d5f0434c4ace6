//! **Terms never go back.** "Current terms ... increases monotonically" (figure 2, `currentTerm`, which is persistent;
//! section 5.1).
//!
//! Why it never accuses a correct solution: a reply, or an answer of `state()` or `start()`, names the server's term at
//! some time after the handler or call began. Everything that the server sent before that is older. So a lower term in
//! the answer is a step back, even if other handlers run at the same time.
//!
//! A request may have been built long before it is sent, so it is compared only with what the server promised in an
//! earlier life. But a request of a leader must not have term 0, since a candidate begins a new term.
//!
//! After a crash, a term counts only if other servers may rely on it: the server voted, acknowledged or led in it. The
//! server need not remember a refusal. The oracle ignores replies with term 0, which some solutions send when they
//! leave the term out.

use super::Judged;
use super::rules::TERMS as RULE;
use crate::events::{AppendEntriesReply, Arrival, Content, EventKind, Life, Number, RequestVoteReply, Seen};

pub(crate) struct Terms {
    servers: Vec<Known>,
}

/// The known terms of one server.
#[derive(Default)]
struct Known {
    /// Lower bounds for the term in the server's present life, each with the event from which it holds. Events and
    /// terms both increase.
    floors: Vec<Floor>,
    /// The highest term that the server had promised to remember before its present life.
    remembered: Option<Floor>,
    /// The highest term that the server must remember across a crash.
    promised: Option<Floor>,
}

#[derive(Clone, Copy)]
pub(crate) struct Floor {
    /// The event that shows the term.
    pub(crate) event: Number,
    pub(crate) term: u64,
}

impl Terms {
    pub(crate) fn new(servers: usize) -> Terms {
        Terms { servers: (0..servers).map(|_| Known::default()).collect() }
    }

    /// The lower bound for a server's term that was known before an event of its present life.
    pub(crate) fn before(&self, server: usize, event: Number) -> Option<Floor> {
        let floors = &self.servers[server].floors;
        floors[..floors.partition_point(|floor| floor.event < event)].last().copied()
    }

    pub(crate) fn see(&mut self, seen: &Seen<'_>) -> Judged {
        match *seen.what {
            EventKind::Start { life, .. } => {
                let known = &mut self.servers[life.server];
                known.remembered = known.promised;
                known.floors = known.promised.into_iter().collect();
                return Ok(());
            }
            EventKind::State { life, asked, term, .. } | EventKind::Accept { life, asked, term, .. } => {
                self.said(life, asked, seen.number, term)?;
            }
            _ => {}
        }
        if let Some(arrival) = seen.arrival.filter(|arrival| arrival.sender_lives) {
            self.asked(arrival)?;
        }
        let Some(answer) = seen.answer.filter(|answer| answer.sender_lives) else { return Ok(()) };
        let (term, promised) = match (answer.request, answer.reply) {
            (Content::RequestVote(asked), Content::RequestVoteReply(RequestVoteReply { term, granted })) => {
                (*term, granted.then_some(asked.term))
            }
            (
                Content::AppendEntries(asked),
                Content::AppendEntriesReply(AppendEntriesReply { term, success }),
            ) => (*term, success.then_some(asked.term)),
            (Content::InstallSnapshot(asked), Content::InstallSnapshotReply { term, plain }) => {
                (*term, (*plain && *term == asked.term).then_some(asked.term))
            }
            _ => return Ok(()),
        };
        if term > 0 {
            self.said(answer.from, answer.begun, seen.number, term)?;
        }
        if let Some(term) = promised {
            self.servers[answer.from.server].promise(Floor { event: seen.number, term });
        }
        Ok(())
    }

    /// Checks a term that the server read after the event `since`.
    fn said(&mut self, life: Life, since: Number, event: Number, term: u64) -> Judged {
        if let Some(floor) = self.before(life.server, since).filter(|floor| term < floor.term) {
            return RULE
                .broken(format!("server {} went back from term {} to term {term}", life.server, floor.term))
                .server(life.server)
                .term(floor.term)
                .shown_by([floor.event])
                .err();
        }
        self.servers[life.server].raise(Floor { event, term });
        Ok(())
    }

    /// Checks the term of a request. The server had this term when it built the request.
    fn asked(&mut self, arrival: Arrival<'_>) -> Judged {
        let (term, leads) = match arrival.request {
            Content::RequestVote(asked) => (asked.term, false),
            Content::AppendEntries(asked) => (asked.term, true),
            Content::InstallSnapshot(asked) => (asked.term, true),
            _ => return Ok(()),
        };
        let server = arrival.from.server;
        if leads && term == 0 {
            return RULE
                .broken(format!(
                    "server {server} sent a leader's message with term 0, but the first term is 1"
                ))
                .server(server)
                .err();
        }
        let known = &mut self.servers[server];
        if let Some(floor) = known.remembered.filter(|floor| term < floor.term) {
            return RULE
                .broken(format!(
                    "server {server} went back from term {} to term {term} after a restart",
                    floor.term
                ))
                .server(server)
                .term(floor.term)
                .shown_by([floor.event])
                .err();
        }
        let floor = Floor { event: arrival.number, term };
        known.raise(floor);
        if leads {
            known.promise(floor);
        }
        Ok(())
    }
}

impl Known {
    fn raise(&mut self, floor: Floor) {
        if self.floors.last().is_none_or(|last| last.term < floor.term) {
            self.floors.push(floor);
        }
    }

    fn promise(&mut self, floor: Floor) {
        if self.promised.is_none_or(|promised| promised.term < floor.term) {
            self.promised = Some(floor);
        }
    }
}
