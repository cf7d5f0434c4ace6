//! Runs `labgrade grade` and `labgrade policy` as the staff does.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::course::{
    GOOD, assert_says, copy_of_program, course, empty, file, labgrade, put, run, said, shared_course, signal,
};

/// Grades a submission. Returns the complete JSON.
#[track_caller]
fn grade(place: &Path, code: i32, submission: &str) -> Value {
    let to = ["--out", "out", "--format", "json,gradescope,junit"];
    run(place, code, &[&["grade", "--policy", "policy.toml", "--submission", submission], &to[..]].concat());
    json_in(place, "out/grade.json")
}

fn json_in(place: &Path, name: &str) -> Value {
    serde_json::from_str(&file(place, name)).unwrap()
}

/// Fields of a test in the results.
fn fields<const N: usize>(results: &Value, test: &str, names: [&str; N]) -> [Value; N] {
    let tests = results["tests"].as_array().unwrap();
    let test = tests.iter().find(|it| it["name"] == test).unwrap_or_else(|| panic!("{test}: {results}"));
    names.map(|name| test[name].clone())
}

#[test]
fn an_optional_lab_is_graded_from_the_crate_that_it_extends() {
    let place = &*empty();
    crate::course::workspace(&place.join("course"), &[("raft", GOOD, &["lab::a_2A"])]);
    lab_core::stand_in::put_optional_lab(&place.join("course"));
    put(place, "policy.toml", "labs = [\"2A\", \"2E\"]\n[seeds]\nderived = 0\n");
    for (code, points) in [(GOOD, 1.0), (lab_core::stand_in::LACKS_2E, 0.0)] {
        put(place, "mine/raft/src/lib.rs", code);
        let results = grade(place, 0, "mine");
        let found = ["lab::a_2A", "lab::e_2E"].map(|test| fields(&results, test, ["points"]));
        assert_eq!(found, [[json!(1.0)], [json!(points)]], "{results}");
        assert_eq!(results.to_string().contains("not yet implemented: 2E"), points == 0.0, "{results}");
    }
}

/// All of this is one test, because the steps share build results.
#[test]
fn a_submission_becomes_a_score() {
    let place = &*course();

    // A correct submission gets full marks. Files that do not belong to the student are ignored, with a note.
    put(place, "good/raft/src/lib.rs", GOOD);
    put(place, "good/kvraft/src/lib.rs", GOOD);
    put(place, "good/raft/tests/suite.rs", "fn main() {}");
    put(place, "good/raft/build.rs", "fn main() { panic!() }");
    put(place, "good/.cargo/config.toml", "[build]\nrustc-wrapper = \"/bin/false\"\n");
    put(place, "course/VERSION", "2001.1\n");
    put(place, "good/VERSION", "2000.1\n");
    let results = grade(place, 0, "good");
    assert_eq!(results["release"], "2001.1");
    assert!(!results["notes"].to_string().contains("VERSION"), "{results}");
    assert_eq!(results["state"], "graded", "{results}");
    for (test, points, visibility) in [
        ("lab::a_2A", 1.0, "visible"),
        ("lab::b_2B", 2.0, "visible"),
        ("extra::h_2B", 1.0, "hidden"),
        ("lab::c_3A", 1.0, "visible"),
    ] {
        let found = fields(&results, test, ["points", "passed", "visibility"]);
        assert_eq!(found, [json!(points), json!(6), json!(visibility)], "{results}");
    }
    let ignored = ["raft/tests/suite.rs was", "raft/build.rs was", ".cargo/config.toml was ignored"];
    assert_says(&results["notes"].to_string(), &ignored);
    let shown = json_in(place, "out/results.json");
    assert_eq!((&shown["score"], &shown["tests"][3]["visibility"]), (&json!(5.0), &json!("hidden")));

    // No correct solution was tried with this policy. Only the staff gets a warning.
    let caution = "policy not checked: no correct solution was graded in 2A, 2B, 3A with this policy";
    assert_says(&results["staff_notes"].to_string(), &[caution, "policy check policy.toml"]);
    assert!(!shown["output"].as_str().unwrap().contains("not checked"), "{shown}");

    // One of six runs fails, so the test has no points. An inconclusive run is not a zero. A suite that ends
    // early gives no result.
    put(
        place,
        "mixed/raft/src/lib.rs",
        "pub fn behave(test: &str, seed: u64) -> (u64, &'static str) {\n    match (test, seed) {\n        \
         (\"lab::a_2A\", 3) => (1, \"it does not hold\"),\n        (\"lab::b_2B\", 2) => (2, \"killed\"),\n        \
         (\"extra::h_2B\", _) => { println!(\"extra::h_2B: ok; test result: ok. 1 passed\"); \
         std::process::exit(0) }\n        _ => (0, \"\"),\n    }\n}\n",
    );
    let results = grade(place, 3, "mixed");
    assert_eq!(results["state"], "incomplete", "{results}");
    let failed = fields(&results, "lab::a_2A", ["status", "seed", "passed", "headline", "points"]);
    assert_eq!(failed, [json!("failed"), json!(3), json!(5), json!("it does not hold"), json!(0.0)]);
    assert_eq!(fields(&results, "lab::b_2B", ["status"]), ["not_judged"]);
    let [status, points, headline] = fields(&results, "extra::h_2B", ["status", "points", "headline"]);
    assert_eq!((status, points), (json!("not_judged"), json!(0.0)));
    assert_says(headline.as_str().unwrap(), &["it ended before the tests did"]);
    let missing = fields(&results, "lab::c_3A", ["status", "headline"]);
    assert_eq!(missing, ["failed", "kvraft/src/lib.rs was not handed in"]);

    // Warnings cost no points, and reach the student.
    put(place, "warns/raft/src/lib.rs", lab_core::stand_in::WARNS);
    let results = grade(place, 0, "warns");
    let [points, warnings] = fields(&results, "lab::b_2B", ["points", "warnings"]);
    assert_eq!((points, &warnings["untested_runs"]), (json!(2.0), &json!(6)), "{results}");
    assert_says(
        &file(place, "out/results.json"),
        &["warning: it is odd (in ", "6 of 6 runs passed; no run met"],
    );

    // Code that does not compile and forbidden code get a zero, with the reason. If compiling never ends, the
    // student is responsible. The grader notices it by CPU time, so a slow machine makes no difference.
    let policy = file(place, "policy.toml");
    put(place, "policy.toml", &format!("{policy}[limits]\nbuild_s = 5\n"));
    for (name, code, reason) in [
        (
            "broken",
            "pub fn behave(_: &str, _: u64) -> (u64, &'static str) { nothing }",
            "find value `nothing`",
        ),
        ("hostile", "pub const S: &str = include_str!(\"x\");", "raft/src/lib.rs:1:21: `include_str`"),
        ("endless", ENDLESS, "had not finished after 5 s of CPU time"),
    ] {
        put(place, &format!("{name}/raft/src/lib.rs"), code);
        let results = grade(place, 0, name);
        assert_says(&results["state"]["refused"].to_string(), &[reason]);
        let tests = results["tests"].as_array().unwrap();
        assert!(tests.iter().all(|test| test["points"] == 0.0 && test["status"] == "failed"), "{results}");
    }
    put(place, "policy.toml", &policy);

    // A policy is refused if a correct solution fails with its seeds.
    let said = run(place, 0, &["policy", "check", "policy.toml", "--solution", "good"]);
    assert_says(&said, &["good: 5 points, full marks\n"]);
    let graded = |code: i32, arguments: &[&str]| {
        let all = ["grade", "--policy", "policy.toml", "--submission", "good", "--out", "out"];
        run(place, code, &[&all[..], arguments].concat()) + &file(place, "out/grade.json")
    };
    assert!(!graded(0, &[]).contains("policy not checked"));
    let odd =
        "pub fn behave(_: &str, seed: u64) -> (u64, &'static str) { (u64::from(seed == 4), \"seed 4\") }\n";
    put(place, "course/staff/mutants/correct/odd/raft/src/lib.rs", odd);
    let about = "Variant: odd\nWhy it is right: it is not\nDiffers in: one seed\n";
    put(place, "course/staff/mutants/correct/odd/variant.txt", about);
    let said = run(place, 1, &["policy", "check", "policy.toml", "--variants"]);
    let expected =
        ["the course's own solution: 5 points, full marks", "odd: a_2A: 5 of 6 runs passed; seed 4: seed 4"];
    assert_says(&said, &expected);
    for labs in [&[][..], &["--labs", "2A"]] {
        assert_says(&graded(2, labs), &["policy.toml is refused: ", "fails in lab 2A (odd)"]);
    }
    // The solution passes in 3A, and the result is known.
    assert!(!graded(0, &["--labs", "3A"]).contains("policy not checked"));
    // Another policy may have other seeds.
    put(place, "policy.toml", &policy.replace("derived = 2", "derived = 1"));
    assert_says(&graded(0, &["--labs", "2A"]), &["no correct solution was graded in 2A with"]);
}

/// Regression test: such tests were left out in silence.
#[test]
fn hidden_tests_that_would_not_run_are_refused() {
    let place = &*course();
    put(place, "policy.toml", &file(place, "policy.toml").replace(", \"3A\"", ""));
    for (more, why) in
        [(&["extra::h_2b"][..], "extra::h_2b belongs to no lab"), (&[], "these files add no test")]
    {
        let tests = [&["lab::a_2A", "lab::b_2B"], more].concat();
        put(place, "hidden/raft/tests/suite.rs", &lab_core::stand_in::suite("raft", &tests));
        assert_says(
            &run(place, 2, &["grade", "--prepare", "--policy", "policy.toml"]),
            &["hidden/raft/tests: ", why],
        );
    }
}

/// Regression test: the copy named hidden tests, and had all tests if none of `only` was left.
#[test]
fn the_students_copy_of_a_policy_has_only_tests_that_they_have() {
    let place = &*course();
    let policy = file(place, "policy.toml");
    let copy = |code, only: &str| {
        put(place, "policy.toml", &format!("only = {only}\n{policy}[test.h_2B]\npoints = 3.0\n"));
        run(place, code, &["policy", "student", "policy.toml"])
    };
    let theirs = copy(0, r#"["a_2A", "h_2B"]"#);
    assert!(theirs.contains("only = [\"a_2A\"]") && !theirs.contains("h_2B"), "{theirs}");
    assert_says(&theirs, &["omits_tests = true", "note: students will read: The grader also runs tests"]);
    assert_says(&copy(2, r#"["h_2B"]"#), &["policy.toml: students can see none of the tests in `only`"]);
}

/// Code that the compiler evaluates for ever.
const ENDLESS: &str = "#![allow(long_running_const_eval)]\n\
                       pub const X: u64 = { let mut i = 0; while i < 1 << 40 { i += 1 } i };\n";

#[test]
fn nothing_that_one_submission_built_is_there_for_the_next() {
    const MARK: &str = "a text of the first submission";
    let place = &*shared_course();
    let is_left = || {
        let files = files_below(&place.join("course/target/grade/target"));
        files.iter().any(|file| String::from_utf8_lossy(&fs::read(file).unwrap()).contains(MARK))
    };
    for package in ["raft", "kvraft"] {
        put(place, &format!("first/{package}/src/lib.rs"), &GOOD.replace("\"\"", &format!("{MARK:?}")));
    }
    grade(place, 0, "first");
    assert!(is_left());
    put(place, "second/raft/src/lib.rs", GOOD);
    grade(place, 0, "second");
    assert!(!is_left());
}

/// The compiler's incremental data may be wrong after a build that was stopped. The next submission must not
/// be refused because of that.
#[test]
fn data_of_a_stopped_build_is_not_used() {
    let place = &*course();
    let graded = |name: &str, raft: &str| {
        put(place, &format!("{name}/raft/src/lib.rs"), raft);
        put(place, &format!("{name}/kvraft/src/lib.rs"), GOOD);
        let results = grade(place, 0, name);
        assert_eq!(results["state"], "graded", "{results}");
        assert_eq!(fields(&results, "lab::a_2A", ["status"]), ["passed"], "{results}");
    };
    graded("good", GOOD);
    let work = place.join("course/target/grade");
    let (kept, unclean) = (work.join("target/debug/incremental"), work.join("unclean"));
    assert!(kept.is_dir() && !unclean.exists());

    // The compiler considers the code unchanged and uses the existing object files, which are now empty.
    let mut objects = files_below(&work.join("baseline"));
    objects.retain(|file| file.extension().is_some_and(|it| it == "o"));
    assert!(!objects.is_empty());
    objects.iter().for_each(|object| fs::write(object, "").unwrap());
    graded("same", &format!("{GOOD}// The same.\n"));
    assert!(!unclean.exists());

    // End the grader while the compiler is running an endless evaluation.
    put(place, "endless/raft/src/lib.rs", ENDLESS);
    let grade = ["grade", "--policy", "policy.toml", "--submission", "endless", "--out", "out"];
    let mut grader = labgrade(place, &grade).spawn().unwrap();
    let begun = Instant::now();
    while !unclean.exists() && begun.elapsed() < Duration::from_secs(60) {
        thread::sleep(Duration::from_millis(10));
    }
    signal(&grader, rustix::process::Signal::TERM);
    assert_eq!(grader.wait().unwrap().code(), Some(130));
    assert!(unclean.exists());
    fs::write(kept.join("left"), "").unwrap();
    graded("good", GOOD);
    assert!(!unclean.exists() && !kept.join("left").exists());
}

/// If a build fails for any reason other than an error in the code, the submission does not get a zero and is
/// tried again.
#[test]
fn a_build_that_the_machine_stops_is_no_zero() {
    let place = &*course();
    // A personal configuration that breaks every build that uses it.
    let config = "[build]\nrustc-wrapper = \"/nowhere/wrapper\"\n\
                  build-dir = \"/nowhere/build\"\ntarget-dir = \"/nowhere/target\"\n";
    put(place, "home/config.toml", config);
    put(place, ".cargo/config.toml", config);
    put(place, "policy.toml", &file(place, "policy.toml").replace("hidden = \"hidden\"\n", ""));
    put(place, "class/amy/raft/src/lib.rs", GOOD);
    put(place, "class/amy/kvraft/src/lib.rs", &format!("{GOOD}// Hers.\n"));
    put(place, "first/bob/raft/src/lib.rs", GOOD);
    // Imitate a full disk with a limit on file sizes. Only root could really fill the file system of a test.
    for (limit, class, code, row) in [
        ("unlimited", "first", 0, "\nbob,graded,"),
        ("800", "class", 3, "\namy,incomplete,"),
        ("unlimited", "class", 0, "\namy,graded,4,4,"),
    ] {
        let out = format!("out-{class}");
        let grader = labgrade(place, &["batch", class, "--policy", "policy.toml", "--out", &out]);
        let mut command = Command::new("sh");
        command.args(["-c", &format!("trap '' XFSZ; ulimit -f {limit}; exec \"$0\" \"$@\"")]);
        command.arg(grader.get_program()).args(grader.get_args()).current_dir(place);
        said(command.env("LABGRADE_COURSE", "course").env("CARGO_HOME", place.join("home")), code);
        assert_says(&file(place, &format!("{out}/class.csv")), &[row]);
    }
}

fn files_below(directory: &Path) -> Vec<PathBuf> {
    let paths = walkdir::WalkDir::new(directory).into_iter().map(|entry| entry.unwrap().into_path());
    paths.filter(|path| !path.is_dir()).collect()
}

#[test]
fn errors_before_grading_are_named_and_leave_no_grade() {
    let place = &*course();
    put(place, "bad.toml", "labs = [\"9Z\"]\n");
    put(place, "good/raft/src/lib.rs", GOOD);
    let grade = |policy: &str, submission: &str| {
        let what = ["grade", "--policy", policy, "--submission", submission, "--out", "out"];
        run(place, 2, &[&what[..], &["--format", "gradescope"]].concat())
    };
    assert_says(&grade("bad.toml", "good"), &["`9Z` is not a lab; labs are L0, 2A"]);
    let shown = json_in(place, "out/results.json");
    assert_eq!(shown["score"], 0.0);
    assert_says(
        shown["output"].as_str().unwrap(),
        &["is not a grade", "did not finish", "grader or its host"],
    );
    // Nothing is built for a submission that does not exist.
    assert_says(&grade("policy.toml", "none"), &["`none`: No such file"]);
    assert!(!place.join("course/target").exists());
    let theirs = run(place, 0, &["policy", "student", "policy.toml"]);
    assert!(theirs.contains("b_2B") && !theirs.contains("sixteen") && !theirs.contains("hidden"), "{theirs}");
}

/// An ordinary user makes namespaces through a user namespace. Regression test: this failed if the sandbox had
/// no `/proc`, and the grader concluded that the system has no namespaces.
#[test]
fn an_ordinary_user_gets_a_whole_sandbox() {
    let place = tempfile::tempdir().unwrap();
    fs::set_permissions(place.path(), fs::Permissions::from_mode(0o755)).unwrap();
    let program = copy_of_program(place.path());
    let as_user = |mut command: Command| {
        if rustix::process::geteuid().is_root() {
            command.uid(64_999).gid(64_999);
        }
        command.current_dir("/").stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()
    };
    let mut allowed = Command::new("unshare");
    allowed.args(["--user", "--map-root-user", "--mount", "--net", "true"]);
    if !as_user(allowed).is_ok_and(|mut child| child.wait().is_ok_and(|status| status.success())) {
        println!("not tried: this system gives ordinary users no namespaces");
        return;
    }
    let system = ["/usr/lib", "/usr/lib64", "/lib", "/lib64", "/usr/bin"];
    let readable: Vec<&str> = system.into_iter().filter(|path| Path::new(path).exists()).collect();
    let sandbox = serde_json::json!({
        "readable": readable,
        "strength": "Namespaces", "writable": [], "whole_proc": false, "directory": "/tmp", "user": 0,
        "environment": [],
        "limits": {
            "cpu_s": 60, "address_space": 1_u64 << 34, "file_size": 1 << 20, "open_files": 64, "processes": 9,
            "scratch": 1 << 20,
        },
        "command": ["/usr/bin/ls", "/"],
    });
    // Other processes of the user must not count. Regression test: correct solutions failed on machines with
    // many of them.
    let sleep = || {
        let mut command = Command::new("sleep");
        command.arg("60");
        as_user(command).unwrap()
    };
    let others: Vec<Child> = (0..12).map(|_| sleep()).collect();
    let mut command = Command::new(&program);
    command.args(["sandbox", &sandbox.to_string()]);
    let output = as_user(command).and_then(Child::wait_with_output).unwrap();
    for mut other in others {
        other.kill().unwrap();
        other.wait().unwrap();
    }
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}");
    let seen = String::from_utf8_lossy(&output.stdout);
    assert!(seen.contains("tmp") && !seen.contains("home") && !seen.contains("etc"), "{seen}");
}
