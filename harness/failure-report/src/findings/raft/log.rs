//! Finders for a wrong log, or wrong applied entries. The first mistake often happened long before the failure.

use test_cluster::events::{AppendEntries, Content, EventKind};
use test_cluster::oracles::rules;

use crate::facts::action::Action;
use crate::facts::history::Rpc;
use crate::facts::lost_entry::damage;
use crate::findings::case::Case;
use crate::findings::finder::{Finder, Ingredients, Layer, Rank, Seeks, When};
use crate::findings::finding::{Finding, Origin};
use crate::sort;

pub(crate) const WRONG_COMMAND: Finder = Finder {
    name: "log::wrong_command",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Rule(&rules::STATE_MACHINE),
    needs: Ingredients::Events,
    rank: Rank::WrongStep,
    find: wrong_command,
};

/// A server has applied, at one index, the command that others have applied at another.
fn wrong_command(case: &Case<'_>) -> Option<Finding> {
    let index = case.violation.index?;
    let applied = Vec::from_iter(case.history.events.iter().filter_map(|event| match event.what {
        EventKind::Apply { life, index, command } => Some((life.server, index, command)),
        _ => None,
    }));
    let &(server, _, command) = applied.iter().rfind(|(_, at, _)| *at == index)?;
    let elsewhere = applied.iter().filter(|(_, at, other)| *other == command && *at != index);
    // A command that occurs at several indexes tells us nothing.
    let [other] = sort::distinct(elsewhere.map(|(_, at, _)| *at))[..] else { return None };
    let snapshot = case.history.events.iter().rev().find_map(|event| match event.what {
        EventKind::Snapshot { life, index } if life.server == server => Some(("made", index)),
        EventKind::ApplySnapshot { life, index, .. } if life.server == server => Some(("got", index)),
        _ => None,
    });
    let snapshot =
        snapshot.map(|(did, index)| format!(". Its service last {did} a snapshot up to index {index}"));
    Some(Finding::cause(format!(
        "server {server} applied a command here that was also applied at index {other}{}",
        snapshot.unwrap_or_default()
    )))
}

pub(crate) const LOST_AFTER_ANSWER: Finder = Finder {
    name: "log::lost_after_answer",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Rule(&rules::ACKNOWLEDGED),
    needs: Ingredients::Events,
    rank: Rank::WrongStep,
    find: lost_after_answer,
};

/// A server that lacks an entry that it had acknowledged. The finding says what happened to the server since.
fn lost_after_answer(case: &Case<'_>) -> Option<Finding> {
    let (server, index) = (*case.violation.servers.first()?, case.violation.index?);
    let accepted =
        |call: &&Rpc<'_>| call.to == server && call.appended().is_some_and(|(_, reply)| reply.success);
    let newest = case.history.calls.iter().filter(accepted).filter_map(|call| call.request.term()).max()?;
    // Each reply to that leader that accepts a message, including those to copies.
    let answers = case.history.events.iter().filter_map(|event| {
        let answer = event.seen().answer.filter(|answer| answer.from.server == server)?;
        let (Content::AppendEntries(sent), Content::AppendEntriesReply(reply)) =
            (answer.request, answer.reply)
        else {
            return None;
        };
        (reply.success && sent.term == newest).then_some((event.number, sent))
    });
    let answers: Vec<(u64, &AppendEntries)> = answers.collect();
    let &(since, sent) = answers.iter().rfind(|(_, sent)| sent.last_index() >= index)?;
    if case.history.starts(server).any(|start| start.number > since) {
        return None; // The search for a wrong input goes back to the restart.
    }
    // Handlers run side by side, so a message that got its reply before the acknowledgement may have taken effect after
    // it.
    let acknowledges = |call: &&Rpc<'_>| call.appended().is_some_and(|(its, _)| std::ptr::eq(its, sent));
    let came = case.history.calls.iter().filter(accepted).rfind(acknowledges).and_then(|call| call.arrived);
    let came = came.map_or(since, |came| came.number);
    let (answered, late) =
        answers.iter().rfind(|(number, late)| *number > came && late.last_index() < index)?;
    let found = Finding::cause(format!(
        "after this entry had arrived, the server accepted a message of the same term that ends with entry {}",
        late.last_index()
    ));
    let found = found
        .with_note("rule of figure 2: an entry is deleted only if a new one has another term at its index");
    // Of several such messages, the disk may show the one that shortened the log.
    let answer = case.history.event(damage(server, index, case.events).unwrap_or(*answered))?;
    let origin = Action::behind(answer, case.history).map_or(Origin::Unknown, Origin::from);
    Some(found.shown_in(server, origin))
}
