//! Guesses the effect of a line of code from its words, without parsing it.

use super::sources::{SourceLine, words};

/// The methods that change a value of the standard library. Those with a `*` stand for all that begin so.
const CHANGING: &str = "push* pop* insert* remove* truncate* drain* extend* retain* get_or_insert* append clear entry fill split_off store";

impl SourceLine {
    /// Whether the line makes a choice.
    pub(super) fn is_condition(&self) -> bool {
        const SIGNS: [&str; 10] = ["==", "!=", "<=", ">=", " < ", " > ", "&&", ".min(", ".max(", ".filter("];
        self.words().any(|word| ["if", "while", "match", "else"].contains(&word))
            || SIGNS.iter().any(|sign| self.code.contains(sign))
    }

    /// The path of the value that the line assigns or changes, such as `state.next[peer]`.
    pub(super) fn target(&self) -> Option<&str> {
        let code = self.code.as_str();
        let is_assignment = |at: &usize| {
            let statement = code[..*at].rsplit(['{', ';']).next().unwrap_or_default();
            !code[..*at].ends_with(['=', '!', '<', '>', '.'])
                && !code[at + 1..].starts_with(['=', '>'])
                && words(statement).all(|(_, word)| word != "let")
        };
        let assigned = code.match_indices('=').map(|(at, _)| at).find(is_assignment);
        let changed = self.calls().find(|(at, name)| {
            let is_it =
                |known: &str| known.strip_suffix('*').map_or(known == *name, |it| name.starts_with(it));
            code[..*at].ends_with('.')
                && (CHANGING.split(' ').any(is_it) || code[*at..].starts_with("take()"))
        });
        let end = assigned.or(changed.map(|(at, _)| at))?;
        let before = code[..end].trim_end_matches(|it| " .+-|&*".contains(it));
        let mut depth = 0;
        let start = before.rfind(|letter| {
            depth += i32::from(")]".contains(letter)) - i32::from("([".contains(letter));
            depth < 0 || depth == 0 && " {|".contains(letter)
        });
        Some(&before[start.map_or(0, |at| at + 1)..]).filter(|path| !path.is_empty())
    }

    /// The last name in the [target](Self::target), unless that is a local variable.
    pub(super) fn written_field(&self) -> Option<&str> {
        let path = self.target()?;
        let is_outside_brackets =
            |at: usize| path[..at].matches(['[', '(']).count() == path[..at].matches([']', ')']).count();
        let is_field = |(at, word): &(usize, &str)| {
            path[..*at].ends_with('.')
                && is_outside_brackets(*at)
                && !path[at + word.len()..].starts_with('(')
                && word.parse::<usize>().is_err()
        };
        words(path).filter(is_field).last().map(|(_, field)| field)
    }

    /// Whether the line may give a field a value: it also counts a new struct, and a mutable reference.
    pub(super) fn may_write(&self, field: &str) -> bool {
        let is_loose =
            self.code.contains("mut ") && !self.code.starts_with("let mut") || self.code.contains("_mut(");
        let writes =
            |(at, word): (usize, &str)| word == field && (is_loose || !self.code[..at].ends_with('.'));
        self.written_field() == Some(field) || words(&self.code).any(writes)
    }

    /// The names that are followed by arguments, with their positions.
    pub(super) fn calls(&self) -> impl Iterator<Item = (usize, &str)> {
        let is_call = |(at, word): &(usize, &str)| {
            self.code[at + word.len()..].starts_with('(') && !self.code[..*at].ends_with("fn ")
        };
        words(&self.code).filter(is_call)
    }

    pub(super) fn is_call_of(&self, function: &str) -> bool {
        self.calls().any(|(_, name)| name == function)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(code: &str) -> SourceLine {
        SourceLine { text: code.into(), code: code.into(), function: None }
    }

    #[test]
    fn the_written_field_is_the_last_one_of_the_target() {
        for (code, field) in [
            ("state.term += 1;", Some("term")),
            ("self.state.lock().vote = None;", Some("vote")),
            ("s.next[args.id + 1] = s.log.len();", Some("next")),
            ("if late { s.peers[i].matched = 0 }", Some("matched")),
            ("Ok(it) => self.log.truncate(it.index),", Some("log")),
            ("let old = self.waiting.remove(&index);", Some("waiting")),
            ("let Some(x) = s.vote else { return };", None),
            ("self.entries.iter().take(2)", None),
            ("self.peers[i].append_entries(&args)", None),
            ("for i in s.low..=s.high {", None),
            ("if s.a == b || s.a <= c || s.a != d {", None),
            ("zähler = 1;", None),
            ("=", None),
        ] {
            assert_eq!(line(code).written_field(), field, "{code}");
        }
    }

    #[test]
    fn a_new_struct_and_a_reference_may_write_a_field() {
        for code in ["Peer { next, matched: 0 }", "for it in &mut s.next {", "s.next.iter_mut().for_each(f);"]
        {
            assert!(line(code).may_write("next"), "{code}");
        }
        assert!(!line("let mut index = s.next[peer];").may_write("next"));
    }
}
