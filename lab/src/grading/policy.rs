//! The policy of a course: the tests to grade, their seeds and points, and the limits.
//!
//! The staff keeps it in a TOML file, whose settings `docs/staff/policy.md` describes. Students get a copy without
//! secrets ([`Policy::for_students`]), for `cargo lab run --policy`.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hmac_sha256::HMAC;
use serde::{Deserialize, Serialize};
use suite_protocol::{Order, WITHOUT, limits};
use toml::value::Datetime;

use super::cap::CapPolicy;
use super::named_tests::{known_rule, with_suggestion};
use super::our_names;
use super::rounding::total;
use super::scoring::{Deduction, DeductionPolicy, ScoredTest, Scoring};
use crate::course::labs::{Lab, own_rules};
use crate::course::names::Names;
use crate::course::syllabus::Syllabus;
use crate::course::{staff_file, test_names};
use crate::engine::batches::Batches;
use crate::engine::protocol::Instructions;
use crate::engine::workspace::short_name;
use crate::system::files::{digest, naming, read_text};
use crate::system::typed_toml;

/// The limit of real time for a run, as a multiple of its limit of CPU time. A run that reaches it was slowed
/// down by the machine.
pub const SLOWEST: u64 = 10;
/// The maximum number of seeds for one test.
pub const SEEDS_MAX: u32 = 10_000;
/// The name of an assignment if the policy gives none.
pub const ASSIGNMENT: &str = "raft labs";
/// The minimum length of a secret, in bytes.
const SECRET_MIN: usize = 16;
/// A test's share of a lab's points is a multiple of this. Such numbers add up without rounding errors, so a
/// course system that sums the tests gets 40 for full marks, and not 39.99999.
const SHARE_STEP: f64 = 1.0 / (1_u64 << 40) as f64;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Policy {
    pub assignment: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    course: Option<Syllabus>,
    /// The names of the course's labs, if the policy or the staff's file names a course.
    #[serde(skip)]
    names: Option<Names>,
    pub labs: Vec<Lab>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    only: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    secret_file: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hidden: Option<PathBuf>,
    /// Whether this is the students' copy of a policy that grades further tests.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    omits_tests: bool,
    /// Whether to grade although the simulator has missed a known race.
    #[serde(skip_serializing)]
    pub allow_missed_races: bool,
    pub visibility: Visibility,
    pub points: f64,
    /// The points of each lab. If they are given, the points of tests are weights within their lab.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    lab_points: BTreeMap<Lab, f64>,
    /// Each test's share of `lab_points`, by its full name. See [`Policy::share_points`].
    #[serde(skip)]
    shares: BTreeMap<String, f64>,
    /// Full marks in each lab. See [`Policy::share_points`].
    #[serde(skip)]
    pub(super) lab_maxima: BTreeMap<Lab, f64>,
    #[serde(skip_serializing_if = "Scoring::is_default")]
    pub scoring: Scoring,
    #[serde(skip_serializing_if = "Option::is_none")]
    deduction: Option<DeductionPolicy>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) cap: Option<CapPolicy>,
    pub seeds: SeedPolicy,
    pub limits: LimitPolicy,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deadline: Option<DeadlinePolicy>,
    /// The name of the course's time zone. Only the grader looks it up, so that students build no table of zones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// The minutes after the deadline, and after each late day, in which work costs nothing more.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub grace_minutes: Option<u32>,
    /// The rules that only the grader on Gradescope applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gradescope: Option<GradescopePolicy>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    test: BTreeMap<String, TestPolicy>,
    /// The files and directories that contain the secret and the hidden tests.
    #[serde(skip)]
    pub secret_paths: Vec<PathBuf>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SeedPolicy {
    pub published: Published,
    /// The number of seeds derived from the secret.
    pub derived: u32,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Published {
    pub first: u64,
    pub count: u32,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LimitPolicy {
    pub run_s: u64,
    pub test_s: u64,
    pub build_s: u64,
    pub memory_mib: u64,
    pub processes: u64,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeadlinePolicy {
    /// A date and time with an offset from UTC.
    pub due: Datetime,
    #[serde(default)]
    pub points_per_day: f64,
    /// A percentage of the maximum, as in Canvas's late policy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent_per_day: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub days_max: Option<u32>,
    /// Without it, the grader deducts where nobody else is known to, and asks elsewhere.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deducted_by: Option<DeductedBy>,
}

/// The one party that deducts points for late work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum DeductedBy {
    /// The grader, by the policy. The course system's own late penalties are off
    Grader,
    /// The course system or the host, by its own settings. The grader deducts nothing
    CourseSystem,
    /// Late work loses nothing
    Nobody,
}

/// The policy's table `gradescope`.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct GradescopePolicy {
    /// Whether the grader deducts for late work there, in place of `deadline.deducted_by`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deduct_late: Option<bool>,
    /// The number of attempts that get a verdict.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempts_max: Option<u32>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct TestPolicy {
    #[serde(skip_serializing_if = "Option::is_none")]
    points: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    visibility: Option<Visibility>,
    /// The rules that the test exists for, in place of those that its lab declares.
    #[serde(skip_serializing_if = "Option::is_none")]
    rules: Option<Vec<String>>,
}

/// When students may see the result of a test. Only formats that hide results themselves contain the reports
/// of tests that are not visible at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Visibility {
    Visible,
    AfterDueDate,
    AfterPublished,
    Hidden,
}

impl Default for Policy {
    /// The defaults for missing keys.
    fn default() -> Policy {
        Policy {
            assignment: ASSIGNMENT.into(),
            course: None,
            names: None,
            labs: Lab::graded().collect(),
            only: Vec::new(),
            secret: None,
            secret_file: None,
            hidden: None,
            omits_tests: false,
            allow_missed_races: false,
            visibility: Visibility::Visible,
            points: 1.0,
            lab_points: BTreeMap::new(),
            shares: BTreeMap::new(),
            lab_maxima: BTreeMap::new(),
            scoring: Scoring::default(),
            deduction: None,
            cap: None,
            seeds: SeedPolicy::default(),
            limits: LimitPolicy::default(),
            deadline: None,
            time_zone: None,
            grace_minutes: None,
            gradescope: None,
            test: BTreeMap::new(),
            secret_paths: Vec::new(),
        }
    }
}

impl Default for SeedPolicy {
    fn default() -> SeedPolicy {
        SeedPolicy { published: Published { first: 1, count: 10 }, derived: 20 }
    }
}

impl Default for LimitPolicy {
    fn default() -> LimitPolicy {
        LimitPolicy {
            run_s: 60,
            test_s: 600,
            build_s: 300,
            memory_mib: limits::MEMORY_MIB,
            processes: limits::THREADS_MAX,
        }
    }
}

impl SeedPolicy {
    /// The seeds of a test without duplicates: first the published ones, then those derived from the secret.
    pub fn seeds(self, secret: &str, assignment: &str, test: &str) -> Vec<u64> {
        let Published { first, count } = self.published;
        let mut seeds: Vec<u64> = (first..first.saturating_add(count.into())).collect();
        let wanted = seeds.len() + self.derived as usize;
        for number in 0_u64.. {
            if seeds.len() >= wanted {
                break;
            }
            let seed = derive(secret, assignment, short_name(test), number);
            if !seeds.contains(&seed) {
                seeds.push(seed);
            }
        }
        seeds
    }
}

/// Derives a seed with HMAC-SHA256. Without the secret, neither the test's name nor other seeds reveal it. It
/// has 33 bits, so that it is short enough to type.
fn derive(secret: &str, assignment: &str, test: &str, number: u64) -> u64 {
    let mut mac = HMAC::new(secret);
    for part in ["labgrade seeds 1", assignment, test] {
        // Include the lengths, so that different lists of parts never give the same bytes.
        mac.update((part.len() as u64).to_le_bytes());
        mac.update(part);
    }
    mac.update(number.to_le_bytes());
    let digest = mac.finalize();
    digest.iter().take(8).fold(0, |seed, byte| seed << 8 | u64::from(*byte)) >> 31
}

impl Policy {
    /// The policy without a policy file. It has only published seeds, because there is no secret.
    pub fn without_secret() -> Policy {
        let mut policy = Policy::default();
        policy.seeds.derived = 0;
        policy
    }

    /// The course that the policy names. Without one, the first course that has all its labs, or else the default.
    pub fn syllabus(&self) -> Syllabus {
        self.course.unwrap_or_else(|| our_names::course_with(&self.labs))
    }

    /// Reads and checks a policy and the files that it names. Each error names the file.
    pub fn read(path: &Path) -> io::Result<Policy> {
        Policy::read_with(path, None)
    }

    /// Like [`read`](Policy::read), with the course and the names that its staff have chosen.
    pub fn read_with(path: &Path, of_staff: Option<Names>) -> io::Result<Policy> {
        let policy = Policy::read_without_hidden_tests(path, of_staff)?;
        match policy.hidden.as_ref().filter(|hidden| !hidden.is_dir()) {
            Some(hidden) => {
                Err(naming(path)(io::Error::other(format!("`hidden`: {} is no directory", hidden.display()))))
            }
            None => Ok(policy),
        }
    }

    /// Reads a policy for the tests of the student's tree at `root`. It needs no directory of hidden tests.
    pub(crate) fn read_for_tree(path: &Path, root: &Path) -> io::Result<Policy> {
        let mut policy = Policy::read_without_hidden_tests(path, names_of_staff(root)?)?;
        policy.check_names(root).map_err(|why| {
            let remedy = "If the test is new, run `cargo lab update`; if it is hidden, ask for a new policy";
            naming(path)(io::Error::other(format!("{why}. {remedy}")))
        })?;
        let packages: BTreeSet<_> = policy.labs.iter().map(|lab| lab.package()).collect();
        let tests = Vec::from_iter(packages.into_iter().flat_map(|package| test_names::tests(root, package)));
        policy.share_points(tests.iter().map(String::as_str));
        Ok(policy)
    }

    fn read_without_hidden_tests(path: &Path, of_staff: Option<Names>) -> io::Result<Policy> {
        let wrong = |what: String| naming(path)(io::Error::other(what));
        let text = read_text(path).map_err(naming(path))?;
        let mut policy = Policy::parse(&text, of_staff).map_err(wrong)?;
        let beside = |name: &Path| path.parent().unwrap_or(Path::new(".")).join(name);
        policy.secret_paths.extend(policy.secret.is_some().then(|| path.to_owned()));
        if let Some(file) = policy.secret_file.take() {
            if policy.secret.is_some() {
                return Err(wrong("there is both `secret` and `secret_file`: give one of them".into()));
            }
            let file = beside(&file);
            policy.secret = Some(read_text(&file).map_err(naming(&file))?.trim().to_owned());
            policy.secret_paths.push(file);
        }
        policy.hidden = policy.hidden.as_deref().map(beside);
        policy.secret_paths.extend(policy.hidden.clone());
        policy.check().map_err(wrong)?;
        Ok(policy)
    }

    fn parse(text: &str, of_staff: Option<Names>) -> Result<Policy, String> {
        /// The key that gives the others their meaning.
        #[derive(Deserialize)]
        struct Choice {
            course: Option<Syllabus>,
        }
        let Choice { course } = typed_toml::parse(text)?;
        let names = of_staff.filter(|names| course.is_none_or(|course| course == names.syllabus()));
        let names = names.or(course.map(Names::of));
        let written: toml::Table = typed_toml::parse(text)?;
        let is_misplaced = |key: &&str| written.get("deadline").is_some_and(|table| table.get(key).is_some());
        if let Some(key) = ["grace_minutes", "time_zone"].into_iter().find(is_misplaced) {
            return Err(format!("`{key}` is in the table `deadline`: write it above the first table"));
        }
        let mut table = written.clone();
        our_names::translate(&mut table, names.as_ref())?;
        // Only errors from the text have the number of their line.
        let mut policy: Policy = match table == written {
            true => typed_toml::parse(text)?,
            false => table.try_into().map_err(|error| error.to_string())?,
        };
        policy.course = names.as_ref().map(Names::syllabus);
        if let Some(course) = policy.course.filter(|_| !written.contains_key("labs")) {
            policy.labs = course.graded().collect();
        }
        Ok(Policy { names, ..policy })
    }

    /// Keeps only the labs that `words` name; an empty list keeps all. Returns an error for any other lab.
    pub fn keep_labs(&mut self, words: &[String], of_staff: Option<&Names>) -> Result<(), String> {
        let mut kept = Vec::new();
        for word in words {
            kept.extend(our_names::labs(self.names.as_ref().or(of_staff), word)?);
        }
        if let Some(lab) = kept.iter().find(|lab| !self.labs.contains(lab)) {
            return Err(format!("lab {lab} is not in the policy"));
        }
        self.labs.retain(|lab| words.is_empty() || kept.contains(lab));
        Ok(())
    }

    fn check(&self) -> Result<(), String> {
        if self.labs.is_empty() {
            return Err("`labs` is empty, so nothing would be graded".into());
        }
        if let Some(DeadlinePolicy { due, .. }) = self.deadline {
            if due.date.is_none() || due.time.is_none() || due.offset.is_none() {
                return Err(format!(
                    "`deadline.due` is {due}: it needs date, time and offset from UTC, as in 2026-12-01T23:59:00+01:00"
                ));
            }
        }
        if self.grace_minutes.is_some() && self.deadline.is_none() {
            return Err("`grace_minutes` needs a `deadline`".into());
        }
        let GradescopePolicy { deduct_late, attempts_max } = self.gradescope.unwrap_or_default();
        if deduct_late == Some(true) && self.deadline.is_none() {
            return Err("`gradescope.deduct_late` needs a `deadline`".into());
        }
        if attempts_max == Some(0) {
            return Err("`gradescope.attempts_max` is 0: leave it out to allow any number".into());
        }
        self.check_points()?;
        self.check_scoring()?;
        let SeedPolicy { published, derived } = self.seeds;
        match self.secret.as_ref().map(String::len) {
            None if derived > 0 => {
                return Err(format!(
                    "`seeds.derived` is {derived}, but there is no `secret` that they could follow from"
                ));
            }
            Some(length) if length < SECRET_MIN => {
                return Err(format!("the secret has {length} bytes; below {SECRET_MIN} it might be guessed"));
            }
            _ => {}
        }
        let seeds = u64::from(published.count) + u64::from(derived);
        if seeds == 0 || seeds > u64::from(SEEDS_MAX) {
            return Err(format!(
                "there are {seeds} seeds for each test: at least 1, and at most {SEEDS_MAX}"
            ));
        }
        let LimitPolicy { run_s, test_s, build_s, memory_mib, processes } = self.limits;
        let limits = [("run_s", run_s), ("test_s", test_s), ("build_s", build_s), ("memory_mib", memory_mib)];
        if let Some((name, _)) = limits.iter().chain(&[("processes", processes)]).find(|(_, it)| *it == 0) {
            return Err(format!("`limits.{name}` is 0"));
        }
        if run_s > test_s {
            return Err(
                "`limits.run_s` is more than `limits.test_s`, which holds for all runs of a test".into()
            );
        }
        Ok(())
    }

    fn check_points(&self) -> Result<(), String> {
        let named = self.test.iter().filter_map(|(name, test)| Some((name.as_str(), test.points?)));
        let labs = self.lab_points.iter().map(|(lab, points)| (lab.name(), *points));
        let late = self.deadline.iter().map(|deadline| ("each late day", deadline.points_per_day));
        for (name, points) in named.chain(labs).chain(late).chain([("each test", self.points)]) {
            if !(points.is_finite() && points >= 0.0) {
                return Err(format!("`points` of {name} is {points}: points are 0 or more"));
            }
        }
        let is_missing = |lab: &&Lab| !self.lab_points.is_empty() && !self.lab_points.contains_key(lab);
        if let Some(lab) = self.labs.iter().find(is_missing) {
            return Err(format!("`lab_points` lacks lab {lab}: give its points, or leave it out of `labs`"));
        }
        if let Some(DeadlinePolicy { percent_per_day: Some(percent), points_per_day, .. }) = self.deadline {
            if !(0.0..=100.0).contains(&percent) {
                return Err(format!("`deadline.percent_per_day` is {percent}: it must be from 0 to 100"));
            }
            if points_per_day > 0.0 {
                return Err("there is both `points_per_day` and `percent_per_day`: give one of them".into());
            }
        }
        Ok(())
    }

    fn check_scoring(&self) -> Result<(), String> {
        let named = Vec::from_iter(self.test.values().filter_map(|test| test.rules.as_ref()));
        if self.scoring == Scoring::ByTest && (self.deduction.is_some() || !named.is_empty()) {
            return Err("`deduction` and a test's `rules` need `scoring = \"by-rule\"`".into());
        }
        if self.scoring == Scoring::ByTest && self.cap.is_some() {
            return Err("`cap` needs `scoring = \"by-rule\"`".into());
        }
        self.cap.iter().try_for_each(CapPolicy::check)?;
        let DeductionPolicy { percent_per_rule, percent_max } = self.deduction.unwrap_or_default();
        for (name, percent) in [("percent_per_rule", percent_per_rule), ("percent_max", percent_max)] {
            if !(0.0..=100.0).contains(&percent) {
                return Err(format!("`deduction.{name}` is {percent}: it must be from 0 to 100"));
            }
        }
        named.into_iter().flatten().try_for_each(|name| known_rule(name).map(drop))
    }

    /// Checks the test names in the policy. `tests` are the full names of all tests.
    pub fn check_tests<'a>(&self, tests: impl Iterator<Item = &'a str>) -> Result<(), String> {
        let tests: BTreeSet<&str> = tests.map(short_name).collect();
        // A policy may name tests of labs that it does not grade at the moment.
        let is_graded = |name: &&str| Lab::of_test(name).is_none_or(|lab| self.labs.contains(&lab));
        let named = self.named_tests().into_iter().filter(is_graded);
        let unknown = named.filter(|name| !tests.contains(name));
        let unknown: Vec<_> = unknown.map(|name| with_suggestion(name, tests.iter().copied())).collect();
        if !unknown.is_empty() {
            let labs: Vec<_> = self.labs.iter().map(|lab| lab.name()).collect();
            return Err(format!("there is no such test in labs {}: {}", labs.join(", "), unknown.join(", ")));
        }
        if tests.iter().all(|test| !self.grades(test) || self.points_of(test) == 0.0) {
            return Err("all tests have 0 points".into());
        }
        for lab in self.labs.iter().filter(|lab| self.lab_points.get(lab).is_some_and(|it| *it > 0.0)) {
            if !tests.iter().any(|test| lab.has(test) && self.grades(test) && self.weight_of(test) > 0.0) {
                return Err(format!("nobody can earn the `lab_points` of {lab}: none of its tests counts"));
            }
        }
        self.check_cap(tests.into_iter())
    }

    /// Divides the points of each lab among its graded tests, by their weights, and notes each lab's maximum. `tests`
    /// are all tests of the labs, even if only some of them will run.
    pub fn share_points<'a>(&mut self, tests: impl Iterator<Item = &'a str>) {
        let tests = Vec::from_iter(tests.filter(|test| self.grades(test) && self.weight_of(test) > 0.0));
        for (lab, points) in &self.lab_points {
            let of_lab = || tests.iter().filter(|test| lab.has(test));
            let total: f64 = of_lab().map(|test| self.weight_of(test)).sum();
            let points_for = |weight: f64| (weight / total * points / SHARE_STEP).round() * SHARE_STEP;
            let mut before = 0.0;
            for test in of_lab() {
                let after = before + self.weight_of(test);
                self.shares.insert((*test).to_owned(), points_for(after) - points_for(before));
                before = after;
            }
        }
        let maximum =
            |lab: &Lab| total(tests.iter().filter(|test| lab.has(test)).map(|test| self.points_of(test)));
        self.lab_maxima = self.labs.iter().map(|lab| (*lab, maximum(lab))).collect();
    }

    /// The part of the policy that affects the runs of these labs, and therefore which tests pass. Leaves out
    /// points, deductions, the cap, visibility, the location of hidden tests, the deadline and the attempts.
    pub fn of_runs(&self, labs: &[Lab]) -> Policy {
        let Policy { points, visibility, .. } = Policy::default();
        let policy = Policy { lab_points: BTreeMap::new(), deduction: None, time_zone: None, ..self.clone() };
        let policy = Policy { cap: None, grace_minutes: None, gradescope: None, ..policy };
        let only_rules = |(name, test): (&String, &TestPolicy)| {
            Some((name.clone(), TestPolicy { rules: Some(test.rules.clone()?), ..TestPolicy::default() }))
        };
        let (hidden, deadline, test) = (None, None, self.test.iter().filter_map(only_rules).collect());
        Policy { course: None, labs: labs.to_owned(), points, visibility, hidden, deadline, test, ..policy }
    }

    /// A digest of the settings that decide how many runs a lab has with the published seeds.
    pub fn workload(&self) -> String {
        digest([format!("{} {:?}", self.seeds.published.count, self.only).as_bytes()])
    }

    /// A digest of the points and the visibility of tests.
    pub fn points_digest(&self) -> serde_json::Result<String> {
        let mut points = serde_json::to_string(&(self.points, self.visibility, &self.test))?;
        if !self.lab_points.is_empty() {
            points += &serde_json::to_string(&self.lab_points)?;
        }
        if let Some(deduction) = &self.deduction {
            points += &serde_json::to_string(deduction)?;
        }
        if let Some(cap) = &self.cap {
            points += &serde_json::to_string(cap)?;
        }
        Ok(digest([points.as_bytes()]))
    }

    /// Whether a test of the graded labs is graded. `test` may be the full name or the short one.
    pub fn grades(&self, test: &str) -> bool {
        if test_names::is_own(test) {
            return false;
        }
        if !self.only.is_empty() {
            return self.only.iter().any(|name| name == short_name(test));
        }
        !test_names::is_advice(test) || self.test.contains_key(short_name(test))
    }

    /// The points for a test. `test` may be the full name or the short one. If the policy has points for each
    /// lab, call [`share_points`](Policy::share_points) first.
    pub fn points_of(&self, test: &str) -> f64 {
        let is_it = |(name, _): &(&String, &f64)| short_name(name) == short_name(test);
        let share = self.shares.get(test).or_else(|| Some(self.shares.iter().find(is_it)?.1));
        share.copied().unwrap_or_else(|| self.weight_of(test))
    }

    fn weight_of(&self, test: &str) -> f64 {
        self.test.get(short_name(test)).and_then(|test| test.points).unwrap_or(self.points)
    }

    pub fn visibility_of(&self, test: &str, is_hidden: bool) -> Visibility {
        let usual = if is_hidden { Visibility::Hidden } else { self.visibility };
        self.test.get(short_name(test)).and_then(|test| test.visibility).unwrap_or(usual)
    }

    /// The seeds of a test without duplicates, the published ones first.
    pub fn seeds_of(&self, test: &str) -> Vec<u64> {
        self.seeds.seeds(self.secret.as_deref().unwrap_or_default(), &self.assignment, test)
    }

    /// The batches in which the seeds of a test are tried.
    pub fn batches_of(&self, test: &str) -> Batches {
        let cpu_max = Duration::from_secs(self.limits.test_s);
        let mut batches = Batches::graded(&self.seeds_of(test), self.seeds.published.count as usize, cpu_max);
        batches.own_rules = (self.scoring == Scoring::ByRule).then(|| self.own_rules_of(test));
        batches
    }

    /// The rules that a test exists for, by the policy or else by its lab.
    pub(super) fn own_rules_of(&self, test: &str) -> Vec<String> {
        let named = self.test.get(short_name(test)).and_then(|test| test.rules.as_ref());
        named.cloned().unwrap_or_else(|| own_rules(short_name(test)))
    }

    /// The cost of a broken rule. `None` unless the policy scores by rule.
    pub fn deduction_policy(&self) -> Option<DeductionPolicy> {
        (self.scoring == Scoring::ByRule).then(|| self.deduction.unwrap_or_default())
    }

    /// The deductions for broken rules.
    pub fn deductions(&self, tests: &[ScoredTest<'_>]) -> Vec<Deduction> {
        self.deduction_policy().map(|it| it.apply(tests)).unwrap_or_default()
    }

    /// The instructions for a graded run: its limits, its review, and the scoring.
    pub fn instructions(&self) -> Instructions {
        let mut instructions = self.instructions_of_replay(&[]);
        instructions.order.scores_by_rule = self.scoring == Scoring::ByRule;
        instructions
    }

    /// Those for a run that repeats a graded one up to a failure, which came `after` tolerated violations under these
    /// rules.
    pub fn instructions_of_replay(&self, after: &[String]) -> Instructions {
        let LimitPolicy { run_s, memory_mib, processes, .. } = self.limits;
        let (cpu_max, threads_max) = (Some(Duration::from_secs(run_s)), usize::try_from(processes).ok());
        let order = Order { is_reviewed: true, cpu_max, threads_max, ..Order::default() };
        let variables = Vec::from_iter((!after.is_empty()).then(|| (WITHOUT, after.join(","))));
        Instructions { order, variables }
            .with("LAB_TIMEOUT", run_s.saturating_mul(SLOWEST))
            .with("LAB_MEMORY", memory_mib)
    }

    /// Whether this may be the students' copy of a policy with secret seeds, which does not say so.
    pub(crate) fn may_lack_seeds(&self) -> bool {
        self.secret.is_none()
    }

    /// The tests that the policy names, in `only` or with settings of their own.
    pub fn named_tests(&self) -> BTreeSet<&str> {
        self.test.keys().chain(&self.only).map(String::as_str).collect()
    }

    /// The reasons why the grader's points may differ from those that this policy gives at home, a sentence each.
    pub fn differences_at_home(&self) -> Vec<&'static str> {
        let omits_tests = self.omits_tests || self.hidden.is_some() && self.only.is_empty();
        let reasons = [
            (omits_tests, "The grader also runs tests that are not published, so its total will differ."),
            (
                omits_tests && !self.lab_points.is_empty(),
                "Those tests take a share of their lab's points, so a published test may be worth less than here.",
            ),
            (omits_tests && self.cap.is_some(), "One of those tests may also cap its lab."),
            (self.deadline.is_some(), "The points at home include no deduction for late work."),
        ];
        reasons.into_iter().filter_map(|(holds, reason)| holds.then_some(reason)).collect()
    }

    /// The part of the policy that students may know: without the secret, derived seeds, hidden tests, and the
    /// tests of `only` that are not visible. The other tests keep their points and rules. `is_hidden` says whether a
    /// test is in the directory `hidden` only. Returns an error if no test would be left, because a policy with an
    /// empty `only` has all tests.
    pub fn for_students(&self, is_hidden: impl Fn(&str) -> bool) -> Result<Policy, String> {
        let mut policy = Policy { secret: None, hidden: None, gradescope: None, ..self.clone() };
        policy.seeds.derived = 0;
        let is_shown =
            |test: &str| !is_hidden(test) && self.visibility_of(test, false) == Visibility::Visible;
        policy.only.retain(|test| is_shown(test));
        policy.omits_tests |=
            if self.only.is_empty() { self.hidden.is_some() } else { policy.only.len() < self.only.len() };
        policy.test.retain(|test, settings| {
            if is_shown(test) {
                return true;
            }
            settings.visibility = None;
            let is_graded = Lab::of_test(test).is_some_and(|lab| self.labs.contains(&lab));
            let runs_at_home = is_graded && self.only.is_empty() && !is_hidden(test);
            // Advice counts because the policy names it.
            runs_at_home
                && (settings.points.is_some() || settings.rules.is_some() || test_names::is_advice(test))
        });
        if policy.only.is_empty() && !self.only.is_empty() {
            return Err(
                "students can see none of the tests in `only`, so there is no copy for them: add a test \
                        of the course's suites with `visibility = \"visible\"`, or publish no policy"
                    .into(),
            );
        }
        Ok(policy)
    }
}

/// The course and the names that the staff have chosen for the clone, image or tree at `root`, if any.
pub fn names_of_staff(root: &Path) -> io::Result<Option<Names>> {
    staff_file::release(root)?.map(|release| release.names().map_err(io::Error::other)).transpose()
}

/// A number of points as it is shown: with at most two decimals.
pub fn points_text(points: f64) -> String {
    // An empty sum is -0.
    let text = format!("{:.2}", points + 0.0);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn read(text: &str) -> io::Result<Policy> {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("policy.toml");
        fs::write(&path, text).unwrap();
        fs::write(place.path().join("key"), "a key of the course\n").unwrap();
        fs::create_dir(place.path().join("unseen")).unwrap();
        Policy::read(&path)
    }

    const SECRET: &str = "secret = \"sixteen bytes or more\"\n";
    const DEADLINE: &str = "[deadline]\ndue = 2026-12-01T23:59:00+01:00\n";

    #[test]
    fn mistakes_are_named() {
        for (text, what) in [
            ("labs = []", "nothing would be graded"),
            ("labs = [\"2z\"]", "`2z` is not a lab; labs are L0, 2A"),
            ("course = 2062", "`2062` is not a course; courses are 2023, 2026"),
            ("assigment = \"x\"", "unknown field `assigment`"),
            ("assignment =\u{a0}\"Lab 2\"", "a no-break space"),
            ("scoring = 'by\u{2011}rule'", "a typographic dash"),
            ("points = -1.0", "points are 0 or more"),
            ("scoring = 'by_rule'", "expected `by-test` or `by-rule`"),
            ("deduction.percent_max = 20", "need `scoring = \"by-rule\"`"),
            ("scoring = 'by-rule'\ndeduction.percent_per_rule = 101", "from 0 to 100"),
            ("scoring = 'by-rule'\ntest.a_2A.rules = ['comit-rule']", "comit-rule (perhaps commit-rule)"),
            ("cap.percent = 50", "`cap` needs `scoring"),
            ("scoring = 'by-rule'\ncap.percent = 101", "`cap.percent` is 101"),
            ("scoring = 'by-rule'\ncap = { percent = 50, rules = [] }", "`cap.rules` is empty"),
            ("scoring = 'by-rule'\ncap = { percent = 50, rules = ['comit-rule'] }", "perhaps commit-rule"),
            ("scoring = 'by-rule'\ncap = { percent = 50, rules = ['heartbeats'] }", "not of safety"),
            (&format!("{DEADLINE}deducted_by = 'canvas'"), "expected one of `grader`, `course-system`"),
            ("grace_minutes = 1", "needs a `deadline`"),
            ("[gradescope]\ndeduct_late = true", "`gradescope.deduct_late` needs a `deadline`"),
            ("[gradescope]\nattempts_max = 0", "`gradescope.attempts_max` is 0"),
            (&format!("grace_minutes = -1\n{DEADLINE}"), "grace_minutes"),
            (&format!("{DEADLINE}grace_minutes = 1"), "write it above the first table"),
            ("points = nan", "points are 0 or more"),
            ("lab_points.2A = -1", "`points` of 2A is -1"),
            ("lab_points = { 2 = 1, 2A = 1 }", "2A is given twice"),
            ("lab_points.2Z = 1", "`2Z` is not a lab"),
            ("labs = ['2A', '2B']\nlab_points.2A = 1", "`lab_points` lacks lab 2B"),
            (&format!("{DEADLINE}percent_per_day = 101"), "from 0 to 100"),
            (&format!("{DEADLINE}percent_per_day = 10\npoints_per_day = 1"), "give one of them"),
            ("", "there is no `secret`"),
            ("secret = \"short\"", "5 bytes"),
            (&format!("{SECRET}secret_file = \"key\""), "both `secret` and `secret_file`"),
            ("secret_file = \"nowhere\"", "nowhere"),
            (&format!("{SECRET}hidden = \"nowhere\""), "is no directory"),
            (&format!("{SECRET}visibility = \"secret\""), "unknown variant `secret`"),
            ("[seeds]\nderived = 0\npublished = { first = 1, count = 0 }", "0 seeds"),
            (&format!("{SECRET}[seeds]\nderived = 100000"), "100010 seeds"),
            (&format!("{SECRET}[limits]\nmemory_mib = 0"), "`limits.memory_mib` is 0"),
            (&format!("{SECRET}[limits]\nrun_s = 60\ntest_s = 50"), "more than `limits.test_s`"),
            (&format!("{SECRET}[test.a_2B]\npoints = -2.0"), "`points` of a_2B is -2"),
            (&format!("{SECRET}[deadline]\ndue = 2026-12-01T23:59:00"), "needs date, time and offset"),
            (&format!("{SECRET}[deadline]\ndue = 2026-12-01"), "needs date, time and offset"),
            (&format!("{SECRET}[deadline]\npoints_per_day = 1.0"), "missing field `due`"),
            (&format!("{SECRET}{DEADLINE}points_per_day = -1.0"), "`points` of each late day is -1"),
            (&format!("{SECRET}{DEADLINE}points_per_days = 1.0"), "unknown field `points_per_days`"),
        ] {
            let error = read(text).expect_err(text).to_string();
            assert!(error.contains(what) && error.starts_with('/'), "{text}: {error}");
        }
        let policy = read("secret_file = \"key\"\nhidden = \"unseen\"").unwrap();
        assert_eq!(policy.secret.as_deref(), Some("a key of the course"));
        let secret: Vec<_> = policy.secret_paths.iter().map(|path| path.file_name().unwrap()).collect();
        assert_eq!(secret, ["key", "unseen"]);
        assert!(read(SECRET).unwrap().secret_paths[0].ends_with("policy.toml"));
    }

    #[test]
    fn the_course_decides_the_default_labs() {
        let present: Syllabus = "2026".parse().unwrap();
        for (text, syllabus) in
            [("", Syllabus::DEFAULT), ("course = 2026", present), ("course = '2026'", present)]
        {
            let policy = read(&format!("{SECRET}{text}")).unwrap();
            let theirs = read(&toml::to_string(&policy.for_students(|_| false).unwrap()).unwrap()).unwrap();
            assert_eq!((theirs.syllabus(), theirs.labs), (syllabus, syllabus.graded().collect()));
        }
    }

    /// Regression test: an invisible byte order mark in the file with the secret changed all seeds.
    #[test]
    fn secrets_are_read_in_any_encoding() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("policy.toml");
        fs::write(&path, "\u{feff}secret_file = \"key\"\r\n").unwrap();
        let utf16 = "\u{feff}a key of the course\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for key in ["a key of the course".into(), "\u{feff}a key of the course\r\n".into(), utf16] {
            let key: Vec<u8> = key;
            fs::write(place.path().join("key"), key).unwrap();
            assert_eq!(Policy::read(&path).unwrap().secret.as_deref(), Some("a key of the course"));
        }
    }

    #[test]
    fn points_do_not_affect_runs() {
        let runs =
            |text: &str| toml::to_string(&read(&format!("{SECRET}{text}")).unwrap().of_runs(&[])).unwrap();
        let same =
            runs("points = 3.0\nvisibility = \"hidden\"\nhidden = \"unseen\"\n[test.a_2B]\npoints = 0.0");
        assert_eq!(runs(""), same);
        assert_eq!(runs(""), runs(&format!("grace_minutes = 1\n{DEADLINE}")));
        assert_eq!(runs(""), runs("[gradescope]\nattempts_max = 3"));
        assert_eq!(runs("scoring = 'by-rule'"), runs("scoring = 'by-rule'\ncap.percent = 50"));
        assert_eq!(runs(""), runs("labs = ['2B']\nlab_points.2B = 40"));
        for other in
            ["assignment = \"x\"", "only = [\"a_2B\"]", "[seeds]\nderived = 1", "[limits]\nrun_s = 59"]
        {
            assert_ne!(runs(""), runs(other), "{other}");
        }
    }

    #[test]
    fn a_lab_keeps_its_points_with_any_number_of_tests() {
        let text = format!("{SECRET}labs = ['2B']\nlab_points.2b = 40\ntest.t0_2B.points = 3");
        for count in 1..100 {
            let tests = Vec::from_iter((0..count).map(|number| format!("lab::t{number}_2B")));
            let mut policy = read(&text).unwrap();
            policy.share_points(tests.iter().map(String::as_str));
            assert_eq!(tests.iter().rev().map(|test| policy.points_of(test)).sum::<f64>(), 40.0);
            assert!((policy.points_of("t0_2B") - 40.0 * 3.0 / f64::from(count + 2)).abs() < 1e-9);
        }
        let text = format!("{SECRET}labs = ['2A', '2B']\nonly = ['a_2A']\n[lab_points]\n2A = 1\n2B = 1");
        let error = read(&text).unwrap().check_tests(["a_2A", "b_2B"].into_iter()).unwrap_err();
        assert!(error.starts_with("nobody can earn the `lab_points` of 2B"), "{error}");
    }

    #[test]
    fn labs_and_tests_may_have_mits_or_the_staffs_names() {
        let labs = |policy: &Policy| Vec::from_iter(policy.labs.iter().map(|lab| lab.name())).join(" ");
        let text = "course = 2026\nlabs = ['1', '3']\nlab_points = { 1 = 10, 3 = 100 }\n[test.TestWc]";
        let policy = read(&format!("{SECRET}{text}")).unwrap();
        let mut policy = read(&toml::to_string(&policy.for_students(|_| false).unwrap()).unwrap()).unwrap();
        assert_eq!(labs(&policy), "MR1 2A 2B 2C 2D");
        assert!(policy.named_tests().first().unwrap().ends_with("_MR1"));
        policy.keep_labs(&["3b".into()], None).unwrap();
        assert_eq!((labs(&policy).as_str(), policy.lab_points[&policy.labs[0]]), ("2B", 25.0));
        let of_staff = Names::new(policy.syllabus(), &[("pa2".into(), policy.labs)]).ok();
        assert_eq!(labs(&Policy::parse("labs = ['3A', 'pa2']", of_staff).unwrap()), "2A 2B");
        assert_eq!(labs(&Policy::parse("labs = ['3A', 'KV2']", None).unwrap()), "3A KV2");
    }

    /// Regression test: half of these points went to a lab that was not graded, and `TestSnapshot4C` was
    /// dropped in silence.
    #[test]
    fn mits_names_mean_tests_of_the_graded_labs() {
        let parse = |text: &str| Policy::parse(text, None);
        let policy = parse("course = 2026\nlabs = [1, '4B']\ntest.TestBasic.points = 10").unwrap();
        assert_eq!(policy.points_of("basic_KV4"), 10.0);
        assert_eq!(parse("labs = ['MR1']\nonly = ['TestWc']").unwrap().only, ["word_count_MR1"]);
        let error = parse("labs = ['4C']\nonly = ['TestSnapshot4C']").unwrap_err();
        assert!(error.contains("is snapshot_RSM4 here, whose lab is not in `labs`"), "{error}");
    }

    #[test]
    fn every_test_counts_but_advice_only_by_name() {
        let policy = |text: &str| read(&format!("{SECRET}labs = ['3A']\n{text}")).unwrap();
        let counts = |text| {
            ["mixed_faults::mixed_faults_3A", "advice::advice_3A"].map(|test| policy(text).grades(test))
        };
        assert_eq!([counts(""), counts("lab_points.3A = 10")], [[true, false]; 2]);
        assert_eq!(counts("[test.advice_3A]"), [true, true]);
        assert_eq!(counts("only = ['advice_3A']"), [false, true]);
        // Stored classes have this digest, and `merge` compares it with that of new parts.
        assert_eq!(policy("").points_digest().unwrap(), "0ce2d7c34537182eb06757e0ecfcf3be");
        assert_ne!(
            policy("").points_digest().unwrap(),
            policy("lab_points.3A = 10").points_digest().unwrap()
        );
    }

    #[test]
    fn unknown_tests_are_named() {
        let tests = || ["lab_2b::count_2B", "lab_2b::basic_2B"].into_iter();
        let check =
            |text: &str| read(&format!("{SECRET}labs = [\"2B\"]\n{text}")).unwrap().check_tests(tests());
        assert!(check("[test.count_2B]\npoints = 0.0").is_ok());
        assert!(check("[test.other_2A]").is_ok(), "of a lab that is not graded");
        let error = check("[test.cuont_2B]").unwrap_err();
        assert_eq!(error, "there is no such test in labs 2B: cuont_2B (perhaps count_2B)");
        // The error lists all unknown tests, even if the first one belongs to another lab.
        let error = check("only = [\"bsaic_2B\"]\n[test.all_2A]\n[test.cuont_2B]\n[test.count]").unwrap_err();
        let all = "bsaic_2B (perhaps basic_2B), count (perhaps count_2B), cuont_2B (perhaps count_2B)";
        assert!(error.ends_with(all), "{error}");
        assert!(check("only = [\"basic_2B\"]").is_ok());
        assert!(check("only = [\"bsaic_2B\"]").is_err());
        assert!(check("points = 0.0").unwrap_err().starts_with("all tests have 0 points"));
    }

    #[test]
    fn seeds_depend_on_secret_assignment_and_test() {
        let policy = read(&format!("{SECRET}assignment = \"a\"")).unwrap();
        let seeds = policy.seeds_of("lab_2b::count_2B");
        assert_eq!(seeds.len(), 30);
        assert_eq!(seeds[..10], [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
        assert_eq!(seeds.iter().collect::<BTreeSet<_>>().len(), 30);
        assert!(seeds.iter().all(|seed| *seed < 1 << 33));
        assert_eq!(policy.seeds_of("count_2B"), seeds, "the same whatever the module");
        let others = [
            policy.seeds_of("lab_2b::basic_2B"),
            read(&format!("{SECRET}assignment = \"b\"")).unwrap().seeds_of("count_2B"),
            read("secret = \"another secret of the course\"\nassignment = \"a\"")
                .unwrap()
                .seeds_of("count_2B"),
        ];
        for other in others {
            assert!(other[10..].iter().all(|seed| !seeds.contains(seed)), "{other:?}");
        }
    }

    /// The expected seed comes from another implementation of HMAC. This test fails if a change would give
    /// all courses other seeds.
    #[test]
    fn derived_seeds_never_change() {
        let policy = read(&format!("{SECRET}assignment = \"a\"")).unwrap();
        assert_eq!(policy.seeds_of("count_2B")[10], 2_557_338_329);
    }

    #[test]
    fn the_policy_for_students_has_no_secrets() {
        let text = format!(
            "{SECRET}hidden = \"unseen\"\n[test.count_2B]\nvisibility = \"hidden\"\n[test.basic_2B]\npoints = 3.0"
        );
        let theirs = toml::to_string(&read(&text).unwrap().for_students(|_| false).unwrap()).unwrap();
        assert!(
            !theirs.contains("sixteen") && !theirs.contains("unseen") && !theirs.contains("count_2B"),
            "{theirs}"
        );
        let again = read(&theirs).unwrap();
        assert_eq!((again.points_of("basic_2B"), again.seeds_of("basic_2B").len()), (3.0, 10));
    }

    /// Regression test: the copy had an empty `only`, which means all tests, and it named hidden tests.
    #[test]
    fn the_policy_for_students_has_only_tests_that_they_can_see() {
        let copy = |text: &str| read(&format!("{SECRET}{text}")).unwrap().for_students(|test| test == "h_2B");
        let theirs = copy("only = [\"a_2B\", \"h_2B\"]\n[test.h_2B]\npoints = 3.0").unwrap();
        assert_eq!(Vec::from_iter(theirs.named_tests()), ["a_2B"]);
        for text in [
            "only = [\"h_2B\"]",
            "only = [\"a_2B\"]\nvisibility = \"after_due_date\"",
            "only = [\"a_2B\"]\n[test.a_2B]\nvisibility = \"hidden\"",
        ] {
            assert!(copy(text).unwrap_err().contains("none of the tests in `only`"), "{text}");
        }
    }

    /// Regression test: the copy lacked the settings of tests whose results are shown later, so they had other points.
    #[test]
    fn the_policy_for_students_scores_their_tests_like_the_grader() {
        let tests = ["lab::a_2B", "lab::b_2B", "advice::advice_2B"];
        let scores = |mut policy: Policy| {
            policy.share_points(tests.into_iter());
            tests.map(|test| (policy.grades(test), policy.points_of(test), policy.batches_of(test).own_rules))
        };
        for text in [
            "visibility = 'after_due_date'\ntest.a_2B = { points = 5, rules = ['heartbeats'] }",
            "lab_points.2B = 60\ntest.a_2B = { points = 5, visibility = 'after_published' }",
            "test.a_2B = { points = 0, visibility = 'hidden' }",
            "test.advice_2B.visibility = 'hidden'",
        ] {
            let ours = read(&format!("{SECRET}labs = ['2B']\nscoring = 'by-rule'\n{text}")).unwrap();
            let theirs = read(&toml::to_string(&ours.for_students(|_| false).unwrap()).unwrap()).unwrap();
            assert_eq!(scores(theirs), scores(ours), "{text}");
        }
    }

    #[test]
    fn the_policy_for_students_says_why_the_graders_points_differ() {
        let reasons = |text: &str| {
            let ours = read(&format!("{SECRET}labs = ['2B']\n{text}")).unwrap();
            let theirs = toml::to_string(&ours.for_students(|test| test == "h_2B").unwrap()).unwrap();
            assert!(!theirs.contains("h_2B") && !theirs.contains("later_3A"), "{theirs}");
            read(&theirs).unwrap().differences_at_home().join(" ")
        };
        assert_eq!(reasons("visibility = 'after_due_date'\ntest.later_3A.points = 2"), "");
        assert_eq!(reasons("hidden = 'unseen'\nonly = ['a_2B']"), "");
        assert!(reasons(DEADLINE).ends_with("late work."));
        for text in [
            "hidden = 'unseen'\ntest.h_2B.points = 3",
            "only = ['a_2B', 'b_2B']\ntest.b_2B = { points = 3, visibility = 'after_due_date' }",
        ] {
            assert!(reasons(text).ends_with("its total will differ."), "{text}");
            assert!(
                reasons(&format!("{text}\nlab_points.2B = 60")).ends_with("worth less than here."),
                "{text}"
            );
        }
    }

    #[test]
    fn points_are_shown_without_needless_digits() {
        assert_eq!([2.0, 2.5, 0.333, 10.0, -0.0].map(points_text), ["2", "2.5", "0.33", "10", "0"]);
    }
}
