//! [`Id`]: the values by which a server recognises a repeated request.

use labrpc::{Field, FieldValue};

use super::exchange::Exchange;
use super::{Operation, Requests, bytes};

/// Words in the name of a field that holds the number of a configuration or a group, and no part of an id.
const OF_CONFIGURATION: [&str; 6] = ["configuration", "config", "conf", "cfg", "group", "gid"];

/// The numbers and texts of a request, apart from its key, its value and its configuration.
#[derive(Default, PartialEq, Eq)]
pub(crate) struct Id<'a> {
    numbers: Vec<u64>,
    texts: Vec<&'a str>,
}

impl<'a> Id<'a> {
    /// Returns `None` if the request has values that cannot be read, because the id may be among them.
    pub(crate) fn of(attempt: &Exchange<'a>, operation: &Operation<'_>) -> Option<Id<'a>> {
        let (mut id, mut rest) = (Id::default(), attempt.request.bytes()?);
        for Field { name, value } in attempt.request.fields()? {
            match value {
                FieldValue::Number(_) if name.split('_').any(|word| OF_CONFIGURATION.contains(&word)) => {}
                FieldValue::Number(number) => id.numbers.push(number),
                FieldValue::Text(length @ 1..) => {
                    let (text, after) = bytes::next_text(rest, length)?;
                    id.texts.push(text);
                    rest = after;
                }
                FieldValue::List(1..) => return None,
                _ => {}
            }
        }
        for own in [operation.key].into_iter().chain(operation.value).filter(|text| !text.is_empty()) {
            id.texts.remove(id.texts.iter().position(|text| *text == own)?);
        }
        Some(id)
    }

    /// Whether it has a number, or a text that is more than the name of the operation.
    pub(crate) fn can_identify(&self) -> bool {
        let is_name = |text: &&str| {
            text.len() > "put_append".len() || text.contains(|sign: char| sign.is_ascii_digit())
        };
        !self.numbers.is_empty() || self.texts.iter().any(is_name)
    }

    /// The clerk's own number. It is random, so it is the farthest from zero.
    pub(crate) fn clerk(&self) -> Option<u64> {
        self.numbers.iter().copied().max_by_key(|number| (*number as i64).unsigned_abs())
    }
}

impl<'a> Requests<'a> {
    /// An earlier operation that has the id of this write, and must not have it. A clerk may count only its writes,
    /// and may count them for each shard.
    pub(crate) fn with_same_id(&self, id: &Id<'a>, write: &Operation<'_>) -> Option<&Operation<'a>> {
        let end = write.returned.map_or(u64::MAX, |returned| returned.number);
        let shard = |key| self.partitioning.map(|partitioning| (partitioning.of_key)(key));
        self.operations.iter().take_while(|other| other.asked.number < end).find(|other| {
            let is_counted = !other.is_read() && shard(other.key) == shard(write.key);
            let attempt = other.last_heard().or(other.attempts.first());
            other.asked.number != write.asked.number
                && (is_counted || other.client != write.client)
                && attempt.and_then(|attempt| Id::of(attempt, other)).as_ref() == Some(id)
        })
    }
}
