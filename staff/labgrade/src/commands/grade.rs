//! `labgrade grade`: turns a submission into a score, even if the student's code is hostile.
//!
//! # Trust
//!
//! | part | where it runs | permissions |
//! |---|---|---|
//! | the grader, this program | outside | reads policy, secret and hidden tests; writes the results |
//! | cargo and the compiler, on the student's sources | the build's sandbox | read the toolchain, the crates and one workspace; write one build directory |
//! | the suite's own process | the run's sandbox | reads itself and the C library; answers the grader |
//! | a run: the harness *and the student's code* | a child process in the same sandbox | the same, but it cannot answer the grader |
//!
//! The student's code shares a process only with the harness of its run. The compiler ensures that it is safe
//! Rust, so it would need a bug in the compiler or the libraries to forge what the harness sees.
//! `docs/staff/threat-model.md` describes the remaining risk. The sandbox stops all other attacks.
//!
//! # States of a result
//!
//! `unfinished` (the grader was killed) is followed by one of these: `refused` (the submission was not
//! accepted or does not compile: zero), `graded`, `incomplete` (some tests were not judged, and the staff has
//! to look), or `unread` (the staff has to look here too, because an archive is damaged or of an unknown
//! kind).

use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use super::gradescope::{AttemptLimit, shown_under_limit};
use super::late_work::{self, HostTimes, LateRule};
use super::options::{GradingArgs, INCOMPLETE, see};
use crate::intake::gradescope::Metadata;
use crate::intake::policy::{Policy, Visibility};
use crate::intake::unpack::SubmissionSource;
use crate::report::attempts::EarlierAttempts;
use crate::report::folder;
use crate::report::formats::Format;
use crate::report::view::StudentView;
use crate::runs::costly_rules;
use crate::runs::results::{GradeState, GradedTest, Results};
use crate::runs::session::{GradingSession, Watch};
use crate::support::progress::ProgressLine;
use crate::support::{private, text};

/// Grades a submission, even if its code is hostile
///
/// Takes the Rust files in the src of the labs' crates (raft, kvraft, shardctrler, shardkv and ping) from a
/// directory or archive, builds the course's own suites with them, and runs each test over the seeds of a policy.
/// All of this happens in a sandbox. Writes the results in any of several formats.
///
/// Exit code: 0 if there is a result, even a zero; 2 if grading could not begin; 3 if the submission could
/// not be read or some tests could not be judged, for a reason outside the submission, or if Gradescope keeps an
/// earlier score; 130 after Ctrl-C.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab grade --submission alice.zip --format markdown --out results
  cargo lab grade --submission ../my-raft --labs 2A,2B --format json --format html --out results
  cargo lab grade --submission alice.zip --policy course/policy.toml --format gradescope --out /autograder/results
  cargo lab grade --prepare --policy course/policy.toml     build what all submissions share")]
pub(crate) struct Args {
    /// The student's directory or archive: ZIP, 7z, tar, tar.gz, tar.xz; or raft.rs alone
    #[arg(long, value_name = "DIR-or-FILE", required_unless_present = "prepare")]
    submission: Option<PathBuf>,
    /// A format for the results; may be given several times
    #[arg(long, value_name = "FORMAT", value_delimiter = ',', default_values = ["json", "markdown"])]
    format: Vec<Format>,
    /// The directory for results
    #[arg(long, value_name = "DIR", default_value = "lab-output/grade")]
    out: PathBuf,
    /// Build what all submissions share, and grade nothing
    #[arg(long, conflicts_with = "submission")]
    prepare: bool,
    /// Also print secret seeds, hidden tests and the staff's notes. Leave this out if the host shows the grader's
    /// output to students, as Autolab and GitHub do
    #[arg(long)]
    print_secrets: bool,
    /// Gradescope's submission_metadata.json. If this attempt cannot be judged, results.json keeps the score of the
    /// last one that could. A policy needs it there for its deadline and its limit on attempts
    #[arg(long, value_name = "FILE")]
    gradescope_metadata: Option<PathBuf>,
    #[command(flatten)]
    late_work: late_work::Args,
    #[command(flatten)]
    rules: GradingArgs,
}

/// Runs `labgrade grade`. Returns an error if grading could not begin.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let begun = Instant::now();
    let Some(submission) = &args.submission else { return args.rules.open().map(|_| ExitCode::SUCCESS) };
    let metadata = args.gradescope_metadata.as_deref().map(Metadata::read);
    let attempts = metadata.iter().flatten().next().map(EarlierAttempts::of);
    let attempts_to_record = attempts.as_ref().filter(|_| args.format.contains(&Format::Gradescope));
    let write = |results: &Results| {
        folder::write(results, &args.format, &args.out)?;
        attempts_to_record.map_or(Ok(()), |attempts| attempts.amend(results, &args.out))
    };
    private::create_results(&args.out)?;
    // Write a result first, so that there is always one, and it does not count if anything goes wrong.
    let mut unfinished = Results::unfinished("", &submission.to_string_lossy());
    write(&unfinished)?;
    see(submission)?;
    let mut session = args.rules.open_for_submissions()?;
    // A host's clock also runs while the shared parts are built.
    session.clock_start = Some(begun);
    let metadata = usable_metadata(&session.policy, metadata)?;
    let times = || HostTimes::find(metadata.as_ref(), &args.format, submission);
    let late = LateRule::of(&args.late_work, &session.policy, &args.format, times)?;
    let limit = attempts.as_ref().and_then(|attempts| AttemptLimit::of(&session.policy, attempts));
    if let Some(attempts) = attempts_to_record {
        // Without an earlier score, work that is too late is graded, and loses its points as in a batch.
        let too_late = late.too_late().filter(|_| attempts.has_score()).map(|late| format!("it is {late}"));
        if let Some(why) = limit.as_ref().and_then(AttemptLimit::refusal).or(too_late) {
            let why = format!("This attempt was not graded, because {why}. Your earlier score stays.");
            unfinished.notes.push(why.clone());
            unfinished.staff_notes.extend(limit.as_ref().and_then(AttemptLimit::staff_note));
            println!("{why}");
            if args.print_secrets {
                print_secrets(&unfinished);
            }
            write(&unfinished)?;
            return attempts.repeat_last(&why, &args.out).map(|()| ExitCode::from(INCOMPLETE));
        }
    }
    let with_rules = |results: &Results| {
        let results = late.apply(results.clone());
        match &limit {
            Some(limit) => limit.apply(results),
            None => results,
        }
    };
    let write = |results: &Results| match limit {
        Some(_) => write(&shown_under_limit(with_rules(results))),
        None => write(&with_rules(results)),
    };
    let results = with_rules(&grade_and_print(&mut session, submission, args.print_secrets, &write)?);
    println!("{}", StudentView::of(&results).summary());
    if args.print_secrets {
        print_secrets(&results);
    }
    Ok(if matches!(results.state, GradeState::Incomplete | GradeState::Unread(_)) {
        ExitCode::from(INCOMPLETE)
    } else {
        ExitCode::SUCCESS
    })
}

/// Gradescope's metadata, if it was given. Returns an error if it cannot be read, and the policy needs it.
fn usable_metadata(policy: &Policy, metadata: Option<io::Result<Metadata>>) -> io::Result<Option<Metadata>> {
    match metadata {
        Some(Ok(metadata)) => return Ok(Some(metadata)),
        Some(Err(error)) if policy.gradescope.is_some() || policy.deadline.is_some() => return Err(error),
        Some(Err(error)) => eprintln!("warning: no earlier score can be kept: {error}"),
        None if policy.gradescope.is_some_and(|settings| settings.attempts_max.is_some()) => {
            eprintln!("note: `gradescope.attempts_max` applies only with --gradescope-metadata");
        }
        None => {}
    }
    Ok(None)
}

/// Grades a submission and prints a line for each test.
pub(super) fn grade_and_print(
    session: &mut GradingSession,
    submission: &Path,
    with_secrets: bool,
    write: &dyn Fn(&Results) -> io::Result<()>,
) -> io::Result<Results> {
    let progress = ProgressLine::new(session.tests.len());
    let published = Some(session.policy.seeds.published);
    let line = |test: &GradedTest| match with_secrets {
        true => format!("{:<32} {}", test.short_name(), test.line()),
        false if test.visibility != Visibility::Visible => "a test that is not shown".to_owned(),
        false => {
            let view =
                StudentView::of(&Results { published, tests: vec![test.clone()], ..Results::default() });
            view.rows.iter().map(|row| format!("{:<32} {}", row.name, row.line())).collect()
        }
    };
    let watch =
        Watch { doing: &|what| progress.doing(what), done: &|test| progress.done(&line(test)), write };
    session.grade(&SubmissionSource::at(submission), &watch)
}

/// Prints the notes and the reports that a student's view leaves out.
fn print_secrets(results: &Results) {
    let is_secret = |test: &&GradedTest| {
        test.seed.is_some_and(|seed| test.visibility == Visibility::Hidden || !results.is_published(seed))
    };
    let reports = results
        .tests
        .iter()
        .filter(is_secret)
        .map(|test| format!("{}: {}\n{}", test.name, test.line(), test.report));
    let costly = (!results.costly_rules.is_empty())
        .then(|| format!("{}\n{}", costly_rules::HEADING, results.costly_rules.join("\n")));
    for text in results.staff_notes.iter().cloned().chain(costly).chain(reports) {
        println!("\nFor the staff only:");
        text.lines().for_each(|line| println!("{}", text::printable(line)));
    }
}
