//! [`ExecutedCode`]: the student's code that ran in one move of a counterexample.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use labsim::coverage::{Coverage, Line};
use suite_protocol::narration::NarratedMove;
use test_cluster::events::Endpoint;

use super::sources::{Function, Sources};
use crate::sort;

/// How many functions of a move are kept, and how many lines of each. More would not fit beside the picture.
const FUNCTIONS_MAX: usize = 2;
const LINES_MAX: usize = 16;
/// A function in which fewer lines ran only gets or sets a value.
const LINES_MIN: usize = 3;
/// The harness itself calls these functions after each move.
const OF_HARNESS: [&str; 2] = ["state", "inspect"];

pub(crate) struct ExecutedCode {
    /// The number of the move.
    pub(crate) number: usize,
    pub(crate) server: usize,
    /// In the order in which they first ran.
    pub(crate) functions: Vec<Listing>,
}

pub(crate) struct Listing {
    pub(crate) file: String,
    pub(crate) function: String,
    /// The lines that ran, with their numbers. In optimised code, others may have run too.
    pub(crate) lines: Vec<(u32, String)>,
}

/// The code that ran on the server that acts, for each move that has one.
pub(super) fn executed(moves: &[NarratedMove], coverage: &Coverage, sources: &Sources) -> Vec<ExecutedCode> {
    let of_move = |(position, made): (usize, &NarratedMove)| {
        let (server, end) = (made.server?, moves.get(position + 1).map_or(Duration::MAX, |next| next.at));
        let stretches = coverage.stretches.iter().filter(|stretch| {
            let node = stretch.node.as_deref().map(Endpoint::of);
            node == Some(Endpoint::Server(server)) && made.at < stretch.at && stretch.at <= end
        });
        let functions = listings(stretches.flat_map(|stretch| stretch.lines.iter().copied()), sources);
        (!functions.is_empty()).then_some(ExecutedCode { number: made.number, server, functions })
    };
    moves.iter().enumerate().filter_map(of_move).collect()
}

/// The functions in which most of these lines are.
fn listings(lines: impl Iterator<Item = Line>, sources: &Sources) -> Vec<Listing> {
    let mut functions: Vec<(&Function, BTreeSet<Line>)> = Vec::new();
    for line in lines.filter(|line| sources.line(*line).code.contains(char::is_alphanumeric)) {
        let function = sources.function_of(line);
        match functions.iter_mut().find(|(known, _)| *known == function) {
            Some((_, ran)) => _ = ran.insert(line),
            None => functions.push((function, BTreeSet::from([line]))),
        }
    }
    functions.retain(|(function, ran)| ran.len() >= LINES_MIN && !OF_HARNESS.contains(&&*function.name));
    let mut longest = Vec::from_iter(0..functions.len());
    sort::by_key(&mut longest, |position| Reverse(functions[*position].1.len()));
    longest.truncate(FUNCTIONS_MAX);
    let listing = |(function, ran): &(&Function, BTreeSet<Line>)| Listing {
        file: sources.path(function.first).to_owned(),
        function: function.name.clone(),
        lines: ran
            .iter()
            .take(LINES_MAX)
            .map(|line| (line.number, sources.line(*line).text.clone()))
            .collect(),
    };
    let kept = functions.iter().enumerate().filter(|(position, _)| longest.contains(position));
    kept.map(|(_, function)| listing(function)).collect()
}
