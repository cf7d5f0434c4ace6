//! Helpers for texts from outside: tables of unknown encoding, reasons of many lines, and errors without a
//! path.

use std::path::Path;
use std::{fs, io};

use chardetng::EncodingDetector;
use lab::system::files::read_text;

/// Reads a table saved by a spreadsheet, in UTF-8 or in another encoding, which is guessed from the text.
pub(crate) fn read_any(path: &Path) -> io::Result<String> {
    read_text(path).or_else(|_| {
        let bytes = fs::read(path).map_err(|error| naming(path, error))?;
        if bytes.contains(&0) {
            let why = "this is no text, but perhaps a spreadsheet's own format: save it as CSV";
            return Err(naming(path, io::Error::other(why)));
        }
        // In UTF-8 with a little damage, valid characters outside ASCII outnumber invalid bytes.
        let text = String::from_utf8_lossy(&bytes);
        let (stray, other) =
            text.chars().filter(|c| !c.is_ascii()).partition::<Vec<_>, _>(|c| *c == '\u{fffd}');
        if stray.len() < other.len() {
            return Ok(text.into_owned());
        }
        let mut detector = EncodingDetector::new();
        detector.feed(&bytes, true);
        Ok(detector.guess(None, true).decode(&bytes).0.into_owned())
    })
}

/// Adds the path to an error.
pub(crate) fn naming(path: &Path, error: io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

/// The first `max` bytes of a text, up to a whole character, with `ending` if there are more.
pub(crate) fn shortened(text: &str, max: usize, ending: &str) -> String {
    match text.char_indices().find(|(at, _)| *at >= max) {
        Some((end, _)) => format!("{}{ending}", &text[..end]),
        None => text.to_owned(),
    }
}

/// Replaces the characters with which a text could control a terminal, begin a line, or reverse the direction
/// of the text after it.
pub(crate) fn printable(text: &str) -> String {
    let controls = |c: char| c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    text.replace(controls, "\u{fffd}")
}

/// Like [`printable`], but keeps the lines.
pub(crate) fn printable_lines(text: &str) -> String {
    Vec::from_iter(text.replace('\t', "    ").lines().map(printable)).join("\n")
}

/// A short reason why a submission was refused.
pub(crate) fn first_line(why: &str) -> &str {
    why.lines().next().unwrap_or_default().trim_end_matches(':')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_are_read_in_any_encoding() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("x");
        for (encoding, text) in [
            (encoding_rs::UTF_8, "name;Zoë"),
            (encoding_rs::WINDOWS_1252, "name;Zoë Müller"),
            (encoding_rs::GBK, "姓名;李雷和韩梅梅的作业"),
        ] {
            fs::write(&path, encoding.encode(text).0).unwrap();
            assert_eq!(read_any(&path).unwrap(), text);
        }
        fs::write(&path, b"Zo\xc3\xab M\xc3\xbcller\xff").unwrap();
        assert_eq!(read_any(&path).unwrap(), "Zoë Müller\u{fffd}");
        fs::write(&path, b"PK\x03\x04\x14\0\xff").unwrap();
        assert!(read_any(&path).unwrap_err().to_string().ends_with("save it as CSV"));
        assert!(read_any(&place.path().join("no")).unwrap_err().to_string().contains("/no: No such file"));
    }
}
