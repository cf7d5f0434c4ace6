//! [`RosterArgs`]: the options that `batch` and `merge` share.

use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::dates::DateOrder;
use super::lengths::Unit;
use super::scale::parse_maximum;
use crate::intake::policy::DeductedBy;

/// The roster, the rules for grades in it, and the reports to hand back. The results remember each field that is
/// serialized, under the name of its option.
#[derive(Clone, Debug, Default, clap::Args, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct RosterArgs {
    /// A table of all students, preferably the gradebook exported from your course system. The
    /// report then lists students without a submission, and gradebook.csv is the same table with grades,
    /// ready to import
    #[arg(long, value_name = "FILE")]
    pub(crate) roster: Option<PathBuf>,
    /// A further column of the roster that identifies students, such as one with their logins, by its title or
    /// as "column 2"; may be given several times
    #[arg(long, value_name = "NAME")]
    pub(crate) identify_by: Vec<String>,
    /// A table that settles whose submissions are whose: in each row the name of a submission, and a student's
    /// login or name, or - for nobody
    #[arg(long, value_name = "FILE")]
    pub(crate) matches: Option<PathBuf>,
    /// The roster's column for grades [default: the one with the title of the policy's assignment, or Grade,
    /// or a new one]
    #[arg(long, value_name = "NAME")]
    pub(crate) column: Option<String>,
    /// The roster's column for the team or the partners of each student [default: Team or Group, in several languages]
    #[arg(long, value_name = "NAME")]
    pub(crate) teams: Option<String>,
    /// The roster's column with the time of each submission [default: that of Moodle's worksheet]
    #[arg(long, value_name = "NAME")]
    pub(crate) times: Option<String>,
    /// The roster's column with extensions, each a number of days or a new deadline [default: Extension, or
    /// Moodle's "Due date"]
    #[arg(long, value_name = "NAME")]
    pub(crate) extensions: Option<String>,
    /// The unit of extensions that are bare numbers [default: the one in the column's title, or days]
    #[arg(long, value_name = "UNIT")]
    pub(crate) extension_unit: Option<Unit>,
    /// A column of the roster that has no effect on grades, although it looks as if it had, by its title or as
    /// "column 2"; may be given several times
    #[arg(long, value_name = "NAME")]
    pub(crate) ignore_column: Vec<String>,
    /// Who deducts points for late work [default: the policy's `deadline.deducted_by`; or else the grader, which asks
    /// if Canvas or Moodle could deduct too]
    #[arg(long, value_name = "WHO")]
    pub(crate) deducted_by: Option<DeductedBy>,
    /// Scale the grades, so that full marks give the maximum that the roster has for the assignment
    #[arg(long)]
    pub(crate) scale: bool,
    /// Scale the grades, so that full marks give this number
    #[arg(long, value_name = "MAX", conflicts_with = "scale")]
    #[arg(value_parser = parse_maximum)]
    pub(crate) scale_to: Option<f64>,
    /// Write the points as they are, although the roster has another maximum for the assignment
    #[arg(long, conflicts_with = "scale")]
    pub(crate) keep_points: bool,
    /// The order of the numbers in the roster's dates, if the dates themselves do not show it
    #[arg(long, value_name = "ORDER")]
    pub(crate) date_order: Option<DateOrder>,
    /// Which submission counts if a student has several [default: best]
    #[arg(long, value_name = "RULE")]
    pub(crate) counts: Option<Rule>,
    /// The option `--as-of`, which only `batch` has.
    #[arg(skip)]
    pub(crate) as_of: Option<String>,
    /// Withdraw an option that these results remember, as in --forget times; may be given several times
    #[arg(long, value_name = "OPTION", value_delimiter = ',')]
    #[serde(skip)]
    pub(crate) forget: Vec<String>,
    /// A table with the columns student, points and reason. The points are added to the grade, after any
    /// deduction for late work [default: the table that these results had last]
    #[arg(long, value_name = "FILE")]
    #[serde(skip)]
    pub(crate) adjustments: Option<PathBuf>,
    /// The directory for reports to students: a folder for each submission that counts, without hidden tests
    /// and secret seeds
    #[arg(long, value_name = "DIR")]
    #[serde(skip)]
    pub(crate) hand_back: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Rule {
    /// The submission with the most points
    #[default]
    Best,
    /// The last submission that contains Rust code, by the time in its name, or else by name
    Last,
}

impl RosterArgs {
    /// Whether this is one of the staff's tables.
    pub(crate) fn is_at(&self, path: &Path) -> bool {
        let own = self.roster.iter().chain(&self.matches).chain(&self.adjustments);
        own.flat_map(|file| file.canonicalize()).any(|own| path.canonicalize().is_ok_and(|path| path == own))
    }

    /// Returns an error if the reports for students would be among the staff's files in `out`.
    pub(crate) fn check_hand_back(&self, out: &Path) -> io::Result<()> {
        match &self.hand_back {
            Some(to) if std::path::absolute(to)? == std::path::absolute(out)? => Err(io::Error::other(
                "--hand-back needs another directory than --out, which holds files for the staff",
            )),
            _ => Ok(()),
        }
    }

    /// An error that names the roster's file.
    pub(super) fn error(&self, why: &str) -> io::Error {
        io::Error::other(format!("{}: {why}", self.roster.as_deref().unwrap_or(Path::new("")).display()))
    }
}
