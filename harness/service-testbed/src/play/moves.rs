//! [`Scenario`] and [`Move`]: the statements for a service. `Display` writes them as `language` reads them.

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use test_runner::scenario::Moves;

use super::lab::{CONTROLLER, Lab, Store};

/// The size of Raft's state at which servers make a snapshot, in bytes. Few scenarios reach it without their move
/// `snapshot`.
pub(crate) const SNAPSHOT_BYTES: usize = 4000;

#[derive(Clone, Debug)]
pub(crate) struct Scenario {
    pub(crate) lab: Lab,
    pub(crate) snapshots: Snapshots,
    /// The seed with which the search runs it.
    pub(crate) seed: u64,
    pub(crate) moves: Vec<Move>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Snapshots {
    Never,
    /// At [`SNAPSHOT_BYTES`].
    AtLimit,
    /// After each command.
    Always,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Move {
    pub(crate) action: Action,
    /// The time until the next move. Without one, the move lasts until the service has settled.
    pub(crate) then: Option<Duration>,
}

/// The id of a group. `None` if the service has only one.
pub(crate) type Group = Option<u64>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Begin {
        client: char,
        operation: Operation,
        trouble: Option<Trouble>,
    },
    Cut(Role, Group),
    JoinAll,
    Crash(Role, Group),
    Restart(Role, Group),
    RestartDown,
    Elect(Group),
    Snapshot(Group),
    Filter(Filter),
    /// Ends the lasting trouble of this client, or all of them and all filters.
    Calm(Option<char>),
    Release,
    Retire(char),
    Sleep(Duration),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Get {
        key: String,
    },
    /// Without a version, a put names the highest one that the results so far prove.
    Put {
        key: String,
        value: String,
        version: Option<u64>,
    },
    Append {
        key: String,
        value: String,
    },
    Join(Vec<u64>),
    Leave(Vec<u64>),
    /// The shard is given by a key or by its number.
    MoveShard {
        shard: String,
        group: u64,
    },
    Query,
    Submit(Submission),
}

/// A call of `submit`. A statement has none of these fields: the player fills them in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Submission {
    /// The operation's position among those of the run, from 1.
    pub number: u64,
    /// The server on which it is called.
    pub server: usize,
    /// The bytes by which the operation is longer than others.
    pub padding: usize,
}

/// A change of the configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The groups with these ids join. A controller of lab 5 gets only one.
    Join(Vec<u64>),
    /// The groups with these ids leave. A controller of lab 5 gets only one.
    Leave(Vec<u64>),
    /// The shard with this number moves to the group with this id.
    Move(usize, u64),
}

/// What happens to the calls of one operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Trouble {
    pub(crate) kind: TroubleKind,
    /// The first call that it hits, from 1, among those that reach a leader.
    pub(crate) nth: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TroubleKind {
    DropRequest,
    DropReply,
    HoldRequest,
    HoldReply,
    CopyRequest,
    CopyRequests,
    DropRequests,
    DropLink,
    ReachMinority,
    ReachMajority,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Leader,
    Follower,
    All,
    /// The server with this number, which a player has chosen in the picture. The search never makes such a move.
    Server(usize),
}

/// The fate of the calls that groups make, until `calm`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Filter {
    pub(crate) verb: Verb,
    pub(crate) messages: Messages,
    /// The group that makes the calls. `None` stands for all.
    pub(crate) caller: Group,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verb {
    Drop,
    Hold,
    Copy,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Messages {
    /// The requests to other groups.
    Requests,
    /// The replies to those.
    Replies,
    /// The requests to the controller.
    Queries,
}

/// A value that is one of a few words in a statement.
pub(crate) trait Word: Copy + PartialEq + 'static {
    const ALL: &'static [(Self, &'static str)];

    fn word(self) -> &'static str {
        Self::ALL.iter().find(|(value, _)| *value == self).map_or("", |(_, word)| word)
    }

    fn named(word: &str) -> Option<Self> {
        Self::ALL.iter().find(|(_, its)| *its == word).map(|(value, _)| *value)
    }
}

impl Word for TroubleKind {
    const ALL: &'static [(Self, &'static str)] = &[
        (TroubleKind::DropRequest, "drop request"),
        (TroubleKind::DropReply, "drop reply"),
        (TroubleKind::HoldRequest, "hold request"),
        (TroubleKind::HoldReply, "hold reply"),
        (TroubleKind::CopyRequest, "copy request"),
        (TroubleKind::CopyRequests, "copy requests"),
        (TroubleKind::DropRequests, "drop requests"),
        (TroubleKind::DropLink, "drop link"),
        (TroubleKind::ReachMinority, "reach minority"),
        (TroubleKind::ReachMajority, "reach majority"),
    ];
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Role::Leader => f.write_str("leader"),
            Role::Follower => f.write_str("follower"),
            Role::All => f.write_str("all"),
            Role::Server(number) => write!(f, "S{number}"),
        }
    }
}

impl Word for Verb {
    const ALL: &'static [(Self, &'static str)] =
        &[(Verb::Drop, "drop"), (Verb::Hold, "hold"), (Verb::Copy, "copy")];
}

impl Word for Messages {
    const ALL: &'static [(Self, &'static str)] =
        &[(Messages::Requests, "requests"), (Messages::Replies, "replies"), (Messages::Queries, "queries")];
}

impl Snapshots {
    /// The servers' `max_raft_state`.
    pub(crate) fn max_raft_state(self) -> Option<usize> {
        match self {
            Snapshots::Never => None,
            Snapshots::AtLimit => Some(SNAPSHOT_BYTES),
            Snapshots::Always => Some(1),
        }
    }
}

impl TroubleKind {
    /// Why this trouble cannot hit an operation of this lab. `None` if it can.
    pub(crate) fn why_impossible(self, operation: &Operation, lab: &Lab) -> Option<&'static str> {
        let is_copy = matches!(self, TroubleKind::CopyRequest | TroubleKind::CopyRequests);
        let is_reach = matches!(self, TroubleKind::ReachMinority | TroubleKind::ReachMajority);
        match operation {
            Operation::Submit(_) if !is_reach => Some("carries no message of a `submit`"),
            _ if !lab.is_replicated && is_reach => Some("never cuts its server off"),
            _ if !lab.is_replicated && (is_copy || self == TroubleKind::HoldRequest) => {
                Some("never delays or copies a request")
            }
            // A clerk with versions may trust a refusal, because its guide promises that the network makes no copies.
            Operation::Put { .. } if is_copy && lab.store == Store::Versions => {
                Some("never copies a clerk's put")
            }
            _ => None,
        }
    }

    /// Whether it keeps its operation from returning until `calm`.
    pub(crate) fn cuts_client_off(self) -> bool {
        matches!(self, TroubleKind::DropRequests | TroubleKind::DropLink)
    }

    /// Whether it leaves messages for `release`.
    pub(crate) fn holds(self) -> bool {
        use TroubleKind::{CopyRequest, CopyRequests, HoldReply, HoldRequest};
        matches!(self, HoldRequest | HoldReply | CopyRequest | CopyRequests)
    }
}

impl Operation {
    /// The key of an operation on the store.
    pub(crate) fn key(&self) -> Option<&str> {
        match self {
            Operation::Get { key } | Operation::Put { key, .. } | Operation::Append { key, .. } => Some(key),
            _ => None,
        }
    }

    /// Whether it changes or reads the configuration.
    pub(crate) fn is_of_configuration(&self) -> bool {
        self.key().is_none() && !matches!(self, Operation::Submit(_))
    }

    /// The change that this operation makes in a lab.
    pub(crate) fn change(&self, lab: &Lab) -> Option<Change> {
        match self {
            Operation::Join(ids) => Some(Change::Join(ids.clone())),
            Operation::Leave(ids) => Some(Change::Leave(ids.clone())),
            Operation::MoveShard { shard, group } => {
                Some(Change::Move(shard.parse().unwrap_or((lab.sharding?.shard_of)(shard)), *group))
            }
            _ => None,
        }
    }
}

impl Submission {
    /// The name of the server's thread that makes the call.
    pub fn thread(&self) -> String {
        format!("submit {}", self.number)
    }
}

impl From<Action> for Move {
    fn from(action: Action) -> Move {
        Move { action, then: None }
    }
}

impl Scenario {
    /// The keys that its operations read or write, in the order of their first use.
    pub(crate) fn keys(&self) -> Vec<String> {
        let mut keys = Vec::new();
        for one in &self.moves {
            let Action::Begin { operation, .. } = &one.action else { continue };
            let new = operation.key().filter(|key| keys.iter().all(|known| known != key));
            keys.extend(new.map(str::to_owned));
        }
        keys
    }

    /// The text of a file. `head` has further lines for its beginning.
    pub(crate) fn text(&self, head: &str) -> String {
        let snapshots = match self.snapshots {
            Snapshots::Never => "",
            Snapshots::AtLimit => "snapshots\n",
            Snapshots::Always => "snapshots always\n",
        };
        let head = format!("lab {}\n{snapshots}{head}", self.lab.name);
        self.moves.iter().fold(head, |text, one| format!("{text}{one}\n"))
    }
}

impl Moves for Scenario {
    fn count(&self) -> usize {
        self.moves.len()
    }

    fn remove(&mut self, positions: Range<usize>) {
        self.moves.drain(positions);
    }
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.action {
            Action::Begin { client, operation, trouble } => {
                write_operation(f, *client, operation)?;
                trouble.iter().try_for_each(|trouble| write!(f, " and {trouble}"))
            }
            Action::Cut(role, group) => write!(f, "cut {role}{}", of(*group)),
            Action::JoinAll => f.write_str("join all"),
            Action::Crash(role, group) => write!(f, "crash {role}{}", of(*group)),
            Action::Restart(role, group) => write!(f, "restart {role}{}", of(*group)),
            Action::RestartDown => f.write_str("restart down"),
            Action::Elect(group) => write!(f, "elect follower{}", of(*group)),
            Action::Snapshot(group) => write!(f, "snapshot{}", of(*group)),
            Action::Filter(Filter { verb, messages, caller }) => {
                write!(f, "{} {}{}", verb.word(), messages.word(), of(*caller))
            }
            Action::Calm(None) => f.write_str("calm"),
            Action::Calm(Some(client)) => write!(f, "calm {client}"),
            Action::Release => f.write_str("release"),
            Action::Retire(client) => write!(f, "retire {client}"),
            Action::Sleep(time) => write!(f, "sleep {}ms", time.as_millis()),
        }?;
        self.then.iter().try_for_each(|time| write!(f, " then {}ms", time.as_millis()))
    }
}

fn write_operation(f: &mut fmt::Formatter<'_>, client: char, operation: &Operation) -> fmt::Result {
    match operation {
        Operation::Get { key } => write!(f, "get {client} {key}"),
        Operation::Put { key, value, version } => {
            f.write_str(format!("put {client} {key} {value}").trim_end())?;
            version.iter().try_for_each(|version| write!(f, " at {version}"))
        }
        Operation::Append { key, value } => write!(f, "append {client} {key} {value}"),
        Operation::Join(ids) => write!(f, "join-group {client} {}", listed(ids, " ")),
        Operation::Leave(ids) => write!(f, "leave-group {client} {}", listed(ids, " ")),
        Operation::MoveShard { shard, group } => write!(f, "move-shard {client} {shard} {group}"),
        Operation::Query => write!(f, "query {client}"),
        Operation::Submit(_) => write!(f, "submit {client}"),
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.nth {
            1 => f.write_str(self.kind.word()),
            nth => write!(f, "{} nth {nth}", self.kind.word()),
        }
    }
}

pub(crate) fn listed(ids: &[u64], separator: &str) -> String {
    Vec::from_iter(ids.iter().map(u64::to_string)).join(separator)
}

fn of(group: Group) -> String {
    match group {
        None => String::new(),
        Some(CONTROLLER) => " of controller".to_owned(),
        Some(id) => format!(" of {id}"),
    }
}
