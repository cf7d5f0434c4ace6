//! The plan of a batch: its part of the class, and the rules by which it grades. `merge` reads from the plans
//! which results to expect.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::{fmt, io};

use fs_err as fs;
use serde::{Deserialize, Serialize};

use super::remembered::{ADJUSTMENTS, Remembered, is_withdrawn};
use crate::class::deadlines::clones::Clones;
use crate::class::deadlines::late::Deadline;
use crate::class::gradebook::adjustments::Adjustments;
use crate::class::roster::RosterArgs;
use crate::intake::policy::DeductedBy;
use crate::record::stored;
use crate::support::private;
use crate::support::text::error_in;

/// One part of a class that is graded in several parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Shard {
    /// Counted from 1.
    pub(super) number: usize,
    pub(super) of: usize,
}

/// The task of a shard, written before the first submission is graded.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ShardPlan {
    pub(super) shard: Shard,
    pub(super) graded_with: String,
    /// A digest of the points and the visibility of tests.
    #[serde(default, rename = "worth")]
    pub(super) points_digest: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) deadline: Option<Deadline>,
    /// The policy's `deadline.deducted_by`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) deducted_by: Option<DeductedBy>,
    /// Whether the batch was given `--policy`.
    #[serde(default)]
    pub(super) has_policy: bool,
    /// The names of all submissions in all shards.
    pub(super) class: Vec<String>,
    /// The clones of which an earlier commit may count, each with the deadline by which that was decided.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) late_clones: BTreeMap<String, Deadline>,
    /// Those of them with a commit whose deduction depends on a time zone that the policy does not name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) clones_needing_zone: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) adjustments: Option<Adjustments>,
    /// The directory into which reports were last handed back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) hand_back: Option<PathBuf>,
    /// `None` in the plans of earlier releases, which kept no options.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) remembered: Option<Remembered>,
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Shard, String> {
        let parts = text.split_once('/').and_then(|(i, n)| Some((i.parse().ok()?, n.parse().ok()?)));
        match parts {
            Some((number, of)) if 1 <= number && number <= of => Ok(Shard { number, of }),
            _ => Err(format!("{text:?} is not a part such as 1/4, the first of four")),
        }
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

impl Shard {
    pub(super) fn has(self, place: usize) -> bool {
        place % self.of == self.number - 1
    }
}

impl ShardPlan {
    /// Joins the options of this command with those that `earlier` plans remember.
    pub(super) fn remember(given: &RosterArgs, earlier: &[(PathBuf, ShardPlan)]) -> io::Result<Remembered> {
        let remembered =
            earlier.iter().filter_map(|(at, plan)| Some((at.as_path(), plan.remembered.as_ref()?)));
        let stored_scale =
            earlier.iter().filter(|(_, plan)| plan.remembered.is_none()).find_map(|(at, plan)| {
                plan.class.iter().find_map(|name| stored::read(&at.with_file_name(name))?.gradebook?.scale)
            });
        Remembered::join(given, &Vec::from_iter(remembered), stored_scale)
    }

    /// Who deducts for late work, if the staff have said so.
    pub(super) fn deducted_by(&self, options: &RosterArgs) -> Option<DeductedBy> {
        options.deducted_by.or(self.deducted_by)
    }

    /// The deadline, unless the grader is not the one that deducts.
    pub(super) fn deadline_to_apply(&self, options: &RosterArgs) -> Option<Deadline> {
        self.deadline.filter(|_| self.deducted_by(options).is_none_or(|who| who == DeductedBy::Grader))
    }

    /// A question about each remembered table whose file has changed. The new table may be a correction, or that of
    /// the next assignment.
    pub(super) fn questions_about_files(&self) -> Vec<String> {
        let Some(remembered) = &self.remembered else { return Vec::new() };
        let adjustments = self.adjustments.iter().filter(|table| table.file_has_changed());
        let changed = remembered.changed_files().into_iter();
        let changed = changed.chain(adjustments.map(|table| (ADJUSTMENTS, table.file.clone())));
        let question = |(option, file): (&str, PathBuf)| {
            format!(
                "{} has changed since it was read. To use the new table, give --{option} again. To keep the remembered \
                 one, rename the file",
                file.display()
            )
        };
        changed.map(question).collect()
    }

    /// Looks at all commits of the late clones, because one that seems late may lose against an earlier one.
    pub(super) fn find_clones_needing_zone(&mut self, clones: &Clones) {
        let Some(deadline) = self.deadline else { return };
        for (name, own) in &self.late_clones {
            // Grading reports a history that cannot be read.
            let history = clones.get(name).and_then(|clone| clone.history().ok()).unwrap_or_default();
            if history.iter().any(|commit| deadline.needs_zone(own, commit.time)) {
                self.clones_needing_zone.push(name.clone());
            }
        }
    }

    /// Takes the adjustments and the directory for reports from the options, or else from earlier plans. Returns an
    /// error if those have different adjustments.
    pub(super) fn inherit(
        &mut self,
        options: &RosterArgs,
        earlier: &[(PathBuf, ShardPlan)],
    ) -> io::Result<()> {
        let hand_back = options.hand_back.as_ref().map(std::path::absolute).transpose()?;
        self.hand_back = hand_back.or_else(|| earlier.iter().find_map(|(_, plan)| plan.hand_back.clone()));
        self.adjustments = match &options.adjustments {
            Some(file) => Some(Adjustments::read(&std::path::absolute(file)?)?),
            None if is_withdrawn(options, ADJUSTMENTS) => None,
            None => ShardPlan::kept_adjustments(earlier)?,
        };
        for (at, plan) in earlier {
            let (Some(table), Some(mut kept)) = (&mut self.adjustments, plan.adjustments.clone()) else {
                continue;
            };
            kept.note_code(|name| stored::read(&at.with_file_name(name)));
            table.inherit(&kept);
        }
        Ok(())
    }

    fn kept_adjustments(earlier: &[(PathBuf, ShardPlan)]) -> io::Result<Option<Adjustments>> {
        let mut kept =
            earlier.iter().filter_map(|(at, plan)| Some((at.display(), plan.adjustments.as_ref()?)));
        let Some((at, first)) = kept.next() else { return Ok(None) };
        if let Some((other, _)) = kept.find(|(_, it)| it.differs_from(first)) {
            return Err(io::Error::other(format!(
                "{at} and {other} have different adjustments: name the table that counts with --adjustments"
            )));
        }
        println!("Remembered from an earlier command: --adjustments {:?}.", first.file);
        Ok(Some(first.clone()))
    }

    fn path(&self, out: &Path) -> PathBuf {
        out.join(format!("shard-{}-of-{}.json", self.shard.number, self.shard.of))
    }

    /// Returns an error if the earlier plan in `out` is for another class, because the results would be mixed up, or if
    /// only that one had a policy.
    pub(super) fn check_may_replace(&self, out: &Path) -> io::Result<()> {
        let at = self.path(out);
        let before = fs::read(&at).ok().and_then(|text| serde_json::from_slice::<ShardPlan>(&text).ok());
        let is_other = |before: &ShardPlan| !before.class.iter().any(|name| self.class.contains(name));
        if before.as_ref().is_some_and(is_other) {
            return Err(io::Error::other(format!(
                "{} holds the results of other submissions: give these a directory of their own by --out, or delete {}",
                out.display(),
                at.display()
            )));
        }
        if before.is_some_and(|before| before.has_policy) && !self.has_policy {
            return Err(io::Error::other(format!(
                "{} was graded with a policy: give --policy again, or choose another directory by --out",
                out.display()
            )));
        }
        Ok(())
    }

    /// Writes the plan, and removes those for another number of parts, with which it could not be merged.
    pub(super) fn write(&self, out: &Path) -> io::Result<()> {
        private::write(&self.path(out), serde_json::to_string_pretty(self)?)?;
        for (at, _) in ShardPlan::read(out)?.iter().filter(|(_, plan)| plan.shard.of != self.shard.of) {
            // Another shard may have just removed it.
            let _ = fs::remove_file(at);
        }
        Ok(())
    }

    /// The first difference that shows that two plans do not belong together, if there is one.
    pub(super) fn differs_from(&self, other: &ShardPlan) -> Option<String> {
        if self.shard.of != other.shard.of {
            return Some(format!(
                "the class has {} parts in one and {} parts in the other",
                self.shard.of, other.shard.of
            ));
        }
        if self.graded_with != other.graded_with {
            return Some("they graded with different courses, policies or compilers".to_owned());
        }
        if (&self.points_digest, self.deadline, self.deducted_by)
            != (&other.points_digest, other.deadline, other.deducted_by)
        {
            return Some("their policies differ in points, visibility or deadline".to_owned());
        }
        if self.late_clones != other.late_clones {
            return Some("they had different commits or extensions".to_owned());
        }
        let only = |one: &ShardPlan, other: &ShardPlan| {
            one.class.iter().find(|name| !other.class.contains(name)).cloned()
        };
        let only = only(self, other).or_else(|| only(other, self))?;
        Some(format!("they had different submissions: only one of them had {only:?}"))
    }

    /// Reads all plans in a directory, each with its path.
    pub(super) fn read(from: &Path) -> io::Result<Vec<(PathBuf, ShardPlan)>> {
        let mut plans = Vec::new();
        for entry in fs::read_dir(from)? {
            let path = entry?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if name.starts_with("shard-") && name.ends_with(".json") {
                let text = match fs::read(&path) {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                    text => text?,
                };
                let plan = serde_json::from_slice(&text).map_err(|error| error_in(&path, error))?;
                plans.push((path, plan));
            }
        }
        Ok(plans)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_submission_belongs_to_one_shard() {
        let shards: Vec<Shard> = ["1/3", "2/3", "3/3"].map(|text| text.parse().unwrap()).into();
        for place in 0..10 {
            assert_eq!(shards.iter().filter(|shard| shard.has(place)).count(), 1, "{place}");
        }
        assert!(shards.iter().all(|shard| (0..3).filter(|place| shard.has(*place)).count() == 1));
        for wrong in ["0/3", "4/3", "1", "1/0", "a/b", "-1/2", "1/2/3"] {
            assert!(wrong.parse::<Shard>().unwrap_err().contains("is not a part such as"), "{wrong}");
        }
    }
}
