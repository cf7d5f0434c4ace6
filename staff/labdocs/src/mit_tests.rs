//! [`Twins`]: MIT's tests of a course, each with the test that ports it.

use lab_core::course::labs::Lab;
use lab_core::course::syllabus::Syllabus;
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
}
