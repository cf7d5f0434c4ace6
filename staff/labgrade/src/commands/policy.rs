//! `labgrade policy`: checks a policy with correct solutions, and prints the part that students may have.

use std::env;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use lab_core::course::labs::Lab;
use lab_core::grading::policy::names_of_staff;

use super::broken_time::{self, timed};
use super::grade::grade_and_print;
use super::host_time::GradingHost;
use super::late_work::deducted_on_gradescope;
use super::options::{Directories, see};
use crate::class::deadlines::late::Deadline;
use crate::intake::course;
use crate::intake::policy::Policy;
use crate::runs::policy_check::Checked;
use crate::runs::results::{GradeState, Results, number};
use crate::support::text;
use crate::support::tree::Scratch;

/// Gradescope may pass its scores on to a course system, and no file tells us the settings of either.
const WHO_DEDUCTS: &str = "who deducts for late work? The grader will, so a late policy in Canvas or Moodle, or a \
    rubric on Gradescope, would deduct a second time. If you have none, write deducted_by = \"grader\" into the table \
    `deadline`. Otherwise write deducted_by = \"course-system\"";
const NO_LIMIT: &str = "the grader does not limit the number of submissions, and each can reveal a little of the \
    secret seeds. Set `gradescope.attempts_max` or the host's own limit, or give the final marks with \
    `cargo lab batch` and a new secret";

/// Checks policies
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab policy check course/policy.toml
  cargo lab policy check course/policy.toml --variants
  cargo lab policy check course/policy.toml --solution ../my-solution --solution ../another
  cargo lab policy student course/policy.toml > student.toml")]
pub(crate) struct PolicyArgs {
    #[command(subcommand)]
    command: PolicyCommand,
}

#[derive(Debug, clap::Subcommand)]
enum PolicyCommand {
    /// Check that correct solutions get full marks, because a seed on which one fails would also fail
    /// students
    ///
    /// The result is kept beside the policy, in policy.checked for policy.toml. `grade` and `batch` refuse a
    /// policy with which a correct solution fails. They print a warning if the current policy was not
    /// checked.
    ///
    /// If all solutions pass, it also times the first with each of four mistakes: a loop, endless allocation, a
    /// deadlock and endless output.
    ///
    /// Exit code: 0 if all solutions get full marks, 1 if not, 2 if the check itself failed, 130 after
    /// Ctrl-C.
    Check {
        policy: PathBuf,
        /// A directory with raft/src and the src of the other graded labs; may be given several times
        /// [default: the course's own solution]
        #[arg(long, value_name = "DIR")]
        solution: Vec<PathBuf>,
        /// Also check the course's correct variants of its solution, from staff/solutions; this takes
        /// some minutes for each
        #[arg(long)]
        variants: bool,
        #[command(flatten)]
        host: GradingHost,
        #[command(flatten)]
        directories: Directories,
    },
    /// Say how much of a host's time correct and broken submissions needed in the last check, and warn above half of
    /// it. Also warn if attempts at the secret seeds are not limited
    Time {
        policy: PathBuf,
        /// Fail unless the policy says who deducts for late work on Gradescope. make_autograder gives this
        #[arg(long, hide = true)]
        for_gradescope: bool,
        #[command(flatten)]
        host: GradingHost,
        #[command(flatten)]
        directories: Directories,
    },
    /// Print the part of a policy that students may have: published seeds, the points of their tests, limits
    Student {
        policy: PathBuf,
        /// The course's workspace, to check the names of tests [default: the one around the current
        /// directory]
        #[arg(long, value_name = "DIR", env = "LABGRADE_COURSE")]
        course: Option<PathBuf>,
    },
}

/// Runs `labgrade policy`.
pub(crate) fn run(args: &PolicyArgs) -> io::Result<ExitCode> {
    match &args.command {
        PolicyCommand::Student { policy, course } => {
            let theirs = for_students(policy, course.as_deref())?;
            print!("{}", toml::to_string(&theirs).map_err(io::Error::other)?);
            theirs.differences_at_home().iter().for_each(|why| eprintln!("note: students will read: {why}"));
            Ok(ExitCode::SUCCESS)
        }
        PolicyCommand::Check { policy, solution, variants, host, directories } => {
            let code = check(policy, solution, *variants, directories)?;
            host.report(policy, &directories.read_policy(policy)?).map(|()| code)
        }
        PolicyCommand::Time { policy: file, for_gradescope, host, directories } => {
            let policy = directories.read_policy(file)?;
            let deadline = Deadline::of(&policy).map_err(|error| text::error_in(file, error))?;
            let has_cost = deadline.is_some_and(|deadline| deadline.has_cost());
            if *for_gradescope && has_cost && deducted_on_gradescope(&policy).is_none() {
                return Err(text::error_in(file, WHO_DEDUCTS));
            }
            host.report(file, &policy)?;
            if policy.seeds.derived > 0 && policy.gradescope.unwrap_or_default().attempts_max.is_none() {
                eprintln!("warning: {NO_LIMIT}");
            }
            Ok(ExitCode::SUCCESS)
        }
    }
}

/// The students' copy of the policy in `file`.
fn for_students(file: &Path, course: Option<&Path>) -> io::Result<Policy> {
    let course = course.map_or_else(|| course::around(&env::current_dir()?), |course| Ok(course.to_owned()));
    let policy = Policy::read_with(file, course.as_deref().map_or(Ok(None), names_of_staff)?)?;
    let hidden = policy.named_hidden_tests(course.as_deref().ok());
    let refused = |why| text::error_in(file, why);
    match course {
        _ if policy.named_tests().is_empty() => {}
        Ok(course) => {
            see(&course)?;
            policy.check_names(&course).map_err(refused)?;
        }
        // The hidden files may repeat tests of the course. Only the course can tell which.
        Err(error) if !hidden.is_empty() => return Err(error),
        Err(error) => eprintln!("warning: the names of the tests were not checked: {error}"),
    }
    policy.for_students(|test| hidden.contains(test)).map_err(refused)
}

/// Runs `labgrade policy check`.
fn check(
    file: &Path,
    solutions: &[PathBuf],
    variants: bool,
    directories: &Directories,
) -> io::Result<ExitCode> {
    solutions.iter().try_for_each(|solution| see(solution))?;
    let policy = directories.read_policy(file)?;
    Deadline::of(&policy).map_err(|error| text::error_in(file, error))?;
    let (graded, mut checked) = (policy.labs.clone(), Checked::read(file)?);
    checked.keep(&graded);
    let mut session = directories.open(policy)?;
    session.self_tests.success().iter().for_each(|success| println!("{success}"));
    let own = tempfile::tempdir()?;
    let mut correct: Vec<(PathBuf, Vec<Lab>)> =
        solutions.iter().map(|solution| (solution.clone(), graded.clone())).collect();
    let course = &session.course;
    let mut ours = Vec::new();
    if solutions.is_empty() {
        if course.solution() == course.starter() {
            return Err(io::Error::other("this course is without its solution: give one by --solution"));
        }
        ours.push(("the course's own solution".to_owned(), course.solution(), graded.clone()));
    }
    if variants {
        ours.extend(course.variants()?);
    }
    ours.retain(|(.., labs)| graded.iter().any(|lab| labs.contains(lab)));
    for (name, solution, labs) in ours {
        let at = own.path().join(name);
        Scratch::open(&at)?.hold(&solution)?;
        correct.push((at, labs));
    }
    let (mut worst, mut first) = (0, None);
    for (solution, labs) in correct {
        let (mut results, cpu) = timed(|| grade_and_print(&mut session, &solution, true, &|_| Ok(())))?;
        first.get_or_insert((solution.clone(), cpu));
        results.tests.retain(|test| labs.contains(&test.lab));
        // The results are kept by name, and one solution must not replace the failure of another.
        if solutions.iter().filter(|other| other.file_name() == solution.file_name()).count() > 1 {
            results.submission = solution.display().to_string();
        }
        worst = worst.max(complain(&results));
        session.add_to(&mut checked, &labs, &results)?;
        // Write after each solution, so that an interruption loses no results.
        checked.write(file)?;
    }
    if let Some((solution, cpu)) = first.filter(|_| worst == 0) {
        checked.set_broken_cpu(broken_time::measure(&mut session, &solution, cpu)?);
        checked.write(file)?;
    }
    Ok(ExitCode::from(worst))
}

/// Prints the seeds on which a correct solution fails, and returns the exit code.
fn complain(results: &Results) -> u8 {
    let refused: Vec<_> = results.tests.iter().filter(|test| !test.is_flawless()).collect();
    if refused.is_empty() {
        println!("{}: {} points, full marks", results.submission, number(results.points()));
        return 0;
    }
    for test in &refused {
        println!("{}: {}: {}", results.submission, test.short_name(), test.line());
    }
    if let GradeState::Refused(why) | GradeState::Unread(why) = &results.state {
        println!("{why}");
    }
    if matches!(results.state, GradeState::Incomplete | GradeState::Unread(_)) {
        results.staff_notes.iter().for_each(|note| println!("{note}"));
        results.statics.iter().for_each(|place| println!("mutable static: {place}"));
        return 2;
    }
    println!("A correct solution must get full marks: choose other seeds, or correct the tests.");
    1
}
