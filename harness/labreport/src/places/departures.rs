//! Finds where the student's code writes other variables than the server's messages imply.
//!
//! Figure 2 says which variables a server writes on which occasion, and which it leaves alone. The record shows the lines
//! that ran, but no values. Each departure is a fact, and is looked for only if it can break the failure's rule.

use labcluster::events::{Endpoint, Number};
use labcluster::oracles::rules::*;
use labcluster::rule::Rule;
use labsim::coverage::Line;

use super::deeds::{Deed, Occasion, occasions};
use super::execution::Reaction;
use super::scene::Scene;
use super::sources::words;
use super::variables::{Variable, Variables};
use super::vocabulary::Terms;
use crate::sort;

pub(super) struct Departure<'a> {
    pub(super) line: Line,
    pub(super) reaction: &'a Reaction<'a>,
    /// The function's action, as the end of a sentence.
    pub(super) did: String,
    /// The arrival of a repeated request that the report should star.
    pub(super) stray: Option<Number>,
}

/// How many occasions of a deed are examined.
const EXAMINED: usize = 100;
const SEVERAL: usize = 5;

type Demand = (Deed, Variable, &'static [&'static Rule]);

const OF_VOTES: &[&Rule] = &[&ONE_VOTE, &ONE_LEADER, &PERSIST_BEFORE_ANSWER];
const OF_COMMITS: &[&Rule] = &[&COMMIT, &APPLY, &STATE_MACHINE, &LEADER_COMPLETENESS];

const MUST_WRITE: [Demand; 6] = [
    (Deed::GrantsVote, Variable::Vote, OF_VOTES),
    (Deed::Stands, Variable::Vote, OF_VOTES),
    (Deed::WinsAgain, Variable::Match, OF_COMMITS),
    (Deed::HearsNewerTerm, Variable::Term, &[&STEP_DOWN]),
    (Deed::FollowsLeader, Variable::Timer, &[&ELECTION_TIMEOUT, &RPC_BUDGET]),
    (Deed::GrantsVote, Variable::Timer, &[&ELECTION_TIMEOUT]),
];

const MUST_NOT_WRITE: [Demand; 5] = [
    (Deed::HearsLateReply, Variable::Match, OF_COMMITS),
    (Deed::HearsLateReply, Variable::Tally, &[&ELECTION_MAJORITY, &ONE_LEADER]),
    (Deed::HearsOlderTerm, Variable::Term, &[&TERMS, &STALE_TERM]),
    (Deed::HearsOlderTerm, Variable::Timer, &[&ELECTION_TIMEOUT]),
    (Deed::RefusesVote, Variable::Timer, &[&ELECTION_TIMEOUT, &NO_AGREEMENT]),
];

/// Code may run long before or after its message, so only a habit counts: a departure on a third of the occasions. If
/// threads stall, it must also occur several times.
pub(super) fn departures<'a>(scene: &'a Scene<'a>, stalls: bool) -> Vec<Departure<'a>> {
    let search = Search { scene, variables: Variables::of(scene.sources) };
    let mut occasions = occasions(scene);
    // Look at the accused server first, and at its latest deeds.
    occasions.reverse();
    sort::by_key(&mut occasions, |it| !scene.leads.accuses(it.server));
    occasions.retain(|it| scene.leads.servers.is_empty() || scene.leads.servers.contains(&it.server));
    let find = |&(deed, variable, rules): &Demand, is_needed: bool| {
        let writers = scene.breaks(rules).then(|| search.variables.writers(variable))?;
        let examined = occasions.iter().filter(|it| it.deed == deed).take(EXAMINED);
        let examined =
            examined.filter(|it| search.reaction(it).is_some_and(|it| search.is_known(it, &writers)));
        let departure = |it| {
            if is_needed { search.missing(it, variable, &writers) } else { search.forbidden(it, variable) }
        };
        let found = Vec::from_iter(examined.clone().filter_map(departure));
        let is_habit = found.len() * 3 >= examined.count() && (!stalls || found.len() >= SEVERAL);
        found.into_iter().next().filter(|_| is_habit)
    };
    let missing = MUST_WRITE.iter().map(|it| find(it, true));
    let forbidden = MUST_NOT_WRITE.iter().map(|it| find(it, false));
    let others = [
        search.vote_cleared().filter(|_| !stalls),
        search.unsaved(),
        search.repeated_write(),
        search.answer_without_log(),
    ];
    missing.chain(forbidden).chain(others).flatten().collect()
}

struct Search<'a> {
    scene: &'a Scene<'a>,
    variables: Variables<'a>,
}

impl<'a> Search<'a> {
    fn during(&self, server: usize, from: Number, to: Number) -> Vec<&'a Reaction<'a>> {
        self.scene.execution.during(&Endpoint::Server(server).to_string(), &(from..=to))
    }

    /// The reaction that did the deed. For a message that arrives, that is the one which it triggers.
    fn reaction(&self, occasion: &Occasion) -> Option<&'a Reaction<'a>> {
        let &Occasion { deed, server, begun, ended, .. } = occasion;
        let mut reactions = self.scene.execution.reactions.iter().filter(|it| it.server() == Some(server));
        match deed {
            Deed::Stands | Deed::WinsAgain => reactions.rfind(|it| it.first().label <= ended),
            _ => reactions.find(|it| it.trigger.is_some_and(|trigger| trigger.number + 1 == begun)),
        }
    }

    /// Whether the record can show that a reaction has run none of these lines.
    fn is_known(&self, reaction: &Reaction<'_>, writers: &[Line]) -> bool {
        let is_rare = |&line: &Line| self.scene.execution.is_rare(line, reaction.last().label);
        reaction.first().is_complete || writers.iter().all(is_rare)
    }

    fn missing(&self, occasion: &Occasion, variable: Variable, writers: &[Line]) -> Option<Departure<'a>> {
        let (Scene { sources, .. }, reaction) = (self.scene, self.reaction(occasion)?);
        let from = if variable == Variable::Timer { occasion.begun } else { occasion.since };
        let ended = self.scene.next_message_of(occasion.server, occasion.ended).max(reaction.last().label);
        let reactions = self.during(occasion.server, from, ended);
        let field = self.variables.fields(variable).pop()?;
        writers.iter().all(|&it| self.scene.is_never_run(it, &reactions, [from, ended])).then_some(())?;
        let tests = |line| occasion.deed.tested().is_some_and(|it| self.variables.is_tested_near(it, line));
        // Among the functions that test, the outermost has run first. Its most unusual line does the deed.
        let function = reaction.lines().find(|&it| tests(it)).map(|it| sources.function_of(it));
        let lines = reaction.lines().filter(|&it| function.is_none_or(|one| one == sources.function_of(it)));
        let unusual =
            |line: &Line| self.scene.rarity(*line) + 0.01 * f64::from(sources.line(*line).target().is_some());
        let line = lines.max_by(|one, other| unusual(one).total_cmp(&unusual(other)))?;
        let did = format!("{} and left `{field}` unchanged", occasion.deed.text());
        Some(Departure { line, reaction, did, stray: None })
    }

    fn forbidden(&self, occasion: &Occasion, variable: Variable) -> Option<Departure<'a>> {
        let reaction = self.reaction(occasion).filter(|it| it.is_alone)?;
        // A new term may reset everything. Then only the function that decides on the vote counts.
        let has_new_term = reaction.lines().any(|it| self.variables.written(Variable::Term, it).is_some());
        let counts = |line| {
            !has_new_term || variable == Variable::Term || self.variables.is_tested_near(Variable::Vote, line)
        };
        reaction.lines().find_map(|line| {
            let field = self.variables.written(variable, line)?;
            let line = Some(self.outside_setter(line, reaction)).filter(|&it| counts(it))?;
            let did = format!("{} and wrote `{field}`", occasion.deed.text());
            Some(Departure { line, reaction, did, stray: None })
        })
    }

    /// A function that makes no choice only does what its caller has decided. Returns the line of that call, if any.
    fn outside_setter(&self, line: Line, reaction: &Reaction<'_>) -> Line {
        let sources = self.scene.sources;
        let function = sources.function_of(line);
        if function.body().any(|it| sources.line(it).is_condition()) {
            return line;
        }
        let earlier = Vec::from_iter(reaction.lines().take_while(|&it| it != line));
        // An inlined call may have no machine code, so look in the functions that have run, the latest first.
        let is_call = |it: &Line| {
            sources.line(*it).is_call_of(&function.name) && !self.scene.execution.has_skipped(reaction, *it)
        };
        let mut callers =
            earlier.iter().rev().map(|&it| sources.function_of(it)).filter(|it| *it != function);
        callers
            .find_map(|it| it.body().rfind(is_call))
            .map_or(line, |call| self.outside_setter(call, reaction))
    }

    /// The accused server forgets its vote within a term.
    fn vote_cleared(&self) -> Option<Departure<'a>> {
        let terms = self.variables.writers(Variable::Term);
        let since = self.scene.failure.objection.evidence.first().filter(|_| self.scene.breaks(OF_VOTES))?;
        let reactions =
            self.scene.reactions().rev().filter(|(it, part)| part.is_accused && it.last().label > *since);
        reactions.map(|(it, _)| it).find_map(|reaction| {
            let line = reaction.lines().find(|&it| self.variables.clears_vote(it))?;
            let field = self.variables.written(Variable::Vote, line)?;
            let events = [reaction.first().label, reaction.last().label];
            let stays =
                !terms.is_empty() && terms.iter().all(|&it| self.scene.is_never_run(it, &[reaction], events));
            let did = format!("cleared `{field}` although the term stayed the same");
            stays.then_some(Departure { line, reaction, did, stray: None })
        })
    }

    /// The accused server writes persistent state after its last save.
    fn unsaved(&self) -> Option<Departure<'a>> {
        const PERSISTENT: [(Variable, &str); 3] =
            [(Variable::Term, "the term"), (Variable::Vote, "the vote"), (Variable::Log, "the log")];
        self.scene.breaks(&[&PERSIST_BEFORE_ANSWER]).then_some(())?;
        let Scene { sources, events, execution, leads, .. } = self.scene;
        let save = events.origins().saves().rfind(|it| leads.accuses(it.server));
        let is_save = |line: Line| {
            save.is_some_and(|it| {
                it.place.line() == line.number && it.place.file().ends_with(sources.path(line))
            })
        };
        let reactions =
            execution.reactions.iter().rev().filter(|it| it.server().is_some_and(|it| leads.accuses(it)));
        let steps = reactions.flat_map(|reaction| {
            reaction
                .stretches
                .iter()
                .rev()
                .flat_map(move |it| it.lines.iter().rev().map(move |&line| (reaction, it, line)))
        });
        let mut later = steps.take_while(|&(_, stretch, line)| {
            save.is_none_or(|it| {
                stretch.label > it.before
                    || stretch.label == it.before && stretch.at >= it.at && !is_save(line)
            })
        });
        later.find_map(|(reaction, _, line)| {
            let (_, name) = PERSISTENT.iter().find(|(it, _)| self.variables.written(*it, line).is_some())?;
            let after = if save.is_some() { "after the last save" } else { "and the server never saved" };
            let (line, did) = (self.outside_setter(line, reaction), format!("changed {name} {after}"));
            Some(Departure { line, reaction, did, stray: None })
        })
    }

    /// A request that was answered before makes a function of its name write the state.
    fn repeated_write(&self) -> Option<Departure<'a>> {
        let sources = self.scene.sources;
        self.scene.leads.repeated.iter().find_map(|(request, text)| {
            let kinds = words(text).map(|(_, word)| word).filter(|word| word.starts_with(char::is_uppercase));
            let names = Terms::of(&Vec::from_iter(kinds.chain([request.method])).join(" "));
            let is_named = |line: &Line| {
                sources.package(*line) != "raft"
                    && Terms::of(&sources.function_of(*line).name).is_within(&names)
            };
            // A replicated service changes its state when it applies the request, just before it answers.
            let reaction = self.during(request.server, request.arrived + 1, request.answered).pop()?;
            let mut lines = reaction.lines().rev().filter(is_named);
            let (line, field) = lines.find_map(|it| Some((it, sources.line(it).written_field()?)))?;
            let did = format!("wrote `{field}` for a request that had been answered before");
            Some(Departure { line, reaction, did, stray: Some(request.arrived) })
        })
    }

    /// A replicated service answers one of the contradicting operations at once.
    fn answer_without_log(&self) -> Option<Departure<'a>> {
        let Scene { sources, leads, .. } = self.scene;
        let is_start =
            |line: Line| sources.package(line) == "raft" && sources.function_of(line).name == "start";
        let starts = Vec::from_iter(self.scene.execution.compiled.iter().copied().filter(|&it| is_start(it)));
        starts
            .iter()
            .any(|&it| self.scene.has_run(it) && self.scene.breaks(&[&LINEARIZABLE]))
            .then_some(())?;
        leads.answers.iter().rev().find_map(|answer| {
            let [reaction] = self.during(answer.server, answer.arrived + 1, answer.answered)[..] else {
                return None;
            };
            starts.iter().all(|&it| self.scene.execution.has_skipped(reaction, it)).then_some(())?;
            let line = reaction.lines().find(|&it| {
                let function = sources.function_of(it);
                function.name == answer.method && it.number > function.open
            })?;
            Some(Departure { line, reaction, did: "answered without the log".to_owned(), stray: None })
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labcluster::events::script::Script;
    use labcluster::run::Failure;
    use labsim::coverage::{Coverage, RARE, Stretch};

    use super::super::execution::Execution;
    use super::super::leads::Leads;
    use super::super::sources::Sources;
    use super::*;

    const SOURCE: &str = "fn on_vote(s: &mut State) {
    if s.voted_for.is_none() {
        s.voted_for = Some(1);
        s.election_due = later();
    }
}
fn follow(s: &mut State, term: u64) {
    if term > s.current_term {
        s.current_term = term;
    }
    s.voted_for = None;
}";

    /// The departures of a handler that ran these lines and gave this answer. Only the `compiled` lines have machine
    /// code. `earlier` lines ran often before, which leaves the record incomplete.
    fn found(
        rule: &'static Rule,
        answer: &str,
        ran: &[u32],
        compiled: &[u32],
        earlier: &[u32],
    ) -> Vec<String> {
        let mut script = Script::default();
        ["servers 3", &format!("0>1 vote 1 last 0/0 {answer}")].iter().for_each(|line| script.line(line));
        let (events, mut sources) = (&script.recorder, Sources::at(Default::default()));
        let file = sources.add("raft/src/a.rs".into(), SOURCE);
        let lines = |numbers: &[u32]| Vec::from_iter(numbers.iter().map(|&number| Line { file, number }));
        let arrival = events.kept().find(|it| it.seen().arrival.is_some()).unwrap();
        let (label, at, node) = (arrival.number + 1, arrival.at, Some("server 1".to_owned()));
        let mut stretches = vec![Stretch { lines: lines(earlier), ..Stretch::default() }; RARE as usize];
        stretches.push(Stretch {
            label,
            at,
            node,
            is_complete: earlier.is_empty(),
            lines: lines(ran),
            thread: 0,
        });
        let coverage = Coverage { lines: lines(compiled).into_iter().collect(), stretches };
        let mut failure = Failure::new(rule.broken("server 1 is wrong".into()).servers([1]), Duration::ZERO);
        failure.objection.evidence.push(0);
        let leads = Leads::of(&failure, events);
        let scene = Scene::new(&failure, events, &sources, &leads, Execution::of(&coverage, events));
        departures(&scene, false).iter().map(|it| format!("{}: {}", it.line.number, it.did)).collect()
    }

    #[test]
    fn a_missing_write_is_named_only_if_the_record_proves_it() {
        let granted =
            |ran: &[u32], compiled: &[u32], earlier: &[u32]| found(&ONE_VOTE, "yes", ran, compiled, earlier);
        assert_eq!(granted(&[2, 4], &[2, 3, 4], &[]), ["4: granted a vote and left `voted_for` unchanged"]);
        assert!(granted(&[2, 3, 4], &[2, 3, 4], &[]).is_empty());
        assert!(granted(&[2, 4], &[2, 4], &[]).is_empty(), "the line has no machine code of its own");
        assert!(granted(&[2, 4], &[2, 3, 4], &[3]).is_empty(), "the line was no longer recorded");
    }

    #[test]
    fn a_vote_may_be_cleared_only_with_a_new_term() {
        let refused = |ran: &[u32]| found(&ONE_VOTE, "no", ran, &[2, 3, 4, 8, 9, 11], &[]);
        assert_eq!(refused(&[8, 11]), ["11: cleared `voted_for` although the term stayed the same"]);
        assert!(refused(&[8, 9, 11]).is_empty());
    }

    #[test]
    fn only_a_write_of_persistent_state_needs_a_save() {
        let refused = |ran: &[u32]| found(&PERSIST_BEFORE_ANSWER, "no", ran, &[2, 3, 4, 8, 9, 11], &[]);
        assert_eq!(refused(&[8, 9]), ["9: changed the term and the server never saved"]);
        assert!(refused(&[2, 4]).is_empty());
    }

    #[test]
    fn a_forbidden_write_is_named_only_for_its_rule() {
        let refused = |rule, ran: &[u32]| found(rule, "no", ran, &[2, 3, 4], &[]);
        assert_eq!(refused(&ELECTION_TIMEOUT, &[2, 4]), ["4: refused a vote and wrote `election_due`"]);
        assert!(refused(&ELECTION_TIMEOUT, &[2]).is_empty());
        assert!(refused(&COMMIT, &[2, 4]).is_empty());
    }
}
