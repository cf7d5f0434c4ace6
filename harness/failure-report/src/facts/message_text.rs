//! The content of a message as text: its `Debug` form on one line, with long strings and collections
//! shortened, or only its [`outline`].

use std::iter::Peekable;
use std::str::Chars;

use labrpc::Step;
use test_cluster::events::{Event, EventKind, Events, MessageStep, Payload, is_of_the_paper};
use test_cluster::run::panic_message;

/// How many characters of a string are shown: half from its beginning, and half from its end.
const STRING_MAX: usize = 40;
/// A list or map takes no further item once it has this many bytes.
const COLLECTION_MAX: usize = 48;
/// How many characters of a message are shown.
const TEXT_MAX: usize = 400;
/// Deeper brackets are plain text, so that no message overflows the stack.
const DEPTH_MAX: usize = 32;

/// The maximum length of a `Debug` form, in bytes. The derived form of the largest message that is kept is shorter.
const WHOLE_MAX: usize = 1 << 20;
/// How many characters of a string an outline shows.
const OUTLINE_STRING_MAX: usize = 20;
/// How many levels of structs and collections an outline opens at most.
const OUTLINE_LEVELS: usize = 4;
/// A number with this many digits counts as a random id. Indices, terms and sizes are smaller.
const ID_DIGITS: usize = 8;

/// The fields of figures 2 and 13.
const OF_THE_PAPER: &str = "term candidate_id last_log_index last_log_term vote_granted leader_id \
    prev_log_index prev_log_term entries leader_commit success last_included_index last_included_term data";

/// How much of a message a report shows.
#[derive(Clone, Copy)]
pub(crate) enum Form {
    /// Every field, [`shortened`].
    Raw,
    /// The [`outline`] for this many characters.
    Outline { width: usize },
}

/// The whole `Debug` form. `None` if the message was not kept, or if the student's code for it panics or writes too
/// much.
pub(crate) fn whole(payload: &Payload) -> Option<String> {
    let mut text = None;
    panic_message(|| text = payload.message().and_then(|message| bounded(format_args!("{message:?}"))));
    text
}

/// Formats a text. Stops, and returns `None`, as soon as it has more than [`WHOLE_MAX`] bytes.
fn bounded(arguments: std::fmt::Arguments<'_>) -> Option<String> {
    struct Bounded(String);
    impl std::fmt::Write for Bounded {
        fn write_str(&mut self, more: &str) -> std::fmt::Result {
            if self.0.len() + more.len() > WHOLE_MAX {
                return Err(std::fmt::Error);
            }
            self.0.push_str(more);
            Ok(())
        }
    }
    let mut text = Bounded(String::new());
    std::fmt::write(&mut text, arguments).ok().map(|()| text.0)
}

/// Shortens a `Debug` form. Collections keep the items that contain `wanted`.
pub(crate) fn shortened(whole: &str, wanted: Option<&str>) -> String {
    Reader::new(whole, wanted, None).message()
}

/// Shortens a `Debug` form for the first screen. It drops random ids, and closes nested structs and collections,
/// the deepest first, until the text has at most `width` characters. The outermost fields, the plain fields of
/// the next level and the items that contain `wanted` always stay, so the text may be wider.
pub(crate) fn outline(whole: &str, wanted: Option<&str>, width: usize) -> String {
    let opened = |levels| Reader::new(whole, wanted, Some(levels)).message();
    (2..=OUTLINE_LEVELS)
        .rev()
        .map(opened)
        .find(|text| text.chars().count() <= width)
        .unwrap_or_else(|| opened(1))
}

/// Whether an item has a random id outside of its strings.
fn has_id(item: &str) -> bool {
    let unescaped = item.replace("\\\\", "").replace("\\\"", "");
    let mut words =
        unescaped.split('"').step_by(2).flat_map(|text| text.split(|sign: char| !sign.is_ascii_digit()));
    words.any(|digits| digits.len() >= ID_DIGITS)
}

/// Whether these items are only an id: a random number, perhaps with a serial number.
fn is_id(items: &[String]) -> bool {
    let is_number = |item: &String| item.trim_end().ends_with(|sign: char| sign.is_ascii_digit());
    items.len() <= 2 && items.iter().all(is_number) && items.iter().any(|item| has_id(item))
}

/// Cuts a text after `most` characters, and marks the cut.
pub(crate) fn cut(text: String, most: usize) -> String {
    match text.char_indices().nth(most) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

/// An event in words. For a message, adds the content that the paper does not define.
pub(crate) fn of_event(event: &Event, events: &Events) -> String {
    let EventKind::Message(message) = &event.what else { return event.what.to_string() };
    match added_content(message, events).filter(|added| !added.is_empty()) {
        Some(added) => format!("{message} [{added}]"),
        None => message.to_string(),
    }
}

/// A message that has arrived, with all its fields, and for a reply with its request.
pub(crate) fn arrival(message: &MessageStep, events: &Events) -> String {
    let text = payload_of(message, events)
        .and_then(whole)
        .map_or_else(|| message.content.to_string(), |it| shortened(&it, None));
    let request = message.answers.as_ref().filter(|it| it.request.name().is_some());
    format!(
        "from {}: {text}{}",
        message.from,
        request.map(|it| format!(", to {}", it.request)).unwrap_or_default()
    )
}

fn payload_of<'a>(message: &MessageStep, events: &'a Events) -> Option<&'a Payload> {
    let mut id = message.id;
    let sent = events.kept().rev().find(|event| match &event.what {
        EventKind::Message(other) if (other.id, other.is_reply) == (id, message.is_reply) => {
            if let Step::Duplicated { of } = other.step {
                id = of;
            }
            other.step == Step::Sent
        }
        _ => false,
    })?;
    events.payload(sent.number)
}

fn added_content(message: &MessageStep, events: &Events) -> Option<String> {
    let payload = payload_of(message, events)?;
    match message.content.name() {
        None => Some(shortened(&whole(payload)?, None)),
        Some(_) if is_of_the_paper(payload.method) => added_fields(&whole(payload)?),
        Some(_) => None,
    }
}

fn added_fields(whole: &str) -> Option<String> {
    let mut fields = Reader::new(whole.split_once('{')?.1, None, None).items(0);
    let is_given = |name: &str| OF_THE_PAPER.split(' ').any(|given| given == name.trim());
    fields.retain(|field| !field.split(':').next().is_some_and(is_given));
    Some(cut(fields.join(",").trim().to_owned(), TEXT_MAX))
}

struct Reader<'a> {
    rest: Peekable<Chars<'a>>,
    wanted: Option<&'a str>,
    /// For an outline: how many more levels of structs and collections are opened.
    levels: Option<usize>,
    /// For an outline: the first wanted item of an innermost collection.
    found: Option<String>,
}

impl<'a> Reader<'a> {
    fn new(text: &'a str, wanted: Option<&'a str>, levels: Option<usize>) -> Reader<'a> {
        Reader { rest: text.chars().peekable(), wanted, levels, found: None }
    }

    fn message(mut self) -> String {
        let mut text = self.item(0);
        // A hand-written `Debug` may have commas and closing brackets anywhere.
        while let Some(stray) = self.rest.next() {
            text.push(stray);
            text += &self.item(0);
        }
        cut(text, TEXT_MAX)
    }

    /// Reads up to the next comma or closing bracket of this depth.
    fn item(&mut self, depth: usize) -> String {
        let mut out = String::new();
        while let Some(next) = self.rest.next_if(|next| !",)]}".contains(*next)) {
            push_visibly(&mut out, next);
            match next {
                '"' => out += &self.string(),
                '(' | '[' | '{' if depth < DEPTH_MAX => {
                    out += &self.content(next, depth + 1);
                    out.extend(self.rest.next());
                }
                _ => {}
            }
        }
        out
    }

    /// Reads from an opening bracket up to the closing one.
    fn content(&mut self, bracket: char, depth: usize) -> String {
        // A struct has a space after its brace, and a map has none.
        let is_struct = bracket == '{' && self.rest.peek() == Some(&' ');
        let (is_collection, levels) = (bracket != '(' && !is_struct, self.levels);
        // A wrapper such as `Some(..)` or `Ok(..)` does not count as a level.
        self.levels = levels.map(|levels| levels.saturating_sub(usize::from(bracket != '(')));
        let mut items = self.items(depth);
        self.levels = levels;
        // An id stays whole, so that the level above drops it with the name of its field.
        let is_pruned = levels.is_some() && (is_collection || depth == 1 || !is_id(&items));
        let is_open = bracket == '(' || levels > Some(0);
        let has_lost = is_pruned && self.prune(&mut items, is_open, is_collection);
        let kept = if is_collection && !items.is_empty() { self.first_of(&items) } else { items.join(",") };
        if !has_lost {
            return kept;
        }
        let space = if is_struct { " " } else { "" };
        match kept.trim() {
            "" => format!("{space}..{space}"),
            kept => format!("{space}{kept}, ..{space}"),
        }
    }

    /// Removes the items that an outline does not show, and returns whether something is lost. A closed struct keeps
    /// its plain fields, and a closed collection only the wanted items.
    fn prune(&mut self, items: &mut Vec<String>, is_open: bool, is_collection: bool) -> bool {
        let read = items.clone();
        let is_small = |item: &str| !is_collection && !item.contains(['[', '{']);
        items.retain(|item| {
            item.is_empty() || self.is_wanted(item) || (is_open || is_small(item)) && !has_id(item)
        });
        let wanted = items.iter_mut().find(|item| self.is_wanted(item));
        match (wanted, &self.found) {
            // The names on the way to the wanted item would fill the row.
            (Some(item), Some(found)) if !is_open && item.contains(found) => *item = format!(" {found}"),
            (Some(item), None) if is_collection => self.found = Some(item.trim().to_owned()),
            _ => {}
        }
        *items != read
    }

    fn is_wanted(&self, item: &str) -> bool {
        self.wanted.is_some_and(|wanted| item.contains(wanted))
    }

    fn items(&mut self, depth: usize) -> Vec<String> {
        let mut items = vec![self.item(depth)];
        while self.rest.next_if_eq(&',').is_some() {
            items.push(self.item(depth));
        }
        items
    }

    fn first_of(&self, items: &[String]) -> String {
        let (mut out, mut hidden) = (items[0].clone(), 0);
        for item in &items[1..] {
            if out.len() < COLLECTION_MAX || self.is_wanted(item) {
                out = out + "," + item;
            } else {
                hidden += 1;
            }
        }
        if hidden > 0 { format!("{out}, ..{hidden} more") } else { out }
    }

    /// Reads the rest of a string, with its closing quote. The end is kept, because appends change it.
    fn string(&mut self) -> String {
        let (mut out, mut starts) = (String::new(), Vec::new());
        while let Some(next) = self.rest.next_if(|next| *next != '"') {
            starts.push(out.len());
            push_visibly(&mut out, next);
            if let Some(escaped) = self.rest.next_if(|_| next == '\\') {
                push_visibly(&mut out, escaped);
            }
        }
        let is_key = self.wanted.is_some_and(|wanted| wanted.trim_matches('"') == out);
        let most = if self.levels.is_some() && !is_key { OUTLINE_STRING_MAX } else { STRING_MAX };
        if starts.len() > most + "...".len() {
            out.replace_range(starts[most / 2]..starts[starts.len() - most / 2], "...");
        }
        out.extend(self.rest.next());
        out
    }
}

/// A control character must not reach a terminal.
fn push_visibly(out: &mut String, letter: char) {
    if letter.is_control() { out.extend(letter.escape_debug()) } else { out.push(letter) }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn a_debug_form_that_is_too_long_is_left_out() {
        let lengths = [WHOLE_MAX, WHOLE_MAX + 1]
            .map(|length| Some(bounded(format_args!("{}", "x".repeat(length)))?.len()));
        assert_eq!(lengths, [Some(WHOLE_MAX), None]);
    }

    #[test]
    fn short_messages_stay_as_they_are() {
        for text in ["Freeze { shard: 3, num: 2 }", r#"("键, \"]", [], {1: None})"#, "), [\"", "','", ""] {
            assert_eq!(shortened(text, None), text);
        }
        assert_eq!(shortened("a\n\x1b[31m", None), r"a\n\u{1b}[31m");
    }

    #[test]
    fn long_values_do_not_hide_later_fields_or_the_wanted_item() {
        let table: BTreeMap<String, u8> = (10..99).map(|it| (format!("k{it}"), it)).collect();
        let text = shortened(&format!("{:?}", ("ä".repeat(99) + "z", table, 7)), Some("\"k77\""));
        assert!(text.contains("ä...ä") && text.contains("äz\", {\"k10\": 10, "), "{text}");
        assert!(text.ends_with("\"k14\": 14, \"k77\": 77, ..83 more}, 7)"), "{text}");
        assert_eq!(shortened(&"(".repeat(100_000), None).len(), TEXT_MAX + 3);
    }

    #[test]
    fn an_outline_has_no_random_ids() {
        for (whole, expected) in [
            (
                "Ask { id: Id { client: 1893053115951759075, seq: 3 }, op: Leave([1]) }",
                "Ask { op: Leave([1]), .. }",
            ),
            ("Move { shard: 3, client: Some(3893053115), seq: 4 }", "Move { shard: 3, seq: 4, .. }"),
            ("Ok(Reply { client: 3893053115, status: Busy })", "Ok(Reply { status: Busy, .. })"),
            ("Shard { values: {}, last: {3893053115: 2} }", "Shard { values: {}, last: {..} }"),
            (r#"Put("\"", "3893053115")"#, r#"Put("\"", "3893053115")"#),
        ] {
            assert_eq!(outline(whole, None, 80), expected);
        }
    }

    #[test]
    fn an_outline_closes_the_deepest_levels_but_keeps_the_wanted_item() {
        let whole = r#"Install { num: 2, data: Data { n: 3, values: {"a": "1", "k": "2"}, owners: [1, 2] }, log: [] }"#;
        assert_eq!(outline(whole, None, 100), whole);
        let two_levels = "Install { num: 2, data: Data { n: 3, values: {..}, owners: [..] }, log: [] }";
        assert_eq!(outline(whole, None, 80), two_levels);
        assert_eq!(outline(whole, None, 0), "Install { num: 2, data: Data { n: 3, .. }, log: [] }");
        let with_key = r#"Install { num: 2, data: Data { n: 3, "k": "2", .. }, log: [] }"#;
        assert_eq!(outline(whole, Some("\"k\""), 0), with_key);
    }

    #[test]
    fn only_added_fields_are_appended_to_the_papers_words() {
        let added =
            added_fields("Reply { term: 2, hint: Some(At { term: 1, index: 4 }), success: false, id: 9 }");
        assert_eq!(added.unwrap(), "hint: Some(At { term: 1, index: 4 }), id: 9");
    }
}
