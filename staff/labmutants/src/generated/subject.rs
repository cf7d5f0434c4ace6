//! [`Subject`]: one crate of one solution, with its mutants.

use std::collections::BTreeMap;
use std::io;

use lab_core::course::labs::{Lab, Package};
use labgrade_shared::tree::{Scratch, Tree};

use super::super::combiner::Combiner;
use super::super::solution::REFERENCE;
use super::hunt::Leads;
use super::listing::{self, Change};
use super::results::Results;

/// The variants that were written from the guides alone. They have no code that the labs do not ask for. The
/// reference solution stands in for each lab that none of them solves.
const PLAINEST: [&str; 3] = ["plain-2e", "from-the-guides", "one-call"];

pub(super) struct Subject {
    pub(super) solution: &'static str,
    pub(super) tree: Tree,
    pub(super) package: Package,
    /// The labs that the solution solves in this crate. A test of any of them may kill a mutant.
    pub(super) labs: Vec<Lab>,
    pub(super) changes: Vec<Change>,
}

impl Subject {
    /// The subjects that cover all labs of the course with the sources `reference`. Overwrites `scratch`.
    pub(super) fn all(
        combiner: &Combiner,
        reference: &Tree,
        scratch: &mut Scratch,
    ) -> io::Result<Vec<Subject>> {
        let is_there = |lab: &Lab| reference.files.contains_key(lab.package().library());
        let mut solutions = Vec::new();
        for name in PLAINEST {
            let variant = combiner.named(name)?;
            solutions.push((name, variant.labs, variant.tree));
        }
        solutions.push((REFERENCE, Lab::all().filter(is_there).collect(), reference.clone()));
        let mut subjects: Vec<Subject> = Vec::new();
        for (solution, solved, tree) in solutions {
            for lab in &solved {
                if subjects.iter().any(|subject| subject.labs.contains(lab)) {
                    continue;
                }
                let package = lab.package().written_in();
                let labs =
                    solved.iter().copied().filter(|lab| lab.package().written_in() == package).collect();
                let changes = listing::changes(solution, &tree, package, scratch)?;
                subjects.push(Subject { solution, tree: tree.clone(), package, labs, changes });
            }
        }
        Ok(subjects)
    }

    /// The tests that have killed `change` or other mutants. Kills in the same function or file count most.
    pub(super) fn leads<'a>(&self, change: &Change, results: &'a Results) -> Leads<'a> {
        let mut weights = BTreeMap::new();
        for other in &self.changes {
            let Some(test) = results.killer(&other.name) else { continue };
            *weights.entry(test).or_default() +=
                match (other.file == change.file, other.function == change.function) {
                    (true, true) => 100,
                    (true, false) => 5,
                    (false, _) => 1,
                };
        }
        Leads { killer: results.killer(&change.name), weights }
    }
}
