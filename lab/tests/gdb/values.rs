//! Tests how the scripts read values and list their changes, on `tiny_run.rs`. It compiles in a second.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde_json::json;

use crate::{repository, run};

/// A directory like the one that `cargo lab debug` gives to gdb.
static SESSION: LazyLock<PathBuf> = LazyLock::new(|| {
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join("tiny run");
    fs::create_dir_all(root.join("tiny/src")).unwrap();
    let write = |name: &str, text: &str| fs::write(root.join(name), text).unwrap();
    let rustc = |arguments: &[&str]| {
        let (said, code) = run(&root, Command::new("rustc").args(arguments), "");
        assert_eq!(code, Some(0), "{said}");
        said
    };
    write("tiny/src/tiny.rs", include_str!("tiny_run.rs"));
    rustc(&["-g", "-Csymbol-mangling-version=v0", "--edition=2021", "-o", "suite", "tiny/src/tiny.rs"]);
    let scripts = fs::read_dir(repository().join("lab/src/commands/debug/scripts")).unwrap();
    for script in scripts.map(Result::unwrap).filter(|it| it.path().is_file()) {
        fs::copy(script.path(), root.join(script.file_name())).unwrap();
    }
    let settings = json!({
        "root": root, "sources": ["tiny/src"], "job": "interactive", "at": null, "server": null,
        "printers": format!("{}/lib/rustlib/etc", rustc(&["--print", "sysroot"]).trim_end()),
    });
    write("session.json", &settings.to_string());
    write("start", "exec \"$1\"\n");
    let event = format!("{}\n", json!({"t": 0, "trace": 0, "text": "a mark", "server": 0, "own": true}));
    write("stops.ndjson", &format!("{}\n{}", json!({"servers": [0], "starred": [5]}), event.repeat(6)));
    root
});

/// The output of each command at the last mark.
fn answers<const N: usize>(commands: [&str; N]) -> [String; N] {
    let mut gdb = Command::new("gdb");
    // Containers have no locale, and gdb then could print nothing but ASCII.
    gdb.args(["-nx", "-quiet", "-x", "lab_commands.py"]).env("LC_ALL", "C");
    let (said, _) = run(&SESSION, &mut gdb, &(commands.join("\n") + "\n"));
    assert!(!said.contains("Traceback") && !said.contains("Python Exception"), "{said}");
    let answers: Vec<String> = said.split("(gdb) ").skip(1).take(N).map(str::to_owned).collect();
    answers.try_into().expect(&said)
}

/// Checks that the text has these parts, in this order and with these very numbers.
#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        let Some((_, after)) = rest.split_once(part) else { panic!("{part:?} is missing in:\n{text}") };
        rest = after;
    }
}

/// An `Arc<[u8]>` was read in steps of its header, and Rust 1.96 put another wrapper into atomics.
#[test]
fn a_value_is_right_or_said_to_be_unreadable() {
    let [shown] = answers(["vars"]);
    assert_has(
        &shown,
        &[
            "bytes = b\"abc\"",
            "words = [1, 2, 3]",
            r#"texts = ("né", "b", "c")"#,
            r#"lists = (["d"], [4, 5])"#,
            "atomics = (-7, true, 1)",
            "collections = ({1, 2}, [3], [(), ()])",
            "locked = <cannot be read>",
            "object = <cannot be read>",
            "sender = Sender { .. }",
            "shadowed = ",
        ],
    );
    // Some versions of gdb cannot read the inner variable. The outer one was then shown in its place.
    assert!(!shown.contains("shadowed = 1"), "{shown}");
}

/// The list once compared only texts, and trusted its watchpoints to see every change.
#[test]
fn only_a_value_that_was_watched_whole_has_not_changed() {
    let cases: [(&str, &[&str]); 9] = [
        ("writes constant", &["It has not changed"]),
        ("writes count", &["It has changed 2 times", "0 -> 1", "count.store(", "1 -> 2", "count.fetch_add("]),
        ("writes timeout", &["It has changed once", "1s -> 1s (the difference", "state.timeout +="]),
        ("writes name", &["at least once", "(the difference", "state.name = format!"]),
        ("writes numbers", &["at least once", "[1] -> [2]", "the line is unknown"]),
        ("writes restored", &["No change was seen", "changes may be missing"]),
        ("writes maybe[0]", &["It has changed once", "1 -> 7", "state.maybe = Some"]),
        ("writes sorted[5]", &["It has changed once", "(absent) -> 50", "insert(5, 50)"]),
        ("writes sender", &["cannot read `sender`"]),
    ];
    for (answer, (_, parts)) in answers(cases.map(|(command, _)| command)).iter().zip(cases) {
        assert_has(answer, parts);
    }
}

/// Reading a map in the middle of an insert ended in a traceback.
#[test]
fn an_item_of_a_map_is_followed_when_it_is_added_replaced_and_moved() {
    let [shown] = answers(["writes live[0]"]);
    let (old, new) = ("{\"k\": 1} }", "{\"k\": 2} }");
    assert_has(
        &shown,
        &["at least 3 times", "(absent) -> ", old, "// first", "unknown", new, old, "// again"],
    );
    assert!(!shown.contains("insert(shard"), "{shown}");
}

/// `hand_over` was not found if its crate had full debug information, as it has here.
#[test]
fn functions_are_known_by_each_of_their_names() {
    let [found, calls] = answers([
        "python import symbols; [gdb.Breakpoint(it) for it in symbols.locations('hand_over', 'labrpc')]",
        "python import travel; print([travel.is_call(f'call <{it}>') for it in ('drop_glue', 'save')])",
    ]);
    assert_has(&found, &["Breakpoint 1 at", "tiny.rs"]);
    assert_has(&calls, &["[False, True]"]);
}

#[test]
fn a_mistake_in_the_scripts_is_one_sentence() {
    let [_, shown] = answers(["python import stacks; stacks.SEARCHED = None", "vars"]);
    assert_has(&shown, &["The debugger has failed, which says nothing about your code: TypeError"]);
}
