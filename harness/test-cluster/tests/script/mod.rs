//! Test histories, written as text. The folders `tests/histories` of the harness's crates hold them, each with the
//! expected verdicts.
//!
//! | line | what happens |
//! |---|---|
//! | `== TITLE` | a new history begins; `# ...` is a comment |
//! | `servers 3` | three servers start |
//! | `wait 500` | 500 ms pass; each event also takes 1 ms |
//! | `crash 1 [lost]`, `restart 1 [snapshot]`, `freeze 1`, `thaw 1` | server 1 crashes, restarts, stalls or runs again |
//! | `links 0 1,2`, `phase TITLE` | the network is divided into these groups; the test begins a phase |
//! | `apply 1 3 a`, `install 1 3/2`, `compact 1 3` | server 1 applies `a` at index 3, applies a snapshot up to entry 3 of term 2, or is given a snapshot by its service |
//! | `state 1 4 leader`, `accept 1 3/2 a` | server 1 answers `state` with term 4, or accepts a command; with `early`, it was asked at the very beginning |
//! | `members 0,1`, `ask 1 add 2`, `refuse 1` | the first members; server 1 is asked to `add`, `remove` or `transfer` to server 2; it refuses. The command `{0,1,2}` is a configuration |
//! | `0>1 vote 4 last 2/1` | server 0 asks server 1 for its vote in term 4, with a log that ends with entry 2 of term 1 |
//! | `0>1 append 4 after 2/1 4:a 4:b commit 1` | a leader sends two entries of term 4 |
//! | `0>1 snapshot 4 upto 2/1 [empty]`, `0>1 other` | a leader sends a snapshot; a server sends a custom message |
//! | `0>1 other +data`, `0>1 vote 4 last 2/1 +pre +2` | the request has added fields: bytes, the flag of a pre-vote, a number |
//! | `0<1 yes`, `0<1 no 5`, `0<1 other` | server 0 receives the reply of server 1; `no 5` rejects with term 5 |
//! | `clerk1: append k ab`, `clerk1>0`, `clerk1<0`, `clerk1: returns` | a clerk begins an operation, sends a request, receives the answer, and returns |
//! | `shows 1 term 2 vote 0 log 1,2 commit 1` | server 1 rests, and these of its variables have changed: also `applied`, `snapshot 3/2`, `next`, `match`, `role`, `votes` and `timer`; `-` is nothing |
//! | `saves 1`, `saves 1 abc` | server 1 writes to its disk, which then has no snapshot, or this one |
//! | `service`, `service 3 3` | first line of a service's history: it has a [`Transcript`], and these Raft groups |
//! | `clerk1>0 id 7,2`, `clerk1<0 Done ab` | in a service: the request has this id, and not the clerk's own; the reply is of this kind, with a value |
//! | `clerk1>0 id 7,2,5` | in a service: the request also names configuration 5 |
//! | `clerk1>0 redirected` | in a service: a scenario sends a copy of the clerk's last request |
//! | `suspect answer 1 [now]`, `suspect restorer 1`, `suspect waiting` | the test names a [`Suspect`] |
//! | `0>3 ask shard 1`, `0>3 carries k=ab`, `0<3 Taken [k=ab]` | in a service: a request names a shard, or carries data; its reply, with data |
//! | `saves 1 k=ab keeps k=cd` | in a service: the new snapshot, and the commands that stay in the log |
//! | `for i 9..5`, `... {i} {i-1} ...`, `end` | the lines in between, repeated for each number |
//! | `? QUESTION` | a question; the expected answer follows in lines that begin with `>` |
//!
//! A message is sent and arrives at once. With `sent` at the end of its line it is only sent, with `lost` it is lost,
//! and with `late 700` it arrives 700 ms late. With `yes`, `no` or `no 5` it also gets its reply at once. With
//! `copied`, there is a second copy of it. `@a` gives the request a name: `arrive @a` then delivers it, or its copy,
//! and `0<1 yes @a` replies to it.
//!
//! In the value of an operation, `_` stands for a space; `returns ""` returns nothing, and `returns no_key` finds no
//! key. The command `ab*500` is `ab`, repeated 500 times. A command, a snapshot or data such as `k=ab,j=?,#7` is the
//! encoding of a key and its value, of a key alone, and of the id of clerk 7. In a service, the shard of a key is its
//! length.
//! All events pass through the recorder, [`Events`], as those of a real run do.
//!
//! Only the harness's own tests use this module. Its functions are generic or `#[inline]`, and it has no `static`, so
//! that a student's build makes no machine code for it.
#![allow(
    dead_code,
    unreachable_pub,
    reason = "the unit tests of four crates include this file, and use parts of it"
)]

use std::fmt::{self, Write};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs};

use labnode::membership::{self, Refused};
use labrpc::{AnyMessage, CallId, Envelope, Kind, MessageId, Method, Reason, Step};

use crate::events::{self, *};
use crate::rule::Violation;

/// The environment variable that makes the tests overwrite the expected answers in the histories.
const ANEW: &str = "LABTEST_NEW_REPORTS";

/// The usual method of the servers in a history. Its messages need no translation.
const METHOD: Method = Method::new::<Content, Content>("script", "ask");

/// The fields that a request has beside its content.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
struct Added {
    data: Vec<u8>,
    pre: bool,
    number: u64,
}

/// The method of requests with added fields.
const EXTENDED: Method = Method::new::<(Content, Added), Content>("script", "ask");

/// A request or reply of a service.
#[derive(Clone, Default, serde::Serialize, serde::Deserialize)]
struct Said {
    kind: String,
    /// The id of a clerk, or the number of a shard.
    number: Option<i64>,
    /// The serial number. Its name contains `gid`, which must not make it the number of a group.
    msgid: Option<i64>,
    config_num: Option<i64>,
    texts: [Option<String>; 2],
    data: Vec<u8>,
}

impl fmt::Debug for Said {
    #[inline]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut tuple = f.debug_tuple(&self.kind);
        [self.number, self.msgid, self.config_num]
            .iter()
            .flatten()
            .for_each(|number| _ = tuple.field(number));
        self.texts.iter().flatten().for_each(|text| _ = tuple.field(text));
        tuple.finish()
    }
}

const OF_SERVICE: Method = Method::new::<Said, Said>("script", "ask");

/// The id of a clerk. A real one is random, and so it is far from zero.
#[inline]
fn clerk_id(clerk: i64) -> i64 {
    clerk + if clerk < 0 { -7_000_000_000 } else { 7_000_000_000 }
}

#[inline]
fn neutral(_: &Method, message: &dyn AnyMessage) -> Content {
    let extended = message.downcast_ref::<(Content, Added)>().map(|(content, _)| content);
    extended.or(message.downcast_ref()).cloned().unwrap_or(Content::Other)
}

#[derive(Default)]
pub struct Script {
    pub recorder: Events,
    /// All events so far.
    pub events: Vec<Event>,
    /// The promises that servers have made by their replies.
    pub promises: Vec<Promise>,
    /// The violation found by the recorder's watcher, if it has one.
    pub violation: Option<Box<Violation>>,
    now: Duration,
    requests: Vec<Request>,
    variables: Vec<labnode::Variables>,
    /// Each client with the number of its latest operation.
    operations: Vec<(String, Number)>,
}

#[derive(Clone)]
struct Request {
    name: Option<String>,
    /// The names of the two parties in the network, such as `server 1`.
    from: String,
    to: String,
    content: Content,
    added: Option<Added>,
    said: Option<Said>,
}

/// Compares the expected answers in a file of histories with those of `answer`, or overwrites them.
#[track_caller]
pub fn check(file: &str, answer: impl Fn(&Script, &str) -> String) {
    let path = Path::new("tests/histories").join(file);
    let written = fs::read_to_string(&path).expect("the histories are there");
    let mut script = Script::default();
    let mut out = String::new();
    let mut lines = written.lines().filter(|line| !line.starts_with('>'));
    while let Some(line) = lines.next() {
        let _ = writeln!(out, "{line}");
        if line.starts_with("==") {
            script = Script::default();
        } else if let Some(question) = line.strip_prefix("? ") {
            let said = answer(&script, question);
            let said = if said.is_empty() { "nothing" } else { said.trim_end() };
            said.lines().for_each(|line| _ = writeln!(out, "> {line}"));
        } else if let Some(range) = line.strip_prefix("for i ") {
            let body: Vec<&str> = lines.by_ref().take_while(|line| *line != "end").collect();
            body.iter().for_each(|line| _ = writeln!(out, "{line}"));
            out += "end\n";
            let (first, last) = range.split_once("..").expect("a range");
            let (first, last): (u64, u64) = (number(first), number(last));
            let numbers: Vec<u64> =
                if first <= last { (first..=last).collect() } else { (last..=first).rev().collect() };
            for i in numbers {
                let with = |line: &str| {
                    let line = line.replace("{i}", &i.to_string()).replace("{i+1}", &(i + 1).to_string());
                    line.replace("{i-1}", &i.saturating_sub(1).to_string())
                };
                body.iter().for_each(|line| script.line(&with(line)));
            }
        } else {
            script.line(line);
        }
    }
    if env::var_os(ANEW).is_some() {
        fs::write(&path, out).expect("the file can be written");
    } else if let Some((line, (old, new))) =
        (1..).zip(written.lines().zip(out.lines())).find(|(_, (old, new))| old != new)
    {
        let advice = format!("If the new answer is right, {ANEW}=1 writes it into the file.");
        panic!("{}:{line}:\n  expected: {old}\n  said:     {new}\n{advice}", path.display());
    } else {
        assert_eq!(
            written.lines().count(),
            out.lines().count(),
            "{}: {ANEW}=1 writes it anew",
            path.display()
        );
    }
}

/// The number that follows the word `name` in a question.
#[inline]
pub fn value(question: &str, name: &str) -> Option<u64> {
    let mut words = question.split_whitespace().skip_while(|word| *word != name);
    words.nth(1)?.parse().ok()
}

fn number<T: std::str::FromStr>(word: &str) -> T {
    word.parse().unwrap_or_else(|_| panic!("{word:?} is no number"))
}

#[inline]
fn parse_command(word: &str) -> Command {
    Command::of(&parse_bytes(word))
}

/// Parses `ab` as that text, `ab*500` as 500 repetitions of it, `{0,1}` as a configuration, and `k=ab` as data.
#[inline]
fn parse_bytes(word: &str) -> Vec<u8> {
    if let Some(members) = word.strip_prefix('{').and_then(|word| word.strip_suffix('}')) {
        return membership::encode(&members.split(',').map(number).collect());
    }
    if word.contains('=') {
        let item = |item: &str| match item.split_once('=') {
            Some((key, "?")) => labcodec::encode(&key),
            Some(pair) => labcodec::encode(&pair),
            None => labcodec::encode(&clerk_id(number(&item[1..]))),
        };
        return word.split(',').flat_map(|text| item(text).expect("it has a small size")).collect();
    }
    let (text, times) = word.split_once('*').map_or((word, 1), |(text, times)| (text, number(times)));
    text.repeat(times).into_bytes()
}

/// Parses `3/2` as entry 3 of term 2.
#[inline]
fn entry(word: &str) -> (u64, u64) {
    let (index, term) = word.split_once('/').unwrap_or_else(|| panic!("{word:?} is no INDEX/TERM"));
    (number(index), number(term))
}

impl Script {
    /// Parses a history without questions.
    #[inline]
    pub fn of(text: &str) -> Script {
        let mut script = Script::default();
        text.lines().for_each(|line| script.line(line));
        script
    }

    /// Lets the recorder record an event.
    fn record(&mut self, record: impl FnOnce(&mut Events, Duration) -> Consequences) {
        self.recorder.hook(Arc::new(|_, _| ()));
        let before = self.recorder.next();
        let Consequences { promise, violation } = record(&mut self.recorder, self.now);
        self.violation = self.violation.take().or(violation);
        self.promises.extend(promise.map(|(promise, _)| promise));
        if self.recorder.next() > before {
            self.events.extend(self.recorder.kept().next_back().cloned());
            self.now += Duration::from_millis(1);
        }
    }

    fn of_living(&mut self, server: &str, what: impl FnOnce(Life) -> EventKind) {
        self.record(|events, at| events.of_living(at, number(server), what));
    }

    #[inline]
    fn shows(&mut self, server: usize, changes: &[&str]) {
        let it = &mut self.variables[server];
        let list = |word: &str| Vec::from_iter(word.split(',').filter(|it| *it != "-").map(number::<u64>));
        for change in changes.chunks(2) {
            match *change {
                ["term", term] => it.current_term = number(term),
                ["vote", vote] => it.voted_for = vote.parse().ok(),
                ["role", "leader"] => it.role = Some(labnode::Role::Leader),
                ["role", "candidate"] => it.role = Some(labnode::Role::Candidate),
                ["role", "follower"] => it.role = Some(labnode::Role::Follower),
                ["votes", count] => it.votes = Some(number(count)),
                ["timer", "restarted"] => it.election_due = Some(std::time::Instant::now() + self.now),
                ["timer", "-"] => it.election_due = None,
                ["snapshot", last] => (it.snapshot_index, it.snapshot_term) = entry(last),
                ["log", terms] => it.log_terms = list(terms),
                ["commit", index] => it.commit_index = number(index),
                ["applied", index] => it.last_applied = number(index),
                ["next", indexes] => it.next_index = list(indexes),
                ["match", indexes] => it.match_index = list(indexes),
                _ => panic!("{change:?} is no variable with its value"),
            }
        }
        self.recorder.rest(server, self.now, it.clone());
    }

    #[inline]
    pub fn line(&mut self, line: &str) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let next = self.recorder.next();
        match words[..] {
            [] | ["#", ..] => {}
            ["shows", server, ref changes @ ..] => self.shows(number(server), changes),
            ["saves", server, ref rest @ ..] => {
                let place = std::panic::Location::caller();
                let [snapshot, state] = [0, 2].map(|at| parse_bytes(rest.get(at).unwrap_or(&"")));
                self.recorder.saved(self.now, number(server), place, &state, &snapshot)
            }
            ["service", ref sizes @ ..] => {
                let partitioning = Some(Partitioning { noun: "shard", of_key: str::len });
                let partitioning = partitioning.filter(|_| !sizes.is_empty());
                self.recorder.set_cast(Cast { actors: Vec::new(), partitioning });
                self.recorder.transcribe();
                let sizes = Vec::from_iter(sizes.iter().map(|size| number(size)));
                self.recorder.set_groups(Groups::of_sizes(if sizes.is_empty() { &[3] } else { &sizes }));
            }
            ["servers", count] => {
                self.recorder.inspection.is_on = true;
                self.variables.resize(number(count), Default::default());
                (0..number(count))
                    .for_each(|server| self.record(|events, at| events.start(at, server, 0, 0)));
            }
            ["suspect", ref what @ ..] => {
                let suspect = match what {
                    ["answer", server] => Suspect::AnswerTo(number(server)),
                    ["answer", server, "now"] => Suspect::AnswerBefore(number(server), self.now),
                    ["restorer", server] => Suspect::Restorer(number(server)),
                    _ => Suspect::Waiting("test".to_owned()),
                };
                let (checker, thread) = ("test".to_owned(), Some(labsim::ThreadDump::default()));
                self.recorder.suspicions.push(Suspicion { suspect, checker, thread });
            }
            ["wait", ms] => self.now += Duration::from_millis(number(ms)),
            ["phase", ..] => {
                let title = line["phase ".len()..].to_owned();
                self.record(|events, at| events.beside(at, EventKind::Phase { title }));
            }
            ["links", ref groups @ ..] => {
                let groups = groups.iter().map(|group| group.split(',').map(number).collect()).collect();
                self.record(|events, at| events.beside(at, EventKind::Links { groups }));
            }
            ["crash", server, ref rest @ ..] => {
                let how = if rest == ["lost"] { Death::Lost } else { Death::Kill };
                self.record(|events, at| events.crash(at, number(server), how));
            }
            ["restart", server, ref rest @ ..] => {
                self.record(|events, at| events.crash(at, number(server), Death::Kill));
                let snapshot_bytes = self.saved_snapshot(server).unwrap_or(rest.len());
                self.record(|events, at| events.start(at, number(server), 1, snapshot_bytes));
            }
            ["freeze", server] => self.of_living(server, |life| EventKind::Freeze { life }),
            ["thaw", server] => self.of_living(server, |life| EventKind::Thaw { life }),
            ["apply", server, index, command] => {
                let (index, command) = (number(index), parse_command(command));
                self.of_living(server, |life| EventKind::Apply { life, index, command });
            }
            ["install", server, last] => {
                let (index, term) = entry(last);
                self.of_living(server, |life| EventKind::ApplySnapshot { life, index, term });
            }
            ["compact", server, index] => {
                self.of_living(server, |life| EventKind::Snapshot { life, index: number(index) });
            }
            ["state", server, term, role, ref rest @ ..] => {
                let asked = if rest == ["early"] { 0 } else { next };
                let (term, is_leader) = (number(term), role == "leader");
                self.of_living(server, |life| EventKind::State { life, asked, term, is_leader });
            }
            ["accept", server, at, command] => {
                let ((index, term), command) = (entry(at), parse_command(command));
                self.of_living(server, |life| EventKind::Accept { life, asked: next, index, term, command });
            }
            ["members", initial] => {
                let initial = initial.split(',').map(number::<usize>).collect();
                self.record(|events, at| events.beside(at, EventKind::Members { initial }));
            }
            ["ask", server, what, other] => {
                let request = match what {
                    "add" => events::Request::Add(number(other)),
                    "remove" => events::Request::Remove(number(other)),
                    _ => events::Request::Transfer(number(other)),
                };
                self.of_living(server, |life| EventKind::Ask { life, request });
            }
            ["refuse", server] => {
                self.of_living(server, |life| EventKind::Refuse { life, why: Refused::NotReady })
            }
            ["arrive", name] => self.step(self.named(name), Step::Delivered, None),
            [client, ref what @ ..] if client.ends_with(':') => {
                self.operation(&client[..client.len() - 1], what)
            }
            [way, ref what @ ..] if way.contains('>') => self.request(way, what),
            [way, ref what @ ..] if way.contains('<') => self.reply(way, what),
            _ => panic!("{line:?} is not a valid line of a history"),
        }
    }

    /// In a service, the size of the snapshot that a server has saved last.
    #[inline]
    fn saved_snapshot(&self, server: &str) -> Option<usize> {
        let mut saved = self.recorder.transcript()?.snapshots().iter();
        saved.rfind(|saved| saved.server == number::<usize>(server)).map(|saved| saved.snapshot.len())
    }

    /// Translates `clerk1` to the name "clerk 1", and `1` to "server 1".
    #[inline]
    fn party(word: &str) -> String {
        match word.find(|it: char| it.is_ascii_digit()) {
            Some(digits) if digits > 0 => format!("{} {}", &word[..digits], &word[digits..]),
            _ => format!("server {word}"),
        }
    }

    #[inline]
    fn operation(&mut self, client: &str, what: &[&str]) {
        let client = Script::party(client);
        match *what {
            ["returns", ref value @ ..] => {
                let id = self.operations.iter().rfind(|(its, _)| *its == client).expect("it has asked").1;
                let value = value.first().map(|value| value.trim_matches('"').replace('_', " "));
                if let Some(transcript) = &mut self.recorder.transcript {
                    let is_read = transcript.operation(id).is_some_and(|asked| asked.value.is_none());
                    let outcome = match value.as_deref() {
                        Some("no key") => Outcome::Read(String::new()),
                        read if is_read => Outcome::Read(read.unwrap_or_default().to_owned()),
                        Some("Maybe") => Outcome::Uncertain,
                        Some("Version") => Outcome::Conflict,
                        _ => Outcome::Done,
                    };
                    transcript.returned(id, Some(outcome));
                }
                self.record(|events, at| events.beside(at, EventKind::Return { id, value }));
            }
            [op, key, ref value @ ..] => {
                let op = ["get", "put", "append"].into_iter().find(|it| *it == op).expect("an operation");
                let (key, value) = (key.to_owned(), value.first().map(|value| value.replace('_', " ")));
                let id = self.recorder.next();
                self.operations.push((client.clone(), id));
                if let Some(transcript) = &mut self.recorder.transcript {
                    transcript.asked(id, &key, value.as_deref());
                }
                self.record(|events, at| events.beside(at, EventKind::Call { id, client, op, key, value }));
            }
            _ => panic!("{what:?} is not a client's operation"),
        }
    }

    #[inline]
    fn named(&self, name: &str) -> usize {
        let is_it = |request: &Request| request.name.as_deref() == Some(name);
        self.requests.iter().rposition(is_it).unwrap_or_else(|| panic!("no request is called {name}"))
    }

    #[inline]
    fn request(&mut self, way: &str, what: &[&str]) {
        let (from, to) = way.split_once('>').expect("a way");
        let content = match what {
            ["vote", term, "last", last, ..] => {
                let (last_log_index, last_log_term) = entry(last);
                Content::RequestVote(RequestVote { term: number(term), last_log_index, last_log_term })
            }
            ["append", term, "after", prev, rest @ ..] => {
                let (prev_log_index, prev_log_term) = entry(prev);
                let entries = rest
                    .iter()
                    .filter_map(|word| word.split_once(':'))
                    .map(|(term, command)| Entry { term: number(term), command: parse_command(command) });
                let commit = rest.iter().position(|word| *word == "commit");
                Content::AppendEntries(AppendEntries {
                    term: number(term),
                    prev_log_index,
                    prev_log_term,
                    entries: entries.collect(),
                    leader_commit: commit.map_or(0, |at| number(rest[at + 1])),
                })
            }
            ["snapshot", term, "upto", last, rest @ ..] => {
                let (last_included_index, last_included_term) = entry(last);
                let data_bytes = self.saved_snapshot(from).unwrap_or(usize::from(!rest.contains(&"empty")));
                let term = number(term);
                let install = InstallSnapshot { term, last_included_index, last_included_term, data_bytes };
                Content::InstallSnapshot(install)
            }
            _ => Content::Other,
        };
        let name = what.iter().find(|word| word.starts_with('@')).map(|name| (*name).to_owned());
        let (from, to) = (Script::party(from), Script::party(to));
        let mut added = None::<Added>;
        for word in what.iter().filter_map(|word| word.strip_prefix('+')) {
            let added = added.get_or_insert_default();
            match word {
                "data" => added.data.push(1),
                "pre" => added.pre = true,
                _ => added.number = number(word),
            }
        }
        let said = self.transcribe(&from, what).filter(|_| content == Content::Other);
        let from = if what.contains(&"redirected") { crate::wording::LATE_COPY.to_owned() } else { from };
        self.requests.push(Request { name, from, to, content, added, said });
        let place = self.requests.len() - 1;
        self.step(place, Step::Sent, None);
        if what.contains(&"copied") {
            self.step(place, Step::Duplicated { of: MessageId(place as u64) }, None);
        }
        match what {
            [.., "sent"] | [.., "sent", _] => {}
            [.., "lost"] => self.step(place, Step::Dropped(Reason::Loss), None),
            [.., "late", ms] => self.step(place, Step::Delayed(Duration::from_millis(number(ms))), None),
            _ => {
                self.step(place, Step::Delivered, None);
                if let Some(at) = what.iter().position(|word| ["yes", "no"].contains(word)) {
                    self.answer(place, &what[at..]);
                }
            }
        }
    }

    /// In a service, records the commands in the words of a request, and returns its message.
    #[inline]
    fn transcribe(&mut self, from: &str, what: &[&str]) -> Option<Said> {
        let transcript = self.recorder.transcript.as_mut()?;
        let commands = what.iter().filter_map(|word| word.split_once(':'));
        commands.for_each(|(_, command)| transcript.add_command(&parse_bytes(command)));
        let mut said = Said { kind: "Request".to_owned(), ..Said::default() };
        let own = Vec::from_iter(self.operations.iter().filter(|(client, _)| client == from));
        match (what, own.last()) {
            (["carries", data, ..], _) => said.data = parse_bytes(data),
            (["ask", noun, part, ..], _) => {
                (said.kind, said.number) = ((*noun).to_owned(), Some(number(part)))
            }
            (_, Some((_, asked))) => {
                let operation = transcript.operation(*asked)?;
                said.texts = [Some(operation.key.clone()), operation.value.clone()];
                let numbers = match what {
                    ["id", "-", ..] => Vec::new(),
                    ["id", id, ..] => id.split(',').map(number).collect(),
                    _ => vec![Endpoint::of(from).clerk()? as i64, own.len() as i64],
                };
                said.number = numbers.first().copied().map(clerk_id);
                [said.msgid, said.config_num] = [1, 2].map(|at| numbers.get(at).copied());
            }
            _ => {}
        }
        Some(said)
    }

    #[inline]
    fn reply(&mut self, way: &str, what: &[&str]) {
        let (to, from) = way.split_once('<').expect("a way");
        let (asker, asked) = (Script::party(to), Script::party(from));
        let place = match what.iter().find(|word| word.starts_with('@')) {
            Some(name) => self.named(name),
            None => {
                let is_between = |request: &Request| request.from == asker && request.to == asked;
                self.requests.iter().rposition(is_between).expect("it was asked")
            }
        };
        self.answer(place, what);
    }

    #[inline]
    fn answer(&mut self, place: usize, what: &[&str]) {
        let request = &self.requests[place].content;
        let said = what.get(1).filter(|word| word.starts_with(|it: char| it.is_ascii_digit()));
        let term = said.map_or(request.term().unwrap_or(0), |term| number(term));
        let yes = what.first() == Some(&"yes");
        let reply = match request {
            _ if what.first() == Some(&"other") => Content::Other,
            Content::RequestVote(_) => Content::RequestVoteReply(RequestVoteReply { term, granted: yes }),
            Content::AppendEntries(_) => {
                Content::AppendEntriesReply(AppendEntriesReply { term, success: yes })
            }
            Content::InstallSnapshot(_) => Content::InstallSnapshotReply { term, plain: yes },
            _ => Content::Other,
        };
        let reply = match (&self.requests[place].said, what) {
            (Some(_), [kind, rest @ ..]) => {
                let is_content = |word: &&&str| !word.starts_with('@') && **word != "sent";
                let (data, texts): (Vec<&str>, _) =
                    rest.iter().filter(is_content).partition(|word| word.contains('='));
                let (kind, data) = ((*kind).to_owned(), parse_bytes(&data.concat()));
                let texts = [0, 1].map(|at| texts.get(at).copied().map(str::to_owned));
                labcodec::encode(&Said { kind, texts, data, ..Said::default() })
            }
            _ => labcodec::encode(&reply),
        };
        let (id, reply) = (self.recorder.next(), reply.expect("it has a small size"));
        self.step(place, Step::Sent, Some((id, &reply)));
        if !what.contains(&"sent") {
            self.step(place, Step::Delivered, Some((id, &reply)));
        }
    }

    /// Records a step of a request, or of its reply with this number.
    #[inline]
    fn step(&mut self, place: usize, step: Step, reply: Option<(u64, &[u8])>) {
        let Request { from, to, content, added, said, .. } = self.requests[place].clone();
        let (method, args) = match (added, said) {
            (_, Some(said)) => (&OF_SERVICE, labcodec::encode(&said)),
            (Some(added), None) => (&EXTENDED, labcodec::encode(&(content, added))),
            (None, None) => (&METHOD, labcodec::encode(&content)),
        };
        let args = args.expect("it has a small size");
        let (kind, from, to) = match reply {
            None => (Kind::Request, &from, &to),
            Some(_) => (Kind::Reply, &to, &from),
        };
        let (id, bytes) = reply.unwrap_or((place as u64, &args));
        let (id, call, bytes) = (MessageId(id), CallId(place as u64), Some(bytes));
        let envelope = Envelope { id, call, from, to, method, kind, args: &args, bytes };
        self.record(|events, at| events.message(at, &labrpc::Event { envelope, step }, neutral));
    }
}
