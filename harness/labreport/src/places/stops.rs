//! The places at which threads have panicked or hang.

use labcluster::oracles::rules;
use labcluster::run::Failure;
use labsim::ThreadDump;
use labsim::coverage::Line;

use super::locate::Found;
use super::place::Place;
use super::sources::Sources;
use crate::facts::backtrace;
use crate::facts::ending::ran_last;

/// The line that panicked, and those at which threads hang.
pub(super) fn stops(
    report: &labsim::RunReport<String>,
    failure: Option<&Failure>,
    stuck: &[ThreadDump],
    sources: &mut Sources,
    is_unwritten: bool,
) -> Vec<Place> {
    let (Err(ended), mut stops) = (&report.result, Vec::new()) else { return Vec::new() };
    let panic =
        failure.map_or(report.panics.first().map(|it| &*it.location), |it| it.objection.place.as_deref());
    if let Some((at, line)) = panic.and_then(|at| Some((at, sources.line_at(at)?))) {
        let did = match failure.and_then(|it| it.objection.rule) {
            _ if is_unwritten => "is not written yet",
            Some(_) => "broke the rule",
            None => "panicked",
        };
        stops.push(Place { at: at.replace('\\', "/"), ..Place::at(sources, Found::observed(line, did)) });
    }
    // Threads that wait do not explain a wrong message.
    let is_safety = failure.and_then(|it| it.objection.rule).is_some_and(rules::is_of_safety);
    for thread in ran_last(ended).map(backtrace::of_thread).iter().chain(stuck.iter().filter(|_| !is_safety))
    {
        let did = format!("is where thread `{}` stopped", thread.name);
        // The thread of an earlier lab goes on because the tested one has not ended it.
        let outlives = failure.is_some_and(|it| it.objection.rule == Some(&rules::KILL_ENDS));
        let line = lines_of(thread, sources).into_iter().find(|it| !outlives || sources.is_tested(*it));
        stops.extend(line.map(|line| Place::at(sources, Found::observed(line, did))));
    }
    stops
}

/// The student's lines in a thread's stack, the innermost first.
pub(super) fn lines_of(thread: &ThreadDump, sources: &mut Sources) -> Vec<Line> {
    thread.stack.iter().filter_map(|frame| sources.line_at(frame.rsplit_once(" at ")?.1)).collect()
}
