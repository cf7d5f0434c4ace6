//! [`Progress`]: how far the scenario of an order got.

use std::fs::File;
use std::io::Write as _;

use labsim::observe;
use suite_protocol::play::{Note, ScenarioFile};
use test_cluster::rule::Violation;
use test_cluster::run::Run;

const OUTDATED: &str =
    "So it cannot tell whether its mistake is gone. If the other tests pass, delete the file.";

/// The file for the notes of an order. They are written at once, because the run may hang afterwards.
pub struct Progress<'a> {
    order: &'a ScenarioFile,
    file: Option<File>,
}

impl Progress<'_> {
    /// Creates the file, if the order names one.
    pub fn begin(order: &ScenarioFile) -> Progress<'_> {
        Progress { order, file: observe(|| order.notes.as_ref().and_then(|path| File::create(path).ok())) }
    }

    /// Appends a note.
    pub fn add(&self, note: impl FnOnce() -> Note) {
        // The command reports a run that has left no note of its end.
        observe(|| self.file.as_ref().map(|mut file| file.write_all(&note().encode()).is_ok()));
    }

    /// Ends the scenario at a line that does not apply.
    pub fn does_not_apply(&self, run: &Run, is_counterexample: bool, line: usize, why: String) {
        let place = format!("{}:{line}", self.order.file);
        // `cargo test` has no verdict between a pass and a failure. A command that reads the notes has one.
        if is_counterexample && self.order.notes.is_none() {
            let text = format!("the counterexample no longer applies to your code: {why}\n{OUTDATED}");
            run.fail(Violation { place: Some(place), ..Violation::new(text) });
        }
        run.not_exercised(format!("{place}: {why}"));
        self.add(|| Note::DoesNotApply(line, why));
    }
}
