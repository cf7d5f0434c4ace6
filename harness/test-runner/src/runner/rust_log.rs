//! Points users of `RUST_LOG` to `LAB_LOG`. The tests do not obey `RUST_LOG`, because many people have set it
//! for other programs.

use std::env;
use std::io::{self, Write as _};
use std::sync::Once;

use test_cluster::logger;

/// Prints a note if the user seems to expect log lines from `RUST_LOG`: once, before the first run begins.
pub(super) fn note_if_set() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let Ok(value) = env::var("RUST_LOG") else { return };
        if env::var_os(logger::VARIABLE).is_none() && expects_lines(&value, &Vec::from_iter(env::args())) {
            let note = "\nnote: the tests ignore RUST_LOG; for log lines, set LAB_LOG=debug and add `-- --nocapture`\n";
            // `eprintln` is not shown for a test that passes.
            let _ = io::stderr().write_all(note.as_bytes());
        }
    });
}

/// Whether this value of `RUST_LOG` was probably set for this command, and not in the shell's profile.
fn expects_lines(value: &str, arguments: &[String]) -> bool {
    let has = |option: &str| arguments.iter().any(|word| word == option);
    let is_for_us = value.contains("raft") || ["debug", "trace"].contains(&value);
    let wants_output = !value.is_empty() && (has("--nocapture") || has("--no-capture"));
    // `cargo lab`, nextest and the grader start each test by its full name, and would repeat the note.
    !has("--exact") && (is_for_us || wants_output)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_for_other_programs_gets_no_note() {
        for (value, line, expected) in [
            ("raft=info", "2A", true),
            ("debug", "2A", true),
            ("info", "2A --nocapture", true),
            ("info", "2A", false),
            ("warn,hyper=debug", "2A", false),
            ("", "2A --nocapture", false),
            ("raft=debug", "--exact lab_2b::rejoin_2B --nocapture", false),
        ] {
            let arguments = Vec::from_iter(line.split(' ').map(String::from));
            assert_eq!(expects_lines(value, &arguments), expected, "RUST_LOG={value} {line}");
        }
    }
}
