//! Parses the scenario language, which `harness/raft-testbed/scenarios.md` describes.

use std::time::Duration;

use labrpc::{Fate, Notice};
use suite_protocol::play::{Beginning, words};
use test_runner::scenario::duration;
use test_runner::{Rule, rules};

use super::goals::Situation;
use super::names;
use super::pattern::Pattern;

/// The largest number of servers. Each has a digit.
const SERVERS_MAX: usize = 9;

/// A statement with its line number and its indented text.
#[derive(Clone, Debug)]
pub struct Line {
    pub number: usize,
    /// The statement as it is written.
    pub(super) text: String,
    pub(super) statement: Statement,
    /// Whether the line is only for solutions with a pre-vote, or only for those without.
    pub(super) pre_vote: Option<bool>,
    /// Whether it begins with `try`, and so is skipped if its move cannot be made.
    pub(super) is_optional: bool,
    /// Whether it is a `sleep` that ends in `one-by-one`.
    pub(super) is_one_by_one: bool,
    /// What a check is about, and the rule that is broken if it does not hold. For a goal, the task.
    pub(super) failure_text: String,
    pub(super) rule: Option<&'static Rule>,
}

#[derive(Clone, Debug)]
pub(super) enum Statement {
    Leader {
        leader: String,
        term: Option<String>,
        others: Vec<String>,
    },
    Agree {
        command: String,
        servers: usize,
    },
    Fill {
        digit: u64,
        servers: Option<usize>,
    },
    Start {
        leader: String,
        commands: Vec<String>,
    },
    Rule(Fate, Pattern),
    Isolate(Vec<String>),
    Calm,
    Nominate {
        candidate: String,
        voter: String,
    },
    Campaign {
        candidate: String,
        voter: String,
    },
    Release(Pattern),
    Wait(Vec<Pattern>),
    WaitFact(Fact),
    Trap {
        server: String,
        pattern: Pattern,
    },
    Crash(Vec<String>),
    Restart(Vec<String>),
    Cut(Vec<String>),
    Join(Vec<String>),
    CutLink([String; 2]),
    JoinLink([String; 2]),
    Tempo {
        ppm: i64,
        servers: Vec<String>,
    },
    Hoard(Vec<String>),
    Busy(Vec<String>),
    Stall(Vec<String>),
    Sleep(Duration),
    Never(Pattern),
    Expect(Fact),
    MustLeader {
        leader: String,
        term: Option<String>,
    },
    MustFact(Fact),
    /// Like `MustFact`, for the effect of a message that has arrived.
    MustPromptly(Fact),
    MustMessage(Pattern),
    Partition(Vec<Vec<String>>),
    Goal(Situation),
    /// Like `Start` with one command, for a server that may refuse it.
    Offer {
        server: String,
        command: String,
    },
    Snapshot(String),
    /// A snapshot that ends with this command, although the service may have taken later ones.
    LateSnapshot {
        server: String,
        command: String,
    },
    /// Stalls the thread that makes the server's `nth` release of a lock, counted from 1.
    Preempt {
        server: String,
        nth: u32,
    },
    Resume(String),
    CheckPromises,
    Recover,
    Pause,
    Move(Move),
    /// Delivers the RPCs between two servers, up to this message.
    Exchange(Pattern),
}

/// A statement that needs a `pause` before it.
#[derive(Clone, Debug)]
pub(super) enum Move {
    /// Acts on one of the waiting messages that the pattern selects. `nth` counts from 1.
    Message {
        action: Action,
        pattern: Pattern,
        nth: usize,
    },
    Timeout(String),
    Next,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    Deliver,
    /// Saved scenarios rely on its late failure.
    Discard,
    DiscardNow,
    Duplicate,
    Delay,
}

#[derive(Clone, Debug)]
pub(super) enum Fact {
    Leads {
        server: String,
        term: String,
    },
    /// The server does not lead this term. `None`: it does not lead any term.
    LeadsNot {
        server: String,
        term: Option<String>,
    },
    Nowhere(String),
    Applied {
        command: String,
        servers: usize,
    },
    AppliedNot {
        command: String,
        server: String,
    },
}

/// The author of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Author {
    /// The reports of the course's scenarios must name a rule and explain it.
    Course,
    Student,
}

/// A scenario that has been parsed.
#[derive(Clone, Debug)]
pub struct Scenario {
    pub(super) file: String,
    pub(super) author: Author,
    pub servers: usize,
    pub snapshots: bool,
    /// Whether it has the line `counterexample`, or `story`, which is its earlier name.
    pub is_counterexample: bool,
    /// Whether that line names a check of the servers' actions.
    pub(super) names_check: bool,
    pub(super) lines: Vec<Line>,
}

impl Scenario {
    /// Parses a scenario. `servers` is the number of servers of a test that it takes over. The error names the file,
    /// the line and what was expected there.
    pub fn parse(file: &str, text: &str, author: Author, servers: Option<usize>) -> Result<Self, String> {
        let text = text.trim_start_matches('\u{feff}');
        let Beginning { take_over, is_counterexample, check, .. } = Beginning::of(file, text)?;
        if take_over.is_some() != servers.is_some() {
            return Err(format!("{file}: only a student's own scenario can take over a test"));
        }
        let (file, lines) = (file.to_owned(), Vec::new());
        let mut scenario = Scenario {
            file,
            author,
            servers: servers.unwrap_or(0),
            snapshots: false,
            is_counterexample,
            names_check: check.is_some(),
            lines,
        };
        for (number, line) in (1..).zip(text.lines()) {
            let read = scenario.read(number, line, servers.is_some());
            read.map_err(|why| format!("{}:{number}: {why}", scenario.file))?;
        }
        if scenario.servers == 0 {
            return Err(format!("{}:1: expected a line `servers N`, found none", scenario.file));
        }
        let at = |(number, why)| format!("{}:{number}: {why}", scenario.file);
        for line in &mut scenario.lines {
            line.read_failure_text(author).map_err(|why| at((line.number, why)))?;
        }
        names::check(&scenario.lines, scenario.servers).map_err(at)?;
        Ok(scenario)
    }

    /// Whether the scenario has a `pause`.
    pub fn is_paused(&self) -> bool {
        self.lines.iter().any(|line| matches!(line.statement, Statement::Pause))
    }

    fn read(&mut self, number: usize, line: &str, takes_over: bool) -> Result<(), String> {
        let Some(words) = words(line) else {
            let text =
                Vec::from_iter(line.split('#').next().unwrap_or_default().split_whitespace()).join(" ");
            if !text.is_empty() {
                let last = self.lines.last_mut().ok_or("expected a statement above this indented text")?;
                if !last.judges() && !matches!(last.statement, Statement::Goal(_)) {
                    return Err(format!("expected no indented text below `{}`", last.text));
                }
                last.failure_text = format!("{} {text}", last.failure_text).trim_start().to_owned();
            }
            return Ok(());
        };
        let words = Vec::from_iter(words.iter().map(String::as_str));
        let (pre_vote, rest) = match &words[..] {
            ["servers" | "snapshots" | "seed" | "story" | "counterexample" | "take-over", ..]
                if !self.lines.is_empty() =>
            {
                return Err(format!("expected `{}` before the first statement", words[0]));
            }
            ["servers" | "snapshots", ..] if takes_over => {
                return Err(format!("expected no `{}`, because the test decides that", words[0]));
            }
            ["servers", n] => {
                let servers = n.parse().ok().filter(|n| (2..=SERVERS_MAX).contains(n));
                self.servers = servers.ok_or(format!("expected 2 to {SERVERS_MAX} servers, found `{n}`"))?;
                return Ok(());
            }
            ["snapshots"] => {
                self.snapshots = true;
                return Ok(());
            }
            [word @ ("story" | "counterexample"), ..] if self.author == Author::Course => {
                return Err(format!(
                    "expected no `{word}`, because a solution's variables change no verdict"
                ));
            }
            [word @ ("story" | "counterexample"), check] if !test_runner::explainer().is_check(check) => {
                return Err(format!("expected the name of a check after `{word}`, found `{check}`"));
            }
            ["seed" | "story" | "counterexample" | "take-over", ..] => return Ok(()),
            ["with", "pre-vote", rest @ ..] => (Some(true), rest),
            ["without", "pre-vote", rest @ ..] => (Some(false), rest),
            all => (None, all),
        };
        let (is_optional, rest) = rest.strip_prefix(&["try"]).map_or((false, rest), |rest| (true, rest));
        let is_one_by_one = matches!(rest, ["sleep", _, "one-by-one"]);
        let statement = Statement::parse(if is_one_by_one { &rest[..2] } else { rest })?;
        if is_optional && !matches!(statement, Statement::Start { .. } | Statement::Exchange(_)) {
            return Err(format!("expected `start` or `exchange` after `try`, found `{}`", rest[0]));
        }
        let needs_pause =
            matches!(statement, Statement::Move(_) | Statement::Exchange(_) | Statement::Preempt { .. });
        if needs_pause && !self.is_paused() {
            return Err(format!("expected a line `pause` before `{}`", rest[0]));
        }
        if matches!(statement, Statement::Snapshot(_) | Statement::LateSnapshot { .. })
            && !self.snapshots
            && !takes_over
        {
            return Err("expected a line `snapshots` before `snapshot`".to_owned());
        }
        if self.lines.last().is_some_and(|last| matches!(last.statement, Statement::Recover)) {
            return Err("expected no statement after `recover`".to_owned());
        }
        if matches!(statement, Statement::Pause | Statement::Goal(_)) && pre_vote.is_some() {
            return Err(format!("expected no condition before `{}`", rest[0]));
        }
        let (text, failure_text) = (words.join(" "), String::new());
        self.lines.push(Line {
            number,
            text,
            statement,
            pre_vote,
            is_optional,
            is_one_by_one,
            failure_text,
            rule: None,
        });
        Ok(())
    }
}

impl Line {
    /// A statement that is in no file, and needs no indented text.
    pub(super) fn of(text: &str) -> Result<Line, String> {
        let statement = Statement::parse(&Vec::from_iter(text.split(' ')))?;
        Ok(Line {
            number: 0,
            text: text.to_owned(),
            statement,
            pre_vote: None,
            is_optional: false,
            is_one_by_one: false,
            failure_text: String::new(),
            rule: None,
        })
    }

    fn judges(&self) -> bool {
        use Statement::{Expect, MustFact, MustLeader, MustMessage, MustPromptly, Never};
        matches!(
            self.statement,
            Never(_) | Expect(_) | MustLeader { .. } | MustFact(_) | MustPromptly(_) | MustMessage(_)
        )
    }

    /// Takes the name of the rule out of the indented text.
    fn read_failure_text(&mut self, author: Author) -> Result<(), String> {
        match self.failure_text.strip_prefix("rule ").and_then(|named| named.split_once(": ")) {
            _ if !self.judges() => {}
            Some((rule, text)) => {
                self.rule =
                    Some(rules::named(rule).ok_or(format!("expected the name of a rule, found `{rule}`"))?);
                self.failure_text = text.to_owned();
            }
            None if !self.failure_text.is_empty() || author == Author::Course => {
                return Err(
                    "expected an indented text that begins with `rule` below this statement".to_owned()
                );
            }
            None => self.failure_text = format!("`{}` does not hold", self.text),
        }
        Ok(())
    }
}

impl Statement {
    fn parse(words: &[&str]) -> Result<Statement, String> {
        let names = |names: &[&str]| -> Result<Vec<String>, String> {
            if names.is_empty() {
                return Err(format!("expected names of servers, or `all`, after `{}`", words[0]));
            }
            Ok(names.iter().map(ToString::to_string).collect())
        };
        let number = |word: &str| word.parse().map_err(|_| format!("expected a number, found `{word}`"));
        let ppm = |fast: i64, of: &[&str]| Ok(Statement::Tempo { ppm: fast, servers: names(of)? });
        let rule = |fate, of: &[&str]| Ok(Statement::Rule(fate, Pattern::parse(of)?));
        let one = |action, of: &[&str]| {
            let (of, nth) = match of {
                [of @ .., "nth", nth] => (of, nth.parse().ok().filter(|nth| *nth > 0)),
                all => (all, Some(1)),
            };
            let nth = nth.ok_or("expected a number from 1 after `nth`")?;
            Ok(Statement::Move(Move::Message { action, pattern: Pattern::parse(of)?, nth }))
        };
        match words {
            ["pause"] => Ok(Statement::Pause),
            ["deliver", of @ ..] => one(Action::Deliver, of),
            ["discard", "now", of @ ..] => one(Action::DiscardNow, of),
            ["discard", of @ ..] => one(Action::Discard, of),
            ["duplicate", of @ ..] => one(Action::Duplicate, of),
            ["delay", of @ ..] => one(Action::Delay, of),
            ["exchange", of @ ..] => match Pattern::parse(of)? {
                last if last.exact().is_some() => Ok(Statement::Exchange(last)),
                _ => Err("expected one kind and two servers, as in `exchange vote-reply 1 -> 0`".to_owned()),
            },
            ["timeout", server] => Ok(Statement::Move(Move::Timeout(server.to_string()))),
            ["next"] => Ok(Statement::Move(Move::Next)),
            ["goal", situation] => Ok(Statement::Goal(Situation::parse(situation)?)),
            ["partition", of @ ..] => {
                let side = |side: &str| names(&Vec::from_iter(side.split_whitespace()));
                Ok(Statement::Partition(of.join(" ").split('|').map(side).collect::<Result<_, _>>()?))
            }
            ["start"] | ["start", _] => Err("expected a server and a command, as in `start 0 x`".to_owned()),
            ["leader", leader, rest @ ..] => {
                let (term, rest) = match rest {
                    ["in", term, rest @ ..] => (Some(term.to_string()), rest),
                    _ => (None, rest),
                };
                let others = match rest {
                    ["others", others @ ..] => others.iter().map(ToString::to_string).collect(),
                    [] => Vec::new(),
                    [word, ..] => return Err(format!("expected `in T` or `others A B`, found `{word}`")),
                };
                Ok(Statement::Leader { leader: leader.to_string(), term, others })
            }
            ["agree", command, n] => {
                Ok(Statement::Agree { command: command.to_string(), servers: number(n)? as usize })
            }
            ["fill", n, ..] if n.len() > 1 => Err(format!("expected a digit, found `{n}`")),
            ["fill", n] => Ok(Statement::Fill { digit: number(n)?, servers: None }),
            ["fill", n, "by", m] => {
                Ok(Statement::Fill { digit: number(n)?, servers: Some(number(m)? as usize) })
            }
            ["start", leader, commands @ ..] => {
                Ok(Statement::Start { leader: leader.to_string(), commands: names(commands)? })
            }
            ["hold", of @ ..] => rule(Fate::Hold, of),
            ["drop", of @ ..] => rule(Fate::Drop(Notice::AtOnce), of),
            ["lose", of @ ..] => rule(Fate::Drop(Notice::ByTimeout), of),
            ["copy", of @ ..] => rule(Fate::Keep, of),
            ["pass", of @ ..] => rule(Fate::Deliver, of),
            ["isolate", of @ ..] => Ok(Statement::Isolate(names(of)?)),
            ["nominate", candidate, "by", voter] => {
                Ok(Statement::Nominate { candidate: candidate.to_string(), voter: voter.to_string() })
            }
            ["campaign", candidate, "by", voter] => {
                Ok(Statement::Campaign { candidate: candidate.to_string(), voter: voter.to_string() })
            }
            ["snapshot", server] => Ok(Statement::Snapshot(server.to_string())),
            ["snapshot", server, "at", command] => {
                Ok(Statement::LateSnapshot { server: server.to_string(), command: command.to_string() })
            }
            ["offer", server, command] => {
                Ok(Statement::Offer { server: server.to_string(), command: command.to_string() })
            }
            ["preempt", server, "at", nth] => {
                let nth =
                    nth.parse().ok().filter(|nth| *nth > 0).ok_or("expected a number from 1 after `at`")?;
                Ok(Statement::Preempt { server: server.to_string(), nth })
            }
            ["resume", server] => Ok(Statement::Resume(server.to_string())),
            ["check-promises"] => Ok(Statement::CheckPromises),
            ["recover"] => Ok(Statement::Recover),
            ["calm"] => Ok(Statement::Calm),
            ["release", of @ ..] => Ok(Statement::Release(Pattern::parse(of)?)),
            ["wait", "applied", of @ ..] => Ok(Statement::WaitFact(Fact::parse("applied", of)?)),
            ["wait", of @ ..] => Ok(Statement::Wait(
                of.split(|word| *word == "and").map(Pattern::parse).collect::<Result<_, _>>()?,
            )),
            ["trap", server, "at", of @ ..] => {
                Ok(Statement::Trap { server: server.to_string(), pattern: Pattern::parse(of)? })
            }
            ["crash", of @ ..] => Ok(Statement::Crash(names(of)?)),
            ["restart", of @ ..] => Ok(Statement::Restart(names(of)?)),
            ["cut", of @ ..] => Ok(Statement::Cut(names(of)?)),
            ["join", of @ ..] => Ok(Statement::Join(names(of)?)),
            ["cut-link", one, other] if one != other => {
                Ok(Statement::CutLink([one, other].map(ToString::to_string)))
            }
            ["join-link", one, other] if one != other => {
                Ok(Statement::JoinLink([one, other].map(ToString::to_string)))
            }
            ["cut-link" | "join-link", ..] => Err(format!("expected two servers, as in `{} 0 1`", words[0])),
            ["fast", of @ ..] => ppm(2_000_000, of),
            ["slow", of @ ..] => ppm(-750_000, of),
            ["steady", of @ ..] => ppm(0, of),
            ["hoard", of @ ..] => Ok(Statement::Hoard(names(of)?)),
            ["busy", of @ ..] => Ok(Statement::Busy(names(of)?)),
            ["stall", of @ ..] => Ok(Statement::Stall(names(of)?)),
            ["sleep", time @ ..] => Ok(Statement::Sleep(duration(&time.concat())?)),
            ["never", of @ ..] => Ok(Statement::Never(Pattern::parse(of)?)),
            ["expect", what, of @ ..] => Ok(Statement::Expect(Fact::parse(what, of)?)),
            ["must", "leader", leader] => {
                Ok(Statement::MustLeader { leader: leader.to_string(), term: None })
            }
            ["must", "leader", leader, "in", term] => {
                Ok(Statement::MustLeader { leader: leader.to_string(), term: Some(term.to_string()) })
            }
            ["must", "promptly", what, of @ ..] => Ok(Statement::MustPromptly(Fact::parse(what, of)?)),
            ["must", of @ ..] if of.contains(&"->") => Ok(Statement::MustMessage(Pattern::parse(of)?)),
            ["must", what, of @ ..] => Ok(Statement::MustFact(Fact::parse(what, of)?)),
            _ => Err(format!(
                "expected a statement, found `{}`: harness/raft-testbed/scenarios.md lists them",
                words.join(" ")
            )),
        }
    }
}

impl Fact {
    fn parse(what: &str, of: &[&str]) -> Result<Fact, String> {
        let text = ToString::to_string;
        match (what, of) {
            ("leads", [server, "in", term]) => Ok(Fact::Leads { server: text(server), term: text(term) }),
            ("not", ["leads", server, "in", term]) => {
                Ok(Fact::LeadsNot { server: text(server), term: Some(text(term)) })
            }
            ("not", ["leads", server]) => Ok(Fact::LeadsNot { server: text(server), term: None }),
            ("nowhere", [command]) => Ok(Fact::Nowhere(text(command))),
            ("applied", [command, "by", n]) => {
                let servers = n.parse().map_err(|_| format!("expected a number of servers, found `{n}`"))?;
                Ok(Fact::Applied { command: text(command), servers })
            }
            ("not", ["applied", command, "by", server]) => {
                Ok(Fact::AppliedNot { command: text(command), server: text(server) })
            }
            _ => Err(format!(
                "expected `leads A in T`, `not leads A`, `not leads A in T`, `nowhere x`, `applied x by N` \
                 or `not applied x by A`, found `{what} {}`",
                of.join(" ")
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_refused(text: &str, parts: &[&str]) {
        let why = Scenario::parse("x_2B.txt", text, Author::Course, None).unwrap_err();
        for part in parts {
            assert!(why.contains(part), "{part:?} is missing in: {why}");
        }
    }

    #[test]
    fn errors_name_the_line_that_cannot_be_read() {
        assert_refused("servers 3\n\nlead L\n", &["x_2B.txt:3:", "expected a statement, found `lead L`"]);
        assert_refused("leader L\n", &["expected a line `servers N`"]);
        assert_refused("servers 3\nhold vote A B\n", &["x_2B.txt:2:", "a kind, a server, `->`"]);
        assert_refused("servers 3\nhold vote A -> B gently\n", &["expected a condition, found `gently`"]);
        assert_refused("servers 3\nhold votes A -> B\n", &["expected a kind of message, found `votes`"]);
        assert_refused("servers 3\nsleep 3\n", &["expected a time such as `300ms` or `2s`, found `3`"]);
        assert_refused("servers 3\nwait vote A -> B in\n", &["expected a name after `in`"]);
        assert_refused(
            "servers 3\ntimeout 0\n",
            &["x_2B.txt:2:", "expected a line `pause` before `timeout`"],
        );
        assert_refused("servers 3\npause\ndeliver vote 0 -> 1 nth 0\n", &["x_2B.txt:3:", "from 1"]);
        assert_refused("servers 3\npause\nservers 4\n", &["x_2B.txt:3:", "before the first statement"]);
        assert_refused("servers 3\nsnapshot 0\n", &["x_2B.txt:2:", "expected a line `snapshots`"]);
        assert_refused("servers 3\nrecover\ncalm\n", &["x_2B.txt:3:", "no statement after `recover`"]);
        assert_refused("servers 3\nexchange vote 0 -> 1\n", &["a line `pause` before `exchange`"]);
        assert_refused(
            "servers 3\npause\nexchange any 0 -> 1\n",
            &["x_2B.txt:3:", "one kind and two servers"],
        );
        assert_refused(
            "servers 3\npause\nexchange vote 0 -> *\n",
            &["x_2B.txt:3:", "one kind and two servers"],
        );
        assert_refused("servers 3\npause\ntry timeout 0\n", &["`start` or `exchange` after `try`"]);
        assert_refused("servers 3\ntry start 0 x\nwait applied x by 1\n", &["x_2B.txt:3:", "found `x`"]);
        assert_refused("servers 3\nstory\n", &["x_2B.txt:2:", "expected no `story`"]);
        assert_refused("servers 3\nseed seven\n", &["x_2B.txt:2:", "such as `seed 7`"]);
    }

    /// Saved scenarios without the word must keep their runs.
    #[test]
    fn only_a_sleep_that_says_so_delivers_one_by_one() {
        let text = "servers 3\npause\nsleep 50ms\nsleep 50ms one-by-one\n";
        let lines = Scenario::parse("x", text, Author::Student, None).unwrap().lines;
        assert_eq!(Vec::from_iter(lines.iter().map(|line| line.is_one_by_one)), [false, false, true]);
        assert_refused("servers 3\npause\nnext one-by-one\n", &["x_2B.txt:3:"]);
    }

    /// A misspelt check would never fail, and the counterexample would pass.
    #[test]
    fn a_counterexample_must_name_a_check_that_exists() {
        let parse =
            |check| Scenario::parse("x", &format!("servers 3\nstory {check}\n"), Author::Student, None);
        assert!(parse("vote_changes").unwrap().is_counterexample);
        assert!(parse("vote_change").unwrap_err().contains("x:2: expected the name of a check"));
    }

    /// Scenarios that were saved by earlier releases have the first word of each pair.
    #[test]
    fn earlier_and_present_words_mean_the_same() {
        let parse = |text: &str, author| Scenario::parse("x", &format!("servers 3\n{text}\n"), author, None);
        for word in ["story", "counterexample"] {
            assert!(parse(word, Author::Student).unwrap().is_counterexample);
            let checked = format!("{word} vote_changes");
            assert!(parse(&checked, Author::Student).unwrap().is_counterexample);
            assert_eq!(Beginning::of("x", &checked).unwrap().check.as_deref(), Some("vote_changes"));
            assert!(parse(&format!("{word} vote_change"), Author::Student).is_err());
            assert!(parse(&format!("timeout 0\n{word}"), Author::Student).is_err());
            assert!(parse(word, Author::Course).unwrap_err().contains(&format!("expected no `{word}`")));
        }
        let statement = |word: &str| {
            let line = Line::of(&format!("deliver append-reply 1 -> 0 {word}")).unwrap();
            format!("{:?}", line.statement).replace(word, "")
        };
        assert_eq!(statement("refused"), statement("rejected"));
        assert_ne!(statement("refused"), statement("accepted"));
    }

    /// Each of these would make a correct solution fail.
    #[test]
    fn an_impossible_number_is_refused() {
        for (line, expected) in [
            ("agree x 4", "at most 3 servers, found 4"),
            ("fill 12", "expected a digit"),
            ("sleep 500000ms", "at most 60000ms"),
            ("crash 3", "a server from 0 to 2, found `3`"),
            ("wait vote 3 -> *", "a server from 0 to 2, found `3`"),
            ("partition 0 1 | 1 2", "each server on one side, found `1` twice"),
            ("leader L in 2", "a name for the term, found `2`"),
        ] {
            assert_refused(&format!("servers 3\n{line}\n"), &["x_2B.txt:2:", expected]);
        }
    }

    #[test]
    fn a_file_from_another_editor_has_the_same_lines() {
        let lines = |text: &str| format!("{:?}", Scenario::parse("x", text, Author::Student, None).unwrap());
        let clean = "servers 3\nstart 0 x\nexpect nowhere x\n  rule commit-rule: early\n";
        let saved =
            "\u{feff}Servers 3 \r\nSTART\t0  x\r\nexpect nowhere x\r\n\trule\tcommit-rule: early\r\n \r\n";
        assert_eq!(lines(saved), lines(clean));
    }

    #[test]
    fn an_unknown_name_is_refused() {
        let judged = "\n  rule commit-rule: wrong";
        for (lines, expected) in [
            (format!("expect nowhere olt{judged}"), "a command that was named earlier, found `olt`"),
            (
                format!("never append L -> * holds olt{judged}"),
                "a command that was named earlier, found `olt`",
            ),
            (format!("expect not leads L in U{judged}"), "a term that was named earlier, found `U`"),
            (
                format!("expect nowhere old{judged} {{olt.index}}"),
                "in the indented text, found `{olt.index}`",
            ),
            ("wait vote * -> * after U".into(), "a term that was named earlier, found `U`"),
            ("drop vote M -> *".into(), "a server that was named earlier, found `M`"),
            ("crash L all".into(), "a server that was named earlier, found `all`"),
            ("wait vote M -> *".into(), "at most 3 names of servers, found 4"),
        ] {
            let text = format!("servers 3\nleader L in T others A B\nstart L old\n{lines}\n");
            assert_refused(&text, &["x_2B.txt:4:", expected]);
        }
        assert_refused("servers 3\nwith pre-vote leader L\ncrash L\n", &["x_2B.txt:3:", "found `L`"]);
    }

    /// The words by which the text of a check speaks of one run: a name in braces, or a server's number.
    fn part_about_a_run(text: &str) -> Option<&str> {
        let words = Vec::from_iter(text.split(' '));
        let is_number = |word: &str| word.starts_with(|first: char| first.is_ascii_digit());
        let numbered = words.windows(2).find(|pair| pair[0].contains("server") && is_number(pair[1]));
        words.iter().copied().find(|word| word.contains('{')).or(numbered.map(|pair| pair[1]))
    }

    /// A text is written before the run, so it cannot know what happened in it.
    #[test]
    fn our_texts_say_what_a_check_is_about_and_nothing_about_a_run() {
        assert_eq!(part_about_a_run("only {L} has it"), Some("{L}"));
        assert_eq!(part_about_a_run("then server 2 stands"), Some("2"));
        let mut checks = 0;
        for file in
            std::fs::read_dir("../../raft/tests/scenarios").unwrap().map(|entry| entry.unwrap().path())
        {
            let text = std::fs::read_to_string(&file).unwrap();
            let scenario = Scenario::parse(file.to_str().unwrap(), &text, Author::Course, None).unwrap();
            for line in scenario.lines.iter().filter(|line| line.judges()) {
                assert_eq!(part_about_a_run(&line.failure_text), None, "{}:{}", scenario.file, line.number);
                checks += 1;
            }
        }
        assert!(checks > 0);
    }

    #[test]
    fn a_judgement_without_a_rule_is_refused() {
        assert_refused("servers 3\nexpect nowhere x\n", &["x_2B.txt:2:", "begins with `rule`"]);
        assert_refused("servers 3\ncalm\n  rule one: no\n", &["x_2B.txt:3:", "expected no indented text"]);
        let unknown = "servers 3\nexpect nowhere x\n  rule one-vote: no\n";
        assert_refused(unknown, &["x_2B.txt:2:", "expected the name of a rule, found `one-vote`"]);
    }
}
