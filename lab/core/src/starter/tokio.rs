//! tokio, the one crate that a student may add to a lab: `cargo add -p raft tokio`.
//!
//! The workspace fixes its version and features, but no lab depends on it, so only its users wait for its build. The
//! command adds one line to the lab's manifest and one to the lock file. Tools that replace these files add the same
//! lines.

use proc_macro2::{TokenStream, TokenTree};
use toml_edit::{DocumentMut, InlineTable, Item, Value};

use super::allow_list::is_in;
use super::files::{Files, StarterError};
use super::manifests;
use crate::course::labs::Package;

pub(crate) const NAME: &str = "tokio";

/// The labs whose code names tokio.
pub fn users(files: &Files) -> Vec<Package> {
    let is_user = |package: &Package| {
        let mut sources =
            files.iter().filter(|(name, _)| is_in(name, package.sources()) && name.ends_with(".rs"));
        sources.any(|(_, code)| is_named_in(&String::from_utf8_lossy(code)))
    };
    Package::all().filter(|package| !package.is_optional()).filter(is_user).collect()
}

/// Whether the name occurs outside of comments and strings. A submission may nest groups too deeply for recursion.
fn is_named_in(code: &str) -> bool {
    let mut waiting: Vec<TokenStream> =
        Vec::from_iter(code.contains(NAME).then(|| code.parse().ok()).flatten());
    while let Some(tokens) = waiting.pop() {
        for token in tokens {
            match token {
                TokenTree::Ident(word) if word == NAME => return true,
                TokenTree::Group(group) => waiting.push(group.stream()),
                _ => {}
            }
        }
    }
    false
}

/// Whether a manifest has tokio among its dependencies.
pub fn is_added(manifest: &[u8]) -> bool {
    is_listed(manifest, &["dependencies", NAME])
}

fn is_listed(manifest: &[u8], keys: &[&str]) -> bool {
    let manifest = String::from_utf8_lossy(manifest).parse::<DocumentMut>();
    manifest.is_ok_and(|it| keys.iter().try_fold(it.as_item(), |item, key| item.get(key)).is_some())
}

/// Adds tokio to each of its [`users`] in a workspace. Returns an error if a manifest or the lock file is not TOML.
pub fn add_where_used(tree: &mut Files) -> Result<(), StarterError> {
    users(tree).into_iter().try_for_each(|package| add(tree, package))
}

/// Does the same as `cargo add`. Does nothing if the workspace does not offer tokio, or lacks the lab.
pub fn add(tree: &mut Files, package: Package) -> Result<(), StarterError> {
    let manifest = format!("{}/Cargo.toml", package.directory());
    let is_offered =
        tree.get("Cargo.toml").is_some_and(|it| is_listed(it, &["workspace", "dependencies", NAME]));
    if !is_offered || tree.get(&manifest).is_none_or(|it| is_added(it)) {
        return Ok(());
    }
    manifests::edit(tree, &manifest, |manifest, _| {
        let mut inherited = InlineTable::from_iter([("workspace", true)]);
        inherited.set_dotted(true);
        manifest["dependencies"][NAME] = inherited.into();
    })?;
    manifests::edit(tree, "Cargo.lock", |lock, _| {
        let all = lock.get_mut("package").and_then(Item::as_array_of_tables_mut).into_iter();
        let own = all
            .flat_map(|it| it.iter_mut())
            .find(|it| it.get("name").and_then(Item::as_str) == Some(package.name()));
        if let Some(needs) = own.and_then(|it| it.get_mut("dependencies")?.as_array_mut()) {
            needs.retain(|it| it.as_str() != Some(NAME));
            let place = needs.iter().take_while(|it| it.as_str() < Some(NAME)).count();
            needs.insert_formatted(place, Value::from(NAME).decorated("\n ", ""));
        }
    })
}

/// A file without the lines that `cargo add` has written for tokio. They do not count as a student's change.
pub fn without(name: &str, contents: &[u8]) -> Vec<u8> {
    let is_manifest = Package::all().any(|it| name.strip_suffix("/Cargo.toml") == Some(it.directory()));
    if !is_manifest && name != "Cargo.lock" {
        return contents.to_vec();
    }
    let mut is_of_lab = is_manifest;
    let stays = |line: &&str| {
        let line = line.trim();
        if let Some(package) = line.strip_prefix("name = ").filter(|_| !is_manifest) {
            is_of_lab = Package::named(package.trim_matches('"')).is_some();
        }
        !(is_of_lab
            && matches!(line, "tokio.workspace = true" | "tokio = { workspace = true }" | "\"tokio\","))
    };
    String::from_utf8_lossy(contents).split_inclusive('\n').filter(stays).collect::<String>().into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::course::embedded;

    /// The starter tree with this code in the crate `raft`, before and after [`add_where_used`].
    fn trees(code: &str) -> (Files, Files) {
        let mut before = embedded::package().unwrap();
        before.insert("raft/src/task.rs".into(), code.as_bytes().into());
        let mut after = before.clone();
        (0..2).for_each(|_| add_where_used(&mut after).unwrap());
        (before, after)
    }

    #[test]
    fn only_the_lab_that_uses_tokio_gets_it_and_that_is_no_change() {
        let (before, after) = trees("fn f() { tokio::spawn(g()); }");
        let changed = Vec::from_iter(after.keys().filter(|name| before[*name] != after[*name]));
        assert_eq!(changed, ["Cargo.lock", "raft/Cargo.toml"]);
        assert!(is_added(&after["raft/Cargo.toml"]));
        for name in changed {
            assert!(without(name, &after[name]) == *before[name], "{name}");
        }
    }

    #[test]
    fn comments_and_strings_do_not_use_tokio() {
        let (before, after) = trees("/// Not tokio::spawn.\nconst A: &str = \"tokio\"; // tokio");
        assert!(before == after);
    }
}
