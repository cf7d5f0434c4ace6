//! Finds files with tests that Cargo never compiles. Cargo itself says nothing about them.

use std::collections::HashSet;
use std::fs;

use crate::{File, OWN_TESTS, Sources, last};

/// A file with tests that is no module of its crate.
#[derive(Debug)]
pub struct UnbuiltFile<'a> {
    file: &'a File,
    /// The file's module, or one above it, that nothing declares.
    undeclared: &'a str,
}

impl UnbuiltFile<'_> {
    /// Whether a filter would select one of its tests.
    pub fn has_test(&self, filter: &str) -> bool {
        let name = last(filter);
        self.file.module.contains(name) || self.file.tests().any(|test| test.contains(name))
    }

    /// The reason and the remedy, for the crate in this directory of the project.
    pub fn message(&self, directory: &str) -> String {
        let File { module, is_of_suite, path, .. } = self.file;
        let reason = format!(
            "the tests in {directory}/{path} are not built, because no file has the line `mod {};`",
            self.undeclared
        );
        // An update would remove the line from `suite.rs`, which belongs to the course.
        if *is_of_suite && module.split("::").next() != Some(OWN_TESTS) {
            format!("{reason}. Move them into {directory}/tests/{OWN_TESTS}.rs, which updates keep")
        } else {
            reason
        }
    }
}

impl Sources {
    /// The files whose tests are certainly not compiled.
    pub fn unbuilt(&self) -> Vec<UnbuiltFile<'_>> {
        let manifest = fs::read_to_string(self.directory.join("Cargo.toml")).unwrap_or_default();
        let mut unbuilt = Vec::new();
        for is_of_suite in [false, true] {
            let files = || self.files.iter().filter(|file| file.is_of_suite == is_of_suite);
            let declared: HashSet<&str> = files().flat_map(|file| declared_modules(&file.text)).collect();
            for file in files().filter(|file| file.path.ends_with(".rs") && !file.path.contains("/.")) {
                let Some(undeclared) =
                    file.module.split_terminator("::").find(|name| !declared.contains(name))
                else {
                    continue;
                };
                // A `#[path]`, an `include!` or a target of the manifest may name the file instead.
                let name = format!("{}\"", file.path.rsplit('/').next().unwrap_or_default());
                let is_named = manifest.contains(&format!("name = \"{undeclared}\""))
                    || manifest.contains(&name)
                    || self.files.iter().any(|other| other.text.contains(&name));
                let is_found_by_cargo = if is_of_suite {
                    !manifest.contains("autotests = false")
                } else {
                    ["bin", "main"].contains(&undeclared)
                };
                if file.text.contains("#[test]") && !is_named && !is_found_by_cargo {
                    unbuilt.push(UnbuiltFile { file, undeclared });
                }
            }
        }
        unbuilt
    }
}

/// The names after `mod`, outside of comments.
fn declared_modules(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices("mod ").filter_map(|(at, keyword)| {
        let line = text[..at].rsplit('\n').next()?;
        let rest = text[at + keyword.len()..].trim_start().trim_start_matches("r#");
        rest.split(|c: char| !c.is_alphanumeric() && c != '_').next().filter(|_| !line.contains("//"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEST: &str = "#[test]\nfn mine_2B() {}\n";

    /// The messages about a crate with these files.
    fn messages(case: &str, files: &[(&str, &str)]) -> Vec<String> {
        let directory = std::env::temp_dir().join(format!("unbuilt-{case}-{}", std::process::id()));
        for (name, text) in [("Cargo.toml", "autotests = false\n")].iter().chain(files) {
            fs::create_dir_all(directory.join(name).parent().unwrap()).unwrap();
            fs::write(directory.join(name), text).unwrap();
        }
        let messages = Sources::read(&directory).unbuilt().iter().map(|file| file.message("raft")).collect();
        fs::remove_dir_all(directory).unwrap();
        messages
    }

    #[test]
    fn a_file_with_tests_needs_a_declaration_on_its_own_side() {
        let files = [
            ("src/lib.rs", "pub mod log;\n"),
            ("src/more/deep.rs", TEST),
            ("src/more/mod.rs", "mod deep;\n"),
            ("tests/suite.rs", "// mod log;\nmod own_tests;\n"),
            ("tests/log.rs", TEST),
            ("tests/own_tests/votes.rs", TEST),
        ];
        assert_eq!(
            messages("undeclared", &files),
            [
                "the tests in raft/src/more/deep.rs are not built, because no file has the line `mod more;`",
                "the tests in raft/tests/log.rs are not built, because no file has the line `mod log;`. Move them \
                 into raft/tests/own_tests.rs, which updates keep",
                "the tests in raft/tests/own_tests/votes.rs are not built, because no file has the line `mod votes;`",
            ]
        );
    }

    #[test]
    fn a_file_that_is_built_in_any_way_or_has_no_test_gets_no_message() {
        let files = [
            ("Cargo.toml", "autotests = false\n[[test]]\nname = \"target\"\n"),
            ("src/lib.rs", "#[cfg(test)] pub(crate) mod declared;\n#[path = \"by_path.rs\"]\nmod other;\n"),
            ("src/declared.rs", TEST),
            ("src/by_path.rs", TEST),
            ("src/main.rs", TEST),
            ("src/draft.rs", "fn old() {}\n"),
            ("tests/._copy.rs", TEST),
            ("tests/target.rs", TEST),
        ];
        assert_eq!(messages("built", &files), [""; 0]);
        assert_eq!(messages("found", &[("Cargo.toml", ""), ("tests/mine.rs", TEST)]), [""; 0]);
    }
}
