//! The events of a run without the content of Raft's messages, for readers that assume a single Raft group.

use std::sync::Arc;

use super::cluster_state::{ClusterState, Peer, Role, Standing};
use super::{Content, Event, EventKind, Events};

impl Events {
    /// Like [`before`](Events::before) and [`kept`](Events::kept), but without terms, roles and logs. It copies all
    /// events.
    pub fn undecoded(&self) -> (ClusterState, Vec<Event>) {
        let mut before = self.before().clone();
        before.reads = false;
        for peer in &mut before.servers {
            let role = if peer.is.role == Role::Dead { Role::Dead } else { Role::Follower };
            let is = Standing { role, ..Standing::default() };
            *peer = Peer { life: peer.life, frozen: peer.frozen, is, ..Peer::default() };
        }
        let mut events: Vec<Event> =
            self.kept().filter(|event| !matches!(event.what, EventKind::State { .. })).cloned().collect();
        let opaque = Arc::new(Content::Other);
        for event in &mut events {
            if let EventKind::Message(message) = &mut event.what {
                message.content = opaque.clone();
                message.answers.iter_mut().for_each(|answered| answered.request = opaque.clone());
            }
        }
        (before, events)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::cluster_state::Changes;
    use crate::script::Script;

    #[test]
    fn undecoded_events_show_no_term_and_no_leader() {
        let script =
            Script::of("servers 3\n0>1 vote 4 last 0/0 yes\n0>1 append 4 after 0/0 yes\nstate 0 4 leader");
        let (mut cluster_state, events) = script.recorder.undecoded();
        assert_eq!(events.len(), script.events.len() - 1);
        events.iter().for_each(|event| cluster_state.see(event, &mut Changes::default()));
        assert!(!cluster_state.reads && cluster_state.servers.iter().all(|peer| peer.is.term == 0));
        assert_eq!(script.recorder.cluster_state().servers[0].is.role, Role::Leader);
    }
}
