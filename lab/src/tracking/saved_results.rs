//! The stored result of each test, with a fingerprint of the sources that gave it.
//!
//! `cargo lab run`, `watch` and `stress` store results, and `cargo lab status` shows them. Results of earlier
//! sources are marked as such, because they may no longer hold.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;

use lab_core::course::labs::{Lab, Package};
use lab_core::course::test_names::is_own;
use lab_core::engine::seed::Seed;
use lab_core::engine::suite::reports_of;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::{Selection, Workspace, may_be_same_test, short_name};
use lab_core::outcome::tally::Tally;
use lab_core::outcome::verdict::FailedSeed;
use lab_core::outcome::warnings::Warnings;
use lab_core::system::files::{fingerprint, naming, read_results, write_whole};
use serde::{Deserialize, Serialize};
use suite_protocol::rules;
use walkdir::WalkDir;

/// The file with the results, relative to the tree. It is in the directory of the reports, which a container
/// shares with the machine outside.
const FILE: &str = "target/lab-reports/progress.json";

/// Fingerprints of the sources that the tests of each package depend on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sources(BTreeMap<Package, u64>);

impl Sources {
    /// Reads the sources of the tree at `root`. The location of the tree does not matter, because students
    /// rename it.
    pub(crate) fn read(root: &Path) -> Sources {
        let place = root.display().to_string();
        let of = |package: Package| {
            let mut files = Vec::new();
            package
                .builds_on()
                .chain([package])
                .for_each(|it| collect(&root.join(it.directory()).join("src"), &mut files));
            collect(&root.join(package.directory()).join("tests"), &mut files);
            (package, fingerprint_below(&place, files))
        };
        Sources(Package::all().map(of).collect())
    }

    /// The fingerprint of the sources that the tests of a package depend on.
    pub(crate) fn of(&self, package: Package) -> u64 {
        self.0.get(&package).copied().unwrap_or_default()
    }
}

/// The fingerprint of files below `root`. It is the same on Windows and in its container, which share the results.
fn fingerprint_below(root: &str, mut files: Vec<(String, Vec<u8>)>) -> u64 {
    for (path, _) in &mut files {
        *path = path.strip_prefix(root).unwrap_or(path).replace('\\', "/");
    }
    fingerprint(files.iter().flat_map(|(path, text)| [path.as_bytes(), text.as_slice()]))
}

/// Whether a file may be compiled, as Rust or as a scenario.
pub(crate) fn is_source(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "rs" || extension == "txt")
}

/// Collects the names and contents of the source files below a directory, without the files that editors
/// leave there. Skips files that vanish in the meantime.
pub(crate) fn collect(directory: &Path, files: &mut Vec<(String, Vec<u8>)>) {
    let entries = WalkDir::new(directory).follow_links(true).sort_by_file_name().into_iter().flatten();
    for entry in entries.filter(|entry| is_source(entry.path())) {
        files.extend(fs::read(entry.path()).map(|contents| (entry.path().display().to_string(), contents)));
    }
}

/// The stored results of all tests, by their [unique names](lab_core::engine::workspace::unique_name). A short name,
/// as in a step, asks for the results of all the course's tests that share it.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    tests: BTreeMap<String, Known>,
}

/// The result of a test with one state of the sources.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Known {
    sources: u64,
    /// The number of seeds with which it passed.
    passed: u32,
    /// The latest failure.
    failure: Option<FailedSeed>,
    /// Whether the test fails now but passed with earlier sources.
    #[serde(default)]
    had_passed: bool,
    #[serde(default, skip_serializing_if = "Warnings::is_empty")]
    warnings: Warnings,
    /// Whether the test has not run since `cargo lab update`. Without any seed, the update has added the test to a
    /// step that had passed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    awaits_run: bool,
}

impl Known {
    fn is_skipped(&self) -> bool {
        self.failure.is_none() && self.warnings.is_skipped(self.passed.into())
    }

    fn is_pass(&self) -> bool {
        self.passed > 0 && self.failure.is_none() && !self.is_skipped()
    }
}

/// The current state of a test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "state", rename_all = "lowercase")]
pub(crate) enum State {
    /// Not tried, or failed with earlier sources.
    Open,
    /// Passed with this number of seeds.
    Passed {
        seeds: u32,
    },
    /// Must run again: it passed with earlier sources, was skipped, or an update has added it to a step that
    /// had passed.
    Stale,
    Failed(FailedSeed),
}

impl Progress {
    /// Reads the stored results of the tree at `root`.
    pub(crate) fn read(root: &Path) -> io::Result<Progress> {
        Ok(Progress { tests: read_results(&root.join(FILE))? })
    }

    /// Reads the stored results, applies `change`, and stores them. Blocks while another command does the same.
    pub(crate) fn update<T>(root: &Path, change: impl FnOnce(&mut Progress) -> T) -> io::Result<T> {
        let path = root.join(FILE);
        let lock_file = path.with_extension("lock");
        let lock = || {
            fs::create_dir_all(path.parent().unwrap_or(root))?;
            let file = fs::File::create(&lock_file)?;
            fs4::FileExt::lock(&file).map(|()| file)
        };
        let _lock = lock().map_err(naming(&lock_file))?;
        let mut progress = Progress::read(root)?;
        let result = change(&mut progress);
        write_whole(&path, serde_json::to_string_pretty(&progress.tests)?)?;
        Ok(result)
    }

    /// Adds the result of a test, given by its unique name, with these `sources`. A failure stays until the
    /// sources change, even if other seeds pass.
    pub(crate) fn note(&mut self, test: &str, sources: u64, passed: u32, failure: Option<FailedSeed>) {
        if test != short_name(test) && !is_own(test) {
            // Earlier releases mixed the results of the tests that share this name.
            self.tests.remove(short_name(test));
        }
        let before = self.tests.remove(test);
        let had_passed = before
            .as_ref()
            .is_some_and(|known| known.had_passed || known.sources != sources && known.is_pass());
        let before = before.filter(|known| known.sources == sources && !known.is_skipped());
        let (earlier, failed, warnings) =
            before.map(|known| (known.passed, known.failure, known.warnings)).unwrap_or_default();
        let failure = failure.or(failed);
        let had_passed = had_passed && failure.is_some();
        let passed = earlier.saturating_add(passed);
        let known = Known { sources, passed, failure, had_passed, warnings, awaits_run: false };
        self.tests.insert(test.to_owned(), known);
    }

    /// Like [`note`](Progress::note), with the warnings. Adds nothing unless the test has passed or a seed has
    /// failed, so that a test that was interrupted does not count as done. A skipped test keeps its result.
    pub(crate) fn note_tally(&mut self, test: &str, sources: u64, tally: &Tally) {
        if tally.first.is_none() && !tally.outcome().is_pass() {
            return;
        }
        let has_result = self.tests.get(test).is_some_and(|known| known.sources == sources);
        if has_result && tally.first.is_none() && tally.warnings.is_skipped(tally.passed.into()) {
            return;
        }
        self.note(test, sources, tally.passed, tally.first.as_ref().map(|first| first.failure.clone()));
        self.tests.entry(test.to_owned()).and_modify(|known| known.warnings.merge(&tally.warnings));
    }

    /// Stores the finding of a failure's recorded run in the tree at `root`. That run has read the servers' variables,
    /// so it may have found more than the first one.
    pub(crate) fn store_finding(root: &Path, test: &str, repeated: &FailedSeed) -> io::Result<()> {
        Progress::update(root, |progress| {
            let stored = progress.tests.get_mut(test).and_then(|known| known.failure.as_mut());
            if let Some(stored) = stored.filter(|stored| stored.seed == repeated.seed) {
                stored.taught_rule.clone_from(&repeated.taught_rule);
            }
        })
    }

    /// Records an update of the project, which has `added` these tests to steps that had passed.
    pub(super) fn note_update(&mut self, added: &[&String]) {
        for test in added {
            if self.known(test).next().is_none() {
                self.tests.insert((*test).clone(), Known::default());
            }
        }
        self.tests.values_mut().for_each(|known| known.awaits_run |= known.failure.is_none());
    }

    /// Whether the project was updated after the last run of a test.
    pub(super) fn awaits_run(&self, test: &str) -> bool {
        self.known(test).any(|known| known.awaits_run)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tests.is_empty()
    }

    fn known(&self, test: &str) -> impl Iterator<Item = &Known> {
        // Only a shared name needs a search.
        let exact = self.tests.get(test);
        let others = exact.is_none().then_some(&self.tests).into_iter().flatten();
        let others = others.filter(move |(name, _)| may_be_same_test(name, test) && !is_own(name));
        others.map(|(_, known)| known).chain(exact)
    }

    /// The warnings of a test with these `sources`, and the number of its runs that passed.
    pub(crate) fn warnings(&self, test: &str, sources: u64) -> (Warnings, u64) {
        let (mut warnings, mut passed) = (Warnings::default(), 0);
        for known in self.known(test).filter(|known| known.sources == sources) {
            warnings.merge(&known.warnings);
            passed += u64::from(known.passed);
        }
        (warnings, passed)
    }

    /// Removes the failure of a test because its seed has now passed with the same sources, which can happen
    /// in real time.
    pub(crate) fn take_back(&mut self, test: &str) {
        if let Some(known) = self.tests.get_mut(test) {
            known.failure = None;
        }
    }

    /// Whether the pass in `tally` outweighs a stored failure of one of its seeds. In real time a seed does not repeat
    /// its run, so with the same sources only a lack of progress is forgiven.
    pub(crate) fn accepts_pass(&self, test: &str, sources: u64, tally: &Tally, time: Time) -> bool {
        let State::Failed(failure) = self.of(test, sources) else { return true };
        let was_late =
            failure.rule.as_deref().and_then(rules::named).is_some_and(|rule| !rules::is_of_safety(rule));
        time == Time::Sim || was_late && !tally.warnings.is_skipped(tally.passed.into())
    }

    /// Whether a test was skipped when it last ran.
    pub(crate) fn is_skipped(&self, test: &str) -> bool {
        self.known(test).any(Known::is_skipped)
    }

    /// Whether a test fails now but passed with earlier sources, so that a change must have broken it.
    pub(crate) fn had_passed(&self, test: &str) -> bool {
        self.known(test).any(|known| known.had_passed)
    }

    /// The seed of the latest failure of a test, with any sources.
    pub(crate) fn failed_seed(&self, test: &str) -> Option<u64> {
        self.known(test).find_map(|known| Some(known.failure.as_ref()?.seed))
    }

    /// The state of a test with these `sources`.
    pub(crate) fn of(&self, test: &str, sources: u64) -> State {
        let all = Vec::from_iter(self.known(test));
        if let Some(failure) = all.iter().filter(|it| it.sources == sources).find_map(|it| it.failure.clone())
        {
            State::Failed(failure)
        } else if all.is_empty()
            || all.iter().any(|result| result.failure.is_some() || result.passed == 0 && !result.awaits_run)
        {
            State::Open
        } else if all.iter().any(|known| known.sources != sources || known.is_skipped()) {
            State::Stale
        } else {
            State::Passed { seeds: all.iter().map(|it| it.passed).fold(0, u32::saturating_add) }
        }
    }
}

/// Selects the run that a command repeats: the only test that matches `test`, with the seed of its latest
/// failure if the user gives none. Builds the suite only if both are known.
pub(crate) fn run_to_repeat(test: &str, seed: Option<&Seed>) -> io::Result<(Selection, Seed)> {
    let workspace = Workspace::find()?;
    let name = workspace.test(test)?;
    let mut seed =
        seed.map_or_else(|| last_failing_seed(workspace.root(), &name), |seed| Ok(seed.clone()))?;
    seed.check_platform(workspace.root()).iter().for_each(|note| eprintln!("{note}"));
    let mut selection = workspace.select(std::slice::from_ref(&name))?;
    selection.tests.retain(|test| may_be_same_test(&test.name, &name));
    selection.tests = vec![selection.one(test)?.clone()];
    Ok((selection, seed))
}

/// Like [`run_to_repeat`], and prefers the last failure that a report has shown. An error has an example of `command`.
pub(crate) fn named_or_last_run(
    workspace: &Workspace,
    test: Option<&str>,
    seed: Option<&Seed>,
    command: &str,
) -> io::Result<(Selection, Seed)> {
    let noted = std::fs::read_to_string(reports_of(workspace.root()).join(suite_protocol::LAST_FAILURE));
    let last = noted.as_deref().ok().and_then(|text| {
        let (test, seed) = text.trim().split_once(' ')?;
        Some((test, seed.parse::<Seed>().ok()?))
    });
    match (test, last) {
        (None, None) => Err(io::Error::other(format!(
            "no failure is known: run your tests first, or name a test and a seed, as in \
             `cargo lab {command} backup_2B 7`"
        ))),
        (None, Some((test, seed))) => run_to_repeat(test, Some(&seed)),
        (Some(test), Some((its, last_seed)))
            if seed.is_none() && may_be_same_test(&workspace.test(test)?, its) =>
        {
            run_to_repeat(test, Some(&last_seed))
        }
        (Some(test), _) => run_to_repeat(test, seed),
    }
}

/// The seed of the latest failure of a test. Prints the seed on standard error. If no failure is known, the
/// error says how to find one.
fn last_failing_seed(root: &Path, test: &str) -> io::Result<Seed> {
    let progress = Progress::read(root)?;
    let Some(seed) = progress.failed_seed(test) else {
        return Err(io::Error::other(format!(
            "no failure of {test} is known: give a seed, or look for one that fails with `cargo lab run {test}`"
        )));
    };
    let sources = Lab::of_test(test).map(|lab| Sources::read(root).of(lab.package()));
    let is_same = sources.is_some_and(|sources| matches!(progress.of(test, sources), State::Failed(_)));
    let changed = if is_same { "" } else { "; the code has changed since, so it may pass now" };
    eprintln!("{test} failed last with seed {seed}{changed}");
    Ok(seed.into())
}

#[cfg(test)]
mod tests {
    use suite_protocol::{Warning, WarningKind};

    use super::*;
    use lab_core::outcome::run::{FinishedRun, RunResult};

    fn failure(seed: u64) -> FailedSeed {
        FailedSeed { seed, rule: None, headline: "it is wrong".into(), taught_rule: None }
    }

    #[test]
    fn results_count_only_for_their_sources() {
        let place = tempfile::tempdir().unwrap();
        let change = |progress: &mut Progress| {
            progress.note("a_2A", 1, 20, None);
            progress.note("a_2A", 1, 5, None);
            progress.note("b_2A", 1, 3, Some(failure(7)));
            progress.note("b_2A", 1, 20, Some(failure(9)));
            progress.note("b_2A", 1, 20, None);
        };
        Progress::update(place.path(), change).unwrap();
        let mut progress = Progress::read(place.path()).unwrap();
        assert_eq!(progress.of("a_2A", 1), State::Passed { seeds: 25 });
        assert_eq!(progress.of("a_2A", 2), State::Stale);
        assert_eq!(
            progress.of("b_2A", 1),
            State::Failed(failure(9)),
            "the latest failure stays, whatever other seeds say"
        );
        assert_eq!([progress.of("b_2A", 2), progress.of("c_2A", 1)], [State::Open, State::Open]);
        progress.take_back("b_2A");
        assert_eq!(progress.of("b_2A", 1), State::Passed { seeds: 43 });
        progress.note("b_2A", 2, 1, None);
        assert_eq!(progress.of("b_2A", 2), State::Passed { seeds: 1 });
    }

    /// A failure with another seed of the same sources does not mean that a change has broken the test.
    #[test]
    fn a_failure_after_a_pass_with_earlier_sources_is_a_regression() {
        let mut progress = Progress::default();
        let mut after = |sources, failure| {
            progress.note("a_2A", sources, 20, failure);
            progress.had_passed("a_2A")
        };
        assert!(!after(1, Some(failure(7))) && !after(2, None) && !after(2, Some(failure(7))));
        assert!(!after(3, None) && after(4, Some(failure(7))) && after(5, Some(failure(7))));
        assert!(!after(6, None) && !after(6, Some(failure(7))));
    }

    #[test]
    fn the_result_of_a_students_copy_leaves_that_of_the_courses_test_alone() {
        for stored in ["a_2A", "lab::a_2A"] {
            let mut progress = Progress::default();
            progress.note(stored, 1, 20, None);
            progress.note("own_tests::a_2A", 1, 0, Some(failure(7)));
            assert_eq!(progress.of("a_2A", 1), State::Passed { seeds: 20 });
            assert_eq!(progress.of("own_tests::a_2A", 1), State::Failed(failure(7)));
        }
    }

    #[test]
    fn a_file_that_cannot_be_read_is_named() {
        let place = tempfile::tempdir().unwrap();
        write_whole(&place.path().join(FILE), "{").unwrap();
        let error = Progress::read(place.path()).unwrap_err().to_string();
        assert!(error.contains("progress.json") && error.contains("delete it"), "{error}");
    }

    #[test]
    fn sources_are_the_files_that_are_compiled_for_a_lab() {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| write_whole(&place.path().join(name), text).unwrap();
        put("raft/src/raft.rs", "1");
        let [raft, kvraft] = [Package::named("raft").unwrap(), Package::named("kvraft").unwrap()];
        let before = Sources::read(place.path());
        for beside in ["raft/src/.raft.rs.swp", "raft/src/raft.rs~", "raft/src/4913", "raft/Cargo.lock"] {
            put(beside, "2");
        }
        assert_eq!(Sources::read(place.path()), before, "what editors leave is no source");
        let moved = tempfile::tempdir().unwrap();
        write_whole(&moved.path().join("raft/src/raft.rs"), "1").unwrap();
        assert_eq!(Sources::read(moved.path()), before, "a tree that was moved is the same");
        put("kvraft/src/server.rs", "3");
        put("raft/tests/suite.rs", "4");
        let later = Sources::read(place.path());
        assert!(later.of(raft) != before.of(raft) && later.of(kvraft) != before.of(kvraft));
        put("raft/tests/suite.rs", "5");
        assert_eq!(
            Sources::read(place.path()).of(kvraft),
            later.of(kvraft),
            "another lab's tests do not matter"
        );
        put("raft/src/raft.rs", "6");
        assert_ne!(Sources::read(place.path()).of(kvraft), later.of(kvraft), "what it builds on does");
        assert_eq!(
            Sources::read(place.path()).of(Package::named("ping").unwrap()),
            before.of(Package::named("ping").unwrap()),
            "lab 0 stands alone"
        );
    }

    /// Regression test: after Ctrl-C, one seed that had passed made a step count as done.
    #[test]
    fn a_test_without_an_outcome_is_not_stored() {
        let (mut progress, mut tally) = (Progress::default(), Tally::new(&[1, 2]));
        for (seed, state) in [(1, State::Open), (2, State::Passed { seeds: 2 })] {
            tally.count(seed, FinishedRun { result: RunResult::Passed, ..FinishedRun::unknown("") });
            progress.note_tally("a_2A", 1, &tally);
            assert_eq!(progress.of("a_2A", 1), state);
        }
    }

    #[test]
    fn a_recorded_run_adds_its_finding_to_the_failure_of_its_seed() {
        let place = tempfile::tempdir().unwrap();
        Progress::update(place.path(), |progress| progress.note("a_2A", 1, 0, Some(failure(7)))).unwrap();
        let found = |seed| FailedSeed { taught_rule: Some("step-down".into()), ..failure(seed) };
        for (seed, stored) in [(8, failure(7)), (7, found(7))] {
            Progress::store_finding(place.path(), "a_2A", &found(seed)).unwrap();
            assert_eq!(Progress::read(place.path()).unwrap().of("a_2A", 1), State::Failed(stored));
        }
    }

    #[test]
    fn windows_and_its_container_agree_on_the_fingerprint() {
        let of = |root, path: &str| fingerprint_below(root, vec![(path.to_owned(), b"text".to_vec())]);
        assert_eq!(of(r"C:\labs", r"C:\labs\raft\src\raft.rs"), of("/labs", "/labs/raft/src/raft.rs"));
    }

    fn pass_with(kind: WarningKind) -> Tally {
        let (mut tally, warnings) = (Tally::new(&[7]), vec![Warning { kind, text: "why".into() }]);
        tally.count(7, FinishedRun { result: RunResult::Passed, warnings, ..FinishedRun::unknown("") });
        tally
    }

    /// Some correct designs never meet a test's precondition, so that counts as a pass.
    #[test]
    fn a_skipped_test_is_not_done_until_it_has_run() {
        let mut progress = Progress::default();
        let mut after = |sources, kind| {
            progress.note_tally("a_2A", sources, &pass_with(kind));
            progress.of("a_2A", sources)
        };
        assert_eq!(after(1, WarningKind::Skipped), State::Stale);
        assert_eq!(after(1, WarningKind::NotExercised), State::Passed { seeds: 1 });
        assert_eq!(after(1, WarningKind::Skipped), State::Passed { seeds: 1 });
        assert_eq!(after(2, WarningKind::Skipped), State::Stale);
        progress.note("a_2A", 3, 0, Some(failure(7)));
        assert!(!progress.had_passed("a_2A"));
    }

    #[test]
    fn a_pass_in_real_time_forgives_only_a_lack_of_progress() {
        let (ran, skipped) = (pass_with(WarningKind::Suspicious), pass_with(WarningKind::Skipped));
        for (rule, is_forgiven) in [(Some("no-agreement"), true), (Some("commit-rule"), false), (None, false)]
        {
            let mut progress = Progress::default();
            progress.note("a_2A", 1, 0, Some(FailedSeed { rule: rule.map(str::to_owned), ..failure(7) }));
            let accepts = |sources, tally, time| progress.accepts_pass("a_2A", sources, tally, time);
            assert_eq!(accepts(1, &ran, Time::Real), is_forgiven, "{rule:?}");
            assert!(
                accepts(2, &ran, Time::Real)
                    && accepts(1, &ran, Time::Sim)
                    && !accepts(1, &skipped, Time::Real)
            );
        }
    }

    #[test]
    fn commands_that_store_results_at_once_lose_none() {
        let place = tempfile::tempdir().unwrap();
        let pass = || Progress::update(place.path(), |progress| progress.note("a_2A", 1, 1, None)).unwrap();
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| (0..50).for_each(|_| pass()));
            }
        });
        assert_eq!(Progress::read(place.path()).unwrap().of("a_2A", 1), State::Passed { seeds: 200 });
    }
}
