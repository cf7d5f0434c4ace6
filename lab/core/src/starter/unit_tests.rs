//! Removes the unit tests of the course's own crates from a tree. They are for those who change these crates,
//! and need files that the tree leaves out.
//!
//! The sources are formatted by rustfmt, so an item of a file begins and ends in the first column.

use super::allow_list::COMMAND;
use super::files::{Files, StarterError};
use super::{manifests, student_files};

/// Removes the unit tests from the sources, and tells Cargo not to look for any.
pub(super) fn leave_out(tree: &mut Files) -> Result<(), StarterError> {
    let is_source = |name: &str| is_of_harness(name) && name.ends_with(".rs") && name.contains("/src/");
    for (_, contents) in tree.iter_mut().filter(|(name, _)| is_source(name)) {
        if let Ok(text) = std::str::from_utf8(contents) {
            *contents = without_test_modules(text).into_bytes().into();
        }
    }
    for package in manifests::packages(tree) {
        let library = format!("{package}src/lib.rs");
        if tree.contains_key(&library) && is_of_harness(&library) {
            manifests::edit(tree, &format!("{package}Cargo.toml"), |it, _| {
                manifests::turn_off_unit_tests(it)
            })?;
        }
    }
    Ok(())
}

fn is_of_harness(name: &str) -> bool {
    !student_files::is_student_file(name) && !name.starts_with(COMMAND)
}

/// Removes the modules that are marked `#[cfg(test)]`: the declarations, and the modules that end the file.
fn without_test_modules(source: &str) -> String {
    let lines: Vec<&str> = source.split_inclusive('\n').collect();
    let mut kept: Vec<&str> = Vec::new();
    let mut next = 0;
    while next < lines.len() {
        let Some(length) = test_module(&lines[next..]) else {
            kept.push(lines[next]);
            next += 1;
            continue;
        };
        next += length;
        while kept.last().is_some_and(|line| is_attached(line)) {
            kept.pop();
        }
        let is_gap = |line: Option<&&str>| line.is_none_or(|line| is_empty(line));
        // Leave no empty line beside another one or at either end of the file.
        if is_gap(kept.last()) && is_gap(lines.get(next)) && kept.pop().is_none() {
            next += 1;
        }
    }
    kept.concat()
}

/// The number of lines of the test module with which these lines begin, if they do.
fn test_module(lines: &[&str]) -> Option<usize> {
    if lines[0].trim_end() != "#[cfg(test)]" {
        return None;
    }
    let head = lines.iter().position(|line| !is_attached(line))?;
    let mut words = lines[head].split(' ').skip_while(|word| word.starts_with("pub"));
    if words.next() != Some("mod") {
        return None;
    }
    if lines[head].trim_end().ends_with(';') {
        return Some(head + 1);
    }
    // A brace in the first column may also be a part of a string. It is not if the file ends there, or another
    // test module follows.
    let end = lines.iter().position(|line| line.trim_end() == "}")? + 1;
    let next =
        lines[end..].iter().position(|line| line.starts_with("#[") || !is_attached(line) && !is_empty(line));
    next.is_none_or(|next| test_module(&lines[end + next..]).is_some()).then_some(end)
}

fn is_empty(line: &str) -> bool {
    line.trim().is_empty()
}

/// Whether a line is an attribute or a comment that belongs to the item below it.
fn is_attached(line: &str) -> bool {
    line.starts_with("#[") || line.starts_with("//") && !line.starts_with("//!")
}

#[cfg(test)]
mod tests {
    use super::*;

    const TESTS: &str = "#[cfg(test)]\nmod tests {\n    fn f() {}\n}\n";

    #[test]
    fn test_modules_at_the_end_of_a_file_are_removed() {
        for tests in [TESTS.to_owned(), format!("{TESTS}\n/// More.\n{}", TESTS.replace("tests", "more"))] {
            assert_eq!(without_test_modules(&format!("fn a() {{}}\n\n{tests}")), "fn a() {}\n");
        }
    }

    /// `cargo fmt` failed in the students' tree, because it follows `#[path]` whatever the `cfg` is.
    #[test]
    fn declarations_of_test_modules_are_removed() {
        let script =
            "/// Histories.\n#[cfg(test)]\n#[path = \"../tests/script.rs\"]\npub(crate) mod script;\n";
        for (before, after, left) in [
            ("mod a;\n", "mod z;\n", "mod a;\nmod z;\n"),
            ("//! A crate.\n\n", "\nuse a;\n", "//! A crate.\n\nuse a;\n"),
            ("mod a;\n\n", "", "mod a;\n"),
            ("", "\nuse a;\n", "use a;\n"),
        ] {
            assert_eq!(without_test_modules(&format!("{before}{script}{after}")), left);
        }
    }

    #[test]
    fn other_code_stays() {
        for source in
            [&format!("{TESTS}\nfn a() {{}}\n"), "#[cfg(test)]\nfn a() {\n}\n", "#[cfg(unix)]\nmod a;\n"]
        {
            assert_eq!(without_test_modules(source), source);
        }
    }
}
