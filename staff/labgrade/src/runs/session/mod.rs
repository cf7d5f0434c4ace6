//! [`GradingSession`]: the working directory, the policy and the time limit with which submissions are graded.

mod builds;
mod grade;
mod prepare;
mod run;

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use lab_core::course::labs::{Lab, Package};
use lab_core::course::test_names::is_advice;
use lab_core::starter::tokio;
use lab_core::system::files::digest;

use super::policy_check::Checked;
use super::results::{GradedTest, Results};
use super::self_test::SelfTests;
use crate::intake::code_similarity::KnownSolutions;
use crate::intake::course::Course;
use crate::intake::policy::Policy;
use crate::intake::submission::packages;
use crate::sandbox::baseline::Baseline;
use crate::sandbox::isolation::{self, Strength};
use crate::sandbox::sandboxed_build::Builder;
use crate::support::lock::lock_soon;
use crate::support::private;
use crate::support::tree::{Scratch, Tree};

/// Callbacks for the progress of grading: `doing` when a step begins, `done` when a test ends, and `write` to
/// store the results at the beginning, before the search for a counterexample, and at the end.
pub(crate) struct Watch<'a> {
    pub(crate) doing: &'a dyn Fn(&str),
    pub(crate) done: &'a dyn Fn(&GradedTest),
    pub(crate) write: &'a dyn Fn(&Results) -> io::Result<()>,
}

/// Grades submissions one after another in one working directory.
pub(crate) struct GradingSession {
    pub(crate) policy: Policy,
    pub(crate) course: Course,
    solutions: KnownSolutions,
    builder: Builder,
    baseline: Baseline,
    strength: Strength,
    /// A warning about the policy, for the staff.
    caution: Option<String>,
    pub(crate) self_tests: SelfTests,
    scratch: Scratch,
    /// The tests with their labs, in order. The last field is true for hidden tests.
    pub(crate) tests: Vec<(String, Lab, bool)>,
    /// The suites that run scenarios. The second field is true for a suite with hidden tests.
    with_scenarios: Vec<(Package, bool)>,
    /// A digest of everything but the submission that grading depends on: course, policy and compiler.
    pub(crate) graded_with: String,
    /// The limit of real time for a whole submission.
    pub(crate) within: Option<Duration>,
    /// The start of that time for the next submission, if it is earlier than the start of its grading.
    pub(crate) clock_start: Option<Instant>,
    /// The end of that time for the current submission.
    until: Option<Instant>,
    /// Keeps other graders out of the working directory.
    _lock: File,
}

impl GradingSession {
    /// Builds the suites with the starter files. This checks that the grader works, lists the tests, and
    /// leaves little to build for each submission. Blocks for minutes the first time. All errors come from
    /// the grader, not from a submission.
    pub(crate) fn open(policy: Policy, course: &Path, work: &Path, weak: bool) -> io::Result<GradingSession> {
        let course = Course::open(course)?;
        policy.check_names(&course.root).map_err(|why| io::Error::other(format!("the policy: {why}")))?;
        // In a container, the default directory may be read-only or belong to another user.
        let with_remedy = |error| {
            io::Error::other(format!(
                "{}: {error}. Suites are built there: choose a writable directory, such as a volume, with --work",
                work.display()
            ))
        };
        fs::create_dir_all(work).and_then(|()| private::hide_from_git(work)).map_err(with_remedy)?;
        let lock = File::create(work.join("lock")).map_err(with_remedy)?;
        lock_soon(&lock, File::try_lock).map_err(|_| {
            io::Error::other(format!(
                "another grader works in {}: wait for it, or give this one a directory of its own by --work",
                work.display()
            ))
        })?;
        let work = work.canonicalize()?;
        isolation::keep_temporary_files_in(&work.join("tmp")).map_err(with_remedy)?;
        let (strength, _) = Strength::find(weak)?;
        let limit = Duration::from_secs(policy.limits.build_s);
        // The first build compiles everything, so allow more time for it.
        let builder = Builder::new(&course.root, &work, strength, limit.max(Duration::from_secs(1800)))?;
        let scratch = Scratch::open(&builder.course())?;
        let mut session = GradingSession {
            policy,
            solutions: KnownSolutions::of(&course, &course.given())?,
            course,
            builder,
            baseline: Baseline::in_directory(&work),
            strength,
            caution: None,
            self_tests: SelfTests::default(),
            scratch,
            tests: Vec::new(),
            with_scenarios: Vec::new(),
            graded_with: String::new(),
            within: None,
            clock_start: None,
            until: None,
            _lock: lock,
        };
        session.tests = session.prepared(&work.join("prepared.json"))?;
        session.builder.limit = limit;
        let newer = lab_core::course::compiler::note_if_newer(&session.builder.compiler);
        newer.iter().for_each(|note| eprintln!("note: {note}"));
        let self_tests = SelfTests::run(&work, packages(&session.policy), strength);
        session.self_tests = self_tests.require(session.policy.allow_missed_races)?;
        session.self_tests.staff_notes().iter().for_each(|note| eprintln!("warning: {note}"));
        let GradingSession { policy, tests, .. } = &mut session;
        policy.share_points(tests.iter().map(|(test, ..)| test.as_str()));
        policy.check_tests(tests.iter().map(|(test, ..)| test.as_str())).map_err(io::Error::other)?;
        tests.retain(|(test, ..)| policy.grades(test));
        session.graded_with = session.digest_of_rules(&session.policy.labs)?;
        Ok(session)
    }

    /// Uses the results of `policy check` for the policy in `file`. Returns an error if a correct solution
    /// fails with its seeds. If the policy was not checked, prints a warning and adds it to the staff's notes
    /// in all results.
    pub(crate) fn apply_check(&mut self, file: &Path) -> io::Result<()> {
        let checked = Checked::read(file)?;
        let mut unknown = Vec::new();
        let check = format!("cargo lab policy check {}", file.display());
        for lab in &self.policy.labs {
            match checked.failing(*lab, &self.digest_of_rules(&[*lab])?) {
                None => unknown.push(lab.name()),
                Some(failing) if failing.is_empty() => {}
                Some(failing) => {
                    return Err(io::Error::other(format!(
                        "{} is refused: with its seeds a correct solution fails in lab {lab} ({}). Change \
                         them, or mend what is wrong, and see by `{check}` that all is well",
                        file.display(),
                        failing.join(", ")
                    )));
                }
            }
        }
        self.caution = (!unknown.is_empty()).then(|| {
            format!(
                "policy not checked: no correct solution was graded in {} with this policy, course and \
                 compiler; run: {check}",
                unknown.join(", ")
            )
        });
        self.caution.iter().for_each(|caution| eprintln!("{caution}"));
        Ok(())
    }

    /// Adds the result of a correct solution in `labs` to `checked`.
    pub(crate) fn add_to(&self, checked: &mut Checked, labs: &[Lab], results: &Results) -> io::Result<()> {
        for lab in self.policy.labs.iter().filter(|lab| labs.contains(lab)) {
            checked.add(*lab, self.digest_of_rules(&[*lab])?, &self.policy, results);
        }
        Ok(())
    }

    /// A digest of everything but the submission that the results of these labs depend on.
    fn digest_of_rules(&self, labs: &[Lab]) -> io::Result<String> {
        let policy = self.policy.of_runs(labs);
        let policy = toml::to_string(&policy).map_err(io::Error::other)?;
        let none = Tree::default();
        let trees = [self.tree(&none, false)?, self.tree(&none, true)?];
        let parts = trees.iter().flatten().flat_map(tree_parts);
        // Advice runs only if the policy gives it points, and results without it are of no use then.
        let advice = self.tests.iter().filter(|(test, lab, _)| labs.contains(lab) && is_advice(test));
        let parts = parts.chain(advice.map(|(test, ..)| test.as_bytes()));
        Ok(digest(parts.chain([policy.as_bytes(), self.builder.compiler.as_bytes()])))
    }

    /// The workspace with `handed_in`, and with the hidden tests if `hidden`. Returns `None` if the policy has no
    /// hidden tests.
    fn tree(&self, handed_in: &Tree, hidden: bool) -> io::Result<Option<Tree>> {
        let mut tree = self.course.with(handed_in);
        tokio::add_where_used(&mut tree.files).map_err(io::Error::other)?;
        if !hidden {
            return Ok(Some(tree));
        }
        let Some(directory) = &self.policy.hidden else { return Ok(None) };
        let overlay = Tree::of_directory(directory)?;
        let allowed = Vec::from_iter(Package::all().map(|package| format!("{}/tests/", package.directory())));
        if let Some(other) =
            overlay.files.keys().find(|name| !allowed.iter().any(|dir| name.starts_with(dir.as_str())))
        {
            return Err(io::Error::other(format!(
                "hidden tests must be in {}, but {other} is not",
                allowed.join(" and ")
            )));
        }
        tree.files.extend(overlay.files);
        Ok(Some(tree))
    }

    /// Whether no more than `reserve` is left of the submission's time.
    pub(crate) fn is_over(&self, reserve: Duration) -> bool {
        self.until.is_some_and(|until| Instant::now() + reserve >= until)
    }

    /// The moment at which only `reserve` is left of the submission's time, if that is limited.
    pub(crate) fn deadline(&self, reserve: Duration) -> Option<Instant> {
        self.until.map(|until| until.checked_sub(reserve).unwrap_or_else(Instant::now))
    }

    /// The headline of a test for which no time was left.
    pub(crate) fn too_late(&self) -> String {
        format!(
            "the time limit of {} s for the submission was over",
            self.within.unwrap_or_default().as_secs()
        )
    }
}

fn tree_parts(tree: &Tree) -> impl Iterator<Item = &[u8]> {
    tree.files.iter().flat_map(|(name, contents)| [name.as_bytes(), &contents[..]])
}
