//! Times broken submissions for `policy check`. They must get a final grade within a host's time, like correct ones.

use std::io;
use std::path::Path;
use std::time::Duration;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;

use crate::intake::broken::MISTAKES;
use crate::intake::unpack::SubmissionSource;
use crate::runs::results::{GradeState, number};
use crate::runs::session::{GradingSession, Watch};
use crate::support::progress::ProgressLine;
use crate::support::tree::Scratch;

/// Plants each mistake into a correct solution, grades the result, and prints a line. `correct` is the CPU time that
/// grading the solution has taken. Returns the longest CPU time, unless some submission could not be timed.
pub(super) fn measure(
    session: &mut GradingSession,
    solution: &Path,
    correct: Duration,
) -> io::Result<Option<Duration>> {
    let Some(files) = session.files_of(&SubmissionSource::at(solution))? else { return Ok(None) };
    let (place, progress) = (tempfile::tempdir()?, ProgressLine::new(MISTAKES.len()));
    let mut scratch = Scratch::open(place.path())?;
    let mut longest = Some(Duration::ZERO);
    for mistake in &MISTAKES {
        let Some(broken) = mistake.plant(&files) else {
            eprintln!(
                "note: no broken submission was timed, because no RPC handler was found in the solution"
            );
            return Ok(None);
        };
        scratch.hold(&broken)?;
        let subject = format!("a submission that {}", mistake.name);
        progress.doing(&subject);
        let watch = Watch { doing: &|_| {}, done: &|_| {}, write: &|_| Ok(()) };
        let (results, cpu) = timed(|| session.grade(&SubmissionSource::at(place.path()), &watch))?;
        let is_graded = results.state == GradeState::Graded;
        let result = match results.state {
            GradeState::Graded => format!("{} points", number(results.points())),
            GradeState::Refused(_) => "refused, so its time means nothing,".to_owned(),
            _ => "no final grade".to_owned(),
        };
        let [cpu_s, correct_s] = [cpu, correct].map(|time| time.as_secs_f64());
        progress.done(&format!(
            "{subject}: {result} in {cpu_s:.0} s of CPU time; the solution took {correct_s:.0} s"
        ));
        longest = longest.filter(|_| is_graded).map(|longest| longest.max(cpu));
    }
    Ok(longest)
}

/// The result of `work`, and the CPU time of this process and of all that it has waited for in the meantime.
pub(super) fn timed<T>(work: impl FnOnce() -> io::Result<T>) -> io::Result<(T, Duration)> {
    let cpu = || -> io::Result<Duration> {
        let mut micros = 0;
        for who in [UsageWho::RUSAGE_SELF, UsageWho::RUSAGE_CHILDREN] {
            let usage = getrusage(who)?;
            micros += (usage.user_time() + usage.system_time()).num_microseconds();
        }
        Ok(Duration::from_micros(micros.unsigned_abs()))
    };
    let before = cpu()?;
    Ok((work()?, cpu()?.saturating_sub(before)))
}
