//! Reads and writes tables for spreadsheets.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use csv::{QuoteStyle, ReaderBuilder, WriterBuilder};

use crate::support::text;

pub(crate) type Rows = Vec<Vec<String>>;

/// A table that can be sent back to the system that exported it.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct Table {
    pub(crate) rows: Rows,
    /// The number that a spreadsheet shows for each row. It counts empty rows too.
    numbers: Vec<usize>,
    /// Whether every cell gets quotes. Blackboard requires them in a CSV file; its own exports have them, or tabs.
    is_quoted: bool,
}

/// A table for people to look at. It has a byte order mark, without which Excel would not read it as UTF-8.
/// Cells that Excel would take for formulas get a `'`, because students choose their names.
pub(crate) fn to_look_at(rows: &Rows) -> io::Result<String> {
    let harmless = |cell: &String| match cell.starts_with(['=', '+', '-', '@', '\t', '\r']) {
        true => format!("'{}", text::printable(cell)),
        false => text::printable(cell),
    };
    let rows: Rows = rows.iter().map(|row| row.iter().map(harmless).collect()).collect();
    Ok(format!("\u{feff}{}", Table::from(rows).to_upload()?))
}

impl Table {
    /// The number by which a person finds the row with this index.
    pub(crate) fn number_of(&self, row: usize) -> usize {
        self.numbers[row]
    }

    /// A table for programs, without any additions. Course systems identify students by the unchanged texts.
    pub(crate) fn to_upload(&self) -> io::Result<String> {
        let quotes = if self.is_quoted { QuoteStyle::Always } else { QuoteStyle::Necessary };
        let mut writer = WriterBuilder::new().flexible(true).quote_style(quotes).from_writer(Vec::new());
        self.rows.iter().try_for_each(|row| writer.write_record(row))?;
        let bytes = writer.into_inner().map_err(|error| io::Error::other(error.to_string()))?;
        String::from_utf8(bytes).map_err(io::Error::other)
    }
}

impl From<Rows> for Table {
    fn from(rows: Rows) -> Table {
        Table { numbers: (1..=rows.len()).collect(), rows, is_quoted: false }
    }
}

/// Reads a table from a spreadsheet or a course system, without its empty rows.
pub(crate) fn read(path: &Path) -> io::Result<Table> {
    let text = text::read_any(path)?.replace("\r\n", "\n").replace('\r', "\n");
    // This first line tells Excel the separator.
    let sep_line = text.strip_prefix("sep=").and_then(|rest| rest.split_once('\n'));
    let text = sep_line.map_or(text.as_str(), |(_, rest)| rest);
    // The right separator gives the most rows of equal length.
    let alike = |table: &Table| {
        let mut counts = BTreeMap::new();
        table
            .rows
            .iter()
            .filter(|row| row.len() > 1)
            .for_each(|row| *counts.entry(row.len()).or_insert(0) += 1);
        counts.into_iter().map(|(length, count)| (count, length)).max()
    };
    let tables = b"\t;,".iter().map(|delimiter| parse(text, *delimiter));
    let table = tables.collect::<io::Result<Vec<_>>>()?.into_iter().max_by_key(alike).unwrap_or_default();
    let refused = |why: String| Err(text::error_in(path, why));
    let Some((last, number)) = table.rows.last().zip(table.numbers.last()) else {
        return refused("the table is empty".into());
    };
    // The reader puts the rest of the file into a cell whose quotation mark is never closed.
    let is_open = |cell: &String| cell.trim_end().contains('\n') && !text.trim_end().ends_with('"');
    if last.last().is_some_and(is_open) {
        return refused(format!("row {number}: a quotation mark is never closed: add the second one"));
    }
    Ok(table)
}

fn parse(text: &str, delimiter: u8) -> io::Result<Table> {
    let mut reader = ReaderBuilder::new();
    let reader = reader.delimiter(delimiter).flexible(true).has_headers(false).from_reader(text.as_bytes());
    let (mut table, mut number) = (Table::default(), 0);
    for record in reader.into_records() {
        let record = record?;
        // The reader skips empty lines, and counts them as the beginning of the next record.
        let start = record.position().map_or(0, |position| position.byte() as usize);
        number += 1 + text.as_bytes()[start..].iter().take_while(|byte| **byte == b'\n').count();
        if record.iter().any(|cell| cell.contains(char::is_alphanumeric)) {
            table.rows.push(record.iter().map(str::to_owned).collect());
            table.numbers.push(number);
        }
    }
    let header = text.lines().find(|line| line.contains(char::is_alphanumeric)).unwrap_or_default();
    let columns = table.rows.first().map_or(0, Vec::len);
    table.is_quoted =
        delimiter == b'\t' || header.starts_with('"') && header.matches("\",\"").count() + 1 == columns;
    Ok(table)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn tables_are_read_with_any_separator() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("class.csv");
        let table = [["Name", "Note"], ["Lee, Amy", "a \"b\"; c"], ["Zoë", ""]];
        let table: Rows = table.map(|row| row.map(str::to_owned).into()).into();
        let commas = Table::from(table.clone()).to_upload().unwrap();
        for text in [
            to_look_at(&table).unwrap(),
            commas.replace('\n', "\r\n"),
            commas.replace('\n', "\r"),
            "sep=;\nName;Note\nLee, Amy;\"a \"\"b\"\"; c\"\n;\nZoë;\n".to_owned(),
            "Name\tNote\r\nLee, Amy\t\"a \"\"b\"\"; c\"\r\nZoë\t\r\n".to_owned(),
        ] {
            fs::write(&path, &text).unwrap();
            assert_eq!(read(&path).unwrap().rows, table, "{text}");
        }
        fs::write(&path, "amy\nbob\n").unwrap();
        assert_eq!(read(&path).unwrap().rows, [["amy"], ["bob"]]);
        fs::write(&path, "\n;;\n").unwrap();
        assert!(read(&path).unwrap_err().to_string().ends_with("class.csv: the table is empty"));
    }

    #[test]
    fn rows_have_the_numbers_that_a_spreadsheet_shows() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("class.csv");
        fs::write(&path, "\r\nName,Note\r\n,\r\nAmy,\"a\r\nb\"\r\n\r\n\r\nBo,c\r\n").unwrap();
        assert_eq!(read(&path).unwrap().numbers, [2, 4, 7]);
        fs::write(&path, "Name,Note\nAmy,\"a\nBo,c\nCy,d\n").unwrap();
        assert!(read(&path).unwrap_err().to_string().contains("row 2: a quotation mark is never closed"));
    }

    #[test]
    fn tables_for_blackboard_are_quoted() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("gc.xls");
        let quoted = "\n\"Last Name\",\"Username\"\n,\n\"Lee\",\"alee\"\n";
        for text in ["Last Name\tUsername\nLee\talee\n", quoted] {
            fs::write(&path, text).unwrap();
            let table = read(&path).unwrap().to_upload().unwrap();
            assert_eq!(table, "\"Last Name\",\"Username\"\n\"Lee\",\"alee\"\n");
        }
        fs::write(&path, "Name,Username\n\"Lee, Amy\",alee\n").unwrap();
        assert_eq!(read(&path).unwrap().to_upload().unwrap(), "Name,Username\n\"Lee, Amy\",alee\n");
    }

    #[test]
    fn cells_are_never_formulas() {
        let rows = vec![["=1+1", "+1", "-1", "@a", "a=1"].map(str::to_owned).into()];
        assert_eq!(to_look_at(&rows).unwrap(), "\u{feff}'=1+1,'+1,'-1,'@a,a=1\n");
        assert_eq!(Table::from(rows).to_upload().unwrap(), "=1+1,+1,-1,@a,a=1\n");
    }
}
