//! Fingerprints of everything that a suite is built from. A result stays valid while the fingerprint is the
//! same.
//!
//! The fingerprint ignores comments, layout, and crates in `Cargo.lock` that the suite does not depend on.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use lab_core::course::labs::Package;
use labgrade_shared::tree::{Tree, fingerprint};
use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};
use toml::{Table, Value};

pub(super) struct Sources<'a> {
    solution: &'a Tree,
    /// The names of the workspace's crates by directory. The directories end in `/`.
    crates: BTreeMap<String, String>,
    /// The entries of the crates in `Cargo.lock`.
    locked: Vec<Table>,
    /// The fingerprints of files already read. The key is the address of the contents, which many trees
    /// share.
    read: RefCell<BTreeMap<*const u8, u64>>,
}

impl<'a> Sources<'a> {
    /// Prepares fingerprints for trees based on `solution`. The trees must live as long as this value.
    pub(super) fn new(solution: &'a Tree) -> Sources<'a> {
        let table = |name: &str| solution.files.get(name).and_then(|text| table_of(text)).unwrap_or_default();
        let manifests = solution.files.keys().filter_map(|name| name.strip_suffix("Cargo.toml"));
        let crates = manifests.filter_map(|directory| {
            let name =
                table(&format!("{directory}Cargo.toml")).get("package")?.get("name")?.as_str()?.to_owned();
            Some((directory.to_owned(), name))
        });
        let crates = crates.collect();
        let locked = match table("Cargo.lock").remove("package") {
            Some(Value::Array(all)) => all.into_iter().filter_map(|it| it.try_into().ok()).collect(),
            _ => Vec::new(),
        };
        Sources { solution, crates, locked, read: RefCell::default() }
    }

    /// The fingerprint of the suites of `packages` in a tree based on the solution.
    pub(super) fn fingerprint(&self, tree: &'a Tree, packages: &BTreeSet<Package>) -> u64 {
        let mut waiting: Vec<&str> = packages.iter().map(|package| package.name()).collect();
        let mut reached = BTreeMap::new();
        while let Some(name) = waiting.pop() {
            let locked =
                || self.locked.iter().filter(|it| it.get("name").and_then(Value::as_str) == Some(name));
            if reached.insert(name, locked().map(Table::to_string).collect::<String>()).is_none() {
                let others = locked().filter_map(|it| it.get("dependencies")?.as_array()).flatten();
                waiting.extend(others.filter_map(|other| other.as_str()?.split(' ').next()));
            }
        }
        let is_suite = |name: &str| Package::named(name).is_some();
        let matters = |name: &str| {
            let above = self.crates.iter().filter(|(directory, _)| name.starts_with(directory.as_str()));
            let Some((directory, of)) = above.max_by_key(|(directory, _)| directory.len()) else {
                return name == "Cargo.toml";
            };
            let within = &name[directory.len()..];
            let is_aside =
                ["benches/", "examples/", "page/", "steps/"].iter().any(|it| within.starts_with(it))
                    || within.starts_with("tests/") && !is_suite(of);
            reached.contains_key(of.as_str()) && !name.ends_with(".md") && !is_aside
        };
        let files = tree.files.iter().filter(|(name, _)| matters(name));
        let files = files.map(|(name, text)| (name.as_bytes(), self.number_of(name, text).to_le_bytes()));
        let mut parts: Vec<Vec<u8>> =
            files.flat_map(|(name, number)| [name.to_vec(), number.into()]).collect();
        let lock = tree.files.get("Cargo.lock");
        // If the tree has another lock file, compare the whole file.
        match lock == self.solution.files.get("Cargo.lock") {
            true => parts.extend(reached.into_values().map(String::into_bytes)),
            false => parts.extend(lock.map(|lock| lock.to_vec())),
        }
        fingerprint(parts.iter().map(Vec::as_slice))
    }

    fn number_of(&self, name: &str, text: &[u8]) -> u64 {
        *self.read.borrow_mut().entry(text.as_ptr()).or_insert_with(|| {
            let code = match name.rsplit('.').next() {
                Some("rs") => std::str::from_utf8(text).ok().and_then(|text| text.parse().ok()).map(code_of),
                Some("toml") => table_of(text).map(|table| table.to_string()),
                _ => None,
            };
            fingerprint([code.as_ref().map_or(text, |code| code.as_bytes())])
        })
    }
}

fn table_of(text: &[u8]) -> Option<Table> {
    toml::from_str(std::str::from_utf8(text).ok()?).ok()
}

/// The code without comments. The parser has turned doc comments into attributes, which are removed too.
fn code_of(tokens: TokenStream) -> String {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    let is = |place: usize, sign: char| matches!(tokens.get(place), Some(TokenTree::Punct(it)) if it.as_char() == sign);
    let is_comment = |place: usize| match tokens.get(place) {
        Some(TokenTree::Group(group)) if group.delimiter() == Delimiter::Bracket => {
            matches!(group.stream().into_iter().next(), Some(TokenTree::Ident(word)) if word == "doc")
        }
        _ => false,
    };
    let mut code = String::new();
    let mut place = 0;
    while place < tokens.len() {
        if is(place, '#') && (is_comment(place + 1) || is(place + 1, '!') && is_comment(place + 2)) {
            place += if is_comment(place + 1) { 2 } else { 3 };
            continue;
        }
        match &tokens[place] {
            TokenTree::Group(group) => {
                code += &format!("{:?}({}) ", group.delimiter(), code_of(group.stream()));
            }
            TokenTree::Punct(sign) if sign.spacing() == Spacing::Joint => code.push(sign.as_char()),
            other => code += &format!("{other} "),
        }
        place += 1;
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_compiled_code_changes_the_fingerprint() {
        let files = [
            ("Cargo.toml", "[profile.dev]\nopt-level = 1\n"),
            (
                "Cargo.lock",
                "[[package]]\nname = \"raft\"\ndependencies = [\"sim 1.0\"]\n\
                 [[package]]\nname = \"sim\"\n[[package]]\nname = \"lab\"\n",
            ),
            ("raft/Cargo.toml", "[package]\nname = \"raft\"\n"),
            ("raft/src/lib.rs", "//! Of the crate.\n/// Of it.\nfn f() { a && b }\n"),
            ("raft/tests/suite.rs", "fn t() {}\n"),
            ("sim/Cargo.toml", "[package]\nname = \"sim\"\n"),
            ("sim/src/lib.rs", "fn s() {}\n"),
            ("sim/tests/s.rs", "fn s() {}\n"),
            ("lab/Cargo.toml", "[package]\nname = \"lab\"\n"),
            ("lab/src/lib.rs", "fn l() {}\n"),
        ];
        let tree = |name: &str, from: &str, to: &str| {
            let changed = |(file, text): (&str, &str)| {
                let text = if file == name { text.replace(from, to) } else { text.to_owned() };
                (file.to_owned(), text.into_bytes().into())
            };
            Tree { files: files.map(changed).into() }
        };
        let solution = tree("", "", "");
        let number =
            |tree: &Tree| Sources::new(tree).fingerprint(tree, &[Package::named("raft").unwrap()].into());
        for (name, from, to, is_same) in [
            ("raft/src/lib.rs", "/// Of it.\n", "// Other words.\n\n", true),
            ("raft/src/lib.rs", "//! Of the crate.\n", "", true),
            ("raft/src/lib.rs", "&&", "& &", false),
            ("raft/tests/suite.rs", "{}", "{ }", true),
            ("raft/tests/suite.rs", "{}", "{ 1 }", false),
            ("sim/src/lib.rs", "{}", "{ 1 }", false),
            ("sim/tests/s.rs", "{}", "{ 1 }", true),
            ("lab/src/lib.rs", "{}", "{ 1 }", true),
            ("Cargo.lock", "\"lab\"", "\"lab\"\nversion = \"2\"", true),
            ("Cargo.lock", "\"sim\"", "\"sim\"\nversion = \"2\"", false),
            ("Cargo.toml", "1", "1 # Fast.", true),
            ("Cargo.toml", "1", "2", false),
        ] {
            let other = tree(name, from, to);
            assert_eq!(number(&other) == number(&solution), is_same, "{name}: {from:?} -> {to:?}");
        }
    }
}
