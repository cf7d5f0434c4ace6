//! The rules that failures name. A rule is registered only in this table. Its page is `docs/rules/<id>.md`.
//!
//! Rules that oracles check are in the first part of the table, and their oracles in
//! `harness/test-cluster/src/oracles/mod.rs`.

use std::fmt;

use serde::{Serialize, Serializer};

use crate::Violation;

/// A rule of Raft, or of the service above it.
#[derive(Debug, PartialEq, Eq)]
pub struct Rule {
    /// The name of the rule and of its page.
    pub id: &'static str,
    /// The rule in a sentence.
    pub says: &'static str,
    /// The section of the paper that states the rule.
    pub paper: &'static str,
    /// The kind of rule.
    pub kind: Kind,
    /// Its page, `docs/rules/<id>.md`.
    pub page: &'static str,
}

/// The kind of demand that a rule makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Something must never happen.
    Safety,
    /// Something must happen in time.
    Progress,
}

macro_rules! rules {
    (@kind safety) => { Kind::Safety };
    (@kind progress) => { Kind::Progress };
    ($(#[$about:meta])* $list:ident {$($kind:ident $name:ident $id:literal, $paper:literal: $says:literal;)*}) => {
        $(
            #[doc = concat!("Rule `", $id, "`: ", $says, ".")]
            pub const $name: Rule = Rule {
                id: $id,
                says: $says,
                paper: $paper,
                kind: rules!(@kind $kind),
                page: include_str!(concat!("../../../docs/rules/", $id, ".md")),
            };
        )*
        $(#[$about])*
        pub const $list: [&Rule; [$($id),*].len()] = [$(&$name),*];
    };
}

rules! {
/// The rules that oracles check in every run.
RULES {
    safety ONE_VOTE "one-vote-per-term", "section 5.2; figure 2, votedFor":
        "a server votes for at most one candidate in a term, and remembers its vote after a crash";
    safety PERSIST_BEFORE_ANSWER "persist-before-answer", "figure 2, persistent state":
        "a server saves everything that a reply promises before it sends the reply";
    safety TERMS "terms-never-go-back", "section 5.1; figure 2, currentTerm":
        "a server's term never decreases, and after a crash the server remembers every term in which it \
         voted, acknowledged entries or led";
    safety STALE_TERM "stale-term-refused", "section 5.1; figure 2, receiver 1 of RequestVote and AppendEntries":
        "a server grants no vote and accepts no entries for a term lower than its own";
    safety ONE_LEADER "one-leader-per-term", "section 5.2; figure 3, Election Safety":
        "at most one leader can be elected in a given term";
    safety ELECTION_MAJORITY "election-by-majority", "section 5.2; figure 2, rules for candidates":
        "a candidate becomes leader only with votes from a majority of all servers, given for its current term";
    safety ACKNOWLEDGED "acknowledged-entries-stay",
        "section 5.3; figure 2, persistent state and AppendEntries receiver 3":
        "a server keeps every entry it has acknowledged, even after a crash, until a later leader's entries replace it";
    safety ELECTION_RESTRICTION "election-restriction", "section 5.4.1; figure 2, RequestVote receiver 2":
        "a server votes only for a candidate whose log is at least as up-to-date as its own";
    safety LOG_MATCHING "log-matching", "section 5.3; figure 3, Log Matching":
        "if two logs have an entry with the same index and term, they are identical up to that entry";
    safety APPEND_ONLY "leader-append-only", "section 5.3; figure 3, Leader Append-Only":
        "a leader never overwrites or deletes entries in its log; it only appends new ones";
    safety CONSISTENCY_CHECK "log-consistency-check", "section 5.3; figure 2, AppendEntries receiver 2":
        "a follower accepts AppendEntries from its term's leader if it has the entry before the new ones, \
         with the right term, and only then";
    safety LEADER_COMPLETENESS "leader-completeness", "section 5.4; figure 3, Leader Completeness":
        "every later leader has all committed entries in its log";
    safety COMMIT "commit-rule", "section 5.4.2; figure 2, rules for leaders; figure 8":
        "a leader commits an index when a majority has acknowledged it and the entry there is of the \
         leader's current term";
    safety ONE_CHANGE "one-change-at-a-time", "thesis, section 4.1, with the correction of 2015":
        "a leader adds or removes one server at a time, and only after it has committed its latest \
         configuration and an entry of its own term";
    safety APPLY "apply-only-committed", "section 5.3; figure 2, AppendEntries receiver 5 and rules for all servers":
        "a server applies only entries that its leader has reported as committed, up to where their logs are \
         known to match";
    safety STATE_MACHINE "state-machine-safety", "section 5.4.3; figure 3, State Machine Safety":
        "all servers apply the same command at an index: the one that was committed there";
    safety SNAPSHOT_BOUNDS "snapshot-within-applied", "section 7; figure 13, lastIncludedIndex":
        "a snapshot covers only entries that its server has applied or received in an earlier snapshot";
}}

rules! {
/// The rules that single tests check.
CHECKED {
    safety APPLIED_IN_ORDER "applied-in-order", "section 5.3; figure 2, rules for all servers 1":
        "a server applies each entry exactly once, in log order, starting from index 1 or from its snapshot";
    safety ANSWERS_HAVE_CAUSES "answers-have-causes", "the contract of the labs":
        "every result follows from calls that went through the network or the given store";
    safety NO_SHARED_STATE "no-shared-state", "the contract of the labs":
        "machines share nothing but messages, and a server keeps nothing across a crash but its disk";
    progress CALLS_RETURN "calls-return", "the contract of the labs":
        "`start`, `state` and `snapshot` return at once";
    progress NO_DEADLOCK "no-deadlock", "the contract of the labs":
        "a thread that waits for a lock eventually gets it";
    progress NO_WAIT_WITH_LOCK "no-wait-with-lock", "the contract of the labs":
        "a thread holds no lock while it sleeps, or waits for a reply, a channel or another thread";
    progress ELECTION_TIMEOUT "election-timeout", "section 5.2":
        "a follower starts an election when it has neither heard from the current leader nor granted a vote \
         for a whole election timeout, and never earlier";
    progress HEARTBEATS "heartbeats", "section 5.2; figure 2, rules for leaders 1":
        "a leader never stays silent for long towards a server it can reach";
    progress KILL_ENDS "kill-ends-threads", "the contract of the labs":
        "after `kill`, every thread of the server ends, whatever it was waiting for";
    progress NO_AGREEMENT "no-agreement", "sections 2 and 5.6":
        "while a majority of the servers are running and connected, commands are committed and applied";
    progress RPC_BUDGET "rpc-budget", "the contract of the labs":
        "servers send no more messages than the work needs";
    safety SNAPSHOT_BOUNDARY "snapshot-boundary", "section 7; figure 13":
        "a snapshot's last included index and term replace the last entry that the snapshot covers";
    safety START_AND_STATE "start-and-state", "section 5.3; figure 2, state and rules for leaders 2":
        "`start` and `state` report the server's own term and the right index";
    safety STEP_DOWN "step-down", "section 5.1":
        "a server that learns of a higher term adopts it and becomes a follower; a candidate that hears from \
         a leader of its own term follows it";
    safety LOG_TRIMMED "log-trimmed", "section 7":
        "once the service has made a snapshot, the server discards the log entries that it covers";
    safety LATEST_CONFIGURATION "latest-configuration", "thesis, section 4.1":
        "a server uses the latest configuration in its log or snapshot, whether or not it is committed";
    progress NO_DISRUPTION "no-disruption", "thesis, section 4.2.3":
        "a server that is not a member does not depose a leader that has a majority";
    progress LEADER_RESIGNS "leader-resigns", "thesis, sections 4.2.2 and 6.2":
        "a leader steps down once its own removal is committed, and when no majority has replied to it for an \
         election timeout";
    progress TRANSFER_ENDS "transfer-ends", "thesis, section 3.10":
        "a transfer makes its target the leader if the target can be reached, and otherwise ends after an \
         election timeout";
    safety LINEARIZABLE "linearizable", "section 8":
        "clerks see one store that executes each operation at some moment between its call and its return";
    safety EXECUTED_ONCE "executed-once", "section 8":
        "a request that a clerk repeats is executed only once";
    safety ANSWER_AFTER_COMMIT "answer-after-commit", "section 5.3; figure 2, rules for leaders":
        "an operation returns only with the result of its own command, after that was committed and applied";
    progress UNCERTAIN_PUT "uncertain-put", "the contract of the store with versions":
        "a put returns `Maybe` only if its clerk cannot know whether it has taken effect";
    progress CLERKS_ANSWERED "clerks-are-answered", "section 8":
        "an operation returns soon if its clerk can reach a working service";
    safety SAME_CONFIGURATION "same-configuration", "the contract of the sharded store":
        "every replica computes the same configurations from the same log, and never changes one";
    safety SHARDS_BALANCED "shards-balanced", "the contract of the sharded store":
        "after a join or leave, the groups' numbers of shards differ by at most one, and as few shards as \
         possible have moved";
    safety CHANGES_REFUSED "refused-changes", "the contract of the sharded store":
        "the controller refuses a change that names an impossible group or shard, and creates no configuration for it";
    safety ONE_OWNER "one-owner-per-shard", "the contract of the sharded store":
        "only the group that owns a shard executes requests for it";
    safety SHARDS_WHOLE "shards-arrive-whole", "the contract of the sharded store":
        "a shard arrives at its next owner with the effects of all requests that were executed on it";
    safety GIVEN_AWAY_DELETED "given-away-deleted", "the contract of the sharded store":
        "a group deletes a shard once the shard's new owner has it";
    progress SHARDS_SERVED "shards-are-served", "the contract of the sharded store":
        "a shard that does not move stays available, and one that moves is available as soon as it has arrived";
    safety ONE_CONFIGURATION "one-configuration-per-number", "the contract of the sharded store":
        "configurations are published in the order of their numbers, and each number belongs to one configuration";
    progress CHANGES_FINISH "changes-finish", "the contract of the sharded store":
        "a change of the configuration finishes once its groups are running, and every controller that can \
         reach the store returns";
}}

/// Whether this is a safety rule, which says what must never happen. The other rules say what must happen in time.
pub fn is_of_safety(rule: &Rule) -> bool {
    rule.kind == Kind::Safety
}

/// Whether a result or a message breaks this rule, and not a wait that is too long.
pub fn is_of_results(rule: &Rule) -> bool {
    is_of_safety(rule) || rule == &UNCERTAIN_PUT
}

/// Whether a run can continue after this rule was broken, when it is scored by rule. This holds for the rules that the
/// harness checks in every run, unless clients could see the damage: a committed command that is lost or different.
pub fn is_tolerable(rule: &Rule) -> bool {
    let is_watched = RULES.contains(&rule) || [&ELECTION_TIMEOUT, &HEARTBEATS].contains(&rule);
    is_watched && ![&LEADER_COMPLETENESS, &STATE_MACHINE].contains(&rule)
}

/// The name of the rule whose step of the guide gives the advice for a failure: that of its finding, or else the broken
/// one. Almost any mistake can break a broad rule, such as [`NO_AGREEMENT`], so only a finding leads to its step.
pub fn to_teach<'a>(of_finding: Option<&'a str>, broken: Option<&'a str>) -> Option<&'a str> {
    let broad = [
        &NO_AGREEMENT,
        &LOG_MATCHING,
        &STATE_MACHINE,
        &RPC_BUDGET,
        &LINEARIZABLE,
        &CLERKS_ANSWERED,
        &SHARDS_SERVED,
    ];
    of_finding.or(broken.filter(|broken| broad.iter().all(|rule| rule.id != *broken)))
}

/// The rule with this name.
pub fn named(name: &str) -> Option<&'static Rule> {
    RULES.into_iter().chain(CHECKED).find(|rule| rule.id == name)
}

impl AsRef<str> for Rule {
    fn as_ref(&self) -> &str {
        self.id
    }
}

impl Rule {
    /// Creates the violation of this rule. `text` says how.
    pub fn broken(&'static self, text: String) -> Violation<&'static Rule> {
        Violation { rule: Some(self), ..Violation::new(text) }
    }
}

/// Formats the rule as failures name it.
impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "rule {}: {} ({})", self.id, self.says, self.paper)
    }
}

/// Outside of the run only the name of the rule is needed.
impl Serialize for Rule {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.id.serialize(to)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    use super::*;

    fn all() -> impl Iterator<Item = &'static Rule> {
        RULES.into_iter().chain(CHECKED)
    }

    #[test]
    fn each_rule_has_a_page_and_each_page_a_rule() {
        let pages = Path::new("../../docs/rules");
        let pages: BTreeSet<String> = fs::read_dir(pages)
            .unwrap()
            .map(|page| page.unwrap().file_name().into_string().unwrap())
            .collect();
        let rules: BTreeSet<String> = all().map(|rule| format!("{}.md", rule.id)).collect();
        assert_eq!(rules.len(), all().count(), "two rules share a name");
        assert_eq!(rules, pages);
    }

    #[test]
    fn a_page_begins_with_its_rule_and_names_the_place_in_the_paper() {
        for rule in all() {
            let page = format!("../../docs/rules/{}.md", rule.id);
            let page = fs::read_to_string(page).unwrap();
            assert!(page.starts_with(&format!("# {}\n", rule.id)), "{}", rule.id);
            assert!(page.contains(rule.paper), "{} does not name {}", rule.id, rule.paper);
            for part in ["\n## Usual causes\n", "\n## What to look at\n"] {
                assert!(page.contains(part), "{} lacks {part:?}", rule.id);
            }
        }
    }

    #[test]
    fn a_finding_chooses_the_advice_and_a_mere_symptom_gives_none() {
        let (symptom, commit) = (Some(NO_AGREEMENT.id), Some(COMMIT.id));
        assert_eq!([to_teach(None, commit), to_teach(commit, symptom)], [commit; 2]);
        assert_eq!([to_teach(None, symptom), to_teach(symptom, commit)], [None, symptom]);
    }
}
