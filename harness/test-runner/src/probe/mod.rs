//! [`Probe`]: checks that a solution would work on separate machines.
//!
//! All machines of a run share one process. So a `static` or a real file can carry a value from one machine to another,
//! or across a crash, and every answer is right although the work was not done. This is a property of the solution, and
//! not of one run. It is therefore examined once, in a [preflight](crate::process::Test::preflight), and the finding
//! fails every run of the lab.
//!
//! | file | content |
//! |---|---|
//! | `plan` | a lab's part: how to start its servers, store a value and read it back |
//! | `replica` | that part for libraries such as Raft, which have no clerks |
//! | `experiments` | the checks, which are the same for all labs |

mod experiments;
mod plan;
mod replica;

use std::collections::BTreeSet;

pub use plan::{Probe, ProbeCluster, ProbeServer};
use suite_protocol::Preflight;
use test_cluster::order::order;

use crate::events::{Event, EventKind};
use crate::oracles::rules::{self, NO_SHARED_STATE};
use crate::rule::Violation;
use crate::run::Run;

const BEFORE_THE_TEST: &str = "This happened before the test, in the check for shared state, which stores 1,200 letters \
                               in a small cluster without faults. The test cannot pass until that works.";

/// The experiments as a test's preflight, and its key.
pub(crate) fn preflight(probes: Vec<Probe>) -> (String, Box<dyn FnOnce() -> Preflight + Send>) {
    let key = |probe: &Probe| format!("{:?}", (probe.work, &probe.durable, probe.snapshots, probe.is_due));
    let key = probes.iter().map(key).collect();
    let examine = move || {
        let findings = probes.iter().filter_map(|probe| experiments::run(probe, probes.len() == 1).err());
        let weight = |finding: &Preflight| match finding {
            Preflight::Broken { .. } => 0,
            Preflight::Exceeded(_) => 1,
            Preflight::Unfinished(_) => 2,
            Preflight::Undecided(_) | Preflight::Passed => 3,
        };
        findings.min_by_key(weight).unwrap_or(Preflight::Passed)
    };
    (key, Box::new(examine))
}

/// Whether a run with working servers fails if the experiments could not finish: see [`has_worked`].
pub(crate) fn is_required(probes: &[Probe]) -> bool {
    probes.iter().any(|probe| probe.is_due)
}

/// Fails the run if its preflight has found a broken rule. If it was inconclusive, notes that the check was relaxed.
pub(crate) fn enforce(run: &Run, is_required: bool) {
    labsim::observe(|| {
        let why = match &order().preflight {
            Some(Preflight::Passed) => return,
            Some(Preflight::Broken { rule, text }) => {
                return run.object(rules::named(rule).unwrap_or(&NO_SHARED_STATE).broken(text.clone()));
            }
            Some(Preflight::Exceeded(why) | Preflight::Unfinished(why) | Preflight::Undecided(why)) => why,
            None => "its experiments need virtual time and a process of their own",
        };
        // Grades store the note, so it quotes nothing that the solution has written.
        let (note, instead) = why.split_once('\n').unwrap_or((why, why));
        run.check_relaxed(&NO_SHARED_STATE, note);
        let violation = match order().preflight {
            Some(Preflight::Exceeded(_)) => Violation::new(format!("{instead}\n{BEFORE_THE_TEST}")),
            Some(Preflight::Unfinished(_)) if is_required => NO_SHARED_STATE.broken(format!(
                "a new cluster failed to store one value and read it back: {instead}\n{BEFORE_THE_TEST}\n\
                 usual causes: an ordinary bug, and not shared state"
            )),
            _ => return,
        };
        let its = run.clone();
        run.judge_afterwards(move || if has_worked(&its) { Err(violation) } else { Ok(()) });
    });
    run.check_on();
}

/// Whether the servers of a run have worked, and it has not failed. If they did not work in the experiments, it must
/// fail. Otherwise a solution could keep its state in a `static`, and escape the check by refusing the experiments'
/// value.
fn has_worked(run: &Run) -> bool {
    let mut appliers = BTreeSet::new();
    let mut is_work = |event: &Event| match &event.what {
        EventKind::Return { value, .. } => value.is_some(),
        EventKind::Apply { life, .. } => appliers.insert(life.server) && appliers.len() >= 3,
        _ => false,
    };
    run.progress(|progress| progress.failure.is_none())
        && run.events(|events| events.kept().any(&mut is_work))
}
