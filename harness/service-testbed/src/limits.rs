//! The limits that the kit enforces. A lab lists those that it uses in its `tests/config/limits.rs`, for its guide.

use std::time::Duration;

use test_runner::Limit;

/// The limit of the [`Watchdog`](crate::Watchdog). It is enough for every network of the kit.
pub const OPERATION: Limit =
    Limit::time("operation", Duration::from_secs(30), ["a clerk's operation", "clerk 的一次操作"]);

/// The time for an election among a connected majority, as in lab 2A.
pub const LEADER: Limit = Limit::ELECTION;

/// The limit of [`MessageControl::wait`](crate::MessageControl::wait). It outlasts a call without a timeout of its own.
pub const MESSAGE: Limit = Limit::time(
    "message",
    Duration::from_secs(10),
    ["a message that is due, such as a clerk's next attempt", "发出应发的消息，例如 clerk 的下一次尝试"],
);

/// MIT's limit in [`one_partition`](crate::scenarios::one_partition).
pub const AFTER_PARTITION: Limit = Limit::time(
    "after partition",
    Duration::from_secs(4),
    [
        "the waiting put after the partition of `one_partition`",
        "`one_partition` 的分区结束后，完成等待中的 put",
    ],
);

/// MIT's limit in [`speed`](crate::scenarios::speed): a third of the time between two heartbeats.
pub const LATENCY: Limit = Limit::time(
    "latency",
    Duration::from_nanos(100_000_000 / 3),
    ["a write without faults, on average", "无故障时一次写操作的平均用时"],
);

/// Without faults, a clerk has no reason to ask any server but the leader. In real time it may repeat some requests.
pub const SERVER_SWITCHES: Limit = Limit::count(
    "server switches",
    50,
    [
        "a clerk's changes of server in 100 writes without faults",
        "无故障的 100 次写操作中，clerk 更换服务器的次数",
    ],
);

/// MIT's limit for the Raft state on a disk, for each byte of `max_raft_state`.
pub const RAFT_STATE: Limit = Limit::count(
    "Raft state",
    8,
    [
        "Raft's state on a disk, as a multiple of `max_raft_state`",
        "磁盘上的 Raft 状态是 `max_raft_state` 的多少倍",
    ],
);

/// MIT's limit in [`snapshot_size`](crate::scenarios::snapshot_size).
pub const SNAPSHOT: Limit = Limit::count(
    "snapshot",
    500,
    ["bytes of a snapshot with one short value and one clerk", "只有一个短值和一个 clerk 时，快照的字节数"],
);

/// The time after which [`check_killed_threads_ended`](crate::Testbed::check_killed_threads_ended) reports a thread.
pub const THREADS_END: Limit = Limit::KILL;
