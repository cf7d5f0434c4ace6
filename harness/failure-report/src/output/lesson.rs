//! Finds the lesson in `docs/lessons` that shows why a broken rule exists.
//!
//! A lesson is named only if it is about that very rule. A check that covers the rules of several lessons has none.

use std::path::Path;

use test_cluster::oracles::rules;
use test_cluster::rule::Rule;

use crate::findings::Kind;
use crate::locations::Locations;

/// The page that plays the lessons, as a page in `target/lab-reports` reaches it.
const PLAYER: &str = "../../docs/lessons/player.html";

/// The lesson for a first wrong action, by the first words of its finding's name.
const OF_ACTIONS: &[(&str, &str)] = &[
    ("own_vote_missing", "own-vote"),
    ("vote_changes", "one-vote"),
    ("vote_not_noted", "one-vote"),
    ("votes_miscounted", "majority"),
    ("leads_without_majority", "majority"),
    ("older_term_obeyed RequestVote", "stale-candidate"),
    ("older_term_obeyed AppendEntries", "stale-leader"),
    ("older_term_obeyed InstallSnapshot", "stale-snapshot"),
    ("newer_term_ignored", "step-down"),
    ("leads_without_election", "step-down"),
    ("candidate_ignores_leader", "candidate-yields"),
    ("timer_restarted", "election-timeout"),
    ("timer_not_restarted", "election-timeout"),
    ("vote_for_older_log", "election-restriction"),
    ("mismatch_accepted", "prev-log-term"),
    ("deleted_without_conflict", "late-append"),
    ("commit_not_followed", "leader-commit"),
    ("commit_not_told", "commit-bound"),
    ("match_not_acknowledged", "match-index"),
    ("commit_without_majority", "commit-majority"),
    ("commit_of_older_term", "figure-8"),
    ("lost_in_restart Term", "saved-term"),
    ("lost_in_restart Vote", "saved-vote"),
    ("lost_in_restart Log", "saved-log"),
    ("snapshot_not_saved", "saved-snapshot"),
];

/// The lesson for a demand on a service's request, by its name, if the demand's rule has several lessons.
const OF_DEMANDS: &[(&str, &str)] = &[
    ("confirmed read", "stale-reads"),
    ("table kept", "table-in-snapshot"),
    ("table moves", "table-moves"),
    ("whole shard", "late-shard"),
];

/// The lesson for a rule, if no server's variables show a wrong action.
const OF_RULES: &[(&Rule, &str)] = &[
    (&rules::ONE_VOTE, "one-vote"),
    (&rules::ELECTION_MAJORITY, "majority"),
    (&rules::ELECTION_TIMEOUT, "election-timeout"),
    (&rules::HEARTBEATS, "heartbeats"),
    (&rules::ELECTION_RESTRICTION, "election-restriction"),
    (&rules::CONSISTENCY_CHECK, "prev-log-term"),
    (&rules::ANSWER_AFTER_COMMIT, "answer-after-apply"),
    (&rules::EXECUTED_ONCE, "repeated-requests"),
    (&rules::UNCERTAIN_PUT, "maybe"),
    (&rules::SAME_CONFIGURATION, "same-configuration"),
    (&rules::ONE_OWNER, "two-owners"),
    (&rules::ONE_CONFIGURATION, "losing-controller"),
    (&rules::CHANGES_FINISH, "dead-controller"),
];

/// The name of the lesson for a run. `broken` is the rule that its failure cites.
pub(super) fn of_run(locations: &Locations, broken: Option<&Rule>) -> Option<&'static str> {
    match locations.findings.lead.as_ref().filter(|lead| lead.kind == Kind::WrongStep) {
        Some(lead) if lead.step.is_some() => of_action(&lead.name),
        Some(lead) => of_demand(&lead.name).or_else(|| of_rule(lead.rule.or(broken)?)),
        None => of_rule(broken?),
    }
}

fn of_demand(name: &str) -> Option<&'static str> {
    OF_DEMANDS.iter().find(|(demand, _)| *demand == name).map(|(_, lesson)| *lesson)
}

fn of_action(name: &str) -> Option<&'static str> {
    let begins_with =
        |words| name.strip_prefix(words).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
    OF_ACTIONS.iter().find(|(words, _)| begins_with(*words)).map(|(_, lesson)| *lesson)
}

fn of_rule(broken: &Rule) -> Option<&'static str> {
    OF_RULES.iter().find(|(rule, _)| rule.id == broken.id).map(|(_, lesson)| *lesson)
}

/// The address of a lesson for a page in `directory`, or `None` if it would lead nowhere.
pub(super) fn address(lesson: &str, directory: &Path) -> Option<String> {
    // The directory may not exist yet, so the file system cannot resolve `..`.
    let player = directory.parent()?.parent()?.join(PLAYER.trim_start_matches("../"));
    player.is_file().then(|| format!("{PLAYER}?lesson={lesson}"))
}

/// The address of the manual for a page in `directory`, or `None` if it would lead nowhere.
pub(super) fn address_of_manual(directory: &Path) -> Option<&'static str> {
    directory.parent()?.parent()?.join("docs/rules").is_dir().then_some("../../docs")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_link_names_a_check_and_a_lesson_that_exist() {
        for (words, _) in OF_ACTIONS {
            assert!(crate::is_check(words.split(' ').next().unwrap()), "{words}");
        }
        for (demand, _) in OF_DEMANDS {
            let demands = include_str!("../findings/requests/demands.rs");
            assert!(demands.contains(&format!("name: {demand:?}")), "{demand}");
        }
        let of_rules = OF_RULES.iter().map(|(_, lesson)| lesson);
        for lesson in OF_ACTIONS.iter().chain(OF_DEMANDS).map(|(_, lesson)| lesson).chain(of_rules) {
            assert!(Path::new(&format!("../../docs/lessons/{lesson}.md")).is_file(), "{lesson}");
        }
    }

    #[test]
    fn a_lesson_is_named_only_for_its_own_rule() {
        assert_eq!(of_action("lost_in_restart Vote Lost"), Some("saved-vote"));
        assert_eq!(of_action("commit_of_older_term"), Some("figure-8"));
        assert_eq!(["lost_in_restart", "lost_in_restart Votes Lost"].map(of_action), [None; 2]);
        // Both a minority and an entry of an earlier term break this rule.
        assert_eq!(of_rule(&rules::COMMIT), None);
    }

    #[test]
    fn a_page_gets_no_address_that_leads_nowhere() {
        let project = Path::new("../..").canonicalize().unwrap();
        let expected = "../../docs/lessons/player.html?lesson=one-vote";
        assert_eq!(address("one-vote", &project.join("target/lab-reports")).as_deref(), Some(expected));
        assert_eq!(address("one-vote", &project.join("elsewhere")), None);
        let manuals = ["target/lab-reports", "elsewhere"].map(|it| address_of_manual(&project.join(it)));
        assert_eq!(manuals, [Some("../../docs"), None]);
    }
}
