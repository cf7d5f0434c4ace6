//! [`Twins`]: MIT's tests of a course, each with the test that ports it.

use lab::course::labs::Lab;
use lab::course::steps::Language;
use lab::course::syllabus::Syllabus;
use test_index::MitTest;

/// MIT's tests, in the order of its labs.
#[derive(Debug)]
pub struct Twins(Vec<MitTest>);

impl Twins {
    /// A course without a list has no twins.
    pub fn of(syllabus: Syllabus) -> Twins {
        Twins(test_index::mit_tests(syllabus.name()).collect())
    }

    /// The number of MIT's tests.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// The names of MIT's tests that have no twin, or one that is not among our `tests`.
    pub fn unported(&self, tests: &[String]) -> Vec<&str> {
        self.0.iter().filter(|mit| !tests.iter().any(|it| it == mit.twin)).map(|mit| mit.name).collect()
    }

    /// The number of MIT's tests that have a twin in this lab.
    pub(crate) fn in_lab(&self, lab: Lab) -> usize {
        self.0.iter().filter(|test| lab.has(test.twin)).count()
    }

    /// A table of the twins whose names do not follow from MIT's.
    pub(crate) fn table(&self, language: Language) -> String {
        let header = match language {
            Language::English => "MIT's test | our test",
            Language::Chinese => "MIT 的测试 | 我们的测试",
        };
        let row = |MitTest { name, twin, .. }: &MitTest| format!("| `Test{name}` | `{twin}` |\n");
        let renamed = self.0.iter().filter(|test| !keeps_its_name(test));
        format!("| {header} |\n|---|---|\n{}", String::from_iter(renamed.map(row)))
    }
}

/// Whether the twin has MIT's name in snake case, with our lab in place of MIT's.
fn keeps_its_name(test: &MitTest) -> bool {
    let theirs = test.name.strip_suffix(test.lab).unwrap_or(test.name);
    let (ours, _lab) = test.twin.rsplit_once('_').unwrap_or_default();
    ours.replace('_', "").eq_ignore_ascii_case(theirs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_twin_and_an_unknown_name_are_found() {
        let tests = [("Wc", "words_MR1"), ("Indexer", ""), ("Old", "gone_MR1")];
        let twins = Twins(tests.map(|(name, twin)| MitTest { lab: "1", name, twin }).into());
        assert_eq!(twins.unported(&["words_MR1".into()]), ["Indexer", "Old"]);
    }

    #[test]
    fn the_table_has_only_the_names_that_a_reader_cannot_derive() {
        let tests = [("RPCBytes3B", "rpc_bytes_2B"), ("Wc", "word_count_MR1")];
        let twins = Twins(tests.map(|(name, twin)| MitTest { lab: "3B", name, twin }).into());
        assert!(twins.table(Language::English).ends_with("|---|---|\n| `TestWc` | `word_count_MR1` |\n"));
    }
}
