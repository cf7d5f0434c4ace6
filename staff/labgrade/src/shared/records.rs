//! Records, the format of mutants: lines of the sources, and their replacements. Each record is converted
//! into a patch, so that the rest of the program only handles patches.
//!
//! ```text
//! Mutant: 01-no-voted-for-check
//! Bug: a server votes for any candidate of its term that is up-to-date
//! ...
//! In: raft/src/election.rs
//! -        let free = self.voted_for.is_none_or(|candidate| candidate == args.candidate_id);
//! +        let free = true;
//! ```
//!
//! The lines after `In:` are as in a diff. The lines with `-` or a space must occur exactly once in the file.
//! A record has one `In:` for each place that it changes.

use std::collections::BTreeMap;

use crate::tree::Tree;

/// A mutant in a file of records.
#[derive(Debug)]
pub struct Record<'a> {
    pub name: &'a str,
    /// The number of its first line, counted from 1.
    pub line: usize,
    /// The header, in the same format as in a patch.
    pub header: String,
    changes: Vec<Change<'a>>,
}

#[derive(Debug)]
struct Change<'a> {
    line: usize,
    file: &'a str,
    found: String,
    replacement: String,
}

/// Parses a file of records.
pub fn parse(text: &str) -> Result<Vec<Record<'_>>, String> {
    let mut records: Vec<Record<'_>> = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        if let Some(name) = line.strip_prefix("Mutant:") {
            records.push(Record::new(name.trim(), number));
        } else if let Some(record) = records.last_mut() {
            record.add_line(number, line)?;
        } else if !line.trim().is_empty() {
            return Err(format!(":{number}: a record begins with `Mutant: NN-short-name`"));
        }
    }
    Ok(records)
}

/// Parses a file that is a single record without a `Mutant:` line, such as that of a correct variant.
pub fn parse_one(text: &str) -> Result<Record<'_>, String> {
    let mut record = Record::new("", 1);
    for (number, line) in (1..).zip(text.lines()) {
        record.add_line(number, line)?;
    }
    Ok(record)
}

impl<'a> Record<'a> {
    fn new(name: &'a str, line: usize) -> Record<'a> {
        Record { name, line, header: String::new(), changes: Vec::new() }
    }

    /// Adds the next line of the file to the header or to the last change.
    fn add_line(&mut self, number: usize, line: &'a str) -> Result<(), String> {
        if let Some(file) = line.strip_prefix("In:") {
            let (file, found, replacement) = (file.trim(), String::new(), String::new());
            self.changes.push(Change { line: number, file, found, replacement });
        } else if let Some(change) = self.changes.last_mut() {
            let (found, replacement) = match line.chars().next() {
                Some('-') => (true, false),
                Some('+') => (false, true),
                Some(' ') => (true, true),
                None => return Ok(()),
                Some(_) => return Err(format!(":{number}: after `In:` a line begins with -, + or a space")),
            };
            let text = [&line[1..], "\n"].concat();
            change.found.extend(found.then_some(text.as_str()));
            change.replacement.extend(replacement.then_some(text.as_str()));
        } else {
            self.header.extend([line, "\n"]);
        }
        Ok(())
    }

    /// The text after each `In:`.
    pub fn files(&self) -> impl Iterator<Item = &'a str> {
        self.changes.iter().map(|change| change.file)
    }

    /// Keeps the changes for which `file_of` returns a file, and moves them to that file.
    pub fn filter_map_files(self, file_of: impl Fn(&'a str) -> Option<&'a str>) -> Record<'a> {
        let moved = |change: Change<'a>| Some(Change { file: file_of(change.file)?, ..change });
        Record { changes: self.changes.into_iter().filter_map(moved).collect(), ..self }
    }

    /// The patch for `tree` that has the same effect.
    pub fn diff(&self, tree: &Tree) -> Result<String, String> {
        // The start of each change, by file. All positions refer to the unchanged file.
        let mut places: BTreeMap<&str, Vec<(usize, &Change<'_>)>> = BTreeMap::new();
        for change in &self.changes {
            let text = text_of(tree, change)?;
            let starts = text.match_indices(&change.found).map(|(at, _)| at);
            let starts: Vec<usize> =
                starts.filter(|&at| at == 0 || text.as_bytes()[at - 1] == b'\n').collect();
            match starts[..] {
                [at] if !change.found.is_empty() => places.entry(change.file).or_default().push((at, change)),
                _ => {
                    let (line, times) = (change.line, starts.len());
                    return Err(format!(":{line}: {} has these lines {times} times, not once", change.file));
                }
            }
        }
        let (mut old, mut new) = (Tree::default(), Tree::default());
        for (file, mut changes) in places {
            changes.sort_by_key(|(at, _)| *at);
            let before = text_of(tree, changes[0].1)?;
            let mut after = before.to_owned();
            for (at, change) in changes.into_iter().rev() {
                after.replace_range(at..at + change.found.len(), &change.replacement);
            }
            old.files.insert(file.to_owned(), before.as_bytes().into());
            new.files.insert(file.to_owned(), after.as_bytes().into());
        }
        Ok(old.diff(&new))
    }
}

fn text_of<'t>(tree: &'t Tree, change: &Change<'_>) -> Result<&'t str, String> {
    let text = tree.files.get(change.file).and_then(|bytes| std::str::from_utf8(bytes).ok());
    text.ok_or_else(|| format!(":{}: there is no text file {}", change.line, change.file))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tree::tree;

    /// The file after the record's patch was applied.
    fn changed(record: &str) -> Result<String, String> {
        let records = parse(record)?;
        let mut tree = tree(&[("a.rs", "one\ntwo\none\nthree\n")]);
        tree.apply(&records[0].diff(&tree)?).unwrap();
        Ok(String::from_utf8(tree.files["a.rs"].to_vec()).unwrap())
    }

    #[test]
    fn records_replace_lines() {
        let record = "Mutant: 1-a\nBug: b\n\nIn: a.rs\n-three\n+3\nIn: a.rs\n two\n-one\n+1\n";
        assert_eq!(changed(record).unwrap(), "one\ntwo\n1\n3\n");
        let two = format!("{record}\nMutant: 2-b\nBug: c\nIn: a.rs\n-two\n");
        let records = parse(&two).unwrap();
        let names: Vec<_> = records.iter().map(|it| (it.name, it.line, it.header.trim())).collect();
        assert_eq!(names, [("1-a", 1, "Bug: b"), ("2-b", 12, "Bug: c")]);
    }

    #[test]
    fn lines_that_do_not_occur_once_are_errors() {
        let error_of = |lines: &str| changed(&format!("Mutant: 1-a\nIn: a.rs\n{lines}")).unwrap_err();
        assert_eq!(error_of("-one\n"), ":2: a.rs has these lines 2 times, not once");
        assert_eq!(error_of("-wo\n"), ":2: a.rs has these lines 0 times, not once");
        assert!(error_of("+new\n").ends_with("not once"));
        assert!(error_of("new\n").starts_with(":3: after `In:`"));
        assert_eq!(changed("Mutant: 1-a\nIn: b.rs\n-one\n").unwrap_err(), ":2: there is no text file b.rs");
        assert!(parse("\nBug: b\n").unwrap_err().starts_with(":2: "));
    }
}
