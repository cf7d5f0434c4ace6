//! Makes headlines comparable between submissions and between runs, for failures of which nothing else is known.
//! A change of wording can only split a group of similar failures in the staff's overview.

use std::iter::Peekable;
use std::str::Chars;

/// Replaces every number and list of numbers by `N`, and removes texts in backticks, because they may contain
/// a random command.
pub(super) fn without_numbers(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '`' => {
                rest.by_ref().take_while(|c| *c != '`').for_each(drop);
                out += "`..`";
            }
            // A digit inside a word, as in `u64`, is not a number.
            _ if c.is_ascii_digit() && !out.ends_with(|before: char| before.is_alphanumeric()) => {
                let mut after = rest.clone();
                skip_number(&mut after);
                let is_folder = out.ends_with('-') && after.peek() == Some(&'/');
                if is_folder || after.peek().is_some_and(char::is_ascii_uppercase) {
                    // The name of a lab or of its folder, such as `2A` or `labs-2026`.
                    out.push(c);
                } else {
                    rest = after;
                    out.push('N');
                }
            }
            c => out.push(c),
        }
    }
    // Lists may differ in length.
    for (list, one) in [("N, N", "N"), ("N and N", "N"), ("servers N", "server N")] {
        while out.contains(list) {
            out = out.replace(list, one);
        }
    }
    out
}

/// Skips digits and the signs between them, as in `1,024`, `0.5` and `3:12`.
fn skip_number(rest: &mut Peekable<Chars<'_>>) {
    loop {
        let mut ahead = rest.clone();
        match (ahead.next(), ahead.next()) {
            (Some(c), _) if c.is_ascii_digit() => drop(rest.next()),
            (Some('.' | ',' | ':'), Some(c)) if c.is_ascii_digit() => drop(rest.next()),
            _ => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_random_commands_are_removed() {
        let same = |one: &str, other: &str| assert_eq!(without_numbers(one), without_numbers(other));
        same(
            "`104` was not applied by 3 servers within 10 s",
            "`9 x` was not applied by 2 servers within 10 s",
        );
        same("servers 0, 1 and 4 lead term 3", "servers 2 and 3 lead term 1,024");
        same("server 1 waits since 0.512 s", "server 4 waits since 12 s");
        assert_ne!(without_numbers("server 1 applied nothing"), without_numbers("server 1 voted twice"));
        assert_eq!(without_numbers("mr-out-3 in labs-2026/a.rs"), "mr-out-N in labs-2026/a.rs");
        assert_eq!(without_numbers("a u64 at index 7:12."), "a u64 at index N.");
        assert_eq!(without_numbers("2A: write it within 10s"), "2A: write it within Ns");
    }
}
