//! The limits that the harness of lab 2 enforces. Those of single tests are in `raft/tests/config/limits.rs`.

use std::time::Duration;

use test_runner::Limit;

/// MIT's limit for an election, which may take several terms.
pub const ELECT: Limit = Limit::ELECTION;

/// This is enough for a loop that looks at replies once in each heartbeat. It is shorter than an election timeout,
/// after which a leader may step down for other reasons.
pub const REACTION: Limit = Limit::time(
    "reaction",
    Duration::from_millis(250),
    ["stepping down when a higher term arrives", "收到更高的任期后退位"],
);

/// The limit of a scenario's `must`, and of similar demands in other tests.
pub const RESPONSE: Limit = Limit::time(
    "response",
    Duration::from_secs(5),
    ["a single step that a test awaits, such as a vote", "测试等待的单个步骤，例如一次投票"],
);

/// MIT's limit for a command that the test gives only once.
pub const APPLY: Limit = Limit::time(
    "apply",
    Duration::from_secs(2),
    ["applying a command under a steady leader", "领导者稳定时应用一条命令"],
);

/// MIT's limit for a command that the test repeats.
pub const AGREE: Limit = Limit::time(
    "agreement",
    Duration::from_secs(10),
    ["applying a command that the test repeats", "应用一条测试会反复发送的命令"],
);

/// An RPC that is lost without notice takes up to 7 s to fail, and a thread that waits for it sends nothing meanwhile.
pub const CATCH_UP: Limit = Limit::time(
    "catch-up",
    Duration::from_secs(20),
    ["catching up at the end of a test", "测试结束时追上进度"],
);

/// RPCs take up to 7 s to fail here too, and the network may still lose messages.
pub const RECOVERY: Limit = Limit::time(
    "recovery",
    Duration::from_secs(30),
    ["recovering from mixed faults or stalls", "从混合故障或线程停顿中恢复"],
);
