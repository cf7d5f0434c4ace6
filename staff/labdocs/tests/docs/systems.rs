//! Checks what the manual promises to users of macOS, Windows and GitHub.

use std::fs;

use lab_core::course::labs::Lab;
use labdocs::workspace::{files, root};

/// Outside Linux, `cargo test` runs in real time.
#[test]
fn no_guide_runs_its_lab_with_cargo_test() {
    for lab in Lab::all() {
        let guide = fs::read_to_string(root().join("docs").join(lab.guide())).unwrap();
        assert!(!guide.contains(&format!("    cargo test {lab}")), "write `cargo lab run {lab}`");
    }
}

#[test]
fn a_clone_on_windows_keeps_the_line_endings_of_linux() {
    assert!(fs::read_to_string(root().join(".gitattributes")).unwrap().contains("\n* text=auto eol=lf\n"));
}

/// GitHub skips a job that needs a skipped one.
#[test]
fn a_private_copy_runs_our_checks_only_on_request() {
    const IF_PUBLIC: &str = "if: github.event.repository.visibility == 'public'";
    const REQUESTS: [&str; 2] = ["vars.RUN_CHECKS == 'true'", "github.event_name == 'workflow_dispatch'"];
    let workflows = files(&root().join(".github/workflows"), "yml");
    for path in workflows.iter().filter(|path| !path.ends_with("site.yml")) {
        let text = fs::read_to_string(path).unwrap();
        let count = |key: &str| text.matches(&format!("\n    {key}")).count();
        let guarded: usize = REQUESTS.iter().map(|request| count(&format!("{IF_PUBLIC} || {request}"))).sum();
        assert_eq!(count("runs-on:"), guarded + count("needs:"), "{}: {IF_PUBLIC}", path.display());
    }
}

/// Without that file, the site has the unreleased labs and the staff's pages.
#[test]
fn the_site_is_not_built_without_a_course_file() {
    let workflow = fs::read_to_string(root().join(".github/workflows/site.yml")).unwrap();
    let (before_build, _) = workflow.split_once("- run: make site").unwrap();
    let (_, guarded) = before_build.split_once("- if: hashFiles('course.toml') == ''").unwrap();
    assert!(guarded.split("\n      - ").next().unwrap().ends_with("exit 1"), "{guarded}");
}

#[test]
fn git_ignores_the_private_files_of_the_staffs_guide() {
    let ignored = fs::read_to_string(root().join(".gitignore")).unwrap();
    for name in ["secret", "/submissions", "/results", "/roster.csv"] {
        assert!(ignored.lines().any(|line| line == name), "{name}");
    }
}
