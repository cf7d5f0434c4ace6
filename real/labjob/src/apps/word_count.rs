//! Counts how often each word occurs. A word is a run of letters.

pub(crate) struct App;

impl mapreduce::Application for App {
    fn map(&self, _name: &str, contents: &str) -> Vec<(String, String)> {
        let words = contents.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
        words.map(|word| (word.to_owned(), "1".to_owned())).collect()
    }

    fn reduce(&self, _key: &str, values: &[String]) -> String {
        values.len().to_string()
    }
}
