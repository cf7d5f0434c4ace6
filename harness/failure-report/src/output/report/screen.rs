//! The first screen of a report: the failure, its diagnosis with the proof or the moves, and one location.

use suite_protocol::diagnosis::Diagnosis;
use test_cluster::rule::Violation;
use test_cluster::run::Failure;
use test_cluster::style::Style;

use super::Report;
use crate::output::eventlog::is_played;
use crate::output::moves::INDENT;

/// How many lines a failure may have. A panic message can have any length.
const FAILURE_LINES: usize = 14;
/// How many events prove a diagnosis: those with which it begins, and those with which it ends.
const FIRST_EVENTS: usize = 2;
const LAST_EVENTS: usize = 4;
/// How many lines a list of events or threads gets, with its heading.
const LIST_LINES: usize = 9;
/// The labels with which a line of a failure says what is demanded.
const DEMANDS: [&str; 4] = ["rule: ", "rule of ", "figure 2: ", "this test is about: "];

impl Report {
    /// Leaves only the first screen. A run that was ended from outside has no `failure`, and `moves` may be empty.
    pub(super) fn into_screen(
        self,
        failure: Option<&Failure>,
        diagnosis: &Diagnosis,
        moves: &[String],
        style: Style,
    ) -> Report {
        let wrapped = |lines: &mut dyn Iterator<Item = &String>, prefix: &str, indent| {
            String::from_iter(lines.map(|line| style.wrap(&format!("{prefix}{line}"), indent) + "\n"))
        };
        let paragraph = |text: String| if text.is_empty() { text } else { format!("\n{text}") };
        // Nothing else names the file of a scenario.
        let title = if is_played() { self.title } else { self.short_title };
        let head = match failure {
            Some(failure) if diagnosis.statement.is_some() => {
                style.wrap(failure.violation.headline(), 2) + "\n"
            }
            Some(failure) if self.is_of_failure => style.wrap(&in_brief(failure, &diagnosis.code), 2) + "\n",
            // A check after the run usually repeats the failure during it.
            _ if self.head.is_empty() => self.found,
            _ => self.head,
        };
        let head = clipped(without_picture(head.trim_start_matches('\n')), FAILURE_LINES);
        let mut screen = Report { title, head, ..Report::default() };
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

/// A failure with only one of its demands: the first, which is the most specific. Its place is left out if the lines of
/// `code` have it, and so is the thread on which an oracle has noticed a broken rule.
fn in_brief(failure: &Failure, code: &[String]) -> String {
    let (text, mut has_demand) = (failure.text(), false);
    let is_demand = |line: &str| DEMANDS.iter().any(|label| line.starts_with(label));
    let lines = text.lines().filter(|line| !(is_demand(line) && std::mem::replace(&mut has_demand, true)));
    let text = Vec::from_iter(lines).join("\n");
    let is_new = |place: &&str| !code.iter().any(|line| line.starts_with(&format!("{place}: ")));
    let (rule, place) = (failure.violation.rule, failure.violation.shown_place().filter(is_new));
    let thread = failure.thread.clone().filter(|_| rule.is_none() || place.is_some());
    let violation = Violation {
        rule: rule.filter(|_| !has_demand),
        place: place.map(str::to_owned),
        ..Violation::new(&text)
    };
    Failure { thread, server: failure.server, ..Failure::new(violation, failure.at) }.to_string()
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
    use std::time::Duration;

    use test_cluster::oracles::rules::ONE_VOTE;

    use super::*;

    fn failure(violation: Violation) -> Failure {
        let violation = Violation { place: Some("src/a.rs:1:2".to_owned()), ..violation };
        Failure {
            thread: Some("timer".to_owned()),
            server: Some(1),
            ..Failure::new(violation, Duration::ZERO)
        }
    }

    #[test]
    fn a_failure_has_one_demand() {
        let mut twice = failure(ONE_VOTE.broken("it voted twice".to_owned()));
        assert!(in_brief(&twice, &[]).contains("at src/a.rs:1:2"), "a test's check keeps its line");
        twice.violation.place = None;
        assert_eq!(in_brief(&twice, &[]), format!("it voted twice\n{ONE_VOTE}"));
        twice.violation.text += "\nfigure 2: it must not\nit had not restarted";
        twice.explain(("finder", "it forgot\nrule of section 5: it remembers".to_owned()));
        let expected = "it voted twice\nit forgot\nrule of section 5: it remembers\nit had not restarted";
        assert_eq!(in_brief(&twice, &[]), expected);
    }

    #[test]
    fn the_place_of_a_panic_is_said_once() {
        let brief = |code: &str| in_brief(&failure(Violation::new("it panicked")), &[code.to_owned()]);
        assert_eq!(brief("src/a.rs:1:2: `f` panicked"), "it panicked\n  thread `timer` of server 1");
        let with_place = "it panicked\n  at src/a.rs:1:2, thread `timer` of server 1";
        assert_eq!(brief("src/a.rs:1:23: `g` called `f`, which panicked"), with_place);
    }

    #[test]
    fn a_long_part_loses_its_picture_and_its_end() {
        assert_eq!(without_picture("wrong\nthe operations:\n  # 1 put\n"), "wrong\n");
        assert_eq!(clipped("a\nb\nc\nd\n", 3), "a\nb\n  (more in the full report)\n");
        assert_eq!(clipped("a\nb\nc\n", 3), "a\nb\nc\n");
    }
}
