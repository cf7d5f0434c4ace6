//! Compares the output of commands with the output that the pages show or promise.

use std::fs;

use lab_core::course::labs::Lab;
use labdocs::markdown::{Page, blocks};
use labdocs::masked;
use labdocs::workspace::lab_tests;

use crate::plan::Ending;
use crate::sandbox::Sandbox;

/// Checks what a page says. The error describes the difference.
type Check = fn(&Sandbox) -> Result<(), String>;

/// Claims about commands that the pages do not give: the page, the claim, and its check.
pub(crate) const CLAIMS: [(&str, &str, Check); 3] = [
    ("docs/troubleshooting.md", "the messages for misspelt names", misspelt),
    ("docs/seeds.md", "the failure that the page shows", mistake),
    ("docs/staff/policy.md", "the hidden test in Rust", hidden_test),
];

/// Checks the output of a command that succeeded with the solution.
pub(crate) fn as_promised(command: &str, output: &str) -> Result<(), String> {
    let filter = command.strip_prefix("cargo test ").or(command.strip_prefix("cargo lab run "));
    if let Some(lab) = Lab::all().find(|lab| filter == Some(&lab.to_string())) {
        let (counted, passed) = (lab_tests().iter().filter(|test| lab.has(test)).count(), passed(output));
        if counted != passed {
            return Err(format!(
                "the pages count {counted} tests of lab {lab}, but {passed} passed:\n{output}"
            ));
        }
    }
    let promised: &[&str] = match command {
        "cargo lab doctor" => &["All that the labs need is there."],
        "cargo lab replay rejoin_2B 2" => &["rejoin_2B", ".timeline.html"],
        _ => &[],
    };
    let missing = promised.iter().find(|text| !output.contains(**text));
    missing.map_or(Ok(()), |text| Err(format!("its output lacks {text:?}:\n{output}")))
}

/// Each `text` block of a walkthrough must be in the output of its commands, as whole lines. A line `..` stands for
/// any number of lines, and `..` at the end of a line for the rest of it.
pub(crate) fn in_transcript(page: &str, transcript: &str) -> Result<(), String> {
    let printed = Vec::from_iter(transcript.lines().map(str::trim_end));
    let fits = |(line, shown): (&&str, &&str)| {
        shown.strip_suffix(" ..").map_or(line == shown, |beginning| line.starts_with(beginning))
    };
    for block in blocks(page, "text") {
        let shown = Vec::from_iter(block.lines());
        let mut rest = &printed[..];
        for part in shown.split(|line| line.trim() == "..").filter(|part| !part.is_empty()) {
            let Some(at) = rest.windows(part.len()).position(|lines| lines.iter().zip(part).all(fits)) else {
                return Err(format!("the page shows:\n{block}but its commands print:\n{transcript}"));
            };
            rest = &rest[at + part.len()..];
        }
    }
    Ok(())
}

/// The number of passed tests according to the summaries of `cargo test`, or the lines of `cargo lab run`.
fn passed(output: &str) -> usize {
    let summaries =
        output.lines().filter_map(|line| line.strip_prefix("test result: ok. ")?.split_once(" passed"));
    let lines = output.lines().filter(|line| line.starts_with("ok      ") || line.starts_with("untried "));
    summaries.filter_map(|(count, _)| count.parse::<usize>().ok()).sum::<usize>() + lines.count()
}

/// The commands must not change any file of the repository.
pub(crate) fn unchanged(sandbox: &Sandbox) -> Result<(), String> {
    let changed = sandbox.run("git status --porcelain --untracked-files=no")?;
    if changed.is_empty() { Ok(()) } else { Err(format!("files were changed:\n{changed}")) }
}

/// `cargo test` must fail for a number that no lab has and for a name that no test has, and warn about a
/// misspelt variable.
fn misspelt(sandbox: &Sandbox) -> Result<(), String> {
    for (command, message) in [
        ("cargo test 8", "error: there is no lab `8`"),
        ("cargo test no_such", "error: no test matches `no_such`"),
    ] {
        sandbox.expect(&sandbox.clone, command, Ending::Fails(message))?;
    }
    let output = sandbox.run("LAB_SEDE=1 cargo test initial_election")?;
    let warns = output.contains("warning: LAB_SEDE is set, but nothing reads it");
    if warns { Ok(()) } else { Err(format!("there is no warning about LAB_SEDE:\n{output}")) }
}

/// The page on seeds shows the failure of a commit index that runs ahead. With that bug in the solution,
/// `cargo lab stress` must print the same text. Only the numbers may differ, because they depend on the
/// build.
fn mistake(sandbox: &Sandbox) -> Result<(), String> {
    let page = fs::read_to_string(sandbox.clone.join("docs/seeds.md")).map_err(|error| error.to_string())?;
    let (_, rest) = page.split_once("```text\nFAILED  ").ok_or("the page shows no failure")?;
    let (shown, _) = rest.split_once("```").ok_or("a block has no end")?;
    sandbox.run("cargo lab mutants --print 24-commit-to-own-last-index >bug.patch && git apply bug.patch")?;
    let stress = "cargo lab stress rejoin_2B --seeds 64 --fresh";
    let output = sandbox.expect(&sandbox.clone, stress, Ending::Fails("FAILED"))?;
    let is_same = masked(&output).contains(masked(&format!("FAILED  {shown}")).trim_end());
    if is_same { Ok(()) } else { Err(format!("with mutant 24, `{stress}` prints:\n{output}")) }
}

/// The page on policies shows a hidden test in Rust, and the command that makes its directory. The grader must find
/// that test, and the solution must pass it.
fn hidden_test(sandbox: &Sandbox) -> Result<(), String> {
    const POLICY: &str = "labs = ['2A']\nonly = ['seven_servers_2A']\nhidden = 'hidden'\nseeds.derived = 0\n";
    let path = sandbox.clone.join("docs/staff/policy.md");
    let page = fs::read_to_string(&path).map_err(|error| error.to_string())?;
    let (_, section) =
        page.split_once("\n## Hidden tests\n").ok_or("the page has no section on hidden tests")?;
    let test = *blocks(section, "rust").first().ok_or("the page shows no test")?;
    sandbox.run(&Page::parse(&path, section).script().join(" && "))?;
    for (name, text) in [("course/hidden/raft/tests/hidden.rs", test), ("course/policy.toml", POLICY)] {
        fs::write(sandbox.clone.join(name), text).map_err(|error| format!("{name}: {error}"))?;
    }
    sandbox.run("cargo lab policy check course/policy.toml").map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_that_passed_are_added_up() {
        let output =
            "test result: ok. 0 passed; 0 failed\nx\ntest result: ok. 3 passed; 0 failed; 1 ignored\n";
        assert_eq!(passed(output), 3);
        assert_eq!(passed("ok      a_2A\nFAILED  b_2A\nuntried c_2A\n"), 2);
        assert!(as_promised("cargo test 2A", output).is_err());
        assert!(as_promised("cargo lab doctor", "lacking").is_err());
        assert_eq!(as_promised("cargo lab doctor", "x\nAll that the labs need is there.\n"), Ok(()));
    }

    #[test]
    fn shown_output_must_be_printed_in_whole_lines_and_in_order() {
        let is_printed = |block: &str| {
            in_transcript(&format!("```text\n{block}\n```\n"), "amy,30\r\nbob,0\ncai,26\n").is_ok()
        };
        for block in ["amy,30\nbob,0", "amy,30\n..\ncai,26", "..\ncai,26\n..", "amy, ..\nbob,0"] {
            assert!(is_printed(block), "{block}");
        }
        for block in ["amy,3", "amy,29", "amy,2 ..", "amy,30\ncai,26", "cai,26\n..\namy,30"] {
            assert!(!is_printed(block), "{block}");
        }
    }

    #[test]
    fn numbers_are_masked_and_words_are_not() {
        assert_eq!(masked("35 of 64 seeds: server 1"), "# of # seeds: server #");
        assert_ne!(masked("index 3"), masked("term 3"));
    }
}
