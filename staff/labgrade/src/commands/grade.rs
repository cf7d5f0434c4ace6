//! `labgrade grade`: turns a submission into a score, even if the student's code is hostile.
//!
//! # Who trusts whom
//!
//! | part | where it runs | permissions |
//! |---|---|---|
//! | the grader, this program | outside | reads policy, secret and hidden tests; writes the results |
//! | cargo and the compiler, on the student's sources | the build's jail | read the toolchain, the crates and one workspace; write one build directory |
//! | the suite's own process | the run's jail | reads itself and the C library; answers the grader |
//! | a run: the harness *and the student's code* | a child process in the same jail | the same, but it cannot answer the grader |
//!
//! The student's code shares a process only with the harness of its run. The compiler ensures that it is safe
//! Rust, so it would need a bug in the compiler or the libraries to forge what the harness sees.
//! `docs/staff/threat-model.md` describes the remaining risk. The jail stops all other attacks.
//!
//! # Steps
//!
//! 1. [`unpack`] reads the submission into memory, within limits. It runs in a separate process, because an
//!    archive may crash it. [`submission`] takes only the student's Rust files from it.
//! 2. [`lab::grading::submission`] searches these files for forbidden code, token by token.
//! 3. [`course`] puts them into a fresh copy of the course's workspace, without the course's own solution.
//!    There the crates forbid unsafe code, regardless of the sources.
//! 4. [`build`] builds the suites in a jail: offline, with locked dependencies, and without access to the
//!    policy or hidden tests. Suites with hidden tests are built afterwards, into separate binaries, from
//!    which only the hidden tests run. Each submission begins from the same [`baseline`].
//! 5. [`lab::engine::protocol`] runs each test in a jail over its seeds, each seed in a process of its own. Verdicts
//!    come back over a socket that the student's code cannot access. They are marked with a random number for
//!    this test, and without the end message none of them counts. Standard output is never read.
//!    [`rounds`] orders the runs, so that a shortage of time loses secret seeds and no tests.
//! 6. [`score`]: a test scores if all its runs pass. A run is inconclusive if the system killed it or gave it
//!    no process. Such a run is tried again. If it stays inconclusive, the test is *not judged*. This is not
//!    a zero but a separate state, and makes the result incomplete.
//! 7. [`causes`] groups the failures, and [`evidence`] repeats one run of each cause for its report and its page.
//! 8. [`sum`] adds up the points. [`view`] takes from the results what the student may see, and [`formats`]
//!    renders that.
//! 9. [`folder`] writes the files, each atomically. The first result says that grading did not finish. So if
//!    the grader is killed, there is a result, and it does not count.
//!
//! # States of a result
//!
//! `unfinished` (the grader was killed) is followed by one of these: `refused` (the submission was not
//! accepted or does not compile: zero), `graded`, `incomplete` (some tests were not judged, and the staff has
//! to look), or `unread` (the staff has to look here too, because an archive is damaged or of an unknown
//! kind).
//!
//! # The jail
//!
//! This program runs itself again as `labgrade jail`, a command that is not for other callers. See [`jail`].

use std::env;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use lab::course::labs::Lab;
use lab::course::staff_file;
use lab::grading::policy::names_of_staff;
use lab::system::signals;

use super::host_time::Host;
use crate::intake::course;
use crate::intake::policy::{Policy, Visibility};
use crate::intake::unpack::SubmissionSource;
use crate::report::folder;
use crate::report::formats::Format;
use crate::report::view::StudentView;
use crate::runs::policy_check::Checked;
use crate::runs::results::{GradedTest, Results, State, number};
use crate::runs::session::{Session, Watch};
use crate::sandbox::jail;
use crate::support::progress::ProgressLine;
use crate::support::text;
use crate::support::tree::Scratch;

/// The exit code if some tests were not judged.
pub(super) const INCOMPLETE: u8 = 3;

/// Grades a submission, even if its code is hostile
///
/// Takes the Rust files in the src of the labs' crates (raft, kvraft, shardctrler, shardkv and ping) from a
/// directory or archive, builds the course's own suites with them, and runs each test over the seeds of a policy.
/// All of this happens in a jail. Writes the results in any of several formats.
///
/// Exit code: 0 if there is a result, even a zero; 2 if grading could not begin; 3 if the submission could
/// not be read or some tests could not be judged, through no fault of the submission; 130 after Ctrl-C.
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
    #[command(flatten)]
    rules: Rules,
}

/// The rules for grading a submission or a class.
#[derive(Debug, clap::Args)]
pub(crate) struct Rules {
    /// Grade only these labs of the policy; without a policy, any labs
    #[arg(long, value_name = "LABS", value_delimiter = ',')]
    labs: Vec<String>,
    /// The grading policy [default: all labs of the default course, with published seeds only]
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Limit of real time for each submission. Secret seeds that do not fit are left out; a test whose published
    /// seeds do not fit is not judged. Choose less than the platform's own limit, after which it kills the grader
    #[arg(long, value_name = "SECONDS")]
    within: Option<u64>,
    #[command(flatten)]
    place: Place,
}

/// The course and the working directory of the grader.
#[derive(Debug, clap::Args)]
pub(crate) struct Place {
    /// The course's workspace [default: the one around the current directory]
    #[arg(long, value_name = "DIR", env = "LABGRADE_COURSE")]
    course: Option<PathBuf>,
    /// The directory where suites are built; parts that submissions share stay there [default: target/grade
    /// in the course]
    #[arg(long, value_name = "DIR")]
    work: Option<PathBuf>,
    /// Work without namespaces, for systems that refuse them. Then only limits restrict the code under test
    /// and, if the grader is root, a separate user. Without root, the code may read the policy's secret
    #[arg(long)]
    without_namespaces: bool,
}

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
        host: Host,
        #[command(flatten)]
        place: Place,
    },
    /// Say how much of a host's time the correct solutions needed in the last check, and warn above half of it
    Time {
        policy: PathBuf,
        #[command(flatten)]
        host: Host,
        #[command(flatten)]
        place: Place,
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

impl Place {
    fn course(&self) -> io::Result<PathBuf> {
        find_course(self.course.as_deref())
    }

    fn read_policy(&self, file: &Path) -> io::Result<Policy> {
        Policy::read_with(file, names_of_staff(&self.course()?)?)
    }

    fn open(&self, policy: Policy) -> io::Result<Session> {
        // Without namespaces, processes in a jail do not die with this one.
        signals::end_at_once(jail::end_all)?;
        let course = self.course()?;
        if let Some(release) = staff_file::release(&course)? {
            release.check_labs(&policy.labs).map_err(io::Error::other)?;
        }
        let work = self.work.clone().unwrap_or_else(|| course.join("target/grade"));
        Session::open(policy, &course, &work, self.without_namespaces)
    }
}

/// The policy in `file`, or the default one, for the `labs` that the staff have named.
pub(super) fn read_policy(course: &Path, file: Option<&Path>, labs: &[String]) -> io::Result<Policy> {
    let names = names_of_staff(course)?;
    let mut policy =
        file.map_or(Ok(Policy::without_secret()), |path| Policy::read_with(path, names.clone()))?;
    if file.is_none() && !labs.is_empty() {
        policy.labs = Lab::all().collect();
    } else if file.is_none() {
        policy.labs = staff_file::release(course)?.map_or(policy.labs, |it| it.graded());
    }
    policy.keep_labs(labs, names.as_ref()).map_err(io::Error::other)?;
    Ok(policy)
}

/// The course's workspace: the one that the staff have named, or the one around the current directory.
pub(super) fn find_course(named: Option<&Path>) -> io::Result<PathBuf> {
    let course =
        named.map_or_else(|| course::around(&env::current_dir()?), |course| Ok(course.to_owned()))?;
    see(&course)?;
    course.canonicalize()
}

impl Rules {
    /// Prepares grading. Returns an error if a correct solution fails with this policy.
    pub(super) fn open(&self) -> io::Result<Session> {
        let policy = read_policy(&self.place.course()?, self.policy.as_deref(), &self.labs)?;
        let mut session = self.place.open(policy)?;
        self.policy.iter().try_for_each(|file| session.apply_check(file))?;
        session.within = self.within.map(Duration::from_secs);
        Ok(session)
    }

    /// Returns an error if submissions could read the secrets of the policy, unless the user accepts that with
    /// `--without-namespaces`.
    pub(super) fn check_secrets(&self, session: &Session) -> io::Result<()> {
        if self.place.without_namespaces { Ok(()) } else { session.check_secrets() }
    }
}

/// Runs `labgrade grade`. Returns an error if grading could not begin.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let write = |results: &Results| folder::write(results, &args.format, &args.out);
    // Write a result first, so that there is always one, and it does not count if anything goes wrong.
    if let Some(submission) = &args.submission {
        write(&Results::unfinished("", &submission.to_string_lossy()))?;
        see(submission)?;
    }
    let mut session = args.rules.open()?;
    let Some(submission) = &args.submission else { return Ok(ExitCode::SUCCESS) };
    args.rules.check_secrets(&session)?;
    let results = grade_and_print(&mut session, submission, args.print_secrets, &write)?;
    println!("{}", StudentView::of(&results).summary());
    if args.print_secrets {
        print_secrets(&results);
    }
    Ok(if matches!(results.state, State::Incomplete | State::Unread(_)) {
        ExitCode::from(INCOMPLETE)
    } else {
        ExitCode::SUCCESS
    })
}

/// Returns an error if a file or directory does not exist. Checking this early saves minutes.
fn see(path: &Path) -> io::Result<()> {
    fs::metadata(path).map(drop).map_err(|error| text::naming(path, error))
}

/// Grades a submission and prints a line for each test.
fn grade_and_print(
    session: &mut Session,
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
    let reports =
        results.tests.iter().filter(is_secret).map(|it| format!("{}: {}\n{}", it.name, it.line(), it.report));
    for text in results.staff_notes.iter().cloned().chain(reports) {
        println!("\nFor the staff only:");
        text.lines().for_each(|line| println!("{}", text::printable(line)));
    }
}

/// Runs `labgrade policy`.
pub(crate) fn run_policy(args: &PolicyArgs) -> io::Result<ExitCode> {
    match &args.command {
        PolicyCommand::Student { policy, course } => {
            let theirs = for_students(policy, course.as_deref())?;
            print!("{}", toml::to_string(&theirs).map_err(io::Error::other)?);
            theirs.differences_at_home().iter().for_each(|why| eprintln!("note: students will read: {why}"));
            Ok(ExitCode::SUCCESS)
        }
        PolicyCommand::Check { policy, solution, variants, host, place } => {
            let code = check(policy, solution, *variants, place)?;
            host.report(policy, &place.read_policy(policy)?).map(|()| code)
        }
        PolicyCommand::Time { policy, host, place } => {
            host.report(policy, &place.read_policy(policy)?).map(|()| ExitCode::SUCCESS)
        }
    }
}

/// The students' copy of the policy in `file`.
fn for_students(file: &Path, course: Option<&Path>) -> io::Result<Policy> {
    let course = course.map_or_else(|| course::around(&env::current_dir()?), |course| Ok(course.to_owned()));
    let policy = Policy::read_with(file, course.as_deref().map_or(Ok(None), names_of_staff)?)?;
    let hidden = policy.named_hidden_tests(course.as_deref().ok());
    let refused = |why| text::naming(file, io::Error::other(why));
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
fn check(file: &Path, solutions: &[PathBuf], variants: bool, place: &Place) -> io::Result<ExitCode> {
    solutions.iter().try_for_each(|solution| see(solution))?;
    let policy = place.read_policy(file)?;
    let (graded, mut checked) = (policy.labs.clone(), Checked::read(file)?);
    checked.keep(&graded);
    let mut session = place.open(policy)?;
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
    let mut worst = 0;
    for (solution, labs) in correct {
        let mut results = grade_and_print(&mut session, &solution, true, &|_| Ok(()))?;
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
    if let State::Refused(why) | State::Unread(why) = &results.state {
        println!("{why}");
    }
    if matches!(results.state, State::Incomplete | State::Unread(_)) {
        results.staff_notes.iter().for_each(|note| println!("{note}"));
        results.statics.iter().for_each(|place| println!("mutable static: {place}"));
        return 2;
    }
    println!("A correct solution must get full marks: choose other seeds, or correct the tests.");
    1
}
