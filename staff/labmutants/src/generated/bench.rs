//! [`SubjectBench`]: builds the mutants of one subject, and tries those that have no result yet.

use std::collections::BTreeMap;
use std::io;

use lab_core::engine::suite::Suite;
use labgrade_shared::progress::ProgressLine;
use labgrade_shared::tree::{Scratch, Tree};

use super::super::args::Args;
use super::super::bench::{Bench, GRADE_SEEDS};
use super::super::solution::Solution;
use super::super::sources::Sources;
use super::super::trial::Runnable;
use super::hunt::Hunt;
use super::listing::{Change, code_of};
use super::reasons::Reasons;
use super::results::{Fate, Results};
use super::schema::{Program, Schema, errors};
use super::subject::Subject;

pub(super) struct SubjectBench<'a> {
    bench: &'a Bench<'a>,
    args: &'a Args,
    subject: &'a Subject,
    reasons: &'a Reasons,
    /// A fingerprint of everything that the results depend on.
    pub(super) key: u64,
}

impl<'a> SubjectBench<'a> {
    pub(super) fn new(
        bench: &'a Bench<'a>,
        args: &'a Args,
        subject: &'a Subject,
        reasons: &'a Reasons,
    ) -> Self {
        let packages = subject.labs.iter().map(|lab| lab.package()).collect();
        let sources = Sources::new(&bench.reference).fingerprint(&subject.tree, &packages);
        let key = bench.key(sources, &format!("{:?} {}", subject.labs, args.first_seed));
        SubjectBench { bench, args, subject, reasons, key }
    }

    /// Gives each mutant that the command line asks for a result.
    pub(super) fn try_all(&self, results: &mut Results) -> io::Result<()> {
        let is_waiting =
            |change: &Change| self.args.asks_for(&change.name) && self.next_seed(change, results).is_some();
        let numbered = (1..).zip(&self.subject.changes);
        let mut waiting: Vec<(u32, &Change)> = numbered.filter(|(_, change)| is_waiting(change)).collect();
        if waiting.is_empty() {
            return Ok(());
        }
        let progress = ProgressLine::new(waiting.len());
        progress.doing(&format!("building {} of {}", self.subject.package.name(), self.subject.solution));
        let mut scratch = self.bench.scratch()?;
        let (schema, mut programs) = self.build_schema(&waiting, &mut scratch)?;
        let (binaries, root) = (self.bench.out.join("binaries"), scratch.directory().to_owned());
        let mut choose = |number| {
            let suites = programs.iter_mut().map(|program| program.choose(number, &binaries, &root));
            suites.collect::<io::Result<Vec<Suite>>>()
        };
        let mut hunt = Hunt::new(&self.subject.labs, self.args.first_seed, self.runnable(choose(0)?));
        waiting.sort_by_key(|(number, _)| !schema.has(*number));
        for (number, change) in waiting {
            progress.doing(&change.name);
            let suites = match schema.has(number) {
                true => Some(choose(number)?),
                false => self.build_alone(change, &mut scratch)?,
            };
            let mut fate = Fate::Unviable;
            if let Some(mutant) = suites.map(|suites| self.runnable(suites)) {
                let seeds = self.next_seed(change, results).unwrap_or(1)..=self.seeds(change);
                fate = hunt.run(&mutant, seeds, &self.subject.leads(change, results))?;
                mutant.suites.iter().for_each(Suite::remove);
            }
            progress.done(&format!("{}\n    {fate}", change.name));
            results.store(&change.name, self.key, fate)?;
        }
        Ok(())
    }

    /// The number of seeds that a survivor must have passed.
    fn seeds(&self, change: &Change) -> u32 {
        let seeds = self.args.seeds.unwrap_or(GRADE_SEEDS);
        if self.reasons.has(&change.name) { seeds.min(self.args.others) } else { seeds }
    }

    /// The seed with which the mutant continues, counted from 1. `None` if its stored result is final.
    fn next_seed(&self, change: &Change, results: &Results) -> Option<u32> {
        let Some(stored) = results.get(&change.name).filter(|_| !self.args.fresh) else { return Some(1) };
        // A complaint is always checked against the present tests, which may have been written for it.
        let is_accepted = self.args.known && self.reasons.complaint(&change.name, &stored.result).is_none();
        match stored.result {
            _ if stored.key != self.key => (!is_accepted).then_some(1),
            Fate::Survived { seeds } => (seeds < self.seeds(change)).then_some(seeds + 1),
            Fate::Undecided(_) => Some(1),
            Fate::Killed { .. } | Fate::Unviable => None,
        }
    }

    /// Builds as many of the mutants as compile together.
    fn build_schema(
        &self,
        mutants: &[(u32, &Change)],
        scratch: &mut Scratch,
    ) -> io::Result<(Schema, Vec<Program>)> {
        let mut changes: BTreeMap<u32, &Change> = mutants.iter().copied().collect();
        loop {
            let schema = Schema::new(&self.subject.tree, self.subject.package.library(), &changes)?;
            let messages = match self.build(schema.tree.clone(), scratch)? {
                Ok(suites) => {
                    let programs = suites.iter().map(|suite| Program::new(suite.package(), suite.bytes()?));
                    return Ok((schema, programs.collect::<io::Result<_>>()?));
                }
                Err(messages) => messages,
            };
            let rejected = schema.rejected(&messages);
            if rejected.is_empty() {
                return Err(io::Error::other(format!("{}: {messages}", self.subject.solution)));
            }
            changes.retain(|number, _| !rejected.contains(number));
        }
    }

    /// Builds a mutant that is not in the schema. `None` if it does not compile alone either.
    fn build_alone(&self, change: &Change, scratch: &mut Scratch) -> io::Result<Option<Vec<Suite>>> {
        let code = code_of(&self.subject.tree, &change.file)?;
        let mut tree = self.subject.tree.clone();
        tree.files.insert(change.file.clone(), change.applied(code, 0..code.len()).into_bytes().into());
        match self.build(tree, scratch)? {
            Ok(suites) => Ok(Some(suites)),
            // A build may also fail for want of memory or disk space, which says nothing about the mutant.
            Err(messages) if errors(&messages).is_empty() => Err(io::Error::other(messages)),
            Err(_) => Ok(None),
        }
    }

    fn build(&self, tree: Tree, scratch: &mut Scratch) -> io::Result<Result<Vec<Suite>, String>> {
        self.bench.build(&Solution::unlisted("generated", Ok(tree), &self.subject.labs), scratch)
    }

    fn runnable(&self, suites: Vec<Suite>) -> Runnable {
        Runnable { suites, options: self.bench.options.clone(), only: Vec::new(), warning: None }
    }
}
