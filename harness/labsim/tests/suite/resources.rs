//! A run fails if it exceeds a limit of its own. If the machine refuses it anything, it has no verdict.

use std::fs::{self, File};
use std::hint::black_box;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;
use std::{env, thread};

use labsim::node::Node;
use labsim::{Options, Test};

use crate::common::{Again, fails_saying, inner, is_inner, use_cache};

const TEST: &str = "resources::does_as_told";
const NOT_JUDGED: &str = "does_as_told: NOT JUDGED: ";
const EARLY: &str = "so it was stopped early";

/// Lowers a limit of this process. Root ignores that of processes, so the calling thread becomes another user.
fn refuse(resource: &str) {
    let (resource, limit) = match resource {
        "processes" => (libc::RLIMIT_NPROC, 1),
        "memory" => (libc::RLIMIT_AS, 1 << 20),
        "files" => (libc::RLIMIT_NOFILE, 0),
        "disk" => (libc::RLIMIT_FSIZE, 10),
        _ => return,
    };
    // SAFETY: plain system calls.
    unsafe {
        libc::signal(libc::SIGXFSZ, libc::SIG_IGN);
        libc::setrlimit(resource, &libc::rlimit { rlim_cur: limit, rlim_max: limit });
        if resource == libc::RLIMIT_NPROC {
            libc::syscall(libc::SYS_setresuid, 64_998, 64_998, 64_998);
        }
    }
}

#[inline(never)]
fn start_sleeper() {
    thread::spawn(|| thread::sleep(Duration::from_secs(3600)));
}

#[inline(never)]
fn start_and_join() {
    thread::spawn(|| ()).join().unwrap();
}

fn act(plan: &str, file: PathBuf) {
    let in_copy = |work: fn()| {
        let answer = labsim::what_if(|| {
            work();
            Vec::new()
        });
        answer.unwrap().unwrap();
    };
    match plan {
        "leaks threads" => loop {
            start_sleeper();
            start_and_join();
        },
        "has 40 threads" => (0..40).for_each(|_| start_sleeper()),
        "starts many short threads" => (0..1000).for_each(|_| start_and_join()),
        "loses threads to crashes" => (0..20).for_each(|_| {
            let node = Node::new("server");
            node.visit(|| (0..10).for_each(|_| start_sleeper()));
            thread::sleep(Duration::from_millis(1));
            node.crash_hard();
        }),
        "wants a huge stack" => drop(thread::Builder::new().stack_size(1 << 40).spawn(|| ())),
        "leaks files" => loop {
            std::mem::forget(File::create(&file));
        },
        "fills the disk" => loop {
            fs::write(&file, [0; 1 << 20]).unwrap();
        },
        "waits a little, often" => loop {
            Command::new("sleep").arg("0.1").status().unwrap();
        },
        "starts a thread" => start_and_join(),
        "observes" => labsim::observe(|| drop(black_box(vec![1_u8; 256 << 20]))),
        "needs its file" => fs::write(&file, [0; 100]).unwrap(),
        "can do without its file" => drop(File::create(&file).and_then(|mut file| file.write_all(&[0; 100]))),
        "asks a copy" => in_copy(|| ()),
        "asks a copy that gets no thread" => in_copy(|| {
            refuse("processes");
            start_and_join();
        }),
        // SAFETY: signals to this process, as from a user or the system.
        "asks a copy that is killed" => in_copy(|| _ = unsafe { libc::raise(libc::SIGKILL) }),
        // SAFETY: as above.
        "is terminated" => _ = unsafe { libc::raise(libc::SIGTERM) },
        _ => unreachable!("{plan}"),
    }
}

/// The machine refuses the resource `REFUSED`, and then the run follows `PLAN`.
#[test]
fn does_as_told() {
    if !is_inner() {
        return;
    }
    let [plan, refused, file] = ["PLAN", "REFUSED", "FILE"].map(|name| env::var(name).unwrap_or_default());
    use_cache();
    let options = Options {
        isolated: true,
        threads_max: Some(64),
        still_max: Duration::from_millis(500),
        ..Options::new(0)
    };
    Test::new(TEST).options(options).run(move |_| {
        refuse(&refused);
        act(&plan, file.into());
        String::new()
    });
}

/// A file that is removed afterwards.
struct Scratch(String);

impl Scratch {
    fn new(name: &str) -> Scratch {
        let path = format!("{}/resources-{}-{name}", env!("CARGO_TARGET_TMPDIR"), std::process::id());
        fs::write(&path, "").unwrap();
        Scratch(path)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

fn told<'a>(plan: &'a str, file: &'a Scratch) -> Vec<(&'a str, &'a str)> {
    vec![("PLAN", plan), ("FILE", &file.0), ("LAB_ENV", "PATH")]
}

#[test]
fn an_excess_fails_with_its_resource_and_its_line() {
    let file = Scratch::new("excess");
    for (plan, says) in [
        ("leaks threads", &["thread limit: the run asked for more than 64", "start_sleeper at "][..]),
        ("wants a huge stack", &["stack limit: the run asked for more than 256 MiB"]),
        ("fills the disk", &["disk limit: the run wrote more than 64 MiB"]),
        ("leaks files", &["file limit: the run asked for more than 1000 open files"]),
        ("waits a little, often", &["outside wait: "]),
    ] {
        let Again { text, .. } =
            fails_saying(TEST, &told(plan, &file), &[&["FAILED"], says, &["resources.rs:"]].concat());
        assert!(!text.contains("start_and_join") && !text.contains(EARLY), "{plan}: {text}");
    }
}

#[test]
fn only_threads_that_exist_and_that_no_crash_has_stopped_count() {
    let file = Scratch::new("counted");
    for plan in ["has 40 threads", "starts many short threads", "loses threads to crashes"] {
        let again = inner(TEST, &told(plan, &file));
        assert!(again.passed, "{plan}: {}", again.text);
    }
}

#[test]
fn a_limit_costs_its_whole_price_once() {
    for plan in ["leaks threads", "waits a little, often"] {
        let (file, cache) = (Scratch::new("once"), Scratch::new("cache"));
        let shared = |plan| [told(plan, &file), vec![("CACHE", &cache.0)]].concat();
        fails_saying(TEST, &shared(plan), &["FAILED"]);
        fails_saying(TEST, &shared(plan), &[EARLY]);
        let again = inner(TEST, &shared("has 40 threads"));
        assert!(again.passed, "another location keeps the whole limit: {}", again.text);
    }
}

#[test]
fn a_refusal_leaves_no_verdict() {
    let file = Scratch::new("refusal");
    for (refused, plan, reason) in [
        ("processes", "starts a thread", "the system gave the run no further thread"),
        ("processes", "asks a copy", "the system gave the run no copy of its process"),
        ("files", "asks a copy", "the system gave the run no copy of its process"),
        ("", "asks a copy that gets no thread", "the system gave the run no further thread"),
        ("", "asks a copy that is killed", "a copy of the run was ended from outside"),
        ("memory", "starts a thread", "the system gave the run no further memory"),
        ("memory", "observes", "the system gave the run no further memory"),
        ("files", "needs its file", "the system let the run open no further file"),
        ("disk", "needs its file", "the system gave the run no further disk space"),
        ("", "is terminated", "the run's process was ended from outside"),
    ] {
        let environment = [told(plan, &file), vec![("REFUSED", refused)]].concat();
        let Again { text, .. } = fails_saying(TEST, &environment, &[&format!("{NOT_JUDGED}{reason}")]);
        assert!(!text.contains("FAILED") && !text.contains("test result"), "{refused}, {plan}: {text}");
    }
}

#[test]
fn a_run_that_can_do_without_its_file_passes() {
    let file = Scratch::new("without");
    for refused in ["files", "disk"] {
        let again =
            inner(TEST, &[told("can do without its file", &file), vec![("REFUSED", refused)]].concat());
        assert!(again.passed, "{refused}: {}", again.text);
    }
}
