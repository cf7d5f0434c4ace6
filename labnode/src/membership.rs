//! The types of the optional lab 2E, in which the members of a cluster change (paper, section 6; thesis, chapter 4).
//!
//! A *configuration* is a set of members. It is stored in the log as a command, so that entries, messages and
//! [`ApplyMsg`](crate::ApplyMsg) stay as they are:
//!
//! ```
//! use labnode::membership::{self, MemberChange, Members};
//!
//! let members = MemberChange::Add(3).applied_to(&Members::from([0, 1, 2]), 5).unwrap();
//! let command = membership::encode(&members);
//! assert_eq!(membership::decode(&command), Some(Members::from([0, 1, 2, 3])));
//! assert_eq!(membership::decode(b"a client's command"), None);
//! ```

use std::collections::BTreeSet;

/// The members of a cluster, by their positions among the peers.
pub type Members = BTreeSet<usize>;

/// The first bytes of a command that is a configuration. No UTF-8 text begins like this. A bit for each server follows,
/// the lowest first.
const MARK: &[u8] = b"\xffmembers";

/// The command that stores a configuration in the log.
pub fn encode(members: &Members) -> Vec<u8> {
    let mut command = MARK.to_vec();
    for server in members {
        command.resize(MARK.len() + server / 8 + 1, 0);
        command[MARK.len() + server / 8] |= 1 << (server % 8);
    }
    command
}

/// The configuration that a command stores, or `None` for any other command. Commands that begin with the byte 255 and
/// `members` are reserved for configurations.
pub fn decode(command: &[u8]) -> Option<Members> {
    let bits = command.strip_prefix(MARK)?;
    Some((0..8 * bits.len()).filter(|server| bits[server / 8] & (1 << (server % 8)) != 0).collect())
}

/// A change of the members by one server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// The server at this position among the peers becomes a member.
    Add(usize),
    /// The server at this position is no longer a member. It may be the leader.
    Remove(usize),
}

impl MemberChange {
    /// The members after this change, in a cluster with `peers` possible servers.
    ///
    /// # Errors
    /// [`Refused::Invalid`] if the server is not among the peers, if nothing would change, or if no member
    /// would remain.
    pub fn applied_to(self, members: &Members, peers: usize) -> Result<Members, Refused> {
        let mut after = members.clone();
        let changes = match self {
            MemberChange::Add(server) => server < peers && after.insert(server),
            MemberChange::Remove(server) => after.remove(&server),
        };
        if changes && !after.is_empty() { Ok(after) } else { Err(Refused::Invalid) }
    }
}

/// The reason why `change` or `transfer` did nothing. If several reasons hold, any of them is a correct answer, except
/// that a server that does not lead always answers `NotLeader`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// The server does not lead, or was killed.
    #[error("this server is not the leader")]
    NotLeader,
    /// The leader has not committed an entry of its own term yet. Only `change` gives this answer.
    #[error("the leader has not committed an entry of its term")]
    NotReady,
    /// The latest configuration is not committed yet, or the leader is handing over.
    #[error("another change or a transfer is in progress")]
    InProgress,
    /// The change is impossible (see [`MemberChange::applied_to`]), or the target of a transfer is not another member.
    #[error("the request does not fit the present members")]
    Invalid,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_configuration_keeps_its_members_and_its_bytes() {
        for members in [&[0][..], &[7], &[8], &[0, 1, 2], &[5, 63, 64, 999]] {
            let members: Members = members.iter().copied().collect();
            assert_eq!(decode(&encode(&members)), Some(members));
        }
        // The journals of `cargo lab serve` store these bytes.
        assert_eq!(encode(&Members::from([0, 2, 9])), b"\xffmembers\x05\x02");
        assert_eq!([&b""[..], b"members", b"\xffmember"].map(decode), [None, None, None]);
    }

    #[test]
    fn a_change_must_change_something_and_leave_a_member() {
        use MemberChange::{Add, Remove};
        let members = Members::from([1]);
        assert_eq!(Add(2).applied_to(&members, 3), Ok(Members::from([1, 2])));
        assert_eq!(Remove(2).applied_to(&Members::from([1, 2]), 3), Ok(members.clone()));
        for change in [Add(1), Add(3), Add(usize::MAX), Remove(0), Remove(1)] {
            assert_eq!(change.applied_to(&members, 3), Err(Refused::Invalid), "{change:?}");
        }
    }
}
