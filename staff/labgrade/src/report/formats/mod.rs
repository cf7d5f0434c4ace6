//! The output formats for results. Each is for a program with a documented input format.
//!
//! A format is a pure function from a [`StudentView`] to the contents of files, so that each format can be written
//! at any time. All strings may come from the code under test, so each format escapes them by its own rules.

mod autolab;
mod classroom;
mod classroom50;
mod codegrade;
mod gradescope;
mod html;
mod json;
mod junit;
pub(crate) mod markdown;
mod prairielearn;

use std::{env, io};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::view::StudentView;
use crate::record::grade_json::GradeJson;
use crate::runs::results::Results;
use crate::runs::trial::REPORT_MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    /// results.json for Gradescope
    Gradescope,
    /// classroom.json, and its Base64 form for GitHub Classroom's autograding-grading-reporter
    Classroom,
    /// result.json for Classroom 50
    Classroom50,
    /// prairielearn.json, for /grade/results/results.json
    Prairielearn,
    /// autolab.txt; its lines must be the last ones on standard output
    Autolab,
    /// codegrade.jsonl, for CodeGrade's descriptor 3
    Codegrade,
    /// junit.xml
    Junit,
    /// grade.json: everything, for staff only
    Json,
    /// grade.md, and a timeline for each kind of failure
    Markdown,
    /// grade.html, and the same timelines
    Html,
}

impl Format {
    /// Whether timeline pages lie beside its file.
    pub(crate) fn has_pages(self) -> bool {
        matches!(self, Format::Markdown | Format::Html)
    }

    /// The limit for each of its files, in bytes. It leaves room for the text that a host adds.
    fn size_max(self) -> usize {
        match self {
            // A variable of a step may have 128 KiB, and the text of a release on GitHub 125,000 characters.
            Format::Classroom | Format::Markdown => 120_000,
            // PrairieLearn takes 1 MB, and Autolab 1,000 KiB with the grader's output. We know no limit of the others.
            _ => 900_000,
        }
    }

    /// The names and contents of the student's files in this format. It must not be given the [`Results`].
    fn render(self, view: &StudentView) -> io::Result<Vec<(&'static str, String)>> {
        Ok(match self {
            Format::Gradescope => vec![("results.json", gradescope::render(view))],
            Format::Classroom => {
                let json = classroom::render(view);
                vec![("classroom.base64", BASE64_STANDARD.encode(&json)), ("classroom.json", json)]
            }
            Format::Classroom50 => vec![("result.json", classroom50::render(view, |it| env::var(it).ok()))],
            Format::Prairielearn => vec![("prairielearn.json", prairielearn::render(view))],
            Format::Autolab => vec![("autolab.txt", autolab::render(view))],
            Format::Codegrade => vec![("codegrade.jsonl", codegrade::render(view))],
            Format::Junit => vec![("junit.xml", junit::render(view).map_err(io::Error::other)?)],
            Format::Json => Vec::new(),
            Format::Markdown => vec![("grade.md", markdown::render(view))],
            Format::Html => vec![("grade.html", html::render(view))],
        })
    }

    /// Renders the view, and cuts its longest texts until each file fits the host.
    fn render_to_fit(self, mut view: StudentView) -> io::Result<Vec<(&'static str, String)>> {
        let mut text_max = REPORT_MAX;
        loop {
            let files = self.render(&view)?;
            let Some((name, _)) = files.iter().find(|(_, it)| it.len() > self.size_max()) else {
                return Ok(files);
            };
            if text_max == 0 {
                eprintln!(
                    "warning: {name} may be too large for its host even without reports: grade fewer tests"
                );
                return Ok(files);
            }
            text_max = text_max * 3 / 4;
            view.shorten(text_max);
        }
    }
}

/// The names and contents of all files of these formats, in the order in which to write them. Each name begins with
/// `prefix`.
pub(crate) fn files(
    results: &Results,
    formats: &[Format],
    prefix: &str,
) -> io::Result<Vec<(String, String)>> {
    let view_for = |format: Format| {
        let mut view = match format {
            Format::Gradescope => StudentView::with_later_tests(results),
            _ => StudentView::of(results),
        };
        view.pages.iter_mut().for_each(|page| page.file.insert_str(0, prefix));
        view
    };
    let pages =
        formats.iter().find(|format| format.has_pages()).into_iter().flat_map(|it| view_for(*it).pages);
    let mut files = Vec::from_iter(pages.flat_map(|page| page.files()));
    for &format in formats {
        let rendered = match format {
            Format::Json => vec![("grade.json", serde_json::to_string_pretty(&GradeJson::of(results))?)],
            _ => format.render_to_fit(view_for(format))?,
        };
        files.extend(rendered.into_iter().map(|(name, contents)| (format!("{prefix}{name}"), contents)));
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum;

    use super::*;
    use crate::intake::policy::Visibility;
    use crate::runs::results::tests::example;
    use crate::runs::results::{Adjustment, GradeState};

    fn texts(results: &Results) -> impl Iterator<Item = (String, String)> {
        let files = files(results, Format::value_variants(), "").unwrap().into_iter();
        // These two are another file in Base64, and a number.
        files.filter(|(name, _)| !["classroom.base64", "codegrade.jsonl"].contains(&name.as_str()))
    }

    /// Regression test: `grade.md` had no limit, so GitHub could refuse the release with a weak submission's score.
    #[test]
    fn each_file_fits_its_host_if_all_tests_fail_with_long_reports() {
        let mut results =
            Results { state: GradeState::Graded, notes: vec!["ä".repeat(64 << 10)], ..example() };
        let mut test = results.tests[1].clone();
        test.report = "ä\n\"<".repeat(REPORT_MAX / 5);
        results.tests = vec![test; 350];
        for format in Format::value_variants().iter().filter(|it| **it != Format::Json) {
            for (name, text) in files(&results, &[*format], "").unwrap() {
                assert!(text.len() <= format.size_max(), "{name}: {}", text.len());
                assert!(name != "grade.md" || text.matches("29 of 30 runs passed; seed 17").count() == 350);
            }
        }
    }

    #[test]
    fn an_adjustment_is_in_every_format() {
        for state in [GradeState::Graded, GradeState::Refused("no".into())] {
            let adjustments = vec![Adjustment { points: 3.0, reason: "one underflow".into() }];
            for (name, text) in texts(&Results { state, adjustments, ..example() }) {
                assert!(text.contains("one underflow"), "{name}: {text}");
            }
        }
    }

    /// Regression test: if all tests passed, some formats left out the notes, and none had the warnings.
    #[test]
    fn notes_and_warnings_of_a_submission_with_full_marks_are_in_every_format() {
        use lab_core::outcome::warnings::{CountedWarning, RelaxedCheck, WarningKind, Warnings};
        let mut results = Results { state: GradeState::Graded, ..example() };
        results.tests.truncate(1);
        let warning = |kind, text: &str| CountedWarning { kind, text: text.into(), runs: 30, seed: 1 };
        let list = vec![
            warning(WarningKind::Suspicious, "it is odd"),
            warning(WarningKind::NotExercised, "no luck"),
        ];
        results.tests[0].warnings = Warnings { untested_runs: 30, list, relaxed: Vec::new() };
        results.tests[0].published_relaxed_checks =
            vec![RelaxedCheck { rule: "a".into(), why: "too dark".into() }];
        for (name, text) in texts(&results).filter(|(name, _)| *name != "grade.json") {
            for part in ["Cargo.toml was ignored", "it is odd", "too dark", "no luck", "no run met the test"]
            {
                assert!(text.contains(part), "{part:?} is missing in {name}: {text}");
            }
        }
        results.tests[0].visibility = Visibility::Hidden;
        assert!(texts(&results).all(|(name, text)| text.contains("it is odd") == (name == "grade.json")));
    }

    #[test]
    fn formats_name_only_the_stored_release() {
        for release in [Some("2001.1".to_owned()), None] {
            let stored = serde_json::to_string(&Results { release: release.clone(), ..example() }).unwrap();
            for (name, text) in texts(&serde_json::from_str(&stored).unwrap()) {
                // Classroom 50 has a field of this name, for an address.
                let text = text.replace("\"release\": \"unknown\"", "");
                assert_eq!(
                    ["release", "2001.1"].map(|it| text.contains(it)),
                    [release.is_some(); 2],
                    "{name}"
                );
            }
        }
    }

    #[test]
    fn the_names_of_files_control_no_terminal() {
        let name = "a\u{1b}[2J\u{202e}.rs".to_owned();
        let results = Results {
            state: GradeState::Refused(name.clone()),
            notes: vec![name],
            ..Results::unfinished("a", "b")
        };
        for (name, text) in texts(&results).filter(|(name, _)| *name != "grade.json") {
            assert!(!text.contains(['\u{1b}', '\u{202e}']) && !text.contains("u001b"), "{name}: {text}");
        }
    }

    /// Regression test: two formats knew only the labs that are graded by default.
    #[test]
    fn lab_0_has_its_points_if_a_policy_grades_it() {
        let mut results = example();
        results.tests[0].lab = "L0".parse().unwrap();
        assert!(texts(&results).all(|(_, text)| text.contains("basic_agree_2B")));
    }
}
