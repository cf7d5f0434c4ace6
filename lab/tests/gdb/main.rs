//! Follows the example of `docs/debugging.md` with the real harness: its counterexample, `cargo lab explain`, and
//! `cargo lab debug` with a real gdb.
#![forbid(unsafe_code)]
#![cfg(target_os = "linux")]

mod counterexamples;
mod lab_0;
mod values;

use std::ffi::OsString;
use std::io::Write as _;
use std::ops::Range;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::{env, fs};

const TEST: &str = "earlier_reign_2B";
const STALLS: &str = "stalled_threads_2A";
/// The statement of `plain-2e` that resets a follower, and the example's mistake.
const RIGHT: &str = "*follower = Follower {
                next_index: self.log.last_index() + 1,
                answered: Some(Instant::now()),
                ..Follower::default()
            };";
const WRONG: &str = "follower.next_index = self.log.last_index() + 1;";

fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

/// The tree with the mistake. Tests take turns, because they write the same reports.
fn tree() -> MutexGuard<'static, PathBuf> {
    static TREE: LazyLock<Mutex<PathBuf>> = LazyLock::new(|| Mutex::new(make_tree()));
    TREE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes a tree of links to the repository, so that cargo finds the harness built. The caller writes the sources of
/// `package`, and these files of its tests. That package has another version, and so does not replace the builds of the
/// solution.
fn link_tree(tree: &Path, package: &str, own_tests: &[&str]) {
    if tree.exists() {
        fs::remove_dir_all(tree).unwrap();
    }
    let tests = format!("{package}/tests");
    for directory in [&format!("{package}/src"), &tests] {
        fs::create_dir_all(tree.join(directory)).unwrap();
    }
    for (directory, own) in [
        ("", &[package, "target", "Cargo.lock", ".git"][..]),
        (package, &["src", "tests", "Cargo.toml", "scenarios"]),
        (&tests, own_tests),
    ] {
        for name in names(&repository().join(directory)).filter(|name| !own.iter().any(|own| name == own)) {
            symlink(repository().join(directory).join(&name), tree.join(directory).join(name)).unwrap();
        }
    }
    fs::copy(repository().join("Cargo.lock"), tree.join("Cargo.lock")).unwrap();
    let manifest = Path::new(package).join("Cargo.toml");
    let text = fs::read_to_string(repository().join(&manifest)).unwrap();
    fs::write(tree.join(manifest), text.replace("\nversion.workspace = true", "\nversion = \"0.0.0\""))
        .unwrap();
}

fn names(directory: &Path) -> impl Iterator<Item = OsString> + use<> {
    fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().file_name())
}

fn make_tree() -> PathBuf {
    let tree = Path::new(env!("CARGO_TARGET_TMPDIR")).join("tree for gdb");
    link_tree(&tree, "raft", &["suite.rs"]);
    // The suite is built three times, so it has only the modules that these tests need.
    let suite = fs::read_to_string(repository().join("raft/tests/suite.rs")).unwrap();
    let is_needed = |line: &&str| {
        !["advice", "lab_2", "first_steps", "misuse", "mixed_faults", "random_moves"]
            .iter()
            .any(|it| line.starts_with(&format!("mod {it}")))
    };
    let suite = suite.lines().filter(is_needed).collect::<Vec<_>>().join("\n");
    fs::write(tree.join("raft/tests/suite.rs"), format!("#![allow(unused)]\n{suite}\n")).unwrap();
    // The guide's example was recorded on `plain-2e`, which is a patch and one more file.
    let (solutions, sources) = (repository().join("staff/solutions"), tree.join("raft/src"));
    for name in names(&solutions.join("plain/raft/src")) {
        fs::copy(solutions.join("plain/raft/src").join(&name), sources.join(name)).unwrap();
    }
    fs::create_dir(sources.join("raft")).unwrap();
    fs::copy(solutions.join("plain-2e/raft/src/raft/members.rs"), sources.join("raft/members.rs")).unwrap();
    let mut git = Command::new("git");
    // Inside a repository, git would take the paths from its top.
    git.env("GIT_CEILING_DIRECTORIES", tree.parent().unwrap()).current_dir(&tree);
    assert!(git.arg("apply").arg(solutions.join("plain-2e/variant.txt")).status().unwrap().success());
    let right = fs::read_to_string(sources.join("raft.rs")).unwrap();
    assert!(right.contains(RIGHT));
    fs::write(sources.join("raft.rs"), right.replace(RIGHT, WRONG)).unwrap();
    tree
}

/// Runs a program in the tree with this input. Returns all its output, and its exit code.
fn run(tree: &Path, program: &mut Command, input: &str) -> (String, Option<i32>) {
    for (name, _) in env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("LAB_")) {
        program.env_remove(name);
    }
    let output = tempfile::NamedTempFile::new().unwrap();
    let file = || output.as_file().try_clone().unwrap();
    program
        .current_dir(tree)
        .env("CARGO_TARGET_DIR", Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap());
    let mut child = program.stdin(Stdio::piped()).stdout(file()).stderr(file()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    let code = child.wait().unwrap().code();
    (fs::read_to_string(output.path()).unwrap(), code)
}

fn lab(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-lab"));
    command.args(arguments);
    command
}

/// Checks that the text has these parts, in this order. `#` stands for any number.
#[track_caller]
fn assert_says(text: &str, parts: &[&str]) {
    let masked = |text: &str| {
        let mut chars: Vec<char> = text.chars().map(|c| if c.is_ascii_digit() { '#' } else { c }).collect();
        chars.dedup_by(|next, last| (*next, *last) == ('#', '#'));
        String::from_iter(chars)
    };
    let all = masked(text);
    let mut rest = &all[..];
    for part in parts {
        let Some((_, after)) = rest.split_once(&masked(part)) else {
            panic!("{part:?} is missing in:\n{text}")
        };
        rest = after;
    }
}

/// The numbers that follow each occurrence of `words`.
fn numbers_after(text: &str, words: &str) -> Vec<u64> {
    let number = |rest: &str| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok();
    text.split(words).skip(1).filter_map(number).collect()
}

/// Checks that the text has the lines of these examples of the guide.
#[track_caller]
fn assert_says_as_guide(text: &str, page: &str, examples: Range<usize>) {
    let guide = fs::read_to_string(repository().join("docs").join(page)).unwrap();
    let blocks =
        Vec::from_iter(guide.split("```text\n").skip(1).map(|rest| rest.split_once("```").unwrap().0));
    let lines = blocks[examples].iter().flat_map(|block| block.lines());
    assert_says(text, &Vec::from_iter(lines.map(|line| line.trim().trim_end_matches(".."))));
}

#[test]
fn without_variables_the_report_guesses_no_location() {
    let tree = tree();
    // Another test's search would have seen the variables, and `replay` would show its result.
    let reports = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("lab-reports");
    let _ = fs::remove_file(reports.join(format!("scenarios.{TEST}-seed-1.search")));
    let (shown, _) = run(&tree, lab(&["replay", TEST, "1"]).env("LABREPORT_INSPECT", "never"), "");
    assert_says(&shown, &["labnode::Inspect", "The run gives no location in your code."]);
}

#[test]
fn the_example_of_the_guide_leads_to_its_mistake() {
    let tree = tree();
    let (report, code) =
        run(&tree, &mut lab(&["run", TEST, "--first-seed", "1", "--seeds", "1", "--no-simplify"]), "");
    assert_eq!(code, Some(1), "{report}");
    let log = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("lab-reports");
    let mut log = fs::read_dir(log).unwrap().map(|entry| entry.unwrap().path());
    let log = log.find(|it| it.to_string_lossy().ends_with(&format!("{TEST}-seed-1.ndjson"))).unwrap();
    let written = fs::metadata(&log).unwrap().modified().unwrap();
    // Without a seed, the command takes that failure.
    let arguments = ["debug", TEST, "--print", "--writes", "state.followers[3].match_index"];
    let (shown, code) = run(&tree, &mut lab(&arguments), "");
    assert!(code == Some(0) && !shown.contains("note:"), "{shown}");
    // The runs for the debugger once replaced the files of the student's run.
    assert_eq!(fs::metadata(&log).unwrap().modified().unwrap(), written);
    assert_says_as_guide(&shown, "debugging.md", 3..5);
    let (_, writes) = shown.split_once("It has changed").unwrap();
    assert_eq!(numbers_after(writes, "success, term "), [1, 1], "{shown}");

    let mut cargo = Command::new(env!("CARGO"));
    let (built, _) = run(&tree, cargo.args(["test", "--no-run", "-p", "raft", "--test", "suite"]), "");
    assert!(built.contains("Finished") && !built.contains("Compiling"), "{built}");
}

#[test]
fn a_session_goes_back_and_forth_in_a_run() {
    let tree = tree();
    let (recorded, _) = run(&tree, &mut lab(&["replay", TEST, "1"]), "");
    let log =
        fs::read_to_string(recorded.split("  log     ").nth(1).unwrap().lines().next().unwrap()).unwrap();
    let event_of =
        |part: &str| numbers_after(log.lines().find(|line| line.contains(part)).unwrap(), "\"n\":")[0];
    let (asked, granted) = (event_of("\"type\":\"RequestVote\""), event_of("\"vote_granted\":true"));
    assert_says(
        &log,
        &[
            "\"kind\":\"save\"",
            "\"place\":\"raft/src/raft.rs:#\"",
            "\"place\":\"raft/src/raft.rs:#\",\"term\"",
        ],
    );
    let script = format!(
        "event {granted}\nvars vote_granted\nwrites voted_for\nprevious-event\nvars voted_for\nnext\nnext\n\
         event {asked}\nnext\nnext-event\nnext-event\ncluster\nvars nonsense\nwrites state\nevent 99999\n\
         writes\nevent {granted} 1\n\
         set can-use-hw-watchpoints 0\nwrites current_term\ncontinue\n"
    );
    let (shown, code) = run(&tree, &mut lab(&["debug", TEST, "1"]), &script);
    assert_eq!(code, Some(0), "{shown}");
    assert_says(
        &shown,
        &[
            "Events that show the failure: ",
            "vote granted, term #, to RequestVote",
            "Ok(RequestVoteReply { term: state.current_term, vote_granted })",
            "vote_granted = true",
            "None -> Some(#)",
            "in request_vote\n      | state.voted_for = Some(args.candidate_id);",
            "RequestVote term #, last entry # of term #: delivered",
            "self.shared.state.voted_for = None",
            "self.is_dead()",
            ".request_vote(&args).on_reply(",
            "candidate",
            "inferred from messages",
            "finds no variable or field `nonsense`",
            "--server and --at",
            "is too large for the processor to watch",
            "This run has the events # to #.",
            "Usage: writes VALUE",
            "Looking at server #.",
            "This machine has no hardware watchpoints",
            "the failure: ",
        ],
    );
}

#[test]
fn a_run_with_stalls_is_the_same_under_gdb() {
    let (shown, code) = run(&tree(), &mut lab(&["debug", STALLS, "1", "--exact"]), "event 900\ncontinue\n");
    // The trace is checked at both stops.
    assert!(code == Some(0) && !shown.contains("has left the recorded one"), "{shown}");
    assert_says(&shown, &["event 900, ", "Continuing.", "\nevent #, "]);
}

#[test]
fn an_editor_starts_the_same_run_and_another_run_is_refused() {
    let tree = tree();
    let (said, code) = run(&tree, &mut lab(&["debug", TEST, "1", "--prepare"]), "");
    assert_eq!(code, Some(0), "{said}");
    // These are the commands that VS Code sends for `.vscode/launch.json`.
    let launch = fs::read_to_string(repository().join(".vscode/launch.json")).unwrap();
    let launch: serde_json::Value = serde_json::from_str(&launch).unwrap();
    let text = |pointer: &str| {
        let text = launch.pointer(&format!("/configurations/0/{pointer}")).unwrap().as_str().unwrap();
        text.replace("${workspaceFolder}", tree.to_str().unwrap())
    };
    let (source, program) = (text("setupCommands/1/text"), text("program"));
    let setup = text("setupCommands/2/text");
    let commands = format!(
        "{source}\n{setup}\n-file-exec-and-symbols {program:?}\n-exec-run\n\
         event 9\nprevious-event\nwrites current_term\nvars current_term\n"
    );
    let gdb = || run(&tree, Command::new("gdb").args(["-nx", "--interpreter=mi"]), &commands).0;
    let (said, refusal) = (gdb(), "^error,msg=\"This needs a restart");
    assert_says(&said, &["AppendEntries term #", refusal, refusal, refusal, "current_term = #"]);
    // VS Code quits when it gets this notice, which going back once caused.
    assert!(!said.split_once("current_term = ").unwrap().0.contains("=thread-group-exited"), "{said}");

    let stops = Path::new(&program).with_file_name("stops.ndjson");
    let recorded = fs::read_to_string(&stops).unwrap();
    fs::write(&stops, recorded.replace("\"trace\":", "\"trace\":1")).unwrap();
    assert_says(&gdb(), &["The run under gdb has left the recorded one"]);
}

/// The state of such a server was found only while it handled a call.
#[test]
fn a_server_without_a_thread_has_the_state_of_its_present_life() {
    let tree = tree();
    let (said, code) = run(&tree, &mut lab(&["debug", "crash_L0", "1", "--prepare"]), "");
    assert_eq!(code, Some(0), "{said}");
    let stops = fs::read_to_string(tree.join("target/lab-debug/editor/stops.ndjson")).unwrap();
    let stops: Vec<&str> = stops.lines().skip(1).collect();
    let restart = stops.iter().rposition(|line| line.contains("\"stop\":\"start\"")).unwrap();
    let reply = stops.iter().rposition(|line| line.contains("\"stop\":\"caller\"")).unwrap();
    let script = format!("event {reply} 0\nvars\nwrites total\nevent {} 0\nvars total\n", restart - 1);
    let (shown, _) = run(&tree, &mut lab(&["debug", "crash_L0", "1"]), &script);
    assert_says(
        &shown,
        &[
            "server 0 has no thread in your code\nits service",
            "self = PingServer {",
            "self.counts.total of server 0 is #\nIt has changed # times",
            "*counts = next;",
            "self.counts.total = #",
        ],
    );
    assert_eq!(shown.matches("self = PingServer").count(), 1, "the earlier lives are gone: {shown}");
}

/// The dev container had no `cargo lab`, and `--prepare` outside it wrote to a volume that no editor sees.
#[test]
fn an_editor_is_sent_to_the_dev_container_which_installs_the_command() {
    let place = tempfile::tempdir().unwrap();
    let (tree, cargo) = (place.path().join("my raft"), place.path().join("cargo"));
    assert_eq!(run(place.path(), &mut lab(&["new", "my raft"]), "").1, Some(0));
    let script = "#!/bin/sh\n[ $1 = lab ] && LAB_CONTAINER=docker exec \"$OWN\" \"$@\"\necho \"$@\"\n";
    fs::write(&cargo, script).unwrap();
    fs::set_permissions(&cargo, fs::Permissions::from_mode(0o755)).unwrap();
    for program in ["/bin/mkdir", "/usr/bin/basename", "/usr/bin/dirname"] {
        let name = Path::new(program).file_name().unwrap();
        std::os::unix::fs::symlink(program, place.path().join(name)).unwrap();
    }
    let shell = |line: &str, own: &str| {
        run(&tree, Command::new("/bin/sh").args(["-c", line]).env("PATH", place.path()).env("OWN", own), "")
    };
    let settings = fs::read_to_string(tree.join(".devcontainer/devcontainer.json")).unwrap();
    assert!(
        !settings.contains("${local"),
        "a clone in a volume has no local folder, and two can have one name"
    );
    let settings: String = settings.lines().filter(|line| !line.trim().starts_with("//")).collect();
    let settings: serde_json::Value = serde_json::from_str(&settings).unwrap();
    let installed = env!("CARGO_BIN_EXE_cargo-lab");
    for (own, expected) in [("/bin/false", "as README.md says"), (installed, "--path .devcontainer/target/")]
    {
        let [outside, inside] =
            ["initializeCommand", "postStartCommand"].map(|it| shell(settings[it].as_str().unwrap(), own));
        assert_eq!((outside.1, inside.1), (Some(0), Some(0)), "{outside:?} {inside:?}");
        assert_says(&(outside.0 + &inside.0), &[expected]);
        // The engine would make these for root.
        for directory in ["target/debug", "target/lab-reports"] {
            fs::remove_dir(tree.join(directory)).unwrap();
        }
    }
    assert_eq!(run(&tree, Command::new("git").args(["status", "--short"]), "").0, "");
    let (said, code) = shell("cargo lab debug crash_L0 1 --prepare", installed);
    assert!(code == Some(2) && said.contains("Reopen in Container"), "{said}");
}

#[test]
fn the_command_and_the_doctor_say_what_gdb_lacks() {
    let (tree, bin) = (tree(), tempfile::tempdir().unwrap());
    for (gdb, found, remedy) in [
        (None, "gdb cannot be run", "apt install gdb"),
        (Some("echo 'Python scripting is not supported' >&2"), "this gdb has no Python", "apt install gdb"),
        (Some("echo version 9.2"), "gdb 9.2 is too old", "apt install gdb"),
        (
            Some("echo version 13.1; echo 'ptrace: Operation not permitted' >&2"),
            "not permitted",
            "SYS_PTRACE",
        ),
    ] {
        if let Some(script) = gdb {
            fs::write(bin.path().join("gdb"), format!("#!/bin/sh\n{script}\n")).unwrap();
            fs::set_permissions(bin.path().join("gdb"), fs::Permissions::from_mode(0o755)).unwrap();
        }
        let (said, code) = run(&tree, lab(&["debug", TEST, "1"]).env("PATH", bin.path()), "");
        assert_eq!(code, Some(2), "{said}");
        assert_says(&said, &[found, remedy]);
        assert_says(&run(bin.path(), lab(&["doctor"]).env("PATH", bin.path()), "").0, &[found, remedy]);
    }
}
