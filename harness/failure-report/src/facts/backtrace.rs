//! Shortens stacks to the functions that a student may have written.

use std::env;
use std::path::Path;

use labsim::{Frame, RunFailure, ThreadDump};
use test_cluster::run::threads;

use crate::sort;

/// Source folders of the harness. In a backtrace, everything below the harness function that calls the code under test
/// belongs to the harness.
const HARNESS: [&str; 4] =
    ["labrpc/src/", "harness/failure-report/src/", "harness/test-runner/src/", "harness/test-cluster/src/"];

/// Takes a frame, or its name or location. This crate is built without line tables, so its frames have only a name.
fn is_harness(frame: &str) -> bool {
    let frame = frame.replace('\\', "/");
    frame.trim_start_matches('<').starts_with("failure_report::")
        || HARNESS.iter().any(|sources| frame.contains(sources))
}

/// Whether the frame is from the workspace or another local folder, but not from the harness. Such a frame has an
/// absolute path, while the paths of libraries have been shortened.
fn is_students(frame: &str) -> bool {
    !is_harness(frame) && is_local(frame)
}

fn is_local(frame: &str) -> bool {
    frame.split_once(" at ").is_some_and(|(_, location)| Path::new(location).is_absolute())
}

/// Whether the frame is from the sources of a lab, and not from its suite.
pub(crate) fn is_of_solution(frame: &str) -> bool {
    threads::lab_of(frame).is_some()
}

/// The innermost frame that is not from a library.
pub(crate) fn caller_of_libraries(thread: &ThreadDump) -> Option<&String> {
    thread.stack.iter().find(|frame| is_local(frame))
}

/// Shortens a backtrace in the standard library's format. It keeps the frames between the library's marks for the start
/// of the panic and the start of the thread, and drops functions of libraries.
pub(crate) fn trimmed(backtrace: &str) -> String {
    let mut shown: Vec<String> = Vec::new();
    for frame in Frame::parse_all(backtrace) {
        let Frame { name, place: location } = &frame;
        if name.contains("__rust_end_short_backtrace") {
            shown.clear();
        } else if name.contains("__rust_begin_short_backtrace") {
            break;
        } else if is_harness(name) || is_harness(location) {
            if !shown.is_empty() {
                break;
            }
        } else if frame.place_in_library().is_none() {
            let location =
                if location.is_empty() { String::new() } else { format!("           at {location}\n") };
            shown.push(format!("{name}\n{location}"));
        }
    }
    shown.iter().enumerate().map(|(i, function)| format!("{i:>4}: {function}")).collect()
}

/// The innermost function that a student may have written. Without one, the innermost function of all.
pub(crate) fn innermost(thread: &ThreadDump) -> Option<String> {
    let theirs = thread.stack.iter().find(|frame| is_students(frame));
    theirs.or(thread.stack.first()).map(|frame| tidy(frame))
}

/// Shortens a thread's stack to the functions that a student may have written and their calls into libraries. The names
/// are shortened to fit on a line.
pub(crate) fn of_thread(thread: &ThreadDump) -> ThreadDump {
    let mut shown: Vec<String> = Vec::new();
    let theirs = thread.stack.iter().position(|frame| is_students(frame)).unwrap_or(0);
    for (at, frame) in thread.stack.iter().enumerate() {
        // If the student called a harness function, show that function only (such as `wait`), not the functions inside
        // it.
        if frame.starts_with("<unknown>") || (is_harness(frame) && at + 1 < theirs) {
            continue;
        }
        if is_harness(frame) && at > theirs && !shown.is_empty() {
            break;
        }
        shown.push(tidy(frame));
    }
    ThreadDump { stack: shown, ..thread.clone() }
}

/// Shortens the stacks of all threads that a failure names.
pub(crate) fn of_failure(failure: &RunFailure) -> RunFailure {
    let all = |threads: &[ThreadDump]| threads.iter().map(of_thread).collect::<Vec<_>>();
    match failure {
        RunFailure::Reported(_) | RunFailure::Panicked(_) => failure.clone(),
        RunFailure::Deadlock(threads) => {
            // The likeliest culprit is a thread that waits for a lock it holds itself, then a thread that holds a lock
            // others wait for.
            let blocks = |thread: &ThreadDump| {
                let waits_for_it = |other: &&ThreadDump| other.node == thread.node && other.waits_for(thread);
                (!thread.waits_for(thread), !threads.iter().any(|it| waits_for_it(&it)))
            };
            let mut threads = all(threads);
            sort::by_key(&mut threads, blocks);
            RunFailure::Deadlock(threads)
        }
        RunFailure::Livelock(threads) => RunFailure::Livelock(all(threads)),
        RunFailure::Stuck(stuck, others) => RunFailure::Stuck(all(stuck), all(others)),
        RunFailure::BusyLoop(thread) => RunFailure::BusyLoop(of_thread(thread)),
        RunFailure::WallLimit(limit, thread) => RunFailure::WallLimit(*limit, of_thread(thread)),
        RunFailure::CpuLimit(limit, thread) => RunFailure::CpuLimit(*limit, of_thread(thread)),
        RunFailure::OutsideWait(thread) => RunFailure::OutsideWait(of_thread(thread)),
        RunFailure::MemoryLimit(limit, thread) => RunFailure::MemoryLimit(*limit, of_thread(thread)),
        RunFailure::ProcessEnded(end, thread) => RunFailure::ProcessEnded(*end, of_thread(thread)),
    }
}

/// Whether a frame from [`of_thread`] belongs to a library, such as `lock at lock_api-0.4.14/src/mutex.rs:213:18`.
pub(crate) fn is_of_library(frame: &str) -> bool {
    frame.split_once(" at ").is_some_and(|(_, location)| {
        begins_with_package(location)
            || matches!(location.split('/').next(), Some("std" | "core" | "alloc" | "vendor"))
    })
}

/// Whether the first folder of a path ends in a version. A year, as in `labs-2026`, is none.
fn begins_with_package(path: &str) -> bool {
    let version = path.split('/').next().and_then(|folder| folder.rsplit_once('-'));
    version.is_some_and(|(_, it)| it.starts_with(|c: char| c.is_ascii_digit()) && it.contains('.'))
}

/// Removes type arguments from a frame, and shortens its path to one within the workspace or a package: `start at
/// raft/src/raft.rs:128:45`.
pub(crate) fn tidy(frame: &str) -> String {
    let (name, location) = frame.split_once(" at ").unwrap_or((frame, ""));
    // A name that begins with a bracket is a trait method, in which the types are informative.
    let name = match (name.split_once('<'), name.rsplit_once('>')) {
        (Some((head, _)), Some((_, tail))) if !head.is_empty() => {
            [head.trim_end_matches("::"), tail].concat()
        }
        _ => name.to_owned(),
    };
    if location.is_empty() {
        return name;
    }
    let of_package = |location: &str| {
        location
            .split_once('/')
            .filter(|(_, rest)| begins_with_package(rest))
            .map(|(_, rest)| rest.to_string())
    };
    let location =
        in_workspace(Path::new(location)).or_else(|| of_package(location)).unwrap_or(location.to_string());
    format!("{name} at {location}")
}

/// A location relative to the workspace. Each crate has the path at which it was compiled, and the tree may have moved
/// since, or come from an image. So this looks for the longest end of the path that the present tree has.
fn in_workspace(location: &Path) -> Option<String> {
    // A grader's sandbox has no sources.
    let compiled = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2)?;
    let in_present = || {
        let here = env::current_dir().ok().filter(|_| location.is_absolute())?;
        let tree = here.ancestors().find(|folder| folder.join("Cargo.lock").exists())?;
        let ends = Vec::from_iter(location.ancestors().filter_map(|root| location.strip_prefix(root).ok()));
        let is_there =
            |end: &&Path| end.parent().is_some_and(|it| it.iter().count() > 1 && tree.join(it).is_dir());
        ends.into_iter().rfind(|end| end.is_relative() && is_there(end))
    };
    location.strip_prefix(compiled).ok().or_else(in_present)?.to_str().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use std::backtrace::Backtrace;

    use super::*;

    /// Regression test: the name of a generic type's method was cut off with the type arguments.
    #[test]
    fn only_type_arguments_are_removed_from_a_name() {
        assert_eq!(["Rsm<M>::submit", "send<Vec<u8>>"].map(tidy), ["Rsm::submit", "send"]);
    }

    /// Regression test: a project that was moved after its build lost its locations.
    #[test]
    fn a_crate_that_was_compiled_in_another_tree_has_the_same_path() {
        assert_eq!(tidy("wait at /old/raft/labrpc/src/call.rs:5:6"), "wait at labrpc/src/call.rs:5:6");
        assert_eq!(tidy("wait at /old/other/src/call.rs:5:6"), "wait at /old/other/src/call.rs:5:6");
    }

    #[test]
    fn a_backtrace_shows_the_functions_between_the_panic_and_the_start_of_the_thread() {
        let backtrace = "   0: caught
             at ./src/failure.rs:77:21
   1: std::sys::backtrace::__rust_end_short_backtrace::<std::panicking::panic_handler::{closure#0}, !>
             at /rustc/59807616/library/std/src/sys/backtrace.rs:182:18
   2: core::panicking::panic_fmt
             at /rustc/59807616/library/core/src/panicking.rs:80:14
   3: raft::election::run
      raft::inlined
             at ./src/election.rs:12:3
   4: core::ops::function::FnOnce::call_once
             at /home/me/.rustup/toolchains/stable/lib/rustlib/src/rust/library/core/src/ops/function.rs:250:5
   5: unlocked<parking_lot::raw_mutex::RawMutex, raft::State>
             at /home/me/.cargo/registry/src/index.crates.io-1949cf8c6b5b557f/lock_api-0.4.14/src/mutex.rs:613:9
   5: raft::raft::spawn
             at ./src/raft.rs:7:9
   6: __rust_begin_short_backtrace<raft::spawn::{closure#0}, ()>
             at /rustc/59807616/library/std/src/sys/backtrace.rs:166:18
   7: start_thread
             at ./nptl/pthread_create.c:442:8
";
        let shown = "   0: raft::election::run
   1: raft::inlined
           at ./src/election.rs:12:3
   2: raft::raft::spawn
           at ./src/raft.rs:7:9
";
        assert_eq!(trimmed(backtrace), shown);
    }

    /// Regression test: the thread that blocks itself used to come after the threads that wait for it.
    #[test]
    fn in_a_deadlock_the_thread_that_blocks_itself_comes_first() {
        let thread = |name: &str, holder: Option<&str>| ThreadDump {
            name: name.to_string(),
            holder: holder.map(str::to_string),
            ..ThreadDump::default()
        };
        let threads = [
            thread("idle", None),
            thread("rpc", Some("ticker")),
            thread("holder", None),
            thread("ticker", Some("ticker")),
        ];
        let mut threads = Vec::from(threads);
        threads.push(thread("other", Some("holder")));
        let RunFailure::Deadlock(shown) = of_failure(&RunFailure::Deadlock(threads)) else { unreachable!() };
        let names: Vec<&str> = shown.iter().map(|thread| thread.name.as_str()).collect();
        assert_eq!(names, ["ticker", "holder", "idle", "rpc", "other"]);
    }

    #[test]
    fn a_stack_ends_where_the_harness_calls() {
        let thread = |stack: &[&str]| ThreadDump {
            name: "rpc-0".to_string(),
            stack: stack.iter().map(|frame| frame.to_string()).collect(),
            ..ThreadDump::default()
        };
        let here = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap().display();
        let shown = of_thread(&thread(&[
            "<unknown>",
            "lock<RawMutex, Vec<u8>> at registry-1949/lock_api-0.4.14/src/mutex.rs:213:18",
            "<T as raft::Service>::ask at alloc/src/vec/mod.rs:3:5",
            &format!("start at {here}/raft/src/raft.rs:128:45"),
            &format!("run at {here}/labrpc/src/job.rs:32:59"),
            "main",
        ]));
        let expected = [
            "lock at lock_api-0.4.14/src/mutex.rs:213:18",
            "<T as raft::Service>::ask at alloc/src/vec/mod.rs:3:5",
            "start at raft/src/raft.rs:128:45",
        ];
        assert_eq!(shown, thread(&expected));
        // A thread that waits for a reply does so inside the harness.
        let shown = of_thread(&thread(&[
            "recv<Vec<u8>> at registry-1949/crossbeam-channel-0.5.15/src/channel.rs:1:2",
            &format!("recv at {here}/labrpc/src/job.rs:3:4"),
            &format!("wait at {here}/labrpc/src/call.rs:5:6"),
            &format!("elect at {here}/raft/src/raft.rs:128:45"),
            &format!("run at {here}/harness/test-runner/src/job.rs:32:59"),
        ]));
        let expected = [
            "recv at crossbeam-channel-0.5.15/src/channel.rs:1:2",
            "wait at labrpc/src/call.rs:5:6",
            "elect at raft/src/raft.rs:128:45",
        ];
        assert_eq!(shown, thread(&expected));
        // If only the harness waits, its function is all there is to show.
        assert_eq!(of_thread(&thread(&["wait at /x/harness/test-runner/src/run.rs:1:2"])).stack.len(), 1);
    }

    #[test]
    fn a_frame_of_this_crate_needs_no_location() {
        let backtrace = "   0: fmt
             at ./src/raft.rs:7:9
   1: <failure_report::output::logger::Logger as log::Log>::log
";
        assert_eq!(trimmed(backtrace), "   0: fmt\n           at ./src/raft.rs:7:9\n");
    }

    #[test]
    fn a_package_has_a_version_and_not_a_year() {
        assert!(is_of_library("lock at lock_api-0.4.14/src/mutex.rs:213:18"));
        assert!(!is_of_library("submit at labs-2026/rsm/src/lib.rs:1:2"));
    }

    /// Regression test: for a deadlock of `std::sync::Mutex`, the headline named a line of the standard library.
    #[test]
    fn some_libraries_have_no_version() {
        assert!(is_of_library("lock at std/src/sync/poison/mutex.rs:489:24"));
        assert!(is_of_library("lock at vendor/lock_api/src/mutex.rs:213:18"));
    }

    /// Regression test: backslashes in Windows paths kept the frames of the harness and of packages from being removed.
    #[test]
    fn a_backtrace_of_windows_is_trimmed_too() {
        let backtrace = r"   0: core::panicking::panic_fmt
             at /rustc/59807616/library\core\src/panicking.rs:80:14
   1: lock
             at C:\me\.cargo\registry\src\index.crates.io-1949cf8c\lock_api-0.4.14\src\mutex.rs:613:9
   2: raft::raft::start
             at .\src\raft.rs:7:9
   3: labtest::cluster::start
             at C:\me\raft-labs\harness\test-cluster\src\cluster\mod.rs:8:1
";
        let shown = "   0: raft::raft::start\n           at .\\src\\raft.rs:7:9\n";
        assert_eq!(trimmed(backtrace), shown);
    }

    /// Notices if the standard library ever changes the format of its backtraces.
    #[test]
    fn a_real_backtrace_is_trimmed() {
        let thread = std::thread::spawn(|| Backtrace::force_capture().to_string());
        let (whole, here) = (thread.join().unwrap(), "src/facts/backtrace.rs:");
        assert!(whole.contains("__rust_begin_short_backtrace") && whole.contains(here), "{whole}");
        let shown = trimmed(&whole);
        // This test is itself part of the harness, so its frames may have been removed as the harness's.
        let shown = if shown.is_empty() {
            trimmed(
                &whole
                    .replace("harness/failure-report/src/", "raft/src/")
                    .replace("failure_report::", "raft::"),
            )
        } else {
            shown
        };
        assert!(shown.contains(here) && shown.lines().count() <= 4, "{shown} is left of {whole}");
    }
}
