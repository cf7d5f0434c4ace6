//! Follows the example of `docs/play.md`, in which a server of lab 3A executes a repeated append again.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::{assert_says, lab, link_tree, names, repository, run};

const TEST: &str = "lost_answers_3A";
const RIGHT: &str = "latest >= request.id.seq";
const WRONG: &str = "latest > request.id.seq";
const FILE: &str = "kvraft/src/state_machine.rs";

/// A tree with the reference solution of lab 3. Its suite has only the modules that this test needs.
fn make_tree() -> PathBuf {
    let tree = Path::new(env!("CARGO_TARGET_TMPDIR")).join("tree with a service");
    link_tree(&tree, "kvraft", &["suite.rs"]);
    for name in names(&repository().join("kvraft/src")) {
        let file = Path::new("kvraft/src").join(name);
        fs::write(tree.join(&file), fs::read(repository().join(&file)).unwrap()).unwrap();
    }
    let suite = fs::read_to_string(repository().join("kvraft/tests/suite.rs")).unwrap();
    let is_needed = |line: &&str| {
        !["lab_3", "misuse", "mixed_faults"].iter().any(|name| line.starts_with(&format!("mod {name}")))
    };
    let suite = Vec::from_iter(suite.lines().filter(is_needed)).join("\n");
    fs::write(tree.join("kvraft/tests/suite.rs"), format!("#![allow(unused)]\n{suite}\n")).unwrap();
    tree
}

fn edit(tree: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(tree.join(FILE)).unwrap();
    assert!(text.contains(old), "{FILE} lacks {old}");
    fs::write(tree.join(FILE), text.replace(old, new)).unwrap();
}

#[test]
fn a_counterexample_of_a_service_is_saved_and_fails_until_the_repair() {
    // The other tests write the same reports.
    let _turn = crate::tree();
    let tree = make_tree();
    let assert_ends = |line: &str, typed: &str, code: i32, parts: &[&str]| {
        let (said, its_code) = run(&tree, &mut lab(&Vec::from_iter(line.split(' '))), typed);
        assert_eq!(its_code, Some(code), "{line}: {said}");
        assert_says(&said, parts);
    };
    let passes_cargo_test = || {
        let mut cargo = Command::new(env!("CARGO"));
        run(&tree, cargo.args(["test", "-p", "kvraft", "--test", "suite", "own_scenarios"]), "").1 == Some(0)
    };
    let guide = fs::read_to_string(repository().join("docs/play.md")).unwrap();
    let typed = ["append A k hi and drop reply", "get B k"];
    assert!(typed.iter().all(|line| guide.contains(&format!("`{line}`"))), "docs/play.md has other moves");
    let moves = typed.join("\n") + "\nsave lost-reply\n";

    edit(&tree, RIGHT, WRONG);
    let failure = ["FAILED", "next: cargo lab play --counterexample"];
    assert_ends(&format!("run {TEST} --first-seed 1 --seeds 1"), "", 1, &failure);
    assert_ends("play --counterexample", "", 1, &["A second copy of a request in the log has no effect"]);
    assert_ends(
        "simplify --walks 150 --save twice",
        "",
        1,
        &["FAILED", "Saved as kvraft/scenarios/twice.txt"],
    );
    assert_ends("run own_scenarios", "", 1, &["FAILED  kvraft/scenarios/twice.txt: not linearizable"]);
    assert!(!passes_cargo_test());
    assert_ends(
        "play 3A --no-browser",
        &moves,
        0,
        &["the reply is lost", "\"hihi\"", "Saved as kvraft/scenarios/"],
    );
    assert_ends("run random_moves_3A --first-seed 1", "", 1, &failure);

    edit(&tree, WRONG, RIGHT);
    assert_ends("run own_scenarios", "", 0, &["ok      kvraft/scenarios/lost-reply.txt", "twice.txt"]);
    assert!(passes_cargo_test());
    assert_ends("play --counterexample", "", 0, &["passes"]);
    assert_ends("run random_moves_3A --first-seed 1", "", 0, &["random_moves_3A"]);
}
