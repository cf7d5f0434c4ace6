//! Recognises the conditions of `cfg` and `cfg_attr` under which the grader never compiles code.

use proc_macro2::{TokenStream, TokenTree};

/// The options that are not set when a suite builds a lab's library. No lab has a feature that is on by default.
const UNSET: [&str; 7] = ["test", "doc", "docsrs", "doctest", "feature", "miri", "windows"];
/// Conditions that are nested more deeply count as undecided.
const DEPTH_MAX: usize = 16;

/// Whether the first of these arguments is a condition that is surely false in the grader.
pub(super) fn is_false(arguments: TokenStream) -> bool {
    list(arguments).first().is_some_and(|condition| value(condition, 0) == Some(false))
}

/// `None` if the value is not known.
fn value(condition: &[TokenTree], depth: usize) -> Option<bool> {
    match condition {
        [TokenTree::Ident(operator), TokenTree::Group(operands)] if depth < DEPTH_MAX => {
            let values = Vec::from_iter(list(operands.stream()).iter().map(|one| value(one, depth + 1)));
            let unless_one_is = |decisive: bool| match values.contains(&Some(decisive)) {
                true => Some(decisive),
                false => (!values.contains(&None)).then_some(!decisive),
            };
            match operator.to_string().as_str() {
                "all" => unless_one_is(false),
                "any" => unless_one_is(true),
                "not" => values.first()?.map(|value| !value),
                _ => None,
            }
        }
        [TokenTree::Ident(option), _, system] if option == "target_os" => {
            Some(system.to_string() == "\"linux\"")
        }
        [TokenTree::Ident(option)] if option == "unix" => Some(true),
        [TokenTree::Ident(option), ..] if UNSET.iter().any(|unset| option == unset) => Some(false),
        _ => None,
    }
}

/// The parts between the commas.
pub(super) fn list(tokens: TokenStream) -> Vec<Vec<TokenTree>> {
    let tokens = Vec::from_iter(tokens);
    let parts = tokens.split(|token| matches!(token, TokenTree::Punct(sign) if sign.as_char() == ','));
    parts.filter(|part| !part.is_empty()).map(<[TokenTree]>::to_vec).collect()
}
