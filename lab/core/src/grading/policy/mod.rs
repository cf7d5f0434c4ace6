//! The policy of a course: the tests to grade, their seeds and points, and the limits.
//!
//! The staff keeps it in a TOML file, whose settings `docs/staff/policy.md` describes. Students get a copy without
//! secrets ([`Policy::for_students`]), for `cargo lab run --policy`.

mod checks;
mod points;
mod reading;
mod seeds;
mod students_copy;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use suite_protocol::{Order, WITHOUT, limits};
use toml::value::Datetime;

use crate::course::labs::{Lab, own_rules};
use crate::course::names::Names;
use crate::course::syllabus::Syllabus;
use crate::course::test_names;
use crate::engine::protocol::Instructions;
use crate::engine::workspace::short_name;
use crate::grading::cap::CapPolicy;
use crate::grading::our_names;
use crate::grading::scoring::{Deduction, DeductionPolicy, ScoredTest, Scoring};
use crate::system::files::digest;
pub use points::points_text;
pub use reading::names_of_staff;
pub use seeds::{Published, SeedPolicy};

/// The limit of real time for a run, as a multiple of its limit of CPU time. A run that reaches it was slowed
/// down by the machine.
pub const SLOWEST: u64 = 10;
/// The maximum number of seeds for one test.
pub const SEEDS_MAX: u32 = 10_000;
/// The name of an assignment if the policy gives none.
pub const ASSIGNMENT: &str = "raft labs";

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

    pub fn visibility_of(&self, test: &str, is_hidden: bool) -> Visibility {
        let usual = if is_hidden { Visibility::Hidden } else { self.visibility };
        self.test.get(short_name(test)).and_then(|test| test.visibility).unwrap_or(usual)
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

    /// The tests that the policy names, in `only` or with settings of their own.
    pub fn named_tests(&self) -> BTreeSet<&str> {
        self.test.keys().chain(&self.only).map(String::as_str).collect()
    }
}
