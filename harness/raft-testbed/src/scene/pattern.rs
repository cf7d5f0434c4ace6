//! Patterns, which select the messages that a line of a scenario means.
//!
//! ```text
//! vote A -> C in T held
//! ```
//!
//! A pattern has a kind, a sender, a receiver and conditions. `harness/raft-testbed/scenarios.md` describes them.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::scene::message::{Kind, Message, Place};

/// The meanings of names.
#[derive(Clone, Debug, Default)]
pub struct Names {
    /// The number of servers. The numbers below it name them.
    pub count: usize,
    /// The end of each command after its name. No two attempts have a command in common.
    pub suffix: String,
    pub servers: BTreeMap<String, usize>,
    pub terms: BTreeMap<String, u64>,
    pub commands: BTreeMap<String, Command>,
}

impl Names {
    pub fn of<const N: usize>(servers: [(&str, usize); N]) -> Names {
        Names::of_slice(&servers)
    }

    fn of_slice(servers: &[(&str, usize)]) -> Names {
        let mut names = Names::default();
        names.servers.extend(servers.iter().map(|&(name, server)| (name.to_owned(), server)));
        names
    }

    pub fn server(&self, name: &str) -> Result<usize, String> {
        self.known_server(name).ok_or_else(|| match name.parse::<usize>() {
            Ok(_) => format!("expected a server from 0 to {}, found `{name}`", self.count.saturating_sub(1)),
            Err(_) => unknown("server", name),
        })
    }

    pub fn known_server(&self, name: &str) -> Option<usize> {
        match name.parse() {
            Ok(number) => (number < self.count).then_some(number),
            Err(_) => self.servers.get(name).copied(),
        }
    }

    pub fn term(&self, name: &str) -> Result<u64, String> {
        self.known_term(name).ok_or_else(|| unknown("term", name))
    }

    fn known_term(&self, name: &str) -> Option<u64> {
        name.parse().ok().or_else(|| self.terms.get(name).copied())
    }

    pub fn check_command(&self, name: &str) -> Result<(), String> {
        self.commands.get(name).filter(|it| it.index > 0).map(drop).ok_or_else(|| unknown("command", name))
    }
}

fn unknown(what: &str, name: &str) -> String {
    format!("expected a {what} that was named earlier, found `{name}`")
}

/// A command of the scenario.
#[derive(Clone, Debug, Default)]
pub struct Command {
    /// The command as it was given to `start`.
    pub bytes: Vec<u8>,
    /// Index and term at which a leader put it, or zeros before that.
    pub index: u64,
    pub term: u64,
}

/// One condition on a message.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Condition {
    /// The request is from this term.
    In(String),
    /// The request is from a later term than this.
    After(String),
    /// The request is from this term or an earlier one.
    Until(String),
    /// The vote was granted, or the append succeeded.
    Yes,
    No,
    /// An append with entries, or without.
    Entries,
    Empty,
    /// An append with this command among its entries.
    Holds(String),
    /// The message extends to this command's index or beyond.
    UpTo(String),
    /// The message ends before this command's index.
    Short(String),
    /// An append whose entries begin directly after this command's index.
    Behind(String),
    /// An append whose entries begin directly after this command's index, but which gives that index another
    /// term.
    MisplacedAt(String),
    /// The last entry that the message concerns has this command's index and term.
    EndsAt(String),
    EndsElsewhere(String),
    /// An append that says that this command is committed, or one that does not.
    Commits(String),
    CommitsLess(String),
    /// Where the message is now.
    At(Place),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kinds {
    Any,
    Candidacy,
    Only(Kind),
}

/// Selects messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern {
    /// The words as they were written.
    text: String,
    kind: Kinds,
    /// `None`: any server.
    from: Option<String>,
    to: Option<String>,
    conditions: Vec<Condition>,
    /// Select only messages that are sent from now on.
    pub new: bool,
}

/// The words of a pattern that selects `message`, and as far as possible no message with another meaning.
pub fn words_for(message: &Message, names: &Names) -> String {
    let Message { kind, yes, last, .. } = *message;
    let last = names.commands.iter().find(|(_, command)| (command.index, command.term) == last);
    let naming = |word| last.map(|(name, _)| format!(" {word} {name}"));
    let either = |if_yes, if_no| String::from(if yes { if_yes } else { if_no });
    let details = match kind {
        Kind::Other | Kind::OtherReply => String::new(),
        Kind::VoteReply | Kind::PreVoteReply => either(" granted", " denied"),
        Kind::Append if message.commands.is_empty() => " empty".to_owned(),
        Kind::Append => naming("holds").unwrap_or(" entries".to_owned()),
        Kind::AppendReply => either(" accepted", " rejected") + &naming("up-to").unwrap_or_default(),
        Kind::Vote | Kind::PreVote | Kind::Snapshot | Kind::SnapshotReply => String::new(),
    };
    call_of(message) + &details
}

/// The words of a pattern that selects the messages with the kind, the servers and the term of `message`.
pub(super) fn call_of(&Message { kind, from, to, asked_in, .. }: &Message) -> String {
    let kinds = Kind::NAMES.iter().filter(|(_, its)| *its == kind);
    let words = format!("{} {from} -> {to}", String::from_iter(kinds.map(|(name, _)| *name)));
    if matches!(kind, Kind::Other | Kind::OtherReply) { words } else { format!("{words} in {asked_in}") }
}

/// Parses a pattern. Panics if the words are not a pattern, because they are part of a test.
pub fn pattern(words: &str) -> Pattern {
    Pattern::parse(&words.split(' ').collect::<Vec<_>>()).expect("it is a pattern")
}

impl Pattern {
    /// Parses a pattern. The error says what was expected.
    pub fn parse(words: &[&str]) -> Result<Pattern, String> {
        let [kind, from, "->", to, rest @ ..] = words else {
            return Err(format!(
                "expected a message such as `vote A -> B`, found `{}`: a kind, a server, `->`, a server, conditions",
                words.join(" ")
            ));
        };
        let known = || Kind::NAMES.map(|(name, _)| name).join(", ");
        let kind = match *kind {
            "any" => Kinds::Any,
            "candidacy" => Kinds::Candidacy,
            name => match Kind::NAMES.iter().find(|(known, _)| *known == name) {
                Some(&(_, kind)) => Kinds::Only(kind),
                None => {
                    return Err(format!(
                        "expected a kind of message, found `{name}`: any, candidacy, {}",
                        known()
                    ));
                }
            },
        };
        let server = |name: &str| (name != "*").then(|| name.to_string());
        let mut pattern = Pattern {
            text: words.join(" "),
            kind,
            from: server(from),
            to: server(to),
            conditions: Vec::new(),
            new: false,
        };
        let mut rest = rest.iter();
        while let Some(&word) = rest.next() {
            let mut name = || {
                let name = rest
                    .next()
                    .ok_or(format!("expected a name after `{word}`, found the end of the line"))?;
                Ok::<_, String>((*name).to_string())
            };
            let condition = match word {
                "new" => {
                    pattern.new = true;
                    continue;
                }
                "in" => Condition::In(name()?),
                "after" => Condition::After(name()?),
                "until" => Condition::Until(name()?),
                "granted" | "accepted" => Condition::Yes,
                "denied" | "rejected" | "refused" => Condition::No,
                "entries" => Condition::Entries,
                "empty" => Condition::Empty,
                "holds" => Condition::Holds(name()?),
                "up-to" => Condition::UpTo(name()?),
                "short-of" => Condition::Short(name()?),
                "behind" => Condition::Behind(name()?),
                "misplaced-at" => Condition::MisplacedAt(name()?),
                "ends-at" => Condition::EndsAt(name()?),
                "not-ends-at" => Condition::EndsElsewhere(name()?),
                "commits" => Condition::Commits(name()?),
                "not-commits" => Condition::CommitsLess(name()?),
                "sent" => Condition::At(Place::Sent),
                "held" => Condition::At(Place::Held),
                "delivered" => Condition::At(Place::Delivered),
                "dropped" => Condition::At(Place::Dropped),
                other => {
                    return Err(format!(
                        "expected a condition, found `{other}`: in T, after T, until T, granted, denied, \
                         accepted, rejected, entries, empty, holds x, up-to x, short-of x, behind x, \
                         misplaced-at x, ends-at x, not-ends-at x, commits x, not-commits x, sent, held, \
                         delivered, dropped, new"
                    ));
                }
            };
            pattern.conditions.push(condition);
        }
        Ok(pattern)
    }

    /// The words of the pattern, with the numbers of its servers.
    pub fn shown(&self, names: &Names) -> String {
        let shown = |word: &str| names.servers.get(word).map_or(word.to_owned(), ToString::to_string);
        Vec::from_iter(self.text.split(' ').map(shown)).join(" ")
    }

    /// The words of the pattern, with the numbers of its servers and terms.
    pub(super) fn with_numbers(&self, names: &Names) -> String {
        let shown = |word: &str| names.terms.get(word).map_or(word.to_owned(), ToString::to_string);
        Vec::from_iter(self.shown(names).split(' ').map(shown)).join(" ")
    }

    /// The messages that the pattern selects, for a student: "AppendEntries from server 0 (term 2, delivered)".
    pub(super) fn in_words(&self, names: &Names) -> String {
        let kind = match self.kind {
            Kinds::Any => "message",
            Kinds::Candidacy => "RequestVote or pre-vote",
            Kinds::Only(kind) => kind.in_words(),
        };
        let [from, to] = self.ends(names);
        let end = |word, server: Option<usize>| {
            server.map_or(String::new(), |server| format!(" {word} server {server}"))
        };
        let conditions = self.conditions.iter().filter_map(|condition| condition.in_words(names));
        let conditions = match Vec::from_iter(conditions).join(", ") {
            none if none.is_empty() => none,
            conditions => format!(" ({conditions})"),
        };
        let new = if self.new { "new " } else { "" };
        format!("{new}{kind}{}{}{conditions}", end("from", from), end("to", to))
    }

    /// The sender and the receiver, if the pattern allows only one.
    pub(super) fn ends(&self, names: &Names) -> [Option<usize>; 2] {
        [&self.from, &self.to].map(|name| names.known_server(name.as_ref()?))
    }

    /// The first command whose index a condition compares.
    pub(super) fn compared_command<'a>(&self, names: &'a Names) -> Option<&'a Command> {
        use Condition::*;
        self.conditions.iter().find_map(|condition| match condition {
            UpTo(name) | Short(name) | Behind(name) | MisplacedAt(name) | EndsAt(name)
            | EndsElsewhere(name) | Commits(name) | CommitsLess(name) => names.commands.get(name),
            _ => None,
        })
    }

    /// The kind, the sender and the receiver, if the pattern names one of each.
    pub(super) fn exact(&self) -> Option<(Kind, &str, &str)> {
        let Kinds::Only(kind) = self.kind else { return None };
        Some((kind, self.from.as_deref()?, self.to.as_deref()?))
    }

    /// The kind, the sender and the receiver, if the pattern has one kind and no condition. `None` is any server.
    pub(super) fn unconditional(&self) -> Option<(Kind, Option<&str>, Option<&str>)> {
        let Kinds::Only(kind) = self.kind else { return None };
        self.conditions.is_empty().then_some((kind, self.from.as_deref(), self.to.as_deref()))
    }

    /// The sender, if the pattern names one and selects only messages of a leader.
    pub(super) fn leader(&self, names: &Names) -> Option<usize> {
        let is_of_leader = matches!(self.kind, Kinds::Only(Kind::Append | Kind::Snapshot));
        names.known_server(self.from.as_ref().filter(|_| is_of_leader)?)
    }

    /// The term of the request, if the pattern allows only one.
    pub(super) fn term(&self, names: &Names) -> Option<u64> {
        self.conditions.iter().find_map(|condition| match condition {
            Condition::In(name) => names.known_term(name),
            _ => None,
        })
    }

    /// Whether the pattern has a condition on the last entry that a message concerns.
    pub(super) fn is_about_last_entry(&self) -> bool {
        use Condition::{EndsAt, EndsElsewhere, Short, UpTo};
        self.conditions
            .iter()
            .any(|condition| matches!(condition, UpTo(_) | Short(_) | EndsAt(_) | EndsElsewhere(_)))
    }

    /// Whether the pattern allows this sender.
    pub fn may_be_from(&self, server: usize, names: &Names) -> bool {
        self.from.as_ref().is_none_or(|name| names.known_server(name) == Some(server))
    }

    /// Returns an error unless all names are known.
    pub fn check_names(&self, names: &Names) -> Result<(), String> {
        use Condition::*;
        self.from.iter().chain(&self.to).try_for_each(|name| names.server(name).map(drop))?;
        self.conditions.iter().try_for_each(|condition| match condition {
            In(name) | After(name) | Until(name) => names.term(name).map(drop),
            // A rule may wait for a command that is given later.
            Holds(name) if names.commands.contains_key(name) => Ok(()),
            Holds(name) | UpTo(name) | Short(name) | Behind(name) | MisplacedAt(name) | EndsAt(name)
            | EndsElsewhere(name) | Commits(name) | CommitsLess(name) => names.check_command(name),
            Yes | No | Entries | Empty | At(_) => Ok(()),
        })
    }

    /// Adds the names to which a wait for this pattern gives a meaning. Returns an error unless all others are known.
    pub fn introduce(&self, names: &mut Names) -> Result<(), String> {
        names.servers.extend(self.from.iter().chain(&self.to).map(|name| (name.clone(), 0)));
        for condition in &self.conditions {
            match condition {
                Condition::In(name) if names.known_term(name).is_none() => {
                    _ = names.terms.insert(name.clone(), 0)
                }
                _ => {}
            }
        }
        self.check_names(names)
    }

    /// Whether the pattern selects messages of any kind between these servers, including a solution's own
    /// kinds.
    pub fn matches_any(&self, from: usize, to: usize, names: &Names) -> bool {
        let is_to = self.to.as_ref().is_none_or(|name| names.known_server(name) == Some(to));
        self.kind == Kinds::Any && self.conditions.is_empty() && self.may_be_from(from, names) && is_to
    }

    fn matches_kind(&self, message: &Message) -> bool {
        match (self.kind, message.kind) {
            // A condition would take the term of a pre-vote for its sender's.
            (Kinds::Any, Kind::PreVote | Kind::PreVoteReply | Kind::Other | Kind::OtherReply) => {
                self.conditions.is_empty()
            }
            (Kinds::Any, _) => true,
            (Kinds::Candidacy, Kind::PreVote) => message.last.0 > 0 && message.last.1 > 0,
            (Kinds::Candidacy, kind) => kind == Kind::Vote,
            (Kinds::Only(wanted), kind) => kind == wanted,
        }
    }

    /// Whether the pattern may select `message`, whatever the names without a meaning come to mean.
    pub fn may_match(&self, message: &Message, names: &Names) -> bool {
        self.matches_kind(message) && (self.check_names(names).is_err() || self.matches(message, names))
    }

    /// Whether the pattern selects `message`.
    pub fn matches(&self, message: &Message, names: &Names) -> bool {
        self.bind(message, names).is_some()
    }

    /// If the pattern selects `message`, returns `names` with a meaning for each name that had none.
    pub fn bind<'a>(&self, message: &Message, names: &'a Names) -> Option<Cow<'a, Names>> {
        if !self.matches_kind(message) {
            return None;
        }
        let mut given = Cow::Borrowed(names);
        let mut server = |name: &Option<String>, server: usize| match name {
            None => true,
            Some(name) => match given.known_server(name) {
                Some(known) => known == server,
                None if given.servers.values().any(|&other| other == server) => false,
                None => given.to_mut().servers.insert(name.clone(), server).is_none(),
            },
        };
        let fits = server(&self.from, message.from)
            && server(&self.to, message.to)
            && self.conditions.iter().all(|condition| condition.holds(message, &mut given));
        fits.then_some(given)
    }
}

impl Condition {
    /// `None` if the condition names a term that has no meaning yet, and so allows every message.
    fn in_words(&self, names: &Names) -> Option<String> {
        let index = |name: &String| names.commands.get(name).map_or(0, |command| command.index);
        let command = |name: &String| format!("`{name}{}`", names.suffix);
        Some(match self {
            Condition::In(name) => format!("in term {}", names.known_term(name)?),
            Condition::After(name) => format!("in a term after {}", names.known_term(name)?),
            Condition::Until(name) => format!("in a term up to {}", names.known_term(name)?),
            Condition::Yes => "granted or accepted".to_owned(),
            Condition::No => "rejected".to_owned(),
            Condition::Entries => "with entries".to_owned(),
            Condition::Empty => "without entries".to_owned(),
            Condition::Holds(name) => format!("with {}", command(name)),
            Condition::UpTo(name) => format!("up to index {} or beyond", index(name)),
            Condition::Short(name) => format!("ending before index {}", index(name)),
            Condition::Behind(name) => format!("after index {}", index(name)),
            Condition::MisplacedAt(name) => format!("after index {} with another term", index(name)),
            Condition::EndsAt(name) => format!("ending with {}", command(name)),
            Condition::EndsElsewhere(name) => format!("not ending with {}", command(name)),
            Condition::Commits(name) => format!("with leader_commit {} or more", index(name)),
            Condition::CommitsLess(name) => format!("with leader_commit below {}", index(name)),
            Condition::At(Place::Sent) => "on its way".to_owned(),
            Condition::At(Place::Held) => "held".to_owned(),
            Condition::At(Place::Delivered) => "delivered".to_owned(),
            Condition::At(Place::Dropped) => "dropped".to_owned(),
        })
    }

    fn holds(&self, message: &Message, names: &mut Cow<'_, Names>) -> bool {
        let index = |name: &String| names.commands.get(name).map_or(u64::MAX, |command| command.index);
        let place = |name: &String| names.commands.get(name).map(|command| (command.index, command.term));
        match self {
            Condition::In(name) => match names.known_term(name) {
                Some(term) => term == message.asked_in,
                None => names.to_mut().terms.insert(name.clone(), message.asked_in).is_none(),
            },
            Condition::After(name) => names.known_term(name).is_some_and(|term| message.asked_in > term),
            Condition::Until(name) => names.known_term(name).is_some_and(|term| message.asked_in <= term),
            Condition::Yes => message.yes,
            Condition::No => !message.yes,
            Condition::Entries => !message.commands.is_empty(),
            Condition::Empty => message.commands.is_empty(),
            Condition::Holds(name) => {
                let suffix = Some(names.suffix.as_bytes());
                message.commands.iter().any(|command| command.strip_prefix(name.as_bytes()) == suffix)
            }
            Condition::UpTo(name) => message.last.0 >= index(name),
            Condition::Short(name) => message.last.0 < index(name),
            Condition::Behind(name) => message.prev.0 == index(name),
            Condition::MisplacedAt(name) => {
                place(name).is_some_and(|(index, term)| message.prev.0 == index && message.prev.1 != term)
            }
            Condition::EndsAt(name) => Some(message.last) == place(name),
            Condition::EndsElsewhere(name) => Some(message.last) != place(name),
            Condition::Commits(name) => message.commit >= index(name),
            Condition::CommitsLess(name) => message.commit < index(name),
            Condition::At(place) => message.place == *place,
        }
    }
}
