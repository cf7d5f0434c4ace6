//! Makes the record of a failed check from its [`Witness`] and its [`Premise`]: the headline, the servers, the index,
//! the term and the events.
//!
//! The text names only messages, applied entries, and the results of `start` and `state`. The record has the same form
//! as an oracle's: its first server is the one that acted wrongly, and its last event is the one that the check saw.

use labnode::State;
use labrpc::Step;
use test_runner::events::ServerMessage;
use test_runner::events::{AppendEntries, Content, Event, EventKind, ServerSet};
use test_runner::{Violation, count, seconds, servers, show};

use super::history::{EventsSoFar, committed_by};
use super::message::Kind;
use super::pattern::Command;
use super::possible_logs::{LogEnd, source_of};
use super::premises::Premise;
use super::witness::{Forbidden, Observation, Witness};
use crate::testbed::ApplyProgress;

/// The violation that `witness` shows. It has no rule and no place yet.
pub(super) fn of(history: EventsSoFar<'_>, witness: &Witness, premise: &Premise<'_>) -> Violation {
    let within = witness.waited.map_or(String::new(), |limit| format!(" within {limit}"));
    let after_wait = witness.waited.map_or(String::new(), |limit| format!(", after a wait of {limit}"));
    match &witness.observation {
        Observation::Sent(forbidden) => sent(history, forbidden, premise),
        Observation::NotSent { wanted, from, to, term } => {
            let missed =
                Violation { term: *term, ..Violation::new(format!("there was no {wanted}{within}")) };
            let missed = missed.servers(from.iter().chain(to).copied());
            joined(missed, ". ", from.and_then(|from| last_message(history, from, *to)))
        }
        &Observation::Leads { server, term } => {
            let answer = state_returned(history, server, State { term, is_leader: true });
            let answer = joined(answer, "", Some(after_wait.into()));
            joined(answer, ", although ", contradiction(history, server, premise))
        }
        &Observation::NotLeading { server, term, returned } => {
            not_leading(history, server, term, returned, &within)
        }
        Observation::NoLeader { candidates, states } => no_leader(history, candidates, states, &within),
        Observation::Applied { command, servers } => applied(history, command, servers),
        Observation::NotApplied { command, wanted, progress } => {
            let (shown, wanted, index) = (show(&command.bytes), count(*wanted, "server"), command.index);
            let missed =
                Violation::new(format!("{shown} (index {index}) was not applied by {wanted}{within}"));
            joined(missed.index(index), ": ", Some(not_applied(history, index, progress)))
        }
    }
}

/// Two parts of a text as one, with the servers and events of both. The index and term of the first part come first.
fn joined(mut first: Violation, joint: &str, second: Option<Violation>) -> Violation {
    let Some(mut second) = second else { return first };
    if let Some(initial) = second.text.get_mut(..1).filter(|_| joint == ". ") {
        initial.make_ascii_uppercase();
    }
    first.text = format!("{}{joint}{}", first.text, second.text);
    for server in second.servers {
        if !first.servers.contains(&server) {
            first.servers.push(server);
        }
    }
    (first.index, first.term) = (first.index.or(second.index), first.term.or(second.term));
    first.shown_by(second.evidence)
}

/// A part of a text about one event, with its time.
fn dated(text: String, event: &Event) -> Violation {
    Violation::new(format!("{text} at {}", seconds(event.at))).shown_by([event.number])
}

/// A message with its fields, without an article.
fn with_fields(content: &Content) -> String {
    match content {
        Content::RequestVote(vote) => {
            let (index, term) = (vote.last_log_index, vote.last_log_term);
            format!("RequestVote (term {}, last entry {index} of term {term})", vote.term)
        }
        Content::AppendEntries(append) => {
            let (index, term) = (append.prev_log_index, append.prev_log_term);
            let entries = match append.entries.len() {
                0 => "no entries".to_owned(),
                1 => "1 entry".to_owned(),
                several => format!("{several} entries"),
            };
            let commit = append.leader_commit;
            format!(
                "AppendEntries (term {}, {entries} after entry {index} of term {term}, leader_commit {commit})",
                append.term
            )
        }
        Content::InstallSnapshot(snapshot) => {
            let (index, term) = (snapshot.last_included_index, snapshot.last_included_term);
            format!("InstallSnapshot (term {}, up to entry {index} of term {term})", snapshot.term)
        }
        Content::Other => "message of your own kind".to_owned(),
        reply => format!("reply (term {})", reply.term().unwrap_or(0)),
    }
}

fn with_article(noun: &str) -> String {
    format!("{} {noun}", if noun.starts_with(['A', 'I']) { "an" } else { "a" })
}

/// A message as a predicate about its sender: "granted server 2's RequestVote (term 3, ..)".
fn action(hop: &ServerMessage<'_>) -> String {
    let Some(request) = hop.request else {
        return format!("sent server {} {}", hop.to, with_article(&with_fields(hop.content)));
    };
    let verb = match hop.content {
        Content::RequestVoteReply(reply) if reply.granted => "granted".to_owned(),
        Content::AppendEntriesReply(reply) if reply.success => "accepted".to_owned(),
        Content::RequestVoteReply(_) | Content::AppendEntriesReply(_) => "rejected".to_owned(),
        Content::InstallSnapshotReply { term, .. } => format!("replied with term {term} to"),
        _ => "replied to".to_owned(),
    };
    format!("{verb} server {}'s {}", hop.to, with_fields(request))
}

fn sent(history: EventsSoFar<'_>, forbidden: &Forbidden, premise: &Premise<'_>) -> Violation {
    let Forbidden { message, pattern, command, .. } = forbidden;
    let (from, to) = (message.from, message.to);
    let Some(hop) = history.departure(message.id) else {
        let text = format!("server {from} sent server {to} a message that `never {pattern}` forbids");
        return Violation::new(text).servers([from, to]);
    };
    let request = hop.request.and(history.sent_by(to).find(|request| request.message.call == message.call));
    // The voter has compared what it was told, so the wrong action is the request.
    let hop = request.filter(|_| matches!(premise, Premise::EndsAtMost(_))).unwrap_or(hop);
    let action = match (message.kind, message.last) {
        (Kind::PreVote, (0, 0)) => format!("sent server {to} a pre-vote"),
        (Kind::PreVote, (index, term)) => {
            format!("sent server {to} a pre-vote (last entry {index} of term {term})")
        }
        _ => action(&hop),
    };
    let action = dated(format!("server {} {action}", hop.from), hop.event).servers([hop.from, hop.to]);
    let action = Violation { term: hop.request.unwrap_or(hop.content).term(), ..action };
    let earlier = history.before(hop.event);
    let Some(reason) = contradiction(earlier, hop.from, premise) else {
        let action = joined(action, ", ", Some(format!("which `never {pattern}` forbids").into()));
        return joined(action, ". ", command.as_ref().map(position_of));
    };
    let restart = reason.evidence.last().and_then(|since| earlier.restart_of(hop.from, *since));
    let position = command.as_ref().filter(|_| matches!(premise, Premise::NoSuchEntry(_))).map(position_of);
    let action = joined(joined(action, ", although ", Some(reason)), ". ", position);
    joined(action, ". ", restart.map(|start| dated("in between, it restarted".to_owned(), start)))
}

fn position_of(&Command { ref bytes, index, term }: &Command) -> Violation {
    let shown = show(bytes);
    let text = match term {
        0 => format!("{shown} was applied at index {index}"),
        _ => format!("`start` had returned index {index} and term {term} for {shown}"),
    };
    Violation::new(text).index(index)
}

/// The premise, as a clause about `server`.
fn contradiction(history: EventsSoFar<'_>, server: usize, premise: &Premise<'_>) -> Option<Violation> {
    Some(match premise {
        Premise::None => return None,
        Premise::Has(entry) => has_entry(history, server, *entry),
        Premise::EndsAtMost(entry) => {
            let text = format!(
                "its log, as inferred from its messages and `start`, ends with {entry} at the latest"
            );
            Violation::new(text).shown_by(source_of(history, server, *entry).map(|source| source.number))
        }
        Premise::NoSuchEntry(LogEnd { index, term }) => {
            Violation::new(format!("no `start` had returned index {index} with term {term}")).index(*index)
        }
        Premise::Voted(vote) => dated(format!("it had {}", action(vote)), vote.event).server(vote.to),
        Premise::KnewTerm(event) => match (ServerMessage::of(event), &event.what) {
            (Some(hop), _)
                if hop.request.is_some() && hop.content.term() > hop.request.and_then(Content::term_led) =>
            {
                let reply = with_fields(hop.content);
                dated(format!("it had sent server {} a {reply}", hop.to), event)
            }
            (Some(hop), _) => dated(format!("it had {}", action(&hop)), event),
            (None, EventKind::State { term, .. }) => {
                dated(format!("its `state` had returned term {term}"), event)
            }
            (None, _) => return None,
        },
        Premise::WasTold(hop) => {
            let text = format!("server {}'s {} had reached it", hop.from, with_fields(hop.content));
            dated(text, hop.event).server(hop.from)
        }
        Premise::HadLeader(reply) => {
            dated(format!("it had just {}", action(reply)), reply.event).server(reply.to)
        }
        Premise::Votes(votes) if votes.is_empty() => "no vote for that term had reached it".into(),
        Premise::Votes(votes) => {
            let voters = senders(votes);
            let (whose, total) = (servers(&voters), share(history, voters.len()));
            let text =
                format!("votes for that term had reached it from {whose}: with its own, that makes {total}");
            Violation::new(text).servers(voters).shown_by(first_of_each_sender(votes))
        }
    })
}

fn has_entry(history: EventsSoFar<'_>, server: usize, entry: LogEnd) -> Violation {
    let LogEnd { index, term } = entry;
    let clause = match source_of(history, server, entry).map(|source| (source, ServerMessage::of(source))) {
        Some((source, None)) => {
            let accepted = dated(format!("its `start` had returned index {index} and term {term}"), source);
            let applies = |event: &&Event| match event.what {
                EventKind::Apply { life, index: applied, .. } => (life.server, applied) == (server, index),
                _ => false,
            };
            let applied = history.events().find(applies);
            joined(
                accepted,
                ", and ",
                applied.map(|event| dated("it had applied that index".to_owned(), event)),
            )
        }
        Some((source, Some(ServerMessage { request: Some(Content::InstallSnapshot(_)), .. }))) => {
            dated(format!("it had acknowledged a snapshot up to {entry}"), source)
        }
        Some((source, _)) => dated(format!("it had acknowledged {entry}"), source),
        None => Violation::new(format!("its log, as inferred from its messages and `start`, has {entry}")),
    };
    clause.index(index)
}

/// The senders of these messages, in ascending order.
fn senders(hops: &[ServerMessage<'_>]) -> Vec<usize> {
    Vec::from_iter(ServerSet::from_iter(hops.iter().map(|hop| hop.from)).iter())
}

fn first_of_each_sender(hops: &[ServerMessage<'_>]) -> Vec<u64> {
    let first = |sender| Some(hops.iter().find(|hop| hop.from == sender)?.event.number);
    senders(hops).into_iter().filter_map(first).collect()
}

/// One server and a number of others, as a share of all.
fn share(history: EventsSoFar<'_>, others: usize) -> String {
    format!("{} of {}", others + 1, count(history.servers(), "server"))
}

/// The last message of a server, to a certain receiver or to any. It is only context, so it is not cited.
fn last_message(history: EventsSoFar<'_>, from: usize, to: Option<usize>) -> Option<Violation> {
    let last = history.sent_by(from).rfind(|hop| to.is_none_or(|to| hop.to == to))?;
    let whom = to.map_or(String::new(), |to| format!(" to server {to}"));
    let (action, time) = (action(&last), seconds(last.event.at));
    Some(format!("server {from} {action} at {time}, and has sent nothing{whom} since").into())
}

fn state_in_words(State { term, is_leader }: State) -> String {
    format!("term {term}, {}", if is_leader { "leader" } else { "not leader" })
}

fn state_returned(history: EventsSoFar<'_>, server: usize, state: State) -> Violation {
    let text = format!("`state` of server {server} returned ({})", state_in_words(state));
    let answer = match history.last_answer(server, state) {
        Some(event) => dated(text, event),
        None => text.into(),
    };
    answer.server(server).term(state.term)
}

fn not_leading(
    history: EventsSoFar<'_>,
    server: usize,
    term: u64,
    returned: Option<State>,
    within: &str,
) -> Violation {
    let wanted =
        Violation::new(format!("server {server} had to lead term {term}{within}")).server(server).term(term);
    let Some(state) = returned else { return joined(wanted, ", but ", Some("it is crashed".into())) };
    let answer = joined(wanted, ", but ", Some(state_returned(history, server, state)));
    let led = history.last_answer(server, State { term, is_leader: true });
    let answer = joined(
        answer,
        ". ",
        led.map(|event| dated("it last said that it leads that term".to_owned(), event)),
    );
    let highest = history.term_delivered_to(server);
    let heard = format!("the highest term in a message that had reached it was {highest}");
    joined(answer, ". ", (history.is_whole() && highest > 0).then(|| heard.into()))
}

fn no_leader(
    history: EventsSoFar<'_>,
    candidates: &[usize],
    states: &[(usize, State)],
    within: &str,
) -> Violation {
    let who = match candidates {
        [one] => format!("server {one} never"),
        _ if candidates.len() == history.servers() => "no server".to_owned(),
        _ => format!("none of {}", servers(candidates)),
    };
    let answers =
        states.iter().map(|(server, state)| format!("({}) on server {server}", state_in_words(*state)));
    let answers = match Vec::from_iter(answers).join(", ") {
        none if none.is_empty() => "no running server is connected".to_owned(),
        answers => format!("at the end, `state` of the connected servers returned {answers}"),
    };
    let missed = Violation::new(format!("{who} said{within} that it leads a term that a majority is in"));
    let is_connected = |server: &usize| states.iter().any(|(connected, _)| connected == server);
    joined(missed.servers(candidates.iter().copied().filter(is_connected)), ": ", Some(answers.into()))
}

/// `appliers` is empty if all servers that applied the command have crashed since.
fn applied(history: EventsSoFar<'_>, command: &Command, appliers: &[usize]) -> Violation {
    let (shown, index) = (show(&command.bytes), command.index);
    let meant = (0..history.servers()).filter(|server| appliers.is_empty() || appliers.contains(server));
    let mut applications =
        Vec::from_iter(meant.filter_map(|server| Some((server, history.application(server, command)?))));
    // A server that was told of the commit only believed its leader.
    applications.sort_by_key(|(server, event)| (history.knows_commit(*server, index), event.number));
    let Some((&(server, event), others)) = applications.split_first() else {
        let who = if appliers.is_empty() { "a server".to_owned() } else { servers(appliers) };
        return Violation::new(format!("{who} applied {shown}"))
            .servers(appliers.iter().copied())
            .index(index);
    };
    let what = match event.what {
        EventKind::ApplySnapshot { index: last, .. } => {
            format!("a snapshot up to index {last}, which covers {shown},")
        }
        EventKind::Apply { index, .. } => format!("{shown} at index {index}"),
        _ => shown,
    };
    let mut others = Vec::from_iter(others.iter().map(|(other, _)| *other));
    others.sort_unstable();
    let too = (!others.is_empty()).then(|| format!("{} applied it too", servers(&others)).into());
    let action = dated(format!("server {server} applied {what}"), event).server(server).index(index);
    let grounds = history.is_whole().then(|| grounds_to_apply(history, server, command, event));
    let mut violation = joined(joined(action, ". ", grounds), ". ", too);
    if let Some(news) = history.news_of_commit(server, index).filter(|news| news.event.number < event.number)
    {
        if !history.knows_commit(news.from, index) {
            violation.servers.retain(|other| *other != news.from);
            violation.servers.insert(0, news.from);
        }
    }
    violation
}

/// The messages that had reached a server when it applied a command in the event `application`.
fn grounds_to_apply(
    whole: EventsSoFar<'_>,
    server: usize,
    command: &Command,
    application: &Event,
) -> Violation {
    let (history, index) = (whole.before(application), command.index);
    let requests = || history.delivered_to(server).filter(|hop| hop.content.term_led().is_some());
    let own_term = history.last_term_led_by(server);
    let heard_term = requests().filter_map(|hop| hop.content.term()).max();
    let news = whole.news_of_commit(server, index).filter(|news| news.event.number < application.number);
    let grounds = match (own_term.filter(|own| Some(*own) >= heard_term), news.or(requests().next_back())) {
        (Some(term), _) => acknowledgements(history, server, term, index),
        (None, None) => "no AppendEntries or InstallSnapshot had reached it".into(),
        (None, Some(request)) => {
            let (from, term) = (request.from, request.content.term().unwrap_or(0));
            let which = if news.is_some() {
                "before, it had got"
            } else {
                "the last AppendEntries or InstallSnapshot that it had got was"
            };
            let got =
                dated(format!("{which} server {from}'s {}", with_fields(request.content)), request.event);
            let known = history.before(request.event).term_known_by(server);
            let is_rejection = |reply: &ServerMessage<'_>| {
                reply.message.call == request.message.call && reply.accepted().is_none()
            };
            let remark = match whole.sent_by(server).find(is_rejection).map(|reply| reply.content) {
                _ if known > term => {
                    Some(format!("when its own messages or `state` had already shown term {known}"))
                }
                Some(Content::AppendEntriesReply(_)) => Some("which it rejected".to_owned()),
                _ => None,
            };
            let copies = match news {
                Some(_) => Some(acknowledgements(history.before(request.event), from, term, index)),
                None if matches!(request.content, Content::InstallSnapshot(_)) => None,
                None => acceptors(history, command),
            };
            joined(joined(got.server(from), ", ", remark.map(Into::into)), ". ", copies)
        }
    };
    let restart = history.restart_of(server, grounds.evidence.iter().copied().max().unwrap_or(0));
    joined(grounds, ". ", restart.map(|start| dated(format!("server {server} restarted"), start)))
}

/// The replies that have reached `leader` and acknowledge `index`. `term` is that of its requests.
fn acknowledgements(history: EventsSoFar<'_>, leader: usize, term: u64, index: u64) -> Violation {
    let all = history.acknowledgements(leader, index);
    let of_terms = |is_meant: &dyn Fn(u64) -> bool| {
        Vec::from_iter(all.iter().filter(|(_, append)| is_meant(append.term)).map(|(reply, _)| *reply))
    };
    let (present, mut earlier) = (of_terms(&|its| its == term), of_terms(&|its| its < term));
    let followers = senders(&present);
    earlier.retain(|reply| !followers.contains(&reply.from));
    let (whose, total) = (servers(&followers), share(history, followers.len()));
    let what = format!("of index {index} in term {term} had reached server {leader}");
    let mut text = match present.is_empty() {
        true => format!("no acknowledgement {what}"),
        false => format!("acknowledgements {what} from {whose}: with itself, that makes {total}"),
    };
    let is_of_own_entry = |append: &AppendEntries| append.term == term && append.last_term() == term;
    if !present.is_empty() && !all.iter().any(|(_, append)| is_of_own_entry(append)) {
        text += &format!(", but none was for an entry of term {term}");
    }
    if !earlier.is_empty() {
        text += &format!(". Those from {} were for an earlier term", servers(&senders(&earlier)));
    }
    let evidence = first_of_each_sender(&present).into_iter().chain(first_of_each_sender(&earlier));
    Violation::new(text).server(leader).servers(followers).term(term).shown_by(evidence)
}

/// The servers that have accepted an AppendEntries with this command, if there are any.
fn acceptors(history: EventsSoFar<'_>, command: &Command) -> Option<Violation> {
    let summary = test_runner::events::Command::of(&command.bytes);
    let carries = |request: &Content| match request {
        Content::AppendEntries(append) => append.entries.iter().any(|entry| entry.command == summary),
        _ => false,
    };
    let replies = Vec::from_iter(history.hops(Step::Sent).filter(|hop| hop.accepted().is_some_and(carries)));
    let whose = servers(&senders(&replies));
    (!replies.is_empty())
        .then(|| format!("by then, only {whose} had accepted an AppendEntries with this command").into())
}

/// The servers that lack `index`, and how far they are.
fn not_applied(history: EventsSoFar<'_>, index: u64, progress: &ApplyProgress) -> Violation {
    let ApplyProgress { appliers, last_applied } = progress;
    let mut behind = Vec::from_iter((0..last_applied.len()).filter(|server| !appliers.contains(server)));
    let is_up = |server: &usize| last_applied[*server].is_some() && history.is_connected(*server);
    if behind.iter().any(is_up) {
        behind.retain(is_up);
    }
    let standing = |server: usize| (last_applied[server], history.restart_of(server, 0).is_some());
    let mut parts =
        Vec::from_iter((!appliers.is_empty()).then(|| format!("{} applied it", servers(appliers))));
    for alike in behind.chunk_by(|one, other| standing(*one) == standing(*other)) {
        let (who, (last, has_restarted)) = (servers(alike), standing(alike[0]));
        let since = if has_restarted { " since restarting" } else { "" };
        parts.push(match last {
            None => format!("{who} had crashed"),
            Some(0) => format!("{who} applied nothing{since}"),
            Some(last) => format!("{who} applied up to index {last}{since}"),
        });
    }
    let text = parts.join("; ");
    // A server that has accepted the news of the commit needs nothing more from the others.
    let acceptance = |&server: &usize| {
        let commits = |reply: &ServerMessage<'_>| {
            reply.accepted().is_some_and(|request| committed_by(request) >= Some(index))
        };
        let started = history.start_of(server);
        let is_in_this_life = |reply: &ServerMessage<'_>| reply.event.number > started;
        history.sent_by(server).filter(is_in_this_life).find(commits).filter(|_| is_up(&server))
    };
    let leader = history.newest_leader().filter(|(_, leader)| behind.contains(leader) && history.is_whole());
    let context = match (behind.iter().find_map(acceptance), leader) {
        (Some(reply), _) => {
            Some(dated(format!("server {} {}", reply.from, action(&reply)), reply.event).server(reply.from))
        }
        // A timeout has no event. The report then lists the latest messages.
        (None, Some((term, leader))) => {
            Some(Violation { evidence: Vec::new(), ..acknowledgements(history, leader, term, index) })
        }
        (None, None) => None,
    };
    let first = context.as_ref().and_then(|context| context.servers.first().copied());
    let suspects = first.into_iter().chain(behind.into_iter().filter(|server| Some(*server) != first));
    joined(Violation::new(text).servers(suspects), ". ", context)
}

#[cfg(test)]
mod tests {
    use crate::script;
    use test_runner::rules;

    use super::*;
    use crate::scene::{premises, questions};

    #[test]
    fn a_failure_says_what_its_check_has_seen() {
        script::check("violations.txt", |script, question| {
            let (history, words) = (EventsSoFar::of(&script.recorder), Vec::from_iter(question.split(' ')));
            let witness = questions::witness(history, &words[1..]);
            let premise = premises::check(history, &witness.observation, rules::named(words[0]).unwrap());
            let Violation { text, servers, index, term, mut evidence, .. } =
                of(history, &witness, &premise.unwrap());
            evidence.sort_unstable();
            let events =
                evidence.iter().map(|number| format!("\n* {}", script.recorder.get(*number).unwrap().what));
            format!(
                "{text}\nservers {servers:?}, index {index:?}, term {term:?}{}",
                String::from_iter(events)
            )
        });
    }
}
