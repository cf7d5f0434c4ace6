//! [`ShardState`]: where the shards are and where they go, as `INFO shards` reports it.

use std::collections::BTreeMap;
use std::fmt;

use crate::layout::GROUPS;

/// A configuration, without the names of servers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignment {
    pub number: u64,
    /// The groups that have joined.
    pub groups: Vec<u64>,
    /// The group of each shard.
    pub shards: Vec<u64>,
}

/// A change of the configuration, with the id of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    Join(u64),
    Leave(u64),
}

impl Change {
    /// Reads the words after `GROUP`, such as `JOIN 3`.
    pub(crate) fn parse(verb: &str, group: &str) -> Option<Change> {
        let group = group.parse().ok().filter(|group| (1..=GROUPS).contains(group))?;
        match &*verb.to_ascii_uppercase() {
            "JOIN" => Some(Change::Join(group)),
            "LEAVE" => Some(Change::Leave(group)),
            _ => None,
        }
    }

    /// The words that [`parse`](Change::parse) reads, with `separator` between them.
    pub(crate) fn words(self, separator: char) -> String {
        match self {
            Change::Join(group) => format!("join{separator}{group}"),
            Change::Leave(group) => format!("leave{separator}{group}"),
        }
    }

    /// Reads words with a comma between them.
    pub(crate) fn from_field(text: &str) -> Option<Change> {
        text.split_once(',').and_then(|(verb, group)| Change::parse(verb, group))
    }

    pub(crate) fn is_done_in(self, assignment: &Assignment) -> bool {
        match self {
            Change::Join(group) => assignment.groups.contains(&group),
            Change::Leave(group) => !assignment.groups.contains(&group),
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Change::Join(group) => write!(f, "group {group} joins"),
            Change::Leave(group) => write!(f, "group {group} leaves"),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ShardState {
    /// It has no shards until the configuration has been read.
    pub(crate) current: Assignment,
    /// The change in progress.
    pub(crate) change: Option<Change>,
    /// The group of each shard after that change. Empty while that is unknown.
    pub(crate) next_shards: Vec<u64>,
}

impl ShardState {
    pub(crate) fn is_settled(&self) -> bool {
        self.change.is_none() && !self.current.shards.is_empty()
    }

    /// The fields of `INFO shards`, with spaces between them.
    pub(crate) fn to_fields(&self) -> String {
        let list = |ids: &[u64]| ids.iter().map(u64::to_string).collect::<Vec<_>>().join(",");
        format!(
            "configuration:{} groups:{} shards:{} change:{} next_shards:{}",
            self.current.number,
            list(&self.current.groups),
            list(&self.current.shards),
            self.change.map_or("none".to_owned(), |change| change.words(',')),
            list(&self.next_shards)
        )
    }

    pub(crate) fn from_fields(text: &str) -> Option<ShardState> {
        let fields: BTreeMap<_, _> =
            text.split_whitespace().filter_map(|field| field.split_once(':')).collect();
        let list = |name: &str| -> Option<Vec<u64>> {
            fields.get(name)?.split_terminator(',').map(|id| id.parse().ok()).collect()
        };
        let number = fields.get("configuration")?.parse().ok()?;
        Some(ShardState {
            current: Assignment { number, groups: list("groups")?, shards: list("shards")? },
            change: Change::from_field(fields.get("change")?),
            next_shards: list("next_shards")?,
        })
    }
}
