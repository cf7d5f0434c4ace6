//! Helpers for texts from outside: tables of unknown encoding, reasons of many lines, and mistakes in files.

use std::fmt::Display;
use std::io;
use std::path::Path;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use fs_err as fs;

/// Reads a table saved by a spreadsheet. Without a byte order mark, its encoding is guessed from the text.
pub(crate) fn read_any(path: &Path) -> io::Result<String> {
    let bytes = fs::read(path)?;
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&bytes, true);
    let (text, ..) = detector.guess(None, Utf8Detection::Allow).decode(&bytes);
    if text.contains('\0') {
        return Err(error_in(
            path,
            "this is no text, but perhaps a spreadsheet's own format: save it as CSV",
        ));
    }
    Ok(text.into_owned())
}

/// An error about the contents of a file.
pub(crate) fn error_in(path: &Path, why: impl Display) -> io::Error {
    io::Error::other(format!("{}: {why}", path.display()))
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
        fs::write(&path, b"\xef\xbb\xbfZo\xc3\xab M\xc3\xbcller\xff").unwrap();
        assert_eq!(read_any(&path).unwrap(), "Zoë Müller\u{fffd}");
        fs::write(&path, b"\xff\xfeZ\0o\0\xeb\0").unwrap();
        assert_eq!(read_any(&path).unwrap(), "Zoë");
        fs::write(&path, b"PK\x03\x04\x14\0\xff").unwrap();
        assert!(read_any(&path).unwrap_err().to_string().ends_with("save it as CSV"));
        assert!(read_any(&place.path().join("no")).unwrap_err().to_string().contains("/no`: No such file"));
    }
}
