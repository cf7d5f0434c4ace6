//! Types at the prompt of `cargo lab play`.

use std::fs::File;

use crate::{assert_says, command, tree};
use lab_core::stand_in::{put, suite};

#[test]
fn the_address_and_the_way_out_follow_a_long_report() {
    let place =
        tree(r#"pub fn behave(_: &str, _: u64) -> (u64, String) { (1, "it is wrong\n".repeat(30)) }"#);
    let root = place.path();
    put(root, "raft/tests/suite.rs", &suite("raft", &["lab::a_2A", suite_protocol::play::TEST]));
    put(root, "raft/tests/play.rs", "");
    put(root, "typed", "q\nhelp\n");
    let typed = File::open(root.join("typed")).unwrap();
    let ended = command(root, &["play", "--no-browser"]).stdin(typed).output().unwrap();
    assert!(ended.status.success(), "{ended:?}");
    let said = String::from_utf8(ended.stdout).unwrap();
    let (_, end) = said.rsplit_once("it is wrong").unwrap();
    assert_says(end, &["Play in a browser: http", "Or type moves here", "`help`", "`q`"]);
    assert_eq!(end.matches("\n> ").count(), 1, "`q` quits: {end}");
}
