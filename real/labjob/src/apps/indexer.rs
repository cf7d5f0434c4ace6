//! For each word, gives the number of files in which it occurs, and their names. A word is a run of letters.

use std::collections::BTreeSet;

pub(crate) struct App;

impl mapreduce::Application for App {
    fn map(&self, name: &str, contents: &str) -> Vec<(String, String)> {
        let words = contents.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
        BTreeSet::from_iter(words).into_iter().map(|word| (word.to_owned(), name.to_owned())).collect()
    }

    fn reduce(&self, _key: &str, values: &[String]) -> String {
        let mut names = values.to_vec();
        names.sort_unstable();
        format!("{} {}", names.len(), names.join(","))
    }
}
