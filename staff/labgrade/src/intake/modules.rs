//! Puts a crate's files back into their folders, by their `mod` lines.
//!
//! A course system keeps no folders if a student uploads files one by one. Then `raft/members.rs` arrives as
//! `members.rs`, and correct code would not compile.

use std::collections::{BTreeSet, VecDeque};

use lab_core::starter::Files;
use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// The longest path of an inline module that is searched, in bytes. No file can have a longer one.
const PATH_MAX: usize = 4096;

/// A line `mod NAME;`.
struct Declaration {
    /// The file that has the line.
    file: String,
    /// The path of the module's file, without `.rs` or `/mod.rs`.
    path: String,
    /// Whether it has a `cfg`, so that the crate may compile without the file.
    is_conditional: bool,
}

/// Moves each file at the top of `dir` to the folder in which a `mod` line expects it. Returns a note for each move.
/// Returns an error if a module has no file, or if the code uses a file that no `mod` line names.
pub(super) fn place(files: &mut Files, dir: &str) -> Result<Vec<String>, String> {
    let root = format!("{dir}/lib.rs");
    // Outer modules come first, so a file stays at the top if `lib.rs` names it.
    let mut waiting = VecDeque::from(declarations(files, &root));
    let (mut named, mut notes) = (BTreeSet::from([root]), Vec::new());
    while let Some(Declaration { file, path, is_conditional }) = waiting.pop_front() {
        let name = path.rsplit('/').next().unwrap_or_default();
        let places = [format!("{path}.rs"), format!("{path}/mod.rs")];
        let mut found = places.iter().find(|place| files.contains_key(*place));
        for (loose, place) in [format!("{name}.rs"), "mod.rs".to_owned()].iter().zip(&places) {
            let at_top = format!("{dir}/{loose}");
            // Any module could be in `mod.rs`, so one that may be absent must not take it.
            if found.is_some() || named.contains(&at_top) || is_conditional && loose == "mod.rs" {
                continue;
            }
            let Some(text) = files.remove(&at_top) else { continue };
            files.insert(place.clone(), text);
            notes.push(format!("{loose} was taken for {place}, because {file} has `mod {name};`"));
            found = Some(place);
        }
        match found {
            Some(place) if named.insert(place.clone()) => waiting.extend(declarations(files, place)),
            None if !is_conditional => {
                return Err(format!("{file} has `mod {name};`, but no file is clearly that module"));
            }
            _ => {}
        }
    }
    match used_without_mod(files, dir, &named) {
        Some(name) => Err(format!("the code uses {name}.rs, but has no line `mod {name};`")),
        None => Ok(notes),
    }
}

/// The files that the crate in `dir` uses: its `lib.rs`, and all that `mod` lines name.
pub(super) fn named(files: &Files, dir: &str) -> BTreeSet<String> {
    let (mut named, mut waiting) = (BTreeSet::new(), vec![format!("{dir}/lib.rs")]);
    while let Some(file) = waiting.pop() {
        if files.contains_key(&file) && named.insert(file.clone()) {
            for Declaration { path, .. } in declarations(files, &file) {
                waiting.extend([format!("{path}.rs"), format!("{path}/mod.rs")]);
            }
        }
    }
    named
}

/// A module that the `named` files use, although its file is not among them. This happens if the student has added
/// a `mod` line to `lib.rs`, and has not handed that file in.
fn used_without_mod<'a>(files: &'a Files, dir: &str, named: &BTreeSet<String>) -> Option<&'a str> {
    let texts = Vec::from_iter(named.iter().filter_map(|file| std::str::from_utf8(files.get(file)?).ok()));
    let others = files.keys().filter(|file| !named.contains(*file));
    let mut modules =
        others.filter_map(|file| file.strip_prefix(dir)?.strip_prefix('/')?.strip_suffix(".rs"));
    modules.find(|module| {
        let imports = texts.iter().flat_map(|text| text.split("crate").skip(1));
        let imports = imports.filter_map(|rest| rest.trim_start().strip_prefix("::"));
        let mut words = imports.flat_map(|rest| {
            let import = rest.split([';', '(']).next().unwrap_or_default();
            import.split(|c: char| !c.is_alphanumeric() && c != '_')
        });
        words.any(|word| word == *module)
    })
}

/// The `mod` lines of a file. Uses no recursion, because a submission could nest modules too deeply.
fn declarations(files: &Files, file: &str) -> Vec<Declaration> {
    let text = files.get(file).map(|bytes| String::from_utf8_lossy(bytes)).unwrap_or_default();
    let folder = match file.rsplit_once('/') {
        Some((folder, "mod.rs" | "lib.rs")) => folder,
        _ => file.trim_end_matches(".rs"),
    };
    let mut waiting = Vec::from_iter(text.parse::<TokenStream>().map(|all| (all, folder.to_owned(), false)));
    let mut found = Vec::new();
    while let Some((stream, folder, is_in_conditional)) = waiting.pop() {
        let tokens = Vec::from_iter(stream);
        for item in tokens.split_inclusive(ends_item) {
            let [before @ .., TokenTree::Ident(word), TokenTree::Ident(name), end] = item else { continue };
            if word != "mod" {
                continue;
            }
            let path = format!("{folder}/{}", name.to_string().trim_start_matches("r#"));
            let is_conditional = is_in_conditional || before.iter().any(is_cfg);
            match end {
                TokenTree::Group(body) if path.len() < PATH_MAX => {
                    waiting.push((body.stream(), path, is_conditional));
                }
                TokenTree::Group(_) => {}
                _ => found.push(Declaration { file: file.to_owned(), path, is_conditional }),
            }
        }
    }
    found
}

fn ends_item(token: &TokenTree) -> bool {
    match token {
        TokenTree::Punct(sign) => sign.as_char() == ';',
        TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
        _ => false,
    }
}

/// Whether this is the `[cfg(..)]` of an attribute.
fn is_cfg(token: &TokenTree) -> bool {
    let TokenTree::Group(group) = token else { return false };
    matches!(group.stream().into_iter().next(), Some(TokenTree::Ident(word)) if word == "cfg")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names of the files after they were placed.
    fn placed(files: &[(&str, &str)]) -> Result<String, String> {
        let mut files = Files::from_iter(
            files.iter().map(|(name, text)| (format!("src/{name}"), text.as_bytes().into())),
        );
        place(&mut files, "src")?;
        Ok(Vec::from_iter(files.keys().map(|name| &name[4..])).join(" "))
    }

    #[test]
    fn files_go_where_their_mod_lines_expect_them() {
        let files = [
            ("lib.rs", "mod raft; pub mod log; mod store; // mod gone;"),
            ("raft.rs", "#[cfg(test)] mod tests; pub(crate) mod peers; mod timers { mod r#loop; }"),
            ("peers.rs", "fn f() {} mod votes;"),
            ("mod.rs", "mod disk;"),
            ("disk.rs", ""),
            ("log.rs", ""),
            ("loop.rs", ""),
            ("old.rs", "mod gone;"),
            ("votes.rs", ""),
        ];
        let expected = "lib.rs log.rs old.rs raft.rs raft/peers.rs raft/peers/votes.rs raft/timers/loop.rs \
                        store/disk.rs store/mod.rs";
        assert_eq!(placed(&files).unwrap(), expected);
    }

    #[test]
    fn a_module_without_a_file_of_its_own_is_an_error() {
        let twice = [("lib.rs", "mod raft; mod state;"), ("raft.rs", "mod state;"), ("state.rs", "")];
        assert!(placed(&twice).unwrap_err().starts_with("src/raft.rs has `mod state;`, but"));
        assert!(placed(&[("lib.rs", "mod a; mod b;"), ("mod.rs", "")]).is_err());
        let unnamed = [("lib.rs", "mod raft;"), ("raft.rs", "use crate ::{log::Log, A};"), ("log.rs", "")];
        assert!(placed(&unnamed).unwrap_err().starts_with("the code uses log.rs"));
    }
}
