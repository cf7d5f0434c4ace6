//! [`Session`]: the meaning of a client's requests. It answers those about the connection, and turns the
//! others into commands for the store.

use std::ops::RangeInclusive;

use wildmatch::WildMatch;

use super::reply::{OK, Protocol, Reply};
use super::request::{MAX_WORDS, Request, integer};
use crate::layout::GROUPS;
use crate::replacement::REGISTER_KEY;
use crate::sharding::state::Change;
use crate::store::capacity::PADDING_KEY;
use crate::store::{Command, MAX_WRITE_BYTES};

/// The release of Redis whose answers we give. Clients choose their commands by it.
pub(crate) const REDIS_VERSION: &str = "7.0.0";
/// Maximum length of the names that a client gives itself, and of a pattern, in bytes.
const MAX_NAME_BYTES: usize = 1024;
const ANY: usize = usize::MAX;

/// The commands, with their numbers of arguments.
const COMMANDS: [(&str, RangeInclusive<usize>); 20] = [
    ("GET", 1..=1),
    ("SET", 2..=ANY),
    ("APPEND", 2..=2),
    ("DEL", 1..=ANY),
    ("EXISTS", 1..=ANY),
    ("STRLEN", 1..=1),
    ("PING", 0..=ANY),
    ("ECHO", 1..=1),
    ("INFO", 0..=ANY),
    ("HELLO", 0..=ANY),
    ("SELECT", 1..=1),
    ("CLIENT", 1..=ANY),
    ("CONFIG", 1..=ANY),
    ("COMMAND", 0..=ANY),
    ("QUIT", 0..=ANY),
    // Only the manager of a sharded store executes this one.
    ("GROUP", 2..=2),
    // These exist to be refused in the way that clients expect.
    ("AUTH", 1..=ANY),
    ("MULTI", 0..=0),
    ("EXEC", 0..=0),
    ("DISCARD", 0..=0),
];
const USEFUL_COMMANDS: usize = 15;

/// The action that a request calls for.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    Reply(Reply),
    Execute(Command),
    Change(Change),
    /// Answer with these sections of the server's status.
    Info(Vec<String>),
    /// Close the connection, after this reply.
    Close(Option<Reply>),
}

/// The values for `CONFIG GET`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Settings {
    pub(crate) max_clients: usize,
    pub(crate) max_store_bytes: usize,
}

#[derive(Default)]
pub(super) struct Session {
    pub(super) protocol: Protocol,
    id: usize,
    settings: Settings,
    name: String,
    library: [String; 2],
    transaction: Option<Transaction>,
}

/// The state between `MULTI` and `EXEC`. The labs' store cannot execute several commands as one, so they are
/// not even kept.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Transaction {
    Empty,
    Queued,
    Failed,
}

impl Session {
    pub(super) fn new(id: usize, settings: Settings) -> Session {
        Session { id, settings, ..Session::default() }
    }

    pub(super) fn handle(&mut self, request: Request) -> Action {
        let Request::Words(mut arguments) = request else { return self.reject(too_large()) };
        let typed = arguments.remove(0);
        // A web page can send a POST to this port, with commands as its body.
        if typed.eq_ignore_ascii_case(b"POST") || typed.eq_ignore_ascii_case(b"Host:") {
            return Action::Close(None);
        }
        let known = COMMANDS.iter().find(|(name, _)| typed.eq_ignore_ascii_case(name.as_bytes()));
        let Some((name, count)) = known else { return self.reject(unknown(&typed, &arguments)) };
        if *name == "EXEC" && !arguments.is_empty() {
            self.transaction = None;
            let why =
                "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command";
            return Action::Reply(Reply::error(why));
        } else if !count.contains(&arguments.len()) {
            return self.reject(wrong_count(name));
        }
        Action::Reply(match (*name, self.transaction) {
            ("QUIT", _) => return Action::Close(Some(OK)),
            ("MULTI" | "EXEC" | "DISCARD", _) => self.transact(name),
            (_, Some(transaction)) => {
                self.transaction = Some(transaction.max(Transaction::Queued));
                Reply::Simple("QUEUED")
            }
            ("PING", _) if arguments.is_empty() => Reply::Simple("PONG"),
            ("PING" | "ECHO", _) if arguments.len() == 1 => Reply::Bulk(arguments.remove(0)),
            _ => return self.with_text(name, arguments).unwrap_or_else(Action::Reply),
        })
    }

    fn reject(&mut self, error: Reply) -> Action {
        self.transaction = self.transaction.and(Some(Transaction::Failed));
        Action::Reply(error)
    }

    fn transact(&mut self, name: &str) -> Reply {
        let before = self.transaction;
        self.transaction = (name == "MULTI").then(|| before.unwrap_or(Transaction::Empty));
        match (name, before) {
            ("MULTI", None) | ("DISCARD", Some(_)) => OK,
            ("MULTI", Some(_)) => Reply::error("ERR MULTI calls can not be nested"),
            (_, None) => Reply::error(format!("ERR {name} without MULTI")),
            (_, Some(Transaction::Empty)) => Reply::EmptyList,
            (_, Some(Transaction::Queued)) => Reply::error(
                "EXECABORT Transaction discarded because of: this store has no transactions. Send the commands \
                 without MULTI; in redis-py, use pipeline(transaction=False)",
            ),
            (_, Some(Transaction::Failed)) => {
                Reply::error("EXECABORT Transaction discarded because of previous errors.")
            }
        }
    }

    /// The commands whose arguments are text.
    fn with_text(&mut self, name: &str, arguments: Vec<Vec<u8>>) -> Result<Action, Reply> {
        let arguments: Result<Vec<String>, _> = arguments.into_iter().map(String::from_utf8).collect();
        let arguments =
            arguments.map_err(|_| Reply::error("ERR this store keeps text: the request is not UTF-8"))?;
        let words = || arguments.iter().map(String::as_str).collect::<Vec<_>>();
        Ok(Action::Reply(match name {
            "INFO" => return Ok(Action::Info(arguments)),
            "GROUP" => match Change::parse(&arguments[0], &arguments[1]) {
                Some(change) => return Ok(Action::Change(change)),
                None => {
                    Reply::error(format!("ERR GROUP takes JOIN or LEAVE, and a group from 1 to {GROUPS}"))
                }
            },
            "HELLO" => self.hello(&words())?,
            "CLIENT" => self.client(&words())?,
            "CONFIG" => self.config(&words()),
            "COMMAND" => command(&words()),
            "SELECT" => select(&arguments[0]),
            "AUTH" => auth(arguments.len()),
            "PING" => wrong_count(name),
            _ => return for_store(name, arguments).map(Action::Execute),
        }))
    }

    /// `HELLO [version [AUTH name password] [SETNAME name]]`
    fn hello(&mut self, words: &[&str]) -> Result<Reply, Reply> {
        let protocol = match words.first().map(|version| integer(version.as_bytes())) {
            None => self.protocol,
            Some(Some(2)) => Protocol::Resp2,
            Some(Some(3)) => Protocol::Resp3,
            Some(Some(_)) => return Err(Reply::error("NOPROTO unsupported protocol version")),
            Some(None) => return Err(Reply::error("ERR Protocol version is not an integer or out of range")),
        };
        let (mut options, mut name) = (words.get(1..).unwrap_or_default(), self.name.clone());
        while let [option, rest @ ..] = options {
            (name, options) = match (&*option.to_ascii_uppercase(), rest) {
                ("AUTH", [_, _, ..]) => return Err(auth(2)),
                ("SETNAME", [name, rest @ ..]) => (client_name(name)?, rest),
                _ => return Err(Reply::error(format!("ERR Syntax error in HELLO option '{option:.128}'"))),
            };
        }
        (self.protocol, self.name) = (protocol, name);
        Ok(Reply::Map(vec![
            ("server", Reply::text("raft-labs")),
            ("version", Reply::text(REDIS_VERSION)),
            ("proto", Reply::Number(protocol as usize)),
            ("id", Reply::Number(self.id)),
            ("mode", Reply::text("standalone")),
            ("role", Reply::text("master")),
            ("modules", Reply::EmptyList),
        ]))
    }

    fn client(&mut self, words: &[&str]) -> Result<Reply, Reply> {
        let Session { id, name, library: [library, version], protocol, .. } = self;
        let (setting, value) = match (&*words[0].to_ascii_uppercase(), &words[1..]) {
            ("ID", []) => return Ok(Reply::Number(*id)),
            ("GETNAME", []) => return Ok(if name.is_empty() { Reply::Nothing } else { Reply::text(&*name) }),
            ("INFO", []) => {
                let resp = *protocol as usize;
                let info =
                    format!("id={id} name={name} db=0 resp={resp} lib-name={library} lib-ver={version}\n");
                return Ok(Reply::Verbatim(info));
            }
            ("SETNAME", [value]) => (name, value),
            ("SETINFO", [what, value]) if what.eq_ignore_ascii_case("LIB-NAME") => (library, value),
            ("SETINFO", [what, value]) if what.eq_ignore_ascii_case("LIB-VER") => (version, value),
            ("SETINFO", [what, _]) => {
                return Err(Reply::error(format!("ERR Unrecognized option '{what:.128}'")));
            }
            (known @ ("ID" | "GETNAME" | "INFO" | "SETNAME" | "SETINFO"), _) => {
                return Err(wrong_count(&format!("client|{known}")));
            }
            _ => return Err(unknown_subcommand(words[0], "ID, INFO, GETNAME, SETNAME, SETINFO")),
        };
        *setting = client_name(value)?;
        Ok(OK)
    }

    fn config(&self, words: &[&str]) -> Reply {
        let patterns = match (&*words[0].to_ascii_uppercase(), &words[1..]) {
            ("GET", []) => return wrong_count("config|get"),
            ("GET", patterns) => patterns,
            ("SET", _) => {
                return Reply::error("ERR CONFIG SET failed: this store has no settings, and no password");
            }
            _ => return unknown_subcommand(words[0], "GET"),
        };
        if patterns.iter().any(|pattern| pattern.len() > MAX_NAME_BYTES || pattern.contains(['[', '\\'])) {
            return Reply::error("ERR this store takes only short patterns with * and ?");
        }
        let patterns: Vec<_> =
            patterns.iter().map(|pattern| WildMatch::new(&pattern.to_lowercase())).collect();
        // Each write is logged, and is on the disk before the answer.
        let settings = [
            ("appendfsync", "always".to_owned()),
            ("appendonly", "yes".to_owned()),
            ("databases", "1".to_owned()),
            ("maxclients", self.settings.max_clients.to_string()),
            ("maxmemory", self.settings.max_store_bytes.to_string()),
            ("maxmemory-policy", "noeviction".to_owned()),
            ("save", String::new()),
        ];
        let asked =
            settings.into_iter().filter(|(name, _)| patterns.iter().any(|pattern| pattern.matches(name)));
        Reply::Map(asked.map(|(name, value)| (name, Reply::text(value))).collect())
    }
}

fn for_store(name: &str, mut arguments: Vec<String>) -> Result<Command, Reply> {
    let is_write = matches!(name, "SET" | "APPEND");
    if is_write && arguments.len() > 2 {
        return Err(Reply::error("ERR syntax error: SET takes no options in this store"));
    }
    if arguments.iter().map(String::len).sum::<usize>() > MAX_WRITE_BYTES {
        return Err(too_large());
    }
    let value = if is_write { arguments.remove(1) } else { String::new() };
    if arguments.iter().any(|key| key == PADDING_KEY || key == REGISTER_KEY) {
        return Err(Reply::error("ERR this key is reserved"));
    }
    Ok(match name {
        "GET" => Command::Get(arguments.remove(0)),
        "STRLEN" => Command::Length(arguments.remove(0)),
        "SET" => Command::Set(arguments.remove(0), value),
        "APPEND" => Command::Append(arguments.remove(0), value),
        "EXISTS" => Command::Exists(arguments),
        "DEL" => Command::Delete(arguments),
        _ => unreachable!("{name} is in COMMANDS, but has no code"),
    })
}

/// `redis-cli` and other clients ask for descriptions of the commands, and work without any.
fn command(words: &[&str]) -> Reply {
    match words.first().map(|word| word.to_ascii_uppercase()).as_deref() {
        None => Reply::EmptyList,
        Some("DOCS") => Reply::Map(Vec::new()),
        Some("COUNT") => Reply::Number(COMMANDS.len()),
        Some(_) => unknown_subcommand(words[0], "COUNT, DOCS"),
    }
}

fn select(database: &str) -> Reply {
    match integer(database.as_bytes()) {
        Some(0) => OK,
        Some(_) => Reply::error("ERR DB index is out of range"),
        None => Reply::error("ERR value is not an integer or out of range"),
    }
}

/// Every password is refused, so that nobody believes that one protects the store.
fn auth(arguments: usize) -> Reply {
    Reply::error(match arguments {
        1 => {
            "ERR AUTH <password> called without any password configured for the default user. Are you sure your \
             configuration is correct?"
        }
        2 => "WRONGPASS invalid username-password pair or user is disabled.",
        _ => "ERR syntax error",
    })
}

fn client_name(name: &str) -> Result<String, Reply> {
    if name.len() > MAX_NAME_BYTES {
        Err(Reply::error(format!("ERR Client names cannot be longer than {MAX_NAME_BYTES} bytes.")))
    } else if name.bytes().all(|byte| byte.is_ascii_graphic()) {
        Ok(name.to_owned())
    } else {
        Err(Reply::error("ERR Client names cannot contain spaces, newlines or special characters."))
    }
}

fn too_large() -> Reply {
    Reply::error(format!(
        "ERR string exceeds maximum allowed size: a command may have {MAX_WORDS} words, and {MAX_WRITE_BYTES} bytes \
         in its keys and value together"
    ))
}

fn wrong_count(name: &str) -> Reply {
    Reply::error(format!("ERR wrong number of arguments for '{}' command", name.to_ascii_lowercase()))
}

fn unknown(name: &[u8], arguments: &[Vec<u8>]) -> Reply {
    let shown = |word: &[u8]| String::from_utf8_lossy(&word[..word.len().min(128)]).into_owned();
    let arguments: String = arguments.iter().take(8).map(|word| format!("'{}' ", shown(word))).collect();
    let known: Vec<&str> = COMMANDS[..USEFUL_COMMANDS].iter().map(|(name, _)| *name).collect();
    Reply::error(format!(
        "ERR unknown command '{}', with args beginning with: {arguments}(this store has {})",
        shown(name),
        known.join(", ")
    ))
}

fn unknown_subcommand(name: &str, known: &str) -> Reply {
    Reply::error(format!("ERR unknown subcommand '{name:.128}'. This store has {known}."))
}
