//! Builds the suites with a submission's code.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use lab_core::grading::forbidden_code::ForbiddenCode;
use lab_core::starter::tokio;

use super::{GradingSession, Watch};
use crate::intake::course;
use crate::intake::submission::packages;
use crate::runs::results::{Results, TestStatus};
use crate::sandbox::sandboxed_build::{BuildFailure, BuiltSuite};
use crate::support::tree::Tree;

/// The headline of a test that does not compile.
const NOT_COMPILED: &str = "the code does not compile";

/// The text in place of the compiler's errors, if they could quote a file that the student must not see.
const MESSAGES_WITHHELD: &str =
    "`cargo test` shows the errors. They are left out here, because the code may include files.";
/// The headline of a test whose code is forbidden, or exceeds a limit of the build.
const REFUSED: &str = "the code was refused";

/// The builds of a submission.
pub(super) struct Builds {
    /// Each suite, with the positions of its tests.
    pub(super) suites: Vec<(BuiltSuite, Vec<usize>)>,
    /// The reasons why other tests cannot run. They are kept apart from the notes about ignored changes, because only
    /// they can explain a refusal.
    pub(super) reasons: Vec<String>,
}

impl GradingSession {
    /// Builds the suites. Tests without one get their status here.
    pub(super) fn build_all(
        &mut self,
        handed_in: &Tree,
        forbidden: &ForbiddenCode,
        results: &mut Results,
        watch: &Watch<'_>,
    ) -> io::Result<Builds> {
        self.baseline.restore()?;
        if !tokio::users(&handed_in.files).is_empty() {
            self.builder.fetch(&self.course.root);
        }
        let (mut suites, mut reasons, mut not_compiled) = (Vec::new(), Vec::new(), Vec::new());
        for hidden in [false, true] {
            let Some(tree) = self.tree(handed_in, hidden)? else { continue };
            self.scratch.hold(&tree)?;
            for package in packages(&self.policy) {
                let mine = |place: &usize| {
                    let (_, lab, is_hidden) = &self.tests[*place];
                    lab.package() == package && *is_hidden == hidden
                };
                let mine: Vec<usize> = (0..self.tests.len()).filter(mine).collect();
                if mine.is_empty() {
                    continue;
                }
                // The suite, or the status of its tests without a run, with the reason.
                let suite = if !course::is_handed_in(handed_in, package) {
                    let why = format!("{} was not handed in", package.library());
                    reasons.push(why.clone());
                    Err((TestStatus::Failed, why))
                } else if let Some(why) = forbidden.refusal_of(package) {
                    reasons.push(why);
                    Err((TestStatus::Failed, REFUSED.to_owned()))
                } else if not_compiled.contains(&package) {
                    Err((TestStatus::Failed, NOT_COMPILED.to_owned()))
                } else if self.is_over(Duration::ZERO) {
                    Err((TestStatus::NotJudged, self.too_late()))
                } else {
                    (watch.doing)(&format!("building {}", package.name()));
                    let name = if hidden { "hidden" } else { "graded" };
                    // The student's code has already compiled without the hidden tests. If it does not compile
                    // with them, they require something that the task did not promise.
                    self.builder.build(package, name, !hidden, self.until).map_err(|error| match error {
                        BuildFailure::Code(messages) => {
                            not_compiled.push(package);
                            let messages =
                                if forbidden.may_read_files { MESSAGES_WITHHELD } else { &messages };
                            reasons.push(format!(
                                "The code of {} does not compile:\n{messages}",
                                package.name()
                            ));
                            (TestStatus::Failed, NOT_COMPILED.to_owned())
                        }
                        BuildFailure::Refused(why) => {
                            not_compiled.push(package);
                            reasons.push(format!("The code of {} was refused: {why}.", package.name()));
                            (TestStatus::Failed, REFUSED.to_owned())
                        }
                        BuildFailure::Grader(messages) => {
                            let note = format!("{} could not be built:\n{messages}", package.name());
                            results.staff_notes.push(note);
                            (TestStatus::NotJudged, "the grader could not build it".to_owned())
                        }
                    })
                };
                match suite {
                    Ok(suite) => suites.push((suite, mine)),
                    Err((status, why)) => mine.iter().for_each(|it| results.tests[*it].leave(status, &why)),
                }
            }
        }
        // Several suites may have the same reason.
        let mut seen = BTreeSet::new();
        reasons.retain(|reason| seen.insert(reason.clone()));
        Ok(Builds { suites, reasons })
    }
}
