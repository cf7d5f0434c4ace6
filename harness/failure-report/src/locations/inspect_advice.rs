//! [`InspectAdvice`]: tells a student whose variables are missing or ignored why, and what to write.
//!
//! Only the variables lead to the exact line, so a first screen without a location gives the reason.

use test_cluster::oracles::rules;
use test_cluster::rule::Rule;
use test_cluster::run::Failure;

use crate::findings::{Doubt, DoubtKind, Findings, Kind, Link};

/// The line of `inspect` for each variable, as the steps of lab 2 give it.
const LINES: [&str; 12] = [
    "current_term: state.current_term,",
    "role: Some(state.role),",
    "voted_for: state.voted_for,",
    "election_due: Some(state.election_due),",
    "votes: Some(state.votes),",
    "log_terms: state.log.iter().map(|entry| entry.term).collect(),",
    "next_index: state.next_index.clone(),",
    "match_index: state.match_index.clone(),",
    "commit_index: state.commit_index,",
    "last_applied: state.last_applied,",
    "snapshot_index: state.snapshot_index,",
    "snapshot_term: state.snapshot_term,",
];

/// These variables explain only a failure under one of the rules below, or one without a leader.
const FIELDS_OF_ELECTIONS: [&str; 3] = ["role", "votes", "election_due"];
const RULES_OF_ELECTIONS: [&Rule; 8] = [
    &rules::ELECTION_TIMEOUT,
    &rules::ELECTION_MAJORITY,
    &rules::ONE_LEADER,
    &rules::ONE_VOTE,
    &rules::STEP_DOWN,
    &rules::STALE_TERM,
    &rules::START_AND_STATE,
    &rules::NO_AGREEMENT,
];

/// No variable of figure 2 explains a failure under these rules.
const RULES_OF_THREADS: [&Rule; 3] = [&rules::NO_SHARED_STATE, &rules::KILL_ENDS, &rules::NO_WAIT_WITH_LOCK];

pub(crate) struct InspectAdvice {
    /// Event logs store it, and `cargo lab watch` translates by it.
    pub(crate) kind: &'static str,
    /// The facts of the run that call for the advice.
    pub(crate) reason: String,
    /// The lines of `inspect` to add or to check.
    pub(crate) lines: Vec<&'static str>,
    /// The reason without the remedy, as a sentence for a first screen.
    pub(crate) brief: String,
    /// The reason and the remedy, as one paragraph.
    pub(crate) text: String,
}

impl InspectAdvice {
    /// For a Raft without `inspect`.
    pub(super) fn absent() -> InspectAdvice {
        let reason = "`Raft` does not implement `labnode::Inspect`".to_owned();
        let text = format!(
            "{reason}. To get the exact line, copy it from \"Show your variables\" in docs/reports.md"
        );
        InspectAdvice { kind: "absent", brief: reason.clone(), reason, lines: Vec::new(), text }
    }

    /// For variables that the report does not use.
    pub(crate) fn ignored(doubt: &Doubt) -> InspectAdvice {
        let lines = lines_of(&doubt.fields);
        let (kind, remedy) = match doubt.kind {
            DoubtKind::Unreadable => ("unreadable", String::new()),
            DoubtKind::LeftOut => {
                ("left-out", format!(". To get the exact line, `inspect()` needs {}", quoted(&lines)))
            }
            DoubtKind::Contradiction => {
                // The usual lists that do not fit lack the leader's own element.
                let has_lists = doubt.fields.contains(&"next_index");
                let lists = if has_lists { " (one element for each server, the leader too)" } else { "" };
                let check = format!("{}{lists}", quoted(&lines));
                (
                    "contradiction",
                    format!(". Either that is your bug, or `inspect()` is wrong: check {check}"),
                )
            }
            DoubtKind::Placeholder => (
                "placeholder",
                ". If that is your design, let `log_terms` list only the entries after `snapshot_index`"
                    .to_owned(),
            ),
        };
        InspectAdvice {
            kind,
            reason: doubt.reason.clone(),
            lines,
            brief: doubt.text(),
            text: doubt.text() + &remedy,
        }
    }

    /// For variables that are used, if those that are `left_out` may hide the first wrong action.
    /// `broken` is the rule of the failure.
    pub(super) fn incomplete(
        mut left_out: Vec<&str>,
        findings: &Findings,
        broken: Option<&Rule>,
    ) -> Option<InspectAdvice> {
        let lead = findings.lead.as_ref();
        if lead.is_some_and(|lead| lead.kind == Kind::WrongStep && lead.has_right_inputs) {
            return None;
        }
        let is_of_elections = match lead.map(|lead| lead.kind) {
            Some(Kind::StuckLink(link)) => link == Link::Elected,
            _ => findings.rule().or(broken).is_none_or(|rule| RULES_OF_ELECTIONS.contains(&rule)),
        };
        left_out.retain(|field| is_of_elections || !FIELDS_OF_ELECTIONS.contains(field));
        if left_out.is_empty() {
            return None;
        }
        let reason = format!("`inspect()` has shown no value for {}", left_out.join(", "));
        let lines = lines_of(&left_out);
        let text = format!(
            "{reason}. The report may find the exact line if you add {}, adapted to your fields and types",
            quoted(&lines)
        );
        Some(InspectAdvice { kind: "left-out", brief: reason.clone(), reason, lines, text })
    }
}

/// Whether variables could explain a run. With `has_line`, a panic or a thread that hangs has given a location already.
/// A run in real time is not repeated, so its variables are never read.
pub(super) fn can_help(failure: Option<&Failure>, has_line: bool, is_simulated: bool) -> bool {
    let is_of_threads = |rule| RULES_OF_THREADS.contains(&rule);
    is_simulated
        && failure.is_none_or(|failure| !has_line && !failure.violation.rule.is_some_and(is_of_threads))
}

fn lines_of(fields: &[&str]) -> Vec<&'static str> {
    let is_wanted = |line: &&str| line.split_once(':').is_some_and(|(field, _)| fields.contains(&field));
    LINES.into_iter().filter(is_wanted).collect()
}

fn quoted(lines: &[&str]) -> String {
    format!("`{}`", lines.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_steps_give_the_same_lines_in_both_languages() {
        let read = |path: &str| std::fs::read_to_string(format!("../../{path}")).unwrap();
        let steps = ["2a", "2b", "2d"].map(|lab| read(&format!("raft/steps/{lab}.toml"))).concat();
        let (given, added) = LINES.split_first().unwrap();
        assert!(read("staff/handout/raft/src/raft.rs").contains(given));
        for line in added {
            assert_eq!(steps.lines().filter(|own| own == line).count(), 2, "{line}");
        }
    }

    #[test]
    fn there_is_no_advice_where_variables_cannot_help() {
        let under = |rule| {
            let mut failure = Failure::new("it is wrong", Default::default());
            failure.violation.rule = Some(rule);
            failure
        };
        let (of_raft, of_threads) = (under(&rules::COMMIT), under(&rules::NO_SHARED_STATE));
        assert!(can_help(Some(&of_raft), false, true));
        assert!(!can_help(Some(&of_raft), true, true) && !can_help(Some(&of_raft), false, false));
        assert!(!can_help(Some(&of_threads), false, true));
    }

    #[test]
    fn a_variable_is_asked_for_only_if_it_can_explain_the_failure() {
        let asked = |left_out: &[&str], rule| {
            InspectAdvice::incomplete(left_out.to_vec(), &Findings::default(), Some(rule))
                .map(|advice| advice.lines)
        };
        assert_eq!(asked(&["votes"], &rules::ONE_LEADER).unwrap(), ["votes: Some(state.votes),"]);
        assert_eq!(
            asked(&["votes", "last_applied"], &rules::APPLY).unwrap(),
            ["last_applied: state.last_applied,"]
        );
        assert_eq!(asked(&["votes"], &rules::APPLY), None);
    }
}
