//! Grades submissions, from their files to the results.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use lab::course::labs::{Lab, Package};
use lab::course::test_names::is_advice;
use lab::engine::protocol::Instructions;
use lab::engine::suite::UNRECORDED;
use lab::engine::workspace::short_name;
use lab::grading::forbidden_code::ForbiddenCode;
use lab::starter::tokio;
use lab::system::files::digest;
use suite_protocol::limits::WRITTEN_MAX;
use suite_protocol::play;

use super::costly_rules;
use super::counterexample;
use super::evidence::Evidence;
use super::launch;
use super::policy_check::Checked;
use super::prepared::Prepared;
use super::results::{GradedTest, Results, State, Status};
use super::rounds;
use super::self_test::{PREPARED, SelfTests};
use super::trial::Attempt;
use crate::intake::code_similarity::{self, KnownSolutions};
use crate::intake::course::{self, Course};
use crate::intake::doubts::Doubt;
use crate::intake::policy::{self, Policy};
use crate::intake::statics;
use crate::intake::submission::{self, Accepted, Unread, packages};
use crate::intake::unpack::SubmissionSource;
use crate::sandbox::baseline::Baseline;
use crate::sandbox::isolation::{self, Sandbox, Strength};
use crate::sandbox::sandboxed_build::{self, BuildFailure, Builder, BuiltSuite};
use crate::support::lock::lock_soon;
use crate::support::private;
use crate::support::progress::ProgressLine;
use crate::support::tree::{Scratch, Tree, fingerprint};

const NOT_GRADED: &str = "the submission was not graded";

/// The builds of a submission.
struct Builds {
    /// Each suite, with the positions of its tests.
    suites: Vec<(BuiltSuite, Vec<usize>)>,
    /// The reasons why other tests cannot run. They are kept apart from the notes about ignored changes, because only
    /// they can explain a refusal.
    reasons: Vec<String>,
}

/// Additional time after a run's limit, in which the suite's own process can end the run.
const GRACE: Duration = Duration::from_secs(15);

/// The sandbox has this many times the threads and the disk space of a run. A copy of the run needs threads of its own,
/// those of crashed servers still exist, and the files of earlier runs stay.
const ROOM: u64 = 3;
/// The processes and threads that start and watch a run.
const HARNESS_THREADS: u64 = 16;
/// The number of known loops that a suite is told of. The code under test may have sent them.
const LOOPS_MAX: usize = 2048;

/// With this variable, a run sees all that its sandbox lets it see. The tests of the sandbox set it, because hostile
/// code may get past the isolation of its run.
const ONLY_THE_SANDBOX: &str = "LABGRADE_ONLY_THE_SANDBOX";

/// The note for the staff if they have asked for grades without a sandbox.
const UNCONFINED: &str = "the code ran without a sandbox, so it could reach files, processes and the network";

/// The headline of a test that does not compile.
const NOT_COMPILED: &str = "the code does not compile";

/// The text in place of the compiler's errors, if they could quote a file that the student must not see.
const MESSAGES_WITHHELD: &str =
    "`cargo test` shows the errors. They are left out here, because the code may include files.";
/// The headline of a test whose code is forbidden, or exceeds a limit of the build.
const REFUSED: &str = "the code was refused";

/// Callbacks for the progress of grading: `doing` when a step begins, `done` when a test ends, and `write` to
/// store the results at the beginning, before the search for a counterexample, and at the end.
pub(crate) struct Watch<'a> {
    pub(crate) doing: &'a dyn Fn(&str),
    pub(crate) done: &'a dyn Fn(&GradedTest),
    pub(crate) write: &'a dyn Fn(&Results) -> io::Result<()>,
}

/// Grades submissions one after another in one working directory.
pub(crate) struct Session {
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

impl Session {
    /// Builds the suites with the starter files. This checks that the grader works, lists the tests, and
    /// leaves little to build for each submission. Blocks for minutes the first time. All errors come from
    /// the grader, not from a submission.
    pub(crate) fn open(policy: Policy, course: &Path, work: &Path, weak: bool) -> io::Result<Session> {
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
        let mut session = Session {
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
        let newer = lab::course::compiler::note_if_newer(&session.builder.compiler);
        newer.iter().for_each(|note| eprintln!("note: {note}"));
        let self_tests = SelfTests::run(&work, packages(&session.policy), strength);
        session.self_tests = self_tests.require(session.policy.allow_missed_races)?;
        session.self_tests.staff_notes().iter().for_each(|note| eprintln!("warning: {note}"));
        let Session { policy, tests, .. } = &mut session;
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

    /// Updates earlier results to the current policy, because the points of tests and the warning about the
    /// policy may have changed.
    pub(crate) fn renew(&self, results: &mut Results) {
        results.published = Some(self.policy.seeds.published);
        for test in &mut results.tests {
            let hidden = self.tests.iter().any(|(name, _, hidden)| *name == test.name && *hidden);
            test.visibility = self.policy.visibility_of(&test.name, hidden);
            test.points_max = self.policy.points_of(&test.name);
            test.points = if test.status == Status::Passed { test.points_max } else { 0.0 };
        }
        self.score(results);
        results.renew_causes();
        self.remind(results);
    }

    fn score(&self, results: &mut Results) {
        results.deduct(self.policy.deduction_policy());
        results.cap(&self.policy);
        results.costly_rules = costly_rules::notes(results);
    }

    fn remind(&self, results: &mut Results) {
        let earlier = std::mem::replace(&mut results.policy_warning, self.caution.clone());
        results.staff_notes.retain(|note| Some(note) != earlier.as_ref());
        results.staff_notes.extend(self.caution.clone());
    }

    /// A digest of the files taken from the submission, or of the reason why it was not accepted. Empty if
    /// the submission cannot be read.
    pub(crate) fn handed_in(&self, from: &SubmissionSource) -> String {
        self.take(from).map_or(String::new(), |(taken, _)| digest_of(&taken))
    }

    /// The files that would be graded, unless the submission is not accepted.
    pub(crate) fn files_of(&self, from: &SubmissionSource) -> io::Result<Option<Tree>> {
        Ok(self.take(from)?.0.ok().map(|accepted| accepted.files))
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

    /// The tests of the policy's labs. Builds the suites that the list in the file `at` lacks.
    fn prepared(&mut self, at: &Path) -> io::Result<Vec<(String, Lab, bool)>> {
        let starter = self.course.given();
        let trees = [self.tree(&starter, false)?, self.tree(&starter, true)?];
        let key = |tree: &Option<Tree>| {
            let sources = tree.as_ref().map(Tree::fingerprint);
            fingerprint([format!("{sources:?} {}", self.builder.compiler).as_bytes()])
        };
        let mut prepared = Prepared::read(at, trees.each_ref().map(key));
        let mut needed = Vec::new();
        for (hidden, tree) in [false, true].into_iter().zip(&trees) {
            let packages = packages(&self.policy).into_iter();
            needed.extend(packages.filter_map(|package| Some((package, hidden, tree.as_ref()?))));
        }
        let mut missing = needed.clone();
        missing.retain(|(package, hidden, _)| prepared.tests_of(*package, *hidden).is_none());
        // A fresh image only lacks the hidden tests. Anywhere else, the baseline of all builds is made anew.
        let must_renew = |(_, hidden, _): &(Package, bool, &Tree)| !hidden || self.baseline.has_been_used();
        if missing.iter().any(must_renew) {
            prepared.forget_all()?;
            self.baseline.discard()?;
            missing = needed;
        }
        if !missing.is_empty() {
            self.prepare(&missing, &mut prepared)?;
        }
        let suites =
            packages(&self.policy).into_iter().flat_map(|package| [(package, false), (package, true)]);
        let has_scenarios = |&(package, hidden): &(Package, bool)| {
            prepared
                .tests_of(package, hidden)
                .is_some_and(|tests| tests.iter().any(|test| test == play::TEST))
        };
        self.with_scenarios = suites.filter(has_scenarios).collect();
        self.tests_of_policy(&prepared)
    }

    /// Whether the suite of this test runs scenarios, and so can search for a counterexample.
    pub(super) fn has_scenarios(&self, test: &GradedTest) -> bool {
        let is_hidden = self.tests.iter().any(|(name, _, hidden)| *name == test.name && *hidden);
        self.with_scenarios.contains(&(test.lab.package(), is_hidden))
    }

    /// Builds each of these suites from its tree with the starter files, and lists its tests.
    fn prepare(&mut self, missing: &[(Package, bool, &Tree)], prepared: &mut Prepared) -> io::Result<()> {
        let failed =
            |error: BuildFailure| io::Error::other(format!("the course's own suites do not build:\n{error}"));
        eprintln!("Building what all submissions share: some minutes the first time.");
        let progress = ProgressLine::new(missing.len());
        for &(package, hidden, tree) in missing {
            self.scratch.hold(tree)?;
            let with = if hidden { ", with hidden tests" } else { "" };
            let what = format!("the suite of {}{with}", package.name());
            progress.doing(&format!("building {what}"));
            let begun = Instant::now();
            // The self-test needs the course's own suite, which hidden tests may replace.
            let name = if hidden { "hidden" } else { PREPARED };
            let suite = self.builder.build(package, name, false, None).map_err(failed)?;
            prepared.add(package, hidden, launch::list(self.sandbox(&suite))?);
            progress.done(&format!("built {what} in {:.0} s", begun.elapsed().as_secs_f64()));
        }
        prepared.write()
    }

    /// Picks the tests of the policy's labs from the prepared suites, in the order in which they are graded.
    fn tests_of_policy(&self, prepared: &Prepared) -> io::Result<Vec<(String, Lab, bool)>> {
        let mut tests: Vec<(String, Lab, bool)> = Vec::new();
        for package in packages(&self.policy) {
            let [usual, mut new] =
                [false, true].map(|hidden| prepared.tests_of(package, hidden).cloned().unwrap_or_default());
            new.retain(|test| !usual.iter().any(|ours| is_same_test(ours, test)));
            self.check_hidden(package, &new)?;
            for (listed, hidden) in [(usual, false), (new, true)] {
                for test in listed {
                    let lab = self.policy.labs.iter().find(|lab| lab.package() == package && lab.has(&test));
                    tests.extend(lab.map(|lab| (test, *lab, hidden)));
                }
            }
        }
        if let Some(lab) = self.policy.labs.iter().find(|lab| tests.iter().all(|(_, its, _)| its != *lab)) {
            return Err(io::Error::other(format!(
                "this course has no test of lab {lab}: remove it from `labs`"
            )));
        }
        let order: Vec<Lab> = self.policy.syllabus().labs_then_others().collect();
        tests.sort_by_key(|(_, lab, hidden)| (order.iter().position(|it| it == lab), *hidden));
        Ok(tests)
    }

    /// Returns an error if hidden tests of a package would be left out. `new` are the tests that only its suite
    /// with the hidden tests has.
    fn check_hidden(&self, package: Package, new: &[String]) -> io::Result<()> {
        let Some(hidden) = &self.policy.hidden else { return Ok(()) };
        let directory = hidden.join(package.directory()).join("tests");
        let refused = |why: String| Err(io::Error::other(format!("{}: {why}", directory.display())));
        let labs: Vec<Lab> = Lab::all().filter(|lab| lab.package() == package).collect();
        if let Some(test) = new.iter().find(|test| !labs.iter().any(|lab| lab.has(test))) {
            let endings: Vec<_> = labs.iter().map(|lab| format!("_{lab}")).collect();
            return refused(format!(
                "{test} belongs to no lab; end its name in one of {}",
                endings.join(", ")
            ));
        }
        if new.is_empty() && directory.is_dir() && !Tree::of_directory(&directory)?.files.is_empty() {
            return refused(
                "these files add no test. Write the tests in hidden.rs there, or in its modules, and give each \
                 test a name that the course's own tests do not have"
                    .into(),
            );
        }
        Ok(())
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

    /// Grades a submission. Writes the results and returns them. All errors come from the
    /// grader. After an error, the results stay unfinished, and contain a note for the staff.
    pub(crate) fn grade(&mut self, from: &SubmissionSource, watch: &Watch<'_>) -> io::Result<Results> {
        let mut results = self.waiting(from);
        (watch.write)(&results)?;
        if let Err(error) = self.grade_into(&mut results, from, watch) {
            results.state = State::Unfinished;
            results.staff_notes.push(format!("the grader failed: {error}"));
            // If this fails, earlier writes of the results failed too.
            let _ = (watch.write)(&results);
            return Err(error);
        }
        Ok(results)
    }

    fn grade_into(
        &mut self,
        results: &mut Results,
        from: &SubmissionSource,
        watch: &Watch<'_>,
    ) -> io::Result<()> {
        let begun = Instant::now();
        let clock_start = self.clock_start.take().unwrap_or(begun);
        self.until = self.within.map(|within| clock_start + within);
        let (taken, has_code) = self.take(from)?;
        results.without_code = !has_code;
        results.handed_in = digest_of(&taken);
        match taken {
            Ok(submission) => {
                let given = self.course.given();
                results.likeness = code_similarity::of(&submission.files, &given);
                results.staff_notes.extend(self.solutions.notes(&submission.files, &given));
                results.statics = statics::of(&submission.files);
                results.notes.extend(submission.notes.iter().cloned());
                self.run_all(&submission, results, watch)?;
            }
            Err(Unread(why)) => {
                results.tests.iter_mut().for_each(|test| test.leave(Status::NotJudged, NOT_GRADED));
                results.state = State::Unread(why);
            }
        }
        results.seconds = begun.elapsed().as_secs_f64();
        (watch.write)(results)
    }

    fn waiting(&self, from: &SubmissionSource) -> Results {
        let mut results = Results::unfinished(&self.policy.assignment, &from.name);
        results.committed.clone_from(&from.committed);
        results.published = Some(self.policy.seeds.published);
        if from.parts.len() > 1 {
            results.entries = from.parts.iter().map(|part| part.called.clone()).collect();
        }
        results.release = self.course.release_name();
        results.sandbox = Some(self.strength);
        let compiler = self.builder.compiler.lines().next().unwrap_or_default();
        results.built_with = format!("{compiler} on {} Linux", std::env::consts::ARCH);
        (results.scoring, results.memory_mib) = (self.policy.scoring, Some(self.policy.limits.memory_mib));
        results.deduction = self.policy.deduction_policy();
        results.graded_with.clone_from(&self.graded_with);
        results.staff_notes.extend((self.strength == Strength::Limits).then(|| UNCONFINED.to_owned()));
        results.staff_notes.extend(self.self_tests.staff_notes());
        self.remind(&mut results);
        results.tests = self
            .tests
            .iter()
            .map(|(name, lab, hidden)| {
                let visibility = self.policy.visibility_of(name, *hidden);
                let wanted = self.policy.seeds_of(name).len() as u32;
                GradedTest::waiting(name, *lab, visibility, self.policy.points_of(name), wanted)
            })
            .collect();
        results
    }

    fn take(&self, from: &SubmissionSource) -> io::Result<(Result<Accepted, Unread>, bool)> {
        submission::read(from, &self.course, &self.policy)
    }

    fn run_all(&mut self, submission: &Accepted, results: &mut Results, watch: &Watch<'_>) -> io::Result<()> {
        let Accepted { files: handed_in, doubts, forbidden, .. } = submission;
        let mut unread = results.clone();
        let Builds { suites, reasons } = self.build_all(handed_in, forbidden, results, watch)?;
        results.build_cpu_s = suites.iter().map(|(suite, _)| suite.cpu.as_secs_f64()).sum();
        let mut evidence = Evidence::new(self, handed_in, &suites);
        rounds::judge(self, &suites, &mut evidence, results, watch)?;
        self.score(results);
        let not_judged = results.tests.iter().any(|test| test.status == Status::NotJudged);
        let passes_nothing = |doubt: &&Doubt| {
            let mut tests = results.tests.iter().filter(|test| test.lab.package() == doubt.package);
            tests.all(|test| test.status != Status::Passed)
        };
        if let Some(doubt) = doubts.iter().find(passes_nothing) {
            // A student can cause a doubt at will, and hosts count no attempt for it. So it earns no points and shows
            // no verdicts, like other work that was not read.
            unread.tests.iter_mut().for_each(|test| test.leave(Status::NotJudged, NOT_GRADED));
            unread.notes.extend(reasons);
            unread.staff_notes = std::mem::take(&mut results.staff_notes);
            *results = Results { state: State::Unread(doubt.why.clone()), ..unread };
            return Ok(());
        }
        if suites.is_empty() && !not_judged {
            results.state = State::Refused(reasons.join("\n"));
        } else {
            results.state = if not_judged { State::Incomplete } else { State::Graded };
            results.notes.extend(reasons);
        }
        counterexample::add(self, &evidence, results, watch)
    }

    /// Builds the suites. Tests without one get their status here.
    fn build_all(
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
                    Err((Status::Failed, why))
                } else if let Some(why) = forbidden.refusal_of(package) {
                    reasons.push(why);
                    Err((Status::Failed, REFUSED.to_owned()))
                } else if not_compiled.contains(&package) {
                    Err((Status::Failed, NOT_COMPILED.to_owned()))
                } else if self.is_over(Duration::ZERO) {
                    Err((Status::NotJudged, self.too_late()))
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
                            (Status::Failed, NOT_COMPILED.to_owned())
                        }
                        BuildFailure::Refused(why) => {
                            not_compiled.push(package);
                            reasons.push(format!("The code of {} was refused: {why}.", package.name()));
                            (Status::Failed, REFUSED.to_owned())
                        }
                        BuildFailure::Grader(messages) => {
                            let note = format!("{} could not be built:\n{messages}", package.name());
                            results.staff_notes.push(note);
                            (Status::NotJudged, "the grader could not build it".to_owned())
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

    /// Whether no more than `reserve` is left of the submission's time.
    pub(super) fn is_over(&self, reserve: Duration) -> bool {
        self.until.is_some_and(|until| Instant::now() + reserve >= until)
    }

    /// The moment at which only `reserve` is left of the submission's time, if that is limited.
    pub(super) fn deadline(&self, reserve: Duration) -> Option<Instant> {
        self.until.map(|until| until.checked_sub(reserve).unwrap_or_else(Instant::now))
    }

    /// The headline of a test for which no time was left.
    pub(super) fn too_late(&self) -> String {
        format!(
            "the time limit of {} s for the submission was over",
            self.within.unwrap_or_default().as_secs()
        )
    }

    /// Runs a test over some seeds, and ends it at `until`. With `sources`, it runs in that tree.
    pub(crate) fn run(
        &self,
        suite: &BuiltSuite,
        test: &str,
        seeds: &[u64],
        instructions: &Instructions,
        sources: Option<&Path>,
        until: Option<Instant>,
    ) -> io::Result<Attempt> {
        if !suite.is_intact() {
            return Err(io::Error::other(format!("{} is not what was built", suite.binary.display())));
        }
        let limits = self.policy.limits;
        let mut sandbox = self.sandbox(suite);
        if let Some(sources) = sources {
            sandbox.readable.push(sources.to_owned());
            sandbox.directory = sources.join(suite.package.directory());
        }
        let usual = UNRECORDED.into_iter().chain([("CARGO_PKG_NAME", suite.package.name())]);
        let usual = usual.chain(std::env::var_os(ONLY_THE_SANDBOX).map(|_| (suite_protocol::SHOWN, "*")));
        sandbox.environment = usual.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let mut instructions = instructions.clone();
        instructions.order.slots = Some(sandboxed_build::at_once());
        instructions.order.known_loops.get_or_insert_with(|| suite.known_loops.borrow().clone());
        // The limit for each process. A run ends itself earlier. The suite's own process needs time to read
        // the records of all runs.
        sandbox.limits.cpu_s = limits.run_s.saturating_mul(2).saturating_add(60);
        // A run must reach its own limits before those of the sandbox, which parallel runs share.
        let runs = sandboxed_build::at_once() as u64;
        sandbox.limits.processes =
            limits.processes.saturating_mul(ROOM * runs).saturating_add(HARNESS_THREADS * runs);
        sandbox.limits.scratch = WRITTEN_MAX * ROOM * runs;
        sandbox.limits.file_size = sandbox.limits.scratch;
        let limit = Duration::from_secs(limits.test_s.saturating_mul(policy::SLOWEST)) + GRACE;
        let left = until.map_or(limit, |until| until.saturating_duration_since(Instant::now()));
        let (mut answer, ended) = launch::try_seeds(sandbox, test, seeds, &instructions, limit.min(left))?;
        answer.broken = answer.broken.map(|broken| match ended.late {
            true => format!("its runs took more than {} s of real time together", limit.as_secs()),
            false => {
                let last =
                    ended.stderr.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or_default();
                format!("the test's process gave no valid answer: {broken}. {last}")
            }
        });
        let mut known = suite.known_loops.borrow_mut();
        let all = BTreeSet::from_iter(known.iter().chain(&answer.runaways.loops).copied());
        *known = all.into_iter().take(LOOPS_MAX).collect();
        Ok(Attempt { answer, cpu: ended.cpu, is_cut_short: ended.late && left < limit })
    }

    fn sandbox(&self, suite: &BuiltSuite) -> Sandbox {
        launch::sandbox_for(&suite.binary, suite.user, self.strength)
    }
}

/// Whether a test of the hidden suite is this test of the course. The hidden files may include a copy of a
/// module that the course has since divided into submodules.
fn is_same_test(ours: &str, hidden: &str) -> bool {
    let has_moved = |(module, name)| ours.starts_with(&format!("{module}::")) && short_name(ours) == name;
    ours == hidden || hidden.rsplit_once("::").is_some_and(has_moved)
}

fn digest_of(taken: &Result<Accepted, Unread>) -> String {
    match taken {
        Ok(taken) => {
            let remarks = taken.notes.iter().chain(taken.doubts.iter().map(|doubt| &doubt.why));
            digest(tree_parts(&taken.files).chain(remarks.map(String::as_bytes)))
        }
        Err(Unread(why)) => digest([b"unread", why.as_bytes()]),
    }
}

fn tree_parts(tree: &Tree) -> impl Iterator<Item = &[u8]> {
    tree.files.iter().flat_map(|(name, contents)| [name.as_bytes(), &contents[..]])
}
