//! [`Test`]: a test with its seeds, as a child, for a program or for the user.

use std::sync::{Arc, OnceLock};

use labsim::process::{Assignment, Body, Ended, Setup, fail_test};
use labsim::{Options, RunFailure};
use suite_protocol::{Order, Outcome, Preflight, Purpose, Warning};
use test_cluster::order::{is_draft, make_final, order, request};

use super::protocol::{self, Review};
use super::runs::{Ran, Runs};
use super::terminal::{self, NotPassed, Reports};
use super::unchecked::Remedy;
use super::{closing, preflight};

type After = labsim::process::After<'static, Outcome>;

/// Examines the code under test once, for all tests and seeds.
type Examination = Box<dyn FnOnce() -> Preflight + Send>;

/// One test. Its body runs once per seed, each time in a new process.
pub struct Test {
    /// The full name, as `cargo test -- --list` shows it.
    pub name: String,
    /// The number of seeds in virtual time, unless the user sets another.
    pub seeds: u32,
    /// The limits of a run.
    pub options: Options,
    /// The order for each run.
    pub order: Order,
    /// The user's variables that other code reads. They cause no warning.
    pub known: &'static [&'static str],
    /// Further variables for the processes of the runs.
    pub variables: Vec<(&'static str, String)>,
    /// Is called after a run, outside of it but in the same process. It may change the result, and returns the run's
    /// notes and the data about its failure.
    pub after: After,
    /// Whether the test shows the notes about the environment, and may leave its report to the end of the process.
    pub is_of_lab: bool,
    /// Whether any failure of a run becomes a warning, also a panic or a deadlock.
    pub only_warns: bool,
    /// The command that runs this test in virtual time on any system.
    pub remedy: Option<Remedy>,
    /// Runs before the first seed, in virtual time and in a process of its own. Tests with the same key share one such
    /// run. There is none in real time, or without child processes.
    pub preflight: Option<(String, Examination)>,
    /// Checks the evidence of a run that passed, if the order asks for that. It runs in this process, which never runs
    /// the code under test.
    pub review: Option<Review>,
}

impl Test {
    /// A test with one seed.
    pub fn new(name: &str) -> Test {
        Test {
            name: name.to_owned(),
            seeds: 1,
            options: Options::new(0),
            order: order().clone(),
            known: &[],
            variables: Vec::new(),
            after: Box::new(|_| Outcome::default()),
            is_of_lab: true,
            only_warns: false,
            remedy: None,
            preflight: None,
            review: None,
        }
    }

    /// Runs the test. Returns if all seeds passed, and otherwise unwinds. The first failure of the process is announced
    /// at once, and its end reports the clearest. A test that is selected with `--exact` prints its own report.
    ///
    /// If the machine keeps a seed from a verdict and none fails, this says so and ends the process with the exit code
    /// 3. In the process of a run, it does not return.
    pub fn run(self, body: Body) {
        let reports =
            if self.is_of_lab && !terminal::is_read_alone() { Reports::ByKind } else { Reports::All };
        match self.run_with(body, reports) {
            Ok(()) => {}
            Err(NotPassed::Failed(text)) => fail_test(&text),
            Err(NotPassed::Undecided(text)) => closing::end_undecided(&text),
        }
    }

    /// As [`run`](Self::run), but returns the text of a test that has not passed.
    pub fn try_run(self, body: Body) -> Result<(), String> {
        self.run_with(body, Reports::All)
            .map_err(|(NotPassed::Failed(text) | NotPassed::Undecided(text))| text)
    }

    fn run_with(self, body: Body, reports: Reports) -> Result<(), NotPassed> {
        let options = Options { threads_max: self.order.threads_max, ..self.options.clone() };
        let mut setup = Setup::read(&self.name, options, self.known);
        if let Some(assignment) = setup.assignment() {
            self.run_as_child(setup, assignment, body);
        }
        if self.order.is_for_program {
            let (runs, review, undecided) = self.into_runs(&setup);
            let answered = protocol::answer(request(), &runs, review.as_ref(), undecided.as_ref());
            return answered.map_err(|error| NotPassed::Failed(format!("no word with the grader: {error}")));
        }
        if setup.real && !setup.vars.real_time && !reports.come_last() {
            setup.notes.extend(self.remedy.iter().map(Remedy::line));
        }
        if self.is_of_lab {
            setup.show_notes();
        }
        let (seeds, remedy) = (setup.seeds(self.seeds), self.remedy.clone());
        if setup.is_in_process() {
            let finished = setup.run_here(seeds[0], body, outcome_of(self.after, setup.real));
            let ran = Ran::new(seeds[0], Ended { finished, output: String::new() });
            return terminal::conclude_in_process(&setup, ran, self.only_warns);
        }
        let (mut runs, _, undecided) = self.into_runs(&setup);
        if let Some(ran) = undecided {
            return Err(terminal::not_judged(&setup.name, &ran));
        }
        if reports == Reports::ByKind || runs.only_warns {
            runs.order.purpose = Purpose::Draft;
        }
        terminal::run(&setup, &runs, &seeds, reports, remedy.as_ref())
    }

    fn run_as_child(self, mut setup: Setup, assignment: &Assignment, body: Body) -> ! {
        let Some((_, examine)) = self.preflight.filter(|_| self.order.purpose == Purpose::Preflight) else {
            let after = outcome_of(self.after, setup.real);
            setup.carry_out(assignment, body, after)
        };
        // The options of this test must not affect a result that other tests share.
        let Options { handover, memory_max, isolated, wall_max, cpu_max, threads_max, .. } = setup.options;
        let usual = Options { works_in_copies: true, ..Options::new(0) };
        setup.options = Options { handover, memory_max, isolated, wall_max, cpu_max, threads_max, ..usual };
        let result = Arc::new(OnceLock::new());
        let found = Arc::clone(&result);
        let body = Box::new(move |_| {
            found.get_or_init(examine);
            String::new()
        });
        let after =
            move |_: &mut _| Outcome { preflight: result.get().cloned(), ..Outcome::default() }.encode();
        setup.carry_out(assignment, body, Box::new(after))
    }

    /// Makes the preflight. Returns the runs, their review, and the result of a preflight without a verdict.
    fn into_runs(self, setup: &Setup) -> (Runs, Option<Review>, Option<Ran>) {
        let Test { order, variables, only_warns, review, preflight, .. } = self;
        let mut runs = Runs { children: setup.children(), order, only_warns };
        let mut undecided = None;
        if let Some((key, _)) = preflight.filter(|_| !setup.real && runs.order.preflight.is_none()) {
            match preflight::result(&key, &runs) {
                Ok(result) => runs.order.preflight = Some(result),
                Err(ran) => undecided = Some(*ran),
            }
        }
        runs.children.variables = variables;
        (runs, review.filter(|_| !only_warns), undecided)
    }
}

/// Completes the result of `after`, and encodes it for the test's process.
fn outcome_of(after: After, real: bool) -> labsim::process::After<'static> {
    if real {
        make_final();
    }
    Box::new(move |report| {
        use RunFailure::{BusyLoop, CpuLimit, OutsideWait, WallLimit};
        // A run that a clock of the machine has ended would take as long again, and might end at another point.
        if matches!(report.result, Err(BusyLoop(_) | CpuLimit(..) | OutsideWait(_) | WallLimit(..))) {
            make_final();
        }
        let is_late = real && matches!(report.result, Err(WallLimit(..)));
        let mut outcome = after(report);
        if is_late {
            let Warning { kind, text } = Warning::busy_machine();
            outcome.notes.warn(kind, &text);
        }
        Outcome { is_draft: is_draft(), ..outcome }.encode()
    })
}
