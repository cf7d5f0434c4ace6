//! Detects submissions with the same code as another one or as a solution of the course, apart from comments,
//! layout and the lines that the course provided.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use lab_core::system::files::digest;
use proc_macro2::{TokenStream, TokenTree};
use serde::{Deserialize, Serialize};

use super::course::Course;
use crate::support::tree::Tree;

/// The minimum number of a student's own tokens. Two students may write the same shorter code by chance.
const TOKENS_MIN: usize = 200;

/// The lines that the course provided, as tokens.
struct GivenLines(BTreeSet<Vec<String>>);

impl GivenLines {
    fn of(starter: &Tree) -> GivenLines {
        GivenLines(starter.files.values().flat_map(|text| lines(text)).collect())
    }

    /// A digest of the other lines of these files. `None` if there are hardly any.
    fn digest<'a>(&self, files: impl IntoIterator<Item = &'a [u8]>) -> Option<String> {
        // The distribution over files does not matter.
        let own = |text| Vec::from_iter(lines(text).into_iter().filter(|it| !self.0.contains(it)).flatten());
        let mut files: Vec<Vec<String>> = files.into_iter().map(own).filter(|it| !it.is_empty()).collect();
        files.sort();
        let texts = Vec::from_iter(files.iter().map(|tokens| tokens.join(" ")));
        (files.iter().map(Vec::len).sum::<usize>() >= TOKENS_MIN)
            .then(|| digest(texts.iter().map(String::as_bytes)))
    }
}

/// A digest that is equal for submissions with the same code. Empty if the code is hardly more than the
/// course's own.
pub(crate) fn of(handed_in: &Tree, course: &Tree) -> String {
    GivenLines::of(course).digest(handed_in.files.values().map(|text| &**text)).unwrap_or_default()
}

/// The names of the course's solutions, by the digest of each of their files. The grader's image has these in
/// place of the solutions.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct KnownSolutions(BTreeMap<String, String>);

impl KnownSolutions {
    /// The place of the digests in the image's tree.
    pub(crate) const FILE: &str = "staff/labgrade/solutions.json";

    /// Reads the digests of an image, or computes them in the staff's clone. `starter` has the given lines.
    pub(crate) fn of(course: &Course, starter: &Tree) -> io::Result<KnownSolutions> {
        if !course.has_solution() {
            return Ok(course.file(Self::FILE).map(serde_json::from_slice).transpose()?.unwrap_or_default());
        }
        let variants = course.variants()?.into_iter();
        let variants = variants.map(|(name, tree, _)| (format!("the course's variant {name}"), tree));
        let (given, mut seen, mut known) = (GivenLines::of(starter), BTreeSet::new(), BTreeMap::new());
        for (name, tree) in
            [("the course's solution".to_owned(), course.solution())].into_iter().chain(variants)
        {
            for text in tree.files.into_values().filter(|text| seen.insert(text.clone())) {
                if let Some(digest) = given.digest([&*text]) {
                    known.entry(digest).or_insert_with(|| name.clone());
                }
            }
        }
        Ok(KnownSolutions(known))
    }

    /// A note for the staff about each solution from which a submission has files.
    pub(crate) fn notes(&self, handed_in: &Tree, starter: &Tree) -> Vec<String> {
        let (given, mut files) = (GivenLines::of(starter), BTreeMap::<&str, Vec<&str>>::new());
        for (file, text) in &handed_in.files {
            if let Some(name) = given.digest([&**text]).and_then(|digest| self.0.get(&digest)) {
                files.entry(name).or_default().push(file);
            }
        }
        let note = |(name, files): (&str, Vec<&str>)| {
            format!("the same code as in {name}, except for comments and layout: {}", files.join(", "))
        };
        files.into_iter().map(note).collect()
    }
}

/// The tokens of each line, without comments. Empty if the text is not valid Rust.
fn lines(text: &[u8]) -> Vec<Vec<String>> {
    let text = String::from_utf8_lossy(text);
    let mut lines = vec![Vec::new(); text.lines().count() + 1];
    let mut add = |line: usize, token: String| {
        if let Some(line) = lines.get_mut(line) {
            line.push(token);
        }
    };
    let mut waiting: Vec<_> = text.parse::<TokenStream>().into_iter().flatten().collect();
    waiting.reverse();
    while let Some(token) = waiting.pop() {
        let line = token.span().start().line;
        match token {
            TokenTree::Group(group) => {
                let inner: Vec<_> = group.stream().into_iter().collect();
                // Skip doc comments, which the parser has turned into attributes.
                if matches!(inner.first(), Some(TokenTree::Ident(word)) if word == "doc") {
                    continue;
                }
                add(line, format!("{:?}", group.delimiter()));
                waiting.extend(inner.into_iter().rev());
            }
            // The parser leaves the `#` of such an attribute as a separate token.
            TokenTree::Punct(sign) if matches!(sign.as_char(), '#' | ',') => {}
            other => add(line, other.to_string()),
        }
    }
    lines.retain(|line| !line.is_empty());
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::tree::tree;

    #[test]
    fn layout_and_comments_do_not_change_the_digest() {
        let course = tree(&[("lib.rs", "mod raft;\nfn given() {}\n")]);
        let work = |name: &'static str| {
            (0..30).map(move |n| format!("fn f{n}(x: u64) -> u64 {{ x + {n} * {name} }}\n"))
        };
        let one = of(
            &tree(&[("lib.rs", &format!("mod raft;\nfn given() {{}}\n{}", work("7").collect::<String>()))]),
            &course,
        );
        assert_eq!(one.len(), 32);
        let text: String = work("7")
            .map(|line| format!("/// Mine.\n{} // and mine\n", line.replace("{ ", "{\n    ")))
            .collect();
        let again = tree(&[("lib.rs", "mod raft;"), ("other.rs", &text), ("old.rs", "half( ")]);
        assert_eq!(of(&again, &course), one);
        let other = tree(&[("lib.rs", &String::from_iter(work("8")))]);
        assert_ne!(of(&other, &course), one);
        // Students who have written hardly anything are not compared.
        assert_eq!(of(&course, &course), "");
        assert_eq!(of(&tree(&[("lib.rs", &String::from_iter(work("7").take(3)))]), &course), "");
    }
}
