//! [`Configurations`]: which servers are members, by the log that a server has (thesis, section 4.1).
//!
//! An index and a term identify a whole log (Log Matching), and so its latest configuration. That is the last one which
//! the leader of the term appended up to the index, or else the one with which that leader was elected.

use std::ops::Range;

use litemap::LiteMap;

use super::{Command, Content, Event, EventKind, EventView, ServerSet};

/// The configurations of one Raft group, as far as the events show them. Methods return `None` for a configuration that
/// is unknown, because its leader was elected with custom messages.
#[derive(Clone, Debug, Default)]
pub struct Configurations {
    initial: ServerSet,
    /// Whether the members can change. If not, no command is a configuration.
    can_change: bool,
    /// The configuration of each candidate, by term and server.
    candidacies: LiteMap<(u64, usize), Option<ServerSet>>,
    /// By term.
    reigns: LiteMap<u64, Reign>,
    /// The servers that were asked for a change, and have not answered yet.
    changing: Vec<usize>,
    /// The servers that were sent a custom message.
    sent_custom: ServerSet,
}

/// The configurations of one term's leader.
#[derive(Clone, Debug)]
struct Reign {
    elected_with: Option<ServerSet>,
    /// The configurations that it has appended, by index.
    appended: LiteMap<u64, ServerSet>,
}

impl Configurations {
    /// All these servers are members, unless [`EventKind::Members`] says otherwise.
    pub(crate) fn new(group: Range<usize>) -> Configurations {
        Configurations { initial: group.collect(), ..Configurations::default() }
    }

    pub fn can_change(&self) -> bool {
        self.can_change
    }

    #[inline]
    pub(crate) fn see(&mut self, event: &Event) {
        if let EventKind::Members { initial } = event.what {
            (self.initial, self.can_change) = (initial, true);
        } else if self.can_change {
            self.follow(&event.seen());
        }
    }

    fn follow(&mut self, seen: &EventView<'_>) {
        match *seen.what {
            EventKind::Ask { life, request } if request.is_change() => self.changing.push(life.server),
            EventKind::Accept { life, index, term, command, .. } => {
                self.changing.retain(|&server| server != life.server);
                self.appended(life.server, (index, term), command);
            }
            EventKind::Refuse { life, .. } => self.changing.retain(|&server| server != life.server),
            _ => {}
        }
        if let Some((life, term)) = seen.leads {
            self.reign(life.server, term);
        }
        match seen.sent {
            Some((from, _, Content::RequestVote(asked))) => {
                let members = self.of_log(asked.last_log_index, asked.last_log_term);
                // A change that has not returned yet may have appended an entry that no event has shown.
                let members = members.filter(|_| !self.is_changing(from.server));
                self.candidacies.entry((asked.term, from.server)).or_insert(members);
            }
            Some((from, _, Content::AppendEntries(append))) => {
                for (index, entry) in append.indexed().filter(|(_, entry)| entry.term == append.term) {
                    self.appended(from.server, (index, entry.term), entry.command);
                }
            }
            Some((_, to, _)) if seen.extra().is_some_and(|(.., it)| it.is_custom) => {
                self.sent_custom.insert(to.server)
            }
            _ => {}
        }
    }

    fn reign(&mut self, leader: usize, term: u64) -> &mut Reign {
        // A leader that has asked for no vote is the only member, or has its votes from custom messages.
        let alone = (!self.sent_custom.contains(leader)).then(|| ServerSet::from_iter([leader]));
        let elected_with = self.candidacies.get(&(term, leader)).copied().unwrap_or(alone);
        self.reigns.entry(term).or_insert_with(|| Reign { elected_with, appended: LiteMap::new() })
    }

    fn appended(&mut self, leader: usize, (index, term): (u64, u64), command: Command) {
        let reign = self.reign(leader, term);
        if let Some(members) = command.members() {
            reign.appended.entry(index).or_insert(members);
        }
    }

    /// The latest configuration of the log that ends with this entry.
    pub fn of_log(&self, index: u64, term: u64) -> Option<ServerSet> {
        if index == 0 || !self.can_change {
            return Some(self.initial);
        }
        self.of_reign(term).take_while(|(from, _)| *from <= index).last()?.1
    }

    /// The configuration in which a server has asked for votes.
    pub(crate) fn of_candidate(&self, server: usize, term: u64) -> Option<ServerSet> {
        if self.can_change { *self.candidacies.get(&(term, server))? } else { Some(self.initial) }
    }

    /// The configurations of a term's leader in their order, each with its index. The first is the one with which it
    /// was elected, and has index 0.
    pub(crate) fn of_reign(&self, term: u64) -> impl Iterator<Item = (u64, Option<ServerSet>)> {
        let reign = self.reigns.get(&term);
        let first = if self.can_change { reign.and_then(|it| it.elected_with) } else { Some(self.initial) };
        let appended = reign.into_iter().flat_map(|reign| reign.appended.iter());
        [(0, first)].into_iter().chain(appended.map(|(index, members)| (*index, Some(*members))))
    }

    /// The latest configuration of a term's leader.
    pub(crate) fn of_leader(&self, term: u64) -> Option<ServerSet> {
        self.of_log(u64::MAX, term)
    }

    /// The term and index of the last configuration in which `server` is the only member.
    pub(crate) fn last_alone(&self, server: usize) -> Option<(u64, u64)> {
        let alone = ServerSet::from_iter([server]);
        let appended = self.reigns.iter().flat_map(|(term, reign)| {
            reign
                .appended
                .iter()
                .filter(move |(_, members)| **members == alone)
                .map(|(index, _)| (*term, *index))
        });
        appended.last().or((self.initial == alone).then_some((0, 0)))
    }

    /// Whether a call of `change` on this server has not returned yet.
    pub(crate) fn is_changing(&self, server: usize) -> bool {
        self.changing.contains(&server)
    }
}
