//! [`Selection`]: the mutants and solutions that the command line and `pairs.toml` ask for.

use std::collections::BTreeSet;
use std::io;

use labgrade_shared::variant::Variant;

use super::listed::{self, Listed};
use crate::args::Args;
use crate::bench::Bench;
use crate::catalogue::Catalogue;
use crate::combiner::Combiner;
use crate::planting::Forms;
use crate::variants;

pub(super) struct Selection<'a> {
    /// Each of these mutants meets each of the `solutions` on which its killer lapses.
    pub(super) mutants: Vec<Forms<'a>>,
    /// Each has only the labs to try.
    pub(super) solutions: Vec<Variant>,
    /// Whether the command line has chosen the solutions.
    pub(super) has_chosen_solutions: bool,
    /// The pairs that are planted in any case.
    pub(super) named: Vec<NamedPair<'a>>,
}

pub(super) struct NamedPair<'a> {
    pub(super) mutant: Forms<'a>,
    pub(super) solution: Variant,
    /// The recorded reason why the mutant does no harm in this solution.
    pub(super) harmless: Option<String>,
}

impl<'a> NamedPair<'a> {
    fn parse(name: &str, catalogue: &'a Catalogue, combiner: &Combiner) -> io::Result<NamedPair<'a>> {
        let parts = name.split_once('@');
        let (mutant, solution) =
            parts.ok_or_else(|| io::Error::other(format!("{name:?} is not MUTANT@SOLUTION")))?;
        let (mutant, solution) = (Forms::named(catalogue, mutant)?, combiner.named(solution)?);
        Ok(NamedPair { mutant, solution, harmless: None })
    }

    pub(super) fn is(&self, mutant: Forms<'_>, solution: &Variant) -> bool {
        self.mutant.name() == mutant.name() && self.solution.differs_in == solution.differs_in
    }
}

impl<'a> Selection<'a> {
    pub(super) fn new(
        bench: &Bench<'_>,
        catalogue: &'a Catalogue,
        combiner: &Combiner,
        args: &Args,
    ) -> io::Result<Selection<'a>> {
        let (mut mutants, mut names, mut asked) = (Vec::new(), BTreeSet::from_iter(args.drawn()), Vec::new());
        for word in BTreeSet::from_iter(&args.filter) {
            match word.split_once('@') {
                None => mutants.push(Forms::named(catalogue, word)?),
                Some(("", solution)) => drop(names.insert(solution.to_owned())),
                Some(_) => asked.push(NamedPair::parse(word, catalogue, combiner)?),
            }
        }
        let mut solutions = names.iter().map(|name| combiner.named(name)).collect::<io::Result<Vec<_>>>()?;
        solutions.iter_mut().for_each(|solution| variants::keep_affected_labs(solution, &bench.reference));
        let has_only_pairs = mutants.is_empty() && names.is_empty() && !asked.is_empty();
        if names.is_empty() && !has_only_pairs {
            solutions = [combiner.single_variants()?, combiner.single_habits()?].concat();
        }
        solutions.iter_mut().for_each(|solution| solution.labs.retain(|lab| args.asks_for_lab(*lab)));
        // A build is faster after that of a similar solution.
        solutions.sort_by_key(|solution| solution.differs_in.clone());
        if mutants.is_empty() {
            mutants = Forms::all(catalogue).collect();
        }

        let is_selected = |pair: &NamedPair<'_>| {
            let is_its = |solution: &Variant| solution.differs_in == pair.solution.differs_in;
            !has_only_pairs
                && mutants.iter().any(|mutant| mutant.name() == pair.mutant.name())
                && (names.is_empty() || solutions.iter().any(is_its))
                && pair.mutant.lab_in(&pair.solution).is_none_or(|lab| args.asks_for_lab(lab))
        };
        // The listed pairs come first, so that a pair that is also on the command line keeps its reason.
        let mut wanted = listed_pairs(bench, catalogue, combiner)?;
        wanted.retain(|pair| {
            is_selected(pair) || asked.iter().any(|other| other.is(pair.mutant, &pair.solution))
        });
        let mut named: Vec<NamedPair<'a>> = Vec::new();
        for pair in wanted.into_iter().chain(asked) {
            if !named.iter().any(|known| known.is(pair.mutant, &pair.solution)) {
                named.push(pair);
            }
        }
        Ok(Selection { mutants, solutions, has_chosen_solutions: !names.is_empty(), named })
    }
}

fn listed_pairs<'a>(
    bench: &Bench<'_>,
    catalogue: &'a Catalogue,
    combiner: &Combiner,
) -> io::Result<Vec<NamedPair<'a>>> {
    let Listed { regressions, harmless } = Listed::read(&bench.root)?;
    let regressions = regressions.into_iter().map(|name| (name, None));
    let harmless = harmless.into_iter().map(|(name, reason)| (name, Some(reason)));
    let pair = |(name, harmless): (String, Option<String>)| match NamedPair::parse(&name, catalogue, combiner)
    {
        Ok(pair) => Ok(NamedPair { harmless, ..pair }),
        Err(error) => Err(io::Error::other(format!("{}: {error}", listed::FILE))),
    };
    regressions.chain(harmless).map(pair).collect()
}
