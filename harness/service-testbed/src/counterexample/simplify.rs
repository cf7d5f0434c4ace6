//! The simpler forms of a scenario. The shrinker keeps each one that still fails.

use std::time::Duration;

use test_runner::scenario::Shrinker;

use super::draw::{KEYS, nth_value};
use crate::play::moves::{Action, Move, Operation, Role, Scenario, Snapshots, Trouble, TroubleKind};

/// The times that may replace a move which only lets time pass, in milliseconds.
const SLEEPS_MS: [u64; 4] = [200, 1000, 3000, 15_000];
/// How many requests of an operation are tried as the only one that is copied.
const COPIES_TRIED: u32 = 12;

/// Tries the simpler forms of each move. Returns whether one was kept.
pub(super) fn simplify(shrinker: &mut Shrinker<'_, Scenario>) -> bool {
    let best = shrinker.best();
    let can_do_without = best.moves.iter().all(|one| !matches!(one.action, Action::Snapshot(_)));
    let without = Scenario { snapshots: Snapshots::Never, ..best.clone() };
    let mut is_simpler = can_do_without && best.snapshots != Snapshots::Never && shrinker.accepts(&without);
    for position in (0..shrinker.best().moves.len()).rev() {
        let forms = shrinker.best().moves.get(position).map(simpler).unwrap_or_default();
        is_simpler |= forms.into_iter().any(|form| replaces(shrinker, position, form));
    }
    is_simpler
}

/// Makes a minimal scenario easier to read: it gets plain names, and says where only time must pass.
pub(super) fn tidy(mut shrinker: Shrinker<'_, Scenario>) -> Scenario {
    for position in (0..shrinker.best().moves.len()).rev() {
        let known = shrinker.best().moves.get(position).map(|one| one.action.clone());
        let longest = if let Some(Action::Sleep(time)) = known { time } else { Duration::MAX };
        let mut shorter = SLEEPS_MS.into_iter().map(Duration::from_millis).filter(|time| *time < longest);
        shorter.any(|time| replaces(&mut shrinker, position, Action::Sleep(time).into()));
    }
    // Two sleeps in a row may do the work of one.
    shrinker.remove_series(1);
    for rename in [with_one_key, with_fewer_clerks, with_first_names] {
        let renamed = rename(shrinker.best());
        shrinker.accepts(&renamed);
    }
    shrinker.best().clone()
}

fn replaces(shrinker: &mut Shrinker<'_, Scenario>, position: usize, form: Move) -> bool {
    let mut candidate = shrinker.best().clone();
    let Some(one) = candidate.moves.get_mut(position) else { return false };
    *one = form;
    shrinker.accepts(&candidate)
}

/// The simpler forms of a move, the simplest first.
fn simpler(one: &Move) -> Vec<Move> {
    let actions = match one.action.clone() {
        Action::Begin { client, operation, trouble: Some(trouble) } => {
            let troubles = [None].into_iter().chain(simpler_troubles(trouble).into_iter().map(Some));
            troubles.map(|trouble| Action::Begin { client, operation: operation.clone(), trouble }).collect()
        }
        Action::Begin { client, operation, trouble: None } => {
            let fewer = with_fewer_groups(&operation).into_iter();
            fewer.map(|operation| Action::Begin { client, operation, trouble: None }).collect()
        }
        Action::Restart(Role::Follower | Role::Leader, group) => vec![Action::Restart(Role::All, group)],
        _ => Vec::new(),
    };
    let patient = one.then.map(|_| Move::from(one.action.clone()));
    patient.into_iter().chain(actions.into_iter().map(|action| Move { action, then: one.then })).collect()
}

/// A join or a leave of several groups, without each of them in turn.
fn with_fewer_groups(operation: &Operation) -> Vec<Operation> {
    let (ids, make): (_, fn(Vec<u64>) -> Operation) = match operation {
        Operation::Join(ids) if ids.len() > 1 => (ids, Operation::Join),
        Operation::Leave(ids) if ids.len() > 1 => (ids, Operation::Leave),
        _ => return Vec::new(),
    };
    ids.iter().rev().map(|gone| make(ids.iter().copied().filter(|id| id != gone).collect())).collect()
}

fn simpler_troubles(Trouble { kind, nth }: Trouble) -> Vec<Trouble> {
    match kind {
        TroubleKind::HoldReply | TroubleKind::DropLink => vec![Trouble { kind: TroubleKind::DropReply, nth }],
        TroubleKind::HoldRequest | TroubleKind::DropRequests => {
            vec![Trouble { kind: TroubleKind::DropRequest, nth }]
        }
        TroubleKind::CopyRequests => {
            (nth..nth + COPIES_TRIED).map(|nth| Trouble { kind: TroubleKind::CopyRequest, nth }).collect()
        }
        _ => Vec::new(),
    }
}

/// The scenario with a change to each client's letter and to each operation.
fn renamed(
    scenario: &Scenario,
    mut letter: impl FnMut(char) -> char,
    mut change: impl FnMut(&mut Operation),
) -> Scenario {
    let mut renamed = scenario.clone();
    for one in &mut renamed.moves {
        if let Action::Begin { client, .. } | Action::Calm(Some(client)) | Action::Retire(client) =
            &mut one.action
        {
            *client = letter(*client);
        }
        if let Action::Begin { operation, .. } = &mut one.action {
            change(operation);
        }
    }
    renamed
}

fn with_one_key(scenario: &Scenario) -> Scenario {
    renamed(
        scenario,
        |letter| letter,
        |operation| match operation {
            Operation::Get { key } | Operation::Put { key, .. } | Operation::Append { key, .. } => {
                *key = KEYS[0].into()
            }
            Operation::MoveShard { shard, .. } if KEYS.contains(&shard.as_str()) => *shard = KEYS[0].into(),
            _ => {}
        },
    )
}

/// The letters of the clerks of a scenario's lab.
fn clerks(scenario: &Scenario) -> &'static str {
    Some(scenario.lab.clerks()).filter(|clerks| !clerks.is_empty()).unwrap_or(scenario.lab.administrators())
}

fn with_fewer_clerks(scenario: &Scenario) -> Scenario {
    renamed(scenario, |letter| if clerks(scenario).contains(letter) { 'A' } else { letter }, |_| ())
}

/// Gives the clerks and the values the first names, in the order of their use.
fn with_first_names(scenario: &Scenario) -> Scenario {
    let (letters, mut clerks_seen, mut values_seen) = (clerks(scenario), Vec::new(), Vec::new());
    let letter = |old: char| match letters.contains(old) {
        true => letters.chars().nth(position_among(old, &mut clerks_seen)).unwrap_or(old),
        false => old,
    };
    renamed(scenario, letter, |operation| {
        if let Operation::Put { value, .. } | Operation::Append { value, .. } = operation {
            if !value.is_empty() {
                *value = nth_value(position_among(value.clone(), &mut values_seen));
            }
        }
    })
}

/// The position of a name among those `seen` so far. A new one is added.
fn position_among<T: PartialEq>(name: T, seen: &mut Vec<T>) -> usize {
    seen.iter().position(|known| *known == name).unwrap_or_else(|| {
        seen.push(name);
        seen.len() - 1
    })
}
