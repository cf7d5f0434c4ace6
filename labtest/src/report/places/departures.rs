//! Finds where the writes of the code depart from what its messages imply.
//!
//! Figure 2 says which variables a server writes on which occasion, and which it leaves alone. The record shows the lines
//! that ran, but no values. Each departure is a fact, and is looked for only if it can break the failure's rule.

use std::collections::{BTreeMap, BTreeSet};

use labsim::coverage::Line;

use super::execution::Reaction;
use super::scene::Scene;
use super::sources::words;
use super::variables::{Variable, Variables};
use super::vocabulary::Terms;
use crate::events::cluster_state::{Changes, Standing};
use crate::events::{Content, Endpoint, Event, EventKind, Number, Party};
use crate::oracles::rules::*;
use crate::rule::Rule;

pub(super) struct Departure<'a> {
    pub(super) line: Line,
    pub(super) reaction: &'a Reaction<'a>,
    /// What the function did, as the end of a sentence.
    pub(super) did: String,
    /// The arrival of a repeated request that the report should star.
    pub(super) stray: Option<Number>,
}

/// Something that a server did, as its messages show.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Deed {
    GrantsVote,
    RefusesVote,
    Stands,
    WinsAgain,
    FollowsLeader,
    HearsNewerTerm,
    HearsOlderTerm,
    HearsLateReply,
}

/// A deed between the events `begun` and `ended`. The server's term and vote have not changed from `since` to `begun`.
struct Occasion {
    deed: Deed,
    server: usize,
    since: Number,
    begun: Number,
    ended: Number,
}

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

impl Deed {
    fn text(self) -> &'static str {
        match self {
            Deed::GrantsVote => "granted a vote",
            Deed::RefusesVote => "refused a vote",
            Deed::Stands => "began an election",
            Deed::WinsAgain => "won another election",
            Deed::FollowsLeader => "accepted the leader's AppendEntries",
            Deed::HearsNewerTerm => "took a message of a newer term",
            Deed::HearsOlderTerm => "took a request of an older term",
            Deed::HearsLateReply => "took the reply to a request of an older term",
        }
    }

    /// The variable by which a server decides on the deed.
    fn tested(self) -> Option<Variable> {
        match self {
            Deed::GrantsVote => Some(Variable::Vote),
            Deed::Stands | Deed::WinsAgain => None,
            _ => Some(Variable::Term),
        }
    }
}

pub(super) fn departures<'a>(scene: &'a Scene<'a>) -> Vec<Departure<'a>> {
    let search = Search { scene, variables: Variables::of(scene.sources) };
    let mut occasions = occasions(scene);
    // Look at the accused server first, and at its latest deeds.
    occasions.reverse();
    occasions.sort_by_key(|it| !scene.leads.accuses(it.server));
    occasions.retain(|it| scene.leads.servers.is_empty() || scene.leads.servers.contains(&it.server));
    let find = |&(deed, variable, rules): &Demand, is_needed: bool| {
        let mut occasions = occasions.iter().filter(|it| it.deed == deed && scene.breaks(rules)).take(200);
        occasions.find_map(|it| {
            if is_needed { search.missing(it, variable) } else { search.forbidden(it, variable) }
        })
    };
    let missing = MUST_WRITE.iter().map(|it| find(it, true));
    let forbidden = MUST_NOT_WRITE.iter().map(|it| find(it, false));
    let others =
        [search.vote_cleared(), search.unsaved(), search.repeated_write(), search.answer_without_log()];
    missing.chain(forbidden).chain(others).flatten().collect()
}

fn occasions(scene: &Scene<'_>) -> Vec<Occasion> {
    let (mut picture, mut occasions) = (scene.events.before().clone(), Vec::new());
    let (mut changed, mut reigns) = (BTreeMap::new(), BTreeSet::new());
    for event in scene.events.kept().take_while(|it| it.number <= scene.leads.until) {
        let before = Vec::from_iter(picture.servers.iter().map(|it| it.is));
        picture.see(event, &mut Changes::default());
        let seen = event.seen();
        let mut deed = deed_in(event, &before);
        if let Some((life, _, Content::AppendEntries(sent))) = seen.sent {
            let has_led = reigns.iter().any(|(other, _)| *other == life);
            deed = (reigns.insert((life, sent.term)) && has_led).then_some((Deed::WinsAgain, life.server));
        }
        if let Some((deed, server)) = deed {
            let since = changed.get(&server).copied().unwrap_or(0);
            let (begun, ended) = match (seen.answer, seen.sent) {
                (Some(answer), _) => (answer.begun + 1, event.number),
                (None, Some(_)) => (event.number, event.number),
                (None, None) => (event.number + 1, event.number + 1),
            };
            occasions.push(Occasion { deed, server, since: since.min(begun), begun, ended });
        }
        for (server, (was, peer)) in before.iter().zip(&picture.servers).enumerate() {
            if (was.term, was.voted_for) != (peer.is.term, peer.is.voted_for) {
                changed.insert(server, event.number + 1);
            }
        }
    }
    occasions
}

/// The deed that an event shows, and its server. `before` has the standing of each server before the event.
fn deed_in(event: &Event, before: &[Standing]) -> Option<(Deed, usize)> {
    let (seen, EventKind::Message(message)) = (event.seen(), &event.what) else { return None };
    let (Party::Server(from), Party::Server(to)) = (message.from, message.to) else { return None };
    let (sender, receiver, term) =
        (before.get(from.server)?, before.get(to.server)?, message.content.term()?);
    if seen.sent.is_some() {
        let has_voted_for = |server| sender.term >= term && sender.voted_for == Some(server);
        let deed = match &*message.content {
            Content::RequestVoteReply(reply) if !reply.granted => Deed::RefusesVote,
            Content::RequestVoteReply(_) if !has_voted_for(to.server) => Deed::GrantsVote,
            Content::RequestVote(_) if term > sender.term => Deed::Stands,
            Content::AppendEntriesReply(reply) if reply.success => Deed::FollowsLeader,
            _ => return None,
        };
        return Some((deed, from.server));
    }
    let asked = message.answers.as_ref().and_then(|it| it.request.term());
    let deed = match asked {
        _ if message.step != labrpc::Step::Delivered => return None,
        _ if term > receiver.term => Deed::HearsNewerTerm,
        Some(asked) if asked < receiver.term => Deed::HearsLateReply,
        None if term < receiver.term => Deed::HearsOlderTerm,
        _ => return None,
    };
    Some((deed, to.server))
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

    fn missing(&self, occasion: &Occasion, variable: Variable) -> Option<Departure<'a>> {
        let (Scene { sources, .. }, reaction) = (self.scene, self.reaction(occasion)?);
        let from = if variable == Variable::Timer { occasion.begun } else { occasion.since };
        let ended = self.scene.next_message_of(occasion.server, occasion.ended).max(reaction.last().label);
        let reactions = self.during(occasion.server, from, ended);
        let field = self.variables.fields(variable).pop_last()?;
        self.variables
            .writers(variable)
            .iter()
            .all(|&it| self.scene.is_never_run(it, &reactions))
            .then_some(())?;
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
            let stays = !terms.is_empty() && terms.iter().all(|&it| self.scene.is_never_run(it, &[reaction]));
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
