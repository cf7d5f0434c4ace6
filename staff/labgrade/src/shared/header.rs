//! The header of a mutant, a variant or a habit: lines such as `Name: value`.
//!
//! A mistake is a text that begins with `:` and, if it is about a line, the line number and another `:`. The
//! path of the file goes in front of it.

use std::collections::BTreeMap;

use lab_core::course::labs::Lab;

/// The fields of a header by name, each with its line number.
pub struct Header<'a> {
    pub(crate) fields: BTreeMap<&'a str, (usize, String)>,
    /// The number of the line after the header.
    end: usize,
}

impl<'a> Header<'a> {
    /// Reads lines such as `Name: value`. A line that begins with a space continues the value. `first` is the
    /// number of the first line, and `names` are the permitted names.
    pub fn read(text: &'a str, first: usize, names: &[&str]) -> Result<Header<'a>, String> {
        let mut fields: BTreeMap<&str, (usize, String)> = BTreeMap::new();
        let mut current = None;
        for (number, line) in (first..).zip(text.lines()) {
            if line.trim().is_empty() {
                current = None;
            } else if line.starts_with([' ', '\t']) {
                let field = current.and_then(|name| fields.get_mut(name));
                let (_, value) = field.ok_or(format!(":{number}: this continuation line has no header"))?;
                *value = format!("{value} {}", line.trim());
            } else {
                let field = line.split_once(':');
                let (name, value) =
                    field.ok_or(format!(":{number}: neither `Name: value` nor a diff: {line:?}"))?;
                if !names.contains(&name) {
                    let names = names.join(", ");
                    return Err(format!(":{number}: {name:?} is not a header; the headers are {names}"));
                }
                if fields.insert(name, (number, value.trim().to_owned())).is_some() {
                    return Err(format!(":{number}: a second `{name}:`"));
                }
                current = Some(name);
            }
        }
        Ok(Header { fields, end: first + text.lines().count() })
    }

    pub fn take<T>(&mut self, name: &str, parse: fn(&str) -> Result<T, String>) -> Result<T, String> {
        let missing = format!(":{}: the header ends, but there was no `{name}:`", self.end);
        self.optional(name, parse)?.ok_or(missing)
    }

    pub fn optional<T>(
        &mut self,
        name: &str,
        parse: fn(&str) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        let Some((line, value)) = self.fields.remove(name) else { return Ok(None) };
        if value.is_empty() {
            return Err(format!(":{line}: `{name}:` says nothing"));
        }
        parse(&value).map(Some).map_err(|mistake| format!(":{line}: {mistake}"))
    }
}

pub fn text_of(value: &str) -> Result<String, String> {
    Ok(value.to_owned())
}

pub fn labs_of(value: &str) -> Result<Vec<Lab>, String> {
    value.split(',').map(|lab| lab.trim().parse()).collect()
}

/// Splits a patch file where its diff begins.
pub fn header_and_diff(text: &str) -> (&str, &str) {
    let is_diff = |line: &str| line.starts_with("diff --git ") || line.starts_with("--- ");
    let before: usize = text.split_inclusive('\n').take_while(|line| !is_diff(line)).map(str::len).sum();
    text.split_at(before)
}
