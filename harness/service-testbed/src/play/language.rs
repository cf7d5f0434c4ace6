//! Parses the scenario of a service. `harness/raft-testbed/scenarios.md` describes its statements.

use std::collections::BTreeSet;

use suite_protocol::play::{Beginning, lab_of, words};
use test_runner::scenario::{SEED, duration};

use super::lab::{CONTROLLER, Lab, Store};
use super::moves::{
    Action, Filter, Group, Messages, Move, Operation, Role, Scenario, Snapshots, Submission, Trouble,
    TroubleKind, Verb, Word,
};

/// The longest key or value, in characters. The event log cuts longer ones.
const WORD_MAX: usize = 32;
/// These words begin the further parts of a statement.
const KEYWORDS: [&str; 3] = ["at", "and", "then"];

/// A scenario as it is written.
#[derive(Debug)]
pub(crate) struct Script {
    pub(crate) scenario: Scenario,
    /// The number of each move's line.
    pub(crate) lines: Vec<usize>,
    pub(crate) is_counterexample: bool,
    /// In an exercise: the number of the line `goal`, and the task below it.
    pub(crate) goal: Option<(usize, String)>,
}

impl Script {
    /// Parses a scenario for one of these labs. The error names the file, the line and what was expected there.
    pub(crate) fn parse(file: &str, text: &str, labs: &[Lab]) -> Result<Script, String> {
        let is_counterexample = Beginning::of(file, text)?.is_counterexample;
        let lab = labs.iter().find(|lab| Some(lab.name) == lab_of(text).as_deref()).ok_or_else(|| {
            let lines = Vec::from_iter(labs.iter().map(|lab| format!("`lab {}`", lab.name)));
            format!("{file}:1: expected a line {} in a scenario of this crate", lines.join(" or "))
        })?;
        let scenario = Scenario { lab: *lab, snapshots: Snapshots::Never, seed: SEED, moves: Vec::new() };
        let mut script = Script { scenario, lines: Vec::new(), is_counterexample, goal: None };
        let mut lines = (1..).zip(text.lines()).peekable();
        while let Some((number, line)) = lines.next() {
            script.read(number, line).map_err(|why| format!("{file}:{number}: {why}"))?;
            if let Some((_, task)) = script.goal.as_mut().filter(|(line, _)| *line == number) {
                let indented =
                    std::iter::from_fn(|| lines.next_if(|(_, line)| line.starts_with([' ', '\t'])));
                *task = Vec::from_iter(indented.map(|(_, line)| line.trim())).join(" ");
            }
        }
        Ok(script)
    }

    fn read(&mut self, number: usize, line: &str) -> Result<(), String> {
        let Some(words) = words(line.trim_start()) else { return Ok(()) };
        let Scenario { lab, snapshots, moves, .. } = &mut self.scenario;
        match Vec::from_iter(words.iter().map(String::as_str))[..] {
            [word @ ("lab" | "snapshots" | "seed" | "story" | "counterexample" | "goal"), ..]
                if !moves.is_empty() =>
            {
                return Err(format!("expected `{word}` before the first move"));
            }
            ["lab", name] if name.eq_ignore_ascii_case(lab.name) => {}
            // These lines choose the run, so they are read before it. That reader skips indented lines.
            [word @ ("seed" | "story" | "counterexample"), ..] if line.starts_with(char::is_whitespace) => {
                return Err(format!("expected `{word}` at the start of its line"));
            }
            ["seed", _] | ["story" | "counterexample"] => {}
            ["goal", "append-twice"] if lab.store == Store::Appends => {
                self.goal = Some((number, String::new()))
            }
            ["goal", ..] => return Err("expected `goal append-twice`, in a lab with appends".to_owned()),
            ["snapshots", ..] if !lab.has_snapshots => {
                return Err(format!("lab {} has no snapshots", lab.name));
            }
            ["snapshots"] => *snapshots = Snapshots::AtLimit,
            ["snapshots", "always"] => *snapshots = Snapshots::Always,
            ["snapshot", ..] if *snapshots != Snapshots::AtLimit => {
                return Err("expected a line `snapshots`, without `always`, before `snapshot`".to_owned());
            }
            ref words => {
                moves.push(Parser { lab }.statement(words)?);
                self.lines.push(number);
            }
        }
        Ok(())
    }
}

struct Parser<'a> {
    lab: &'a Lab,
}

impl Parser<'_> {
    fn statement(&self, words: &[&str]) -> Result<Move, String> {
        let (words, time) = split_at_word(words, "then");
        let then = time.map(|time| duration(&time.concat())).transpose()?;
        Ok(Move { action: self.action(words)?, then })
    }

    fn action(&self, words: &[&str]) -> Result<Action, String> {
        let anyone = [self.lab.clerks(), self.lab.administrators()].concat();
        Ok(match *words {
            [
                "get" | "put" | "append" | "submit" | "join-group" | "leave-group" | "move-shard" | "query",
                ..,
            ] => {
                let (words, trouble) = split_at_word(words, "and");
                let (client, operation) = self.operation(words)?;
                let trouble = trouble.map(parse_trouble).transpose()?;
                if let Some(why) =
                    trouble.and_then(|trouble| trouble.kind.why_impossible(&operation, self.lab))
                {
                    return Err(format!("the network of lab {} {why}", self.lab.name));
                }
                Action::Begin { client, operation, trouble }
            }
            ["cut" | "join" | "crash" | "restart" | "elect" | "snapshot", ..] if !self.lab.is_replicated => {
                return Err(format!("lab {} has one server, which never fails", self.lab.name));
            }
            ["cut", who, ref of @ ..] if who != "all" => Action::Cut(role(who)?, self.group_after(of)?),
            ["join", "all"] => Action::JoinAll,
            ["restart", "down"] => Action::RestartDown,
            ["crash", who, ref of @ ..] => Action::Crash(role(who)?, self.group_after(of)?),
            ["restart", who, ref of @ ..] => Action::Restart(role(who)?, self.group_after(of)?),
            ["elect", "follower", ref of @ ..] => Action::Elect(self.group_after(of)?),
            ["snapshot", "of", "controller"] => return Err("the controller makes no snapshots".to_owned()),
            ["snapshot", ref of @ ..] => Action::Snapshot(self.group_after(of)?),
            ["drop" | "hold" | "copy", ..] => Action::Filter(self.filter(words)?),
            ["calm"] => Action::Calm(None),
            ["calm", client] => Action::Calm(Some(letter(client, &anyone)?)),
            ["release"] => Action::Release,
            ["retire", client] => Action::Retire(letter(client, &anyone)?),
            ["sleep", ref time @ ..] => Action::Sleep(duration(&time.concat())?),
            _ => return Err(unknown(words)),
        })
    }

    fn operation(&self, words: &[&str]) -> Result<(char, Operation), String> {
        let (lab, verb) = (self.lab, words[0]);
        let (clients, is_known) = match verb {
            "get" | "put" => (lab.clerks(), lab.store.has_keys()),
            "append" => (lab.clerks(), lab.store == Store::Appends),
            "submit" => (lab.clerks(), lab.store == Store::Submissions),
            _ => (lab.administrators(), lab.sharding.is_some()),
        };
        if !is_known {
            return Err(format!("lab {} has no `{verb}`", lab.name));
        }
        let (words, version) = split_at_word(words, "at");
        let version = match version {
            None => None,
            Some([number]) if verb == "put" && lab.store == Store::Versions => {
                let version =
                    number.parse::<u32>().map_err(|_| format!("expected a version, found `{number}`"))?;
                Some(version.into())
            }
            Some(_) => return Err("expected `at N` only after a put that names a version".to_owned()),
        };
        let operation = match *words {
            ["get", _, key] => Operation::Get { key: text(key)? },
            ["put", _, key] => Operation::Put { key: text(key)?, value: String::new(), version },
            ["put", _, key, value] => Operation::Put { key: text(key)?, value: text(value)?, version },
            ["append", _, key, value] => Operation::Append { key: text(key)?, value: text(value)? },
            ["join-group", _, _, ..] => Operation::Join(self.groups(&words[2..])?),
            ["leave-group", _, _, ..] => Operation::Leave(self.groups(&words[2..])?),
            ["move-shard", _, shard, id] => {
                Operation::MoveShard { shard: self.shard(shard)?, group: self.group(id)? }
            }
            ["query", _] => Operation::Query,
            ["submit", _] => Operation::Submit(Submission::default()),
            _ => return Err(format!("expected a line such as `{}`", self.example(verb, &clients[..1]))),
        };
        Ok((letter(words[1], clients)?, operation))
    }

    fn example(&self, verb: &str, client: &str) -> String {
        let group = self.lab.sharding.map_or(0, |sharding| sharding.groups[1]);
        match verb {
            "get" => format!("get {client} k"),
            "put" | "append" => format!("{verb} {client} k x"),
            "move-shard" => format!("move-shard {client} 3 {group}"),
            "query" | "submit" => format!("{verb} {client}"),
            _ => format!("{verb} {client} {group}"),
        }
    }

    fn filter(&self, words: &[&str]) -> Result<Filter, String> {
        if !self.lab.groups_hand_over() {
            return Err(format!(
                "lab {} has no calls between groups. A trouble belongs to an operation, as in `and drop reply`",
                self.lab.name
            ));
        }
        let (verb, messages) = (Verb::named(words[0]), words.get(1).and_then(|word| Messages::named(word)));
        let known = verb
            .zip(messages)
            .filter(|(verb, messages)| *messages != Messages::Queries || *verb == Verb::Drop);
        let (verb, messages) = known.ok_or_else(|| unknown(words))?;
        let caller = match words[2..] {
            [] => None,
            ["of", id] => Some(self.group(id)?),
            _ => return Err(unknown(words)),
        };
        Ok(Filter { verb, messages, caller })
    }

    /// The group at the end of a fault.
    fn group_after(&self, words: &[&str]) -> Result<Group, String> {
        match (words, self.lab.groups().first()) {
            ([], None) => Ok(None),
            (_, None) => {
                Err(format!("expected no `{}`: lab {} has one group", words.join(" "), self.lab.name))
            }
            (["of", "controller"], _) if self.lab.groups_hand_over() => Ok(Some(CONTROLLER)),
            (["of", id], _) => self.group(id).map(Some),
            (_, Some(first)) => Err(format!("expected a group at the end, such as `of {first}`")),
        }
    }

    fn groups(&self, words: &[&str]) -> Result<Vec<u64>, String> {
        let ids: Vec<u64> = words.iter().map(|word| self.group(word)).collect::<Result<_, _>>()?;
        if ids.len() > 1 && self.lab.has_controllers() {
            return Err(format!(
                "expected one group, because a change of lab {} has only one",
                self.lab.name
            ));
        }
        match BTreeSet::from_iter(&ids).len() == ids.len() {
            true => Ok(ids),
            false => Err("expected each group only once".to_owned()),
        }
    }

    fn group(&self, word: &str) -> Result<u64, String> {
        let ids = self.lab.sharding.map_or(&[][..], |sharding| sharding.groups);
        let found = ids.iter().copied().find(|id| word.parse() == Ok(*id));
        found.ok_or_else(|| {
            format!("expected a group from {} to {}, found `{word}`", ids[0], ids[ids.len() - 1])
        })
    }

    fn shard(&self, word: &str) -> Result<String, String> {
        let shards = self.lab.sharding.map_or(0, |sharding| sharding.shards);
        match word.parse::<usize>() {
            Ok(number) if number < shards => Ok(number.to_string()),
            Err(_) if self.lab.store != Store::None => text(word),
            _ => Err(format!("expected a shard from 0 to {}, found `{word}`", shards - 1)),
        }
    }
}

/// The words before a keyword, and those after it if it is there.
fn split_at_word<'a>(words: &'a [&'a str], keyword: &str) -> (&'a [&'a str], Option<&'a [&'a str]>) {
    match words.iter().skip(1).position(|word| *word == keyword) {
        Some(before) => (&words[..=before], Some(&words[before + 2..])),
        None => (words, None),
    }
}

fn parse_trouble(words: &[&str]) -> Result<Trouble, String> {
    let (words, nth) = split_at_word(words, "nth");
    let kind = TroubleKind::named(&words.join(" ")).ok_or_else(|| {
        let all = Vec::from_iter(TroubleKind::ALL.iter().map(|(_, word)| *word));
        format!("expected one of these after `and`: {}", all.join(", "))
    })?;
    let nth = match nth {
        None => 1,
        Some(_) if words[0] == "reach" => return Err("expected no `nth` after `reach`".to_owned()),
        Some(number) => number
            .join(" ")
            .parse()
            .ok()
            .filter(|nth| *nth > 0)
            .ok_or("expected a number from 1 after `nth`")?,
    };
    Ok(Trouble { kind, nth })
}

fn role(word: &str) -> Result<Role, String> {
    let server = word.strip_prefix(['S', 's']).and_then(|number| number.parse().ok());
    match word {
        "leader" => Ok(Role::Leader),
        "follower" => Ok(Role::Follower),
        "all" => Ok(Role::All),
        _ => server.map(Role::Server).ok_or_else(|| {
            format!("expected `leader`, `follower`, `all` or a server such as `S1`, found `{word}`")
        }),
    }
}

/// One of these letters, in either case.
fn letter(word: &str, letters: &str) -> Result<char, String> {
    let found = letters.chars().find(|letter| word.eq_ignore_ascii_case(&letter.to_string()));
    found.ok_or_else(|| {
        let mut all = Vec::from_iter(letters.chars().map(String::from));
        all.sort();
        format!("expected one of the letters {}, found `{word}`", all.join(" "))
    })
}

/// A key or a value.
fn text(word: &str) -> Result<String, String> {
    let is_plain = word.starts_with(|sign: char| sign.is_ascii_lowercase())
        && word.chars().all(|sign| sign.is_ascii_lowercase() || sign.is_ascii_digit());
    match is_plain && word.len() <= WORD_MAX && !KEYWORDS.contains(&word) {
        true => Ok(word.to_owned()),
        false => Err(format!(
            "expected a key or a value: a letter in lower case, and up to {} more letters or digits. Found `{word}`",
            WORD_MAX - 1
        )),
    }
}

fn unknown(words: &[&str]) -> String {
    format!(
        "expected a move of a service, found `{}`: harness/raft-testbed/scenarios.md lists them",
        words.join(" ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::play::test_labs::{LAB_3A, LAB_4A, LAB_4B, LAB_5C, LAB_KV2, LAB_RSM4};

    fn parse(text: &str) -> Result<Script, String> {
        Script::parse("x.txt", text, &[LAB_3A, LAB_4A, LAB_4B, LAB_5C, LAB_KV2, LAB_RSM4])
    }

    #[test]
    fn a_file_from_another_editor_has_the_same_moves() {
        let clean = "lab 4B\nsnapshots\nappend A k x and drop reply then 3ms\ncut leader of 100\n";
        let saved = "\u{feff}Lab 4b \r\nsnapshots\r\n\r\n  APPEND\ta k x and drop reply then 3 ms # twice\r\n\
                     cut leader of 100";
        assert_eq!(parse(saved).unwrap().scenario.text(""), clean);
        assert_eq!(parse(saved).unwrap().lines, [4, 5]);
    }

    #[test]
    fn a_fault_can_name_its_server() {
        let text = "lab 4B\ncut S3 of 100\ncrash S4 of 100\nrestart S0 of controller\n";
        assert_eq!(parse(text).unwrap().scenario.text(""), text);
    }

    #[test]
    fn the_indented_text_below_a_goal_is_its_task() {
        let script = parse("lab 3A\ngoal append-twice\n    Do it\n    twice.\nget A k\n  get B k").unwrap();
        assert_eq!((script.goal, script.lines), (Some((2, "Do it twice.".to_owned())), vec![5, 6]));
    }

    #[test]
    fn errors_name_the_line_and_what_was_expected() {
        for (text, expected) in [
            ("servers 3\npause", "x.txt:1: expected a line `lab 3A` or"),
            ("lab 3A\nsnapshots", "x.txt:2: lab 3A has no snapshots"),
            ("lab 3A\nlab 4B", "x.txt:2: expected a move"),
            ("lab 3A\ntimeout 0", "expected a move of a service, found `timeout 0`"),
            ("lab 3A\nget k", "expected a line such as `get A k`"),
            ("lab 3A\nget X k", "expected one of the letters A B C D E F G H, found `X`"),
            ("lab 3A\nput A k \"x\"", "expected a key or a value"),
            ("lab 3A\nput A k x at 1", "only after a put that names a version"),
            ("lab 3A\nget A k and drop", "drop request, drop reply"),
            ("lab 3A\nget A k and drop reply nth 0", "a number from 1"),
            ("lab 3A\nget A k then", "expected a time"),
            ("lab 3A\n  seed 7", "x.txt:2: expected `seed` at the start of its line"),
            ("lab 3A\nget A k\nseed 3", "x.txt:3: expected `seed` before the first move"),
            ("lab 3A\ncut leader of 100", "lab 3A has one group"),
            ("lab 3A\ncrash 1", "or a server such as `S1`, found `1`"),
            ("lab 3A\ndrop replies", "no calls between groups"),
            ("lab 3A\njoin-group X 1", "lab 3A has no `join-group`"),
            ("lab 4A\nmove-shard A k 100", "expected a shard from 0 to 9"),
            ("lab 4A\njoin-group A 100 100", "each group only once"),
            ("lab 5C\njoin-group X 2 3", "expected one group"),
            ("lab 4B\ncrash leader", "such as `of 100`"),
            ("lab 4B\nsnapshot of 100", "expected a line `snapshots`"),
            ("lab 4B\nhold queries", "expected a move"),
            ("lab 5C\ngoal append-twice", "in a lab with appends"),
            ("lab 5C\nappend A k x", "lab 5C has no `append`"),
            ("lab 5C\nput A k x and copy request", "never copies a clerk's put"),
            ("lab 5C\ncut leader of controller", "expected a group from 1 to 3"),
            ("lab 3A\nsubmit A", "lab 3A has no `submit`"),
            ("lab KV2\nrestart all", "one server, which never fails"),
            ("lab KV2\nget A k and hold request", "never delays or copies a request"),
            ("lab KV2\nget A k and reach minority", "never cuts its server off"),
            ("lab RSM4\nget A k", "lab RSM4 has no `get`"),
            ("lab RSM4\nsubmit A k", "expected a line such as `submit A`"),
            ("lab RSM4\nsubmit A and drop reply", "carries no message of a `submit`"),
        ] {
            let why = parse(text).unwrap_err();
            assert!(why.contains(expected), "{text}: {why}");
        }
    }
}
