//! Ranks the lines and functions that ran by how likely they are to hold the mistake.
//!
//! Each line gets clues between 0 and 1. Its odds are the exponential of their weighted sum, and a function has the odds of
//! all its lines. The weights were fitted to known bugs; `docs/staff/speed.md` says how to measure them on others.

use labsim::coverage::Line;
use litemap::LiteMap;

use super::scene::Scene;
use super::sources::Function;
use super::variables::{Variable, Variables};
use super::vocabulary::{Terms, Vocabulary};
use crate::failure_scope::is_of_raft;
use crate::guide_step::GuideStep;
use crate::sort;

/// The marked line is the middle of the likeliest lines, as far as they are this close.
const NEAR: u32 = 4;

/// The words to compare the code with.
pub(super) struct Topics {
    /// The headline and the rule.
    pub(super) failure: Terms,
    /// The causes that the history shows.
    causes: Terms,
    /// The headline and the rule, and the test's name and story.
    all: Terms,
    test: Terms,
    /// The titles of the lab's steps, and the functions to write in them.
    lab: Terms,
    /// The directory of the crate that is to blame.
    package: String,
}

impl Topics {
    pub(super) fn of(scene: &Scene<'_>, test: &str, phase: &str) -> Topics {
        let objection = &scene.failure.objection;
        let rule = objection.rule.map(|rule| format!("{} {}", rule.id, rule.says)).unwrap_or_default();
        let failure = format!("{} {rule}", objection.headline());
        let GuideStep { story, lab_words, .. } = GuideStep::of(test, None).unwrap_or_default();
        let here = std::env::current_dir().unwrap_or_default();
        let own = here.file_name().unwrap_or_default().to_string_lossy();
        let is_of_raft = scene.events.picture().reads && is_of_raft(scene.failure, scene.events);
        Topics {
            causes: Terms::of(scene.failure.text().lines().nth(1).unwrap_or_default()),
            all: Terms::of(&format!("{failure} {test} {story}")),
            failure: Terms::of(&failure),
            test: Terms::of(&format!("{test} {phase}")),
            lab: Terms::of(&lab_words),
            package: if is_of_raft { "raft".to_owned() } else { own.into_owned() },
        }
    }
}

/// The greatest part that a line had in the failure.
#[derive(Clone, Default)]
struct Involvement {
    suspicion: f64,
    is_recent: bool,
    decides: bool,
    is_of_restart: bool,
    triggers: LiteMap<(&'static str, bool), ()>,
}

/// The number of different triggers of these lines.
fn triggers_of<'a>(lines: impl Iterator<Item = &'a Involvement>) -> usize {
    let mut all = LiteMap::new_vec();
    lines.flat_map(|it| it.triggers.keys()).for_each(|trigger| _ = all.insert(*trigger, ()));
    all.len()
}

pub(super) struct Ranked<'a> {
    pub(super) function: &'a Function,
    pub(super) line: Line,
    /// The function's share of all odds.
    pub(super) share: f64,
}

/// The functions that ran, the likeliest first.
pub(super) fn ranking<'a>(scene: &Scene<'a>, topics: &Topics) -> Vec<Ranked<'a>> {
    let involved = involvements(scene);
    let mut functions = Vec::from_iter(involved.keys().map(|&line| scene.sources.function_of(line)));
    sort::by_key(&mut functions, |it| it.first);
    functions.dedup();
    let text = |function: &Function| {
        let lines = (function.first.number..=function.last).map(|number| Line { number, ..function.first });
        Terms::of(&Vec::from_iter(lines.map(|it| &*scene.sources.line(it).code)).join(" "))
    };
    let texts = Vec::from_iter(functions.iter().map(|it| text(it)));
    let triggers = triggers_of(involved.values());
    let (vocabulary, variables) = (Vocabulary::of(texts.iter()), Variables::of(scene.sources));
    let behind = scene.failure.objection.rule.map(Variable::behind).unwrap_or_default();
    let judge = Judge { scene, topics, involved: &involved, vocabulary, variables, behind, triggers };
    let by_words =
        relative(functions.iter().zip(&texts).map(|(it, text)| judge.words_of(it, text)).collect());
    let mut ranked = Vec::new();
    for (function, words) in functions.into_iter().zip(by_words) {
        let whole = [&words[..], &judge.behaviour_of(function)].concat();
        let odds = |line| {
            let clues = [&whole[..], &judge.clues_of(line)].concat();
            (line, clues.iter().map(|(weight, clue)| weight * clue).sum::<f64>().exp())
        };
        let odds = Vec::from_iter(
            function.body().filter(|&it| scene.sources.line(it).words().next().is_some()).map(odds),
        );
        let around = |&&(line, own): &&(Line, f64)| {
            own + odds
                .iter()
                .filter(|(it, _)| it.number.abs_diff(line.number) <= NEAR)
                .map(|it| it.1)
                .sum::<f64>()
        };
        let best = odds.iter().max_by(|one, other| around(one).total_cmp(&around(other)));
        ranked.extend(best.map(|&(line, _)| Ranked {
            function,
            line,
            share: odds.iter().map(|it| it.1).sum(),
        }));
    }
    let total: f64 = ranked.iter().map(|it| it.share).sum();
    ranked.iter_mut().for_each(|it| it.share /= total);
    sort::by(&mut ranked, |one, other| other.share.total_cmp(&one.share));
    ranked
}

fn involvements(scene: &Scene<'_>) -> LiteMap<Line, Involvement> {
    let mut all = LiteMap::<Line, Involvement>::new();
    for (reaction, part) in scene.reactions() {
        let is_restart =
            reaction.is_restart() && part.is_accused || reaction.machine.is_none() && part.decides;
        for line in reaction.lines() {
            let it = all.entry(line).or_default();
            it.suspicion = it.suspicion.max(part.suspicion);
            it.is_recent |= part.is_recent;
            it.decides |= part.decides && part.is_accused;
            it.is_of_restart |= is_restart;
            it.triggers.insert(reaction.kind(), ());
        }
    }
    all
}

/// A weight, and a value between 0 and 1.
type Clue = (f64, f64);

/// Divides each clue by its greatest value among the functions.
fn relative<const N: usize>(mut all: Vec<[Clue; N]>) -> Vec<[Clue; N]> {
    for place in 0..N {
        let most = all.iter().map(|clues| clues[place].1).fold(f64::MIN_POSITIVE, f64::max);
        all.iter_mut().for_each(|clues| clues[place].1 /= most);
    }
    all
}

struct Judge<'a> {
    scene: &'a Scene<'a>,
    topics: &'a Topics,
    involved: &'a LiteMap<Line, Involvement>,
    vocabulary: Vocabulary,
    variables: Variables<'a>,
    /// The variables behind the broken rule.
    behind: &'static [Variable],
    /// The number of kinds of trigger in the run.
    triggers: usize,
}

impl Judge<'_> {
    /// How well the names in a function fit the failure.
    fn words_of(&self, function: &Function, text: &Terms) -> [Clue; 6] {
        let Judge { scene, topics, vocabulary, .. } = self;
        let file = scene.sources.path(function.first).rsplit("/src/").next().unwrap_or_default();
        let name = Terms::of(&format!("{} {}", function.name, file.trim_end_matches(".rs")));
        let named = |topic| vocabulary.overlap(&name, topic) / (name.len().max(1) as f64).sqrt();
        let written = Vec::from_iter(function.body().filter_map(|it| scene.sources.line(it).target()));
        let has_restarted = self.involved.values().any(|it| it.is_of_restart);
        let of_disk = Terms::of("save persist load restore encode write read decode");
        [
            (0.8, vocabulary.likeness(text, &topics.all)),
            (1.3, vocabulary.likeness(text, &topics.causes)),
            (1.0, vocabulary.overlap(&Terms::of(&written.join(" ")), &topics.failure)),
            (1.7, named(&topics.lab)),
            (1.0, named(&topics.test)),
            (0.8, f64::from(has_restarted && named(&of_disk) > 0.0)),
        ]
    }

    /// When and how often a function ran.
    fn behaviour_of(&self, function: &Function) -> [Clue; 4] {
        let lines = (function.first.number..=function.last).map(|number| Line { number, ..function.first });
        let ran = Vec::from_iter(
            lines.filter_map(|line| Some((self.scene.rarity(line), self.involved.get(&line)?))),
        );
        let most = |clue: fn(f64, &Involvement) -> f64| {
            ran.iter().map(|&(rarity, it)| clue(rarity, it)).fold(0.0, f64::max)
        };
        let triggers = triggers_of(ran.iter().map(|(_, it)| *it));
        let package = self.scene.sources.package(function.first).rsplit('/').next();
        [
            (2.2, f64::from(package == Some(&self.topics.package))),
            (0.6, most(|_, it| f64::from(it.is_of_restart))),
            (1.5, most(|rarity, it| rarity * it.suspicion)),
            // A helper that runs for every kind of message would have failed earlier.
            (-1.1, triggers as f64 / self.triggers as f64),
        ]
    }

    fn clues_of(&self, line: Line) -> [Clue; 10] {
        let source = self.scene.sources.line(line);
        let fit = |topic| (self.vocabulary.overlap(&Terms::of(&source.code), topic) / 6.0).min(1.0);
        let involved = self.involved.get(&line);
        let is_behind_rule = self.behind.iter().any(|&it| self.variables.written(it, line).is_some());
        [
            (0.6, f64::from(source.is_condition())),
            (0.5, f64::from(source.target().is_some())),
            (0.9, f64::from(source.is_call_of("lock"))),
            (1.5, f64::from(is_behind_rule)),
            (1.5, fit(&self.topics.all)),
            (1.1, fit(&self.topics.causes)),
            (1.4, f64::from(involved.is_some_and(|it| it.decides))),
            (0.7, f64::from(involved.is_some_and(|it| it.is_recent))),
            (1.0, self.scene.rarity(line) * involved.map_or(0.0, |it| it.suspicion)),
            (-1.5, f64::from(involved.is_none() && self.scene.execution.compiled.contains(&line))),
        ]
    }
}
