//! The rules for candidates and voters (sections 5.2 and 5.4.1).

use super::{Node, Role, election_deadline};
use crate::messages::{RequestVoteArgs, RequestVoteReply};

impl Node {
    pub(super) fn start_election(&mut self) {
        self.term += 1;
        self.voted_for = Some(self.me);
        self.role = Role::Candidate { votes: 0 };
        self.deadline = election_deadline();
        self.save(None);
        let args = RequestVoteArgs {
            term: self.term,
            candidate_id: self.me,
            last_log_index: self.log.last_index(),
            last_log_term: self.log.last_term(),
        };
        for peer in self.others() {
            let call = self.peers[peer].request_vote(&args);
            self.await_reply(call, |reply| reply.term, |node, reply| node.count_vote(reply.vote_granted));
        }
        self.count_vote(true);
    }

    fn count_vote(&mut self, is_granted: bool) {
        let Role::Candidate { votes } = &mut self.role else { return };
        *votes += usize::from(is_granted);
        if 2 * *votes > self.peers.len() {
            self.become_leader();
        }
    }

    pub(crate) fn request_vote(&mut self, args: &RequestVoteArgs) -> RequestVoteReply {
        self.observe_term(args.term);
        let is_free = self.voted_for.is_none_or(|candidate| candidate == args.candidate_id);
        let is_up_to_date =
            (args.last_log_term, args.last_log_index) >= (self.log.last_term(), self.log.last_index());
        let vote_granted = args.term == self.term && is_free && is_up_to_date;
        if vote_granted {
            self.voted_for = Some(args.candidate_id);
            self.deadline = election_deadline();
            self.save(None);
        }
        RequestVoteReply { term: self.term, vote_granted }
    }
}
