//! Grades a clone whose last commit is late at the commit that leaves the most points.
//!
//! Its owner may have finished in time and gone on to the next lab. So the last commit before the deadline is
//! graded too, and so is the last commit of each late day.

use std::io;
use std::path::Path;

use super::clones::{Clone, Commit};
use super::late::Deadline;
use crate::intake::unpack::SubmissionSource;
use crate::runs::results::{GradeState, Results};
use crate::support::text::first_line;

/// A commit that may count, with the number of days by which it is late.
struct CandidateCommit {
    commit: Commit,
    days: u32,
}

/// Grades the commits that may count, and returns the results of the best one. Of equal ones, that is the
/// earliest, but the last if none has points. Returns the results of a commit that could not be judged,
/// because it may be the best. An earlier commit that cannot be read only leaves a note, because a repository may
/// begin without the lab.
///
/// `last` is the submission with the files of the last commit.
pub(crate) fn best(
    clone: &Clone,
    last: &SubmissionSource,
    deadline: &Deadline,
    mut grade: impl FnMut(&SubmissionSource) -> io::Result<Results>,
) -> io::Result<Results> {
    let archives = tempfile::tempdir()?;
    let mut best: Option<(f64, Results, Commit)> = None;
    let mut unread = Vec::new();
    for CandidateCommit { commit, days } in candidates(clone, deadline)? {
        let left = |points, results: &Results| deadline.reduced(points, results.points_max(), days);
        if best.as_ref().is_some_and(|(points, results, _)| {
            *points > 0.0 && *points >= left(results.points_max(), results)
        }) {
            break;
        }
        let results = grade(&source(clone, &commit, last, archives.path())?)?;
        if let (GradeState::Unread(why), true) = (&results.state, commit != clone.last) {
            unread.push(format!("commit {:.12} was not graded: {}", commit.hash, first_line(why)));
            continue;
        }
        if !results.is_final() {
            return Ok(results);
        }
        let points = left(results.final_points(), &results);
        if best.as_ref().is_none_or(|(best, ..)| points > *best || *best == 0.0) {
            best = Some((points, results, commit));
        }
    }
    let (_, mut results, commit) = best.expect("the last commit is a candidate");
    unread.retain(|note| !results.staff_notes.contains(note));
    results.staff_notes.extend(unread);
    if commit != clone.last {
        results.notes.push(format!(
            "Graded at commit {:.12} of {}, because no later commit leaves more points after the deduction for \
             late work.",
            commit.hash, commit.time
        ));
    }
    Ok(results)
}

/// The last commit before the deadline, and the last commit with each deduction, the earliest first.
fn candidates(clone: &Clone, deadline: &Deadline) -> io::Result<Vec<CandidateCommit>> {
    let mut candidates: Vec<CandidateCommit> = Vec::new();
    for commit in clone.history()? {
        let days = deadline.days_late(commit.time);
        if candidates.last().is_none_or(|later| deadline.costs_less(days, later.days)) {
            candidates.push(CandidateCommit { commit, days });
        }
        if days == 0 {
            break;
        }
    }
    candidates.reverse();
    Ok(candidates)
}

/// The submission as it was at a commit.
fn source(
    clone: &Clone,
    commit: &Commit,
    last: &SubmissionSource,
    archives: &Path,
) -> io::Result<SubmissionSource> {
    let mut source = last.clone();
    if *commit != clone.last {
        clone.rewind(&mut source, commit, &archives.join(&commit.hash))?;
    }
    Ok(source)
}
