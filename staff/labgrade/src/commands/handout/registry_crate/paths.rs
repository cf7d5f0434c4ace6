//! Rewrites the paths in a source file, for crates that have become modules of one crate.

use proc_macro2::{LexError, TokenStream, TokenTree};

/// Puts `crate::` before each path that begins with one of the `modules`. If the file belongs to the module `own`,
/// its `crate::` becomes `crate::own::`. Comments, strings and line numbers stay as they are.
pub(super) fn as_modules(source: &str, own: Option<&str>, modules: &[&str]) -> Result<String, LexError> {
    let mut rewritten = String::new();
    let mut copied = 0;
    for word in identifiers(source.parse()?) {
        let range = word.span().byte_range();
        let name = &source[range.clone()];
        let module =
            if name == "crate" { own } else { modules.iter().copied().find(|module| *module == name) };
        if let Some(module) = module.filter(|_| source[range.end..].starts_with("::")) {
            rewritten += &source[copied..range.start];
            rewritten += &format!("crate::{module}");
            copied = range.end;
        }
    }
    Ok(rewritten + &source[copied..])
}

fn identifiers(tokens: TokenStream) -> Vec<proc_macro2::Ident> {
    let inside = |token| match token {
        TokenTree::Ident(identifier) => vec![identifier],
        TokenTree::Group(group) => identifiers(group.stream()),
        TokenTree::Punct(_) | TokenTree::Literal(_) => Vec::new(),
    };
    tokens.into_iter().flat_map(inside).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_beginnings_of_paths_change() {
        let source = "/// 多数派 crate::a\nuse crate::{a, b};\n\
                      pub(crate) fn f(codec: codec::T) { m!(\"codec::T\", crate::c) }";
        let in_library = "/// 多数派 crate::a\nuse crate::record::{a, b};\n\
                          pub(crate) fn f(codec: crate::codec::T) { m!(\"codec::T\", crate::record::c) }";
        let modules = ["codec", "record"];
        assert_eq!(as_modules(source, Some("record"), &modules).unwrap(), in_library);
        assert_eq!(as_modules(source, None, &modules).unwrap(), in_library.replace("record::", ""));
        assert!(as_modules("fn f( {", None, &modules).is_err());
    }
}
