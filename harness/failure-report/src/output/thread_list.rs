//! The part of a report that lists threads with their stacks.

use labsim::ThreadDump;
use test_cluster::style::Style;
use test_cluster::text::count;
use test_cluster::wording::machine_name;

/// How many threads are shown, and how many frames of each stack. More would not help.
const THREADS: usize = 5;
const FRAMES: usize = 5;

/// Formats a list of threads for the report.
pub(crate) fn threads(title: &str, threads: &[ThreadDump], style: Style) -> String {
    if threads.is_empty() {
        return String::new();
    }
    let (mut out, locations) = (format!("\n{title}:\n"), folded(threads));
    for (text, _) in locations.iter().take(THREADS) {
        text.lines().for_each(|line| out += &format!("{}\n", style.wrap(line, 8)));
    }
    let left: usize = locations.iter().skip(THREADS).map(|(_, threads)| threads).sum();
    if left > 0 {
        out += &format!("  ({} more)\n", count(left, "thread"));
    }
    out
}

/// A text for each location at which threads of one server wait, with the number of those threads.
pub(crate) fn folded(threads: &[ThreadDump]) -> Vec<(String, usize)> {
    let mut locations: Vec<(ThreadDump, usize)> = Vec::new();
    for thread in threads {
        let mut thread = thread.clone();
        thread.stack.truncate(FRAMES);
        thread.node = machine_name(&thread.node);
        let is_there = |other: &ThreadDump| other.node == thread.node && other.stack == thread.stack;
        match locations.iter_mut().find(|(first, _)| is_there(first)) {
            Some((_, more)) => *more += 1,
            None => locations.push((thread, 0)),
        }
    }
    let text = |(thread, more): &(ThreadDump, usize)| {
        let others = match more {
            0 => String::new(),
            1 => "\n      (so does 1 thread more)".to_owned(),
            _ => format!("\n      (so do {more} threads more)"),
        };
        (format!("{}{others}", thread.to_string().trim_end()), more + 1)
    };
    locations.iter().map(text).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_at_the_same_location_are_shown_once() {
        let of_node = |node: &str, frame: &str| ThreadDump {
            name: "t".to_owned(),
            node: node.to_owned(),
            stack: vec![frame.to_owned()],
            ..ThreadDump::default()
        };
        let mut all = [vec![of_node("a", "wait"); 3], vec![of_node("b", "wait"); 2]].concat();
        all.extend((0..6).map(|i| of_node("c", &format!("f{i}"))));
        let text = threads("they wait", &all, Style::default());
        let begin = "\nthey wait:\n  thread 't' of node 'a': \n      wait\n      (so do 2 threads more)\n  \
                     thread 't' of node 'b': \n      wait\n      (so does 1 thread more)\n  thread 't'";
        assert!(text.starts_with(begin) && text.ends_with("      f2\n  (3 threads more)\n"), "{text}");
    }
}
