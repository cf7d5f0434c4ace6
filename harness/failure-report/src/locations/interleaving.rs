//! Makes the [`Interleaving`] of two handlers from the recorded lines of their threads.

use labsim::coverage::{Line, Stretch};
use suite_protocol::interleaving::{Interleaving, Turn};

use super::sources::Sources;

/// More lines would not be read, and a part of them could hide the race.
const LINES_MAX: usize = 24;
/// How many of the server's log lines are kept, the first ones.
const LOGGED_MAX: usize = 6;

/// `None` unless the stretches are of two threads, and one has interrupted the other.
pub(super) fn of(stretches: &[&Stretch], mut logged: Vec<String>, sources: &Sources) -> Option<Interleaving> {
    let (mut threads, mut seen, mut turns) = (Vec::new(), Vec::new(), Vec::<Turn>::new());
    for stretch in stretches {
        for &line in stretch.lines.iter().filter(|line| is_statement(**line, sources)) {
            // A thread returns to a line after each call in it.
            if seen.contains(&(stretch.thread, line)) {
                continue;
            }
            seen.push((stretch.thread, line));
            threads.extend((!threads.contains(&stretch.thread)).then_some(stretch.thread));
            let handler = if threads[0] == stretch.thread { 1 } else { 2 };
            let text = (line.number, sources.line(line).text.clone());
            match turns.last_mut().filter(|turn| turn.handler == handler) {
                Some(turn) => turn.lines.push(text),
                None => turns.push(Turn { handler, lines: vec![text] }),
            }
        }
    }
    logged.truncate(LOGGED_MAX);
    (threads.len() == 2 && turns.len() > 2 && seen.len() <= LINES_MAX)
        .then_some(Interleaving { turns, logged })
}

/// Whether a line does something. The head of a function and a closing brace do not.
fn is_statement(line: Line, sources: &Sources) -> bool {
    line.number > sources.function_of(line).open && sources.line(line).code.contains(char::is_alphanumeric)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each stretch is a thread and its lines.
    fn text(stretches: &[(u32, &[u32])]) -> Option<String> {
        let mut sources = Sources::at("".into());
        let file = sources.add("failure-report/src/a.rs".into(), "fn ping() {\n read();\n write()\n}");
        let stretch = |&(thread, lines): &(u32, &[u32])| Stretch {
            thread,
            lines: lines.iter().map(|&number| Line { file, number }).collect(),
            ..Stretch::default()
        };
        let stretches = Vec::from_iter(stretches.iter().map(stretch));
        Some(of(&Vec::from_iter(&stretches), vec!["36".to_owned()], &sources)?.lines().join("\n"))
    }

    #[test]
    fn the_lines_of_two_handlers_are_listed_in_the_order_in_which_they_ran() {
        let expected = "two handlers ran at the same time, in this order:
  handler 1    2  read();
  handler 2    2  read();
               3  write()
  handler 1    3  write()
  logged: 36";
        assert_eq!(text(&[(7, &[1, 2]), (5, &[1, 2, 3, 4]), (7, &[2, 3, 4])]).as_deref(), Some(expected));
    }

    #[test]
    fn only_two_handlers_that_interrupt_each_other_are_listed() {
        assert_eq!(text(&[(7, &[1, 2, 3]), (5, &[1, 2, 3]), (7, &[4])]), None);
        assert_eq!(text(&[(7, &[2]), (5, &[2, 3]), (6, &[2]), (7, &[3])]), None);
    }
}
