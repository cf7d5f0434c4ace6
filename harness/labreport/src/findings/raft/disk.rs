//! Finders for a snapshot that is missing from a server's disk.

use std::time::Duration;

use labcluster::events::{Content, Death, Event, EventKind};
use labcluster::oracles::rules;
use labcluster::text::seconds;

use crate::facts::history::gets_snapshot;
use crate::findings::case::Case;
use crate::findings::finder::{Finder, Layer, Needs, Rank, Seeks, When};
use crate::findings::finding::Finding;

/// A crash within this time of a new snapshot may have interrupted its save.
const WRITE: Duration = Duration::from_millis(20);

pub(crate) const SNAPSHOT_ERASED: Finder = Finder {
    name: "disk::snapshot_erased",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Rule(&rules::APPLIED_IN_ORDER),
    needs: Needs::Events,
    rank: Rank::WrongStep,
    find: snapshot_erased,
};

/// A server that started with a snapshot, got no new one, and has none at its next start.
fn snapshot_erased(case: &Case<'_>) -> Option<Finding> {
    let server = *case.objection.servers.first()?;
    // The size of the snapshot at each start, and `None` for each new snapshot, the latest first.
    let mut snapshots = case.history.events.iter().rev().filter_map(|event| match event.what {
        EventKind::Start { life, snapshot_bytes, .. } if life.server == server => {
            Some(Some((snapshot_bytes, event.at)))
        }
        EventKind::Snapshot { life, .. } if life.server == server => Some(None),
        _ => {
            let arrival = event.seen().arrival.filter(|arrival| arrival.to.server == server)?;
            matches!(arrival.request, Content::InstallSnapshot(_)).then_some(None)
        }
    });
    let ((now, _), (before, at)) = (snapshots.next()??, snapshots.next()??);
    (now == 0 && before > 0).then(|| {
        Finding::cause(format!(
            "its disk had a snapshot when it started at {}, and none at its next start, so a save in \
             between erased it. Each save must keep the snapshot, also the first one after a restart.",
            seconds(at)
        ))
        .taught_by(&rules::LOG_TRIMMED)
    })
}

/// The last crash of a server.
fn last_crash<'a>(case: &Case<'a>, server: usize) -> Option<&'a Event> {
    let is_it = |event: &&Event| matches!(event.what, EventKind::Crash { life, .. } if life.server == server);
    case.history.events.iter().copied().rfind(is_it)
}

pub(crate) const SKIPPED_AFTER_RESTART: Finder = Finder {
    name: "disk::skipped_after_restart",
    seeks: Seeks::Cause,
    layer: Layer::Raft,
    when: When::Rule(&rules::APPLIED_IN_ORDER),
    needs: Needs::Events,
    rank: Rank::WrongStep,
    find: skipped_after_restart,
};

/// A server that skips entries when it applies its first one after a restart.
fn skipped_after_restart(case: &Case<'_>) -> Option<Finding> {
    let (server, index) = (*case.objection.servers.first()?, case.objection.index?);
    let crash = last_crash(case, server)?;
    let mut applied = case.history.events.iter().filter_map(|event| match event.what {
        EventKind::Apply { life, index, .. } | EventKind::ApplySnapshot { life, index, .. }
            if life.server == server && event.number > crash.number =>
        {
            Some(index)
        }
        _ => None,
    });
    applied.next().filter(|first| *first == index && applied.next().is_none())?;
    if let Some(text) = lost_snapshot(case, server, index.checked_sub(1)?) {
        return Some(Finding::cause(text).taught_by(&rules::LOG_TRIMMED));
    }
    let text = "this is the first entry that it applies after its restart: last_applied must start at the last \
                index of the snapshot on its disk, or at 0 without one";
    Some(Finding::cause(text.to_owned()))
}

/// Explains why a restarted server lacks the snapshot up to `upto`, if it had one before its crash.
fn lost_snapshot(case: &Case<'_>, server: usize, upto: u64) -> Option<String> {
    let crash = last_crash(case, server)?;
    let made = case
        .history
        .events
        .iter()
        .rfind(|event| event.number < crash.number && gets_snapshot(server, upto, event))?;
    let is_torn =
        matches!(crash.what, EventKind::Crash { how: Death::Lost, .. }) && crash.at <= made.at + WRITE;
    Some(if is_torn {
        format!(
            "it crashed while it saved the snapshot up to index {upto}. Its disk then had the shortened \
             log, but not that snapshot: save both atomically, or the snapshot first."
        )
    } else {
        format!(
            "it had a snapshot up to index {upto} since {}, but not after its restart: save the snapshot \
             together with the shortened log, and keep it in each later save",
            seconds(made.at)
        )
    })
}
