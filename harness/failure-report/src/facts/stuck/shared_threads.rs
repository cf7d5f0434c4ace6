//! Explains the failure of servers that share threads, such as those of a runtime in a static.
//!
//! A thread belongs to the server that started it. It has that server's clock, and stalls and crashes with it. The
//! other servers then seem to hang for no reason.

use labsim::ForeignWake;

use crate::facts::backtrace;

/// Names the first location at which the solution has woken a thread of another server.
pub(super) fn cause(wakes: &[ForeignWake]) -> Option<String> {
    wakes.iter().find_map(|ForeignWake { waker, woken }| {
        let location = match backtrace::caller_of_libraries(waker)? {
            frame if backtrace::is_of_solution(frame) => backtrace::tidy(frame),
            // The network rightly wakes the threads of other servers, but a timer belongs to the solution.
            frame if frame.contains("/labrpc/src/timer.rs") => "both use the same timer".to_owned(),
            _ => return None,
        };
        Some(format!(
            "{} has woken thread `{}` of {} without the network: {location}. Servers must not share threads, because a \
             thread stalls and crashes with the server that started it. If you keep a runtime, a thread pool or a \
             timer in a static, as `futures-timer` does, create one for each server in `new` instead. Futures can \
             sleep with a `labrpc::Timer` (docs/more-rust.md).",
            waker.node,
            woken.name,
            woken.node,
        ))
    })
}

#[cfg(all(test, unix))]
mod tests {
    use labsim::ThreadDump;

    use super::*;

    fn wake(file: &str) -> ForeignWake {
        let thread = |node: &str| ThreadDump {
            name: "worker".to_string(),
            node: node.to_string(),
            stack: vec![format!("send at /labs/{file}:1:2"), "new at /labs/raft/src/lib.rs:3:4".to_string()],
            ..ThreadDump::default()
        };
        ForeignWake { waker: thread("server 1"), woken: thread("server 0") }
    }

    #[test]
    fn a_shared_timer_is_named_with_the_remedy() {
        let said = cause(&[wake("labrpc/src/timer.rs")]).unwrap();
        assert!(said.contains("the same timer") && said.contains("`labrpc::Timer`"), "{said}");
    }

    #[test]
    fn only_wakes_by_the_solution_are_named() {
        let wakes = ["labrpc/src/pool.rs", "raft/tests/config.rs", "raft/src/raft.rs"].map(wake);
        assert_eq!(cause(&wakes[..2]), None);
        let said = cause(&wakes).unwrap();
        assert!(
            said.starts_with("server 1 has woken thread `worker` of server 0")
                && said.contains("raft.rs:1:2"),
            "{said}"
        );
    }
}
