//! Correct solutions that have no file, and the labs in which a correct solution is tried.

use std::collections::BTreeSet;
use std::path::Path;

use lab_core::course::labs::{Lab, Package};
use labgrade_shared::tree::Tree;
use labgrade_shared::variant::{Variant, all_graded};

use crate::solution::REFERENCE;

/// A solution without a file of its own.
pub(crate) fn new(name: &str, differs_in: String, labs: Vec<Lab>, tree: Tree) -> Variant {
    Variant {
        name: name.to_owned(),
        differs_in,
        based_on: None,
        labs,
        mutants: false,
        except: Vec::new(),
        diff: None,
        tree,
    }
}

/// The reference solution. It also solves the optional labs that it has begun.
pub(crate) fn reference(tree: Tree) -> Variant {
    let mut labs = all_graded(&tree);
    labs.extend(Lab::all().filter(|lab| has_begun(&tree, *lab)));
    labs.sort();
    new(REFERENCE, String::new(), labs, tree)
}

/// Whether `lab` is optional, and the solution in `tree` has begun it.
fn has_begun(tree: &Tree, lab: Lab) -> bool {
    let Some(function) = lab.package().begun_by() else { return false };
    let head = format!("fn {function}(");
    let mut sources =
        tree.files.iter().filter(|(name, _)| Path::new(name).starts_with(lab.package().sources()));
    sources.any(|(_, text)| String::from_utf8_lossy(text).contains(&head))
}

pub(crate) fn packages(variant: &Variant) -> BTreeSet<Package> {
    variant.labs.iter().map(|lab| lab.package()).collect()
}

/// Removes the labs of crates whose sources are the same as in `solution`, unless none would be left.
pub(crate) fn keep_changed_labs(variant: &mut Variant, solution: &Tree) {
    keep_labs(variant, solution, |package| vec![package]);
}

/// Like [`keep_changed_labs`], but also keeps the labs that build on a changed crate.
pub(crate) fn keep_affected_labs(variant: &mut Variant, solution: &Tree) {
    keep_labs(variant, solution, |package| package.builds_on().chain([package]).collect());
}

fn keep_labs(variant: &mut Variant, solution: &Tree, compared: fn(Package) -> Vec<Package>) {
    let differs = |package: Package| variant.tree.differs_under(package.sources(), solution);
    let is_changed = |lab: &Lab| compared(lab.package()).into_iter().any(differs);
    let changed: Vec<Lab> = variant.labs.iter().copied().filter(is_changed).collect();
    if !changed.is_empty() {
        variant.labs = changed;
    }
}
