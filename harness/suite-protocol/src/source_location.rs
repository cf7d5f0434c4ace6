//! [`SourceLocation`]: the one reader and writer of `file:line:column`.

use std::fmt;
use std::str::FromStr;

/// A location in a file, such as `raft/src/raft.rs:12:9`. Records and event logs store it as this text.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SourceLocation {
    /// The path, with forward slashes on every system.
    pub file: String,
    /// Counted from 1.
    pub line: u32,
    /// Counted from 1.
    pub column: Option<u32>,
}

/// The text is neither `file:line` nor `file:line:column`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NoLocation;

impl SourceLocation {
    /// `file` may have the backslashes of Windows.
    pub fn new(file: &str, line: u32, column: Option<u32>) -> SourceLocation {
        SourceLocation { file: file.replace('\\', "/"), line, column }
    }

    /// The location of the whole line.
    pub fn without_column(self) -> SourceLocation {
        SourceLocation { column: None, ..self }
    }
}

impl fmt::Display for SourceLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)?;
        self.column.map_or(Ok(()), |column| write!(f, ":{column}"))
    }
}

impl FromStr for SourceLocation {
    type Err = NoLocation;

    /// Reads from the end, because a path may have colons. Ignores a remark after the last number, such as the
    /// `(8 times)` of a recursive call in a stack.
    fn from_str(text: &str) -> Result<SourceLocation, NoLocation> {
        let (rest, last) = split_number(text).ok_or(NoLocation)?;
        Ok(match split_number(rest) {
            Some((file, line)) => SourceLocation::new(file, line, Some(last)),
            None => SourceLocation::new(rest, last, None),
        })
    }
}

/// The text before the last colon, and the number after it.
fn split_number(text: &str) -> Option<(&str, u32)> {
    let (before, after) = text.rsplit_once(':')?;
    Some((before, after.split(' ').next()?.parse().ok()?))
}

impl fmt::Display for NoLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expected file:line or file:line:column")
    }
}

impl std::error::Error for NoLocation {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_location_is_read_with_or_without_its_column() {
        for (text, file, column) in [
            ("raft/src/a.rs:12:9", "raft/src/a.rs", Some(9)),
            ("my story.txt:12", "my story.txt", None),
            (r"C:\raft\a.rs:12", "C:/raft/a.rs", None),
            ("a.rs:12:9 (8 times)", "a.rs", Some(9)),
        ] {
            let expected = SourceLocation::new(file, 12, column);
            assert_eq!(text.parse().as_ref(), Ok(&expected));
            assert_eq!(expected.to_string().parse(), Ok(expected));
        }
    }

    #[test]
    fn a_text_without_a_line_is_refused() {
        for text in ["", "a.rs", "a.rs:", "a.rs:-1", "a.rs:99999999999", r"C:\a.rs"] {
            assert_eq!(text.parse::<SourceLocation>(), Err(NoLocation), "{text}");
        }
    }
}
