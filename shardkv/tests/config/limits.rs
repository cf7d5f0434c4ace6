//! The limits of lab 4B. `make generate` copies them into the guide.

use std::time::Duration;

use labtest::{Limit, LimitTable};
use service_testbed::limits::RAFT_STATE;

/// MIT's limit in `static_shards_4B`. It is enough for a hand-over too.
pub(crate) const HEALTHY: Limit = Limit::time(
    "healthy",
    Duration::from_secs(2),
    [
        "serving a shard, also after a move, if its groups have no faults",
        "相关的组没有故障时提供分片的服务，含一次移动",
    ],
);

/// Enough for an election, a hand-over and a clerk's timeout.
pub(crate) const SERVED: Limit = Limit::time(
    "served",
    Duration::from_secs(10),
    ["serving a shard after a restart, a join or a leave", "重启、加入或离开之后提供分片的服务"],
);

/// Clerks and groups may each wait for the silent server several times.
pub(crate) const PAST_A_FAULT: Limit = Limit::time(
    "past a fault",
    Duration::from_secs(20),
    ["moving a shard while a server stays silent or cut off", "有服务器一直不回复或被断开时移动分片"],
);

pub(crate) const CATCH_UP: Limit = Limit::time(
    "catch up",
    Duration::from_secs(25),
    [
        "catching up with 13 moves of shards, or with 40 moves between other groups",
        "一个组赶上 13 次分片移动，或其他组之间的 40 次移动",
    ],
);

pub(crate) const SLOWDOWN: Limit = Limit::time(
    "slowdown",
    Duration::from_secs(4),
    ["the extra time of 100 gets while other shards move", "其他分片移动时，100 次 get 多用的时间"],
);

/// A clerk that pauses for 20 ms makes up to 300 calls. Without a pause it makes some 450.
pub(crate) const WAITING_CALLS: Limit = Limit::count(
    "waiting calls",
    400,
    ["a clerk's calls in 2 s while it waits for a shard", "clerk 等待分片时，2 秒内的调用次数"],
);

pub(crate) const DELETION: Limit = Limit::time(
    "deletion",
    Duration::from_secs(10),
    ["deleting a shard that its new owner has", "删除新拥有者已经收到的分片"],
);

/// MIT allows 117,000 bytes, of which every solution needs 90,000 for three copies of the values.
pub(crate) const SPARE_BYTES: Limit = Limit::count(
    "spare bytes",
    27_000,
    [
        "bytes on all disks in `deletion_4B`, beyond three copies of the values",
        "`deletion_4B` 中，除值的三份副本外，所有磁盘上的字节数",
    ],
);

/// The shard may be in the snapshot and once more in the log. The rest is for other data.
pub(crate) const COPIES: Limit = Limit::count(
    "copies",
    3,
    [
        "the data on a disk after a shard has moved twenty times, as a multiple of the shard's size",
        "移动二十次后，一块磁盘上的数据是分片大小的多少倍",
    ],
);

#[allow(dead_code, reason = "the guides are generated from it")]
pub(crate) const TABLES: &[LimitTable] = &[LimitTable::new(
    "4B",
    &[
        HEALTHY,
        SERVED,
        PAST_A_FAULT,
        CATCH_UP,
        SLOWDOWN,
        WAITING_CALLS,
        DELETION,
        SPARE_BYTES,
        COPIES,
        RAFT_STATE,
        Limit::OUTAGE,
    ],
    [
        "The limits of [lab 4A](lab-4a.md#limits) hold too. The timeouts and pauses of [lab 3A](lab-3a.md#limits) are \
         sure to pass, if a leader asks the controller and advances its hand-overs at least every 100 ms.",
        "[实验 4A](lab-4a.md#限制) 的限制同样适用。只要领导者至少每 100 毫秒询问一次控制器并推进移交，\
         采用[实验 3A](lab-3a.md#限制) 给出的超时和暂停就一定不会超限。",
    ],
)];
