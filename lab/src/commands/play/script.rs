//! [`Script`]: a scenario as a head and a list of moves. Only the suite knows what the statements mean.

use suite_protocol::play::{HEAD, lab_of, words};

use crate::engine::seed::Seed;

#[derive(Clone, Debug)]
pub(super) struct Script {
    head: String,
    /// Each is a statement with the comments above it and its indented text, and ends with a line break.
    pub(super) moves: Vec<String>,
}

impl Script {
    /// Splits a scenario. Every line keeps its number. A line `seed` gets this seed.
    pub(super) fn new(text: &str, seed: &Seed) -> Script {
        let (mut parts, mut comments) = (Vec::<String>::new(), String::new());
        let mut head_parts = 0;
        for line in text.lines() {
            let first = words(line).map(|words| words[0].clone());
            let is_seed = first.as_deref() == Some("seed");
            comments += &if is_seed { format!("seed {seed}\n") } else { format!("{line}\n") };
            if let Some(first) = first {
                head_parts += usize::from(head_parts == parts.len() && HEAD.contains(&&*first));
                parts.push(String::new());
            } else if line.trim().is_empty() || line.trim_start().starts_with('#') {
                continue;
            }
            parts.last_mut().into_iter().for_each(|last| *last += &std::mem::take(&mut comments));
        }
        let moves = parts.split_off(head_parts);
        Script { head: parts.concat(), moves }
    }

    /// The scenario with the first `count` moves.
    pub(super) fn text(&self, count: usize) -> String {
        self.head.clone() + &self.moves[..count].concat()
    }

    /// Like [`text`](Script::text), for a file that repeats the run by itself.
    pub(super) fn saved(&self, count: usize, seed: &Seed) -> String {
        let has_seed = self.head.lines().filter_map(words).any(|words| words[0] == "seed");
        if has_seed { self.text(count) } else { format!("seed {seed}\n{}", self.text(count)) }
    }

    /// The lab of a service. `None` if the scenario drives Raft.
    pub(super) fn lab(&self) -> Option<String> {
        lab_of(&self.text(self.moves.len()))
    }

    pub(super) fn is_counterexample(&self) -> bool {
        self.head.lines().filter_map(words).any(|words| words[0] == "story" || words[0] == "counterexample")
    }

    /// The number of moves that begin in the line with this number or before it.
    pub(super) fn moves_up_to(&self, line: usize) -> usize {
        let mut end = self.head.lines().count();
        let begins_in_time = |text: &&String| {
            let is_in_time = end < line;
            end += text.lines().count();
            is_in_time
        };
        self.moves.iter().take_while(begins_in_time).count()
    }

    /// The statement of each move, without comments.
    pub(super) fn statements(&self) -> Vec<String> {
        self.moves.iter().map(|text| text.lines().find_map(words).unwrap_or_default().join(" ")).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_takes_its_comments_and_its_indented_text_along() {
        let text = "servers 3\nseed 4\npause\n# first\ntimeout 0\n\nexpect not leads 0\n  rule a: b\npause\n";
        let script = Script::new(text, &7.into());
        assert_eq!(script.statements(), ["timeout 0", "expect not leads 0", "pause"]);
        assert_eq!(script.saved(1, &7.into()), "servers 3\nseed 7\npause\n# first\ntimeout 0\n");
        assert_eq!([3, 5, 7, 8, 9].map(|line| script.moves_up_to(line)), [0, 1, 2, 2, 3]);
        assert_eq!(Script::new("servers 3", &7.into()).saved(0, &7.into()), "seed 7\nservers 3\n");
    }
}
