//! `labgrade merge` combines the results of the machines that shared a class.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;

use super::lines::change;
use super::plan::{Shard, ShardPlan};
use super::summary::{ask, class_of, conclude, retire_gradebook, without_controls};
use crate::class::deadlines::late::Lateness;
use crate::class::gradebook::questions::Assignment;
use crate::class::gradebook::{Class, Member};
use crate::class::roster::{Roster, RosterArgs};
use crate::record::stored;
use crate::report::folder;
use crate::runs::results::{GradeState, Results};
use crate::support::private;
use crate::support::text::printable;

/// Combines the results of a batch's shards
///
/// The results remember the roster, its options and the adjustments, from `batch` and from an earlier `merge`.
///
/// Exit code: 0 if each submission has a result, 2 if the parts do not belong together or a question is open, 3 if
/// something is missing or was not judged.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab merge results-1 results-2 results-3 results-4 --out results
  cargo lab merge results --out results    where all parts were written into one directory")]
pub(crate) struct Args {
    /// The directories that the shards were given as --out; a single one if they shared it
    #[arg(value_name = "DIR", required = true)]
    from: Vec<PathBuf>,
    /// The directory for the combined results; may be one of the others
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    #[command(flatten)]
    roster: RosterArgs,
}

/// Runs `labgrade merge`. Returns an error if the parts do not belong together.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    merge(args).map_err(without_controls)
}

fn merge(args: &Args) -> io::Result<ExitCode> {
    args.roster.check_hand_back(&args.out)?;
    let mut plans = Vec::new();
    for from in &args.from {
        plans.extend(ShardPlan::read(from)?);
    }
    let (at, first) = plans.first().ok_or_else(|| {
        io::Error::other(format!(
            "there is nothing to merge: no shard-I-of-N.json, as batch leaves them, in {}",
            args.from.iter().map(|from| from.display().to_string()).collect::<Vec<_>>().join(", ")
        ))
    })?;
    if let Some((other, what)) =
        plans.iter().find_map(|(other, plan)| Some((other, first.differs_from(plan)?)))
    {
        return Err(io::Error::other(format!(
            "{} and {} do not belong together: {what}; run batch again for the part that is wrong",
            at.display(),
            other.display()
        )));
    }
    let mut plan = first.clone();
    private::create_results(&args.out)?;
    let mut of_output = ShardPlan::read(&args.out)?;
    if of_output.iter().any(|(_, other)| {
        (&other.graded_with, &other.points_digest) != (&plan.graded_with, &plan.points_digest)
    }) {
        eprintln!(
            "warning: {} was graded with another course or policy. The parts' points and visible tests replace \
             its own. If it was the newer one, run its batch again",
            args.out.display()
        );
    }
    let earlier = [&of_output[..], &plans].concat();
    plan.inherit(&args.roster, &earlier)?;
    let remembered = ShardPlan::remember(&args.roster, &earlier)?;
    let options = remembered.options(&args.roster)?;
    let roster = remembered.roster(&options)?;
    // The plans of earlier releases have no roster. Until the staff give one, the stored deductions count.
    let keeps_deductions = plans.iter().any(|(_, plan)| plan.remembered.is_none())
        && roster.is_none()
        && options.deducted_by.is_none();
    plan.remembered = (!keeps_deductions).then_some(remembered);
    let chosen = BTreeMap::from_iter(plan.class.iter().map(|it| (it.clone(), choose(args, &plan, it))));
    let class = prepare(args, &options, roster, first, &chosen, &mut plan);
    if class.is_err() {
        retire_gradebook(&args.out, &options)?;
    }
    let mut class = class?;
    class.keeps_gradebook =
        keeps_deductions && options.adjustments.is_none() && args.roster.forget.is_empty();
    for shard in (1..=plan.shard.of).map(|number| Shard { number, ..plan.shard }) {
        let has_gap = class.members.iter().enumerate().any(|(at, it)| shard.has(at) && it.results.is_none());
        if has_gap && plans.iter().all(|(_, it)| it.shard != shard) {
            println!("Part {shard} is missing.");
        }
    }
    // With a plan, the output can be merged again. A shard's directory gets no plan of another shard, because its
    // next batch would not renew that.
    of_output.retain(|(_, it)| it.shard.of == plan.shard.of);
    for shard in of_output.iter().map(|(_, it)| it.shard).chain(of_output.is_empty().then_some(plan.shard)) {
        ShardPlan { shard, ..plan.clone() }.write(&args.out)?;
    }
    for member in &mut class.members {
        let Some(results) = member.results.take() else { continue };
        let (results, to) = (member.adjusted(results), args.out.join(&member.name));
        let before = stored::read(&to).filter(Results::is_final);
        class.keeps_gradebook &= before.is_some() || !results.is_final();
        if let Some(change) = before.and_then(|before| change(before, &results, false)) {
            class.keeps_gradebook = false;
            println!("{}", printable(&format!("{:<32} {change}", member.name)));
        }
        folder::merge(&results, &chosen[&member.name], &to)?;
        member.results = Some(results);
    }
    conclude(class, &plan, &args.out, &options)
}

/// The class with the results in the `chosen` folders. `of_batch` is the plan by which they were graded. Returns an
/// error if the roster or the adjustments have a mistake, or a question is open.
fn prepare(
    args: &Args,
    options: &RosterArgs,
    roster: Option<Roster>,
    of_batch: &ShardPlan,
    chosen: &BTreeMap<String, PathBuf>,
    plan: &mut ShardPlan,
) -> io::Result<Class> {
    ask(&plan.questions_about_files())?;
    let mut class = class_of(plan, roster, options, &args.out, |name| stored::read(&chosen[name]))?;
    let keeps_deductions = plan.remembered.is_none();
    for member in &mut class.members {
        member.keeps_deduction = keeps_deductions;
        member.awaits_results = !member.is_judged();
    }
    if keeps_deductions {
        return Ok(class);
    }
    check_commits(&class, of_batch)?;
    if let Some(title) = class.assignment() {
        let points_max = class.members.iter().map(Member::points_max).fold(0.0, f64::max);
        ask(&class.questions(&Assignment { title, points_max, deducted_by: plan.deducted_by(options) }))?;
    }
    Ok(class)
}

/// Returns an error if a clone has another deadline than the one by which its batch chose the commit that counts.
fn check_commits(class: &Class, of_batch: &ShardPlan) -> io::Result<()> {
    let options_of_batch = of_batch.remembered.clone().unwrap_or_default().options(&RosterArgs::default())?;
    let had_deadline = of_batch.deadline_to_apply(&options_of_batch).is_some();
    let has_other_deadline = |member: &&Member| match of_batch.late_clones.get(&member.name) {
        Some(stored) => !member.deadline_for_commits().is_some_and(|own| own.is_stored_as(stored)),
        None => {
            !had_deadline
                && member.deadline_for_commits().is_some()
                && matches!(member.lateness(), Lateness::Days(_))
        }
    };
    match class.members.iter().find(has_other_deadline) {
        Some(member) => Err(io::Error::other(format!(
            "{} has another extension or time than in its batch, so another of its commits may count: run batch again \
             with this --roster and --deducted-by",
            member.name
        ))),
        None => Ok(()),
    }
}

/// The folder with the most complete results of a submission. Of equally complete ones, that is the last.
fn choose(args: &Args, plan: &ShardPlan, name: &str) -> PathBuf {
    let read = |at: PathBuf| Some((stored::read(&at).filter(|it| it.graded_with == plan.graded_with)?, at));
    let mut all = Vec::from_iter(args.from.iter().filter_map(|from| read(from.join(name))));
    all.sort_by_key(|(it, _)| (it.is_final(), it.state == GradeState::Incomplete));
    let Some((best, at)) = all.pop() else { return args.out.join(name) };
    let differs = |it: &Results| it.handed_in != best.handed_in || it.points() != best.points();
    for (_, other) in all.iter().filter(|(it, _)| it.is_final() && differs(it)) {
        let [at, other] = [&at, other].map(|it| printable(&it.to_string_lossy()));
        println!("{other} and {at} differ. The latter counts, because its directory was named last.");
    }
    at
}
