//! [`Scene`]: a failure, the code that ran, and how likely each [`Reaction`] is to have caused the failure.

use labcluster::events::{Endpoint, Event, Events, Number};
use labcluster::oracles::rules;
use labcluster::rule::Rule;
use labcluster::run::Failure;
use labsim::coverage::{self, Line};
use litemap::LiteMap;

use super::execution::{Execution, Reaction};
use super::leads::Leads;
use super::sources::Sources;
use crate::sort;

/// The suspicion of a server that the failure is about, but does not blame.
const BYSTANDER: f64 = 0.6;

pub(super) struct Scene<'a> {
    pub(super) failure: &'a Failure,
    pub(super) events: &'a Events,
    pub(super) sources: &'a Sources,
    pub(super) leads: &'a Leads,
    pub(super) execution: Execution<'a>,
    /// The part of each reaction in the failure, in the order of the reactions.
    parts: Vec<Part>,
    /// The number of reactions in which each line ran.
    runs: LiteMap<Line, u32>,
}

/// A reaction's part in the failure.
#[derive(Clone, Copy, Default)]
pub(super) struct Part {
    /// Whether it made an event that shows the failure, and whether the accused machine did.
    pub(super) decides: bool,
    pub(super) is_accused: bool,
    /// Between 0 and 1. It is 0 for a machine that has nothing to do with the failure, and fades with the time until then.
    pub(super) suspicion: f64,
    /// Whether it is suspect, and few unusual reactions lie between it and the failure.
    pub(super) is_recent: bool,
}

impl<'a> Scene<'a> {
    pub(super) fn new(
        failure: &'a Failure,
        events: &'a Events,
        sources: &'a Sources,
        leads: &'a Leads,
        mut execution: Execution<'a>,
    ) -> Scene<'a> {
        execution.reactions.retain(|it| it.first().label <= leads.until);
        let mut runs = LiteMap::new_vec();
        for reaction in &execution.reactions {
            let mut lines = Vec::from_iter(reaction.lines());
            sort::by(&mut lines, Line::cmp);
            lines.dedup();
            lines.into_iter().for_each(|line| *runs.entry(line).or_default() += 1);
        }
        let mut scene = Scene { failure, events, sources, leads, execution, parts: Vec::new(), runs };
        scene.parts = scene.execution.reactions.iter().map(|it| scene.part(it)).collect();
        for (machine, event) in &leads.decisions {
            let reactions = &scene.execution.reactions;
            if let Some(at) =
                reactions.iter().rposition(|it| it.machine == Some(machine) && it.first().label <= *event)
            {
                (scene.parts[at].decides, scene.parts[at].suspicion) = (true, 1.0);
            }
        }
        scene.fade();
        scene
    }

    fn part(&self, reaction: &Reaction<'_>) -> Part {
        let Leads { accused, servers, clients, until, .. } = self.leads;
        let Some(machine) = reaction.machine else {
            let decides = reaction.first().label == *until && self.breaks(&[&rules::PERSIST_BEFORE_ANSWER]);
            return Part { decides, suspicion: f64::from(decides), ..Part::default() };
        };
        let is_accused = accused.as_deref() == Some(machine);
        let is_named = Endpoint::of(machine).server().is_some_and(|it| servers.contains(&it));
        let suspicion = match is_accused || clients.contains(machine) {
            true => 1.0,
            false => BYSTANDER * f64::from(is_named || servers.is_empty()),
        };
        Part { is_accused, suspicion, ..Part::default() }
    }

    fn fade(&mut self) {
        let (mut parts, mut end, mut unusual) = (self.parts.clone(), None, 0.0);
        for (reaction, part) in self.execution.reactions.iter().zip(&mut parts).rev() {
            if part.suspicion == 0.0 || reaction.is_birth() {
                part.suspicion = 0.0;
                continue;
            }
            part.is_recent = part.suspicion > 0.5 + unusual / 8.0;
            let age = end.get_or_insert(reaction.last().at).saturating_sub(reaction.last().at);
            part.suspicion /= 1.0 + age.as_secs_f64();
            unusual += f64::from(reaction.lines().any(|line| self.rarity(line) > 0.2));
        }
        self.parts = parts;
    }

    pub(super) fn reactions(&self) -> impl DoubleEndedIterator<Item = (&Reaction<'a>, &Part)> {
        self.execution.reactions.iter().zip(&self.parts)
    }

    /// 1 for a line that ran once, and 0 for one that ran often or never.
    pub(super) fn rarity(&self, line: Line) -> f64 {
        self.runs
            .get(&line)
            .map_or(0.0, |&runs| 1.0 - f64::from(runs.min(coverage::RARE)).log(coverage::RARE.into()))
    }

    pub(super) fn has_run(&self, line: Line) -> bool {
        self.runs.contains_key(&line)
    }

    /// Whether the failure names one of these rules.
    pub(super) fn breaks(&self, rules: &[&Rule]) -> bool {
        self.failure.objection.rule.is_some_and(|rule| rules.contains(&rule))
    }

    /// Whether a line ran in none of these reactions, which are all that were recorded of a machine between two `events`.
    /// A line without machine code may have run if its function has.
    pub(super) fn is_never_run(&self, line: Line, reactions: &[&Reaction<'_>], events: [Number; 2]) -> bool {
        let compiled = self.execution.compiled;
        let witnesses = match compiled.contains(&line) {
            true => vec![line],
            false => self.sources.function_of(line).body().filter(|it| compiled.contains(it)).collect(),
        };
        // Elsewhere, a reaction that has only frequent lines is missing.
        let is_detailed =
            self.leads.detailed().iter().any(|range| events.iter().all(|it| range.contains(it)));
        let is_skipped = |&line: &Line| {
            (is_detailed || self.execution.is_rare(line, events[1]))
                && reactions.iter().all(|it| self.execution.has_skipped(it, line))
        };
        !witnesses.is_empty() && witnesses.iter().all(is_skipped)
    }

    /// The first event from `from` on at which a server sends a message, or else the end.
    pub(super) fn next_message_of(&self, server: usize, from: Number) -> Number {
        let sends = |it: &&Event| it.seen().sent.is_some_and(|(life, _, _)| life.server == server);
        let mut later = (from..self.leads.until).filter_map(|number| self.events.get(number));
        later.find(sends).map_or(self.leads.until, |it| it.number)
    }
}
