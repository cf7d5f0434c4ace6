//! The words for clerks and their operations in everything that a student reads. On the network and in the event
//! log, a clerk keeps its number.

use suite_protocol::narration::clerk_letter;

use crate::events::Endpoint;
use crate::text::has_cut_mark;

/// The machine from which a test sends a copy of an earlier request.
pub const LATE_COPY: &str = "a late copy";
/// A key or value of up to this many characters is shown whole.
const WHOLE_MAX: usize = 24;
/// How many characters of a longer one are shown.
const BEGINNING: usize = 16;

/// `clerk D` for clerk number 3. It allocates as an observer, so a call does not change the schedule of a run.
pub fn clerk_name(number: usize) -> String {
    labsim::observe(|| format!("clerk {}", clerk_letter(number)))
}

/// The name to show for a machine on the network. Only that of a clerk differs.
pub fn machine_name(on_network: &str) -> String {
    labsim::observe(|| Endpoint::of(on_network).clerk().map_or_else(|| on_network.to_owned(), clerk_name))
}

/// An operation as a call: `get(k)`, `append(k, "x 0 7 y")`, `put(k, x, version 2)`.
pub fn operation_text(name: &str, key: &str, value: Option<&str>, version: Option<u64>) -> String {
    // An operation without a key, such as a ping, is recorded with an empty one. A store allows the empty key.
    let has_key = !key.is_empty() || value.is_some() || name == "get";
    let mut arguments = Vec::from_iter(has_key.then_some(key).into_iter().chain(value).map(argument));
    arguments.extend(version.map(|version| format!("version {version}")));
    format!("{name}({})", arguments.join(", "))
}

/// A key or a value, in quotes unless it is a plain word.
fn argument(text: &str) -> String {
    if text.chars().nth(WHOLE_MAX).is_some() {
        let beginning = String::from_iter(text.chars().take(BEGINNING)) + "...";
        let length = if has_cut_mark(text) { String::new() } else { format!(" ({} bytes)", text.len()) };
        return format!("{beginning:?}{length}");
    }
    let is_plain = !text.is_empty() && text.chars().all(|sign| sign.is_alphanumeric() || "_-".contains(sign));
    if is_plain { text.to_owned() } else { format!("{text:?}") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::shorten;

    #[test]
    fn only_clerks_are_renamed() {
        let names = ["clerk 3", "clerk 27", "server 3", "clerk", "controller 1"].map(machine_name);
        assert_eq!(names, ["clerk D", "clerk B2", "server 3", "clerk", "controller 1"]);
    }

    #[test]
    fn only_plain_words_lose_their_quotes() {
        assert_eq!(operation_text("put", "k", Some("x"), Some(2)), "put(k, x, version 2)");
        assert_eq!(operation_text("append", "9 unused", Some("a,\n"), None), r#"append("9 unused", "a,\n")"#);
        assert_eq!(operation_text("put", "", Some(""), None), r#"put("", "")"#);
        assert_eq!(["get", "ping"].map(|name| operation_text(name, "", None, None)), ["get(\"\")", "ping()"]);
    }

    #[test]
    fn the_length_of_a_long_text_is_shown_only_if_it_is_known() {
        let (long, beginning) = ("ä".repeat(500), "ä".repeat(BEGINNING));
        assert_eq!(argument(&long), format!("\"{beginning}...\" (1000 bytes)"));
        assert_eq!(argument(&shorten(&long)), format!("\"{beginning}...\""));
    }
}
