//! [`Extra`]: what a message can carry beyond its [`Content`], judged by the values in it.

use labrpc::{Field, FieldValue, Method};
use serde::{Deserialize, Serialize};

use super::Content;

/// The names of the numeric fields of RequestVote and its reply (figure 2).
const VOTE_NUMBERS: [&str; 4] = ["term", "candidate_id", "last_log_index", "last_log_term"];
/// Maximum length of a string that counts as a name, in bytes. A longer one may hold encoded entries.
const NAME_MAX: usize = 32;
/// A message with more values may hold entries in an array.
const VALUES_MAX: usize = 16;

/// What a custom message, or the fields added to one of the paper's messages, can tell the receiver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Extra {
    /// A pre-vote or its reply. It promises nothing and elects no server (thesis, section 9.6).
    pub(crate) is_pre_vote: bool,
    /// A message of unknown meaning. It may be a vote, an acknowledgement or a commit index.
    pub(crate) is_custom: bool,
    /// A custom message with room for entries or a part of a snapshot.
    pub(crate) has_data: bool,
    /// A custom message, or a leader's request with an added flag that is set. It may be a TimeoutNow.
    pub(crate) may_order: bool,
    /// The highest commit index that an added field can state.
    pub(crate) commit: u64,
}

impl Extra {
    pub(super) fn of(content: &Content, fields: &[Field], is_pre_vote: bool) -> Extra {
        let largest = |counts: fn(&str) -> bool| {
            let numbers = fields.iter().filter(|field| counts(field.name)).map(|field| match field.value {
                FieldValue::Number(number) => number,
                _ if is_data(field) => u64::MAX,
                _ => 0,
            });
            numbers.max().unwrap_or(0)
        };
        let none = Extra { is_pre_vote, ..Extra::default() };
        match content {
            Content::Other if !is_pre_vote => {
                let has_data = fields.len() > VALUES_MAX || fields.iter().any(is_data);
                Extra { is_custom: true, has_data, may_order: true, ..none }
            }
            Content::Other | Content::RequestVote(_) | Content::RequestVoteReply(_) => {
                Extra { commit: largest(|name| !VOTE_NUMBERS.contains(&name)), ..none }
            }
            // Nearly every solution adds indexes to a rejection, so only the name identifies a commit index.
            Content::AppendEntriesReply(_) | Content::InstallSnapshotReply { .. } => {
                Extra { commit: largest(|name| name.contains("commit")), ..none }
            }
            Content::AppendEntries(_) | Content::InstallSnapshot(_) => {
                // Flags such as `is_heartbeat` are common, so the name must suggest an election.
                let is_order =
                    |name: &str| ["timeout", "elect", "transfer"].iter().any(|it| name.contains(it));
                let mut flags = fields.iter().filter(|field| field.value == FieldValue::Flag(true));
                Extra { may_order: flags.any(|flag| is_order(flag.name)), ..none }
            }
        }
    }
}

fn is_data(field: &Field) -> bool {
    match field.value {
        FieldValue::List(len) => len > 0,
        FieldValue::Text(len) => len > NAME_MAX,
        _ => false,
    }
}

/// Whether a request is a pre-vote. The name of its procedure, of a flag that is set, or of an enum's variant must
/// say so: `pre_vote`, `is_pre`, `PreElection` or `dry_run`, for example.
pub fn is_pre_vote(method: &Method, fields: &[Field]) -> bool {
    let marks = fields.iter().filter_map(|field| match field.value {
        FieldValue::Flag(true) => Some(field.name),
        FieldValue::Variant(name) => Some(name),
        _ => None,
    });
    let means_pre_vote = |name: &str| {
        let fillers =
            ["_", "request", "votes", "vote", "election", "candidate", "handle", "only", "msg", "is"];
        let core = fillers.iter().fold(name.to_ascii_lowercase(), |name, filler| name.replace(filler, ""));
        ["pre", "dryrun", "trial", "straw", "strawpoll"].contains(&&*core)
    };
    match method.method {
        "append_entries" | "install_snapshot" => false,
        "request_vote" => marks.into_iter().any(means_pre_vote),
        custom => marks.chain([custom]).any(means_pre_vote),
    }
}

#[cfg(test)]
mod tests {
    use FieldValue::*;

    use super::*;

    #[test]
    fn a_pre_vote_is_recognised_by_its_procedure_flag_or_variant() {
        for (method, name, value, expected) in [
            ("request_pre_vote", "term", Number(1), true),
            ("request_vote", "is_prevote", Flag(true), true),
            ("request_vote", "kind", Variant("PreElection"), true),
            ("request_vote", "pre_vote", Flag(false), false),
            ("request_vote", "pre_vote_won", Flag(true), false),
            ("request_vote", "transfer", Flag(true), false),
            ("append_entries", "trial", Flag(true), false),
            ("prepare", "term", Number(1), false),
        ] {
            let found = is_pre_vote(&Method::new::<(), ()>("raft", method), &[Field { name, value }]);
            assert_eq!(found, expected, "{method} {name}");
        }
    }

    #[test]
    fn numbers_names_and_empty_lists_hold_no_entries() {
        let has_data = |value| Extra::of(&Content::Other, &[Field { name: "", value }], false).has_data;
        assert_eq!([Number(9), Text(8), List(0)].map(has_data), [false; 3]);
        assert_eq!([Text(80), List(1)].map(has_data), [true; 2]);
    }
}
