//! `cargo lab mutants`: runs the suites on mutants, which have one planted bug each, and on correct solutions.
//!
//! | modules | job |
//! |---|---|
//! | [`catalogue`], [`habit`], [`variants`] | read the mutants, habits and correct variants |
//! | [`combiner`], [`planting`] | put them together into a [`solution`] |
//! | [`bench`](mod@bench), [`trusted_build`] | build it in a scratch copy |
//! | [`trial`] | runs the suites on it |
//! | [`store`], [`sources`] | keep each result until its sources change |
//! | [`matrix`], [`table`], [`exercised`], [`killers`] | the kill matrix, which is the default |
//! | [`margins`], [`pairs`], [`generated`] | the surveys, each with an option of its name |

mod args;
mod bench;
mod catalogue;
mod combiner;
mod exercised;
mod generated;
mod habit;
mod killers;
mod margins;
mod matrix;
mod pairs;
mod planting;
mod solution;
mod sources;
mod store;
mod table;
mod trial;
mod trusted_build;
mod variants;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::ExitCode;
use std::{fs, io};

use clap::Parser as _;
use lab_core::engine::workspace::Workspace;
use lab_core::system::files::write_whole;
use labgrade_shared::tree::{Tree, fingerprint};

use args::Args;
use bench::Bench;
use catalogue::{Catalogue, Mutant, SolutionKind};
use combiner::Combiner;
use killers::Killers;
use planting::Forms;
use solution::{REFERENCE, Solution};
use table::{Line, Table};

fn main() -> ExitCode {
    lab_core::system::output::until_closed(|| lab_core::system::exit::end(run(&Args::parse())))
}

/// Runs the command. Returns an error if it could not get any results.
fn run(args: &Args) -> io::Result<ExitCode> {
    let root = Workspace::find()?.root().to_owned();
    let mut reference = Tree::of_workspace(&root)?;
    let catalogued = ["staff/mutants/", "staff/solutions/", "staff/habits/"];
    reference.files.retain(|name, _| !catalogued.iter().any(|directory| name.starts_with(directory)));
    let mut catalogue = Catalogue::read(&root, &reference)?;
    let combiner = Combiner::read(&root, &reference, &catalogue.variants)?;
    if let Some(asked) = &args.print {
        print!("{}", patch(asked, &catalogue, &combiner, &reference)?);
        return Ok(ExitCode::SUCCESS);
    }
    let bench = Bench::set_up(args, root, reference)?;
    if args.margins {
        return margins::run(&bench, &combiner, args);
    }
    if args.pairs {
        return pairs::run(&bench, &catalogue, &combiner, args);
    }
    if args.generated {
        return generated::run(&bench, &combiner, args);
    }
    let unfit = if args.check { Vec::new() } else { catalogue.spread() };
    let variants = catalogue.variants.clone();
    catalogue.variants.insert(0, variants::reference(bench.reference.clone()));
    let mutants = catalogue.mutants.iter().map(|mutant| mutant.id.clone());
    let all = mutants.chain(catalogue.variants.iter().map(|variant| variant.name.clone())).collect();
    select(&mut catalogue, args);
    if !args.correct || args.changed_labs {
        let variants = catalogue.variants.iter_mut().filter(|variant| variant.name != REFERENCE);
        variants.for_each(|variant| variants::keep_changed_labs(variant, &bench.reference));
    }
    if args.check {
        let habits = combiner.single_habits()?.into_iter();
        catalogue.variants.extend(habits.filter(|habit| args.asks_for(&habit.name)));
    }
    let killers = args.sample.map(|_| Killers::read(&bench.root)).transpose()?;
    let mutants = catalogue.mutants.into_iter().map(|mutant| {
        let solution = Solution::mutant(mutant, &bench.reference, &variants);
        match &killers {
            Some(killers) => solution.only_in_own_lab(killers),
            None => solution,
        }
    });
    let solutions: Vec<Solution> =
        mutants.chain(catalogue.variants.into_iter().map(Solution::correct)).collect();
    if solutions.is_empty() {
        return Err(io::Error::other("no mutant and no variant has such a name"));
    }
    if args.check {
        return Ok(ExitCode::from(u8::from(!bench.check(&solutions)?)));
    }
    let lines = bench.try_all(&solutions, &unfit)?;
    let is_good = lines.iter().all(Line::is_good);
    write(Table(lines), &bench, &all, args)?;
    Ok(ExitCode::from(u8::from(!is_good)))
}

/// The patch that `--print` asks for. That of a record `NN-name@VARIANT` is for the variant's sources, and any other
/// is for the reference solution.
fn patch(asked: &str, catalogue: &Catalogue, combiner: &Combiner, reference: &Tree) -> io::Result<String> {
    if let Some(diff) = catalogue.diff_of(asked) {
        return Ok(diff.to_owned());
    }
    if let Some((mutant, solution)) = asked.split_once('@') {
        let (forms, solution) = (Forms::named(catalogue, mutant)?, combiner.named(solution)?);
        let tree = forms.plant(&solution).map_err(io::Error::other)?.tree;
        return Ok(format!("{}@{}\n{}", forms.name(), solution.differs_in, reference.diff(&tree)));
    }
    let unknown = |error| io::Error::other(format!("there is no mutant {asked:?}, and {error}"));
    let solution = combiner.named(asked).map_err(unknown)?;
    Ok(format!("{}\n{}", solution.differs_in, reference.diff(&solution.tree)))
}

/// Keeps only the mutants and variants that the command line asks for.
fn select(catalogue: &mut Catalogue, args: &Args) {
    catalogue.mutants.retain(|mutant| !args.correct && args.asks_for(&mutant.id));
    let wanted = args.correct || args.check || args.control > 0;
    catalogue.variants.retain(|variant| wanted && args.asks_for(&variant.name));
    if let Some(count) = args.sample {
        // Take the mutants of the reference solution, which build fastest.
        catalogue.variants.truncate(1);
        catalogue.mutants.retain(|mutant| mutant.kind == SolutionKind::Safety && mutant.variant.is_none());
        let rank = |mutant: &Mutant| fingerprint([&args.sample_seed.to_le_bytes()[..], mutant.id.as_bytes()]);
        catalogue.mutants.sort_by_key(rank);
        catalogue.mutants.truncate(count);
        catalogue.sort();
    }
}

/// Writes the page and the table into the output directory. If the command line asks for it, also writes them
/// elsewhere. There, solutions that were not tried keep their lines. `all` contains the names of all solutions.
fn write(mut table: Table, bench: &Bench<'_>, all: &BTreeSet<String>, args: &Args) -> io::Result<()> {
    let publish = |page: &Path, table: &Table, untried: &[String]| {
        let csv = page.with_extension("csv");
        let name = csv.file_name().unwrap_or_default().to_string_lossy();
        write_whole(&csv, table.csv()?)?;
        write_whole(page, table.page(&name, bench.budget(SolutionKind::Safety), untried))
    };
    print!("{}", exercised::summary(table.0.iter().map(|line| (line.name.as_str(), &line.runs))));
    println!("{}", table.summary("mutants"));
    let own = bench.results.with_extension("md");
    publish(&own, &table, &[])?;
    if let Some(path) = &args.markdown {
        match fs::read(path.with_extension("csv")) {
            Ok(known) => table.complete(Table::read(&known)?, all),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        publish(path, &table, &table.untried(all))?;
    }
    eprintln!("see {}", own.display());
    Ok(())
}
