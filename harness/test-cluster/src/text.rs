//! Formats commands, counts and times for reports.

use std::time::Duration;

use crate::events::{Command, ServerSet};

/// Formats a command for a reader: `` `100` ``. Long commands are cut, and bytes that are not text are escaped.
pub fn show(command: &[u8]) -> String {
    const SHOWN: usize = 24;
    if labnode::membership::decode(command).is_some() {
        return Command::of(command).to_string();
    }
    let head = command[..command.len().min(SHOWN)].escape_ascii();
    if command.len() > SHOWN { format!("`{head}...` ({} bytes)", command.len()) } else { format!("`{head}`") }
}

/// How many characters [`shorten`] keeps.
const KEPT: usize = 64;

/// Cuts a long text, and marks the cut.
pub(crate) fn shorten(text: &str) -> String {
    match text.char_indices().nth(KEPT) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_string(),
    }
}

/// Whether a key or value in an event is only the beginning of the real one.
pub fn is_shortened(text: &str) -> bool {
    text.chars().nth(KEPT).is_some()
}

/// Whether a text looks like a result of [`shorten`] that has lost its end. Its real length is then unknown.
pub(crate) fn has_cut_mark(text: &str) -> bool {
    text.strip_suffix("...").is_some_and(|kept| kept.chars().count() == KEPT)
}

/// Formats a count: "1 server", "2 servers".
pub fn count(n: usize, what: &str) -> String {
    format!("{n} {what}{}", if n == 1 { "" } else { "s" })
}

/// Formats a list of servers: "server 2", "servers 0, 1 and 4", "no server".
pub fn servers(servers: &[usize]) -> String {
    match servers {
        [] => "no server".to_string(),
        [one] => format!("server {one}"),
        several => format!("servers {}", list(several)),
    }
}

/// Formats a list: "a", "a and b", "a, b and c".
pub fn list(items: &[impl ToString]) -> String {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    match &items[..] {
        [init @ .., last] if !init.is_empty() => format!("{} and {last}", init.join(", ")),
        one => one.concat(),
    }
}

/// Formats 9120 as "9,120".
pub fn thousands(n: u64) -> String {
    let digits = n.to_string();
    let mut text = String::new();
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i) % 3 == 0 {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats the time since the start of a run: "1.204 s".
pub fn seconds(time: Duration) -> String {
    format!("{:.3} s", time.as_secs_f64())
}

/// Describes a server's configuration, and names the non-members among the server itself and `counted`.
pub(crate) fn configuration(members: ServerSet, server: usize, counted: Vec<usize>) -> String {
    let outsiders: ServerSet =
        counted.into_iter().chain([server]).filter(|&it| !members.contains(it)).collect();
    let outsiders = match &Vec::from_iter(outsiders.iter())[..] {
        [] => String::new(),
        outsiders => format!(", without {}", servers(outsiders)),
    };
    format!("The latest configuration of server {server}, inferred from messages, is {members}{outsiders}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_shown_as_text_and_cut_when_long() {
        assert_eq!(show(b"100"), "`100`");
        assert_eq!(show(b"a\xff"), r"`a\xff`");
        assert_eq!(show(&[b'x'; 5000]), "`xxxxxxxxxxxxxxxxxxxxxxxx...` (5000 bytes)");
    }

    #[test]
    fn long_texts_are_cut_between_characters() {
        assert_eq!((shorten("ä"), shorten(&"ä".repeat(64))), ("ä".to_string(), "ä".repeat(64)));
        assert_eq!(shorten(&"ä".repeat(65)), "ä".repeat(64) + "...");
        assert!(is_shortened(&shorten(&"ä".repeat(65))) && !is_shortened(&shorten("wait...")));
    }

    #[test]
    fn numbers_and_lists_read_as_english() {
        assert_eq!(
            [thousands(0), thousands(999), thousands(1000), thousands(1234567)],
            ["0", "999", "1,000", "1,234,567"]
        );
        assert_eq!([count(1, "server"), count(2, "server")], ["1 server", "2 servers"]);
        assert_eq!(
            [servers(&[]), servers(&[2]), servers(&[0, 1, 4])],
            ["no server", "server 2", "servers 0, 1 and 4"]
        );
        assert_eq!(seconds(Duration::from_micros(1_204_499)), "1.204 s");
    }
}
