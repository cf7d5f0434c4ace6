//! [`Forms`]: the records of one mutant, and the choice of the one that fits a combination of variants and habits.

use std::io;

use lab_core::course::labs::Lab;
use labgrade_shared::tree::Tree;
use labgrade_shared::variant::Variant;

use super::catalogue::{Catalogue, Mutant};

/// The records with one number: `NN-name` for the reference solution, and `NN-name@VARIANT` for others. Never empty.
#[derive(Clone, Copy)]
pub(super) struct Forms<'a>(&'a [Mutant]);

/// A solution with a mutant in it.
pub(super) struct Planted {
    /// The record that fits. Its name is `NN-name@SOLUTION`.
    pub(super) mutant: Mutant,
    pub(super) tree: Tree,
}

/// Whether a record or a row of the kill matrix that is about `variant` also speaks of `solution`, which comes from
/// the combiner. Those about the reference solution speak of all.
pub(super) fn speaks_of(variant: Option<&str>, solution: &Variant) -> bool {
    let mut parts = solution.differs_in.split('+').chain(solution.based_on.as_deref());
    variant.is_none_or(|variant| parts.any(|part| part == variant))
}

impl<'a> Forms<'a> {
    pub(super) fn all(catalogue: &'a Catalogue) -> impl Iterator<Item = Forms<'a>> {
        catalogue
            .mutants
            .chunk_by(|one, next| one.number == next.number && stem(one) == stem(next))
            .map(Forms)
    }

    /// The mutant with this number or whole name.
    pub(super) fn named(catalogue: &'a Catalogue, asked: &str) -> io::Result<Forms<'a>> {
        let is_asked = |forms: &Forms<'_>| forms.name() == asked || asked.parse() == Ok(forms.0[0].number);
        Forms::all(catalogue)
            .find(is_asked)
            .ok_or_else(|| io::Error::other(format!("there is no mutant {asked:?}")))
    }

    /// `NN-name`, without a variant.
    pub(super) fn name(self) -> &'a str {
        stem(&self.0[0])
    }

    pub(super) fn number(self) -> u32 {
        self.0[0].number
    }

    /// The lab that must kill the mutant in `solution`. `None` if all its records are for other variants.
    pub(super) fn lab_in(self, solution: &Variant) -> Option<Lab> {
        self.records_for(solution).next().map(|record| record.labs[0])
    }

    /// Plants the first record that fits. The error says why none does.
    pub(super) fn plant(self, solution: &Variant) -> Result<Planted, String> {
        let mut why = "it has records only for other variants".to_owned();
        for (place, record) in self.records_for(solution).enumerate() {
            let mut tree = solution.tree.clone();
            match tree.apply(&record.diff) {
                Ok(()) => {
                    let mut mutant = record.clone();
                    mutant.id = format!("{}@{}", self.name(), solution.name);
                    mutant.variant = Some(solution.name.clone());
                    return Ok(Planted { mutant, tree });
                }
                Err(error) if place == 0 => why = error,
                Err(_) => {}
            }
        }
        Err(format!("{} does not fit {}: {why}", self.name(), solution.name))
    }

    /// The records for the variants in `solution`, and then the one for the reference solution.
    fn records_for(self, solution: &Variant) -> impl Iterator<Item = &'a Mutant> {
        self.0.iter().rev().filter(|record| speaks_of(record.variant.as_deref(), solution))
    }
}

fn stem(mutant: &Mutant) -> &str {
    mutant.id.split_once('@').map_or(&mutant.id, |(stem, _)| stem)
}
