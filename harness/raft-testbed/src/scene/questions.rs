//! Reads the witness that a question in `tests/histories` describes.

use labnode::State;
use labrpc::Step;
use test_runner::events::ServerMessage;
use test_runner::events::{Content, EventKind};

use super::history::EventsSoFar;
use super::message::{Kind, Message, Place};
use super::pattern::{Command, Names, Pattern};
use super::witness::{Forbidden, Meaning, Observation, Witness};
use crate::limits::RESPONSE;
use crate::testbed::ApplyProgress;

pub(super) fn witness(history: EventsSoFar<'_>, words: &[&str]) -> Witness {
    let (waited, words) = words.strip_prefix(&["must"]).map_or((None, words), |rest| (Some(RESPONSE), rest));
    let number = |word: &str| word.parse::<u64>().unwrap();
    let server = |word: &str| number(word) as usize;
    let servers = |words: &[&str]| Vec::from_iter(words.iter().map(|word| server(word)));
    let command = |index| Command { bytes: b"x".to_vec(), index: number(index), term: 1 };
    let observation = match words {
        ["leads", leader, term] => Observation::Leads { server: server(leader), term: number(term) },
        ["not-leading", leader, term] => {
            let (server, term) = (server(leader), number(term));
            Observation::NotLeading { server, term, returned: last_state(history, server) }
        }
        ["no-leader", candidates @ ..] => {
            let states =
                (0..history.servers()).filter_map(|server| Some((server, last_state(history, server)?)));
            Observation::NoLeader { candidates: servers(candidates), states: states.collect() }
        }
        ["applied", index, "by", appliers @ ..] => {
            Observation::Applied { command: command(index), servers: servers(appliers) }
        }
        ["not-applied", index, "by", wanted, "last", last @ ..] => {
            let last_applied = Vec::from_iter(last.iter().map(|word| word.parse().ok()));
            let appliers =
                (0..last.len()).filter(|server| last_applied[*server] >= Some(number(index))).collect();
            let progress = ApplyProgress { appliers, last_applied };
            Observation::NotApplied { command: command(index), wanted: server(wanted), progress }
        }
        ["not-sent", pattern @ ..] => {
            let (pattern, names) =
                (Pattern::parse(pattern).unwrap(), Names { count: history.servers(), ..Names::default() });
            let ([from, to], term) = (pattern.ends(&names), pattern.term(&names));
            Observation::NotSent { wanted: pattern.in_words(&names), from, to, term }
        }
        ["vote"] => last_message(history, Meaning::Vote, None),
        ["acceptance"] => last_message(history, Meaning::Acceptance, None),
        ["candidacy"] => last_message(history, Meaning::Candidacy, None),
        ["last-entry"] => last_message(history, Meaning::LastEntry, None),
        ["other", index] => last_message(history, Meaning::Other, Some(command(index))),
        _ => panic!("{words:?} is no witness"),
    };
    Witness { observation, waited }
}

fn last_state(history: EventsSoFar<'_>, server: usize) -> Option<State> {
    history.events().rev().find_map(|event| match event.what {
        EventKind::State { life, term, is_leader, .. } if life.server == server => {
            Some(State { term, is_leader })
        }
        _ => None,
    })
}

fn last_message(history: EventsSoFar<'_>, meaning: Meaning, command: Option<Command>) -> Observation {
    let is_meant = |hop: &ServerMessage<'_>| meaning != Meaning::LastEntry || hop.request.is_none();
    let hop = history.hops(Step::Sent).rfind(is_meant).unwrap();
    let request = hop.request.unwrap_or(hop.content);
    let last = match request {
        Content::RequestVote(request) => (request.last_log_index, request.last_log_term),
        _ => (0, 0),
    };
    let message = Message {
        id: hop.message.id,
        call: hop.message.call,
        kind: Kind::Other,
        from: hop.from,
        to: hop.to,
        term: hop.content.term().unwrap(),
        asked_in: request.term().unwrap(),
        prev: (0, 0),
        last,
        commands: Vec::new(),
        commit: 0,
        yes: true,
        place: Place::Sent,
        at: hop.event.at,
    };
    Observation::Sent(Forbidden { message, meaning, pattern: "any * -> *".to_owned(), command })
}
