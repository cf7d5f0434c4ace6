//! [`Script`]: a scenario as a head and a list of moves. Only the suite knows what the statements mean.

use lab_core::engine::seed::Seed;
use suite_protocol::counterexample::Counterexample;
use suite_protocol::play::{Beginning, HEAD, lab_of, words};

#[derive(Clone, Debug)]
pub(super) struct Script {
    head: String,
    /// Each is a statement with the comments above it and its indented text, and ends with a line break.
    pub(super) moves: Vec<String>,
    /// The text from which it was made.
    original: String,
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
        Script { head: parts.concat(), moves, original: text.to_owned() }
    }

    /// The scenario with the first `count` moves.
    pub(super) fn text(&self, count: usize) -> String {
        self.head.clone() + &self.moves[..count].concat()
    }

    /// Like [`text`](Script::text), for a file that repeats the run by itself. The description of a counterexample
    /// stays only with the moves that it describes.
    pub(super) fn saved(&self, count: usize, seed: &Seed) -> String {
        let mut text = self.text(count);
        if self.described_moves().is_some() && !self.is_whole_counterexample(count) {
            let description = Counterexample::text_in(&text).lines().count();
            text = text.split_inclusive('\n').skip(description).collect();
        }
        let has_seed = self.head.lines().filter_map(words).any(|words| words[0] == "seed");
        if has_seed { text } else { format!("seed {seed}\n{text}") }
    }

    /// The lab of a service. `None` if the scenario drives Raft.
    pub(super) fn lab(&self) -> Option<String> {
        lab_of(&self.text(self.moves.len()))
    }

    /// Whether the first `count` moves are a counterexample as the search has found it, with its seed. Other moves may
    /// pass although the bug is still there.
    pub(super) fn is_whole_counterexample(&self, count: usize) -> bool {
        let statements = |text: &str| Vec::from_iter(text.lines().filter_map(words));
        self.described_moves() == Some(count) && statements(&self.text(count)) == statements(&self.original)
    }

    /// The number of moves in the heading of a counterexample's file, such as `# the same failure in 4 moves:`.
    fn described_moves(&self) -> Option<usize> {
        Beginning::of("", &self.head).ok().filter(|beginning| beginning.is_counterexample)?;
        let heading = self.head.lines().next()?.strip_prefix("# ")?;
        heading.split_once(" move")?.0.rsplit_once(" in ")?.1.parse().ok()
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

    #[test]
    fn only_the_unchanged_moves_of_a_counterexample_keep_its_verdict_and_its_description() {
        let (description, head) =
            ("# the same failure in 2 moves:\n#   1  ..\n", "lab 3A\nseed 7\ncounterexample\n");
        let (file, seed) = (format!("{description}{head}put A k x\nget B k\n"), 7.into());
        let mut script = Script::new(&file, &seed);
        assert_eq!([1, 2].map(|count| script.is_whole_counterexample(count)), [false, true]);
        assert_eq!(
            [1, 2].map(|count| script.saved(count, &seed)),
            [format!("{head}put A k x\n"), file.clone()]
        );
        assert!(!Script::new(&file, &8.into()).is_whole_counterexample(2));
        for shortened in [format!("{head}put A k x\n"), format!("{description}{head}put A k x\n")] {
            assert!(!Script::new(&shortened, &seed).is_whole_counterexample(1), "{shortened}");
        }
        script.moves[1] = "sleep 1s\n".to_owned();
        assert!(!script.is_whole_counterexample(2));
        assert_eq!(script.saved(2, &seed), format!("{head}put A k x\nsleep 1s\n"));
        let own = format!("# my own note\n{head}put A k x\n");
        assert_eq!(Script::new(&own, &seed).saved(1, &seed), own);
    }
}
