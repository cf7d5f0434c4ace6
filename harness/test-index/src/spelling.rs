//! Recognises our tests' names as PingCAP's talent-plan spells them: `test_figure_8_2c` is `figure8_2C`.

use crate::last;

/// talent-plan's names that differ from ours in more than their spelling, each with ours.
const RENAMED: [(&str, &str); 3] = [
    ("many_election", "many_elections"),
    ("reliable_churn", "churn_reliable"),
    ("unreliable_churn", "churn_unreliable"),
];

/// A name in lower case and without separators.
pub(crate) fn plain(name: &str) -> String {
    name.to_lowercase().replace(['_', '-'], "")
}

/// The [`plain`] form of a name that a user typed, without `test_` and in our words.
pub(crate) fn in_our_words(typed: &str) -> String {
    let typed = typed.to_lowercase();
    let name = typed.strip_prefix("test_").filter(|rest| !rest.is_empty()).unwrap_or(&typed);
    let renamed = RENAMED.iter().find_map(|(theirs, ours)| {
        let rest = name.strip_prefix(theirs).filter(|rest| rest.is_empty() || rest.starts_with('_'))?;
        Some(format!("{ours}{rest}"))
    });
    plain(renamed.as_deref().unwrap_or(name))
}

/// The one test whose whole name `word` is, in talent-plan's spelling. `tests` have their modules, and so has
/// the result. Use it only for a word that selects no test as it is.
pub fn respelled<'a>(word: &str, tests: &'a [String]) -> Option<&'a str> {
    // MIT's names have no underscore before the lab, and other labs: `TestBasic4A` is not `basic_4A`.
    let (_, lab) = word.rsplit_once('_')?;
    let name = in_our_words(word);
    let is_in_lab = |test: &str| crate::lab_of(test).is_some_and(|ours| ours.eq_ignore_ascii_case(lab));
    let tests = tests.iter().map(String::as_str);
    let mut meant = Vec::from_iter(tests.filter(|test| is_in_lab(test) && plain(last(test)) == name));
    if meant.len() > 1 {
        // A scenario may share its name with a test that other courses have too.
        meant.retain(|test| !test.starts_with("scenarios::"));
    }
    if let [test] = meant[..] { Some(test) } else { None }
}
