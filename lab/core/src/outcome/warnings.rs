//! [`Warnings`]: the warnings of the runs of a test that passed, counted. The report of a failure shows its own.

use serde::{Deserialize, Serialize};
use suite_protocol::Warning;
pub use suite_protocol::{RelaxedCheck, WarningKind};

/// The number of different texts that are kept of each kind. Texts may differ only in a number.
const TEXTS_MAX: usize = 4;
/// The number of relaxed checks that are kept.
const RELAXED_MAX: usize = 16;
/// The maximum length of a text, in characters.
const TEXT_MAX: usize = 400;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Stored")]
pub struct Warnings {
    /// The number of runs that passed although they were skipped or did not meet the test's precondition.
    pub untested_runs: u64,
    /// Ordered by kind and text.
    pub list: Vec<CountedWarning>,
    /// The checks that were off or relaxed, in order, each with its smallest seed. They are alike for most tests, so
    /// show them once and not with each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub relaxed: Vec<(RelaxedCheck, u64)>,
}

/// [`Warnings`] in a file. Earlier releases stored a relaxed check in the list, with the text `[relaxed RULE] WHY`.
#[derive(Deserialize)]
struct Stored {
    untested_runs: u64,
    list: Vec<CountedWarning>,
    #[serde(default)]
    relaxed: Vec<(RelaxedCheck, u64)>,
}

impl From<Stored> for Warnings {
    fn from(Stored { untested_runs, list, relaxed }: Stored) -> Warnings {
        let mut warnings = Warnings { untested_runs, list: Vec::new(), relaxed };
        for warning in list {
            match warning.text.strip_prefix("[relaxed ").and_then(|rest| rest.split_once("] ")) {
                Some((rule, why)) => {
                    warnings.relax(warning.seed, &RelaxedCheck { rule: rule.into(), why: why.into() })
                }
                None => warnings.list.push(warning),
            }
        }
        warnings
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountedWarning {
    #[serde(with = "KindName")]
    pub kind: WarningKind,
    /// One line, without control characters.
    pub text: String,
    /// The number of runs with this warning.
    pub runs: u64,
    /// The smallest of their seeds.
    pub seed: u64,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "WarningKind", rename_all = "snake_case")]
enum KindName {
    Suspicious,
    NotExercised,
    Skipped,
}

/// A text as one line of limited length. The code under test may have written parts of it.
fn one_line(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(TEXT_MAX).collect()
}

impl Warnings {
    /// Adds the warnings of a run that passed.
    pub fn add(&mut self, seed: u64, warnings: &[Warning]) {
        self.untested_runs += u64::from(warnings.iter().any(|it| it.kind != WarningKind::Suspicious));
        for Warning { kind, text } in warnings {
            self.count(&CountedWarning { kind: *kind, text: one_line(text), runs: 1, seed });
        }
    }

    /// Adds a check that was relaxed in a run that passed.
    pub fn relax(&mut self, seed: u64, check: &RelaxedCheck) {
        let check = RelaxedCheck { rule: one_line(&check.rule), why: one_line(&check.why) };
        match self.relaxed.binary_search_by(|(known, _)| known.cmp(&check)) {
            Ok(at) => self.relaxed[at].1 = self.relaxed[at].1.min(seed),
            Err(at) if self.relaxed.len() < RELAXED_MAX => self.relaxed.insert(at, (check, seed)),
            Err(_) => {}
        }
    }

    /// Adds the warnings of further runs.
    pub fn merge(&mut self, other: &Warnings) {
        self.untested_runs += other.untested_runs;
        other.list.iter().for_each(|warning| self.count(warning));
        other.relaxed.iter().for_each(|(check, seed)| self.relax(*seed, check));
    }

    fn count(&mut self, new: &CountedWarning) {
        let has_room = self.list.iter().filter(|known| known.kind == new.kind).count() < TEXTS_MAX;
        match self.list.binary_search_by(|known| (known.kind, &known.text).cmp(&(new.kind, &new.text))) {
            Ok(at) => {
                let known = &mut self.list[at];
                (known.runs, known.seed) = (known.runs + new.runs, known.seed.min(new.seed));
            }
            Err(at) if has_room => self.list.insert(at, new.clone()),
            Err(_) => {}
        }
    }

    /// The relaxed checks, without their seeds.
    pub fn relaxed(&self) -> impl Iterator<Item = RelaxedCheck> + '_ {
        self.relaxed.iter().map(|(check, _)| check.clone())
    }

    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Whether all the `passed` runs have passed without testing anything that is special to their test.
    pub fn is_untested(&self, passed: u64) -> bool {
        passed > 0 && self.untested_runs >= passed
    }

    /// Whether the `passed` runs have tested nothing, because the test cannot run here.
    pub fn is_skipped(&self, passed: u64) -> bool {
        self.is_untested(passed) && self.list.iter().any(|warning| warning.kind == WarningKind::Skipped)
    }

    /// A few words to put after the result of a test with `passed` runs that passed. `None` without warnings.
    pub fn remark(&self, passed: u64) -> Option<String> {
        Some(match self.list.len() {
            0 => return None,
            _ if self.is_skipped(passed) => "skipped, so nothing was tested".to_owned(),
            _ if self.is_untested(passed) => "no run met the test's precondition".to_owned(),
            1 => "1 warning".to_owned(),
            count => format!("{count} warnings"),
        })
    }

    /// A line for each warning of a test with `passed` runs that passed.
    pub fn lines(&self, passed: u64) -> impl Iterator<Item = String> + '_ {
        self.list.iter().map(move |CountedWarning { text, runs, seed, .. }| {
            format!("{text} (in {runs} of {passed} runs, first with seed {seed})")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warning(kind: WarningKind, text: &str) -> [Warning; 1] {
        [Warning { kind, text: text.into() }]
    }

    #[test]
    fn a_test_is_untested_only_if_all_its_runs_are() {
        let mut warnings = Warnings::default();
        assert_eq!(warnings.remark(0), None);
        [9, 7]
            .into_iter()
            .for_each(|seed| warnings.add(seed, &warning(WarningKind::NotExercised, "no luck")));
        assert_eq!(warnings.remark(2).unwrap(), "no run met the test's precondition");
        warnings.add(8, &warning(WarningKind::Suspicious, "it is\n\x1bodd"));
        assert_eq!(warnings.remark(3).unwrap(), "2 warnings");
        let lines =
            ["it is  odd (in 1 of 3 runs, first with seed 8)", "no luck (in 2 of 3 runs, first with seed 7)"];
        assert_eq!(Vec::from_iter(warnings.lines(3)), lines);
        let stored = serde_json::to_string(&warnings).unwrap();
        assert!(stored.contains(r#""kind":"not_exercised""#), "{stored}");
        assert_eq!(serde_json::from_str::<Warnings>(&stored).unwrap(), warnings);
    }

    #[test]
    fn a_relaxed_check_is_no_warning_in_whichever_form_it_was_stored() {
        let check = RelaxedCheck { rule: "a".into(), why: "[it] is so".into() };
        let mut warnings = Warnings::default();
        [3, 2].into_iter().for_each(|seed| warnings.relax(seed, &check));
        assert_eq!((warnings.remark(2), &warnings.relaxed[..]), (None, &[(check, 2)][..]));
        let in_list = r#"{"untested_runs":0,"list":[
            {"kind":"suspicious","text":"[relaxed a] [it] is so","runs":2,"seed":2}]}"#;
        for stored in [in_list, &serde_json::to_string(&warnings).unwrap()] {
            assert_eq!(serde_json::from_str::<Warnings>(stored).unwrap(), warnings);
        }
    }

    #[test]
    fn many_texts_of_one_kind_hide_no_other_kind() {
        let mut warnings = Warnings::default();
        (0..1000).for_each(|seed| warnings.add(seed, &warning(WarningKind::NotExercised, &seed.to_string())));
        warnings.add(5, &warning(WarningKind::Suspicious, "it is odd"));
        assert_eq!((warnings.list.len(), warnings.untested_runs), (TEXTS_MAX + 1, 1000));
    }
}
