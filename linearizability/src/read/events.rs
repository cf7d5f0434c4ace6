//! Converts the events of a Jepsen history to operations on a register.
//!
//! A process invokes an operation and completes it with `:ok` (it took effect), `:fail` (it did not), or
//! `:info` (unknown; the process then issues no more operations). Stamps are the positions of the events.
//!
//! Failed operations are left out, as in Jepsen's own checker. This includes a failed `cas`. Clients report
//! `:fail` if the register held another value, but also if they could reach no server, so a failure does not
//! show which value the register had.
//!
//! Either no operation has a key and there is one register, or every operation has one and each key has its
//! own register.

use std::collections::{HashMap, HashSet};

use crate::history::{History, Mark, Operation, Returned};
use crate::models::{CasInput, CasOutput, Keyed};
use crate::text::Text;

use super::edn_syntax::{Datum, Form};
use super::error::{Position, ReadError};
use super::parsed::Parsed;

/// Combines events into operations.
#[derive(Debug, Default)]
pub(super) struct Events {
    /// The key is empty if there is only one register.
    operations: Vec<Operation<Keyed<CasInput>, CasOutput>>,
    /// The keys of all operations; `None` if there is only one register without a key.
    keys: HashMap<Option<String>, Text>,
    /// For each client process, the index of its unfinished operation, and the name, such as `read`.
    open: HashMap<u64, (usize, String)>,
    /// The operations that did not take effect.
    failed: HashSet<usize>,
    marks: Vec<Mark>,
    stamp: u64,
}

impl Events {
    pub(super) fn mark(&mut self, text: String) {
        self.stamp += 1;
        self.marks.push(Mark { at: self.stamp, text });
    }

    /// Adds an event of a process: the process, the type of the event, the function, and the value.
    pub(super) fn add(
        &mut self,
        at: Position,
        [process, kind, f]: [&Form; 3],
        value: &Datum,
    ) -> Result<(), ReadError> {
        let error = |message: &str| ReadError::new(at, message);
        let client = match process.datum {
            Datum::Integer(number) => {
                u64::try_from(number).or_else(|_| process.error("a process is not negative"))?
            }
            _ => return process.error("the process is a number"),
        };
        let (event, f) = (kind.keyword()?, f.keyword()?);
        self.stamp += 1;
        if event == "invoke" {
            let (key, value) = split_key(f, value)?;
            let input = match (f, value) {
                ("read", _) => CasInput::Read,
                ("write", _) => {
                    CasInput::Write(integer(value).ok_or_else(|| error("a write takes one value"))?)
                }
                ("cas", _) => pair(value).ok_or_else(|| error("a cas takes a pair of values"))?,
                _ => return Err(error(&format!("a register knows read, write and cas, not {f:?}"))),
            };
            if self.open.insert(client, (self.operations.len(), f.to_owned())).is_some() {
                return Err(error(&format!("process {client} invokes while its last operation is open")));
            }
            // Either all earlier operations have a key or none has, so it is enough to compare with one.
            if self.keys.keys().next().is_some_and(|other| other.is_some() != key.is_some()) {
                return Err(error("some operations name a key, as [key value], and others do not"));
            }
            // Operations with the same key share its memory.
            let text = |key: &Option<String>| Text::from(key.as_deref().unwrap_or(""));
            let key = self.keys.entry(key).or_insert_with_key(text).clone();
            let mut operation = Operation::pending(client, self.stamp, Keyed { key, input });
            operation.note = format!("line {}", at.0);
            self.operations.push(operation);
            return Ok(());
        }
        if !["ok", "fail", "info"].contains(&event) {
            return kind.error("expected :invoke, :ok, :fail or :info");
        }
        let Some((id, invoked)) = self.open.remove(&client) else {
            return Err(error(&format!("process {client} completes what it did not invoke")));
        };
        if invoked != f {
            return Err(error(&format!("process {client} completes a {f}, but invoked a {invoked}")));
        }
        if event == "fail" {
            self.failed.insert(id);
        }
        // The key and the value matter only if the operation took effect.
        if event == "ok" {
            let operation = &mut self.operations[id];
            let (key, value) = split_key(f, value)?;
            if operation.input.key.as_str() != key.as_deref().unwrap_or("") {
                return Err(error(&format!("process {client} completes on another key than it invoked")));
            }
            let output = match operation.input.input {
                CasInput::Read => {
                    CasOutput::Value(integer(value).ok_or_else(|| error("a read returns one value"))?)
                }
                _ => CasOutput::Done,
            };
            operation.returned = Some(Returned { at: self.stamp, output });
        }
        Ok(())
    }

    pub(super) fn finish(self) -> Parsed {
        let operations = self.operations.into_iter().enumerate();
        let operations =
            operations.filter(|(id, _)| !self.failed.contains(id)).map(|(_, operation)| operation);
        let history = History::with_marks(operations.collect(), self.marks).expect("events come in order");
        match self.keys.keys().any(Option::is_some) {
            true => Parsed::Registers(history),
            false => Parsed::Register(history.map(|keyed| keyed.input, |output| output)),
        }
    }
}

/// Splits a value `[key value]`, and names the key as reports show it. The value of a `cas` without a key is
/// also a pair, of two integers.
fn split_key<'a>(f: &str, value: &'a Datum) -> Result<(Option<String>, &'a Datum), ReadError> {
    let Datum::Sequence(pair) = value else { return Ok((None, value)) };
    match &pair[..] {
        [key, value] if f != "cas" || matches!(value.datum, Datum::Sequence(_)) => {
            let name = match &key.datum {
                Datum::Integer(number) => number.to_string(),
                Datum::Keyword(name) => format!(":{name}"),
                Datum::Text(text) => format!("{text:?}"),
                _ => return key.error("a key is a number, a keyword or a string"),
            };
            Ok((Some(name), &value.datum))
        }
        _ => Ok((None, value)),
    }
}

/// The value of a register: nil or an integer.
fn integer(value: &Datum) -> Option<Option<i64>> {
    match value {
        Datum::Nil => Some(None),
        Datum::Integer(number) => Some(Some(*number)),
        _ => None,
    }
}

fn pair(value: &Datum) -> Option<CasInput> {
    let Datum::Sequence(pair) = value else { return None };
    let [from, to] = &pair[..] else { return None };
    Some(CasInput::Cas(integer(&from.datum)?, integer(&to.datum)?))
}
