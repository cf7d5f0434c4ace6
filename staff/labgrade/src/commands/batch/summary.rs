//! The files and the summary about a whole class, with which `batch` and `merge` end.

use std::path::Path;
use std::process::ExitCode;
use std::{fs, io};

use super::plan::ShardPlan;
use crate::class::gradebook::import_warnings::IMPORT;
use crate::class::gradebook::warnings::{DOUBTFUL, MISREAD, UNGRADED};
use crate::class::gradebook::{Class, Member};
use crate::class::roster::{Roster, RosterArgs};
use crate::commands::options::INCOMPLETE;
use crate::record::stored;
use crate::report::folder::{self, Folder};
use crate::runs::results::Results;
use crate::support::text::printable;

const GRADEBOOK: &str = "gradebook.csv";

/// Returns an error that lists the questions, if there are any.
pub(super) fn ask(questions: &[String]) -> io::Result<()> {
    if questions.is_empty() {
        return Ok(());
    }
    let lines = String::from_iter(questions.iter().map(|question| format!("\n- {question}.")));
    Err(io::Error::other(format!(
        "no gradebook was written, because a grade could be wrong. Answer the following, and repeat the command. The \
         results remember the options once no question is left.{lines}"
    )))
}

/// Renames the gradebook of an earlier command, so that nobody imports it. It stays if it serves as the roster.
pub(super) fn retire_gradebook(out: &Path, options: &RosterArgs) -> io::Result<()> {
    if options.is_at(&out.join(GRADEBOOK)) { Ok(()) } else { Folder::open(out).retire(GRADEBOOK) }
}

pub(super) fn has_gradebook(out: &Path) -> bool {
    out.join(GRADEBOOK).exists()
}

/// The class of a plan, with its adjustments, and the results that were graded by the plan's rules. `out` has
/// the results of the command before.
pub(super) fn class_of(
    plan: &mut ShardPlan,
    roster: Option<Roster>,
    options: &RosterArgs,
    out: &Path,
    read: impl Fn(&str) -> Option<Results>,
) -> io::Result<Class> {
    let results = |name| read(name).filter(|results| results.graded_with == plan.graded_with);
    let members = plan.class.iter().map(|name| Member::new(name, results(name)));
    let mut class = Class::new(members.collect(), roster, plan.deadline_to_apply(options))?;
    class.scale_without_roster(options.scale_to);
    class.note_commits_needing_zone(&plan.clones_needing_zone);
    plan.adjustments
        .iter_mut()
        .try_for_each(|table| class.adjust(table, |name| stored::read(&out.join(name))))?;
    Ok(class)
}

impl Class {
    pub(super) fn write(&self, out: &Path, options: &RosterArgs) -> io::Result<()> {
        let mut folder = Folder::open(out);
        folder.put("class.csv", self.csv()?)?;
        folder.put("class.md", self.markdown())?;
        match self.gradebook()?.filter(|_| self.outdated_adjustments().is_empty()) {
            Some(gradebook) => folder.put(GRADEBOOK, &gradebook.table),
            None if self.keeps_gradebook => Ok(()),
            None => retire_gradebook(out, options),
        }
    }

    /// Lists the files of earlier commands that this one cannot renew.
    fn find_stale(&mut self, plan: &ShardPlan, out: &Path, options: &RosterArgs) -> io::Result<()> {
        let mut stale = Vec::new();
        if self.keeps_gradebook {
            stale.push((out.join(GRADEBOOK), "give --roster to renew it"));
        }
        if options.hand_back.is_none() {
            stale.extend(plan.hand_back.clone().map(|to| (to, "give --hand-back to renew it")));
        }
        let graded = self.members.iter().filter(|it| it.results.is_some());
        let current = Vec::from_iter(graded.flat_map(|it| [&it.name, it.folder()]));
        let is_grade = |name: &String| name.ends_with("grade.md") || name == "grade.json";
        for entry in options.hand_back.as_deref().into_iter().chain([out]).flat_map(fs::read_dir).flatten() {
            let path = entry?.path();
            if !current.iter().any(|it| path.ends_with(it))
                && Folder::open(&path).names()?.iter().any(is_grade)
            {
                stale.push((path, "its submission is gone, or was graded by other rules"));
            }
        }
        stale.retain(|(path, _)| path.exists());
        stale.sort();
        self.stale = stale.iter().map(|(path, why)| format!("{} is stale: {why}", path.display())).collect();
        Ok(())
    }
}

/// Writes the files about the whole class and prints a summary.
pub(super) fn conclude(
    mut class: Class,
    plan: &ShardPlan,
    out: &Path,
    options: &RosterArgs,
) -> io::Result<ExitCode> {
    // The files come first, because the command ends if its output is closed.
    let hand_back = options.hand_back.as_deref();
    class.find_stale(plan, out, options)?;
    class.write(out, options)?;
    let gradebook = class.gradebook()?;
    // A new submission is known to differ only once it is graded.
    ask(&class.outdated_adjustments())?;
    let handed_back = hand_back.map(|to| class.hand_back(to)).transpose()?;
    hand_back.iter().try_for_each(|to| folder::withdraw_stale(to, out))?;
    println!("{}", class.summary());
    for (heading, lines) in class.account() {
        println!("{heading}:");
        lines.iter().for_each(|line| println!("- {}", printable(line)));
    }
    warn(MISREAD, &class.warnings());
    warn(DOUBTFUL, &class.doubtful_grades());
    if let Some(gradebook) = gradebook {
        println!("{}/gradebook.csv is the roster with grades: {}.", out.display(), gradebook.summary);
    }
    if let Some((to, count)) = hand_back.zip(handed_back) {
        println!("{} holds {count} reports to hand back.", to.display());
    }
    println!("{0}/class.md and {0}/class.csv are for the staff only: they name hidden tests.", out.display());
    warn(IMPORT, &class.import_warnings());
    warn(UNGRADED, &class.ungraded());
    Ok(exit_code(class.is_complete()))
}

fn warn(headline: &str, warnings: &[String]) {
    if !warnings.is_empty() {
        println!("{headline}");
        warnings.iter().for_each(|warning| println!("- {}", printable(warning)));
    }
}

pub(super) fn exit_code(complete: bool) -> ExitCode {
    if complete { ExitCode::SUCCESS } else { ExitCode::from(INCOMPLETE) }
}

/// Makes an error safe to print. It may contain the name of a submission, which a student chooses.
pub(super) fn without_controls(error: io::Error) -> io::Error {
    let lines: Vec<String> = error.to_string().lines().map(printable).collect();
    io::Error::new(error.kind(), lines.join("\n"))
}
