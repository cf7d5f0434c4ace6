//! The finder for a server that hears of a term, and keeps its lower one.

use test_cluster::events::Event;
use test_cluster::oracles::rules;
use test_cluster::text::seconds;

use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Kind, Origin};

pub(crate) const TERM_IGNORED: Finder = Finder {
    name: "terms::ignored",
    seeks: Seeks::Lead,
    layer: Layer::Raft,
    when: When::NoProgress,
    // A cluster whose members change may ignore candidates (thesis, section 4.2.3).
    needs: Ingredients::FixedMembers,
    rank: Rank::WrongStep,
    find: ignored,
};

const FIGURE_2: &str =
    "figure 2: \"If RPC request or response contains term T > currentTerm: set currentTerm = T\"";

/// The server of a reply, and the terms of the request and of the reply.
fn terms(event: &Event) -> Option<(usize, u64, u64)> {
    let answer = event.seen().answer?;
    Some((answer.from.server, answer.request.term()?, answer.reply.term()?))
}

/// A reply may rightly have the term from before its request. So a later request must find that term again.
fn ignored(case: &Case<'_>) -> Option<Finding> {
    let replies = || case.events.kept().filter(|event| event.at >= case.since());
    let is_low = |event: &&Event| terms(event).is_some_and(|(_, asked, answered)| answered < asked);
    let (first, again) = replies().filter(is_low).find_map(|first| {
        let (server, asked, _) = terms(first)?;
        let is_later = |event: &&Event| {
            event
                .seen()
                .answer
                .is_some_and(|answer| answer.from.server == server && answer.begun > first.number)
        };
        let again = replies().find(is_later)?;
        let has_restarted = case.history.starts_between(server, first.number, again.number);
        (terms(again)?.2 < asked && !has_restarted).then_some((first, again))
    })?;
    let ((server, asked, answered), begun) = (terms(first)?, first.seen().answer?.begun);
    let text = format!("server {server} heard of term {asked}, and kept term {answered}");
    let row = |event: &Event| format!("{:>9}  {}", seconds(event.at), event.what);
    let origin = case.origin(Origin::Handler, begun);
    let found = Finding::new(Kind::WrongStep, TERM_IGNORED.name, Some(server), text, origin);
    let evidence = [case.events.get(begun)?, first, again].map(row).into();
    Some(Finding { evidence, ..found }.with_note(FIGURE_2).taught_by(&rules::STEP_DOWN))
}
