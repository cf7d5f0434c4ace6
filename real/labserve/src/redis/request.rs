//! [`Parser`]: turns the bytes from a client into requests, however the bytes are split.
//!
//! Requests are flat lists of byte strings. They are parsed here, because a general parser would follow nested
//! lists until the stack overflows. The errors are those of Redis 7.0.

use std::mem::take;

use crate::store::MAX_WRITE_BYTES;

/// Maximum length of all words of a request together: a write and the name of its command.
pub const MAX_REQUEST_BYTES: usize = MAX_WRITE_BYTES + "APPEND".len();
/// Maximum number of words in a request.
pub const MAX_WORDS: usize = 1024;
/// Redis' limits for a line and for a word. Beyond these, it closes the connection.
pub const MAX_LINE_BYTES: usize = 64 << 10;
const MAX_BULK_BYTES: i64 = 512 << 20;

#[derive(Debug, PartialEq, Eq)]
pub enum Request {
    /// A command and its arguments; never empty.
    Words(Vec<Vec<u8>>),
    /// A request beyond our limits. Its bytes were skipped, so the connection can go on.
    TooLarge,
}

/// Bytes that are no request. The connection cannot go on after them.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProtocolError {
    #[error("too big inline request")]
    LongLine,
    #[error("unbalanced quotes in request")]
    Quotes,
    #[error("invalid multibulk length")]
    Count,
    #[error("expected '$', got '{0}'")]
    NoBulk(char),
    #[error("invalid bulk length")]
    Length,
    #[error("a bulk string is longer than its length says")]
    LongBulk,
}

#[derive(Default)]
pub struct Parser {
    /// The part of a line that has arrived.
    line: Vec<u8>,
    words: Vec<Vec<u8>>,
    /// The announced length of `words`.
    bytes: usize,
    is_too_large: bool,
    /// The words of this request that are not complete.
    words_left: usize,
    /// The bytes that the current word lacks. `None` before its length has arrived.
    bytes_left: Option<usize>,
}

impl Parser {
    /// Consumes `input` up to the end of the next request. Returns `None` if all of it was not enough.
    pub fn parse(&mut self, input: &mut &[u8]) -> Result<Option<Request>, ProtocolError> {
        while !input.is_empty() {
            if let Some(left @ 1..) = self.bytes_left {
                let (part, rest) = input.split_at(left.min(input.len()));
                if let Some(word) = self.words.last_mut() {
                    word.extend(part);
                }
                (*input, self.bytes_left) = (rest, Some(left - part.len()));
                continue;
            }
            let end = input.iter().position(|byte| *byte == b'\n');
            let part = &input[..end.unwrap_or(input.len())];
            if self.line.len() + part.len() > MAX_LINE_BYTES {
                return Err(ProtocolError::LongLine);
            }
            self.line.extend(part);
            *input = &input[part.len() + usize::from(end.is_some())..];
            if end.is_some() {
                let line = take(&mut self.line);
                if let Some(request) = self.take_line(line.strip_suffix(b"\r").unwrap_or(&line))? {
                    return Ok(Some(request));
                }
            }
        }
        Ok(None)
    }

    /// The memory that an incomplete request takes, in bytes.
    pub fn held_bytes(&self) -> usize {
        self.line.len() + if self.words.is_empty() { 0 } else { self.bytes - self.bytes_left.unwrap_or(0) }
    }

    fn take_line(&mut self, line: &[u8]) -> Result<Option<Request>, ProtocolError> {
        if self.words_left == 0 {
            let Some(count) = line.strip_prefix(b"*") else { return inline(line) };
            let count =
                integer(count).filter(|count| *count <= i32::MAX.into()).ok_or(ProtocolError::Count)?;
            self.words_left = count.max(0) as usize;
            self.is_too_large = self.words_left > MAX_WORDS;
        } else if self.bytes_left.is_none() {
            self.begin_word(line)?;
        } else if line.is_empty() {
            (self.words_left, self.bytes_left) = (self.words_left - 1, None);
            if self.words_left == 0 {
                let Parser { words, is_too_large, .. } = take(self);
                return Ok(Some(if is_too_large { Request::TooLarge } else { Request::Words(words) }));
            }
        } else {
            return Err(ProtocolError::LongBulk);
        }
        Ok(None)
    }

    fn begin_word(&mut self, line: &[u8]) -> Result<(), ProtocolError> {
        let first = line.first().map_or(' ', |byte| char::from(*byte));
        let length = line.strip_prefix(b"$").ok_or(ProtocolError::NoBulk(first))?;
        let length = integer(length).filter(|length| (0..=MAX_BULK_BYTES).contains(length));
        let length = length.ok_or(ProtocolError::Length)? as usize;
        self.bytes_left = Some(length);
        self.bytes = self.bytes.saturating_add(length);
        self.is_too_large |= self.bytes > MAX_REQUEST_BYTES;
        if self.is_too_large {
            self.words.clear()
        } else {
            self.words.push(Vec::new())
        }
        Ok(())
    }
}

/// A number as Redis reads it: without a plus sign, spaces or leading zeros.
pub(super) fn integer(text: &[u8]) -> Option<i64> {
    let number: i64 = std::str::from_utf8(text).ok()?.parse().ok()?;
    matches!(text, b"0" | [b'1'..=b'9', ..] | [b'-', b'1'..=b'9', ..]).then_some(number)
}

/// A line that a person has typed, with the quotes of `redis-cli`.
fn inline(mut line: &[u8]) -> Result<Option<Request>, ProtocolError> {
    let mut words = Vec::new();
    while let [first, rest @ ..] = line {
        if is_space(*first) {
            line = rest;
            continue;
        }
        let plain = line.iter().take_while(|byte| !b" \t\r\"'".contains(byte)).count();
        let mut word = line[..plain].to_vec();
        line = match &line[plain..] {
            [quote @ (b'"' | b'\''), rest @ ..] => {
                unquote(*quote, rest, &mut word).ok_or(ProtocolError::Quotes)?
            }
            rest => rest,
        };
        words.push(word);
    }
    Ok(match words.len() {
        0 => None,
        1..=MAX_WORDS => Some(Request::Words(words)),
        _ => Some(Request::TooLarge),
    })
}

/// C's `isspace`.
fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t'..=b'\r')
}

/// Adds the text up to the closing `quote` to `word`, and returns what follows the quote.
fn unquote<'a>(quote: u8, mut text: &'a [u8], word: &mut Vec<u8>) -> Option<&'a [u8]> {
    let hex = |digits: [u8; 2]| {
        Some((char::from(digits[0]).to_digit(16)? * 16 + char::from(digits[1]).to_digit(16)?) as u8)
    };
    loop {
        let (byte, rest) = match (quote, text) {
            (b'"', [b'\\', b'x', high, low, rest @ ..]) if hex([*high, *low]).is_some() => {
                (hex([*high, *low])?, rest)
            }
            (b'"', [b'\\', letter, rest @ ..]) => (
                b"nrtba".iter().position(|it| it == letter).map_or(*letter, |at| b"\n\r\t\x08\x07"[at]),
                rest,
            ),
            (b'\'', [b'\\', b'\'', rest @ ..]) => (b'\'', rest),
            (_, [last, rest @ ..]) if *last == quote => {
                return rest.first().is_none_or(|it| is_space(*it)).then_some(rest);
            }
            (_, [byte, rest @ ..]) => (*byte, rest),
            (_, []) => return None,
        };
        word.push(byte);
        text = rest;
    }
}
