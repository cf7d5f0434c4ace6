//! Oracles: they watch the events of every run, and report a violation as soon as the events show that a rule of Raft
//! was broken, whatever the test itself checks.
//!
//! Oracles read what every solution shows: the messages of figures 2 and 13, the applied entries, and what servers say
//! about themselves. They must have no false positives, however a solution is built. They rely on these facts:
//!
//! - *A request describes its sender at some time before it arrives*, in the sender's present life. A solution may
//!   build a message and send it much later, or send it again after its state has changed. So oracles conclude nothing
//!   from the order in which requests are sent. They use only facts that stay true for ever.
//! - *A reply describes its sender at some time between the start of the handler and the sending of the reply.*
//!   Handlers run side by side, and their replies may leave in a different order from the one in which they took the
//!   lock.
//! - *A server must remember its replies* across crashes if other servers may rely on them: votes and acknowledgements
//!   (figure 2, "updated on stable storage before responding to RPCs"). It need not yet have saved the state
//!   that its own requests show.
//! - *Custom messages, which the paper does not define, are opaque.* An oracle allows for what such a message can have
//!   carried (`custom_messages`, `commit_rule`), and says so whenever that decides its verdict (`warnings`).
//! - *The given messages mean what the paper says*, whatever fields a student adds. The exception is a pre-vote.
//!   `events/extra.rs` recognises it, and lists what added fields can carry.
//! - *A message between two servers is not delivered if its sender crashed*, except a reply that was already on its
//!   way.
//! - *Majorities are counted in the configuration in the server's log* ([`Configurations`]). Only lab 2E changes it.
//! - *Each Raft group has its own oracles* (`per_group`). They see no message between two groups.
//!
//! **Harm fails, a habit warns.** Under "Harm", each oracle names a schedule in which its conditions lose safety or
//! progress. A departure from the paper that has no such schedule is a `Habit`, and gets a warning.
//!
//! **A violation is made from its witness**: the actions that the oracle has compared (`observed`, `witness`).
//!
//! To add an oracle, add a line to the table `Oracles` below, and its rule to `harness/suite-protocol/src/rules.rs`.
//! It sees an AppendEntries when it arrives, in `seen.arrival`, and not when it is sent.

mod acknowledged_entries;
mod append_only;
mod by_index;
mod commit_rule;
mod consistency_check;
mod custom_messages;
mod disabled_rules;
mod election_majority;
pub mod evidence;
mod habit;
mod leader_completeness;
mod log_matching;
mod observed;
mod one_change;
mod one_leader;
mod one_vote;
mod per_group;
pub mod rules;
mod snapshot_bounds;
mod stale_term;
mod state_machine;
mod terms;
pub(crate) mod timing;
mod tolerance;
mod warnings;
mod witness;

use std::ops::Range;

use acknowledged_entries::AcknowledgedEntries;
use custom_messages::CustomMessages;
pub use disabled_rules::{DisabledRules, VARIABLE};
use habit::Habit;
use observed::Observed;
use per_group::PerGroup;
pub use rules::RULES;
pub(crate) use tolerance::{Tolerance, is_scored_by_rule};
pub(crate) use warnings::{Warned, Warnings};
use witness::Witness;

use crate::events::{Configurations, Content, Event, EventView, Groups, Life, Watcher};
pub(crate) use crate::rule::{Judged, Rule};

/// The watcher for a cluster with these groups, or `None` if every rule is off.
pub(crate) fn watcher(
    groups: &Groups,
    uneven: timing::Uneven,
    warnings: Warnings,
    tolerance: Tolerance,
) -> Option<Watcher> {
    if tolerance.is_total() {
        return None;
    }
    let mut oracles =
        PerGroup::new(groups, |members| Oracles::new(members, tolerance.clone(), warnings.clone()));
    // Timing is judged only in virtual time, because real time depends on the machine.
    let mut timing = labsim::is_simulated().then(|| {
        PerGroup::new(groups, |members| timing::Timing::new(members, uneven.clone(), warnings.clone()))
    });
    Some(Box::new(move |event| {
        oracles.show(event, Oracles::see)?;
        timing.as_mut().map_or(Ok(()), |timing| tolerance.pass(timing.show(event, timing::Timing::see)))
    }))
}

/// Makes `Oracles` from a table. Each line has the oracle's field, type and initial state (if it keeps any), and the
/// call that shows it an event.
macro_rules! oracles {
    (
        $members:ident, $servers:ident, $all:ident, $seen:ident:
        $($($name:ident: $oracle:ty = $new:expr)? => $see:expr;)*
    ) => {
        /// All oracles that watch one group.
        pub(crate) struct Oracles {
            $($($name: $oracle,)?)*
            configurations: Configurations,
            custom: CustomMessages,
            /// For each server, the last term in which its events showed it as leader.
            leading: Vec<Option<u64>>,
            tolerance: Tolerance,
        }

        impl Oracles {
            /// Creates the oracles for the group with these servers.
            pub(crate) fn new($members: Range<usize>, tolerance: Tolerance, warnings: Warnings) -> Oracles {
                // The length of a table that is indexed by server.
                let $servers = $members.end;
                assert!($servers <= 64, "the oracles watch clusters of at most 64 servers");
                let configurations = Configurations::new($members);
                let custom = CustomMessages::new($servers, warnings);
                Oracles { $($($name: $new,)?)* configurations, custom, leading: vec![None; $servers], tolerance }
            }

            /// Shows the event to each oracle, in the order of the table.
            fn ask(&mut self, $seen: &EventView<'_>) -> Judged {
                let $all = self;
                $($all.tolerance.pass($see)?;)*
                Ok(())
            }
        }
    };
}

// Causes come before consequences: a second vote before a second leader.
oracles! { members, servers, all, seen:
    => stale_term::see(seen, &all.terms);
    one_vote: one_vote::OneVote = Default::default() => all.one_vote.see(seen, &all.custom.warnings);
    terms: terms::Terms = terms::Terms::new(servers) => all.terms.see(seen, &all.custom.warnings);
    election_majority: election_majority::ElectionMajority = Default::default()
        => all.election_majority.see(seen, &all.configurations, &all.custom);
    one_leader: one_leader::OneLeader = Default::default() => all.one_leader.see(seen);
    acknowledged: AcknowledgedEntries = AcknowledgedEntries::new(servers)
        => all.acknowledged.see(seen, &all.custom);
    consistency_check: consistency_check::ConsistencyCheck = consistency_check::ConsistencyCheck::new(servers)
        => all.consistency_check.see(seen, &all.log_matching, &all.custom);
    log_matching: log_matching::LogMatching = Default::default() => all.log_matching.see(seen);
    append_only: append_only::AppendOnly = Default::default() => all.append_only.see(seen);
    commit_rule: commit_rule::CommitRule = commit_rule::CommitRule::new(servers)
        => all.commit_rule.see(seen, &all.configurations, &all.custom);
    => one_change::see(seen, &all.configurations, &all.commit_rule, &all.custom);
    leader_completeness: leader_completeness::LeaderCompleteness = Default::default()
        => all.leader_completeness.see(seen, &all.log_matching, &all.append_only);
    => state_machine::see(seen, &all.log_matching, &all.leader_completeness, &all.custom.warnings);
    snapshot_bounds: snapshot_bounds::SnapshotBounds = snapshot_bounds::SnapshotBounds::new(servers)
        => all.snapshot_bounds.see(seen, &all.custom);
}

impl Oracles {
    /// Shows the next event to the oracles.
    pub(crate) fn see(&mut self, event: &Event) -> Judged {
        let mut seen = event.seen();
        if !seen.is_evidence() {
            return Ok(());
        }
        self.configurations.see(event);
        if let (Some((_, _, Content::AppendEntries(_))), None) = (seen.sent, &seen.answer) {
            // An AppendEntries that has not arrived yet matters only to the commit rule. This shortcut pays, because
            // there are many of them.
            return self.tolerance.pass(self.commit_rule.see(&seen, &self.configurations, &self.custom));
        }
        self.custom.see(&seen);
        // Show the oracles only the first of many events by which a server leads the same term.
        seen.leads = seen.leads.filter(|&leads| self.is_news(leads));
        self.ask(&seen)
    }

    /// Whether this is the first sign that the server leads this term, since it was last seen to lead another.
    fn is_news(&mut self, (life, term): (Life, u64)) -> bool {
        let last = &mut self.leading[life.server];
        *last != Some(term) && {
            *last = Some(term);
            true
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;

    use super::*;
    use crate::rule::{self, Violation};
    use crate::script::{self, Script};

    /// The first violation in a history, with its rule's name, or else the warnings and the relaxed rules.
    /// `? oracles 3 5` asks about groups of these sizes, and `? witness` also for the suspects and the marked events.
    fn violation(script: &Script, question: &str) -> String {
        let sizes: Vec<usize> = question.split(' ').filter_map(|word| word.parse().ok()).collect();
        let groups = if sizes.is_empty() {
            Groups::single(script.recorder.servers())
        } else {
            Groups::of_sizes(&sizes)
        };
        let (relaxes, relaxed) = std::sync::mpsc::channel();
        let warnings = Warnings::new(move |warned| {
            let line = match warned {
                Warned::Relaxed(rule, why) => format!("relaxed {}: {why}\n", rule.id),
                Warned::Habit(warning) => format!("warning: {}\n", warning.split("; usual").next().unwrap()),
            };
            relaxes.send(line).unwrap();
        });
        let mut oracles =
            PerGroup::new(&groups, |members| Oracles::new(members, Tolerance::default(), warnings.clone()));
        let violation = script.events.iter().find_map(|event| oracles.show(event, Oracles::see).err());
        let said = violation.as_ref().map(|violation| rule::in_words(violation));
        is_seen_again(script, &groups, said);
        violation.map_or(String::from_iter(BTreeSet::from_iter(relaxed.try_iter())), |violation| {
            let Violation { rule, text, servers, evidence, .. } = *violation;
            let events = Vec::from_iter(evidence.iter().map(|&number| &script.events[number as usize]));
            names_an_action_of_its_first_suspect(&text, servers[0], &events);
            let mut said = format!("{}: {text}", rule.expect("an oracle's rule").id);
            if question == "witness" {
                said += &format!("\nsuspects: {servers:?}");
                said.extend(events.iter().map(|event| format!("\n* {}", event.what)));
            }
            said
        })
    }

    /// Checks that the headline begins with the first suspect, and with an action whose own event is marked. For a
    /// message, that is its departure.
    fn names_an_action_of_its_first_suspect(text: &str, suspect: usize, marked: &[&Event]) {
        let mut actions = marked.iter().filter_map(|event| Observed::of(event.number, &event.what));
        let is_named = actions.any(|action| {
            let forms = [action.to_string(), action.for_its_term().to_string(), "voted twice".to_owned()];
            let begins = |form: &String| text.starts_with(&format!("server {suspect} {form}"));
            action.by.server == suspect && action.acted == action.event && forms.iter().any(begins)
        });
        assert!(is_named, "{text}");
    }

    #[test]
    fn a_headline_about_an_unmarked_action_is_detected() {
        let script = Script::of("servers 2\n0>1 append 2 after 0/0");
        let [.., sent, delivered] = &script.events[..] else { unreachable!() };
        let is_accepted = |text, suspect, event| {
            let check = || names_an_action_of_its_first_suspect(text, suspect, &[event]);
            std::panic::catch_unwind(std::panic::AssertUnwindSafe(check)).is_ok()
        };
        let text = "server 0 sent AppendEntries with term 2 to server 1";
        assert!(is_accepted(text, 0, sent));
        assert!(!is_accepted(text, 0, delivered) && !is_accepted(text, 1, sent));
        assert!(!is_accepted("server 0 leads term 2", 0, sent));
    }

    /// Checks that a review of the history's evidence reaches the same verdict.
    fn is_seen_again(script: &Script, groups: &Groups, said: Option<String>) {
        let whole = evidence::encode(groups, &script.events, &[], b"");
        assert_eq!(evidence::review(&whole, None).err(), said);
        // Corrupt evidence must not make its reader panic.
        for at in (0..whole.len()).step_by(7) {
            let mut changed = whole.clone();
            changed[at] ^= 0xff;
            evidence::read(&changed);
        }
    }

    #[test]
    fn oracles_detect_wrong_histories_and_accept_right_ones() {
        let files = fs::read_dir("tests/histories/oracles").expect("the histories are there");
        for file in files {
            let name = file.expect("it can be read").file_name();
            script::check(&format!("oracles/{}", name.to_string_lossy()), violation);
        }
    }
}
