//! [`UnknownFields`]: the fields of a history that no reader understands.
//!
//! Such a field may hold a key or an outcome, and the verdict would then be wrong without it. So it is left out
//! only if its name shows that it is a remark, if it is the same for all operations, or if the user says so.

use std::collections::BTreeMap;

use super::error::{Position, ReadError};

/// Words for when, where and how long an operation ran. A remark's name consists only of these.
const REMARKS: &str = "index idx seq time timestamp date wall clock latency duration elapsed ns us µs ms s sec seconds \
    node host server replica leader peer ip address port site region thread worker client process session \
    op request trace id number name attempt attempts retries \
    note notes remark remarks comment comments description debug log";

/// A field with one of these values tells an outcome, even if all operations have it.
const FAILURES: [&str; 6] = ["fail", "failed", "failure", "error", "timeout", "aborted"];

#[derive(Debug, Default)]
pub(super) struct UnknownFields {
    fields: BTreeMap<String, Field>,
}

#[derive(Debug)]
struct Field {
    /// The place and the text of its first value.
    at: Position,
    first: String,
    /// The number of operations that have this value.
    alike: usize,
    differs: bool,
}

impl UnknownFields {
    /// Adds a value of a field. Call this at most once for each operation or event.
    pub(super) fn add(&mut self, name: &str, value: &str, at: Position) {
        match self.fields.get_mut(name) {
            Some(field) if field.first == value => field.alike += 1,
            Some(field) => field.differs = true,
            None => {
                let field = Field { at, first: value.to_owned(), alike: 1, differs: false };
                self.fields.insert(name.to_owned(), field);
            }
        }
    }

    /// The names of the fields, in a history with `count` operations or events. Returns an error if one of
    /// them could change the verdict. `is_remark` knows further remarks of the file's format.
    pub(super) fn finish(
        self,
        count: usize,
        ignored: &[String],
        is_remark: impl Fn(&str) -> Option<bool>,
    ) -> Result<Vec<String>, ReadError> {
        for (name, field) in &self.fields {
            let bare = bare(name);
            let is_constant =
                !field.differs && field.alike == count && !FAILURES.contains(&&*self::bare(&field.first));
            let is_remark = is_remark(&bare).unwrap_or_else(|| has_only_remarks(name));
            if !(is_constant || is_remark || ignored.iter().any(|it| self::bare(it) == bare)) {
                let why = format!(
                    "the field {name} is not understood, and it differs between operations or reports a \
                     failure, so it could change the verdict. If it holds the key, call it key. If it does \
                     not matter, use --ignore {bare:?}"
                );
                return Err(ReadError::new(field.at, why));
            }
        }
        Ok(self.fields.into_keys().collect())
    }
}

/// A name in lower case, without its colon or quotes.
fn bare(name: &str) -> String {
    name.trim_matches([':', '"', ' ']).to_lowercase()
}

fn has_only_remarks(name: &str) -> bool {
    // A capital after a small letter begins a word too, as in `latencyMs`.
    let letters = Vec::from_iter(name.chars());
    let parts = letters.chunk_by(|a, b| !(a.is_lowercase() && b.is_uppercase())).map(String::from_iter);
    let name = Vec::from_iter(parts).join(" ").to_lowercase();
    let mut words = name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).peekable();
    words.peek().is_some() && words.all(|word| REMARKS.split_whitespace().any(|remark| remark == word))
}
