//! Finds the message by which a server lost an entry.

use test_cluster::events::{Content, EventKind, Events, Number};

/// The reply to the message that cost a server the entry at `index`, which it lacks. Such a message ends before
/// the entry, and the server accepted it after it last acknowledged the entry. If there are several, the saved state
/// must have shrunk during one of them. Otherwise the events do not show which it was, and this returns `None`.
pub(crate) fn damage(server: usize, index: u64, events: &Events) -> Option<Number> {
    let (mut acknowledged, mut shorter) = (false, Vec::new());
    for event in events.kept() {
        if matches!(event.what, EventKind::Start { life, .. } if life.server == server) {
            // The restart itself may have lost the entry.
            (acknowledged, shorter) = (false, Vec::new());
        }
        let Some(answer) = event.seen().answer.filter(|answer| answer.from.server == server) else {
            continue;
        };
        match (answer.request, answer.reply) {
            (Content::AppendEntries(asked), Content::AppendEntriesReply(reply)) if reply.success => {
                if asked.last_index() >= index {
                    (acknowledged, shorter) = (true, Vec::new());
                } else {
                    shorter.push(answer.begun..event.number);
                }
            }
            (Content::InstallSnapshot(asked), Content::InstallSnapshotReply { term, .. })
                if *term == asked.term && asked.last_included_index < index =>
            {
                shorter.push(answer.begun..event.number);
            }
            _ => {}
        }
    }
    let saves: Vec<_> = events.origins().saves().filter(|save| save.server == server).collect();
    let shrunk: Vec<Number> = saves
        .windows(2)
        .filter(|pair| pair[1].state_bytes < pair[0].state_bytes)
        .map(|pair| pair[1].before)
        .collect();
    let handler = match &shorter[..] {
        [only] => only,
        several => {
            several.iter().find(|handler| shrunk.iter().any(|before| handler.contains(&(before - 1))))?
        }
    };
    acknowledged.then_some(handler.end)
}

#[cfg(test)]
mod tests {
    use crate::script;

    use super::*;

    #[test]
    fn the_message_that_cost_an_entry_is_found_if_there_is_only_one() {
        let old = "0>1 append 1 after 0/0 1:a yes\n";
        for (between, is_found) in
            [(old.to_owned(), true), (old.repeat(2), false), (format!("{old}restart 1\n"), false)]
        {
            let history =
                format!("servers 3\n0>1 append 1 after 0/0 1:a 1:b yes\n{between}0>1 append 1 after 2/1 no");
            let events = &script::Script::of(&history).recorder;
            let found = damage(1, 2, events).map(|number| events.get(number).unwrap().what.to_string());
            assert_eq!(found.is_some(), is_found, "{history}");
            assert!(found.is_none_or(|it| it.contains("success") && it.contains("1 entry to index 1")));
        }
    }
}
