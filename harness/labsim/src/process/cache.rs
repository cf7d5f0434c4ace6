//! The file in which the processes of one test binary share the results of their preflights, and their known loops.
//!
//! A cache that cannot be read or written only costs time.

use std::env;
use std::fs::{self, File};
use std::io::Write;

use labsim_protocol::variable::PREFLIGHT_CACHE;
use serde::{Deserialize, Serialize};

use super::codec;

/// One line of the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) key: String,
    /// `None` for a preflight that has crashed.
    pub(super) text: Option<String>,
}

/// The records of all processes, oldest first.
pub(super) fn read() -> Vec<Record> {
    let file = env::var_os(PREFLIGHT_CACHE).and_then(|cache| fs::read_to_string(cache).ok());
    records(&file.unwrap_or_default())
}

pub(super) fn append(record: &Record) {
    if let Some(cache) = env::var_os(PREFLIGHT_CACHE) {
        let _ = File::options()
            .append(true)
            .open(cache)
            .and_then(|mut file| file.write_all(line(record).as_bytes()));
    }
}

/// A full disk may have cut the previous line short, so each record begins with a line break.
fn line(record: &Record) -> String {
    format!("\n{}", codec::encode(record))
}

fn records(file: &str) -> Vec<Record> {
    file.lines().filter_map(codec::decode).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_that_is_cut_short_costs_no_other() {
        let whole = Record { key: "a".to_owned(), text: None };
        let cut = line(&Record { key: "b".to_owned(), text: Some("two\nlines".to_owned()) });
        for length in 0..cut.len() {
            let file = [&line(&whole), &cut[..length], &line(&whole)].concat();
            assert_eq!(records(&file), [whole.clone(), whole.clone()], "{length}");
        }
    }
}
