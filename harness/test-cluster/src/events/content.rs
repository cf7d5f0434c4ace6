//! The content of a message, in the terms of figures 2 and 13. Fields that the code under test has added are left out.

use std::collections::hash_map::DefaultHasher;
use std::fmt;
use std::hash::Hasher;
use std::sync::Arc;

use labnode::membership;
use serde::{Deserialize, Serialize};

use super::ServerSet;

/// The content of a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Content {
    /// A candidate asks for a vote.
    RequestVote(RequestVote),
    /// The reply to a RequestVote.
    RequestVoteReply(RequestVoteReply),
    /// A leader sends entries, or a heartbeat.
    AppendEntries(AppendEntries),
    /// The reply to an AppendEntries.
    AppendEntriesReply(AppendEntriesReply),
    /// A leader sends a snapshot.
    InstallSnapshot(InstallSnapshot),
    /// The reply to an InstallSnapshot.
    InstallSnapshotReply {
        /// The follower's term.
        term: u64,
        /// Whether the reply has no other field than the term.
        plain: bool,
    },
    /// A custom message, which the paper does not define, or a message that cannot be decoded.
    Other,
}

/// Arguments of RequestVote (figure 2).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestVote {
    /// Candidate's term.
    pub term: u64,
    /// Index of candidate's last log entry.
    pub last_log_index: u64,
    /// Term of candidate's last log entry.
    pub last_log_term: u64,
}

/// Results of RequestVote (figure 2).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestVoteReply {
    /// The voter's term.
    pub term: u64,
    /// Whether the voter granted its vote.
    pub granted: bool,
}

/// Arguments of AppendEntries (figure 2).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendEntries {
    /// Leader's term.
    pub term: u64,
    /// Index of the entry immediately preceding the new ones.
    pub prev_log_index: u64,
    /// Term of that entry.
    pub prev_log_term: u64,
    /// The new entries.
    #[serde(with = "shared")]
    pub entries: Arc<[Entry]>,
    /// Leader's commit index.
    pub leader_commit: u64,
}

/// Serializes the entries inside an `Arc`.
mod shared {
    use std::sync::Arc;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::Entry;

    pub(super) fn serialize<S: Serializer>(entries: &Arc<[Entry]>, to: S) -> Result<S::Ok, S::Error> {
        entries[..].serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Arc<[Entry]>, D::Error> {
        Ok(Vec::deserialize(from)?.into())
    }
}

/// Results of AppendEntries (figure 2).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendEntriesReply {
    /// The follower's term.
    pub term: u64,
    /// Whether the follower's log matched. If so, it now has the entries.
    pub success: bool,
}

/// Arguments of InstallSnapshot (figure 13).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallSnapshot {
    /// Leader's term.
    pub term: u64,
    /// The last index the snapshot covers.
    pub last_included_index: u64,
    /// The term of the entry there.
    pub last_included_term: u64,
    /// Size of the part of the service's state that the message carries, in bytes.
    pub data_bytes: usize,
}

/// One log entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The term in which a leader received it.
    pub term: u64,
    /// The command.
    pub command: Command,
}

/// A command, reduced to enough data to tell it from others and to show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Command {
    digest: u64,
    len: u32,
    head: [u8; HEAD],
}

/// How many bytes of a command are kept verbatim.
const HEAD: usize = 20;

impl Command {
    /// Summarizes an encoded command.
    pub fn of(bytes: &[u8]) -> Command {
        let digest = if bytes.len() <= HEAD {
            // The command is kept in full, so it needs no hash.
            0
        } else {
            // This hasher always uses the same keys, because comparisons must not depend on the run.
            let mut hasher = DefaultHasher::new();
            hasher.write(bytes);
            hasher.finish()
        };
        let mut head = [0; HEAD];
        let kept = bytes.len().min(HEAD);
        head[..kept].copy_from_slice(&bytes[..kept]);
        Command { digest, len: u32::try_from(bytes.len()).unwrap_or(u32::MAX), head }
    }

    /// The size of the encoded command, in bytes.
    pub fn size(&self) -> usize {
        self.len as usize
    }

    /// The members, if the command is a configuration.
    pub fn members(&self) -> Option<ServerSet> {
        membership::decode(self.head.get(..self.len as usize)?).map(|members| ServerSet::from(&members))
    }

    /// Whether the command is long enough to be searched for. A short one may occur in any bytes by chance.
    pub fn is_findable(&self) -> bool {
        const SHORT: u32 = 4;
        self.len >= SHORT
    }

    /// Whether the command is findable and these bytes contain it, as far as it was kept.
    pub fn is_in(&self, bytes: &[u8]) -> bool {
        let kept = &self.head[..HEAD.min(self.len as usize)];
        self.is_findable() && bytes.windows(kept.len()).any(|window| window == kept)
    }

    /// Where the whole command begins in these bytes.
    pub(super) fn position_in(&self, bytes: &[u8]) -> Option<usize> {
        let kept = &self.head[..HEAD.min(self.size())];
        bytes
            .windows(self.size().max(1))
            .position(|window| window.starts_with(kept) && Command::of(window) == *self)
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(members) = self.members() {
            return write!(f, "`members {members}`");
        }
        let len = self.len as usize;
        let head = self.head[..len.min(HEAD)].escape_ascii();
        if len > HEAD { write!(f, "`{head}...` ({len} bytes)") } else { write!(f, "`{head}`") }
    }
}

impl AppendEntries {
    /// The index of the last entry that the follower has in common with the leader if it accepts the request.
    pub fn last_index(&self) -> u64 {
        self.prev_log_index.saturating_add(self.entries.len() as u64)
    }

    /// The term of that entry.
    pub fn last_term(&self) -> u64 {
        self.entries.last().map_or(self.prev_log_term, |entry| entry.term)
    }

    /// The entries with their indexes.
    pub fn indexed(&self) -> impl Iterator<Item = (u64, &Entry)> {
        (self.prev_log_index.saturating_add(1)..).zip(self.entries.iter())
    }
}

impl Content {
    /// The term that the message names.
    pub fn term(&self) -> Option<u64> {
        match self {
            Content::RequestVote(RequestVote { term, .. })
            | Content::RequestVoteReply(RequestVoteReply { term, .. })
            | Content::AppendEntries(AppendEntries { term, .. })
            | Content::AppendEntriesReply(AppendEntriesReply { term, .. })
            | Content::InstallSnapshot(InstallSnapshot { term, .. })
            | Content::InstallSnapshotReply { term, .. } => Some(*term),
            Content::Other => None,
        }
    }

    /// The paper's name for this type of message, or `None` for a custom message.
    pub fn name(&self) -> Option<&'static str> {
        Some(match self {
            Content::RequestVote(_) => "RequestVote",
            Content::RequestVoteReply(_) => "RequestVoteReply",
            Content::AppendEntries(_) => "AppendEntries",
            Content::AppendEntriesReply(_) => "AppendEntriesReply",
            Content::InstallSnapshot(_) => "InstallSnapshot",
            Content::InstallSnapshotReply { .. } => "InstallSnapshotReply",
            Content::Other => return None,
        })
    }
}

impl fmt::Display for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Content::RequestVote(m) => write!(
                f,
                "RequestVote term {}, last entry {} of term {}",
                m.term, m.last_log_index, m.last_log_term
            ),
            Content::RequestVoteReply(m) => {
                write!(f, "vote {} term {}", if m.granted { "granted," } else { "rejected," }, m.term)
            }
            Content::AppendEntries(m) => {
                let entries = match m.entries.len() {
                    0 => "no entries".to_string(),
                    n => format!(
                        "{} to index {} of term {}",
                        if n == 1 { "1 entry".to_string() } else { format!("{n} entries") },
                        m.last_index(),
                        m.last_term()
                    ),
                };
                write!(
                    f,
                    "AppendEntries term {}, after entry {} of term {}: {entries}, leader_commit {}",
                    m.term, m.prev_log_index, m.prev_log_term, m.leader_commit
                )
            }
            Content::AppendEntriesReply(m) => {
                write!(f, "{} term {}", if m.success { "success," } else { "rejected," }, m.term)
            }
            Content::InstallSnapshot(m) => write!(
                f,
                "InstallSnapshot term {}, up to entry {} of term {}",
                m.term, m.last_included_index, m.last_included_term
            ),
            Content::InstallSnapshotReply { term, .. } => write!(f, "snapshot reply, term {term}"),
            Content::Other => f.write_str("another message"),
        }
    }
}
