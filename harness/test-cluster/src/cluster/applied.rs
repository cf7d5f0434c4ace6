//! The record of the commands that every server applied, and strict checks of the rules for applying.
//!
//! A server's life between two crashes is an *incarnation*. Within one, commands must arrive exactly once and in order,
//! beginning after the snapshot that the server started with or was given. A snapshot must never move the server back
//! (figure 2, "Rules for Servers", all 1; section 7). Across all servers and incarnations, an index has one command for
//! ever (figure 3, State Machine Safety).
//!
//! The rules are checked at each message. So one number, the last applied index, is enough to describe an incarnation,
//! and all servers share one list of commands. The record is plain data: it has no thread, lock or clock.
//!
//! Harm:
//!
//! - A command that is repeated, skipped or different leaves this replica's service in another state than the others.
//!   So does a snapshot whose data are damaged, or end at another index than it says.
//! - After an older snapshot, the service answers a read without writes that it has confirmed.
//! - If two calls of `start` get one place, both clients are answered, and only one command is executed.
//! - A server that delivers one snapshot without end applies nothing after it.

use labnode::{ApplyMsg, Start};
use litemap::LiteMap;

use super::ServiceSnapshot;
use crate::events::Command;
use crate::oracles::rules::{APPLIED_IN_ORDER, SNAPSHOT_BOUNDARY, START_AND_STATE, STATE_MACHINE};
use crate::rule::Judged;
use crate::text::{count, show};

/// The commands that the servers of a run applied. A method that finds a broken rule returns the violation.
#[derive(Debug)]
pub struct Applied {
    /// The command at index `i` is `agreed[i - 1]`.
    agreed: Vec<Agreed>,
    /// The last index that each server's living incarnation has applied; `None` while the server is crashed.
    last: Vec<Option<u64>>,
    /// How often each server has started, and the last index of the snapshot that was on its disk at the last start.
    begun: Vec<(u32, u64)>,
    /// The last index of the last snapshot that each server's living incarnation has delivered.
    covered: Vec<u64>,
    /// How often each server's living incarnation has delivered that snapshot again.
    repeated: Vec<u32>,
    /// The commands for which `start` returned each index, in the order in which they were recorded.
    given: LiteMap<u64, Vec<Given>>,
}

/// A command that a server accepted as leader. It is used only in messages.
#[derive(Debug)]
struct Given {
    command: Command,
    server: usize,
    term: u64,
}

/// A command that some server has applied. No server may ever apply another one at its index.
#[derive(Debug)]
struct Agreed {
    command: Vec<u8>,
    /// The server that applied it first.
    first: usize,
    /// Which servers ever applied it, in any incarnation, either as a command or as part of a snapshot.
    servers: Vec<bool>,
}

impl Applied {
    /// A record for `servers` servers that have not started yet.
    pub fn new(servers: usize) -> Applied {
        Applied {
            agreed: Vec::new(),
            last: vec![None; servers],
            begun: vec![(0, 0); servers],
            covered: vec![0; servers],
            repeated: vec![0; servers],
            given: LiteMap::new(),
        }
    }

    /// Begins a new incarnation of `server`. `snapshot` is the snapshot on its disk; without one it is empty.
    pub fn begin(&mut self, server: usize, snapshot: &[u8]) -> Judged {
        self.last[server] = Some(0);
        self.covered[server] = 0;
        if !snapshot.is_empty() {
            self.install(server, snapshot, None).map_err(|why| {
                why.after(&format!("server {server} restarted with an unusable snapshot on its disk: "))
            })?;
        }
        let (lives, _) = self.begun[server];
        self.begun[server] = (lives + 1, self.last[server].unwrap_or(0));
        Ok(())
    }

    /// Says with which snapshot a server has restarted, if it has applied nothing since.
    fn after_restart(&self, server: usize) -> String {
        let (lives, covered) = self.begun[server];
        if lives < 2 || self.last[server] != Some(covered) {
            return String::new();
        }
        let found = if covered == 0 {
            "without a snapshot".to_string()
        } else {
            format!("with a snapshot up to index {covered}")
        };
        format!(". It had restarted {found}.")
    }

    /// Ends the incarnation of `server`. Messages that it still applies are ignored.
    pub fn end(&mut self, server: usize) {
        self.last[server] = None;
    }

    /// Checks and records a message that `server` applied. Messages from a dead incarnation are ignored.
    pub fn apply(&mut self, server: usize, message: &ApplyMsg) -> Judged {
        match message {
            _ if self.last[server].is_none() => Ok(()),
            ApplyMsg::Command { index, command } => self.apply_command(server, *index, command),
            ApplyMsg::Snapshot { index, data, .. } => {
                self.install(server, data, Some(*index)).and_then(|()| self.cover(server, *index)).map_err(
                    |why| why.after(&format!("server {server} delivered a snapshot for index {index}, but ")),
                )
            }
        }
    }

    /// Reports a violation if `start` of this server returned an index that it had already given to another command in
    /// the same term. A leader appends each command to its log, and never removes one in its term (figure 3, Leader
    /// Append-Only).
    pub(crate) fn is_new_place(&self, server: usize, start: Start, command: &[u8]) -> Judged {
        let earlier =
            self.given.get(&start.index).and_then(|given| given.iter().find(|it| it.term == start.term));
        let Some(earlier) = earlier else { return Ok(()) };
        let who =
            if earlier.server == server { "it".to_owned() } else { format!("server {}", earlier.server) };
        START_AND_STATE
            .broken(format!(
                "server {server} returned index {} and term {} from `start` for {}, although {who} had returned the \
                 same for {}",
                start.index,
                start.term,
                show(command),
                earlier.command
            ))
            .server(server)
            .index(start.index)
            .term(start.term)
            .err()
    }

    /// Records that `server` answered `start` for a command. This is not checked, but helps to explain a failure.
    pub fn given(&mut self, server: usize, start: Start, command: &[u8]) {
        let given = Given { command: Command::of(command), server, term: start.term };
        self.given.entry(start.index).or_default().push(given);
    }

    fn apply_command(&mut self, server: usize, index: u64, command: &[u8]) -> Judged {
        let last = self.last[server].unwrap_or(0);
        let covered = self.covered[server];
        let why = if index == 0 {
            ", but the first index is 1".to_string()
        } else if index <= covered {
            format!(" after a snapshot that already covers it, up to index {covered}")
        } else if index <= last {
            let known = show(&self.agreed[index as usize - 1].command);
            format!(" again: it had already applied everything up to index {last} ({known} at index {index})")
        } else if index > last + 1 {
            let restarted = self.after_restart(server);
            // Before its first ApplyMsg, `last` is only where the incarnation begins.
            let has_applied = last > 0 && restarted.is_empty();
            let reason =
                if has_applied { format!("it last applied index {last}, so ") } else { String::new() };
            format!(" out of order: {reason}index {} must come next{restarted}", last + 1)
        } else {
            self.agree(server, index, command)
                .map_err(|why| why.after(&format!("server {server} applied ")))?;
            self.last[server] = Some(index);
            return Ok(());
        };
        APPLIED_IN_ORDER
            .broken(format!("server {server} applied {} at index {index}{why}", show(command)))
            .server(server)
            .index(index)
            .err()
    }

    /// Installs a snapshot for `server`: all commands in it count as applied. `announced` is the index that the message
    /// with the snapshot names.
    fn install(&mut self, server: usize, bytes: &[u8], announced: Option<u64>) -> Judged {
        let snapshot = ServiceSnapshot::decode(bytes).or_else(|why| {
            SNAPSHOT_BOUNDARY.broken(why + &self.after_restart(server)).server(server).err()
        })?;
        let index = snapshot.index();
        let last = self.last[server].unwrap_or(0);
        if announced.is_some_and(|announced| announced != index) {
            return SNAPSHOT_BOUNDARY
                .broken(format!("its data covers the log up to index {index}"))
                .server(server)
                .index(index)
                .err();
        }
        if index < last {
            return SNAPSHOT_BOUNDARY
                .broken(format!("it had already applied everything up to index {last}"))
                .server(server)
                .index(index)
                .err();
        }
        for (i, command) in (1..).zip(&snapshot.commands) {
            self.agree(server, i, command).map_err(|why| why.after("it holds "))?;
        }
        self.last[server] = Some(index);
        Ok(())
    }

    /// Notes the last index of a delivered snapshot. Reports a violation if the server delivers the same snapshot
    /// without end: such a run would otherwise use up its limit of real time.
    fn cover(&mut self, server: usize, index: u64) -> Judged {
        /// A server may deliver its snapshot for each copy that reaches it. A leader that sends one with each heartbeat
        /// needs minutes for this many.
        const REPEATED_MAX: u32 = 10_000;
        let is_same = std::mem::replace(&mut self.covered[server], index) == index;
        self.repeated[server] = if is_same { self.repeated[server] + 1 } else { 0 };
        if self.repeated[server] < REPEATED_MAX {
            return Ok(());
        }
        let why = format!("it had already delivered it {REPEATED_MAX} times");
        APPLIED_IN_ORDER.broken(why).server(server).index(index).err()
    }

    /// Notes that `server` has `command` at `index`. The index is at most one beyond the end of `agreed`.
    fn agree(&mut self, server: usize, index: u64, command: &[u8]) -> Judged {
        let at = index as usize - 1;
        if at == self.agreed.len() {
            let servers = vec![false; self.last.len()];
            self.agreed.push(Agreed { command: command.to_vec(), first: server, servers });
        }
        let agreed = &self.agreed[at];
        if agreed.command != command {
            return STATE_MACHINE
                .broken(format!(
                    "{} at index {index}, but server {} applied {} there{}",
                    show(command),
                    agreed.first,
                    show(&agreed.command),
                    // We do not know which of the two commands is wrong. The answers of `start` may show it.
                    self.given_at(index).map_or(String::new(), |given| format!(". {given}"))
                ))
                .servers([server, agreed.first])
                .index(index)
                .err();
        }
        self.agreed[at].servers[server] = true;
        Ok(())
    }

    /// The highest index that any server ever applied; 0 if there is none yet.
    pub fn highest(&self) -> u64 {
        self.agreed.len() as u64
    }

    /// The command at `index`, if any server ever applied one.
    pub fn command(&self, index: u64) -> Option<&[u8]> {
        self.agreed(index).map(|agreed| agreed.command.as_slice())
    }

    /// The first index at which any server ever applied `command`.
    pub fn index_of(&self, command: &[u8]) -> Option<u64> {
        (1..).zip(&self.agreed).find(|(_, agreed)| agreed.command == command).map(|(index, _)| index)
    }

    /// Describes in words for which commands `start` returned `index`, and by which server. Returns `None` if no such
    /// answer is recorded yet: an entry may be applied before the answer to its `start` is recorded.
    pub fn given_at(&self, index: u64) -> Option<String> {
        const SHOWN: usize = 3;
        let given = self.given.get(&index)?;
        let earlier = given.len().saturating_sub(SHOWN);
        let mut list: Vec<String> = given[earlier..]
            .iter()
            .map(|Given { command, server, term }| format!("for {command} by server {server} in term {term}"))
            .collect();
        if earlier > 0 {
            list.insert(0, count(earlier, "time") + " earlier");
        }
        Some(format!("`start` returned index {index}: {}", list.join(", ")))
    }

    /// Whether any server has accepted a command by `start` yet.
    pub fn given_anything(&self) -> bool {
        !self.given.is_empty()
    }

    /// The servers that ever applied `index`, whether or not they have crashed since.
    pub fn ever(&self, index: u64) -> Vec<usize> {
        let Some(agreed) = self.agreed(index) else { return Vec::new() };
        (0..self.last.len()).filter(|&server| agreed.servers[server]).collect()
    }

    /// The living servers whose present incarnation has applied `index`, either as a command or as part of a snapshot.
    pub fn living(&self, index: u64) -> Vec<usize> {
        let has = |server: &usize| index > 0 && self.last[*server].is_some_and(|last| last >= index);
        (0..self.last.len()).filter(has).collect()
    }

    /// The last index that the living incarnation of `server` has applied; `None` while it is crashed.
    pub fn last(&self, server: usize) -> Option<u64> {
        self.last[server]
    }

    /// The service's state after `index`. Some server must have applied `index`.
    pub fn snapshot(&self, index: u64) -> ServiceSnapshot {
        let commands = self.agreed[..index as usize].iter().map(|agreed| agreed.command.clone()).collect();
        ServiceSnapshot { commands }
    }

    fn agreed(&self, index: u64) -> Option<&Agreed> {
        index.checked_sub(1).and_then(|at| self.agreed.get(usize::try_from(at).ok()?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Records steps of three servers that start with empty disks. Returns the record, or the first violation with its
    /// rule. A step is one of
    ///
    /// - `1 applies 3 c`: server 1 applies `c` at index 3;
    /// - `1 installs 2/7 a b`: server 1 delivers a snapshot of `a` and `b`, and says that it ends at index 2 of term 7;
    /// - `1 crashes`, `1 starts a b`: server 1 crashes, or starts with a snapshot of `a` and `b` on its disk.
    ///
    /// A snapshot of `-` is damaged.
    fn record(steps: &str) -> Result<Applied, String> {
        let mut applied = Applied::new(3);
        (0..3).for_each(|server| applied.begin(server, b"").unwrap());
        for step in steps.split("; ") {
            let words: Vec<&str> = step.split(' ').collect();
            let server = words[0].parse().unwrap();
            let judged = match words[1..] {
                ["applies", index, command] => {
                    let (index, command) = (index.parse().unwrap(), command.into());
                    applied.apply(server, &ApplyMsg::Command { index, command })
                }
                ["installs", end, ref commands @ ..] => {
                    let (index, term) = end.split_once('/').unwrap();
                    let (index, term) = (index.parse().unwrap(), term.parse().unwrap());
                    applied.apply(server, &ApplyMsg::Snapshot { index, term, data: snapshot(commands) })
                }
                ["starts", ref commands @ ..] => applied.begin(server, &snapshot(commands)),
                ["crashes"] => {
                    applied.end(server);
                    Ok(())
                }
                _ => panic!("{step:?} is not a step"),
            };
            judged.map_err(|why| format!("{}\nrule {}", why.text, why.rule.unwrap().id))?;
        }
        Ok(applied)
    }

    fn snapshot(commands: &[&str]) -> Vec<u8> {
        match commands {
            [] => Vec::new(),
            ["-"] => b"rubbish".to_vec(),
            _ => ServiceSnapshot { commands: commands.iter().map(|&it| it.into()).collect() }.encode(),
        }
    }

    /// Server 0 applies `a`, `b` and `c`.
    const ABC: &str = "0 applies 1 a; 0 applies 2 b; 0 applies 3 c";

    fn after_abc(steps: &str) -> Applied {
        record(&format!("{ABC}; {steps}")).unwrap()
    }

    #[test]
    fn messages_that_break_a_rule_are_errors() {
        for (steps, parts) in [
            (
                "0 applies 3 c",
                &["server 0 applied `c` at index 3 again", "up to index 3", "applied-in-order"][..],
            ),
            // The command itself is right, so the repetition alone is wrong.
            ("0 applies 1 a", &["server 0 applied `a` at index 1 again"]),
            ("0 applies 5 e", &["applied `e` at index 5 out of order", "index 3, so index 4 must come next"]),
            ("1 applies 2 b", &["out of order: index 1 must come next"]),
            ("1 applies 0 a", &["the first index is 1"]),
            (
                "1 applies 1 a; 1 applies 2 x",
                &["server 1 applied `x` at index 2, but server 0 applied `b` there", "state-machine-safety"],
            ),
            // The commands must be the same in all lives.
            ("0 crashes; 0 starts; 0 applies 1 x", &["server 0 applied `a` there"]),
            ("0 installs 2/1 a b", &["snapshot for index 2", "everything up to index 3"]),
            ("1 installs 2/1 a b; 1 applies 2 b", &["a snapshot that already covers it, up to index 2"]),
            ("1 installs 2/1 a b; 1 applies 4 d", &["index 2, so index 3 must come next"]),
            ("1 installs 3/1 a b", &["snapshot for index 3", "covers the log up to index 2"]),
            ("1 installs 2/1 a x", &["it holds `x` at index 2, but server 0 applied `b`"]),
            ("1 installs 2/1", &["server 1 delivered a snapshot for index 2, but it is empty"]),
            ("1 installs 2/1 -", &["server 1 delivered a snapshot for index 2, but it is not a snapshot"]),
            ("0 crashes; 0 starts a b; 0 applies 1 a", &["at index 1 again"]),
            ("0 crashes; 0 starts -", &["server 0 restarted", "not a snapshot that the service made"]),
            // Regression test: after a crash between two saves, the report only said what was applied.
            (
                "0 crashes; 0 starts; 0 applies 3 c",
                &["at index 3 out of order: index 1 must come next", "restarted without a snapshot"],
            ),
            ("0 crashes; 0 starts; 0 installs 3/1", &["is empty. It had restarted"]),
        ] {
            let violation = record(&format!("{ABC}; {steps}")).expect_err(steps);
            for part in parts {
                assert!(violation.contains(part), "{part:?} is missing in: {violation}");
            }
        }
        let in_first_life = record("0 applies 2 x").unwrap_err();
        assert!(!in_first_life.contains("between saving the log"), "{in_first_life}");
    }

    #[test]
    fn commands_in_order_are_counted() {
        let applied = after_abc("2 applies 1 a");
        assert_eq!((applied.highest(), applied.command(3), applied.command(4)), (3, Some(&b"c"[..]), None));
        assert_eq!(
            [applied.living(1), applied.living(2), applied.ever(1)],
            [vec![0, 2], vec![0], vec![0, 2]]
        );
        for nowhere in [0, u64::MAX] {
            assert_eq!([applied.ever(nowhere), applied.living(nowhere)], [[0; 0]; 2]);
        }
        assert_eq!((applied.index_of(b"b"), applied.index_of(b"x")), (Some(2), None));
    }

    /// Regression test: a server that did this kept each test of lab 2D busy for its whole minute.
    #[test]
    fn a_snapshot_may_be_delivered_again_but_not_without_end() {
        let times = |times: usize| record(&format!("{ABC}{}", "; 1 installs 3/1 a b c".repeat(times)));
        assert!(times(1000).is_ok());
        assert!(times(10_001).expect_err("it never ends").contains("already delivered it 10000 times"));
    }

    #[test]
    fn a_restarted_server_counts_again_only_when_it_has_applied_again() {
        // The last message of a dead server is ignored.
        let applied = after_abc("0 crashes; 0 applies 9 wrong");
        assert_eq!((applied.living(1), applied.ever(1), applied.last(0)), (vec![], vec![0], None));
        let applied = after_abc("0 crashes; 0 starts");
        assert_eq!((applied.living(1), applied.last(0)), (vec![], Some(0)));
        let applied = after_abc("0 crashes; 0 starts; 0 applies 1 a");
        assert_eq!((applied.living(1), applied.living(2)), (vec![0], vec![]));
    }

    #[test]
    fn a_snapshot_stands_for_its_commands() {
        let applied = after_abc("1 installs 2/1 a b; 1 installs 2/1 a b; 1 applies 3 c; 2 installs 2/1 a b");
        assert_eq!((applied.living(2), applied.living(3)), (vec![0, 1, 2], vec![0, 1]));
        assert_eq!(applied.snapshot(2).encode(), snapshot(&["a", "b"]));
        let applied = after_abc("0 crashes; 0 starts a b");
        assert_eq!((applied.living(2), applied.last(0)), (vec![0], Some(2)));
        after_abc("0 crashes; 0 starts a b; 0 applies 3 c");
    }

    #[test]
    fn an_error_lists_the_commands_given_at_that_index() {
        let mut applied = record("2 applies 1 x").unwrap();
        assert!(!applied.given_anything() && applied.given_at(1).is_none());
        applied.given(0, Start { index: 1, term: 1 }, b"a");
        assert!(applied.given_anything() && applied.given_at(2).is_none());
        let violation =
            applied.apply(0, &ApplyMsg::Command { index: 1, command: b"a".to_vec() }).unwrap_err();
        let said = "server 2 applied `x` there. `start` returned index 1: for `a` by server 0 in term 1";
        assert!(violation.text.ends_with(said), "{}", violation.text);
        (2..=4).for_each(|term| applied.given(1, Start { index: 1, term }, b"a"));
        let given = "`start` returned index 1: 1 time earlier, for `a` by server 1 in term 2, for `a` by server 1 in term 3, for \
                     `a` by server 1 in term 4";
        assert_eq!(applied.given_at(1).as_deref(), Some(given));
    }

    #[test]
    fn two_commands_at_one_place_of_one_term_are_an_error() {
        let mut applied = Applied::new(3);
        let start = Start { index: 4, term: 2 };
        applied.given(1, start, b"same");
        let violation = applied.is_new_place(1, start, b"same").unwrap_err();
        let said =
            "server 1 returned index 4 and term 2 from `start` for `same`, although it had returned the same";
        assert!(violation.text.starts_with(said), "{}", violation.text);
        let of_other = applied.is_new_place(2, start, b"x").unwrap_err();
        assert!(of_other.text.ends_with("server 1 had returned the same for `same`"), "{}", of_other.text);
        applied.is_new_place(1, Start { index: 5, term: 2 }, b"same").unwrap();
        applied.is_new_place(0, Start { index: 4, term: 3 }, b"same").unwrap();
    }
}
