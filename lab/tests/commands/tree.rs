//! Runs `cargo lab new` and `cargo lab update` as a student does.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::{assert_says, lab_with, output, put};

/// Runs the command without the git settings of this machine's user. Returns its standard output and standard
/// error, and whether it succeeded.
fn lab(place: &Path, arguments: &[&str], variables: &[(&str, &str)]) -> (String, bool) {
    let home = place.to_str().unwrap();
    let own = [("HOME", home), ("XDG_CONFIG_HOME", home), ("GIT_CONFIG_NOSYSTEM", "1")];
    let (said, code) = lab_with(&[&own, variables].concat(), place, &[&["lab"], arguments].concat());
    (said, code == Some(0))
}

fn git(place: &Path, arguments: &[&str]) -> String {
    let done = Command::new("git").args(arguments).current_dir(place).output().unwrap();
    String::from_utf8(done.stdout).unwrap()
}

#[test]
fn a_new_tree_is_a_repository_with_one_commit() {
    let place = tempfile::tempdir().unwrap();
    // The parent directories need not exist, and a beginner may not have told git a name.
    for name in ["my-raft", "课程/my raft"] {
        let (said, done) = lab(place.path(), &["new", name], &[]);
        assert!(done, "{said}");
        assert_says(&said, &["with a first commit", "cargo lab doctor"]);
        let tree = place.path().join(name);
        assert_eq!(git(&tree, &["status", "--short"]), "");
        assert_eq!(git(&tree, &["log", "--format=%an"]), "Raft labs\n");
        assert_says(&fs::read_to_string(tree.join("raft/src/raft.rs")).unwrap(), &["todo!(\"2A: write"]);
        assert!(!tree.join("staff").exists() && !tree.join("lab").exists());
    }
    assert_says(&lab(place.path(), &["new", "课程/another"], &[]).0, &["with a first commit"]);
    let left: Vec<_> = fs::read_dir(place.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left.len(), 2, "no draft is left: {left:?}");
}

#[cfg(unix)]
#[test]
fn a_new_tree_names_the_tested_compiler_only_beside_a_newer_one() {
    use std::os::unix::fs::PermissionsExt as _;

    let place = tempfile::tempdir().unwrap();
    let rustc = place.path().join("rustc");
    put(place.path(), "rustc", "#!/bin/sh\necho rustc $VERSION\n");
    fs::set_permissions(&rustc, fs::Permissions::from_mode(0o755)).unwrap();
    let toolchain_beside = |version: &str| {
        let variables = [("RUSTC", rustc.to_str().unwrap()), ("VERSION", version)];
        let (said, done) = lab(place.path(), &["new", version], &variables);
        assert!(done, "{said}");
        fs::read_to_string(place.path().join(version).join("rust-toolchain.toml")).ok()
    };
    assert_eq!(toolchain_beside("1.85.0"), None);
    assert_says(&toolchain_beside("1.999.0").unwrap(), &["[toolchain]\nchannel = \"1."]);
}

#[test]
fn the_short_name_passes_on_its_arguments_and_the_exit_code() {
    let place = tempfile::tempdir().unwrap();
    let new =
        || Command::new(env!("CARGO_BIN_EXE_lab")).args(["new", "my raft"]).current_dir(&place).output();
    assert_eq!([new(), new()].map(|output| output.unwrap().status.code()), [Some(0), Some(2)]);
    assert!(place.path().join("my raft/raft").is_dir());
}

#[test]
fn an_empty_directory_is_filled_and_others_are_left_alone() {
    let place = tempfile::tempdir().unwrap();
    let at = place.path();
    fs::create_dir_all(at.join("empty")).unwrap();
    put(at, "full/thesis.txt", "mine");
    let (said, done) = lab(&at.join("empty"), &["new", "."], &[]);
    assert!(done && !said.contains("cd ."), "{said}");
    for (name, why) in [
        ("full", "is not empty: choose another name"),
        ("full/thesis.txt", "cannot be the new directory"),
        ("empty", "is already a project of the labs: run `cargo lab update`"),
        ("empty/docs/another", "is inside a project of the labs"),
    ] {
        let (said, done) = lab(at, &["new", name], &[]);
        assert!(!done);
        assert_says(&said, &[why]);
    }
    assert_eq!(fs::read_dir(at.join("full")).unwrap().count(), 1);
    // Regression test: a directory beside a tree counted as inside it.
    let (said, done) = lab(&at.join("empty"), &["new", "../beside"], &[]);
    assert!(done && at.join("beside/Cargo.toml").is_file(), "{said}");
}

#[test]
fn a_tree_is_created_without_git_or_inside_a_repository() {
    let place = tempfile::tempdir().unwrap();
    let (said, done) = lab(place.path(), &["new", "one"], &[("PATH", "/nowhere")]);
    assert!(done, "{said}");
    assert_says(
        &said,
        &["note: it is not a git repository yet (git is not installed): `git init` there makes it one"],
    );
    git(place.path(), &["init", "--quiet"]);
    let (said, done) = lab(place.path(), &["new", "two"], &[]);
    assert!(done, "{said}");
    assert_says(&said, &["note: it is inside the git repository ", "commit it there"]);
    assert!(place.path().join("two/Cargo.toml").is_file() && !place.path().join("two/.git").exists());
}

#[test]
fn an_update_brings_the_requests_to_assistants_but_keeps_a_students_own() {
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "my-raft"], &[]).1);
    let tree = place.path().join("my-raft");
    let read = |name: &str| fs::read_to_string(tree.join(name)).unwrap();
    let (ours, list) = (read("AGENTS.md"), read(".course-files"));
    let without: String = list.split_inclusive('\n').filter(|line| !line.contains(" AGENTS.md")).collect();
    let with_older = format!("{without}{:08x} AGENTS.md\n", crc32fast::hash(b"older"));
    for (list, before, after) in [
        (&without, None, &*ours),
        (&with_older, Some("older"), &*ours),
        (&without, Some("mine"), "mine"),
        (&with_older, Some("older, and mine"), "older, and mine"),
    ] {
        put(&tree, ".course-files", list);
        fs::remove_file(tree.join("AGENTS.md")).unwrap();
        before.inspect(|text| put(&tree, "AGENTS.md", text));
        let (said, done) = lab(&tree, &["update", "--yes"], &[]);
        assert!(done, "{said}");
        assert_eq!(read("AGENTS.md"), after);
        assert_eq!(said.contains("stay as they are:\n  AGENTS.md\n"), after != ours, "{said}");
    }
    assert_says(&read("CLAUDE.md"), &["AGENTS.md"]);
    put(&tree, "CLAUDE.md", "mine");
    assert_says(&lab(&tree, &["update", "--yes"], &[]).0, &[" already"]);
    assert_eq!(read("CLAUDE.md"), "mine");
}

/// Some hosts take only 5 MB, or 256 files.
#[test]
fn the_manuals_archive_is_small_and_has_all_of_the_students_code() {
    let place = tempfile::tempdir().unwrap();
    for (course, page) in [("2023", "docs/handing-in.md"), ("2026", "docs/zh/handing-in.md")] {
        assert!(lab(place.path(), &["new", course, "--course", course], &[]).1);
        let tree = place.path().join(course);
        let page = fs::read_to_string(tree.join(page)).unwrap();
        let command = page.lines().find_map(|line| line.trim().strip_prefix("git archive ")).unwrap();
        let words = command.split(' ').map(|word| word.trim_matches('"'));
        git(&tree, &Vec::from_iter(["archive"].into_iter().chain(words)));
        let archive = fs::read(place.path().join("my-raft.zip")).unwrap();
        let count = |bytes: &[u8]| archive.windows(bytes.len()).filter(|window| *window == bytes).count();
        let entries = count(b"PK\x01\x02");
        assert!(archive.len() < 500_000 && entries < 200, "{} bytes in {entries} entries", archive.len());
        let code = git(
            &tree,
            &Vec::from_iter(["ls-files"].into_iter().chain(lab_core::starter::student_files::student_dirs())),
        );
        assert_says(&code, &["raft/src/raft.rs"]);
        assert_eq!(code.lines().find(|name| count(name.as_bytes()) == 0), None);
    }
}

/// All files of a tree except git's own and the saved copies.
fn contents(tree: &Path) -> Vec<(String, Vec<u8>)> {
    let names = git(tree, &["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
    let names = names.split_terminator('\0').map(str::to_owned).filter(|name| tree.join(name).is_file());
    let mut contents: Vec<_> = names.map(|name| (name.clone(), fs::read(tree.join(name)).unwrap())).collect();
    contents.sort();
    contents
}

#[test]
fn an_update_replaces_only_the_courses_files_and_can_be_undone() {
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "my-raft"], &[]).1);
    let tree = place.path().join("my-raft");
    let (said, _) = lab(&tree, &["update"], &[]);
    assert_says(&said, &["has release ", " already"]);

    // Imitate an older release: one file differs, one exists no longer, and two labs are missing.
    let (list, suite) = (tree.join(".course-files"), tree.join("raft/tests/suite.rs"));
    let sum = |text: &str| format!("{:08x}", crc32fast::hash(text.as_bytes()));
    let now = fs::read_to_string(&list).unwrap();
    let others = now.lines().filter(|line| !line.ends_with(" raft/tests/suite.rs"));
    let older: String = others.map(|line| format!("{line}\n")).collect();
    fs::write(&list, format!("{older}{} raft/tests/suite.rs\n{} old/tool.rs\n", sum("older"), sum("tool")))
        .unwrap();
    fs::write(&suite, "older").unwrap();
    put(&tree, "old/tool.rs", "tool");
    fs::remove_dir_all(tree.join("shardkv")).unwrap();
    fs::remove_dir_all(tree.join("membership")).unwrap();
    // Add a student's changes.
    fs::write(tree.join("raft/src/raft.rs"), "my solution").unwrap();
    fs::remove_file(tree.join("raft/src/messages.rs")).unwrap();
    fs::write(tree.join("README.md"), "my notes").unwrap();
    fs::write(tree.join("notes.txt"), "more notes").unwrap();
    let before = contents(&tree);

    let (said, done) = lab(&tree.join("raft"), &["update"], &[]);
    assert!(done && contents(&tree) == before, "it only shows what it would do:\n{said}");
    assert_says(&said, &["replaces     2  .course-files, raft", "removes      1  old", "`--yes`"]);

    let (said, done) = lab(&tree, &["update", "--yes"], &[]);
    assert!(done, "{said}");
    let text = |name: &str| fs::read_to_string(tree.join(name)).unwrap();
    assert_eq!([text("raft/src/raft.rs"), text("notes.txt")], ["my solution", "more notes"]);
    assert!(!tree.join("raft/src/messages.rs").exists() && !tree.join("old").exists());
    assert!(text("raft/tests/suite.rs").contains("mod ") && text("shardkv/src/server.rs").contains("todo!"));
    assert!(tree.join("membership/tests/suite.rs").is_file() && !tree.join("membership/src").exists());
    assert_eq!(text(".course-files"), now);
    assert_eq!(text("README.md"), "my notes");

    let (said, done) = lab(&tree, &["update", "--undo", "--yes"], &[]);
    assert!(done && contents(&tree) == before, "{said}");
}

/// Makes a new tree look as if an older release had given it these files with other contents.
fn imitate_older_release(tree: &Path, names: &[&str]) {
    let mut list = fs::read_to_string(tree.join(".course-files")).unwrap();
    for name in names {
        list = list.split_inclusive('\n').filter(|line| !line.ends_with(&format!(" {name}\n"))).collect();
        list += &format!("{:08x} {name}\n", crc32fast::hash(b"older\n"));
        put(tree, name, "older\n");
    }
    put(tree, ".course-files", &list);
}

#[test]
fn no_edit_leaves_the_project_in_an_update_or_its_undo() {
    const TEST: &str = "raft/tests/lab_2a.rs";
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "my-raft"], &[]).1);
    let tree = place.path().join("my-raft");
    let text = |name: &str| fs::read_to_string(tree.join(name)).unwrap();
    let new_test = text(TEST);
    put(&tree, "README.md", "my notes");
    assert_says(&lab(&tree, &["update", "--yes"], &[]).0, &[" already", "stay as they are:\n  README.md\n"]);

    imitate_older_release(&tree, &[TEST, ".gitignore", "Makefile"]);
    put(&tree, TEST, "my test");
    put(&tree, &format!("{TEST}.mine"), "from the update before");
    put(&tree, ".gitignore", "older\r\n/private");
    put(&tree, "private/diary.txt", "not for git");
    let (said, done) = lab(&tree, &["update", "--yes"], &[]);
    assert!(done, "{said}");
    assert_says(&said, &["will be replaced", &format!("  {TEST} -> {TEST}.mine-2\n")]);
    let versions = ["", ".mine", ".mine-2"].map(|ending| text(&format!("{TEST}{ending}")));
    assert_eq!(versions, [&new_test, "from the update before", "my test"]);
    assert_eq!(text("README.md"), "my notes");
    assert!(text(".gitignore").starts_with("older\r\n/private\ntarget/\n"), "{}", text(".gitignore"));
    assert!(!git(&tree, &["status", "--short"]).contains("private"));

    put(&tree, "Makefile", "edited after the update");
    assert!(lab(&tree, &["update", "--undo", "--yes"], &[]).1);
    assert_eq!(
        [TEST, "Makefile", "Makefile.mine"].map(text),
        ["my test", "older\n", "edited after the update"]
    );
    assert!(!tree.join(format!("{TEST}.mine-2")).exists());
}

#[test]
fn a_project_that_is_too_old_is_left_alone() {
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "my-raft"], &[]).1);
    let tree = place.path().join("my-raft");
    fs::remove_file(tree.join(".course-files")).unwrap();
    assert_says(&lab(&tree, &["update"], &[]).0, &["adds         1  .course-files"]);
    fs::remove_file(tree.join("VERSION")).unwrap();
    let before = contents(&tree);
    let (said, done) = lab(&tree, &["update", "--yes"], &[]);
    assert!(!done && contents(&tree) == before, "{said}");
    assert_says(&said, &["nothing was changed", "with `cargo lab` of release 2027.01.3"]);
}

#[test]
fn an_update_that_adds_tests_to_passed_steps_takes_no_step_away() {
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "my-raft"], &[]).1);
    let tree = place.path().join("my-raft");
    let tests_of = |lab: &str| {
        let steps =
            lab_core::course::steps::LabSteps::read(&tree, lab.parse().unwrap()).unwrap().unwrap().steps;
        Vec::from_iter(steps.into_iter().map(|step| step.tests))
    };
    // Imitate an older release, which lacks one test of each lab, and has passed all others of 2A.
    for lab in ["2a", "2b"] {
        let (file, added) = (format!("raft/steps/{lab}.toml"), tests_of(lab).concat().pop().unwrap());
        let older = fs::read_to_string(tree.join(&file)).unwrap().replace(&added, "removed");
        imitate_older_release(&tree, &[&file]);
        put(&tree, &file, &older);
    }
    let passed = tests_of("2A")
        .concat()
        .into_iter()
        .map(|test| format!(r#""{test}":{{"sources":1,"passed":20,"failure":null}}"#));
    put(&tree, "target/lab-reports/progress.json", &format!("{{{}}}", Vec::from_iter(passed).join(",")));
    assert!(lab(&tree, &["update", "--yes"], &[]).1);
    let steps = tests_of("2A").len();
    let count = format!("2A  {steps} of {steps} steps, not checked since the update");
    assert_says(&lab(&tree, &["status"], &[]).0, &[&count, "2B  0 of ", "Next is 2B.1"]);
}

#[test]
fn own_tests_outlast_an_update_and_its_undo() {
    const OWN: [&str; 2] = ["raft/tests/own_tests.rs", "kvraft/tests/own_tests.rs"];
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "my-raft"], &[]).1);
    let tree = place.path().join("my-raft");
    let text = |name: &str| fs::read_to_string(tree.join(name)).ok();
    // An earlier release had no such files.
    OWN.iter().for_each(|name| fs::remove_file(tree.join(name)).unwrap());
    assert!(lab(&tree, &["update", "--yes"], &[]).1);
    assert!(OWN.iter().all(|name| text(name).is_some()));
    put(&tree, OWN[0], "mine");
    assert_says(&lab(&tree, &["update", "--yes"], &[]).0, &["of the labs already"]);
    assert!(lab(&tree, &["update", "--undo", "--yes"], &[]).1);
    assert_eq!(OWN.map(text), [Some("mine".to_owned()), None]);
}

#[test]
fn an_update_brings_the_player_of_a_service_and_keeps_its_saved_scenarios() {
    const PLAYER: [&str; 3] =
        ["kvraft/tests/play.rs", "kvraft/tests/config/play.rs", "harness/service-testbed/src/play/player.rs"];
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "my-raft"], &[]).1);
    let tree = place.path().join("my-raft");
    // An earlier release had no such files.
    PLAYER.iter().for_each(|name| fs::remove_file(tree.join(name)).unwrap());
    put(&tree, "kvraft/scenarios/mine.txt", "lab 3A\n");
    assert!(lab(&tree, &["update", "--yes"], &[]).1);
    assert!(PLAYER.iter().all(|name| tree.join(name).is_file()));
    assert_eq!(fs::read_to_string(tree.join("kvraft/scenarios/mine.txt")).unwrap(), "lab 3A\n");
}

#[test]
fn command_tree_and_update_name_the_release() {
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "my-raft"], &[]).1);
    let tree = place.path().join("my-raft");
    let file = tree.join("VERSION");
    let ours = format!("release {}", fs::read_to_string(&file).unwrap().trim());
    assert_says(&git(&tree, &["log"]), &[&ours]);
    let says = |arguments: &[&str], text: &str| assert_says(&lab(&tree, arguments, &[]).0, &[text]);
    says(&["--version"], &ours);
    imitate_older_release(&tree, &["VERSION"]);
    fs::write(&file, "\u{feff}2001.1\r\n").unwrap();
    says(&["update"], &format!("from release 2001.1 to {ours}."));
    fs::remove_file(&file).unwrap();
    says(&["update", "--yes"], &format!("from an unnamed release to {ours}."));
    says(&["update", "--undo"], &format!("from {ours} to an unnamed release."));
}

#[test]
fn outside_a_tree_the_error_says_how_to_create_one() {
    let place = tempfile::tempdir().unwrap();
    let error = "is not in a project of the labs: change into yours, or make one: cargo lab new my-raft";
    for command in ["update", "run 2A"] {
        assert_says(&output(place.path(), command, 2), &[error]);
    }
}

#[test]
fn a_tree_changes_its_course_and_loses_no_work() {
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "old"], &[]).1);
    assert!(lab(place.path(), &["new", "new", "--course", "2026"], &[]).1);
    let [tree, present] = ["old", "new"].map(|name| place.path().join(name));
    let mine = ["raft/src/raft.rs", "kvraft/src/server.rs"];
    mine.iter().for_each(|name| fs::write(tree.join(name), "my solution").unwrap());
    let before = contents(&tree);

    let (said, _) = lab(&tree, &["update", "--course", "2026", "--yes"], &[]);
    assert_says(&said, &["The new course does not use kvraft/src. "]);
    assert_eq!(mine.map(|name| fs::read_to_string(tree.join(name)).unwrap()), ["my solution"; 2]);
    let mut others = [contents(&tree), contents(&present)];
    others
        .iter_mut()
        .for_each(|it| it.retain(|(name, _)| name != mine[0] && !name.starts_with("kvraft/src/")));
    assert!(others[0] == others[1] && !tree.join("shardkv").exists() && !present.join("kvraft").exists());
    assert_says(&lab(&tree, &["update"], &[]).0, &["has release ", " already"]);

    let (said, _) = lab(&tree, &["status"], &[]);
    assert!(said.contains("\n2B (MIT's 3B) ") && !said.contains("\n3A"), "{said}");

    let (said, done) = lab(&tree, &["update", "--course", "2023", "--yes"], &[]);
    assert!(done && contents(&tree) == before, "{said}");
}

#[test]
fn an_update_keeps_tokio() {
    let place = tempfile::tempdir().unwrap();
    assert!(lab(place.path(), &["new", "tree"], &[]).1);
    let tree = place.path().join("tree");
    let cargo = |args: &[&str]| {
        let output = Command::new(env!("CARGO")).args(args).current_dir(&tree).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    let has_tokio = || cargo(&["tree", "--locked", "-p", "raft"]).contains("tokio-macros");
    assert!(!has_tokio());
    cargo(&["add", "-p", "raft", "tokio"]);
    // An earlier cargo updates the lock file only now.
    cargo(&["tree", "-p", "raft"]);
    assert_says(&lab(&tree, &["update", "--yes"], &[]).0, &["of the labs already"]);
    let (said, done) = lab(&tree, &["update", "--yes", "--course", "2026"], &[]);
    assert!(done && !said.contains("You have edited"), "{said}");
    assert!(has_tokio());
}
