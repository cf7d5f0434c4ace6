//! Prints the failure reports after all runs. The clearest report goes to the screen, and all go to a file.

use std::path::Path;
use std::{env, fs, io};

use lab_core::engine::recorded_run::{
    Recorded, Recording, with_counterexample, with_first_screen, without_colours,
};
use lab_core::engine::time::Time;
use lab_core::engine::workspace::Selection;
use lab_core::grading::policy::Policy;
use lab_core::outcome::verdict::TestVerdict;
use lab_core::outcome::violation_summary::command_for_run;
use lab_core::system::files::write_whole;
use lab_core::terminal::text::counted;
use suite_protocol::LAST_FAILURE;
use suite_protocol::counterexample::{LAST_COUNTEREXAMPLE, PLAY_LAST};

use super::clearest;
use super::failed_tests::{FailedTest, overview};
use crate::tracking::saved_results::Progress;

/// The maximum number of recorded runs. The harness keeps this number of timeline pages.
const RECORDED_MAX: usize = 32;
/// The lines on the screen of a report that the harness has not trimmed. A panic message can have any length.
const REPORT_LINES_MAX: usize = 45;
/// The lines of the run's own output that are shown above its report.
const OUTPUT_LINES_MAX: usize = 5;

/// Prints reports, for which it repeats and records runs.
pub(super) struct Reports<'a> {
    pub(super) root: &'a Path,
    pub(super) selection: &'a Selection,
    pub(super) time: Time,
    /// The policy that the first runs had.
    pub(super) policy: Option<&'a Policy>,
    /// Whether a report should have the counterexample of its failure.
    pub(super) tells_counterexamples: bool,
}

impl Reports<'_> {
    /// Prints the overview, the excerpt of one report and one next command. Writes all reports to a file.
    pub(super) fn print_clearest(&self, failed: &[FailedTest<'_>]) -> io::Result<()> {
        let Some(earliest) = failed.first() else { return Ok(()) };
        let file = self.selection.suite(earliest.test).reports().join("failures.txt");
        let all: String = failed.iter().map(|one| in_full(one, None)).collect();
        let written = write_whole(&file, without_colours(all.trim_start()));
        if let Err(error) = &written {
            eprintln!("warning: the reports were not stored: {error}");
        }
        let (position, recorded) = self.record_clearest(failed)?;
        let mut failed = failed.to_vec();
        failed[..=position].rotate_right(1);
        let shown = &failed[0];
        let (text, output_lines) = text_of(shown, recorded.as_ref());
        // A user who sets `LAB_LOG` wants to read the output.
        let is_whole = written.is_err() || env::var_os("LAB_LOG").is_some_and(|it| !it.is_empty());
        // The harness has trimmed its own excerpt, and knows which lines must stay.
        let report_lines =
            if ends_with_page(text, recorded.as_ref()) { usize::MAX } else { REPORT_LINES_MAX };
        let text = if is_whole { text.to_owned() } else { shortened(text, output_lines, report_lines) };
        if failed.len() > 1 {
            print!("\n{}", overview(&failed));
        }
        print!("{}", describe(shown, &text, recorded.as_ref()));
        if written.is_ok() && (failed.len() > 1 || !recorded.as_ref().is_some_and(has_failed)) {
            println!("  all     {}, or run with --all-reports", file.display());
        }
        let next = if recorded.as_ref().is_some_and(Recorded::has_own_counterexample) {
            PLAY_LAST.to_owned()
        } else {
            replay_command(shown, recorded.as_ref())
        };
        println!("next: {next}");
        Ok(())
    }

    /// The position of the failure for the screen, and its recording.
    fn record_clearest(&self, failed: &[FailedTest<'_>]) -> io::Result<(usize, Option<Recorded>)> {
        // `replay` and `play --counterexample` find their failure by these files. Each recording replaces them.
        let directory = self.selection.suite(failed[0].test).reports();
        let bookmarks = [LAST_FAILURE, LAST_COUNTEREXAMPLE].map(|name| directory.join(name));
        let read = || bookmarks.each_ref().map(|path| fs::read_to_string(path).ok());
        let mut of_earliest = None;
        let chosen = clearest::choose(failed, |one, searches| {
            let recorded = self.record(one, searches && self.tells_counterexamples);
            of_earliest.get_or_insert_with(read);
            recorded
        })?;
        if let Some(contents) = of_earliest.filter(|contents| chosen.0 == 0 && *contents != read()) {
            for (path, contents) in bookmarks.iter().zip(contents) {
                contents.map_or(Ok(()), |contents| write_whole(path, contents))?;
            }
        }
        Ok(chosen)
    }

    /// Prints the uncut report of each failure that is unlike those before it.
    pub(super) fn print_all(&self, failed: &[FailedTest<'_>]) -> io::Result<()> {
        let mut shown: Vec<&FailedTest<'_>> = Vec::new();
        for one in failed {
            if shown.iter().all(|known| known.first.shared_with(one.first).is_none()) {
                let recorded = if shown.len() < RECORDED_MAX { self.record(one, false)? } else { None };
                print!("{}", in_full(one, recorded.as_ref()));
                shown.push(one);
            }
        }
        Ok(())
    }

    /// Returns `None` in real time, where a failure may not repeat.
    fn record(
        &self,
        FailedTest { test, name, first, .. }: &FailedTest<'_>,
        searches: bool,
    ) -> io::Result<Option<Recorded>> {
        let graded = self.policy.map(|policy| policy.instructions_of_replay(&first.after));
        let mut instructions = with_first_screen(graded.unwrap_or_default()).with("LAB_TIME", self.time);
        instructions.variables.extend(searches.then(with_counterexample));
        let suite = self.selection.suite(test);
        let recording = Recording { suite, test: &test.name, seed: first.failure.seed.into(), instructions };
        if self.time != Time::Sim {
            return Ok(None);
        }
        let recorded = recording.make_with_notice()?;
        if let TestVerdict::Failed(repeated) = &recorded.verdict {
            // If the results cannot be stored, the command has already warned of that.
            let _ = Progress::store_finding(self.root, name, repeated);
        }
        Ok(Some(recorded))
    }
}

/// Whether `text` is a whole report of the harness, which ends with its timeline.
fn ends_with_page(text: &str, recorded: Option<&Recorded>) -> bool {
    let page = recorded.and_then(|recorded| recorded.page.as_ref());
    page.is_some_and(|page| text.contains(&*page.to_string_lossy()))
}

fn has_failed(recorded: &Recorded) -> bool {
    matches!(recorded.verdict, TestVerdict::Failed(_))
}

/// The text of a failure, and the number of its lines before the report.
fn text_of<'a>(failed: &FailedTest<'a>, recorded: Option<&'a Recorded>) -> (&'a str, usize) {
    match recorded.filter(|it| has_failed(it)) {
        Some(recorded) => (&recorded.shown, recorded.output_lines),
        None => (failed.first.report.trim(), 0),
    }
}

/// The end of the output, which is the first `output_lines` of `text`, and the first `report_lines` of the report.
fn shortened(text: &str, output_lines: usize, report_lines: usize) -> String {
    let lines = Vec::from_iter(text.lines());
    if lines.len() <= REPORT_LINES_MAX {
        return text.to_owned();
    }
    let from = output_lines.saturating_sub(OUTPUT_LINES_MAX);
    let to = lines.len().min(output_lines.saturating_add(report_lines));
    let gap = |count| (count > 0).then(|| format!("[{} in the file below]", counted(count, "more line")));
    // The cut may fall inside a coloured passage.
    let kept = lines[from..to].join("\n") + if text.contains('\x1b') { "\x1b[0m" } else { "" };
    Vec::from_iter([gap(from), Some(kept), gap(lines.len() - to)].into_iter().flatten()).join("\n")
}

/// The uncut report, with the command that replays its run.
fn in_full(failed: &FailedTest<'_>, recorded: Option<&Recorded>) -> String {
    let report = describe(failed, text_of(failed, recorded).0, recorded);
    format!("{report}  replay  {}\n", replay_command(failed, recorded))
}

fn replay_command(failed: &FailedTest<'_>, recorded: Option<&Recorded>) -> String {
    let build = recorded.and_then(|recorded| Some(format!("@{}", recorded.build.as_ref()?)));
    let seed = format!("{}{}", failed.first.failure.seed, build.unwrap_or_default());
    command_for_run("replay", failed.name, &seed, &failed.first.after)
}

/// `text` with a heading. Adds the guide's step and the run's files where `text` lacks them, because it was cut.
fn describe(failed: &FailedTest<'_>, text: &str, recorded: Option<&Recorded>) -> String {
    let (name, seed) = (failed.name, failed.first.failure.seed);
    let mut text = format!("\n---- {name} with seed {seed} ----\n{text}\n");
    match recorded.map(|recorded| &recorded.verdict) {
        Some(TestVerdict::Passed) => {
            text += "\nThe second run did not fail. In virtual time, that should not happen: \
                     see docs/troubleshooting.md.\n\n";
        }
        Some(TestVerdict::Unknown(why)) => {
            text += &format!("\nThe second run, which writes the log, was inconclusive: {why}.\n\n")
        }
        Some(TestVerdict::Failed(_)) | None => {}
    }
    // If a whole report cites no step, it has found none that helps.
    let is_whole = ends_with_page(&text, recorded);
    // The report may cite the guide of an earlier lab.
    if !is_whole && !text.contains("docs/lab-") {
        text.extend(failed.guide.iter().map(|guide| format!("  guide   {guide}\n")));
    }
    if let Some(recorded) = recorded.filter(|_| !is_whole) {
        text += &recorded.unnamed_files(&text);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use lab_core::course::labs::Lab;
    use lab_core::engine::workspace::Test;
    use lab_core::outcome::run::FinishedRun;
    use lab_core::outcome::tally::FirstFailure;

    /// Regression test: after Ctrl-C, the command said that the test had not failed again.
    #[test]
    fn an_inconclusive_second_run_is_not_reported_as_a_pass() {
        let test = Test { name: "a_2B".into(), lab: Lab::of_test("a_2B").unwrap(), suite: 0 };
        let first = FirstFailure::of(2, FinishedRun::unknown("it fails"));
        let failed = FailedTest { test: &test, name: "a_2B", first: &first, guide: None, may_lead: true };
        let after = |verdict| {
            let recorded = Recorded { verdict, ..Recorded::invented(Default::default()) };
            describe(&failed, text_of(&failed, Some(&recorded)).0, Some(&recorded))
        };
        assert!(after(TestVerdict::Passed).contains("it fails\n\nThe second run did not fail"));
        let unknown = after(TestVerdict::Unknown("it was killed".into()));
        assert!(unknown.contains("was inconclusive: it was killed") && !unknown.contains("did not fail"));
    }

    #[test]
    fn only_what_the_report_lacks_is_added() {
        let test = Test { name: "a_2B".into(), lab: Lab::of_test("a_2B").unwrap(), suite: 0 };
        let first = FirstFailure::of(2, FinishedRun::unknown("it fails"));
        let failed = FailedTest {
            test: &test,
            name: "a_2B",
            first: &first,
            guide: Some("docs/lab-2b.md".into()),
            may_lead: true,
        };
        let [report, log, page] = ["a.txt", "a.ndjson", "a.html"].map(|path| Some(path.into()));
        let (verdict, shown) = (TestVerdict::Failed(first.failure.clone()), "docs/lab-2b.md a.html".into());
        let recorded =
            Recorded { verdict, shown, report, log, page, ..Recorded::invented(Default::default()) };
        let added = |text| {
            let all = describe(&failed, text, Some(&recorded));
            Vec::from_iter(all.lines().filter_map(|it| it.strip_prefix("  ")?.split(' ').next())).join(" ")
        };
        assert!(!added("step 4 of docs/lab-2a.md").contains("guide"));
        assert_eq!([added(&recorded.shown), added("cut")], ["", "guide report log timeline"]);
    }

    #[test]
    fn long_output_does_not_displace_the_report() {
        let text = |output| "mine\n".repeat(output) + "report";
        assert_eq!(shortened(&text(20), 20, 1), text(20));
        assert_eq!(
            shortened(&text(900), 900, usize::MAX),
            format!("[895 more lines in the file below]\n{}", text(5))
        );
    }
}
