//! Checks a key to which a client has appended texts. Each text names the client and its number. All must be
//! there, each once and in order.

use test_runner::{Rule, rules, show};

/// The text that `client` appends as its `number`th, from 0.
pub fn text(client: usize, number: usize) -> String {
    format!("x {client} {number} y")
}

/// The violation in `value`, if it does not fit a `client` that has appended its first `count` texts.
pub fn violation(value: &str, client: usize, count: usize) -> Option<(&'static Rule, String)> {
    let mut before = None;
    for number in 0..count {
        let wanted = text(client, number);
        let shown = show(wanted.as_bytes());
        let places: Vec<usize> = value.match_indices(&wanted).map(|(at, _)| at).collect();
        match places[..] {
            [] => {
                return Some((
                    &rules::LINEARIZABLE,
                    format!("{shown} is missing, although its append had returned"),
                ));
            }
            [at] if before > Some(at) => {
                return Some((
                    &rules::LINEARIZABLE,
                    format!(
                        "{shown} is in the wrong order: it comes before the clerk's previous text, although that \
                         append had returned first"
                    ),
                ));
            }
            [at] => before = Some(at),
            _ => {
                return Some((
                    &rules::EXECUTED_ONCE,
                    format!("{shown} is there {} times, but the clerk appended it once", places.len()),
                ));
            }
        }
    }
    None
}

/// Describes in a few words how `value` differs from the expected value.
pub fn difference(expected: &str, value: &str) -> String {
    let same = expected.bytes().zip(value.bytes()).take_while(|(a, b)| a == b).count();
    // Start at the beginning of the text that differs.
    let same = match expected.get(..same).and_then(|equal| equal.rfind('x')) {
        Some(begin) if same < expected.len().max(value.len()) && !expected[..same].ends_with('y') => begin,
        _ => same,
    };
    let rest = |text: &str| show(&text.as_bytes()[same..]);
    match (expected.len() - same, value.len() - same) {
        (0, 0) => "they are equal".to_string(),
        _ if same == 0 => format!("expected {}, got {}", rest(expected), rest(value)),
        (_, 0) => format!("it ends after {same} bytes, but {} should follow", rest(expected)),
        (0, _) if expected.contains(&value[same..]) => {
            format!("{} follows after the expected {same} bytes, which already contain it", rest(value))
        }
        (0, _) => format!("{} follows after the expected {same} bytes", rest(value)),
        _ => format!("after {same} bytes, expected {}, got {}", rest(expected), rest(value)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(numbers: &[usize]) -> String {
        numbers.iter().map(|&number| text(3, number)).collect()
    }

    #[test]
    fn appends_in_order_are_right_despite_other_text() {
        assert_eq!(violation(&value(&[0, 1, 2]), 3, 3), None);
        assert_eq!(violation("x 3 0 yx 1 0 yx 3 1 y", 3, 2), None);
        assert_eq!(violation("", 3, 0), None);
    }

    #[test]
    fn missing_repeated_and_misplaced_appends_are_named() {
        for (numbers, part) in [
            (&[0, 2][..], "`x 3 1 y` is missing"),
            (&[0, 1, 1, 2], "`x 3 1 y` is there 2 times"),
            (&[0, 2, 1], "`x 3 2 y` is in the wrong order"),
            (&[], "`x 3 0 y` is missing"),
        ] {
            let (rule, violation) = violation(&value(numbers), 3, 3).expect(part);
            assert!(violation.contains(part), "{violation}");
            assert_eq!(rule == &rules::EXECUTED_ONCE, part.contains("2 times"));
        }
    }

    #[test]
    fn a_difference_is_shown_from_its_first_byte() {
        for (expected, value, described) in [
            ("abc", "abc", "they are equal"),
            ("abc", "xbc", "expected `abc`, got `xbc`"),
            ("abc", "ab", "it ends after 2 bytes, but `c` should follow"),
            ("ab", "abc", "`c` follows after the expected 2 bytes"),
            ("abc", "abd", "after 2 bytes, expected `c`, got `d`"),
            ("x 0 7 yx 0 18 y", "x 0 7 yx 0 17 y", "after 7 bytes, expected `x 0 18 y`, got `x 0 17 y`"),
            ("x 0 7 y", "x 0 7 yx 0 8 y", "`x 0 8 y` follows after the expected 7 bytes"),
            (
                "x 0 7 yx 0 8 y",
                "x 0 7 yx 0 8 yx 0 7 y",
                "`x 0 7 y` follows after the expected 14 bytes, which already contain it",
            ),
        ] {
            assert_eq!(difference(expected, value), described);
        }
    }
}
