//! The events behind a violation that [`Applied`](super::Applied) has found. That record is plain data, and knows no
//! events.

use crate::events::{Content, Event, EventKind, Events, Life, Number};
use crate::oracles::rules::STATE_MACHINE;
use crate::rule::Violation;

/// How many received snapshots are marked: one that was applied, and the one after it.
const SNAPSHOTS: usize = 2;

/// The event `wrong`, by which a server has applied an entry or a snapshot, and the events that it was compared with.
pub(super) fn compared_with(wrong: Number, violation: &Violation, events: &Events) -> Vec<Number> {
    let Some((life, index)) = events.get(wrong).and_then(applied) else { return Vec::new() };
    let earlier = || events.kept().rev().filter(|event| event.number < wrong);
    let mut marked = vec![wrong];
    if violation.rule == Some(&STATE_MACHINE) {
        // The other server, or an earlier life of this one, has applied another command at the index.
        let other = violation.servers.last().copied().zip(violation.index);
        let is_other = |event: &&Event| applied(event).map(|(by, index)| (by.server, index)) == other;
        marked.extend(earlier().rfind(is_other).map(|event| event.number));
        return marked;
    }
    let previous =
        earlier().find_map(|event| Some((event.number, applied(event).filter(|(by, _)| *by == life)?.1)));
    marked.extend(previous.map(|(number, _)| number));
    // A snapshot that ends between the two indexes explains a gap or a step back.
    let last = previous.map_or(0, |(_, last)| last);
    let mut snapshots = litemap::LiteMap::new_vec();
    for event in earlier() {
        let arrival = event.seen().arrival.filter(|arrival| arrival.to == life);
        if let Some(Content::InstallSnapshot(snapshot)) = arrival.map(|arrival| arrival.request) {
            if (last.min(index)..=last.max(index)).contains(&snapshot.last_included_index) {
                // Of several copies, the first arrival remains.
                snapshots.insert(snapshot.last_included_index, event.number);
            }
        }
    }
    marked.extend(snapshots.values().rev().take(SNAPSHOTS));
    marked
}

/// The server and the index, if the event applies an entry or a snapshot.
fn applied(event: &Event) -> Option<(Life, u64)> {
    match event.what {
        EventKind::Apply { life, index, .. } | EventKind::ApplySnapshot { life, index, .. } => {
            Some((life, index))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::rules::APPLIED_IN_ORDER;
    use crate::script::{self, value};

    /// The last event is wrong. `? order` says that it is out of order, and `? differs 1 index 2` that server 1 has
    /// applied another command at index 2.
    #[test]
    fn the_compared_events_are_marked() {
        script::check("applied.txt", |script, question| {
            let violation = match value(question, "differs").zip(value(question, "index")) {
                Some((other, index)) => {
                    STATE_MACHINE.broken(String::new()).server(other as usize).index(index)
                }
                None => APPLIED_IN_ORDER.broken(String::new()),
            };
            let mut marked = compared_with(script.recorder.next() - 1, &violation, &script.recorder);
            marked.sort_unstable();
            marked.iter().map(|&number| format!("{}\n", script.events[number as usize].what)).collect()
        });
    }
}
