//! The stored warnings of several tests, as `watch` and `status` show them. One habit may cause the same
//! warning in many tests, so each text is shown once.

use lab_core::course::labs::Lab;
use lab_core::course::steps::Language;
use lab_core::outcome::warnings::CountedWarning;

use crate::tracking::saved_results::{Progress, Sources};

/// A line for each warning that these tests have with the present sources.
pub(crate) fn warning_lines<'a>(
    tests: impl IntoIterator<Item = &'a String>,
    progress: &Progress,
    sources: &Sources,
    language: Language,
) -> Vec<String> {
    // Each text, with the first test that has it, the runs of that test, and the number of other tests.
    let mut lines: Vec<(String, &str, String, usize)> = Vec::new();
    for test in tests {
        let Some(lab) = Lab::of_test(test) else { continue };
        let (warnings, passed) = progress.warnings(test, sources.of(lab.package()));
        let untested = warnings.remark(passed).filter(|_| warnings.is_untested(passed));
        let counted = warnings.list.iter().map(|CountedWarning { text, runs, seed, .. }| {
            let english = format!(" (in {runs} of {passed} runs, first with seed {seed})");
            (
                text.clone(),
                language.pick(english, format!("（{passed} 次运行中有 {runs} 次，例如种子 {seed}）")),
            )
        });
        for (text, runs) in untested.map(|text| (text, String::new())).into_iter().chain(counted) {
            match lines.iter_mut().find(|(known, ..)| *known == text) {
                Some((.., others)) => *others += 1,
                None => lines.push((text, test, runs, 0)),
            }
        }
    }
    let line = |(text, test, runs, others)| {
        let more = match others {
            0 => String::new(),
            1 => language.pick("; also in 1 other test", "；另有 1 个测试也是如此").to_owned(),
            _ => language
                .pick(format!("; also in {others} other tests"), format!("；另有 {others} 个测试也是如此")),
        };
        language
            .pick(format!("warning: {test}: {text}{runs}{more}"), format!("警告：{test}：{text}{runs}{more}"))
    };
    lines.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use suite_protocol::{Warning, WarningKind};

    use super::*;
    use lab_core::outcome::run::{FinishedRun, RunResult};
    use lab_core::outcome::tally::Tally;

    #[test]
    fn a_warning_of_several_tests_is_shown_once() {
        let place = tempfile::tempdir().unwrap();
        let (mut progress, sources) = (Progress::default(), Sources::read(place.path()));
        let tests = ["a_2A", "b_2A", "c_2A", "d_2A"].map(String::from);
        for (test, text) in tests.iter().zip(["odd", "slow", "odd", "odd"]) {
            let (mut tally, kind) = (Tally::new(&[7]), WarningKind::Suspicious);
            let warnings = vec![Warning { kind, text: text.into() }];
            tally.count(7, FinishedRun { result: RunResult::Passed, warnings, ..FinishedRun::unknown("") });
            progress.note_tally(test, sources.of(Lab::of_test(test).unwrap().package()), &tally);
        }
        let expected = [
            "warning: a_2A: odd (in 1 of 1 runs, first with seed 7); also in 2 other tests",
            "warning: b_2A: slow (in 1 of 1 runs, first with seed 7)",
        ];
        assert_eq!(warning_lines(&tests, &progress, &sources, Language::English), expected);
    }
}
