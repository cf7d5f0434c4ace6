//! `labgrade batch` grades a class, one submission after another.
//!
//! Each submission gets a directory in the output, with the same files as from `labgrade grade`. Its
//! `grade.json` contains digests of the course, the policy, the compiler and the submission. A submission
//! whose digests are unchanged is not graded again. So an interrupted batch continues where it stopped, and a
//! late submission costs only its own time.
//!
//! Several machines share a class with `--shard`: the first of four machines takes the first, fifth and ninth
//! submission by name, and so on. Each machine writes a [`ShardPlan`], from which `merge` knows which results to
//! expect. Starting the machines is not the grader's job: `staff/labgrade/cluster` has scripts for Slurm and
//! Kubernetes.

mod lines;
pub(crate) mod merge;
mod plan;
mod remembered;
mod summary;

use std::cell::Cell;
use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use lab_core::grading::rounding::total;

use super::options::GradingArgs;
use crate::class::deadlines::clones::{Clone, Clones};
use crate::class::deadlines::commits;
use crate::class::deadlines::late::Deadline;
use crate::class::gradebook::questions::Assignment;
use crate::class::gradebook::{Class, Member};
use crate::class::roster::submissions::{outside, submissions};
use crate::class::roster::{Roster, RosterArgs};
use crate::intake::unpack::SubmissionSource;
use crate::record::stored;
use crate::report::folder;
use crate::report::formats::Format;
use crate::runs::results::Results;
use crate::runs::session::{GradingSession, Watch};
use crate::support::lock::lock_soon;
use crate::support::moment::Moment;
use crate::support::private;
use crate::support::progress::ProgressLine;
use crate::support::text::printable;
use lines::{change, line};
use plan::{Shard, ShardPlan};
use summary::{ask, class_of, conclude, exit_code, has_gradebook, retire_gradebook, without_controls};

/// Grades a class of submissions
///
/// Writes a directory for each submission, and class.md and class.csv for the staff. If you start it again,
/// it only grades submissions that have no result yet or have changed. The results remember the roster, its options,
/// the adjustments and --as-of.
///
/// Exit code: 0 if each submission has a result, 2 if grading could not begin or a question is open, 3 if some
/// tests or submissions could not be judged, 130 after Ctrl-C.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab batch submissions --policy course/policy.toml --out results
  cargo lab batch submissions --policy course/policy.toml --out results-2 --shard 2/4    on the second of four machines
  cargo lab merge results-1 results-2 results-3 results-4 --out results")]
pub(crate) struct Args {
    /// A directory with one directory, archive or file for each submission
    #[arg(value_name = "DIR")]
    class: PathBuf,
    /// A format for the results of each submission; may be given several times. grade.json is always written,
    /// because a later batch uses it to find what is already graded
    #[arg(long, value_name = "FORMAT", value_delimiter = ',', default_values = ["markdown"])]
    format: Vec<Format>,
    /// The directory for results, also those of earlier batches
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Grade clones of repositories as they were at this time, such as 2026-12-01T23:59:00+01:00
    #[arg(long, value_name = "TIME")]
    as_of: Option<Moment>,
    /// Grade only part I of N of the class, to share it among N machines
    #[arg(long, value_name = "I/N", default_value = "1/1")]
    shard: Shard,
    /// Grade this student, team or submission again although nothing has changed, and show the points before and
    /// after; may be given several times
    #[arg(long, value_name = "STUDENT")]
    regrade: Vec<String>,
    #[command(flatten)]
    roster: RosterArgs,
    #[command(flatten)]
    rules: GradingArgs,
}

/// Runs `labgrade batch`. Returns an error if grading could not begin.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    batch(args).map_err(without_controls)
}

fn batch(args: &Args) -> io::Result<ExitCode> {
    let earlier = if args.out.is_dir() { ShardPlan::read(&args.out)? } else { Vec::new() };
    let mut given = args.roster.clone();
    given.as_of = args.as_of.map(Moment::to_rfc3339);
    let remembered = ShardPlan::remember(&given, &earlier)?;
    let options = remembered.options(&given)?;
    let roster = remembered.roster(&options)?;
    // The roster may be in the directory of the class.
    let mut submissions = submissions(&args.class, &args.out, |path| options.is_at(path))?;
    private::create_results(&args.out)?;
    options.check_hand_back(&args.out)?;
    options.hand_back.iter().try_for_each(|to| outside(&args.class, to, "--hand-back"))?;
    let as_of = options.as_of.as_deref().map(str::parse::<Moment>).transpose();
    let clones = Clones::open(&mut submissions, as_of.map_err(io::Error::other)?)?;
    clones.notes.iter().for_each(|note| println!("{}", printable(note)));
    let _alone = lock(&args.out, args.shard)?;
    let session = args.rules.open_for_submissions()?;
    let mut plan = ShardPlan {
        shard: args.shard,
        graded_with: session.graded_with.clone(),
        points_digest: session.policy.points_digest()?,
        deadline: Deadline::of(&session.policy)?,
        deducted_by: session.policy.deadline.and_then(|deadline| deadline.deducted_by),
        has_policy: args.rules.has_policy(),
        class: submissions.keys().cloned().collect(),
        late_clones: [].into(),
        clones_needing_zone: Vec::new(),
        adjustments: None,
        hand_back: None,
        remembered: Some(remembered),
    };
    plan.check_may_replace(&args.out)?;
    if roster.is_none() {
        check_roster_is_not_lost(args, &earlier)?;
    }
    plan.inherit(&given, &earlier)?;
    // Find mistakes in the roster now, and not after hours of grading.
    let class = prepare(args, &options, roster, &session, &clones, &mut plan);
    // A shard changes grades without renewing the gradebook.
    if class.is_err() || args.shard.of > 1 {
        retire_gradebook(&args.out, &options)?;
    }
    let mut class = class?;
    let forced = forced(args, &class)?;
    plan.write(&args.out)?;
    let mine: Vec<usize> = (0..plan.class.len()).filter(|place| args.shard.has(*place)).collect();
    let mut formats = args.format.clone();
    formats.retain(|format| *format != Format::Json);
    // A later batch needs this format to find what is already graded.
    formats.push(Format::Json);
    let mut grader = Grader {
        session,
        formats,
        forced,
        is_shard: args.shard.of > 1,
        progress: ProgressLine::new(mine.len()),
    };
    let mut complete = true;
    for place in mine {
        let name = &plan.class[place];
        let (to, late) = (args.out.join(name), clones.get(name).zip(plan.late_clones.get(name)));
        let (results, line) = match grader.grade(&class.members[place], &submissions[name], late, &to) {
            Ok((results, line)) => (Some(results), line),
            Err(error) => {
                (stored::read(&to).filter(|it| !it.is_final()), format!("the grader failed: {error}"))
            }
        };
        complete &= results.as_ref().is_some_and(Results::is_final);
        class.members[place].results = results;
        if args.shard.of == 1 {
            class.write(&args.out, &options)?;
        }
        // The table already contains the result when this line appears.
        grader.progress.done(&printable(&format!("{name:<32} {line}")));
    }
    drop(grader.progress);
    if args.shard.of > 1 {
        println!("Part {} is done. When all are: cargo lab merge DIR... --out DIR", args.shard);
        if args.out.join("class.csv").exists() {
            println!("Until then, the class's tables in {} are stale.", args.out.display());
        }
        return Ok(exit_code(complete));
    }
    conclude(class, &plan, &args.out, &options)
}

/// Returns an error if an earlier release has written a gradebook from a roster that these results do not remember.
/// Its extensions would be lost.
fn check_roster_is_not_lost(args: &Args, earlier: &[(PathBuf, ShardPlan)]) -> io::Result<()> {
    let is_lost = earlier.iter().any(|(_, plan)| plan.remembered.is_none() && plan.deadline.is_some());
    if is_lost && has_gradebook(&args.out) && !remembered::is_withdrawn(&args.roster, "roster") {
        return Err(io::Error::other(format!(
            "{} was graded with a roster, which it does not remember: give --roster and its options once more, or \
             --forget roster",
            args.out.display()
        )));
    }
    Ok(())
}

/// The class with its earlier results. Notes its late clones in the plan. Returns an error if the roster or the
/// adjustments have a mistake, or a question is open.
fn prepare(
    args: &Args,
    options: &RosterArgs,
    roster: Option<Roster>,
    session: &GradingSession,
    clones: &Clones,
    plan: &mut ShardPlan,
) -> io::Result<Class> {
    let policy = &session.policy;
    // A shard without --roster leaves the questions to `merge`, which may get one.
    let leaves_questions = args.shard.of > 1 && args.roster.roster.is_none();
    if !leaves_questions {
        ask(&plan.questions_about_files())?;
    }
    if let Some(roster) = &roster {
        roster.column_for_grades(&policy.assignment)?;
    }
    let mut class = class_of(plan, roster, options, &args.out, |name| stored::read(&args.out.join(name)))?;
    class.find_scale(&policy.assignment)?;
    for member in &mut class.members {
        if let Some(results) = &mut member.results {
            session.renew(results);
            // The student may have handed in code since, so the questions cover this submission too.
            results.without_code = false;
        }
        member.committed = clones.get(&member.name).map(|clone| clone.last.time);
    }
    let late = |member: &Member| {
        let (committed, deadline) = (member.committed?, member.deadline_for_commits()?);
        (plan.deadline?.days_late(committed) > 0).then(|| (member.name.clone(), deadline))
    };
    plan.late_clones = class.members.iter().filter_map(late).collect();
    plan.find_clones_needing_zone(clones);
    class.note_commits_needing_zone(&plan.clones_needing_zone);
    let assignment = Assignment {
        title: &policy.assignment,
        points_max: total(session.tests.iter().map(|(test, ..)| policy.points_of(test))),
        deducted_by: plan.deducted_by(options),
    };
    match leaves_questions {
        true => ask(&Vec::from_iter(class.question_about_zone()))?,
        false => ask(&class.questions(&assignment))?,
    }
    Ok(class)
}

/// The names of the submissions that `--regrade` means.
fn forced(args: &Args, class: &Class) -> io::Result<Vec<String>> {
    let mut forced = Vec::new();
    for name in &args.regrade {
        let refused = |why| io::Error::other(format!("--regrade: {why}"));
        let theirs = class.find(name).map_err(refused)?.submissions;
        if theirs.is_empty() {
            return Err(refused(format!("{name:?} has no submission")));
        }
        forced.extend(theirs.into_keys());
    }
    Ok(forced)
}

struct Grader {
    session: GradingSession,
    formats: Vec<Format>,
    forced: Vec<String>,
    is_shard: bool,
    progress: ProgressLine,
}

impl Grader {
    /// Grades a submission into the directory `to`, unless that has valid results. For a `late` clone, these
    /// are the results of its best commit. Returns them with a line that describes them.
    fn grade(
        &mut self,
        member: &Member,
        from: &SubmissionSource,
        late: Option<(&Clone, &Deadline)>,
        to: &Path,
    ) -> io::Result<(Results, String)> {
        let Grader { session, formats, forced, is_shard, progress } = self;
        let (before, is_forced) = (stored::read(to).filter(Results::is_final), forced.contains(&member.name));
        let mut known = if is_forced { Vec::new() } else { stored::finished(to, &session.graded_with) };
        if late.is_some() {
            stored::write_commits(to, &known)?;
        }
        let mut is_new = false;
        let doing = |what: &str| progress.doing(&printable(&format!("{}: {what}", from.name)));
        // The first write says that grading has not finished. An earlier grade stays instead, so that it agrees with
        // the class's tables after an interruption. In a shard, `merge` would take it for the new one.
        let keeps_earlier = Cell::new(before.is_some() && !*is_shard);
        // The results of one commit must not look final while another commit may count.
        let write = |results: &Results| match keeps_earlier.take() || late.is_some() && results.is_final() {
            true => Ok(()),
            false => folder::write(&member.adjusted(results.clone()), formats, to),
        };
        let mut grade = |from: &SubmissionSource| {
            let digest = (!known.is_empty()).then(|| session.handed_in(from));
            if let Some(mut results) = known.iter().find(|it| Some(&it.handed_in) == digest.as_ref()).cloned()
            {
                results.committed.clone_from(&from.committed);
                session.renew(&mut results);
                return Ok(results);
            }
            is_new = true;
            let results = session.grade(from, &Watch { doing: &doing, done: &|_| {}, write: &write })?;
            if late.is_some() && results.is_final() {
                known.push(results.clone());
                stored::write_commits(to, &known)?;
            }
            Ok(results)
        };
        let results = match late {
            Some((clone, deadline)) => commits::best(clone, from, deadline, grade)?,
            None => grade(from)?,
        };
        let results = member.adjusted(results);
        folder::write(&results, formats, to)?;
        let change = before.and_then(|before| change(before, &results, is_forced));
        let line = change.unwrap_or_else(|| line(&results) + if is_new { "" } else { " (as before)" });
        Ok((results, line))
    }
}

/// Locks the output directory, because two batches would overwrite each other's files. Shards of one class
/// may share a directory.
fn lock(out: &Path, shard: Shard) -> io::Result<File> {
    let try_lock = if shard.of == 1 { File::try_lock } else { File::try_lock_shared };
    let directory = fs_err::File::open(out)?.into_file();
    match lock_soon(&directory, try_lock) {
        Err(TryLockError::WouldBlock) => Err(io::Error::other(format!(
            "another batch writes into {}: wait for it, or give this one a directory of its own by --out",
            out.display()
        ))),
        // Some file systems do not support locks.
        _ => Ok(directory),
    }
}
