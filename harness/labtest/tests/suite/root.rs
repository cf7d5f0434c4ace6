//! Tests of `cargo test` at the root of a tree. They test `test-index`, and the program `other_labs`
//! in a tree of tiny crates, with both layouts of Cargo's build directory.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, process};

use test_index::Sources;

const MANIFEST: &str = r#"
[workspace]
resolver = "3"
members = ["kvraft", "harness/test-index", "harness/root-tests", "more", "ping", "raft"]
default-members = ["raft", "harness/root-tests"]
[workspace.package]
version = "0.1.0"
edition = "2024"
rust-version = "1.85"
license = "MIT"
publish = false
[workspace.dependencies]
test-index = { path = "harness/test-index" }
strsim = "0.11"
[workspace.lints]
[profile.dev]
debug = false
incremental = false
[profile.fancy]
inherits = "dev"
"#;

/// The values of Cargo's setting for the layout, and the directory of the test programs in each layout.
const LAYOUTS: [(&str, &str); 2] = [("false", "deps"), ("true", "build/raft")];

/// A directory that is removed when this value is dropped.
struct TempTree(PathBuf);

impl Drop for TempTree {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Creates a tree of labs 0, 2 and 3 and an optional one, with almost empty crates.
fn tree(name: &str) -> TempTree {
    let place = TempTree(env::temp_dir().join(format!("root-{name}-{}", process::id())));
    let put = |name: &str, text: &str| {
        let path = place.0.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };
    put("Cargo.toml", MANIFEST);
    for (package, source, suite) in [
        ("raft", "#[test] fn of_a_student() {}", "#[test] fn elects_2A() {}"),
        ("more", "", "#[test] fn elects_again_2X() {}"),
        ("ping", "", "#[test] fn answers_L0() {}"),
        (
            "kvraft",
            "macro_rules! tests { ($($name:ident)*) => { $(#[test] fn $name() {})* } }\n\
             #[cfg(test)] tests! { by_macro }",
            "#[test] fn puts_3A() {}\n#[test] fn fails_3B() { panic!() }",
        ),
    ] {
        let manifest = format!(
            "[package]\nname = \"{package}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n[lib]\ndoctest = false\n"
        );
        put(&format!("{package}/Cargo.toml"), &manifest);
        put(&format!("{package}/src/lib.rs"), source);
        put(&format!("{package}/tests/suite.rs"), &format!("#![allow(non_snake_case)]\n{suite}"));
    }
    let optional = "# extends = \"ping\"\r\nextends = \"raft\"\r\nbegun_by='again' # First.\r\n";
    for (package, number, parts, more) in [
        ("ping", 0, "'L0'", ""),
        ("raft", 2, "'2A'", ""),
        ("more", 2, "'2X'", optional),
        ("kvraft", 3, "'3A', '3B'", ""),
    ] {
        put(&format!("{package}/lab.toml"), &format!("number = {number}\r\nparts = [{parts}]\r\n{more}"));
    }
    for file in [
        "test-index/Cargo.toml",
        "test-index/src/lib.rs",
        "test-index/src/mit-2026.txt",
        "test-index/src/names.rs",
        "test-index/src/request.rs",
        "test-index/src/spelling.rs",
        "test-index/src/translate.rs",
        "test-index/src/unbuilt.rs",
        "root-tests/Cargo.toml",
        "root-tests/src/profile.rs",
        "root-tests/tests/other_labs/main.rs",
    ] {
        put(&format!("harness/{file}"), &fs::read_to_string(format!("../{file}")).unwrap());
    }
    place
}

/// Runs `cargo test` with these arguments and this layout. Returns whether it succeeded, and its output.
fn cargo_test(root: &Path, new_layout: &str, arguments: &[&str]) -> (bool, String) {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap());
    cargo.arg("test").args(arguments).current_dir(root).env_remove("CARGO_TARGET_DIR");
    cargo.env("CARGO_NET_OFFLINE", "true");
    cargo.env("CARGO_UNSTABLE_BUILD_DIR_NEW_LAYOUT", new_layout).env("RUSTC_BOOTSTRAP", "1");
    let output = cargo.env("CARGO_TERM_COLOR", "never").output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.success(), text(output.stdout) + &text(output.stderr))
}

/// The expected result of a command: the tests that run, or the end of the message.
type Expected<'a> = Result<&'a [&'a str], &'a str>;

#[track_caller]
fn assert_runs(root: &Path, new_layout: &str, arguments: &str, expected: Expected<'_>) {
    let words: Vec<&str> = arguments.split(' ').filter(|word| !word.is_empty()).collect();
    let (success, said) = cargo_test(root, new_layout, &words);
    assert_eq!(success, expected.is_ok(), "cargo test {arguments}: {said}");
    match expected {
        Ok(tests) => {
            let ran = said.lines().filter(|line| line.starts_with("test ") && line.ends_with(" ... ok"));
            let ran: Vec<_> = ran.map(|line| line.split(' ').nth(1).unwrap()).collect();
            assert_eq!(ran, tests, "cargo test {arguments}: {said}");
        }
        Err(message) => assert!(said.contains(message), "cargo test {arguments}: {said}"),
    }
}

/// Each suite of a service has this test, and would take long to build.
#[test]
fn own_scenarios_builds_only_the_crates_that_have_some() {
    let place = tree("scenarios");
    let root = &place.0;
    for package in ["raft", "kvraft"] {
        fs::write(root.join(package).join("tests/play.rs"), "#[test] fn own_scenarios() {}").unwrap();
    }
    assert_runs(root, "false", "own_scenarios", Ok(&["own_scenarios"]));
    fs::create_dir(root.join("kvraft/scenarios")).unwrap();
    assert_runs(root, "false", "own_scenarios", Ok(&["own_scenarios"; 2]));
}

#[test]
fn the_tests_that_are_asked_for_run_or_their_absence_is_an_error() {
    for (new_layout, programs) in LAYOUTS {
        let place = tree(new_layout);
        let root = &place.0;
        let assert_runs = |arguments: &str, expected| assert_runs(root, new_layout, arguments, expected);
        assert_runs("2A", Ok(&["elects_2A"]));
        if !root.join("target/debug").join(programs).exists() {
            println!("this Cargo has no layout with target/debug/{programs}");
            continue;
        }
        assert_runs("3A", Ok(&["puts_3A"]));
        assert_runs("L0 --profile fancy", Ok(&["answers_L0"]));
        assert_runs("of_a_student", Ok(&["of_a_student"]));
        assert_runs("by_macro", Ok(&["by_macro"]));
        assert_runs("-- --exact elects_2A", Ok(&["elects_2A"]));
        assert_runs("-- --skip 3", Ok(&["of_a_student", "elects_2A", "by_macro", "answers_L0"]));
        assert_runs("nonsense -- --list", Ok(&[]));
        assert_runs("nonsense -- --help", Ok(&[]));
        // The value of an option must not be taken for a filter.
        assert_runs("3A -- --skip speed --test-threads 1 --color=never --format pretty", Ok(&["puts_3A"]));

        assert_runs("3B", Err("test fails_3B ... FAILED"));
        assert_runs("nonsense", Err("error: no test matches `nonsense`"));
        assert_runs("electz", Err("; did you mean `elects_2A`?"));
        assert_runs("3a", Ok(&["puts_3A"]));
        assert_runs("8", Err("error: there is no lab `8`"));
        assert_runs("-- --exact elects", Err("error: no test matches `elects`"));
        assert_runs("2A -- --skip elects", Err("error: no test matches `2A`"));
        assert_runs("-- --ignored", Err("error: these options leave no test"));
        assert_runs("-- 2A nonsense", Err("error: no test matches `nonsense`"));
        fs::write(root.join(test_index::COURSE_FILE), "course = 2026\n4A = 2A\n3 = L0 2A\n5 = 5A\n").unwrap();
        assert_runs("4A", Ok(&["elects_2A"]));
        assert_runs("3", Ok(&["answers_L0", "elects_2A"]));
        assert_runs("5", Err("error: `5` is not released yet"));
        fs::remove_file(root.join(test_index::COURSE_FILE)).unwrap();

        // The optional lab has not run so far.
        assert_runs("2", Ok(&["elects_2A"]));
        assert_runs("elects_again", Err("; did you mean `elects_again_2X`?"));
        assert_runs("2X", Ok(&["elects_again_2X"]));
        fs::write(root.join("raft/src/unused.rs"), "pub fn again() {}").unwrap();
        assert_runs("2", Ok(&["elects_2A", "elects_again_2X"]));

        // Regression test: if a tree was moved together with its build directory, no tests were found, and the result
        // was still a success.
        let moved = TempTree(root.with_extension("moved"));
        fs::rename(root, &moved.0).unwrap();
        self::assert_runs(&moved.0, new_layout, "L0", Ok(&["answers_L0"]));
    }
}

#[test]
fn unit_tests_behind_the_feature_are_built_only_if_they_are_asked_for() {
    let place = tree("unit-tests");
    let (root, manifest) = (&place.0, place.0.join("raft/Cargo.toml"));
    fs::write(&manifest, fs::read_to_string(&manifest).unwrap() + "[features]\nunit-tests = []\n").unwrap();
    let put_test = |body: &str| {
        let test = format!("#[cfg(feature = \"unit-tests\")]\n#[test]\nfn of_the_solution() {{ {body} }}");
        fs::write(root.join("raft/src/lib.rs"), test).unwrap();
    };
    put_test("");
    assert_runs(root, "false", "of_the_solution", Ok(&["of_the_solution"]));
    assert_runs(
        root,
        "false",
        "-- --skip 3",
        Ok(&["elects_2A", "by_macro", "answers_L0", "of_the_solution"]),
    );
    put_test("compile_error!(\"it is built\")");
    assert_runs(root, "false", "2A", Ok(&["elects_2A"]));
    assert_runs(root, "false", "-- --skip 3", Err("error: it is built"));
}

#[test]
fn a_test_file_that_is_not_built_is_named_with_the_reason() {
    let place = tree("unbuilt");
    let (root, manifest) = (&place.0, place.0.join("raft/Cargo.toml"));
    let text = fs::read_to_string(&manifest).unwrap().replace("[lib]", "autotests = false\n[lib]");
    fs::write(manifest, text + "[[test]]\nname = \"suite\"\n").unwrap();
    fs::write(root.join("raft/tests/my_test.rs"), "#[test] fn mine_2A() {}").unwrap();
    let reason =
        "the tests in raft/tests/my_test.rs are not built, because no file has the line `mod my_test;`";
    for filter in ["mine_2A", "my_test"] {
        assert_runs(root, "false", filter, Err(&format!("error: no test matches `{filter}`: {reason}")));
    }
    let (success, said) = cargo_test(root, "false", &["2A"]);
    assert!(success && said.contains(&format!("warning: {reason}")), "{said}");
}

#[test]
fn mits_names_become_filters_for_exactly_their_tests() {
    let place = tree("translated");
    fs::write(place.0.join(test_index::COURSE_FILE), "course = 2026\n1 = L0\n7 = 2A 2X\n").unwrap();
    fs::write(place.0.join("raft/tests/votes.rs"), "fn re_election_2A() {}").unwrap();
    let translate = |line: &str| {
        test_index::translate(&place.0, &Vec::from_iter(line.split(' ').map(String::from)))
            .map(|it| it.join(" "))
    };
    for (typed, meant) in [
        ("testreelection3a elects", "votes::re_election_2A elects"),
        ("7 --test-threads 1 --skip 1 --skip=7 --skip 9", "2A --test-threads 1 --skip L0 --skip=2A"),
    ] {
        // If a second translation changed anything, a suite would restart for ever.
        assert_eq!([typed, meant].map(|it| translate(it).unwrap()), [meant; 2]);
    }
    assert!(translate("TestWc").unwrap_err().contains("not released yet"));
}

/// Only the next test needs this one. Its name contains the number of a lab that it does not belong to.
#[test]
fn bystander3() {
    fn run<F: FnOnce(&labtest::Run) + Send + 'static>(body: F) {
        labtest::run_seeds(labtest::TestName::of::<F>(), 1, body);
    }
    run(|_| {});
}

/// Regression test: `cargo test 3` ran `persist3_2C`.
#[test]
fn a_suite_runs_no_test_for_a_digit_in_its_name() {
    let place = tree("restarted");
    let run = |names: &str| {
        fs::write(place.0.join(test_index::COURSE_FILE), format!("course = 2026\n{names}")).unwrap();
        let output =
            Command::new(env::current_exe().unwrap()).arg("3").current_dir(&place.0).output().unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(!said.contains("bystander3 ... ok"), "{said}");
        (output.status.success(), said)
    };
    let (success, said) = run("3 = 2X");
    assert!(success && said.contains("`3` means `2X`") && said.contains("running 0 tests"), "{said}");
    let (success, said) = run("3 = 5A");
    assert!(!success && said.contains("not released yet"), "{said}");
}

#[test]
fn a_crate_is_chosen_by_the_names_of_its_tests_and_modules() {
    // Every tree has the crate `raft`.
    let raft = Sources::read(Path::new("../../raft"));
    for filter in ["2A", "_2B", "basic_agree", "lab_2b::basic_agree_2B", "lab_2b", "lab_2b::"] {
        assert!(raft.has_test(filter), "{filter}");
    }
    for filter in ["3A", "no_such", "lab_3a::basic_3A", "lab_3a::"] {
        assert!(!raft.has_test(filter), "{filter}");
    }
    assert!(raft.suite_has_test("basic_agree") && !raft.suite_has_test("lab_2b"));
    assert!(Sources::read(Path::new("no such crate")).is_empty());
}

#[test]
fn names_in_comments_are_ignored() {
    let place = TempTree(env::temp_dir().join(format!("mentioned-{}", process::id())));
    fs::create_dir_all(place.0.join("src")).unwrap();
    fs::write(place.0.join("src/lib.rs"), "// three\ntests! { one, two }\n").unwrap();
    let sources = Sources::read(&place.0);
    assert!(sources.mentions("tests::two") && !sources.mentions("three") && !sources.has_test("two"));
}

const TESTS: [&str; 4] = ["basic_agree_2B", "figure8_2C", "one_client_L0", "speed_3A"];

#[test]
fn a_lab_in_the_wrong_case_is_recognised() {
    let lab = |filter| test_index::miswritten(filter, &TESTS).map(|(_, lab)| lab);
    assert_eq!(["2b", "_2b", "l0", "3a"].map(lab), [Some("2B"), Some("2B"), Some("L0"), Some("3A")]);
    assert_eq!(["2B", "_2B", "lab_2b", "2", "agree"].map(lab), [None; 5]);
}

#[test]
fn the_nearest_test_is_one_that_could_be_meant() {
    let nearest = |filter| test_index::nearest(filter, &TESTS);
    assert_eq!(nearest("BasicAgree"), Some("basic_agree_2B"));
    assert_eq!(nearest("basik_agre"), Some("basic_agree_2B"));
    assert_eq!(nearest("lab_2c::figure9_2C"), Some("figure8_2C"));
    assert_eq!(nearest("test_figure_8"), Some("figure8_2C"));
    assert_eq!(nearest("nonsense"), None);
}
