//! Checks that the folders import from each other only in the order of the table in `main.rs`.

use std::path::Path;

use proc_macro2::{TokenStream, TokenTree};
use regex_lite::Regex;

use crate::support::tree::Tree;

/// The files that belong to no folder of the table.
const OUTSIDE: [&str; 4] = ["main.rs", "layers.rs", "class/mod.rs", "shared/"];

#[test]
fn no_folder_imports_from_a_later_one_or_from_main() {
    let rows = include_str!("main.rs").lines().filter_map(|line| line.strip_prefix("//! | [`"));
    let folders = Vec::from_iter(rows.filter_map(|row| Some(row.split_once('`')?.0)));
    let position = |path: &str| {
        folders.iter().position(|folder| format!("{path}::").starts_with(&format!("{folder}::")))
    };
    let sources = Tree::of_directory(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")).unwrap();
    let mut wrong = Vec::new();
    for (file, text) in &sources.files {
        let Some(stem) = file.strip_suffix(".rs").filter(|_| !OUTSIDE.iter().any(|it| file.starts_with(it)))
        else {
            continue;
        };
        let module = stem.trim_end_matches("/mod").replace('/', "::");
        let own = position(&module).unwrap_or_else(|| panic!("{file} is in no folder that main.rs lists"));
        for path in paths_in(&module, &without_literals(&String::from_utf8_lossy(text))) {
            if position(&path).is_none_or(|other| other > own) {
                wrong.push(format!("{file} uses crate::{path}"));
            }
        }
    }
    assert!(wrong.is_empty(), "a folder may only use itself and those above it in main.rs: {wrong:#?}");
}

/// Replaces each literal by spaces, because a path in a string imports nothing.
fn without_literals(text: &str) -> String {
    let mut code = text.to_owned();
    let mut streams: Vec<TokenStream> = vec![text.parse().unwrap()];
    while let Some(stream) = streams.pop() {
        for token in stream {
            match token {
                TokenTree::Group(group) => streams.push(group.stream()),
                TokenTree::Literal(literal) => {
                    let range = literal.span().byte_range();
                    code.replace_range(range.clone(), &" ".repeat(range.len()));
                }
                TokenTree::Ident(_) | TokenTree::Punct(_) => {}
            }
        }
    }
    code
}

#[test]
fn a_path_counts_only_outside_of_strings() {
    let text = "/// é crate::a\nuse crate::b;\nfn f() { g('\"', \"crate::c\", crate::d) }";
    assert_eq!(paths_in("m", &without_literals(text)), ["b", "d"]);
}

/// The paths in the code of `module` that begin with `crate` or `super`, as seen from the root. A path ends at
/// a brace.
fn paths_in(module: &str, text: &str) -> Vec<String> {
    let inline_module = Regex::new(r"^(?:pub\S* )?mod (\w+) \{$").unwrap();
    let path = Regex::new(r"\b(crate::|(?:super::)+)([\w:]*)").unwrap();
    let (mut inline, mut paths) = (None, Vec::new());
    for line in text.lines().filter(|line| !line.trim_start().starts_with("//")) {
        if let Some(found) = inline_module.captures(line) {
            inline = found.get(1).map(|name| name.as_str());
        } else if line == "}" {
            inline = None;
        }
        // A visibility such as `pub(in super::super)` imports nothing.
        for found in path.captures_iter(line).filter(|found| &found[2] != "super") {
            let mut parts = Vec::from_iter(module.split("::").chain(inline));
            let up = if &found[1] == "crate::" { parts.len() } else { found[1].matches("super").count() };
            parts.truncate(parts.len().saturating_sub(up));
            parts.push(&found[2]);
            paths.push(parts.join("::"));
        }
    }
    paths
}
