//! `cargo lab mutants --generated`: lets `cargo-mutants` choose the mutants, because ours share our blind spots.
//!
//! The tool only lists its changes. They are built and tried here, where an inconclusive run is no kill.

mod bench;
mod hunt;
mod listing;
mod reasons;
mod results;
mod schema;
mod subject;

use std::process::ExitCode;
use std::{fs, io};

use lab_core::system::files::naming;
use labgrade_shared::tree::Scratch;

use super::args::Args;
use super::bench::Bench;
use super::combiner::Combiner;
use super::store::Stored;
use bench::SubjectBench;
use reasons::Reasons;
use results::{Fate, Results};
use subject::Subject;

const HEADER: &str = "\
| labs | solution | mutants | do not compile | killed | harmless survivors | others |
|---|---|---|---|---|---|---|";

/// Tries the mutants, and prints their counts. Fails unless exactly the survivors have reasons.
pub(super) fn run(bench: &Bench<'_>, combiner: &Combiner, args: &Args) -> io::Result<ExitCode> {
    let path = bench.root.join(reasons::FILE);
    let text = fs::read_to_string(&path).map_err(naming(&path))?;
    let reasons = Reasons::parse(&text).map_err(io::Error::other)?;
    // The listing has a copy of its own, so that it causes no builds.
    let subjects = Subject::all(combiner, &bench.reference, &mut Scratch::open(&bench.out.join("listing"))?)?;
    let all = subjects.iter().flat_map(|subject| &subject.changes).map(|change| change.name.as_str());
    let mut complaints = reasons.orphans(&all.collect());
    let mut results = Results::read(bench.results.with_extension("json"));
    let (mut rows, mut earlier) = (Vec::new(), 0);
    for subject in subjects.iter().filter(|subject| subject.labs.iter().any(|lab| args.asks_for_lab(*lab))) {
        let subject_bench = SubjectBench::new(bench, args, subject, &reasons);
        subject_bench.try_all(&mut results)?;
        let names =
            subject.changes.iter().map(|change| change.name.as_str()).filter(|name| args.asks_for(name));
        let tried: Vec<(&str, &Stored<Fate>)> =
            names.filter_map(|name| Some((name, results.get(name)?))).collect();
        complaints.extend(tried.iter().filter_map(|(name, stored)| reasons.complaint(name, &stored.result)));
        earlier += tried.iter().filter(|(_, stored)| stored.key != subject_bench.key).count();
        rows.extend((!tried.is_empty()).then(|| row(subject, &tried, &reasons)));
    }
    if rows.is_empty() {
        return Err(io::Error::other("no generated mutant has such a name"));
    }
    println!("{HEADER}\n{}", rows.join("\n"));
    if earlier > 0 {
        println!("{earlier} of these results are from earlier sources");
    }
    complaints.iter().for_each(|complaint| println!("{complaint}"));
    Ok(ExitCode::from(u8::from(!complaints.is_empty())))
}

fn row(subject: &Subject, tried: &[(&str, &Stored<Fate>)], reasons: &Reasons) -> String {
    let [mut unviable, mut killed, mut harmless, mut others] = [0; 4];
    for (name, stored) in tried {
        match stored.result {
            Fate::Unviable => unviable += 1,
            Fate::Killed { .. } => killed += 1,
            Fate::Survived { .. } if reasons.has(name) => harmless += 1,
            Fate::Survived { .. } | Fate::Undecided(_) => others += 1,
        }
    }
    let labs = Vec::from_iter(subject.labs.iter().map(|lab| lab.name())).join(", ");
    let (solution, all) = (subject.solution, tried.len());
    format!("| {labs} | `{solution}` | {all} | {unviable} | {killed} | {harmless} | {others} |")
}
