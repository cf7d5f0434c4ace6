//! [`Logs`]: the entries and the leaders of each Raft group, as its messages show them.
//!
//! A service applies commands inside its server, where no event shows that. So the report follows an entry only until
//! it is committed. The oracles have found nothing wrong with Raft, or nothing is followed at all.

use std::collections::BTreeMap;

use labrpc::Step;
use test_cluster::events::{AppendEntries, Content, Event, EventKind, Groups, Number, Party, Transcript};

use crate::facts::history::Moment;

/// An entry that a leader has sent.
pub(crate) struct Entry<'a> {
    pub(crate) group: u64,
    pub(crate) index: u64,
    pub(crate) term: u64,
    pub(crate) command: &'a [u8],
    /// The server that first sent it, and when.
    pub(crate) leader: usize,
    pub(crate) appended: Moment,
    /// When a majority had it, with an entry of their leader's term. No server may apply it earlier.
    pub(crate) committed: Option<Moment>,
    /// The leader that first learned of that, and when.
    pub(crate) learned: Option<(usize, Moment)>,
    /// The position of the entry before it in [`Logs::entries`].
    previous: Option<usize>,
}

pub(crate) struct Logs<'a> {
    groups: &'a Groups,
    /// In the order in which they were first sent.
    pub(crate) entries: Vec<Entry<'a>>,
    /// The positions in `entries`, by group, index and term.
    positions: BTreeMap<(u64, u64, u64), usize>,
    servers: Vec<Server>,
    /// The event that sent each AppendEntries, by its call.
    sent: BTreeMap<u64, Number>,
}

#[derive(Default)]
struct Server {
    /// The events from which on it leads a term, or none.
    reigns: Vec<(Number, Option<u64>)>,
    /// The events from which on its log has a later last entry, with the position of that entry.
    log_ends: Vec<(Number, usize)>,
    /// The replies that it got as a leader.
    replies: Vec<Reply>,
    /// As a leader: the term, and the highest index that each follower has accepted, before and after its
    /// reply arrives.
    accepted: [BTreeMap<usize, (u64, u64)>; 2],
}

/// A follower's reply in its leader's term.
struct Reply {
    follower: usize,
    asked: Number,
    heard: Number,
}

impl<'a> Logs<'a> {
    pub(super) fn of(transcript: &'a Transcript, groups: &'a Groups) -> Logs<'a> {
        let servers = (0..groups.servers()).map(|_| Server::default()).collect();
        let (entries, positions, sent) = Default::default();
        let mut logs = Logs { groups, entries, positions, servers, sent };
        transcript.events().iter().for_each(|event| logs.see(event, transcript));
        logs
    }

    fn see(&mut self, event: &'a Event, transcript: &'a Transcript) {
        let now = Moment::of(event);
        let message = match &event.what {
            EventKind::Message(message) => message,
            EventKind::Crash { life, .. } => return self.servers[life.server].leads(now.number, None),
            _ => return,
        };
        let (Party::Server(from), Party::Server(to)) = (message.from, message.to) else { return };
        let (from, to) = (from.server, to.server);
        if message.step == Step::Delivered && message.content.term() > self.term_led(to, now.number) {
            self.servers[to].leads(now.number, None);
        }
        match (&*message.content, &message.answers, message.step) {
            (Content::AppendEntries(request), _, Step::Sent) => {
                self.sent.insert(message.call.0, now.number);
                self.servers[from].leads(now.number, Some(request.term));
                self.append(from, request, now, transcript);
            }
            (Content::AppendEntriesReply(reply), Some(answered), Step::Sent | Step::Delivered) => {
                let Content::AppendEntries(request) = &*answered.request else { return };
                let has_arrived = message.step == Step::Delivered;
                if let Some(&asked) = self.sent.get(&message.call.0).filter(|_| has_arrived) {
                    let heard = now.number;
                    let reply =
                        (reply.term <= request.term).then_some(Reply { follower: from, asked, heard });
                    self.servers[to].replies.extend(reply);
                }
                if reply.success {
                    self.accept(from, to, request, now, has_arrived);
                }
            }
            _ => {}
        }
    }

    fn append(&mut self, leader: usize, request: &AppendEntries, now: Moment, transcript: &'a Transcript) {
        let group = self.groups.id_of(leader);
        let mut previous =
            self.positions.get(&(group, request.prev_log_index, request.prev_log_term)).copied();
        for (index, entry) in request.indexed() {
            let position = *self.positions.entry((group, index, entry.term)).or_insert(self.entries.len());
            if position == self.entries.len() {
                let (term, command) = (entry.term, transcript.command(&entry.command).unwrap_or_default());
                let (appended, committed, learned) = (now, None, None);
                self.entries.push(Entry {
                    group,
                    index,
                    term,
                    command,
                    leader,
                    appended,
                    committed,
                    learned,
                    previous,
                });
            }
            previous = Some(position);
        }
        self.holds(leader, previous, now.number);
    }

    /// A follower has accepted a request. "If there exists an N such that [..] a majority of matchIndex[i] ≥ N, and
    /// log[N].term == currentTerm: set commitIndex = N" (figure 2).
    fn accept(
        &mut self,
        follower: usize,
        leader: usize,
        request: &AppendEntries,
        now: Moment,
        has_arrived: bool,
    ) {
        let (group, term) = (self.groups.id_of(leader), request.term);
        if !has_arrived {
            let last = self.positions.get(&(group, request.last_index(), request.last_term())).copied();
            self.holds(follower, last, now.number);
        }
        let needed = self.followers_needed(leader);
        let accepted = &mut self.servers[leader].accepted[usize::from(has_arrived)];
        let highest = accepted.entry(follower).or_default();
        *highest = (*highest).max((term, request.last_index()));
        let indexes = || accepted.values().filter(|(its, _)| *its == term).map(|(_, index)| *index);
        let index =
            indexes().filter(|index| indexes().filter(|other| other >= index).count() >= needed).max();
        let mut next = index.and_then(|index| self.positions.get(&(group, index, term)).copied());
        while let Some(entry) = next.map(|position| &mut self.entries[position]) {
            if has_arrived && entry.learned.is_none() {
                entry.learned = Some((leader, now));
            } else if entry.committed.is_none() {
                entry.committed = Some(now);
            } else {
                break;
            }
            next = entry.previous;
        }
    }

    /// A server has the log up to the entry at this position.
    fn holds(&mut self, server: usize, last: Option<usize>, number: Number) {
        let place = |position: usize| (self.entries[position].term, self.entries[position].index);
        let known = self.servers[server].log_ends.last().map(|(_, position)| place(*position));
        if let Some(last) = last.filter(|last| Some(place(*last)) > known) {
            self.servers[server].log_ends.push((number, last));
        }
    }

    fn followers_needed(&self, leader: usize) -> usize {
        self.groups.members(self.groups.id_of(leader)).len() / 2
    }

    /// Whether messages show the log of a server. Those of a group of one do not.
    pub(crate) fn is_visible(&self, server: usize) -> bool {
        self.followers_needed(server) > 0
    }

    /// The term that a server believes it leads at this event, with the event at which that began.
    pub(crate) fn reign(&self, server: usize, at: Number) -> Option<(u64, Number)> {
        let (since, term) = last_until(&self.servers[server].reigns, at)?;
        Some((term?, since))
    }

    pub(crate) fn term_led(&self, server: usize, at: Number) -> Option<u64> {
        self.reign(server, at).map(|(term, _)| term)
    }

    /// Whether a majority has answered a leader before the event `until`, for messages that it sent after `since`.
    pub(crate) fn is_confirmed(&self, leader: usize, since: Number, until: Number) -> bool {
        let replies = &self.servers[leader].replies;
        let later = &replies[replies.partition_point(|reply| reply.heard < since)..];
        let mut followers = Vec::new();
        for reply in later.iter().take_while(|reply| reply.heard < until).filter(|reply| reply.asked > since)
        {
            followers.extend((!followers.contains(&reply.follower)).then_some(reply.follower));
            if followers.len() >= self.followers_needed(leader) {
                return true;
            }
        }
        false
    }

    /// The log of a server at this event, from its last entry back.
    pub(crate) fn log_of(&self, server: usize, at: Number) -> impl Iterator<Item = &Entry<'a>> {
        let last =
            last_until(&self.servers[server].log_ends, at).map(|(_, position)| &self.entries[position]);
        std::iter::successors(last, |entry| entry.previous.map(|position| &self.entries[position]))
    }

    /// The entry that was committed in place of this one.
    pub(crate) fn replacement(&self, entry: &Entry<'_>) -> Option<&Entry<'a>> {
        let at_index = self.positions.range((entry.group, entry.index, 0)..(entry.group, entry.index + 1, 0));
        let mut rivals = at_index.map(|(_, position)| &self.entries[*position]);
        rivals.find(|rival| rival.term != entry.term && rival.committed.is_some())
    }
}

impl Server {
    fn leads(&mut self, since: Number, term: Option<u64>) {
        if self.reigns.last().and_then(|(_, term)| *term) != term {
            self.reigns.push((since, term));
        }
    }
}

impl Entry<'_> {
    pub(crate) fn is_committed_before(&self, event: Number) -> bool {
        self.committed.is_some_and(|committed| committed.number < event)
    }

    /// Its place among the committed entries of all groups.
    pub(crate) fn order(&self) -> Option<(Number, u64)> {
        Some((self.committed?.number, self.index))
    }
}

/// The last change that has happened by this event.
fn last_until<T: Copy>(changes: &[(Number, T)], at: Number) -> Option<(Number, T)> {
    changes[..changes.partition_point(|(since, _)| *since <= at)].last().copied()
}
