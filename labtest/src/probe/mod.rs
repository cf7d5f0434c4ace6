//! [`Probe`]: checks that a solution would work on separate machines.
//!
//! All machines of a run share one process. So a `static` or a real file can carry a value from one machine to another,
//! or across a crash, and every answer is right although the work was not done. This is a property of the solution, and
//! not of one run. It is therefore examined once, in a [preflight](labsim::Test::preflight), and the finding fails every
//! run of the lab.
//!
//! | file | content |
//! |---|---|
//! | `plan` | a lab's part: how to start its servers, store a value and read it back |
//! | `replica` | that part for libraries such as Raft, which have no clerks |
//! | `experiments` | the checks, which are the same for all labs |

mod experiments;
mod plan;
mod replica;

use experiments::Finding;
pub use plan::{Probe, ProbeCluster, ProbeServer};

use crate::oracles::rules::{self, NO_SHARED_STATE};
use crate::run::Run;

/// The result of a preflight is empty, or begins with a line that has this word or the name of a rule.
const UNDECIDED: &str = "undecided";

/// Makes the experiments the preflight of a test.
pub(crate) fn add_preflight(test: labsim::Test, probes: Vec<Probe>) -> labsim::Test {
    let key = |probe: &Probe| format!("{:?}", (probe.work, &probe.durable, probe.snapshots, probe.is_due));
    test.preflight(probes.iter().map(key).collect(), move || {
        let findings: Vec<Finding> =
            probes.iter().filter_map(|probe| experiments::run(probe).err()).collect();
        match findings.iter().min_by_key(|finding| matches!(finding, Finding::Undecided(_))) {
            Some(Finding::Broken(rule, text)) => format!("{}\n{text}", rule.id),
            Some(Finding::Undecided(why)) => format!("{UNDECIDED}\n{why}"),
            None => String::new(),
        }
    })
}

/// Fails the run if its preflight has found a broken rule. Says so if the preflight has decided nothing.
pub(crate) fn enforce(run: &Run) {
    labsim::observe(|| {
        let Some(result) = labsim::preflight_result() else {
            let why =
                "its experiments need virtual time and a process of their own, and must end within 10 s";
            return run.check_relaxed(&NO_SHARED_STATE, why);
        };
        let Some((head, text)) = result.split_once('\n') else { return };
        match rules::named(head) {
            Some(rule) => run.object(rule.broken(text.to_owned())),
            None => run.check_relaxed(&NO_SHARED_STATE, text),
        }
    });
    run.check_on();
}
