//! The limits of lab 2E. Tests enforce them, and `make generate` copies them into the guide.

use std::time::Duration;

use labtest::{Limit, LimitTable};

/// The other servers' clocks are slow meanwhile.
pub(crate) const CHOSEN_LEADER: Limit = Limit::time(
    "chosen leader",
    Duration::from_secs(30),
    ["electing the server that a test has chosen", "选出测试指定的服务器"],
);

/// It gives each of six servers two turns with the fastest clock.
pub(crate) const MEMBERS_AGREE: Limit = Limit::time(
    "members agree",
    Duration::from_secs(40),
    ["agreeing on a command, with elections", "就一条命令达成一致，包括选举"],
);

/// As for any entry that a leader has accepted.
pub(crate) const CHANGE: Limit = Limit::time(
    "change",
    Duration::from_secs(2),
    ["applying an accepted change on all members", "所有成员应用一次已接受的变更"],
);

/// It is enough for a leader that waits two election timeouts, or one and the time for a follower's disk.
pub(crate) const STEP_DOWN: Limit = Limit::time(
    "step down",
    Duration::from_secs(4),
    ["stepping down without a majority, or after a committed removal", "失去多数派或自己的移除提交之后退位"],
);

/// A transfer needs a few messages, and perhaps a heartbeat.
pub(crate) const TRANSFER: Limit = Limit::time(
    "transfer",
    Duration::from_secs(1),
    ["a transfer to a connected server", "向连通的服务器移交"],
);

#[allow(dead_code, reason = "the guides are generated from it")]
pub(crate) const TABLES: &[LimitTable] = &[LimitTable::new(
    "2E",
    &[CHOSEN_LEADER, MEMBERS_AGREE, CHANGE, STEP_DOWN, TRANSFER],
    [
        "The limits and the safe timeouts of [lab 2A](lab-2a.md#limits) hold too.",
        "[实验 2A](lab-2a.md#限制) 的限制和一定能通过的超时范围同样适用。",
    ],
)];
