//! Tells the results among a service's replies from its refusals, by their words and by what clerks did after them.

use labcluster::events::Outcome;

use super::exchange::{Exchange, Sent};
use super::{Operation, Requests};

/// How many operations are compared to learn the kinds of reply. Each takes the decoding of some messages.
const COMPARED: usize = 300;

/// The ends of a field that says that a key is missing. Such a result is unlike that of other reads.
const MISSING_KEY: [&str; 6] = ["None", "None)", "NoKey", "NoKey)", "NotFound", "Missing"];

/// The meaning of a reply, as the other replies of the run show it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Meaning {
    /// Leaders answer like this when a majority has confirmed them, and clerks then return.
    Result,
    /// After such a reply, clerks go on asking.
    KnownRefusal,
    /// It is unlike the results, but no clerk has gone on after one like it.
    Refusal,
    Unknown,
}

/// A message without its numbers and texts, such as `Reply { ok: true, value: # }`.
type Shape = String;

/// The sign for a number or a text in a shape.
const LEAF: char = '#';

/// The result that a reply states in the words of the contract, if it has no other words that could contradict them.
pub(crate) fn stated_outcome(reply: &Sent<'_>) -> Option<Outcome> {
    let shape = shape(reply)?;
    let [only] = Vec::from_iter(fields(&shape))[..] else { return None };
    match only.split(|sign: char| !sign.is_alphabetic()).rfind(|word| !word.is_empty())? {
        "Ok" => Some(Outcome::Done),
        "Version" => Some(Outcome::Conflict),
        "NoKey" | "TooLarge" => Some(Outcome::Refused),
        _ => None,
    }
}

impl<'a> Requests<'a> {
    /// The meaning of the reply to an attempt of this operation.
    pub(crate) fn meaning(&self, attempt: &Exchange<'_>, operation: &Operation<'_>) -> Meaning {
        let Some(own) = attempt.reply.as_ref().and_then(shape) else { return Meaning::Unknown };
        let method = attempt.request.message.method;
        let (mut results, mut of_writes, mut is_retried) = (Vec::new(), Vec::new(), false);
        for other in self.before(operation).take(COMPARED) {
            let accepted = other.last_heard().filter(|accepted| self.is_confirmed(accepted));
            let Some((accepted, its)) =
                accepted.and_then(|accepted| Some((accepted, shape(accepted.reply.as_ref()?)?)))
            else {
                continue;
            };
            let is_alike =
                other.is_read() == operation.is_read() && accepted.request.message.method == method;
            match other.outcome {
                Some(Outcome::Done | Outcome::Read(_)) if is_alike => results.push(its),
                Some(Outcome::Done) => of_writes.push(its),
                _ => {}
            }
        }
        for other in self.before(operation).take(COMPARED).chain([operation]) {
            let is_alike = other.is_read() == operation.is_read();
            is_retried =
                is_retried || is_alike && retried(other).any(|reply| shape(reply).as_ref() == Some(&own));
        }
        let is_unlike = match operation.is_read() {
            true if MISSING_KEY.iter().any(|word| fields(&own).any(|field| field.ends_with(word))) => false,
            true => !results.is_empty() || of_writes.iter().any(|its| contradicts(its, &own)),
            false => !results.is_empty(),
        };
        let is_unlike =
            is_unlike || self.is_by_follower(attempt) && self.is_given_by_followers(&own, operation);
        match (results.contains(&own), is_retried, is_unlike) {
            (true, ..) => Meaning::Result,
            (false, true, _) => Meaning::KnownRefusal,
            (false, false, true) => Meaning::Refusal,
            (false, false, false) => Meaning::Unknown,
        }
    }

    /// Whether servers that do not lead answer like this, and so the reply says nothing about the request.
    pub(crate) fn is_like_a_followers(&self, attempt: &Exchange<'_>, operation: &Operation<'_>) -> bool {
        attempt.reply.as_ref().and_then(shape).is_some_and(|own| self.is_given_by_followers(&own, operation))
    }

    /// Whether a server that did not lead has given a reply of this shape, after which its clerk went on. Replies to
    /// reads and writes have different types, so only their words are compared.
    fn is_given_by_followers(&self, own: &Shape, operation: &Operation<'_>) -> bool {
        let others = self.before(operation).take(COMPARED).chain([operation]);
        let mut refusals = others.flat_map(|other| {
            let (_, earlier) = other.attempts.split_last().unzip();
            earlier.unwrap_or_default().iter().filter(|attempt| self.is_by_follower(attempt))
        });
        refusals.any(|refusal| {
            refusal
                .reply
                .as_ref()
                .and_then(shape)
                .is_some_and(|its| fields(&its).all(|word| own.contains(word)))
        })
    }

    /// Whether the server led when it got the request, and a majority answered it before its own reply.
    pub(crate) fn is_confirmed(&self, attempt: &Exchange<'_>) -> bool {
        let Some((arrived, reply)) = attempt.arrived.zip(attempt.reply) else { return false };
        let term = |number| self.logs.term_led(attempt.server, number);
        term(arrived.number).is_some()
            && term(arrived.number) == term(reply.moment.number)
            && self.logs.is_confirmed(attempt.server, arrived.number, reply.moment.number)
    }

    fn is_by_follower(&self, attempt: &Exchange<'_>) -> bool {
        let moments = attempt.arrived.into_iter().chain(attempt.reply.map(|reply| reply.moment));
        self.logs.is_visible(attempt.server)
            && moments.into_iter().all(|moment| self.logs.term_led(attempt.server, moment.number).is_none())
    }

    /// The operations that were called before this one, the latest first.
    fn before(&self, operation: &Operation<'_>) -> impl Iterator<Item = &Operation<'a>> {
        let earlier = self.operations.partition_point(|other| other.asked.number < operation.asked.number);
        self.operations[..earlier].iter().rev()
    }
}

/// The replies after which the clerk sent its request again, although it was still waiting for them.
pub(crate) fn retried<'a, 'b>(operation: &'b Operation<'a>) -> impl Iterator<Item = &'b Sent<'a>> {
    operation.attempts.windows(2).filter_map(|pair| {
        let is_awaited = pair[0].heard?.number < pair[1].request.moment.number;
        pair[0].reply.as_ref().filter(|_| is_awaited)
    })
}

fn shape(reply: &Sent<'_>) -> Option<Shape> {
    reply.whole().map(|whole| without_values(&whole))
}

/// The fields of a shape, without the name of its type.
fn fields(shape: &Shape) -> impl Iterator<Item = &str> {
    let inner = shape.split_once(" { ").map_or(&**shape, |(_, inner)| inner.trim_end_matches(" }"));
    inner.split(", ").filter(|field| !field.ends_with(LEAF))
}

/// Whether two shapes have different values in a field of the same name.
fn contradicts(one: &Shape, other: &Shape) -> bool {
    let named = |shape| fields(shape).filter_map(|field| field.split_once(": "));
    named(one).any(|(name, value)| named(other).any(|(its, other)| name == its && value != other))
}

/// Replaces the numbers and quoted texts in a `Debug` form.
fn without_values(whole: &str) -> Shape {
    let (mut shape, mut rest) = (String::new(), whole);
    while let Some(first) = rest.chars().next() {
        let is_of_word = |sign: char| sign.is_alphanumeric() || sign == '_';
        let length = match first {
            '"' => quoted_length(rest),
            _ if is_of_word(first) => rest.find(|sign| !is_of_word(sign)).unwrap_or(rest.len()),
            _ => first.len_utf8(),
        };
        let (token, after) = rest.split_at(length);
        if first == '"' || first.is_ascii_digit() {
            shape.push(LEAF);
        } else if first != '-' {
            shape += token;
        }
        rest = after;
    }
    shape
}

/// The length of the quoted text with which `text` begins, with its quotes.
fn quoted_length(text: &str) -> usize {
    let mut signs = text.char_indices().skip(1);
    while let Some((at, sign)) = signs.next() {
        match sign {
            '"' => return at + 1,
            '\\' => _ = signs.next(),
            _ => {}
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shape_keeps_words_and_drops_numbers_and_texts() {
        let shape = without_values(r#"Put2 { id: (-7, 12), key: "a \" 3", append: true }"#);
        assert_eq!(shape, "Put2 { id: (#, #), key: #, append: true }");
        assert_eq!(without_values("\"no end"), "#");
    }
}
