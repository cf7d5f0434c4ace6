//! Reads tab-separated key/value histories: one operation per line; `#` starts a comment.
//!
//! ```text
//! client  call  ret  op  key  arg  out
//! ```
//!
//! `call` and `ret` are integers on one scale; `ret` is -1 for an operation that never returned. `op` is
//! `get`, `put` or `append`. `arg` is the value written, `out` the value read; both are otherwise empty, and
//! the last tab may then be missing. In keys and values, `\t`, `\n`, `\r` and `\\` represent tab, line feed,
//! carriage return and backslash. A line `#! at text` is a mark on the time axis.
//!
//! A header row with these names may put the columns in any order, and add others ([`UnknownFields`]).
//!
//! A spreadsheet may save such a table with commas or semicolons between the fields, with quotes around them,
//! and with empty fields at the end of each line. [`Layout`] detects this.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt::Write;

use crate::history::{History, Mark, Operation, Returned};
use crate::models::KvInput;
use crate::text::{Pooled, Text, TextPool};

use super::columns::{COLUMNS, Columns, OP, is_header, is_op};
use super::error::ReadError;
use super::parsed::{Parsed, Reading};
use super::unknown::UnknownFields;

/// How a file separates its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Layout {
    separator: char,
    /// Whether quotes enclose a field. If not, they are part of the value.
    quotes: bool,
}

impl Layout {
    /// Detects the layout from the first line that is a header or has a valid `op` in its column.
    fn of(text: &str) -> Layout {
        let rows = || text.lines().filter(|line| !line.starts_with('#'));
        let fits = |line: &str| {
            ['\t', ';', ','].into_iter().find_map(|separator| {
                let layout = Layout { separator, quotes: true };
                let fields = layout.fields(line);
                let word =
                    if is_header(&fields) { fields.first() } else { fields.get(OP).filter(|op| is_op(op)) };
                Some((separator, word?.starts_with('"')))
            })
        };
        let (separator, quotes_all) = rows().find_map(fits).unwrap_or(('\t', false));
        // A file that no spreadsheet has saved has tabs, and its values may contain quotes. A spreadsheet
        // encloses all fields, or just those that contain a comma or a quote, and doubles the quotes inside.
        let is_enclosed = |field: &str| {
            let inner = field.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
            inner.is_some_and(|inner| {
                inner.contains(['"', ',', ';']) && !inner.replace("\"\"", "").contains('"')
            })
        };
        let with_quotes = || rows().flat_map(|line| line.split('\t')).filter(|field| field.contains('"'));
        let quotes = separator != '\t' || quotes_all || text.contains('"') && with_quotes().all(is_enclosed);
        Layout { separator, quotes }
    }

    /// The fields of a line as written, with their quotes.
    fn fields(self, line: &str) -> Vec<&str> {
        if !(self.quotes && line.contains('"')) {
            return line.split(self.separator).collect();
        }
        let mut enclosed = false;
        line.split(|c| {
            enclosed ^= c == '"';
            c == self.separator && !enclosed
        })
        .collect()
    }

    /// The value of a field.
    fn value(self, field: &str) -> Cow<'_, str> {
        let inner = field.trim().strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        match inner.filter(|_| self.quotes) {
            Some(inner) => inner.replace("\"\"", "\"").into(),
            None => field.into(),
        }
    }
}

pub(super) fn parse(text: &str, ignored: &[String]) -> Result<Reading, ReadError> {
    let mut operations: Vec<Operation<KvInput, Pooled>> = Vec::new();
    let (mut marks, mut pool) = (Vec::new(), TextPool::default());
    let mut keys: HashMap<String, Text> = HashMap::new();
    let layout = Layout::of(text);
    let (mut columns, mut unknown) = (Columns::usual(), UnknownFields::default());
    for (number, line) in (1..).zip(text.lines()) {
        let mut fields = layout.fields(line);
        // A spreadsheet may add empty fields after the last column.
        while fields.len() > columns.names.len() && fields.last().is_some_and(|field| field.trim().is_empty())
        {
            fields.pop();
        }
        let first = layout.value(fields[0]);
        if first.starts_with('#') && columns.is_ambiguous(&fields) {
            let message =
                "this may be a comment or an operation: remove it, or have a number in the first column";
            return Err(ReadError::new((number, 1), message));
        }
        if first.starts_with("#!") {
            let line = if line.starts_with('"') { &*first } else { line.trim_end_matches(layout.separator) };
            let mark = line.trim_start_matches("#!");
            let (at, text) = mark.trim().split_once([' ', '\t']).unwrap_or((mark.trim(), ""));
            let wrong = |_| ReadError::new((number, 3), format!("a mark starts with its time, not {at:?}"));
            marks.push(Mark { at: at.parse().map_err(wrong)?, text: text.to_string() });
            continue;
        }
        if first.starts_with('#') || fields.iter().all(|field| layout.value(field).trim().is_empty()) {
            continue;
        }
        if is_header(&fields) {
            columns = Columns::named(&fields).map_err(|message| ReadError::new((number, 1), message))?;
            continue;
        }
        let (places, width) = (columns.places, columns.names.len());
        // The column at which a field starts, in characters.
        let column = |field: usize| fields[..field].iter().map(|f| f.chars().count() + 1).sum::<usize>() + 1;
        if !(columns.min_fields()..=width).contains(&fields.len()) {
            // The position of the first missing or surplus field.
            let column = if fields.len() < width { line.chars().count() + 1 } else { column(width) };
            let separator = match layout.separator {
                ',' => "comma",
                ';' => "semicolon",
                _ => "tab",
            };
            let names = columns.names.join(", ");
            let message = format!("{} {separator}-separated fields, expected {width}: {names}", fields.len());
            return Err(ReadError::new((number, column), message));
        }
        for place in (0..fields.len()).filter(|place| !places.contains(place)) {
            unknown.add(&columns.title(place), layout.value(fields[place]).trim(), (number, column(place)));
        }
        let column = |field: usize| column(places[field]);
        let error = |field: usize, message: String| ReadError::new((number, column(field)), message);
        // Spaces are part of keys and values, unless every field of the line has them.
        let after_separator = fields[if places[OP] == 0 { places[0] } else { places[OP] }];
        let is_padded = after_separator.trim() != after_separator;
        let values = places.map(|place| fields.get(place).copied().unwrap_or_default());
        let values = values.map(|field| layout.value(if is_padded { field.trim() } else { field }));
        let whole = |field: usize| {
            let wrong =
                |_| error(field, format!("{} is a whole number, not {:?}", COLUMNS[field], values[field]));
            values[field].trim().parse::<u64>().map_err(wrong)
        };
        let unescaped = |field: usize| {
            unescape(&values[field]).map_err(|at| {
                let message = "a backslash is followed by t, n, r or another backslash";
                ReadError::new((number, column(field) + at), message)
            })
        };
        let (client, call) = (whole(0)?, whole(1)?);
        let (key, arg, out) = (unescaped(4)?, unescaped(5)?, unescaped(6)?);
        let shared_key = match keys.get(&*key) {
            Some(shared) => shared.clone(),
            None => keys.entry(key.to_string()).or_insert_with(|| Text::from(&*key)).clone(),
        };
        let input = match &*values[OP].trim().to_ascii_lowercase() {
            "get" if !arg.is_empty() => return Err(error(5, "a get has no argument".into())),
            "get" => KvInput::Get { key: shared_key },
            "put" => KvInput::Put { key: shared_key, value: (&*arg).into() },
            "append" => KvInput::Append { key: shared_key, value: (&*arg).into() },
            _ => return Err(error(OP, format!("op is get, put or append, not {:?}", values[OP]))),
        };
        let returned = if values[2].trim() != "-1" {
            let at = whole(2)?;
            if at < call {
                return Err(error(2, format!("returned at {at}, before its call at {call}")));
            }
            Some(Returned { at, output: pool.add(&key, &out) })
        } else if out.is_empty() {
            None
        } else {
            return Err(error(6, "an operation that never returned has no output".into()));
        };
        operations.push(Operation { client, call, input, returned, note: format!("line {number}") });
    }
    let is_row_number = |name: &str| ["column 1", "no", "nr", "row", "line"].contains(&name).then_some(true);
    let (texts, ignored) = (pool.finish(), unknown.finish(operations.len(), ignored, is_row_number)?);
    let history = History::with_marks(operations, marks)
        .map_err(|e| ReadError::new((text.lines().count().max(1), 1), e.to_string()))?;
    let history = Parsed::Kv(history.map(|input| input, |output| texts.get(output)));
    Ok(Reading { history, ignored, failed: 0, ordered_by: None })
}

/// Resolves the escapes of a text. On an error, returns the position of the wrong escape, in characters.
fn unescape(text: &str) -> Result<Cow<'_, str>, usize> {
    if !text.contains('\\') {
        return Ok(Cow::Borrowed(text));
    }
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars().enumerate();
    while let Some((at, c)) = chars.next() {
        if c != '\\' {
            out.push(c);
            continue;
        }
        out.push(match chars.next() {
            Some((_, 't')) => '\t',
            Some((_, 'n')) => '\n',
            Some((_, 'r')) => '\r',
            Some((_, '\\')) => '\\',
            _ => return Err(at),
        });
    }
    Ok(Cow::Owned(out))
}

fn escape(text: &str) -> Cow<'_, str> {
    if !text.contains(['\\', '\t', '\n', '\r']) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.replace('\\', "\\\\").replace('\t', "\\t").replace('\n', "\\n").replace('\r', "\\r"))
}

/// Writes a key/value history in the tab-separated format. A failing test can save its history with this.
///
/// ```
/// use linearizability::models::KvInput;
/// use linearizability::read::{Parsed, parse, write_tsv};
/// use linearizability::{History, Operation};
///
/// let history = History::new(vec![Operation::new(1, 2, KvInput::put("k", "a\tb"), 3, "".into())])?;
/// let text = write_tsv(&history);
/// assert!(text.ends_with("1\t2\t3\tput\tk\ta\\tb\t\n"));
/// let Ok(Parsed::Kv(again)) = parse(text.as_bytes()) else { panic!("it reads what it writes") };
/// assert_eq!(again.operations()[0].input, history.operations()[0].input);
/// # Ok::<(), linearizability::MalformedHistory>(())
/// ```
pub fn write_tsv(history: &History<KvInput, Text>) -> String {
    let mut out = format!("# {}\n", COLUMNS.join("\t"));
    for mark in history.marks() {
        let _ = writeln!(out, "#! {} {}", mark.at, mark.text.replace(['\n', '\r'], " "));
    }
    for op in history.operations() {
        let (name, key, arg) = match &op.input {
            KvInput::Get { key } => ("get", key, ""),
            KvInput::Put { key, value } => ("put", key, value.as_str()),
            KvInput::Append { key, value } => ("append", key, value.as_str()),
        };
        let (ret, output) = match &op.returned {
            Some(r) => (r.at.to_string(), r.output.as_str()),
            None => ("-1".into(), ""),
        };
        let (key, arg, output) = (escape(key), escape(arg), escape(output));
        let _ = writeln!(out, "{}\t{}\t{ret}\t{name}\t{key}\t{arg}\t{output}", op.client, op.call);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<History<KvInput, Text>, ReadError> {
        let Parsed::Kv(history) = super::parse(text, &[])?.history else { panic!("it is a store's") };
        Ok(history)
    }

    #[test]
    fn a_file_is_read() {
        let h = parse(
            "# header\n#! 3 server 1 crashed\n4\t1\t5\tappend\tk\ta;\t\n2\t2\t6\tget\tk\t\ta;\n\
             2\t7\t-1\tget\tk\t\n",
        )
        .unwrap();
        assert_eq!(h.marks(), [Mark { at: 3, text: "server 1 crashed".into() }]);
        let ops = h.operations();
        assert_eq!((ops[0].client, ops[0].call, &ops[0].input), (4, 1, &KvInput::append("k", "a;")));
        assert_eq!(ops[1].returned, Some(Returned { at: 6, output: "a;".into() }));
        assert_eq!(ops[2].returned, None);
        assert_eq!(ops[2].note, "line 5");
    }

    #[test]
    fn a_file_saved_by_a_spreadsheet_is_read() {
        let read = |text: &str| -> Vec<_> {
            let history = parse(text).unwrap_or_else(|error| panic!("{error}: {text}"));
            assert_eq!(history.marks(), [Mark { at: 3, text: "server 1, 2 crashed".into() }], "{text}");
            history.operations().iter().map(|op| (op.call, op.input.clone(), op.returned.clone())).collect()
        };
        let original = "\
# client\tcall\tret\top\tkey\targ\tout
#! 3 server 1, 2 crashed
1\t1\t2\tput\tk\ta, \"b\";\t
2\t3\t-1\tappend\tk\t c\t
2\t4\t5\tget\tk\t\ta, \"b\"; c
";
        let expected = read(original);
        assert_eq!(expected[1].1, KvInput::append("k", " c"));
        let cell = |line: &str, all: bool, separator: &str| -> String {
            let enclosed = |field: &str| format!("\"{}\"", field.replace('"', "\"\""));
            let needs = |field: &str| all || field.contains(['"', ',', ';']);
            let fields = line.split('\t').map(|it| if needs(it) { enclosed(it) } else { it.to_owned() });
            fields.collect::<Vec<_>>().join(separator)
        };
        for separator in ["\t", ",", ";"] {
            for all in [false, true] {
                for surplus in [0, 1, 6] {
                    let lines = original
                        .lines()
                        .map(|line| cell(line, all, separator) + &separator.repeat(surplus) + "\n");
                    let text = lines.collect::<String>() + &separator.repeat(6);
                    assert_eq!(read(&text), expected, "{text}");
                }
            }
        }
        let padded = "#! 3 server 1, 2 crashed\n1, 1, 2, PUT, k, a;,\n2, 3, 4, Get, k, , a;\n";
        assert_eq!(read(padded)[1].2, Some(Returned { at: 4, output: "a;".into() }));
    }

    /// Regression test: a header was read as an operation, and refused.
    #[test]
    fn a_header_gives_the_order_of_the_columns() {
        let mut rows = [
            ["Client", "call", "ret", "OP", "key", "arg", "out", "remark"],
            ["1", "2", "3", "put", "key", "out", "", "get"],
            ["4", "5", "6", "get", "key", "", "out", ""],
        ];
        let expected = write_tsv(&parse("1\t2\t3\tput\tkey\tout\t\n4\t5\t6\tget\tkey\t\tout").unwrap());
        for _ in 0..rows[0].len() {
            rows.iter_mut().for_each(|row| row.rotate_left(1));
            for (separator, quote) in [("\t", ""), ("\t", "\""), (";", ""), (", ", ""), (",", "\"")] {
                let line = |row: [&str; 8]| row.map(|field| [quote, field, quote].concat()).join(separator);
                let text = rows.map(line).join("\n");
                assert_eq!(write_tsv(&parse(&text).expect(&text)), expected, "{text}");
            }
        }
    }

    #[test]
    fn mistakes_in_and_below_a_header_are_located() {
        for (text, place, expected) in [
            ("client,call,ret,op,key,arg,out\n# 1,2,3,put,k,v,\n#N/A,2,3,put,k,v,", (3, 1), "a comment or"),
            ("client,call,end,op,key,arg,out", (1, 1), "no column ret"),
            ("client,call,ret,op,key,arg,out,key", (1, 1), "more than one column key"),
            ("key,arg,out,op,client,call,ret\nk,v,,put,1,x,3", (2, 12), "call is a whole number"),
            ("key,arg,out,op,client,call,ret\nk,v,,put,1,2", (2, 13), "expected 7: key, arg"),
            ("key,arg,out,op,client,call,ret\n# fine\n#k,v,,put,1,2,3", (3, 1), "a comment or an operation"),
        ] {
            let error = parse(text).unwrap_err();
            assert!((error.line, error.column) == place && error.message.contains(expected), "{error}");
        }
    }

    /// Quotes are part of a value unless a spreadsheet added them.
    #[test]
    fn values_keep_their_own_quotes() {
        let history = parse("1\t1\t2\tput\tk\t\"a\"\t\n1\t3\t4\tappend\tk\t\"b\t\n").unwrap();
        let inputs: Vec<_> = history.operations().iter().map(|op| op.input.clone()).collect();
        assert_eq!(inputs, [KvInput::put("k", "\"a\""), KvInput::append("k", "\"b")]);
    }

    #[test]
    fn mistakes_are_located() {
        let at = |line: &str| {
            let e = parse(&format!("# x\n{line}\n")).unwrap_err();
            assert_eq!(e.line, 2);
            (e.column, e.message)
        };
        assert_eq!(at("0\t1\t2\tput\tk").0, 12);
        assert_eq!(at("0\t1\t2\tput\tk\tv\t\tz").0, 16);
        assert_eq!(at("x\t1\t2\tput\tk\tv\t").0, 1);
        assert_eq!(at("-1\t1\t2\tput\tk\tv\t").0, 1);
        assert_eq!(at("0\t1.5\t2\tput\tk\tv\t").0, 3);
        assert_eq!(at("0\t9\t2\tput\tk\tv\t"), (5, "returned at 2, before its call at 9".into()));
        assert_eq!(at("0\t9\t-2\tput\tk\tv\t").0, 5);
        assert_eq!(at("0\t1\t2\tdelete\tk\tv\t"), (7, "op is get, put or append, not \"delete\"".into()));
        assert_eq!(at("0\t1\t2\tput\tkä\\x\tv\t").0, 13);
        assert_eq!(at("0\t1\t2\tget\tk\tv\t").0, 13);
        assert_eq!(at("0\t1\t-1\tget\tk\t\tv").0, 15);
        assert_eq!(at("#! soon crash").0, 3);
        assert_eq!(
            at("0,1,2,put,k"),
            (12, "5 comma-separated fields, expected 7: client, call, ret, op, key, arg, out".into())
        );
        assert_eq!(at("0;\"1.7E+12\";2;put;k;v;"), (3, "call is a whole number, not \"1.7E+12\"".into()));
    }

    #[test]
    fn a_written_history_is_read_again() {
        let ops = vec![
            Operation::new(1, 2, KvInput::put("a\\b", "x\ty\r\n"), 3, "".into()),
            Operation::new(2, 4, KvInput::get("a\\b"), 5, "x\ty\r\n".into()),
            Operation::pending(3, 6, KvInput::append("a\\b", "\\t")),
        ];
        let marks = vec![Mark { at: 5, text: "two\nlines".into() }];
        let history = History::with_marks(ops, marks).unwrap();
        let again = parse(&write_tsv(&history)).unwrap();
        for (a, b) in history.operations().iter().zip(again.operations()) {
            assert_eq!((a.client, a.call, &a.input, &a.returned), (b.client, b.call, &b.input, &b.returned));
        }
        assert_eq!(again.marks(), [Mark { at: 5, text: "two lines".into() }]);
    }
}
