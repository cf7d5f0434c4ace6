//! Reads the standard library's backtraces: which frames are the user's, and what the others say about a
//! thread.

use std::backtrace::Backtrace;

use rustc_hash::FxHashMap;

use super::lock_layout::SlowPath;
use crate::sim::frames::Frame;
use crate::sim::report::ProcessEnd;

/// Prefixes of functions that start a thread, stop it, or record its stack. Used only if the executable has
/// no line tables.
const LIBRARY_PREFIXES: [&str; 14] = [
    "labsim::",
    "<labsim::",
    "std::",
    "<std::",
    "core::",
    "<core::",
    "alloc::",
    "<alloc::",
    "parking_lot",
    "<parking_lot",
    "__",
    "_start",
    "start_thread",
    "clone",
];

/// Maximum number of frames shown of one stack.
const FRAMES_MAX: usize = 24;

/// The user's part of a stack, innermost frame first: the frames of the user's code, and the last library
/// call it made, such as `std::thread::sleep`.
pub(crate) fn user_frames(stack: &Backtrace) -> Vec<String> {
    trim(&frames_of(stack))
}

fn frames_of(stack: &Backtrace) -> Vec<Frame> {
    let directory = std::env::current_dir().unwrap_or_default();
    parse(&stack.to_string(), &directory.to_string_lossy())
}

fn trim(frames: &[Frame]) -> Vec<String> {
    let (below, users) = split(frames);
    let mut users = users.peekable();
    let called = below.last().filter(|frame| !frame.is_ours() && !frame.is_signal_frame());
    let called = called.filter(|_| users.peek().is_some());
    let mut shown: Vec<(&Frame, usize)> = Vec::new();
    for frame in called.into_iter().chain(users) {
        let is_full = shown.len() == FRAMES_MAX;
        match shown.last_mut() {
            // Show a recursive call once, with the number of repetitions.
            Some((last, times)) if *last == frame => *times += 1,
            _ if is_full => break,
            _ => shown.push((frame, 1)),
        }
    }
    let show = |(frame, times): (&Frame, usize)| match times {
        1 => frame.show(),
        _ => format!("{} ({times} times)", frame.show()),
    };
    shown.into_iter().map(show).collect()
}

/// Splits a stack into the library frames below the user's innermost frame, and the user's frames.
fn split<'a>(frames: &'a [Frame]) -> (&'a [Frame], impl Iterator<Item = &'a Frame>) {
    let has_lines = frames.iter().any(|frame| !frame.place.is_empty());
    // Each answer looks at the disk, and a stack that has overflowed repeats a few lines many thousand times.
    let mut known = FxHashMap::default();
    let mut is_users = move |frame: &&'a Frame| match has_lines {
        true => *known.entry(&frame.place).or_insert_with(|| frame.is_in_users_source()),
        false => !frame.has_library_name(),
    };
    let first = frames.iter().position(|frame| is_users(&frame)).unwrap_or(frames.len());
    (&frames[..first], frames[first..].iter().filter(is_users))
}

/// Why a thread called `abort`, judged by the names of the standard library's functions that call it.
pub(crate) fn why_aborted(stack: &Backtrace) -> ProcessEnd {
    const CALLERS: [(&str, ProcessEnd); 3] = [
        ("stack_overflow", ProcessEnd::StackOverflow),
        ("alloc_error", ProcessEnd::OutOfMemory),
        ("panic_with_hook", ProcessEnd::Panic),
    ];
    let frames = frames_of(stack);
    let (below, _) = split(&frames);
    let caller = |frame: &Frame| CALLERS.into_iter().find(|(name, _)| frame.name.contains(name));
    below.iter().find_map(caller).map_or(ProcessEnd::Abort, |(_, end)| end)
}

/// The location of these frames is an absolute path.
impl Frame {
    fn is_ours(&self) -> bool {
        const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/");
        self.place.starts_with(SOURCES) || self.name.starts_with("labsim::")
    }

    fn is_in_users_source(&self) -> bool {
        // Source folders of the C library.
        let libc = ["/nptl/", "/sysdeps/", "/csu/"];
        !self.place.is_empty()
            && !self.is_ours()
            && !libc.iter().any(|part| self.place.contains(part))
            && self.place_in_library().is_none()
    }

    /// Whether the kernel started a signal handler at this frame.
    fn is_signal_frame(&self) -> bool {
        self.name == "<unknown>" || self.name.contains("restore_rt")
    }

    fn has_library_name(&self) -> bool {
        LIBRARY_PREFIXES.iter().any(|prefix| self.name.starts_with(prefix))
    }

    fn show(&self) -> String {
        match self.place_in_library().as_deref().unwrap_or(&self.place) {
            "" => self.name.clone(),
            place => format!("{} at {place}", self.name),
        }
    }
}

/// Parses a printed backtrace. `directory` replaces `./` in paths.
fn parse(text: &str, directory: &str) -> Vec<Frame> {
    let mut frames = Frame::parse_all(text);
    for frame in &mut frames {
        if let Some(rest) = frame.place.strip_prefix("./") {
            frame.place = format!("{directory}/{rest}");
        }
    }
    frames
}

/// The slow path on which the thread waits for a lock, or `None` if it waits for a signal or a message. Judged
/// by the names of these functions in `std` and `parking_lot`.
pub(crate) fn at_lock(stack: &Backtrace) -> Option<SlowPath> {
    const SLOW_PATHS: [(&str, SlowPath); 8] = [
        ("lock_slow", SlowPath::ParkingLotMutex),
        ("lock_contended", SlowPath::StdMutex),
        ("lock_exclusive_slow", SlowPath::ParkingLotRwLock),
        ("lock_shared_slow", SlowPath::ParkingLotRwLock),
        ("lock_upgradable_slow", SlowPath::ParkingLotRwLock),
        ("upgrade_slow", SlowPath::ParkingLotRwLock),
        ("read_contended", SlowPath::StdRead),
        ("write_contended", SlowPath::StdWrite),
    ];
    let frames = Frame::parse_all(&stack.to_string());
    let named = |path: &str| frames.iter().any(|frame| frame.name.contains(path));
    SLOW_PATHS.into_iter().find(|(path, _)| named(path)).map(|(_, slow)| slow)
}

/// Whether the user's code has called a channel or an executor of tasks.
pub(crate) fn at_channel_or_executor(stack: &Backtrace) -> bool {
    const MARKS: [&str; 5] = ["mpsc", "mpmc", "crossbeam", "futures", "tokio"];
    let frames = frames_of(stack);
    let is_marked =
        |frame: &Frame| MARKS.iter().any(|it| frame.name.contains(it) || frame.place.contains(it));
    split(&frames).0.iter().filter(|frame| !frame.is_ours()).any(is_marked)
}

/// Whether the user's code has called a method of an `RwLock` that may wait forever behind a writer.
pub(crate) fn at_blocking_read(stack: &Backtrace) -> bool {
    let frames = frames_of(stack);
    let called = || split(&frames).0.iter();
    called().any(|frame| frame.place.contains("rwlock.rs"))
        && !called().any(|frame| frame.name.contains("try_read") || frame.name.contains("_recursive"))
}

/// Whether the thread waits for a lock of `parking_lot`'s own table, and not for a mutex of the program.
pub(crate) fn at_bucket_lock(stack: &Backtrace) -> bool {
    stack.to_string().contains("word_lock")
}

#[cfg(test)]
mod tests {
    use super::{parse, trim};

    /// Regression test: in the grader's image, reports took lines of libraries for those of the student.
    #[test]
    fn vendored_crates_are_libraries() {
        let text = "   0: park\n      at /usr/local/cargo/vendor/a-1.0.0/src/a.rs:1:2\n   \
                    1: send\n      at /usr/local/cargo/vendor/a-1.0.0/src/a.rs:3:4\n   \
                    2: apply\n      at ./src/raft.rs:5:6\n";
        assert_eq!(
            trim(&parse(text, "/raft")),
            ["send at a-1.0.0/src/a.rs:3:4", "apply at /raft/src/raft.rs:5:6"]
        );
    }

    /// Regression test: crates were recognised only in `cargo/vendor`, and any folder `library` was taken for
    /// the standard library.
    #[test]
    fn libraries_do_not_depend_on_the_names_of_the_users_folders() {
        let home = std::env::temp_dir().join(format!("labsim-frames-{}", std::process::id()));
        std::fs::create_dir_all(home.join("crates/a")).unwrap();
        std::fs::write(home.join("crates/a/.cargo-checksum.json"), "{}").unwrap();
        let text = "0: find\n at /rust/deps/hashbrown-0.15.2/src/map.rs:1:2\n\
                    1: send\n at ./crates/a/src/a.rs:3:4\n\
                    2: apply\n at /library/rust/deps/vendor/src/raft.rs:5:6\n";
        let shown = trim(&parse(text, home.to_str().unwrap()));
        std::fs::remove_dir_all(home).unwrap();
        assert_eq!(
            shown,
            ["send at vendor/a/src/a.rs:3:4", "apply at /library/rust/deps/vendor/src/raft.rs:5:6"]
        );
    }

    #[test]
    fn a_stack_shows_the_call_that_waits_and_the_users_frames() {
        let sources = env!("CARGO_MANIFEST_DIR");
        let text = format!(
            "   0: std::backtrace::Backtrace::create
   1: wait
             at {sources}/src/platform/runtime/state.rs:10:5
   2: futex_wait
             at /rustc/59807/library/std/src/sys/futex.rs:72:9
   3: send<u32>
             at /home/s/.cargo/registry/src/index-1949/crossbeam-channel-0.5.17/src/channel.rs:442:46
   4: apply_loop
             at ./raft/src/raft.rs:42:13
   5: call_once
             at /rustc/59807/library/core/src/ops/function.rs:250:5
   6: start_thread
             at ./nptl/pthread_create.c:442:8
"
        );
        let shown = [
            "send<u32> at index-1949/crossbeam-channel-0.5.17/src/channel.rs:442:46",
            "apply_loop at /home/s/labs/raft/src/raft.rs:42:13",
        ];
        assert_eq!(trim(&parse(&text, "/home/s/labs")), shown);
    }

    #[test]
    fn a_recursive_function_is_shown_once() {
        let frame =
            |number, name: &str| format!("{number:>4}: {name}\n             at /home/s/raft.rs:7:9\n");
        let text: String = (0..9).map(|n| frame(n, if n == 8 { "ticker" } else { "deeper" })).collect();
        let shown = ["deeper at /home/s/raft.rs:7:9 (8 times)", "ticker at /home/s/raft.rs:7:9"];
        assert_eq!(trim(&parse(&text, "/")), shown);
    }

    #[test]
    fn without_line_tables_names_decide() {
        let text = "   0: std::thread::sleep\n   1: raft::tick\n   2: start_thread\n";
        assert_eq!(trim(&parse(text, "/")), ["std::thread::sleep", "raft::tick"]);
        assert_eq!(trim(&parse("   0: std::backtrace::Backtrace::create\n", "/")), Vec::<String>::new());
    }
}
