//! [`Verdict`]: a run passes, fails, or says nothing about the code under test.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The exit code of a test program that could not judge a test.
pub const NOT_JUDGED: i32 = 3;

/// How a run has ended. Its text is the summary, the report of the failure, or the reason why there is no verdict.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// All checks held.
    Passed,
    /// A check failed, or the process ended by itself before the test did.
    #[default]
    Failed,
    /// The run says nothing about the code under test.
    Undecided(Obstacle),
}

/// The way in which the machine has kept a run from its verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Obstacle {
    /// The run's process did not start, or ended before any code under test had run.
    NoProcess,
    /// The system refused a resource to the run, or killed its process.
    Refusal,
    /// The run got too little CPU time before its real time was over.
    NoTime,
}

impl Verdict {
    /// The verdict on a run in virtual time that has used `cpu` when its `wall_max` of real time is over.
    ///
    /// With a limit of CPU time, only that limit fails a run. Without one, a run has failed if it had a processor for
    /// at least half of its time.
    pub(crate) fn of_late_run(cpu: Duration, wall_max: Duration, cpu_max: Option<Duration>) -> Verdict {
        if cpu >= cpu_max.unwrap_or(wall_max / 2) {
            Verdict::Failed
        } else {
            Verdict::Undecided(Obstacle::NoTime)
        }
    }

    /// Whether the run has neither passed nor failed.
    pub fn is_undecided(self) -> bool {
        matches!(self, Verdict::Undecided(_))
    }
}

/// The reason of a run that is undecided for [lack of time](Obstacle::NoTime).
pub(crate) fn lack_of_time(cpu: Duration, wall: Duration) -> String {
    let cpu = cpu.as_secs_f64();
    format!("the run did not end within {wall:?} of real time, in which it got only {cpu:.1} s of CPU time")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_run_fails_only_if_it_has_had_its_cpu_time() {
        let seconds = Duration::from_secs;
        let fails = |cpu, cpu_max: Option<u64>| {
            Verdict::of_late_run(seconds(cpu), seconds(150), cpu_max.map(seconds)) == Verdict::Failed
        };
        assert_eq!([fails(74, None), fails(75, None)], [false, true]);
        assert_eq!([fails(59, Some(60)), fails(60, Some(60)), fails(149, Some(600))], [false, true, false]);
    }
}
