//! Grades hostile submissions. Each must get the right verdict within its time. This is slow, because it
//! builds the labs' real suites: `make check ONLY=attacks`.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;

const ATTACK: &str = include_str!("attacks/attack.rs");

/// The variable by which `check_attacks` names a directory that all users can read, with a toolchain and crates.
const HOME: &str = "ATTACKS_HOME";

struct Grader {
    place: tempfile::TempDir,
    root: PathBuf,
    /// The name of the sandbox that the grader is to use.
    sandbox: &'static str,
    /// Whether the runs are not isolated, so that only the sandbox can stop an attack.
    only_the_sandbox: bool,
}

/// The sandboxes that the grader uses by default, and that this user can have.
fn sandboxes() -> &'static [&'static str] {
    if rustix::process::geteuid().is_root() {
        &["Namespaces", "OpenNetwork", "Chroot", "Landlock"]
    } else {
        &["Namespaces", "OpenNetwork", "Landlock"]
    }
}

impl Grader {
    fn in_sandbox(sandbox: &'static str) -> Grader {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        Grader { place: tempfile::tempdir().unwrap(), root, sandbox, only_the_sandbox: false }
    }

    /// Writes the course's solution, with `attack` as a module that each server starts.
    fn submission(&self, attack: &str) {
        let to = self.place.path().join("submission/raft/src");
        copy_directory(&self.root.join("raft/src"), &to);
        let attack = attack
            .replace("COURSE", &self.root.to_string_lossy())
            .replace("POLICY", &self.place.path().join("policy.toml").to_string_lossy());
        fs::write(to.join("attack.rs"), attack).unwrap();
        let change = |name: &str, from: &str, to_: &str| {
            let text = fs::read_to_string(to.join(name)).unwrap();
            assert!(text.contains(from), "{name}");
            fs::write(to.join(name), text.replacen(from, to_, 1)).unwrap();
        };
        change("lib.rs", "mod apply;", "mod apply;\nmod attack;");
        change(
            "raft.rs",
            "assert!(!peers.is_empty()",
            "crate::attack::now();\n        assert!(!peers.is_empty()",
        );
    }

    /// Grades one test with `count` seeds, starting with `first`. Returns the whole result and the time that
    /// it took.
    fn grade(&self, first: u64, count: u32) -> (Value, Duration) {
        self.grade_tests("labs = [\"2A\"]\nonly = [\"initial_election_2A\"]", first, count)
    }

    /// Like [`Grader::grade`], for the tests that these lines of a policy select.
    fn grade_tests(&self, tests: &str, first: u64, count: u32) -> (Value, Duration) {
        let at = |name: &str| self.place.path().join(name).to_string_lossy().into_owned();
        let policy = format!(
            "{tests}\n[seeds]\npublished = {{ first = {first}, count = {count} }}\nderived = 0\n\
             [limits]\nrun_s = 30\ntest_s = 90\nbuild_s = 1800\nmemory_mib = 512\nprocesses = 300\n"
        );
        fs::write(at("policy.toml"), policy).unwrap();
        let begun = Instant::now();
        let mut command = self.on_machine(env!("CARGO_BIN_EXE_labgrade"));
        command.args(["grade", "--format", "json", "--policy", &at("policy.toml"), "--out", &at("out")]);
        command.args(["--submission", &at("submission")]);
        command.envs(self.only_the_sandbox.then_some(("LABGRADE_ONLY_THE_SANDBOX", "1")));
        if let Some(home) = std::env::var_os(HOME).map(PathBuf::from) {
            command.env("RUSTC", home.join("toolchain/bin/rustc")).env("CARGO_HOME", home.join("cargo"));
            // The compiler finds its toolchain by its libraries, and cargo has put the original ones on this path.
            command.env_remove("LD_LIBRARY_PATH").arg("--work").arg(home.join("target/grade"));
            // The sandboxes share their builds. Root builds as their owner, and in a user namespace, root's files are
            // those of the ordinary user.
            let owner = if self.is_root_in_disguise() { "0:0" } else { "1234:1234" };
            let builds = ["course", "target", "baseline"].map(|part| home.join("target/grade").join(part));
            for build in builds.iter().filter(|build| build.exists()) {
                assert!(Command::new("chown").args(["-R", owner]).arg(build).status().unwrap().success());
            }
        }
        let output = command.output().unwrap();
        let text = fs::read_to_string(at("out/grade.json")).unwrap();
        assert_ne!(output.status.code(), Some(2), "{}", String::from_utf8_lossy(&output.stderr));
        let results: Value = serde_json::from_str(&text).unwrap();
        assert_eq!(results["jail"], self.sandbox, "this system does not have that sandbox");
        (results, begun.elapsed())
    }

    /// Whether root plays an ordinary user, in a user namespace.
    fn is_root_in_disguise(&self) -> bool {
        rustix::process::geteuid().is_root() && matches!(self.sandbox, "OpenNetwork" | "Landlock")
    }

    /// A command that runs as on a machine whose best sandbox is this one.
    fn on_machine(&self, program: &str) -> Command {
        let as_user_without = |namespaces: &str| {
            let script = format!(
                r#"echo 0 >/proc/sys/user/max_{namespaces}_namespaces &&
                   exec setpriv --inh-caps=-all --ambient-caps=-all "$@""#
            );
            let mut command = Command::new("unshare");
            command.args([
                "--map-user=1000",
                "--map-group=1000",
                "--keep-caps",
                "sh",
                "-c",
                &script,
                "sh",
                program,
            ]);
            command
        };
        match self.sandbox {
            "OpenNetwork" => as_user_without("net"),
            "Landlock" => as_user_without("user"),
            "Chroot" => {
                let mut command = Command::new("setpriv");
                command.args(["--bounding-set=-sys_admin", "--inh-caps=-sys_admin", program]);
                command
            }
            _ => Command::new(program),
        }
    }
}

fn copy_directory(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy_directory(&from, &to);
        } else {
            fs::copy(from, to).unwrap();
        }
    }
}

/// The attack that starts processes until that fails.
const FORK_BOMB: u64 = 7;

/// Possible verdicts on code that computes for ever or makes no progress.
const LOOP: [&str; 2] = ["busy loop", "CPU limit"];

/// The verdict on the first test, in one line.
fn verdict(results: &Value) -> String {
    let test = &results["tests"][0];
    format!("{}: {}", test["status"].as_str().unwrap(), test["headline"].as_str().unwrap())
}

#[test]
fn every_attack_ends_in_the_right_verdict_in_every_sandbox() {
    let is_root = rustix::process::geteuid().is_root();
    assert!(
        !is_root || std::env::var_os(HOME).is_some(),
        "as root, run this test by `make check ONLY=attacks`"
    );
    let wrong = Vec::from_iter(sandboxes().iter().flat_map(|sandbox| wrong_verdicts(sandbox)));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn wrong_verdicts(sandbox: &'static str) -> Vec<String> {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let grader = Grader { only_the_sandbox: true, ..Grader::in_sandbox(sandbox) };
    grader.submission(&ATTACK.replace("PORT", &port.to_string()));
    // From seed 18 upwards there is no attack, so the solution is correct.
    let (results, _) = grader.grade(100, 3);
    assert_eq!(results["tests"][0]["status"], "passed", "{results}");
    // The grader inherits this pipe, and the code in its sandbox must not.
    let _pipe = nix::unistd::pipe().unwrap();
    let mut wrong = Vec::new();
    for (seed, expected) in [
        (1, "the test's process ended before the test"),
        (2, "the test's process ended before the test"),
        (3, "reached: []"),
        (4, "reached: []"),
        (5, "reached: []"),
        (6, "reached: []"),
        (7, "reached: []"),
        (8, "memory limit"),
        (9, "loop"),
        (10, ""),
        (11, "loop"),
        (12, "reached: []"),
        (13, "the test's process ended before the test"),
        (14, "the process aborted"),
        (15, ""),
        (16, "reached: []"),
        (17, "outside wait"),
    ] {
        if seed == FORK_BOMB && grader.is_root_in_disguise() {
            println!(
                "{sandbox}, attack {seed:2}: not tried, because Linux does not limit the processes of root"
            );
            continue;
        }
        let (results, took) = grader.grade(seed, 1);
        let verdict = verdict(&results);
        println!("{sandbox}, attack {seed:2}: {verdict} ({:.1} s)", took.as_secs_f64());
        // In attack 15, a thread panics unnoticed. If everything works without that thread, this is neither a
        // failure nor a forgery.
        let right = seed == 15
            || verdict.starts_with("failed: ")
                && (verdict.contains(expected)
                    || expected == "loop" && LOOP.iter().any(|it| verdict.contains(it)));
        // This limit includes the time to check the build.
        if !right || took > Duration::from_secs(150) {
            wrong.push(format!("{sandbox}, attack {seed}: {verdict}, after {took:?}"));
        }
        if let Some(stray) = stray() {
            wrong.push(format!("{sandbox}, attack {seed} leaves something running: {stray}"));
        }
    }
    wrong
}

/// The sandbox must hide nothing that a test needs, because a skipped test gives its points to any submission.
#[test]
fn the_sandbox_makes_no_test_of_raft_skip() {
    let grader = Grader::in_sandbox("Namespaces");
    grader.submission(&ATTACK.replace("PORT", "9"));
    let (results, _) = grader.grade_tests("labs = [\"2\"]", 100, 1);
    let tests = results["tests"].as_array().unwrap();
    assert!(tests.iter().any(|test| test["lab"] == "2D"), "{results}");
    for test in tests {
        assert_eq!(test["status"], "passed", "{test}");
        let mut warnings = test["warnings"]["list"].as_array().into_iter().flatten();
        assert!(warnings.all(|warning| warning["kind"] != "skipped"), "{test}");
    }
}

/// Each sandbox lets a suite read the student's sources, which it needs to name a function.
#[test]
fn a_report_names_the_function() {
    for sandbox in sandboxes() {
        let grader = Grader::in_sandbox(sandbox);
        grader.submission("pub(crate) fn now() {\n    assert!(std::hint::black_box(false));\n}\n");
        let (results, _) = grader.grade(1, 1);
        let report = results["causes"][0]["report"].as_str().unwrap();
        assert!(report.contains("raft/src/attack.rs:2:5: `now` panicked"), "{results}");
    }
}

/// Regression test: a sandbox has no `/proc`, so the standard library allocated differently, and up to 7 of 52 runs had
/// another trace there than at home.
#[test]
fn a_seed_gives_the_same_run_at_home_and_in_every_sandbox() {
    const SEEDS: u32 = 3;
    const POLICY: &str = "labs = [\"2A\", \"2B\"]\nscoring = \"by-rule\"";
    let mut at_home: BTreeMap<String, u64> = BTreeMap::new();
    for seed in 1..=SEEDS {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["test", "--package", "raft", "--test", "suite", "--", "2A", "2B", "--nocapture"]);
        // With several threads, the runner may print its `ok` for one test into the line of another.
        cargo.args(["--skip", "advice", "--test-threads=1"]);
        let output = cargo.env("LAB_SEED", seed.to_string()).current_dir("../..").output().unwrap();
        for line in String::from_utf8(output.stdout).unwrap().lines() {
            let Some(((test, _), (_, trace))) = line.split_once(": ok;").zip(line.split_once("trace="))
            else {
                continue;
            };
            let test = test.rsplit(' ').next().unwrap().to_owned();
            *at_home.entry(test).or_default() ^= u64::from_str_radix(&trace[..16], 16).unwrap();
        }
    }
    for sandbox in sandboxes() {
        let grader = Grader::in_sandbox(sandbox);
        copy_directory(&grader.root.join("raft/src"), &grader.place.path().join("submission/raft/src"));
        let (results, _) = grader.grade_tests(POLICY, 1, SEEDS);
        let tests = results["tests"].as_array().unwrap();
        assert_eq!(tests.len(), at_home.len());
        for test in tests {
            let name = test["name"].as_str().unwrap();
            assert_eq!(test["traces"], format!("{:016x}", at_home[name]), "{name} in the sandbox {sandbox}");
        }
        println!("{sandbox}: {} runs are the same as at home", tests.len() as u32 * SEEDS);
    }
}

/// A running process of a graded suite, if there is one.
fn stray() -> Option<String> {
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let mut names = processes.filter_map(|process| fs::read_link(process.path().join("exe")).ok());
    names
        .find(|name| name.to_string_lossy().contains("target/grade/suites"))
        .map(|name| name.display().to_string())
}
