//! [`Reply`]: an answer to a client, in RESP2 or RESP3.

use std::io::{self, Write};

use crate::adapter::WriteError;
use crate::job::StoreError;
use crate::layout::{MAX_KEY_BYTES, MAX_VALUE_BYTES};
use crate::store::Answer;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    Simple(&'static str),
    Error(String),
    Number(usize),
    Bulk(Vec<u8>),
    /// Text for people, which RESP3 marks as such.
    Verbatim(String),
    Nothing,
    EmptyList,
    Map(Vec<(&'static str, Reply)>),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Protocol {
    #[default]
    Resp2 = 2,
    Resp3 = 3,
}

pub(super) const OK: Reply = Reply::Simple("OK");

impl Reply {
    pub(super) fn error(text: impl Into<String>) -> Reply {
        Reply::Error(text.into())
    }

    pub(super) fn text(text: impl Into<String>) -> Reply {
        Reply::Bulk(text.into().into_bytes())
    }

    pub(super) fn write(&self, protocol: Protocol, out: &mut impl Write) -> io::Result<()> {
        let resp3 = protocol == Protocol::Resp3;
        match self {
            Reply::Simple(text) => write!(out, "+{text}\r\n"),
            Reply::Error(text) => write!(out, "-{}\r\n", text.replace(['\r', '\n'], " ")),
            Reply::Number(number) => write!(out, ":{number}\r\n"),
            Reply::Bulk(bytes) => {
                write!(out, "${}\r\n", bytes.len())?;
                out.write_all(bytes)?;
                out.write_all(b"\r\n")
            }
            Reply::Verbatim(text) if resp3 => write!(out, "={}\r\ntxt:{text}\r\n", text.len() + 4),
            Reply::Verbatim(text) => write!(out, "${}\r\n{text}\r\n", text.len()),
            Reply::Nothing => out.write_all(if resp3 { b"_\r\n" } else { b"$-1\r\n" }),
            Reply::EmptyList => out.write_all(b"*0\r\n"),
            Reply::Map(pairs) => {
                // RESP2 has no maps, so keys and values alternate.
                if resp3 {
                    write!(out, "%{}\r\n", pairs.len())
                } else {
                    write!(out, "*{}\r\n", 2 * pairs.len())
                }?;
                pairs.iter().try_for_each(|(key, value)| {
                    Reply::text(*key).write(protocol, out)?;
                    value.write(protocol, out)
                })
            }
        }
    }
}

impl From<Answer> for Reply {
    fn from(answer: Answer) -> Reply {
        match answer {
            Answer::Done => OK,
            Answer::Value(value) if value.is_empty() => Reply::Nothing,
            Answer::Value(value) => Reply::text(value),
            Answer::Number(number) => Reply::Number(number),
        }
    }
}

/// Clients choose an exception by the first word. None of these makes a client repeat its command by itself.
impl From<StoreError> for Reply {
    fn from(failure: StoreError) -> Reply {
        Reply::error(match failure {
            StoreError::NoMajority => "CLUSTERDOWN this server cannot reach a majority; nothing was executed",
            StoreError::Late => "TRYAGAIN no leader has answered in time; nothing was executed",
            StoreError::Full => "OOM command not allowed when used memory > 'maxmemory'. DEL makes room",
            StoreError::Unknown => {
                "UNKNOWN the outcome is unknown: no answer came in time, and the write may have been executed or \
                 may be executed later"
            }
            StoreError::Write(WriteError::Maybe) => {
                "UNKNOWN the outcome is unknown: the clerk's put has returned Maybe, so the write was executed once \
                 or not at all"
            }
            StoreError::Write(WriteError::ShardFull) => "OOM the shard of this key is full. DEL makes room",
            StoreError::Write(WriteError::TooLong) => {
                return Reply::error(format!(
                    "ERR string exceeds maximum allowed size: a key may have {MAX_KEY_BYTES} bytes, and a value \
                     {MAX_VALUE_BYTES}"
                ));
            }
        })
    }
}
