//! [`Killers`]: the test that kills each mutant first, according to the published kill matrix.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fs, io};

use lab_core::system::files::naming;
use labgrade_shared::variant::Variant;

use crate::planting::{Forms, speaks_of};
use crate::table::{Line, Table};
use crate::trial::WARNING;

/// The lines of the matrix, by the name of the mutant without a variant.
pub(super) struct Killers(BTreeMap<String, Vec<Line>>);

impl Killers {
    pub(super) fn read(root: &Path) -> io::Result<Killers> {
        let path = root.join("docs/kill-matrix.csv");
        let table = fs::read(&path).and_then(|csv| Table::read(&csv)).map_err(naming(&path))?;
        let mut lines: BTreeMap<String, Vec<Line>> = BTreeMap::new();
        for line in table.0 {
            let mutant = line.name.split_once('@').map_or(line.name.as_str(), |(mutant, _)| mutant);
            lines.entry(mutant.to_owned()).or_default().push(line);
        }
        Ok(Killers(lines))
    }

    pub(super) fn knows(&self, mutant: Forms<'_>) -> bool {
        self.0.contains_key(mutant.name())
    }

    /// The short names of the tests that kill the mutant first, in the reference solution and in the variants that
    /// `solution` is made of. Empty if it only gets a warning there.
    pub(super) fn of(&self, mutant: Forms<'_>, solution: &Variant) -> BTreeSet<String> {
        self.kills(mutant, solution).map(|line| line.test.clone()).collect()
    }

    /// The short name of the test that finds a mutant of the reference solution first, also if it only warns.
    pub(super) fn in_reference(&self, mutant: &str) -> BTreeSet<String> {
        let lines = self.0.get(mutant).into_iter().flatten();
        lines.filter(|line| line.name == mutant).map(|line| line.test.clone()).collect()
    }

    /// Whether no other test kills the mutant in one of these solutions.
    pub(super) fn is_only(&self, test: &str, mutant: Forms<'_>, solution: &Variant) -> bool {
        self.kills(mutant, solution).any(|line| line.test == test && line.has_one_killer())
    }

    fn kills(&self, mutant: Forms<'_>, solution: &Variant) -> impl Iterator<Item = &Line> {
        self.0.get(mutant.name()).into_iter().flatten().filter(|line| {
            let variant = line.name.split_once('@').map(|(_, variant)| variant);
            speaks_of(variant, solution) && !line.test.is_empty() && line.reason != WARNING
        })
    }
}
