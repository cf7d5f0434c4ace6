//! [`Metadata`]: Gradescope's `submission_metadata.json`, with a submission's times and the earlier submissions.
//!
//! <https://gradescope-autograders.readthedocs.io/en/latest/submission_metadata/>

use std::io;
use std::path::Path;

use fs_err as fs;
use serde::Deserialize;
use serde_json::Value;

use crate::support::moment::Moment;
use crate::support::text::error_in;

#[derive(Deserialize)]
pub(crate) struct Metadata {
    created_at: Moment,
    /// Only [`Metadata::due`] reads this and `users`, so that a fault in them does not lose the earlier score.
    #[serde(default)]
    assignment: Value,
    /// Several for a group. Each has an `assignment` with the dates of the student's extension.
    #[serde(default)]
    users: Value,
    previous_submissions: Vec<EarlierSubmission>,
}

#[derive(Deserialize)]
pub(crate) struct EarlierSubmission {
    pub(crate) submission_time: Moment,
    /// A number in the documentation, and a string in practice.
    #[serde(default)]
    score: Value,
    /// Whether the grader was killed or crashed, so that the student saw no results.
    #[serde(default)]
    pub(crate) autograder_error: Option<bool>,
    /// Empty if Gradescope killed the grader. Gradescope may also leave it out for all but the latest submission.
    #[serde(default)]
    pub(crate) results: Value,
}

impl EarlierSubmission {
    pub(crate) fn score(&self) -> Option<f64> {
        self.score.as_f64().or_else(|| self.score.as_str()?.parse().ok())
    }
}

impl Metadata {
    /// Each error names the file.
    pub(crate) fn read(path: &Path) -> io::Result<Metadata> {
        let text = fs::read(path)?;
        serde_json::from_slice(&text).map_err(|error| error_in(path, error))
    }

    pub(crate) fn handed_in(&self) -> Moment {
        self.created_at.in_seconds()
    }

    /// The latest due date of the assignment and of the students who have handed in. Returns an error if one is
    /// not a time.
    pub(crate) fn due(&self) -> io::Result<Option<Moment>> {
        let own = self.users.as_array().into_iter().flatten().map(|user| &user["assignment"]);
        let dues =
            own.chain([&self.assignment]).map(|dates| Option::<Moment>::deserialize(&dates["due_date"]));
        let dues: Result<Vec<_>, _> = dues.collect();
        let dues = dues.map_err(|error| io::Error::other(format!("Gradescope's due_date: {error}")))?;
        Ok(dues.into_iter().flatten().max().map(Moment::in_seconds))
    }

    /// The submissions before this one, oldest first. The order of the list is not documented, and neither is whether
    /// it has later ones when the staff run the grader again.
    pub(crate) fn earlier(&self) -> Vec<&EarlierSubmission> {
        let mut earlier = Vec::from_iter(&self.previous_submissions);
        earlier.retain(|submission| submission.submission_time < self.created_at);
        earlier.sort_by_key(|submission| submission.submission_time);
        earlier
    }
}
