//! Test fixtures: small workspaces with a fake suite and a fake solution, for the tests of this crate and the grader.

use std::fs;
use std::path::Path;

const SUITE: &str = include_str!("suite.rs");

/// The part of a manifest that makes a small workspace compile and link faster.
pub const QUICK_PROFILE: &str = "[profile.dev]\ndebug = false\ncodegen-units = 1\n";

/// Code that passes every seed of every test.
pub const GOOD: &str = "pub fn behave(_test: &str, _seed: u64) -> (u64, &'static str) { (0, \"\") }\n";

/// Code that passes every seed. `a_2A` warns with every second seed, and no run of `b_2B` reaches its situation.
pub const WARNS: &str = r#"pub fn behave(test: &str, seed: u64) -> (u64, &'static str) {
    (0, if test.ends_with("b_2B") { "warns 1 no luck" } else if seed % 2 == 0 { "warns 0 it is odd" } else { "" })
}
"#;

/// Code that passes every test except those of the optional lab.
pub const LACKS_2E: &str = r#"pub fn behave(test: &str, _: u64) -> (u64, &'static str) {
    if test.ends_with("_2E") { (1, "not yet implemented: 2E") } else { (0, "") }
}
"#;

/// Code that breaks `terms-never-go-back` in every run. It also breaks `commit-rule` in `b_2B`, and loses a command in
/// `c_3A` with seeds above 4.
pub const SLIPS: &str = r#"pub fn behave(test: &str, seed: u64) -> (u64, &'static str) {
    match test.rsplit("::").next() {
        Some("b_2B") => (0, "slips terms-never-go-back,commit-rule"),
        Some("c_3A") if seed > 4 => (1, "slips terms-never-go-back\na command is lost\nrule leader-completeness"),
        _ => (0, "slips terms-never-go-back"),
    }
}
"#;

/// The source of a suite for a package, with these tests.
pub fn suite(package: &str, tests: &[&str]) -> String {
    // The command reads test names from these functions before it builds anything.
    let functions = tests.iter().map(|test| test.rsplit("::").next().unwrap());
    let functions = functions.map(|name| format!("#[allow(dead_code, non_snake_case)]\nfn {name}() {{}}\n"));
    SUITE.replace("TESTS", &format!("{tests:?}")).replace("PACKAGE", package) + &functions.collect::<String>()
}

/// Adds the optional lab 2E to a workspace that has `raft`. Its one test is `e_2E`.
pub fn put_optional_lab(root: &Path) {
    let manifest = "[package]\nname = \"membership\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\
                    [dev-dependencies]\nraft.path = \"../raft\"\n[[test]]\nname = \"suite\"\nharness = false\n";
    put(root, "membership/Cargo.toml", manifest);
    put(root, "membership/tests/suite.rs", &suite("raft", &["lab::e_2E"]));
    let text = |name: &str| fs::read_to_string(root.join(name)).unwrap();
    put(root, "Cargo.toml", &text("Cargo.toml").replace("members = [", "members = [\"membership\", "));
    if root.join("Cargo.lock").exists() {
        let raft = "[[package]]\nname = \"raft\"";
        let entry =
            "[[package]]\nname = \"membership\"\nversion = \"0.1.0\"\ndependencies = [\n \"raft\",\n]\n\n";
        put(root, "Cargo.lock", &text("Cargo.lock").replace(raft, &format!("{entry}{raft}")));
    }
}

/// Writes a file under `root`.
pub fn put(root: &Path, name: &str, text: &str) {
    let path = root.join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}
