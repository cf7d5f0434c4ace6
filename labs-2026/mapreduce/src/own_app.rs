//! An example for `cargo lab mapreduce --app own`: finds the longest line of each input. It is a module of
//! `labjob`, not of this crate.

pub(crate) struct App;

impl mapreduce::Application for App {
    fn map(&self, input: &str, text: &str) -> Vec<(String, String)> {
        text.lines().map(|line| (input.to_owned(), line.to_owned())).collect()
    }

    fn reduce(&self, _input: &str, lines: &[String]) -> String {
        // The text breaks ties, because the order of the values must not matter.
        lines.iter().max_by_key(|line| (line.chars().count(), *line)).cloned().unwrap_or_default()
    }
}
