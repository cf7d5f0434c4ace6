//! Optional: two shortcuts that pass a single command on without waking a thread. They save time only. Without
//! them, the replicators and the applier do the same work.

use std::sync::atomic::Ordering;
use std::time::Instant;

use labnode::ApplyMsg;

use super::Shared;
use crate::core::Core;
use crate::messages::AppendEntriesArgs;
use crate::progress::Sent;

impl Shared {
    /// A shortcut for a single client. If two commands in a row find all earlier ones applied, there is
    /// nothing to batch. The caller of `start` then sends these messages, and the replicators need not wake up.
    pub(super) fn messages_if_idle(
        &self,
        core: &mut Core,
        now: Instant,
    ) -> Vec<(usize, (AppendEntriesArgs, Sent))> {
        let previous = core.log.last_index() - 1;
        let is_idle = core.last_applied == previous;
        let was_idle = self.was_idle.swap(is_idle, Ordering::Relaxed);
        let mut messages = Vec::new();
        if is_idle && was_idle {
            for peer in core.others() {
                let is_current = core.follower(peer).is_some_and(|follower| follower.match_index == previous);
                if is_current && core.wants_to_send(peer, now) {
                    messages.extend(core.append_entries_for(peer, now).map(|message| (peer, message)));
                }
            }
        }
        messages
    }

    /// A shortcut for a single command: if the service can take it without a wait, the applier need not wake up.
    /// Unlike `send`, `try_send` never waits for the service, so it may be called with the lock held.
    pub(super) fn try_hand_over(&self, core: &mut Core) {
        let Some((index, command)) = core.single_command_to_apply() else { return };
        let Some(apply_ch) = self.apply_ch.upgrade() else { return };
        // The service may take a snapshot at once. If the channel is full, the applier offers the same index next.
        self.handed_over.store(index, Ordering::Release);
        if apply_ch.try_send(ApplyMsg::Command { index, command }).is_ok() {
            core.last_applied = index;
        }
    }
}

impl Core {
    /// The next command and its index, if it is all that the service lacks.
    fn single_command_to_apply(&self) -> Option<(u64, Vec<u8>)> {
        let index = self.last_applied + 1;
        let is_single =
            self.commit_index == index && index > self.log.snapshot_index() && !self.applier_is_busy;
        is_single.then(|| (index, self.log.entries_from(index)[0].command.clone()))
    }
}

#[cfg(feature = "unit-tests")]
#[cfg(test)]
mod tests {
    use crate::apply::ToApply;
    use crate::core::tests::core;

    fn commands(first: u64, count: usize) -> Option<ToApply> {
        Some(ToApply::Commands { first, commands: vec![b"x".to_vec(); count] })
    }

    #[test]
    fn a_single_command_overtakes_neither_the_applier_nor_a_snapshot() {
        let mut core = core(0, 3, 2, &[1, 1, 2]);
        core.commit_index = 2;
        assert_eq!(core.single_command_to_apply(), None, "there are two");
        assert_eq!(core.next_to_apply(), commands(1, 2));
        core.commit_index = 3;
        assert_eq!(core.single_command_to_apply(), None, "the applier still has both");
        core.commit_index = 2;
        assert_eq!(core.next_to_apply(), None);
        core.commit_index = 3;
        assert_eq!(core.single_command_to_apply(), Some((3, b"x".to_vec())));
        core.log.compact_to(3);
        assert_eq!(core.single_command_to_apply(), None, "the service needs the snapshot");
    }
}
