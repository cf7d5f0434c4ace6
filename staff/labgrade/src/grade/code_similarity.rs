//! Detects submissions with the same code, apart from comments, layout and the lines that the course
//! provided.

use std::collections::BTreeSet;

use proc_macro2::{TokenStream, TokenTree};

use crate::files::digest;
use crate::tree::Tree;

/// The minimum number of a student's own tokens. Two students may write the same shorter code by chance.
const TOKENS_MIN: usize = 200;

/// A digest that is equal for submissions with the same code. Empty if the code is hardly more than the
/// course's own.
pub(super) fn of(handed_in: &Tree, course: &Tree) -> String {
    let given: BTreeSet<Vec<String>> = course.files.values().flat_map(|text| lines(text)).collect();
    // The distribution over files does not matter.
    let own =
        |text| lines(text).into_iter().filter(|line| !given.contains(line)).flatten().collect::<Vec<_>>();
    let mut files: Vec<Vec<String>> = handed_in.files.values().map(|text| own(text)).collect();
    files.retain(|tokens| !tokens.is_empty());
    files.sort();
    if files.iter().map(Vec::len).sum::<usize>() < TOKENS_MIN {
        return String::new();
    }
    digest(files.iter().map(|tokens| tokens.join(" ")).collect::<Vec<_>>().iter().map(String::as_bytes))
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

    fn tree(files: &[(&str, String)]) -> Tree {
        let files = files.iter().map(|(name, text)| (format!("raft/src/{name}"), text.as_bytes().into()));
        Tree { files: files.collect() }
    }

    #[test]
    fn layout_and_comments_do_not_change_the_digest() {
        let course = tree(&[("lib.rs", "mod raft;\nfn given() {}\n".into())]);
        let work = |name: &'static str| {
            (0..30).map(move |n| format!("fn f{n}(x: u64) -> u64 {{ x + {n} * {name} }}\n"))
        };
        let one = of(
            &tree(&[("lib.rs", format!("mod raft;\nfn given() {{}}\n{}", work("7").collect::<String>()))]),
            &course,
        );
        assert_eq!(one.len(), 32);
        let text: String = work("7")
            .map(|line| format!("/// Mine.\n{} // and mine\n", line.replace("{ ", "{\n    ")))
            .collect();
        let again = tree(&[("lib.rs", "mod raft;".into()), ("other.rs", text), ("old.rs", "half( ".into())]);
        assert_eq!(of(&again, &course), one);
        let other = tree(&[("lib.rs", work("8").collect())]);
        assert_ne!(of(&other, &course), one);
        // Students who have written hardly anything are not compared.
        assert_eq!(of(&course, &course), "");
        assert_eq!(of(&tree(&[("lib.rs", work("7").take(3).collect())]), &course), "");
    }
}
