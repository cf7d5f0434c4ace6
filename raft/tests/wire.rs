//! Checks how the adapter translates messages to the paper's terms.

use labtest::events::Content;
#[allow(unused_imports, reason = "only hidden tests use it")]
pub(crate) use labtest::events::is_of_the_paper;

pub(crate) use crate::config::adapter::neutral;
use crate::config::adapter::vote_request_of;

#[test]
fn calls_that_students_add_are_opaque_even_with_known_types() {
    let decoded = |procedure| {
        let (method, request) = vote_request_of(procedure);
        neutral(&method, &*request)
    };
    assert!(matches!(decoded("pre_vote"), Content::Other));
    assert!(matches!(decoded("request_vote"), Content::RequestVote(_)));
}
