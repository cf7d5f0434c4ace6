//! **Terms never go back.** "Current terms ... increases monotonically" (figure 2, `currentTerm`, which is persistent;
//! section 5.1).
//!
//! Harm:
//!
//! - A server whose term goes back, in one life or by a crash, votes again in that term. Or it lets a deposed leader
//!   replace entries that it has acknowledged to the new one.
//! - A reply that hides a higher term from a deposed leader keeps it leading, if only replies reach it. Its clients
//!   wait, and it takes each rejection for a mismatch of the logs.
//! - A leader's message with term 0 is rejected by every server that has voted, so no leader lasts.
//!
//! Why it has no false positives: a reply, or an answer of `state()` or `start()`, names the server's term at
//! some time after the handler or call began. Everything that the server sent before that is older. So a lower term in
//! the answer is a step back, even if other handlers run at the same time.
//!
//! A request may have been built long before it is sent, so it is compared only with what the server promised in an
//! earlier life. But a request of a leader must not have term 0, since a candidate begins a new term.
//!
//! After a crash, a term counts only if other servers may rely on it: the server voted, acknowledged or led in it. The
//! server need not remember a rejection. The oracle ignores replies with term 0, which some solutions send when they
//! leave the term out.
//!
//! Habits:
//!
//! - A reply has the term from before its request. The caller needs only a term above its own. A vote or a success
//!   counts as proof of the request's term, so a server that has not adopted it fails at its next reply.
//! - A rejection of a vote request repeats the candidate's term. The candidate learns the higher one from the next
//!   election or leader.
//! - `state` lags behind the server's messages. Any answer of `state` may be out of date when its caller reads it.

use super::rules::TERMS as RULE;
use super::{Habit, Judged, Observed, Warnings, Witness};
use crate::events::{
    Answer, AppendEntriesReply, Arrival, Content, EventKind, EventView, Number, RequestVoteReply,
};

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
    /// The highest term that `state` has returned in the present life.
    stated: Option<Floor>,
}

#[derive(Clone, Copy)]
pub(crate) struct Floor {
    /// The action that shows the term.
    pub(crate) shown: Observed,
    pub(crate) term: u64,
}

impl Terms {
    pub(crate) fn new(servers: usize) -> Terms {
        Terms { servers: (0..servers).map(|_| Known::default()).collect() }
    }

    /// The lower bound for a server's term that was known before an event of its present life.
    pub(crate) fn before(&self, server: usize, event: Number) -> Option<Floor> {
        let floors = &self.servers[server].floors;
        floors[..floors.partition_point(|floor| floor.shown.event < event)].last().copied()
    }

    pub(crate) fn see(&mut self, seen: &EventView<'_>, warnings: &Warnings) -> Judged {
        match *seen.what {
            EventKind::Start { life, .. } => {
                let known = &mut self.servers[life.server];
                (known.remembered, known.stated) = (known.promised, None);
                known.floors = known.promised.into_iter().collect();
                return Ok(());
            }
            EventKind::State { asked, term, .. } => {
                self.stated(asked, Floor { shown: seen.observed(), term }, warnings)?;
            }
            EventKind::Accept { asked, term, .. } => {
                self.said(asked, Floor { shown: seen.observed(), term })?
            }
            _ => {}
        }
        if let Some(arrival) = seen.arrival.filter(|arrival| arrival.sender_lives) {
            self.asked(seen, arrival)?;
        }
        let Some(answer) = seen.answer.filter(|answer| answer.sender_lives) else { return Ok(()) };
        self.answered(seen, answer, warnings)
    }

    fn answered(&mut self, seen: &EventView<'_>, answer: Answer<'_>, warnings: &Warnings) -> Judged {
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
        let (server, asked_in) = (answer.from.server, answer.request.term().unwrap_or(0));
        let shown = seen.observed();
        let refuses_vote = matches!(answer.reply, Content::RequestVoteReply(reply) if !reply.granted);
        match self.before(server, answer.begun).filter(|floor| (1..floor.term).contains(&term)) {
            Some(_) if refuses_vote && term == asked_in => {
                warnings.habit(Habit::CandidatesTermInRefusal);
            }
            Some(floor) => return goes_back(shown.for_its_term(), floor),
            // A server may ignore a candidate, and keep its term (thesis, section 4.2.3).
            None if term < asked_in && !refuses_vote => warnings.habit(Habit::OldTermInReply),
            None => {}
        }
        let known = &mut self.servers[server];
        known.raise(match promised {
            Some(promised) if promised >= term => Floor { shown, term: promised },
            _ => Floor { shown: shown.for_its_term(), term },
        });
        if let Some(term) = promised {
            known.promise(Floor { shown, term });
        }
        Ok(())
    }

    /// Checks an answer of `state`, which was called at the event `since`.
    fn stated(&mut self, since: Number, answer: Floor, warnings: &Warnings) -> Judged {
        let server = answer.shown.by.server;
        let is_higher = |floor: &Floor| floor.shown.event < since && floor.term > answer.term;
        let known = &self.servers[server];
        let goes_back = known.stated.iter().chain(&known.remembered).any(is_higher);
        if !goes_back && self.before(server, since).iter().any(is_higher) {
            warnings.habit(Habit::OldTermInState);
        } else {
            self.said(since, answer)?;
        }
        let stated = &mut self.servers[server].stated;
        *stated = stated.filter(|earlier| earlier.term >= answer.term).or(Some(answer));
        Ok(())
    }

    /// Checks a term that the server read after the event `since`.
    fn said(&mut self, since: Number, answer: Floor) -> Judged {
        let server = answer.shown.by.server;
        if let Some(floor) = self.before(server, since).filter(|floor| answer.term < floor.term) {
            return goes_back(answer.shown, floor);
        }
        self.servers[server].raise(answer);
        Ok(())
    }

    /// Checks the term of a request. The server had this term when it built the request.
    fn asked(&mut self, seen: &EventView<'_>, arrival: Arrival<'_>) -> Judged {
        let (term, leads) = match arrival.request {
            Content::RequestVote(asked) => (asked.term, false),
            Content::AppendEntries(asked) => (asked.term, true),
            Content::InstallSnapshot(asked) => (asked.term, true),
            _ => return Ok(()),
        };
        let shown = seen.observed();
        if leads && term == 0 {
            return Witness::of(shown).although("the first election is for term 1").breaks(&RULE);
        }
        let known = &mut self.servers[arrival.from.server];
        if let Some(floor) = known.remembered.filter(|floor| term < floor.term) {
            return goes_back(shown, floor);
        }
        let floor = Floor { shown, term };
        known.raise(floor);
        if leads {
            known.promise(floor);
        }
        Ok(())
    }
}

/// The violation in an action that names a lower term than `floor`.
fn goes_back(action: Observed, floor: Floor) -> Judged {
    Witness::of(action).against(floor.shown).term(floor.term).breaks(&RULE)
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
