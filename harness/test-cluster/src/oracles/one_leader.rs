//! **Election Safety.** "At most one leader can be elected in a given term" (figure 3; section 5.2).
//!
//! Harm: both leaders put a command at the same index with the same term. Followers cannot tell the entries apart, and
//! apply different commands.
//!
//! Why it has no false positives: a server that sends AppendEntries or InstallSnapshot in a term, accepts a
//! command in it, or says that it leads it, did lead that term at some time. A term has one leader for ever, so it does
//! not matter when the message was built.

use litemap::LiteMap;

use super::rules::ONE_LEADER as RULE;
use super::{Judged, Observed, Witness};
use crate::events::{EventKind, EventView};

#[derive(Default)]
pub(crate) struct OneLeader {
    /// The first action of each term's leader.
    leaders: LiteMap<u64, Observed>,
}

impl OneLeader {
    pub(crate) fn see(&mut self, seen: &EventView<'_>) -> Judged {
        let Some((life, term)) = seen.leads else { return Ok(()) };
        let first = *self.leaders.entry(term).or_insert(seen.observed());
        if first.by.server == life.server {
            return Ok(());
        }
        // `state` may pair this term with the server's role in a later one.
        let later = self.leaders.iter().find(|(later, led)| **later > term && led.by.server == life.server);
        let later = later.filter(|_| matches!(seen.what, EventKind::State { .. })).map(|(_, led)| *led);
        Witness::of(seen.observed()).against(first).note_action("Earlier", later).term(term).breaks(&RULE)
    }
}
