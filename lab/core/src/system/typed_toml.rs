//! Parses the TOML files that people type. Text from a web page or a word processor may have characters that look
//! right, so that the parser's own message makes no sense.

use serde::de::DeserializeOwned;

/// Parses `text`. The error also names an invisible or look-alike character at its place.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    toml::from_str(text).map_err(|error| {
        let note = error.span().and_then(|span| note(text, span.start));
        format!("{error}{}", note.unwrap_or_default())
    })
}

/// A sentence on the look-alike that is nearest to byte `at` in its line. The parser may point before or behind it.
fn note(text: &str, at: usize) -> Option<String> {
    let start = text.get(..at)?.rfind('\n').map_or(0, |end| end + 1);
    let line = text[start..].lines().next()?;
    let (mut quote, mut found) = (None, Vec::new());
    for (column, (byte, c)) in (1..).zip(line.char_indices()) {
        match quote {
            None if c == '#' => break,
            None if c == '"' || c == '\'' => quote = Some(c),
            Some(open) if c == open => quote = None,
            // A string may have any character, unless the error is about that string, or it never ends.
            Some(open) if line[byte..].contains(open) && line[..byte].rfind(open) != Some(at - start) => {}
            _ => found.extend(look_alike(c).map(|it| (at.abs_diff(start + byte), column, c as u32, it))),
        }
    }
    let (_, column, code, (name, plain)) = found.into_iter().min()?;
    let remedy = match plain {
        None => "delete it".to_owned(),
        Some(' ') => "type an ordinary space instead".to_owned(),
        Some(plain) => format!("type `{plain}` instead"),
    };
    Some(format!("Column {column} has {name} (U+{code:04X}): {remedy}"))
}

/// The name of a misleading character, and the one that was probably meant.
fn look_alike(c: char) -> Option<(&'static str, Option<char>)> {
    Some(match c {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => ("a no-break space", Some(' ')),
        '\u{3000}' => ("a full-width space", Some(' ')),
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}' => {
            ("a zero-width character", None)
        }
        '\u{2018}'..='\u{201b}' => ("a curly quote", Some('\'')),
        '\u{201c}'..='\u{201f}' => ("a curly quote", Some('"')),
        '\u{2010}'..='\u{2015}' | '\u{2212}' => ("a typographic dash", Some('-')),
        '\u{ff01}'..='\u{ff5e}' => ("a full-width character", char::from_u32(c as u32 - 0xfee0)),
        _ if c.is_whitespace() && !c.is_ascii() => ("a typographic space", Some(' ')),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_look_alike_is_named_only_where_it_does_harm() {
        for (line, note) in [
            ("a =\u{a0}\"Lab 2\"", "4 has a no-break space (U+00A0): type an ordinary space instead"),
            ("a = “Lab 2”", "5 has a curly quote (U+201C): type `\"` instead"),
            ("a = \"Lab 2”", "11 has a curly quote (U+201D): type `\"` instead"),
            ("a\u{200b} = 1", "2 has a zero-width character (U+200B): delete it"),
            ("a = ['（'，'2B']", "9 has a full-width character (U+FF0C): type `,` instead"),
            ("a ＝ 1", "3 has a full-width character (U+FF1D): type `=` instead"),
            ("a = ['“', x] # “", ""),
        ] {
            let error = super::parse::<toml::Table>(&format!("# “\n{line}\n")).unwrap_err();
            assert_eq!(error.split_once("\nColumn ").unwrap_or_default().1, note, "{error}");
        }
    }
}
