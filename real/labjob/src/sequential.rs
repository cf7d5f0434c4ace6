//! The same job on one thread and in memory, without the student's coordinator and worker.

use std::collections::{BTreeMap, HashMap};
use std::io;

use mapreduce::Application;

use crate::inputs::{self, Inputs};

/// The whole output, sorted by key.
pub(crate) fn run(app: &dyn Application, inputs: &Inputs) -> io::Result<String> {
    let mut groups = HashMap::<String, Vec<String>>::new();
    for (name, path) in inputs {
        for (key, value) in app.map(name, &inputs::read(path)?) {
            groups.entry(key).or_default().push(value);
        }
    }
    let sorted = BTreeMap::from_iter(groups);
    Ok(sorted.iter().flat_map(|(key, all)| [format!("{key} "), app.reduce(key, all) + "\n"]).collect())
}

/// Describes how the lines of `outputs` differ from the `expected` ones. Their order does not matter.
pub(crate) fn difference(expected: &str, outputs: &[String]) -> Option<String> {
    let mut surplus = BTreeMap::<&str, isize>::new();
    outputs.iter().flat_map(|text| text.lines()).for_each(|line| *surplus.entry(line).or_default() += 1);
    expected.lines().for_each(|line| *surplus.entry(line).or_default() -= 1);
    let examples =
        [(-1, "lacks the line"), (1, "has the extra line")].into_iter().filter_map(|(sign, verb)| {
            surplus
                .iter()
                .find(|(_, count)| count.signum() == sign)
                .map(|(line, _)| format!("{verb} {line:?}"))
        });
    examples.reduce(|first, second| format!("{first}, and {second}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_missing_and_repeated_lines_are_found() {
        let compare = |outputs: [&str; 2]| difference("a 1\nb 2\n", &outputs.map(String::from));
        assert_eq!(compare(["b 2", "a 1\n"]), None);
        assert_eq!(compare(["a 1\n", ""]).unwrap(), r#"lacks the line "b 2""#);
        assert_eq!(compare(["a 1\nb 2\n", "a 1\n"]).unwrap(), r#"has the extra line "a 1""#);
        assert_eq!(compare(["a 1", "b 1"]).unwrap(), r#"lacks the line "b 2", and has the extra line "b 1""#);
    }
}
