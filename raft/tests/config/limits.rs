//! The limits of labs 2A to 2D. `make generate` copies the tables at the end into the guides.

use std::time::Duration;

use labtest::{Limit, LimitTable};
pub(crate) use raft_testbed::limits::*;

/// An RPC to a dead server takes up to 7 s to fail, and a solution may wait for that.
pub(crate) const HINDERED_ELECTION: Limit = Limit::time(
    "hindered election",
    Duration::from_secs(10),
    ["an election with a slowed clock or dead peers", "时钟变慢或其他服务器已停止时的选举"],
);

pub(crate) const HEARTBEAT: Limit = Limit::time(
    "heartbeat",
    Duration::from_secs(1),
    ["a leader's silence towards a follower", "领导者不给某个跟随者发消息的时长"],
);

pub(crate) const AT_ONCE: Limit = Limit::time(
    "start and state",
    Duration::from_millis(100),
    ["`start` or `state` on an isolated leader", "在被隔离的领导者上调用 `start` 或 `state`"],
);

/// `long_conflict_2B` allows 200 ms for each entry.
pub(crate) const BACKING_UP: Limit = Limit::time(
    "backing up",
    Duration::from_secs(70),
    ["log backtracking over 300 conflicting entries", "回退越过 300 个冲突的条目"],
);

/// A leader that skips a term at a time needs two. This also allows a binary search, or steps of six entries.
pub(crate) const REJECTIONS: Limit = Limit::count(
    "rejections",
    50,
    [
        "rejected values of `prev_log_index`, for 150 conflicting entries of one term and 150 missing ones",
        "跟随者有同一任期的 150 个冲突条目、另缺 150 个条目时，被拒绝的 `prev_log_index` 的个数",
    ],
);

/// This limit and the next two are MIT's.
pub(crate) const ELECTION_CALLS: Limit = Limit::count(
    "election calls",
    30,
    ["RPCs of three servers for their first election", "三台服务器首次选举的 RPC 数"],
);

pub(crate) const IDLE_CALLS: Limit = Limit::count(
    "idle calls",
    60,
    ["RPCs of three servers in an idle second", "三台服务器空闲一秒的 RPC 数"],
);

/// Three times the size of the commands, and 50,000 bytes more.
pub(crate) const COMMAND_BYTES: Limit = Limit::count(
    "command bytes",
    200_000,
    ["bytes sent for ten commands of 5,000 bytes", "十条 5,000 字节的命令所发送的字节数"],
);

/// Each of two followers gets two RPCs for each command, and six heartbeats. At the pace that [`IDLE_CALLS`] allows,
/// fewer heartbeats fit into that time.
pub(crate) const COMMAND_CALLS: Limit = Limit::count(
    "command calls",
    60,
    ["RPCs of three servers for twelve commands", "三台服务器处理十二条命令的 RPC 数"],
);

/// A leader that sends all missing entries with each heartbeat until they are acknowledged sends them a few times. A
/// leader that sends them after each rejection while it backtracks sends them hundreds of times.
pub(crate) const CATCH_UP_BYTES: Limit = Limit::count(
    "catch-up bytes",
    20,
    ["bytes sent for each byte that a follower has missed", "跟随者每错过一个字节，所发送的字节数"],
);

/// A leader needs to send no entry at all. This even allows the whole log with 30 heartbeats a second, and again after
/// each of 50 failed RPCs.
pub(crate) const LOG_COPIES: Limit = Limit::count(
    "log copies",
    100,
    [
        "bytes sent each second while RPCs to a follower fail, in multiples of the log's size",
        "发给跟随者的 RPC 不断失败时，每秒发送的字节数是日志大小的几倍",
    ],
);

/// Heartbeats need about 10 RPCs a second to each follower. This is twice that, and twice that again for messages that
/// are lost and sent again.
pub(crate) const LOSSY_IDLE_CALLS: Limit = Limit::count(
    "lossy idle calls",
    160,
    [
        "RPCs of five servers in an idle second, on an unreliable network",
        "五台服务器在不可靠网络上空闲一秒的 RPC 数",
    ],
);

/// MIT's limit. A log that is never trimmed exceeds it in the first rounds.
pub(crate) const STATE_BYTES: Limit = Limit::count(
    "state bytes",
    1_999,
    [
        "bytes of saved Raft state, with a snapshot every ten short commands",
        "每十条短命令做一次快照时，保存的 Raft 状态的字节数",
    ],
);

/// This allows a snapshot for each of a few elections, each repeated a few times before it gets a reply.
pub(crate) const SNAPSHOTS: Limit = Limit::count(
    "snapshots",
    20,
    ["snapshots that a follower gets to catch up once", "一个跟随者追上一次进度所收到的快照数"],
);

/// A leader may pause before it repeats a large message. After this time, any follower would have deposed it.
pub(crate) const SNAPSHOT_SILENCE: Limit = Limit::time(
    "snapshot silence",
    Duration::from_secs(3),
    [
        "a leader's silence after its InstallSnapshot has failed",
        "InstallSnapshot RPC 失败后，领导者不发消息的时长",
    ],
);

/// The test's record of applied commands takes 100 of these. Three logs that are never trimmed would add 300.
pub(crate) const MEMORY: Limit = Limit::count(
    "memory",
    250,
    [
        "memory that stays in use after snapshots, in percent of the commands' size",
        "快照之后仍占用的内存，按命令总大小的百分比计",
    ],
);

#[allow(dead_code, reason = "the guides are generated from it")]
pub(crate) const TABLES: &[LimitTable] = &[
    LimitTable::new(
        "2A",
        &[
            ELECT,
            HINDERED_ELECTION,
            HEARTBEAT,
            REACTION,
            RESPONSE,
            RECOVERY,
            IDLE_CALLS,
            Limit::CALL,
            Limit::TEST,
        ],
        [
            "These values are sure to pass: a heartbeat every 50 to 150 ms, and random election timeouts between 300 \
             and 1,000 ms, if their range is at least 150 ms wide and the shortest lasts at least three heartbeats. A \
             lost RPC takes up to 7 s to fail, so [keep sending meanwhile](rules/heartbeats.md).",
            "稳妥的取值：每 50 到 150 ms 发一次心跳，选举超时在 300 到 1,000 ms 之间随机选取；其区间至少宽 150 ms，\
             下限不小于三次心跳。丢失的 RPC 最多要 7 s 才会失败，所以[其间要继续发送](rules/heartbeats.md)。",
        ],
    ),
    LimitTable::new(
        "2B",
        &[
            APPLY,
            AGREE,
            CATCH_UP,
            BACKING_UP,
            AT_ONCE,
            ELECTION_CALLS,
            COMMAND_CALLS,
            COMMAND_BYTES,
            CATCH_UP_BYTES,
            LOG_COPIES,
        ],
        [
            "The limits and timeouts of [lab 2A](lab-2a.md#limits) hold too.",
            "[实验 2A](lab-2a.md#限制) 的限制和超时取值同样适用。",
        ],
    ),
    LimitTable::new(
        "2C",
        &[REJECTIONS, LOSSY_IDLE_CALLS, Limit::KILL],
        [
            "The limits and timeouts of labs [2A](lab-2a.md#limits) and [2B](lab-2b.md#limits) hold too. \
             `figure8_unreliable_2C` demands agreement while most replies are up to 2.2 s late, so keep sending while \
             you wait for one. If the cluster cannot agree because leaders keep changing, or because all followers \
             accept entries but too slowly, the test warns, makes the network reliable and tries again. It then counts \
             rejections, as `backtracking_2C` does.",
            "实验 [2A](lab-2a.md#限制) 和 [2B](lab-2b.md#限制) 的限制和超时取值同样适用。\
             `figure8_unreliable_2C` 要求在大部分回复最多迟到 2.2 s 的情况下达成一致，所以等待回复时也要继续发送。\
             如果达不成一致是因为领导者不断更换，或者所有跟随者都在接受条目、只是太慢，\
             测试会给出警告，改用可靠的网络再试一次，然后像 `backtracking_2C` 那样统计拒绝的次数。",
        ],
    ),
    LimitTable::new(
        "2D",
        &[STATE_BYTES, SNAPSHOTS, SNAPSHOT_SILENCE, MEMORY],
        [
            "The limits and timeouts of labs [2A](lab-2a.md#limits), [2B](lab-2b.md#limits) and \
             [2C](lab-2c.md#limits) hold too.",
            "实验 [2A](lab-2a.md#限制)、[2B](lab-2b.md#限制) 和 [2C](lab-2c.md#限制) 的限制和超时取值同样适用。",
        ],
    ),
];
