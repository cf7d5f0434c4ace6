//! [`Solution`]: sources to build and try, with or without a planted bug.

use std::collections::BTreeSet;

use lab_core::course::labs::{Lab, Package};
use labgrade_shared::tree::Tree;
use labgrade_shared::variant::Variant;

use super::catalogue::Mutant;
use super::killers::Killers;
use super::planting::Planted;

/// The name of the reference solution in the list of correct solutions.
pub(super) const REFERENCE: &str = "reference";

/// A solution to try.
pub(super) struct Solution {
    pub(super) name: String,
    /// The patched sources, or the reason why the patch does not apply.
    pub(super) tree: Result<Tree, String>,
    /// The labs to try. Never empty.
    pub(super) labs: Vec<Lab>,
    /// The difference between a correct variant and the reference solution.
    pub(super) differs_in: String,
    /// The mutant, or `None` if the solution is correct.
    pub(super) mutant: Option<Mutant>,
    /// In a pair or a sample, the short names of the tests that are known to kill the mutant. They run first.
    pub(super) killers: BTreeSet<String>,
}

impl Solution {
    /// Sources that are in no catalogue, to be built for `labs`.
    pub(super) fn unlisted(name: &str, tree: Result<Tree, String>, labs: &[Lab]) -> Solution {
        let (name, labs) = (name.to_owned(), labs.to_vec());
        Solution { name, tree, labs, differs_in: String::new(), mutant: None, killers: BTreeSet::new() }
    }

    pub(super) fn mutant(mutant: Mutant, reference: &Tree, variants: &[Variant]) -> Solution {
        let solution = Solution::unlisted(&mutant.id, mutant.tree(reference, variants), &mutant.labs);
        Solution { mutant: Some(mutant), ..solution }
    }

    /// Limits a mutant of the reference solution to its own lab, in which its known killer runs first.
    pub(super) fn only_in_own_lab(self, killers: &Killers) -> Solution {
        Solution { labs: vec![self.labs[0]], killers: killers.in_reference(&self.name), ..self }
    }

    /// A mutant in a combination of variants and habits. It runs only in its own lab.
    pub(super) fn pair(planted: Planted, killers: BTreeSet<String>) -> Solution {
        let Planted { mutant, tree } = planted;
        let (name, labs) = (mutant.id.clone(), vec![mutant.labs[0]]);
        Solution { name, tree: Ok(tree), labs, differs_in: String::new(), mutant: Some(mutant), killers }
    }

    pub(super) fn correct(variant: Variant) -> Solution {
        let Variant { name, differs_in, labs, tree, .. } = variant;
        Solution { name, tree: Ok(tree), labs, differs_in, mutant: None, killers: BTreeSet::new() }
    }

    /// The correct variant that this is, or of which this is a mutant. `None` for the reference solution.
    pub(super) fn base(&self) -> Option<&str> {
        match &self.mutant {
            Some(mutant) => mutant.variant.as_deref(),
            None => Some(&self.name).filter(|name| *name != REFERENCE).map(String::as_str),
        }
    }

    /// The crates whose suites are needed.
    pub(super) fn packages(&self) -> BTreeSet<Package> {
        self.labs.iter().map(|lab| lab.package()).collect()
    }
}
