//! Reads the results of the contract in a service's replies. All other words in them are the student's own.

use test_cluster::events::Outcome;

use super::exchange::Sent;

/// The result that a reply states in the words of the contract, if it has no other words that could contradict them.
pub(crate) fn stated_outcome(reply: &Sent<'_>) -> Option<Outcome> {
    let [(_, only)] = &fields(&reply.whole()?)[..] else { return None };
    match only.rsplit(' ').next()? {
        "ok" => Some(Outcome::Done),
        "version" => Some(Outcome::Conflict),
        "nokey" | "toolarge" => Some(Outcome::Refused),
        _ => None,
    }
}

/// The name and the words of each field in a `Debug` form, in lower case. Texts and numbers have no words.
fn fields(reply: &str) -> Vec<(String, String)> {
    let code: String = reply.replace("\\\\", "").replace("\\\"", "").split('"').step_by(2).collect();
    let code = code.to_lowercase().replace('_', "");
    let field = |field: &str| {
        let (name, value) = field.split_once(": ").unwrap_or(("", field));
        let words = value.split(|sign: char| !sign.is_alphabetic()).filter(|word| !word.is_empty());
        Some((name.to_owned(), Vec::from_iter(words).join(" "))).filter(|(_, words)| !words.is_empty())
    };
    code.split_once(" { ").map_or(&*code, |(_, inner)| inner).split(", ").filter_map(field).collect()
}
