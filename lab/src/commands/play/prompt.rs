//! Reads moves from standard input, and prints the cluster after each.

use std::fmt::Write as _;
use std::io::{self, BufRead as _, IsTerminal as _, Write as _};
use std::sync::Mutex;

use super::session::{Session, View, lock};

const MOVES_OF_RAFT: &str = "\
timeout 0            fire the timer of server 0
deliver 2            deliver message 2; or discard, duplicate or delay it
next                 deliver the oldest message, or else run until the next timer
snapshot 0           let the service of server 0 make a snapshot
sleep 100ms          let everything run
start 0 x            give the command x to server 0
crash 0, restart 0, cut 0, join 0, partition 0 1 | 2 3 4
";

const MOVES_OF_SERVICE: &str = "\
put A k x, get B k   a clerk, A to H, begins an operation; the labs 3 and 4B also have: append A k y
... and drop reply   its reply is lost; or drop request, hold reply, hold request, copy request
release              deliver the messages that are held, and the copies
cut leader           cut it off from its peers, until `join all`
crash leader         or follower, or all; `restart down` starts them again
snapshot             let the servers make a snapshot, if you have begun with --snapshots
sleep 300ms          let time pass
in lab RSM4:         submit A, on the leader; submit B and reach minority, on a server that is cut off
with shards:         join-group X 101, leave-group X 101, move-shard X k 101, crash all of 100
                     in lab 4A, write A for X and a number for k; in lab 5, the groups are 1 to 3
";

const COMMANDS: &str = "\
undo, redo, goto 3   go back or forward; goto 3 goes to the moment after move 3
build                build your code again, and repeat the moves
save NAME, moves, quit (or q)
harness/raft-testbed/scenarios.md has all statements.
";

/// The first view. The directions come last, so that a long report does not push them off the screen.
pub(super) fn opening(view: &View, address: &str, printed: &mut String) -> String {
    let mut text = describe(view, printed) + "\n";
    if view.done > 0 {
        let _ = writeln!(
            text,
            "You are after move {}. To step through: `goto 0`, then `redo` for each move.",
            view.done
        );
    }
    text + &format!("Play in a browser: {address}\nOr type moves here; `help` lists them, and `q` quits.\n")
}

/// Runs until the input ends. Returns whether the user wants to leave. An input that is empty and no terminal does not
/// mean that: the command may have been started only for its page.
pub(super) fn run(session: &Mutex<Session>, mut printed: String) -> bool {
    let mut leaves = io::stdin().is_terminal();
    let mut text = String::new();
    let mut lines = io::stdin().lock().split(b'\n');
    loop {
        // A closed output ends the session.
        if write!(io::stdout(), "{text}> ").and_then(|()| io::stdout().flush()).is_err() {
            return true;
        }
        let Some(Ok(line)) = lines.next() else { return leaves };
        leaves = true;
        let line = String::from_utf8_lossy(&line);
        let mut session = lock(session);
        text = match &*line.trim().to_lowercase() {
            "quit" | "q" | "exit" => return true,
            "help" | "h" | "?" => help(&session.view),
            "moves" => moves(&session.view),
            _ => {
                session.execute(&line);
                describe(&session.view, &mut printed)
            }
        };
    }
}

fn help(view: &View) -> String {
    [if view.lab.is_some() { MOVES_OF_SERVICE } else { MOVES_OF_RAFT }, COMMANDS].concat()
}

fn moves(view: &View) -> String {
    let line = |(number, text)| {
        format!("{number:>3}  {text}{}\n", if number > view.done { "  (undone)" } else { "" })
    };
    (1..).zip(&view.moves).map(line).collect()
}

/// The first wrong action, or why the variables are not used. It is the line before the end of the event log.
fn diagnosis(log: &str) -> Option<String> {
    let line: serde_json::Value = serde_json::from_str(log.lines().nth_back(1)?).ok()?;
    let text = line["text"].as_str().or(line["fault"].as_str())?;
    (line["kind"] == "diagnosis").then(|| format!("{text}\n"))
}

/// The sentence of the last move in an event log, and a line for each of its effects.
fn last_move(log: &str) -> Option<String> {
    let records = log.lines().rev().filter(|line| line.contains(r#""kind":"move""#));
    let mut records = records.filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    let record = records.find(|record| record["kind"] == "move")?;
    let effects = record["effects"].as_array().into_iter().flatten();
    let effects = effects.filter_map(|effect| Some(format!("  {}\n", effect["text"].as_str()?)));
    Some(format!("move {}: {}\n{}", record["number"], record["text"].as_str()?, String::from_iter(effects)))
}

/// The view as text. `printed` is the output of the student's code that was shown before.
fn describe(view: &View, printed: &mut String) -> String {
    if view.is_refused {
        return format!("{}\n", view.notice);
    }
    let mut text = view.output.strip_prefix(&**printed).unwrap_or_default().to_owned();
    printed.clone_from(&view.output);
    text.extend(view.report.iter().map(|report| format!("{}\n", report.trim_end())));
    if let Some(position) = &view.position {
        // Raft's messages show what a move has done. A service has only the words of the log.
        text.extend(view.lab.as_ref().and_then(|_| last_move(&view.log)));
        text.extend(diagnosis(&view.log));
        text += &position.servers;
        let width = position.messages.iter().map(|message| message.words.len()).max().unwrap_or_default();
        for (number, message) in (1..).zip(&position.messages) {
            let aside = if message.is_aside { " (put aside)" } else { "" };
            let _ = writeln!(text, "{number:>3}  {:<width$}  {}{aside}", message.words, message.content);
        }
        text.extend(position.goal.iter().map(|goal| match &goal.reached {
            Some(how) => {
                let next = view.next_exercise.map(|next| format!("Next: cargo lab play --exercise {next}\n"));
                format!("Goal reached. {how}\n{}", next.unwrap_or_default())
            }
            None => format!("Goal: {}\n", goal.task),
        }));
    }
    if !view.notice.is_empty() {
        let _ = writeln!(text, "{}", view.notice.trim());
    }
    // A file or the student's code may contain sequences that a terminal would execute.
    text.replace(|it: char| it.is_control() && !it.is_whitespace(), "\u{fffd}")
}

#[cfg(test)]
mod tests {
    use suite_protocol::play::{Goal, Position};

    use super::*;

    #[test]
    fn the_last_move_is_told_with_its_effects() {
        let log = r#"{"kind":"move","number":1,"text":"the leader crashes"}
{"kind":"move","number":2,"text":"clerk B begins get(k)","effects":[{"text":"it returns \"x\""}]}
{"kind":"end"}"#;
        assert_eq!(last_move(log).unwrap(), "move 2: clerk B begins get(k)\n  it returns \"x\"\n");
        assert_eq!(last_move(r#"{"kind":"end"}"#), None);
    }

    #[test]
    fn only_a_reached_goal_offers_the_next_exercise() {
        let offers = |reached: Option<&str>| {
            let goal = Some(Goal { task: String::new(), reached: reached.map(str::to_owned) });
            let mut view = View::default();
            (view.position, view.next_exercise) =
                (Some(Position { goal, ..Position::default() }), Some("figure-7"));
            describe(&view, &mut String::new()).contains("cargo lab play --exercise figure-7")
        };
        assert_eq!([None, Some("so")].map(offers), [false, true]);
    }

    #[test]
    fn a_scenario_that_opens_after_its_moves_says_how_to_step_through_them() {
        let says_how =
            |done| opening(&View { done, ..View::default() }, "", &mut String::new()).contains("`goto 0`");
        assert_eq!([0, 10].map(says_how), [false, true]);
    }
}
