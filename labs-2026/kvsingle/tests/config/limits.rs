//! The limits of lab KV2. Tests enforce them, and `make generate` copies them into the guide.

use std::time::Duration;

use labtest::{Limit, LimitTable};
use service_testbed::limits::OPERATION;

/// It outlasts a lost call that has no timeout of its own.
pub(crate) const RELEASE: Limit = Limit::time(
    "release",
    Duration::from_secs(10),
    ["the return of `release` once the lock is free", "锁已空闲之后 `release` 返回"],
);

/// Any record of a clerk or of its request is larger.
pub(crate) const MEMORY: Limit = Limit::count(
    "memory",
    10,
    ["bytes that the server keeps for each clerk", "服务器为每个 clerk 保留的字节数"],
);

#[allow(dead_code, reason = "the guides are generated from it")]
pub(crate) const TABLES: &[LimitTable] = &[LimitTable::new(
    "KV2",
    &[OPERATION, RELEASE, MEMORY, Limit::OUTAGE, Limit::TEST],
    [
        "Each `acquire` and `release` counts as one operation. Timeouts of 100 ms to 3 s and pauses of 10 \
         to 100 ms are sure to pass.",
        "每次 `acquire` 和 `release` 都算一次操作。\
         100 毫秒到 3 秒的超时、10 到 100 毫秒的停顿一定能通过。",
    ],
)];
