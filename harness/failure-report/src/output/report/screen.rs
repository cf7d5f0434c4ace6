//! The first screen of a report: the failure, its diagnosis with the proof or the moves, and one location.

use suite_protocol::diagnosis::Diagnosis;
use test_cluster::style::Style;

use super::Report;
use crate::output::moves::INDENT;

/// How many lines a failure may have. A panic message can have any length.
const FAILURE_LINES: usize = 14;
/// How many events prove a diagnosis: those with which it begins, and those with which it ends.
const FIRST_EVENTS: usize = 2;
const LAST_EVENTS: usize = 4;
/// How many lines a list of events or threads gets, with its heading.
const LIST_LINES: usize = 9;

impl Report {
    /// Leaves only the first screen. `headline` is the first line of the failure, and `moves` may be empty.
    pub(super) fn into_screen(
        self,
        headline: &str,
        diagnosis: &Diagnosis,
        moves: &[String],
        style: Style,
    ) -> Report {
        let wrapped = |lines: &mut dyn Iterator<Item = &String>, prefix: &str, indent| {
            String::from_iter(lines.map(|line| style.wrap(&format!("{prefix}{line}"), indent) + "\n"))
        };
        let paragraph = |text: String| if text.is_empty() { text } else { format!("\n{text}") };
        let mut screen = Report { title: self.title, ..Report::default() };
        if diagnosis.statement.is_some() && !headline.is_empty() {
            screen.head = style.wrap(headline, 2) + "\n";
        } else {
            // A check after the run usually repeats the failure during it.
            let failure = if self.head.is_empty() { &self.found } else { &self.head };
            screen.head = clipped(without_picture(failure.trim_start_matches('\n')), FAILURE_LINES);
        }
        let evidence = if moves.is_empty() { &diagnosis.evidence[..] } else { &[] };
        let (first, later) = evidence.split_at(evidence.len().min(FIRST_EVENTS));
        let mut events = first.iter().chain(&later[later.len().saturating_sub(LAST_EVENTS)..]);
        let statement = wrapped(&mut diagnosis.statement.iter(), "", 2);
        let demand = wrapped(&mut diagnosis.demand.iter(), "  ", 4);
        screen.locations = paragraph(statement + &wrapped(&mut events, "  ", 13) + &demand);
        if diagnosis.statement.is_none() && moves.is_empty() {
            let lists = [&self.blocking_threads, &self.trail, &self.key_events];
            screen.trail = lists
                .into_iter()
                .find(|list| !list.is_empty())
                .map(|list| clipped(list, LIST_LINES))
                .unwrap_or_default();
        }
        screen.counterexample = paragraph(wrapped(&mut moves.iter(), "", INDENT));
        screen.rest = paragraph(wrapped(&mut diagnosis.code.iter(), "", 6));
        if diagnosis.code.is_empty() {
            screen.advice = self.advice;
        }
        screen
    }
}

/// At most this many lines, of which the last marks a cut.
fn clipped(part: &str, most: usize) -> String {
    if part.lines().count() <= most {
        return part.to_owned();
    }
    let kept = String::from_iter(part.split_inclusive('\n').take(most - 1));
    format!("{}\n  (more in the full report)\n", kept.trim_end())
}

/// A part without the indented picture at its end, and without the picture's heading.
fn without_picture(part: &str) -> &str {
    let Some(colon) = part.find(":\n  #") else { return part };
    let mut starts = part[..colon].rmatch_indices('\n').map(|(at, _)| at + 1);
    starts.find(|&at| !part[at..].starts_with(' ')).map_or(part, |heading| &part[..heading])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_part_loses_its_picture_and_its_end() {
        assert_eq!(without_picture("wrong\nthe operations:\n  # 1 put\n"), "wrong\n");
        assert_eq!(clipped("a\nb\nc\nd\n", 3), "a\nb\n  (more in the full report)\n");
        assert_eq!(clipped("a\nb\nc\n", 3), "a\nb\nc\n");
    }
}
