//! The limits of labs 3A and 3B. `make generate` copies them into the guides.

use std::time::Duration;

use labtest::{Limit, LimitTable};
use service_testbed::limits::{
    AFTER_PARTITION, LATENCY, LEADER, MESSAGE, OPERATION, RAFT_STATE, SERVER_SWITCHES, SNAPSHOT, THREADS_END,
};

/// Enough for a clerk's timeout and an election.
pub(crate) const READ: Limit = Limit::time(
    "read",
    Duration::from_secs(10),
    ["a waiting get, once all servers are connected", "所有服务器连通后，完成等待中的 get"],
);

pub(crate) const SAVED: Limit = Limit::time(
    "saved",
    Duration::from_secs(5),
    ["a follower's saving of the latest writes", "跟随者保存最新的写操作"],
);

#[allow(dead_code, reason = "the guides are generated from it")]
pub(crate) const TABLES: &[LimitTable] = &[
    LimitTable::new(
        "3A",
        &[
            OPERATION,
            READ,
            AFTER_PARTITION,
            MESSAGE,
            LEADER,
            LATENCY,
            SERVER_SWITCHES,
            THREADS_END,
            Limit::OUTAGE,
            Limit::TEST,
        ],
        [
            "A clerk is sure to pass if it waits 300 ms to 3 s for an answer, and pauses for up to 20 ms between \
             servers and for 30 to 100 ms between rounds. For Raft's timeouts, see [lab 2A](lab-2a.md#limits).",
            "clerk 等待回复 300 毫秒到 3 秒，换服务器前最多暂停 20 毫秒，两轮之间暂停 30 到 100 毫秒，就一定不会超限。\
             Raft 的超时见[实验 2A](lab-2a.md#限制)。",
        ],
    ),
    LimitTable::new(
        "3B",
        &[RAFT_STATE, SNAPSHOT, SAVED],
        ["The limits of [lab 3A](lab-3a.md#limits) hold too.", "[实验 3A](lab-3a.md#限制) 的限制同样适用。"],
    ),
];
