//! The receivers of a leader's calls (figures 2 and 13).

use super::{Node, Output, Role, election_deadline};
use crate::ApplyMsg;
use crate::messages::{AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply};

impl Node {
    /// Follows the leader of `term`. Returns false if that term is over.
    fn follow(&mut self, term: u64) -> bool {
        self.observe_term(term);
        if term == self.term {
            self.role = Role::Follower;
            self.deadline = election_deadline();
        }
        term == self.term
    }

    pub(crate) fn append_entries(&mut self, args: AppendEntriesArgs) -> AppendEntriesReply {
        if !self.follow(args.term) {
            return AppendEntriesReply { term: self.term, success: false, conflict_index: 0 };
        }
        let term_here = self.log.term_at(args.prev_log_index);
        // The entries in the snapshot are committed, so the leader has the same.
        if args.prev_log_index > self.log.snapshot_index && term_here != Some(args.prev_log_term) {
            let conflict_index = term_here.map_or(self.log.last_index() + 1, |term| self.log.start_of(term));
            return AppendEntriesReply { term: self.term, success: false, conflict_index };
        }
        let last_new = args.prev_log_index + args.entries.len() as u64;
        if self.log.store_after(args.prev_log_index, args.entries) {
            self.save(None);
        }
        self.commit_up_to(args.leader_commit.min(last_new));
        AppendEntriesReply { term: self.term, success: true, conflict_index: 0 }
    }

    pub(crate) fn install_snapshot(&mut self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let (index, term) = (args.last_included_index, args.last_included_term);
        if self.follow(args.term) && index > self.commit_index {
            self.log.compact(index, term);
            self.commit_index = index;
            self.save(Some(args.data.clone()));
            self.output(Output::Apply(ApplyMsg::Snapshot { index, term, data: args.data }));
        }
        InstallSnapshotReply { term: self.term }
    }
}
