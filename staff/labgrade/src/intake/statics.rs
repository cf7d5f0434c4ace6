//! Lists the mutable statics of a submission, for the staff. All machines of a test share them.

use proc_macro2::{TokenStream, TokenTree};

use crate::support::text::printable;
use crate::support::tree::Tree;

/// The words of types whose values cannot change. Any other type may contain a lock.
const IMMUTABLE: [&str; 22] = [
    "static", "bool", "char", "str", "u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64",
    "i128", "isize", "f32", "f64", "std", "time", "Duration", "Option",
];

/// Limits of the list: the number of statics, and the characters of each line.
const STATICS_MAX: usize = 50;
const LINE_MAX: usize = 100;

/// Each `static` that may change, as `FILE:LINE: CODE`. Those in macros such as `thread_local!` count too.
pub(crate) fn of(submission: &Tree) -> Vec<String> {
    let (mut listed, mut count) = (Vec::new(), 0);
    for (file, bytes) in &submission.files {
        let text = String::from_utf8_lossy(bytes);
        let numbers = line_numbers(&text);
        count += numbers.len();
        for number in numbers.into_iter().take(STATICS_MAX - listed.len()) {
            let code = text.lines().nth(number - 1).unwrap_or_default().trim();
            listed.push(printable(&format!(
                "{file}:{number}: {}",
                String::from_iter(code.chars().take(LINE_MAX))
            )));
        }
    }
    listed.extend((count > STATICS_MAX).then(|| format!("and {} more", count - STATICS_MAX)));
    listed
}

/// Uses no recursion, because a submission could nest groups too deeply. A file that is not Rust is never compiled.
fn line_numbers(text: &str) -> Vec<usize> {
    let (mut waiting, mut numbers) = (Vec::from_iter(text.parse::<TokenStream>()), Vec::new());
    while let Some(stream) = waiting.pop() {
        let tokens = Vec::from_iter(stream);
        for (place, token) in tokens.iter().enumerate() {
            let is_lifetime = place > 0 && is_sign(&tokens[place - 1], '\'');
            match token {
                TokenTree::Group(group) => waiting.push(group.stream()),
                TokenTree::Ident(word)
                    if word == "static" && !is_lifetime && !is_constant(&tokens[place + 1..]) =>
                {
                    numbers.push(word.span().start().line);
                }
                _ => {}
            }
        }
    }
    numbers.sort_unstable();
    numbers.dedup();
    numbers
}

/// Whether the tokens after `static` are `NAME: TYPE =`, with a short and immutable type.
fn is_constant(tokens: &[TokenTree]) -> bool {
    const TYPE_TOKENS_MAX: usize = 20;
    let [_, colon, rest @ ..] = tokens else { return false };
    let is_plain = |token: &TokenTree| match token {
        TokenTree::Ident(word) => IMMUTABLE.iter().any(|known| word == known),
        TokenTree::Group(_) => false,
        other => !is_sign(other, '$'),
    };
    let end = rest.iter().take(TYPE_TOKENS_MAX).position(|token| is_sign(token, '='));
    is_sign(colon, ':')
        && end.is_some_and(|end| {
            rest[..end].iter().all(|token| match token {
                TokenTree::Group(array) => array.stream().into_iter().all(|token| is_plain(&token)),
                token => is_plain(token),
            })
        })
}

fn is_sign(token: &TokenTree, sign: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == sign)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(text: &str) -> Vec<String> {
        of(&Tree { files: [("raft/src/lib.rs".to_owned(), text.as_bytes().into())].into() })
    }

    #[test]
    fn statics_that_may_change_are_listed_with_their_lines() {
        for code in [
            "pub static TABLE: LazyLock<Mutex<Table>> = LazyLock::new(Default::default);",
            "fn f() { static IDS: AtomicU64 = AtomicU64::new(0); }",
            "static ALL: [Mine; 5] = [EMPTY; 5];",
            "static mut COUNT: u64 = 0;",
            "thread_local!(static LOG: RefCell<Log> = RefCell::default());",
            "declare!(static);",
        ] {
            let text = format!("\u{feff}// Two lines.\r\n  {code}\r\n");
            assert_eq!(listed(&text), [format!("raft/src/lib.rs:2: {code}")]);
        }
    }

    #[test]
    fn constants_lifetimes_and_texts_are_not() {
        let text = "static NAMES: [&'static str; 1] = [\"static X: Y\"]; // static Z: Mutex
            static PAUSE: std::time::Duration = Duration::ZERO; fn f<T: 'static>() {}";
        assert_eq!(listed(text), [""; 0]);
    }

    #[test]
    fn a_long_list_says_how_many_are_left_out() {
        let all = listed(&"static A: B = C;\n".repeat(STATICS_MAX + 3));
        assert_eq!((all.len(), all[STATICS_MAX].as_str()), (STATICS_MAX + 1, "and 3 more"));
    }
}
