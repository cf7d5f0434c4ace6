//! [`Reasons`]: why the survivors are harmless, and the comparison of these claims with the results.

use std::collections::{BTreeMap, BTreeSet};

use super::results::Fate;

pub(super) const FILE: &str = "staff/mutants/harmless.tsv";

/// The names of the mutants that have a reason, each with its line in the file.
pub(super) struct Reasons(BTreeMap<String, usize>);

impl Reasons {
    /// Each line has a mutant's name, a tab and the reason. Lines that begin with `#` are comments.
    pub(super) fn parse(text: &str) -> Result<Reasons, String> {
        let mut lines = BTreeMap::new();
        for (number, line) in (1..).zip(text.lines()) {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let Some((mutant, _)) = line.trim_end().split_once('\t') else {
                return Err(format!("{FILE}:{number}: a tab and the reason must follow the mutant's name"));
            };
            if let Some(first) = lines.insert(mutant.to_owned(), number) {
                return Err(format!("{FILE}:{number}: line {first} is about the same mutant"));
            }
        }
        Ok(Reasons(lines))
    }

    pub(super) fn has(&self, mutant: &str) -> bool {
        self.0.contains_key(mutant)
    }

    /// What is wrong, if this has become of the mutant.
    pub(super) fn complaint(&self, mutant: &str, fate: &Fate) -> Option<String> {
        match (fate, self.0.get(mutant)) {
            (Fate::Survived { .. }, Some(_)) | (Fate::Killed { .. } | Fate::Unviable, None) => None,
            (Fate::Survived { .. }, None) => Some(format!("no test and no reason: {mutant}")),
            (Fate::Undecided(_), _) => Some(format!("{mutant}: {fate}")),
            (_, Some(line)) => Some(format!("{FILE}:{line}: stale: this mutant is no survivor: {fate}")),
        }
    }

    /// A complaint for each reason whose mutant is not among `all`.
    pub(super) fn orphans(&self, all: &BTreeSet<&str>) -> Vec<String> {
        let orphans = self.0.iter().filter(|(mutant, _)| !all.contains(mutant.as_str()));
        orphans.map(|(_, line)| format!("{FILE}:{line}: stale: there is no such mutant")).collect()
    }
}

#[cfg(test)]
mod tests {
    use lab_core::outcome::verdict::FailedSeed;

    use super::*;

    #[test]
    fn exactly_the_survivors_need_reasons() {
        let reasons = Reasons::parse("# A comment.\n\nexcused\tit is the same\n").unwrap();
        let failure = FailedSeed { seed: 1, rule: None, headline: String::new(), taught_rule: None };
        let killed = Fate::Killed { test: "a_2A".to_owned(), failure };
        let fates = [Fate::Survived { seeds: 1 }, killed, Fate::Unviable, Fate::Undecided("slow".to_owned())];
        let accepted = |mutant| fates.each_ref().map(|fate| reasons.complaint(mutant, fate).is_none());
        assert_eq!(accepted("excused"), [true, false, false, false]);
        assert_eq!(accepted("other"), [false, true, true, false]);
        assert!(reasons.orphans(&["excused"].into()).is_empty());
        assert_eq!(reasons.orphans(&["other"].into()), [format!("{FILE}:3: stale: there is no such mutant")]);
    }

    #[test]
    fn a_line_needs_a_reason_and_a_mutant_of_its_own() {
        for wrong in ["a\n", "a\t \n", "a\tone\na\tanother\n"] {
            assert!(Reasons::parse(wrong).is_err(), "{wrong:?}");
        }
    }
}
