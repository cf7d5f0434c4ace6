//! Checks that the tests which a policy names exist. This reads the suites' sources, and builds nothing.

use std::collections::BTreeSet;
use std::path::Path;

use suite_protocol::rules::{self, Rule};
use test_index::Sources;

use super::policy::Policy;
use crate::course::labs::{Lab, Package};
use crate::course::staff_file;

impl Policy {
    /// Returns an error if the policy names a test that is neither in the tree at `root` nor hidden. Skips
    /// the labs that the tree lacks, because they may not be released yet.
    pub fn check_names(&self, root: &Path) -> Result<(), String> {
        let mut named = self.named_tests();
        named.retain(|name| Lab::of_test(name).is_none_or(|lab| lab.package().is_in(root)));
        // Without the hidden tests, any name may be one of them.
        if named.is_empty() || self.hidden.as_ref().is_some_and(|hidden| !hidden.is_dir()) {
            return Ok(());
        }
        let crates = crates(root, self.hidden.as_deref());
        let tests = || crates.iter().flat_map(Sources::tests).filter(|test| Lab::of_test(test).is_some());
        named.retain(|name| !may_define(&crates, name));
        let unknown: Vec<String> = named.iter().map(|name| with_suggestion(name, tests())).collect();
        if unknown.is_empty() {
            Ok(())
        } else {
            Err(format!("there is no such test: {}", unknown.join(", ")))
        }
    }

    /// The named tests that only the hidden files have, and not the course at `root`. Without a course, all
    /// that the hidden files have.
    pub fn named_hidden_tests(&self, root: Option<&Path>) -> BTreeSet<&str> {
        let hidden = Vec::from_iter(self.hidden.iter().flat_map(|tree| crates_in(tree)));
        let public = root.map_or_else(Vec::new, |root| crates(root, None));
        let mut named = self.named_tests();
        named.retain(|name| may_define(&hidden, name) && !may_define(&public, name));
        named
    }
}

/// The rule with this name. Returns an error with a suggestion if there is none.
pub(super) fn known_rule(name: &str) -> Result<&'static Rule, String> {
    rules::named(name).ok_or_else(|| {
        let known = rules::RULES.into_iter().chain(rules::CHECKED).map(|rule| rule.id);
        format!("there is no such rule: {}", with_suggestion(name, known))
    })
}

/// The labs' crates in the tree at `root`, in its staff's folder, and in `hidden`.
fn crates(root: &Path, hidden: Option<&Path>) -> Vec<Sources> {
    [root].into_iter().chain(staff_file::folder(root).as_deref()).chain(hidden).flat_map(crates_in).collect()
}

fn crates_in(tree: &Path) -> impl Iterator<Item = Sources> {
    Package::all().map(|package| Sources::read(&tree.join(package.directory())))
}

/// Whether the crates seem to have this test. A course's own macro may define it: `long_test!(long_2B, 100)`.
fn may_define(crates: &[Sources], name: &str) -> bool {
    let forms = ["(", "[", "{", ",", " ", "\t"].map(|before| format!("{before}{name}"));
    let has =
        |it: &Sources| it.tests().any(|test| test == name) || forms.iter().any(|form| it.mentions(form));
    Lab::of_test(name).is_some() && !name.contains("::") && crates.iter().any(has)
}

/// An unknown name, followed by the most similar of `tests`.
pub(super) fn with_suggestion<'a>(name: &str, tests: impl Iterator<Item = &'a str>) -> String {
    let nearest = tests.max_by_key(|test| (1e6 * strsim::jaro_winkler(name, test)) as u64);
    nearest.map_or(name.to_owned(), |test| format!("{name} (perhaps {test})"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::files::write_whole;

    /// Regression test: the students' copy named a hidden test that a macro defines, and their command
    /// refused it.
    #[test]
    fn a_macros_test_may_be_hidden() {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| write_whole(&place.path().join(name), text).unwrap();
        put("raft/tests/suite.rs", "long_test!(a_2B);");
        put("hidden/raft/tests/suite.rs", "long_test!(a_2B);\nlong_test!(b_2B);\nscenarios! {c_2B}");
        put("policy.toml", "only = ['a_2B', 'b_2B', 'c_2B']\nhidden = 'hidden'\nseeds.derived = 0");
        let policy = Policy::read(&place.path().join("policy.toml")).unwrap();
        assert_eq!(policy.named_hidden_tests(Some(place.path())), ["b_2B", "c_2B"].into());
    }

    #[test]
    fn a_named_test_must_be_in_the_tree_or_hidden() {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| write_whole(&place.path().join(name), text).unwrap();
        put("raft/tests/suite.rs", "fn basic_agree_2B() {}\n// fn old_2B() {}\nlong_test!(long_2B, 100);\n");
        put("hidden/raft/tests/suite.rs", "fn secret_2B() {}\nfn word_count_MR1() {}\n");
        let check = |name: &str| {
            put(
                "policy.toml",
                &format!("labs = ['2B']\nhidden = 'hidden'\nseeds.derived = 0\n[test.{name}]"),
            );
            Policy::read(&place.path().join("policy.toml")).unwrap().check_names(place.path())
        };
        for name in ["basic_agree_2B", "long_2B", "secret_2B", "not_released_3A"] {
            assert_eq!(check(name), Ok(()), "{name}");
        }
        for name in ["agree_2B", "old_2B", "basic_agree", "basic_agree_2A", "word_count_MR"] {
            assert!(check(name).unwrap_err().contains(&format!("no such test: {name} (perhaps ")), "{name}");
        }
    }
}
