//! The limits of lab RSM4. Tests enforce them, and `make generate` copies them into the guide.

use std::time::Duration;

use labtest::{Limit, LimitTable};
use service_testbed::limits::{LEADER, RAFT_STATE, THREADS_END};

/// It is enough for several elections.
pub(crate) const SUBMIT: Limit = Limit::time(
    "submit",
    Duration::from_secs(10),
    ["`submit` on a server that reaches a majority", "在能连上多数派的服务器上调用 `submit`"],
);

/// A replaced leader needs a heartbeat to learn of its successor.
pub(crate) const REFUSAL: Limit = Limit::time(
    "refusal",
    Duration::from_secs(1),
    [
        "refusing a `submit`, also on a replaced leader that is connected again",
        "拒绝一次 `submit`，包括在重新连上的旧领导者上",
    ],
);

/// As for an agreement in lab 2B, because a returning server may cause elections.
pub(crate) const CATCH_UP: Limit = Limit::time(
    "catch up",
    Duration::from_secs(10),
    [
        "catching up with the other servers, or saving a snapshot that is due",
        "追上其他服务器，或保存一份该做的快照",
    ],
);

/// The longest wait of MIT's helpers, which is that for the counters.
pub(crate) const MIT_WAIT: Limit = Limit::time(
    "wait in MIT's tests",
    Duration::from_secs(30),
    [
        "any wait in the tests from MIT: for an increment, for catching up, or for a call to return after `kill`",
        "来自 MIT 的测试里的每次等待：等一次递增完成、等服务器追上，或等调用在 `kill` 之后返回",
    ],
);

/// MIT's limit, for each byte of `max_raft_state`.
pub(crate) const IDLE_STATE: Limit = Limit::count(
    "idle state",
    2,
    [
        "Raft's state in `snapshot_RSM4`, as a multiple of `max_raft_state`",
        "`snapshot_RSM4` 中的 Raft 状态是 `max_raft_state` 的多少倍",
    ],
);

#[allow(dead_code, reason = "the guides are generated from it")]
pub(crate) const TABLES: &[LimitTable] = &[LimitTable::new(
    "RSM4",
    &[LEADER, SUBMIT, REFUSAL, CATCH_UP, THREADS_END, MIT_WAIT, RAFT_STATE, IDLE_STATE],
    [
        "It is enough to look for a lost lead every 300 ms. The limits and the safe timeouts of [lab \
         2A](lab-2a.md#limits) hold too.",
        "每 300 毫秒检查一次是否失去了领导权就够了。\
         [实验 2A](lab-2a.md#限制) 的限制和一定能通过的超时范围同样适用。",
    ],
)];
