//! [`Stages`]: splits the latency of a command by the events between its beginning and its end.
//!
//! No event shows a commit. The leader's messages bound it: one with the old commit index was sent before the commit,
//! and one with the new index after it. The time between those bounds is a stage of its own, so nothing is guessed.

use std::time::Duration;

use labrpc::Step;

use crate::events::{AppendEntries, Content, Event, EventKind, Life, MessageStep, Party};

/// A part of a command's way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Request,
    Send,
    Majority,
    Commit,
    CommitOrApply,
    Apply,
    /// Stands for all stages between request and reply, if the messages show no replication.
    Server,
    Reply,
}

/// Each stage in order, with its name and with what the events prove if it is slow.
const STAGES: [(Stage, &str, &str); 8] = [
    (
        Stage::Request,
        "until the request arrives",
        "the clerk takes long to reach the server that executes its request",
    ),
    (Stage::Send, "until the first send", "the leader sends new entries late"),
    (
        Stage::Majority,
        "until a majority's answers",
        "the leader sends new entries, but a majority acknowledges them late",
    ),
    (
        Stage::Commit,
        "until the commit",
        "the leader still sends the old commit index long after a majority has acknowledged the entry",
    ),
    (
        Stage::CommitOrApply,
        "until the commit or the apply",
        "a majority has acknowledged the entry, but the leader delivers the result late. No message shows whether it \
         commits late or applies late",
    ),
    (
        Stage::Apply,
        "until the apply",
        "the leader has sent the new commit index, but delivers the result late",
    ),
    (Stage::Server, "in the servers", "the servers take long to answer"),
    (Stage::Reply, "until the clerk returns", "the server has answered, but the clerk returns late"),
];

/// The time that some commands have spent in each stage, and the traffic meanwhile.
#[derive(Default)]
pub(crate) struct Stages {
    times: [Duration; STAGES.len()],
    pub(crate) calls: u64,
    /// Of requests and replies.
    pub(crate) bytes: u64,
}

impl Stages {
    /// Adds a command that took from `begun` to `ended`, during which no other was under way. `majority` is the number
    /// of followers that a leader needs.
    pub(crate) fn add(
        &mut self,
        (begun, ended): (Duration, Duration),
        events: &[&Event],
        majority: &dyn Fn(Life) -> usize,
    ) {
        for message in events.iter().filter_map(|event| step(event, Step::Sent)) {
            self.calls += u64::from(!message.is_reply);
            self.bytes += message.bytes as u64;
        }
        let ends = replicated(events, majority).unwrap_or_else(|| served(events, ended));
        let mut reached = begun;
        for (stage, end) in ends.into_iter().chain([(Stage::Reply, ended)]) {
            self.times[stage as usize] += end.saturating_sub(reached);
            reached = reached.max(end);
        }
    }

    /// The name and the time of each stage, in order.
    pub(crate) fn times(&self) -> impl Iterator<Item = (&'static str, Duration)> {
        STAGES.iter().map(|(_, name, _)| *name).zip(self.times)
    }

    /// The proven facts about the slowest stage, as a part of a sentence.
    pub(crate) fn slowest(&self) -> &'static str {
        STAGES.iter().max_by_key(|(stage, ..)| self.times[*stage as usize]).map_or("", |(.., proven)| proven)
    }
}

/// The end of each stage. `None` unless the events show how a leader replicated an entry and delivered the result.
fn replicated(events: &[&Event], majority: &dyn Fn(Life) -> usize) -> Option<Vec<(Stage, Duration)>> {
    let has_clerk = events.iter().any(|event| asked_server(event).is_some());
    let (sent, leader, index, arrived) = events.iter().enumerate().find_map(|(place, event)| {
        let (leader, append) = append_sent(event)?;
        let is_new = !append.entries.is_empty() && append.last_index() > append.leader_commit;
        let arrival = events[..place].iter().find(|it| asked_server(it) == Some(leader));
        let arrived = arrival.map_or(Duration::ZERO, |it| it.at);
        (is_new && arrival.is_some() == has_clerk).then_some((place, leader, append.last_index(), arrived))
    })?;
    let mut followers = Vec::new();
    let acknowledged = (sent..events.len()).find(|&place| {
        let follower = acknowledges(events[place], leader, index).filter(|it| !followers.contains(it));
        followers.extend(follower);
        followers.len() >= majority(leader)
    })?;
    let delivered = (acknowledged..events.len()).find(|&place| match &events[place].what {
        EventKind::Apply { life, index: applied, .. } => *life == leader && *applied >= index,
        _ => answering_server(events[place]) == Some(leader),
    })?;
    // The times of the leader's messages meanwhile that show the entry as committed, or as not committed.
    let shown = |is_committed: bool| {
        events[acknowledged..delivered].iter().filter_map(move |event| {
            let (from, append) = append_sent(event)?;
            (from == leader && (append.leader_commit >= index) == is_committed).then_some(event.at)
        })
    };
    Some(vec![
        (Stage::Request, arrived),
        (Stage::Send, events[sent].at),
        (Stage::Majority, events[acknowledged].at),
        (Stage::Commit, shown(false).next_back().unwrap_or_default()),
        (Stage::CommitOrApply, shown(true).next().unwrap_or(events[delivered].at)),
        (Stage::Apply, events[delivered].at),
    ])
}

/// The end of each stage, as far as the messages of a clerk show them.
fn served(events: &[&Event], ended: Duration) -> Vec<(Stage, Duration)> {
    let answer = events.iter().rev().find_map(|event| Some((answering_server(event)?, event.at)));
    let Some((server, answered)) = answer else { return vec![(Stage::Server, ended)] };
    let arrival = events.iter().find(|event| asked_server(event) == Some(server));
    vec![(Stage::Request, arrival.map_or(Duration::ZERO, |it| it.at)), (Stage::Server, answered)]
}

/// The message, if the event is this step of one.
fn step(event: &Event, step: Step) -> Option<&MessageStep> {
    match &event.what {
        EventKind::Message(message) if message.step == step => Some(message),
        _ => None,
    }
}

/// The server at which a clerk's request arrives.
fn asked_server(event: &Event) -> Option<Life> {
    match step(event, Step::Delivered)? {
        MessageStep { from: Party::Client, to: Party::Server(server), is_reply: false, .. } => Some(*server),
        _ => None,
    }
}

/// The server that sends a reply to a clerk.
fn answering_server(event: &Event) -> Option<Life> {
    match step(event, Step::Sent)? {
        MessageStep { from: Party::Server(server), to: Party::Client, is_reply: true, .. } => Some(*server),
        _ => None,
    }
}

fn append_sent(event: &Event) -> Option<(Life, &AppendEntries)> {
    match event.seen().sent? {
        (leader, _, Content::AppendEntries(append)) => Some((leader, append)),
        _ => None,
    }
}

/// The follower whose acknowledgement of `index` arrives at the leader.
fn acknowledges(event: &Event, leader: Life, index: u64) -> Option<Party> {
    let reply = step(event, Step::Delivered).filter(|reply| reply.to == Party::Server(leader))?;
    match (&*reply.answers.as_ref()?.request, &*reply.content) {
        (Content::AppendEntries(asked), Content::AppendEntriesReply(answer)) => {
            (answer.success && asked.last_index() >= index).then_some(reply.from)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script::Script;

    /// A clerk's command at five servers. Each `{STAGE}` is a place where it may be delayed.
    const COMMAND: &str = "clerk1: put k v\nclerk1>3 other other\n{Request}clerk1>0\n\
        0>4 append 1 after 0/0 1:old commit 1 yes\n{Send}0>1 append 1 after 1/1 1:a commit 1 yes\n\
        0>1 append 1 after 1/1 1:a commit 1 yes\n0>3 append 1 after 1/1 1:a commit 1 no\n\
        {Majority}0>2 append 1 after 1/1 1:a commit 1 yes\n{Commit}0>1 append 1 after 2/1 commit 1 yes\n\
        {CommitOrApply}0>1 append 1 after 2/1 commit 2 yes\n{Apply}clerk1<0 other\n{Reply}clerk1: returns";

    /// The stages of a history in which `slow` takes 100 ms longer.
    fn stages(history: &str, slow: Stage) -> Stages {
        let history = STAGES.iter().fold(history.to_owned(), |history, (stage, ..)| {
            history.replace(&format!("{{{stage:?}}}"), if *stage == slow { "wait 100\n" } else { "" })
        });
        let script = Script::of(&format!("servers 5\n{history}"));
        let events: Vec<&Event> = script.events[4..].iter().collect();
        let (begun, ended) = (events[0].at, events[events.len() - 1].at);
        let mut stages = Stages::default();
        stages.add((begun, ended), &events, &|_| 2);
        assert_eq!(stages.times.iter().sum::<Duration>(), ended - begun);
        stages
    }

    #[track_caller]
    fn assert_named(history: &str, slow: &[Stage]) {
        for &stage in slow {
            assert_eq!(stages(history, stage).slowest(), STAGES[stage as usize].2, "{stage:?}");
        }
    }

    #[test]
    fn the_slow_stage_of_a_clerks_operation_is_named() {
        let slow = STAGES.iter().map(|(stage, ..)| *stage).filter(|stage| *stage != Stage::Server);
        assert_named(COMMAND, &Vec::from_iter(slow));
        assert_eq!(stages(COMMAND, Stage::Send).calls, 9);
    }

    #[test]
    fn without_a_clerk_a_command_ends_when_the_leader_applies_it() {
        let history =
            COMMAND.replace("clerk1<0 other", "apply 0 2 a").replace("{Request}clerk1>0", "apply 1 2 a");
        let history = Vec::from_iter(history.lines().filter(|line| !line.contains("clerk"))).join("\n");
        assert_named(&history, &[Stage::Send, Stage::Majority, Stage::Commit, Stage::Apply]);
    }

    #[test]
    fn a_service_without_raft_has_three_stages() {
        let history = "{Request}clerk1>0\n{Server}clerk1<0 other\n{Reply}phase done";
        assert_named(history, &[Stage::Request, Stage::Server, Stage::Reply]);
    }
}
