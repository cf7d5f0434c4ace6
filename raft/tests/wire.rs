//! Translates the messages of the code under test to the paper's terms, for the oracles.
//!
//! It is the part of the adapter that hidden tests of the services include by its path, so it uses no other module.

use labrpc::{AnyMessage, Method};
#[allow(unused_imports, reason = "only hidden tests use it")]
pub(crate) use labtest::events::is_of_the_paper;
use labtest::events::{Content, raft_decoder};
use raft::{RequestVoteArgs, RequestVoteReply};

/// Translates a message.
pub(crate) fn neutral(method: &Method, message: &dyn AnyMessage) -> Content {
    raft_decoder!(raft)(method, message)
}

#[test]
fn calls_that_students_add_are_opaque_even_with_known_types() {
    static PRE_VOTE: Method = Method::new::<RequestVoteArgs, RequestVoteReply>("raft", "pre_vote");
    static VOTE: Method = Method::new::<RequestVoteArgs, RequestVoteReply>("raft", "request_vote");
    let asks = RequestVoteArgs::default();
    assert!(matches!(neutral(&PRE_VOTE, &asks), Content::Other));
    assert!(matches!(neutral(&VOTE, &asks), Content::RequestVote(_)));
}
