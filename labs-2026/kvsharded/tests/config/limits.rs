//! The limits of labs 5A to 5C. Tests enforce them, and `make generate` copies them into the guides.

use std::time::Duration;

use labtest::{Limit, LimitTable};
use service_testbed::limits::{LEADER, OPERATION, RAFT_STATE};

/// It outlasts two lost calls that have no timeout of their own.
pub(crate) const CONTROLLER_RETURN: Limit = Limit::time(
    "controller return",
    Duration::from_secs(15),
    ["the return of a controller that was held up or has a rival", "曾被耽搁或有竞争者的控制器从调用中返回"],
);

/// MIT's test waits for this until its own 120 s are over.
pub(crate) const REPLACED_CONTROLLER: Limit = Limit::time(
    "replaced controller",
    Duration::from_secs(100),
    [
        "the return of the old controller in `partition_controller_join_5C`",
        "`partition_controller_join_5C` 中旧控制器返回",
    ],
);

/// MIT's limit in `progress_shutdown_5A`.
pub(crate) const GETS_IN_OUTAGE: Limit = Limit::time(
    "gets in outage",
    Duration::from_secs(2),
    ["20 gets while other groups are down", "其他组停机时的 20 次 get"],
);

/// MIT's limit in `progress_join_5A`.
pub(crate) const GETS_IN_MOVES: Limit = Limit::time(
    "gets in moves",
    Duration::from_secs(4),
    ["100 gets while other shards move", "其他分片迁移时的 100 次 get"],
);

/// The limit in `delete_basic_5A`. The shards that move have three times as many bytes.
pub(crate) const SNAPSHOT_GROWTH: Limit = Limit::count(
    "snapshot growth",
    10_000,
    [
        "bytes that a move adds to the two groups' snapshots together",
        "一次迁移使两个组的快照总共增加的字节数",
    ],
);

/// Followers learn of a delete some heartbeats after the controller has returned.
pub(crate) const SHARD_DELETED: Limit = Limit::time(
    "shard deleted",
    Duration::from_secs(5),
    ["dropping a moved shard from the snapshots of a busy group", "繁忙的组从快照中去掉已迁走的分片"],
);

/// MIT's limit in `join_leave_5B`.
pub(crate) const RESUMED_CHANGE: Limit = Limit::time(
    "resumed change",
    Duration::from_secs(2),
    [
        "a change in `join_leave_5B`, once both groups have leaders",
        "`join_leave_5B` 中两个组都有领导者之后完成变更",
    ],
);

#[allow(dead_code, reason = "the guides are generated from it")]
pub(crate) const TABLES: &[LimitTable] = &[
    LimitTable::new(
        "5A",
        &[
            OPERATION,
            CONTROLLER_RETURN,
            LEADER,
            GETS_IN_OUTAGE,
            GETS_IN_MOVES,
            RAFT_STATE,
            SNAPSHOT_GROWTH,
            SHARD_DELETED,
            Limit::OUTAGE,
        ],
        [
            "Each call of a controller counts as one operation. The safe timeouts and pauses of [lab \
             KV4](lab-kv4.md#limits) hold for clerks and controllers.",
            "控制器的每次调用都算一次操作。[实验 KV4](lab-kv4.md#限制) 中一定能通过的超时和停顿，\
             对 clerk 和控制器都适用。",
        ],
    ),
    LimitTable::new(
        "5B",
        &[RESUMED_CHANGE],
        ["The limits of [lab 5A](lab-5a.md#limits) hold too.", "[实验 5A](lab-5a.md#限制) 的限制同样适用。"],
    ),
    LimitTable::new(
        "5C",
        &[CONTROLLER_RETURN, REPLACED_CONTROLLER],
        ["The limits of [lab 5A](lab-5a.md#limits) hold too.", "[实验 5A](lab-5a.md#限制) 的限制同样适用。"],
    ),
];
