//! The limits of labs KV4 and 4C. Tests enforce them, and `make generate` copies them into the guides.

use labtest::{Limit, LimitTable};
use service_testbed::limits::{
    AFTER_PARTITION, LATENCY, LEADER, OPERATION, RAFT_STATE, SERVER_SWITCHES, SNAPSHOT,
};

#[allow(dead_code, reason = "the guides are generated from it")]
pub(crate) const TABLES: &[LimitTable] = &[
    LimitTable::new(
        "KV4",
        &[OPERATION, LEADER, AFTER_PARTITION, LATENCY, SERVER_SWITCHES, Limit::OUTAGE],
        [
            "A clerk is sure to pass with a timeout of 200 ms to 3 s, and pauses of up to 20 ms between \
             servers and 100 ms between rounds. The limits and the safe timeouts of [lab \
             2A](lab-2a.md#limits) hold too.",
            "clerk 的超时在 200 毫秒到 3 秒之间，换服务器时最多停 20 毫秒，两轮之间最多停 100 毫秒，\
             就一定能通过。[实验 2A](lab-2a.md#限制) 的限制和一定能通过的超时范围同样适用。",
        ],
    ),
    LimitTable::new(
        "4C",
        &[RAFT_STATE, SNAPSHOT],
        [
            "The limits of [lab KV4](lab-kv4.md#limits) hold too.",
            "[实验 KV4](lab-kv4.md#限制) 的限制同样适用。",
        ],
    ),
];
