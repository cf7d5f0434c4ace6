//! The output formats for results. Each is for a program with a documented input format.
//!
//! A format is a pure function from [`Results`] to the contents of files, so that each format can be written
//! at any time. All strings may come from the code under test, so each format escapes them by its own rules.

mod autolab;
mod classroom;
mod classroom50;
mod codegrade;
mod gradescope;
mod html;
mod json;
mod junit;
pub(super) mod markdown;
mod prairielearn;

use std::{env, io};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::results::Results;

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
    /// grade.md, and a timeline page for each cause of failure
    Markdown,
    /// grade.html, and the same pages
    Html,
}

impl Format {
    /// Whether timeline pages lie beside its file.
    pub(super) fn has_pages(self) -> bool {
        matches!(self, Format::Markdown | Format::Html)
    }

    /// The names and contents of the files in this format. `pages` are the names and titles of the pages beside them.
    fn render(
        self,
        results: &Results,
        pages: &[(String, String)],
    ) -> io::Result<Vec<(&'static str, String)>> {
        // The staff's JSON is read again, so it keeps each name as it is, in JSON's own escapes.
        let (stored, results) = (results, &results.printable());
        let theirs = results.for_students().with_causes();
        Ok(match self {
            Format::Gradescope => vec![("results.json", gradescope::render(&results.with_causes()))],
            Format::Classroom => {
                let json = classroom::render(&theirs);
                vec![("classroom.base64", BASE64_STANDARD.encode(&json)), ("classroom.json", json)]
            }
            Format::Classroom50 => {
                vec![("result.json", classroom50::render(&theirs, |it| env::var(it).ok()))]
            }
            Format::Prairielearn => vec![("prairielearn.json", prairielearn::render(&theirs))],
            Format::Autolab => vec![("autolab.txt", autolab::render(&theirs))],
            Format::Codegrade => vec![("codegrade.jsonl", codegrade::render(&theirs))],
            Format::Junit => vec![("junit.xml", junit::render(&theirs).map_err(io::Error::other)?)],
            Format::Json => vec![("grade.json", serde_json::to_string_pretty(stored)?)],
            Format::Markdown => vec![("grade.md", markdown::render(&theirs, pages))],
            Format::Html => vec![("grade.html", html::render(&theirs, pages))],
        })
    }
}

/// The names and contents of all files of these formats, in the order in which to write them. Each name begins with
/// `prefix`.
pub(super) fn files(
    results: &Results,
    formats: &[Format],
    prefix: &str,
) -> io::Result<Vec<(String, String)>> {
    let (mut files, mut pages) = (Vec::new(), Vec::new());
    if formats.iter().any(|format| format.has_pages()) {
        for (name, title, log) in results.for_students().pages() {
            files.push((format!("{prefix}{name}"), labrecord::page::with_log(&title, log)));
            pages.push((format!("{prefix}{name}"), title));
        }
    }
    for format in formats {
        let rendered = format.render(results, &pages)?.into_iter();
        files.extend(rendered.map(|(name, contents)| (format!("{prefix}{name}"), contents)));
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use clap::ValueEnum;

    use super::super::policy::Visibility;
    use super::super::results::State;
    use super::super::results::tests::example;
    use super::*;

    #[test]
    fn only_formats_for_staff_contain_hidden_tests() {
        let place = tempfile::tempdir().unwrap();
        super::super::folder::write(&example(), Format::value_variants(), place.path()).unwrap();
        let mut names = Vec::new();
        for entry in fs::read_dir(place.path()).unwrap() {
            let entry = entry.unwrap();
            let name = entry.file_name().into_string().unwrap();
            let text = fs::read_to_string(entry.path()).unwrap();
            assert!(text.len() > 10, "{name}");
            // Gradescope itself hides the hidden tests.
            if !["grade.json", "results.json"].contains(&name.as_str()) {
                for secret in ["secret_2B", "confidential", "staff only"] {
                    assert!(!text.contains(secret), "{name}: {secret}");
                }
            }
            names.push(name);
        }
        assert_eq!(names.len(), 11, "{names:?}");
    }

    fn texts(results: &Results) -> impl Iterator<Item = (&'static str, String)> {
        let files = Format::value_variants().iter().flat_map(|format| format.render(results, &[]).unwrap());
        // These two are another file in Base64, and a number.
        files.filter(|(name, _)| !["classroom.base64", "codegrade.jsonl"].contains(name))
    }

    /// Regression test: if all tests passed, some formats left out the notes, and none had the warnings.
    #[test]
    fn notes_and_warnings_of_a_submission_with_full_marks_are_in_every_format() {
        use lab::outcome::warnings::{CountedWarning, RelaxedCheck, WarningKind, Warnings};
        let mut results = Results { state: State::Graded, ..example() };
        results.tests.truncate(1);
        let warning = |kind, text: &str| CountedWarning { kind, text: text.into(), runs: 30, seed: 424_242 };
        let list = vec![
            warning(WarningKind::Suspicious, "it is odd"),
            warning(WarningKind::NotExercised, "no luck"),
        ];
        results.tests[0].warnings = Warnings { untested_runs: 30, list };
        results.tests[0].relaxed_checks = vec![RelaxedCheck { rule: "a".into(), why: "too dark".into() }];
        for (name, text) in texts(&results).filter(|(name, _)| *name != "grade.json") {
            for part in
                ["Cargo.toml was ignored", "it is odd", "too dark", "no luck", "no run reached the situation"]
            {
                assert!(text.contains(part), "{part:?} is missing in {name}: {text}");
            }
            assert!(!text.contains("424242"), "{name} has a seed that may be secret");
        }
        results.tests[0].visibility = Visibility::Hidden;
        assert!(
            !results.summary().contains("it is odd")
                && !results.for_students().tests[0].text().contains("odd")
        );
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
            state: State::Refused(name.clone()),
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
