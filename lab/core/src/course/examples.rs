//! Adapts example commands to a course. The help and the guides use Raft's labs in their examples, but a course may
//! begin with another lab.

use super::labs::Lab;
use super::syllabus::Syllabus;

/// The commands whose first arguments are labs or tests.
const COMMANDS: [&str; 9] = [
    "test",
    "lab run",
    "lab stress",
    "lab watch",
    "lab status",
    "lab replay",
    "lab explain",
    "lab debug",
    "lab simplify",
];

/// Puts the first graded one of a tree's `labs`, or its first test, into the indented lines of `text` that
/// are commands. Examples for an optional lab stay, and so does everything in a tree that begins like the
/// default course.
pub fn fit(text: &str, syllabus: Syllabus, labs: &[Lab]) -> String {
    let first = labs.iter().find(|lab| lab.is_graded()).filter(|lab| Some(**lab) != Lab::graded().next());
    let test = first.and_then(|lab| test_index::mit_tests(syllabus.name()).find(|it| lab.has(it.twin)));
    let Some((lab, test)) = first.zip(test) else { return text.to_owned() };
    let lines = Vec::from_iter(text.split_inclusive('\n'));
    let mut fitted = String::new();
    for block in lines.chunk_by(|a, b| columns(a).is_some() && columns(b).is_some()) {
        let rows = block.iter().filter_map(|line| columns(line));
        let rows =
            Vec::from_iter(rows.map(|[indent, it, remark]| (indent, command(it, *lab, test.twin), remark)));
        let remarked = rows.iter().filter(|(.., remark)| !remark.trim().is_empty());
        let width = remarked.map(|(_, command, _)| command.len() + 3).max().unwrap_or_default();
        if rows.is_empty() {
            fitted += block[0];
        }
        for (indent, command, remark) in rows {
            let width = if remark.trim().is_empty() { 0 } else { width };
            fitted += &format!("{indent}{command:<width$}{remark}");
        }
    }
    fitted
}

/// The indent of an example, its command, and its remark with the end of the line.
fn columns(line: &str) -> Option<[&str; 3]> {
    let (indent, rest) = line.split_at(line.find(|c| c != ' ')?);
    let (command, remark) = rest.split_at(rest.find("  ").unwrap_or(rest.trim_end().len()));
    (!indent.is_empty() && command.starts_with("cargo "))
        .then(|| [indent, command, remark.trim_start_matches(' ')])
}

fn command(example: &str, lab: Lab, test: &str) -> String {
    let arguments = |name: &&'static str| Some((*name, example.strip_prefix(&format!("cargo {name} "))?));
    let Some((name, arguments)) = COMMANDS.iter().find_map(arguments) else { return example.to_owned() };
    let mut words = Vec::from_iter(arguments.split(' '));
    for word in words.iter_mut().take_while(|word| !word.starts_with('-')) {
        if word.parse().is_ok_and(Lab::is_graded) {
            *word = lab.name();
        } else if word.starts_with(char::is_lowercase) {
            *word = test;
        }
    }
    words.dedup();
    format!("cargo {name} {}", words.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn examples_name_the_first_lab_and_stay_aligned() {
        let text =
            "2A:\n  cargo lab run 2A 2B --time real  a\n  cargo lab replay rejoin 7  b\n  cargo test 2E\n";
        let [old, new] = ["2023", "2026"].map(|course| {
            let syllabus: Syllabus = course.parse().unwrap();
            fit(text, syllabus, &Vec::from_iter(syllabus.labs()))
        });
        let expected = "2A:
  cargo lab run MR1 --time real       a
  cargo lab replay word_count_MR1 7   b
  cargo test 2E
";
        assert_eq!([old, new], [text, expected]);
    }
}
