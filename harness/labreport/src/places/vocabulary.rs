//! Compares the words of a failure with the names in the code.

use std::collections::BTreeSet;

use litemap::LiteMap;

/// Words that say nothing about a topic, in English or in Rust.
const EMPTY: &str = "a an the of to in is it its and or not no for with that this be by as at on if must has have had \
    was were are but than then so from which who what when where each every all any one only does do did may can self \
    let mut fn pub crate some none ok err return else match true false usize server section figure rule args reply state";

/// The stems of the words of a text. `votedFor`, `voted_for` and "votes" share one.
#[derive(Default)]
pub(super) struct Terms(BTreeSet<String>);

impl Terms {
    pub(super) fn of(text: &str) -> Terms {
        let (mut spaced, mut previous) = (String::new(), ' ');
        for letter in text.chars() {
            if letter.is_ascii_uppercase() && previous.is_ascii_lowercase() {
                spaced.push(' ');
            }
            spaced.push(if letter.is_ascii_alphabetic() { letter.to_ascii_lowercase() } else { ' ' });
            previous = letter;
        }
        let words =
            spaced.split(' ').filter(|word| word.len() > 1 && !EMPTY.split(' ').any(|it| it == *word));
        Terms(words.map(stem).collect())
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn is_within(&self, other: &Terms) -> bool {
        !self.0.is_empty() && self.0.is_subset(&other.0)
    }
}

fn stem(word: &str) -> String {
    const ENDINGS: [(&str, &str); 6] =
        [("ing", ""), ("ies", "y"), ("ied", "y"), ("ed", ""), ("es", ""), ("s", "")];
    let without = |(ending, new): &(&str, &str)| {
        Some(word.strip_suffix(ending).filter(|it| it.len() > 2)?.to_owned() + new)
    };
    let word = ENDINGS.iter().find_map(without).unwrap_or_else(|| word.to_owned());
    let word = if word.len() > 3 { word.trim_end_matches('e') } else { &word };
    word[..word.len().min(5)].to_owned()
}

/// In how many functions each term occurs. A term weighs more the fewer they are (inverse document frequency).
pub(super) struct Vocabulary {
    functions: usize,
    occurrences: LiteMap<String, usize>,
}

impl Vocabulary {
    pub(super) fn of<'a>(functions: impl Iterator<Item = &'a Terms>) -> Vocabulary {
        let mut vocabulary = Vocabulary { functions: 0, occurrences: LiteMap::new_vec() };
        for terms in functions {
            vocabulary.functions += 1;
            terms.0.iter().for_each(|term| *vocabulary.occurrences.entry(term.clone()).or_default() += 1);
        }
        vocabulary
    }

    fn weight(&self, term: &String) -> f64 {
        ((self.functions + 1) as f64 / (self.occurrences.get(term).copied().unwrap_or(0) as f64 + 0.5)).ln()
    }

    /// The weight of the terms that both have.
    pub(super) fn overlap(&self, one: &Terms, other: &Terms) -> f64 {
        one.0.intersection(&other.0).map(|term| self.weight(term)).sum()
    }

    /// How much of `code` is about `topic`, so that long code has no advantage.
    pub(super) fn likeness(&self, code: &Terms, topic: &Terms) -> f64 {
        let square = |term| self.weight(term).powi(2);
        let shared: f64 = code.0.intersection(&topic.0).map(square).sum();
        if shared > 0.0 { shared / code.0.iter().map(square).sum::<f64>().sqrt() } else { 0.0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_match_prose_and_rare_words_weigh_more() {
        let functions = ["state.voted_for = None; term", "lastEntry.term", "term += 1"].map(Terms::of);
        let vocabulary = Vocabulary::of(functions.iter());
        let likeness = |topic| functions.each_ref().map(|code| vocabulary.likeness(code, &Terms::of(topic)));
        let [votes, entries, terms] = likeness("it votes twice in a term");
        assert!(votes > terms && terms > entries && entries > 0.0);
        assert_eq!(likeness("the entries of 服务器").map(|it| it > 0.0), [false, true, false]);
    }
}
