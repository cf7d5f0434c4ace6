//! Edits the manifests of a tree, so that they name no package or file that the tree leaves out.

use std::collections::BTreeSet;

use toml_edit::{DocumentMut, Item, Table, TableLike, Value, value};

use super::allow_list::is_in;
use super::files::{Files, StarterError};
use super::lock;

/// Each kind of target, and the directory in which Cargo looks for its sources.
const TARGETS: [(&str, &str); 3] = [("test", "tests"), ("bench", "benches"), ("example", "examples")];

/// The tables in which a manifest lists dependencies, at its top or below `[target.PLATFORM]`.
const DEPENDENCIES: [&str; 3] = ["dependencies", "dev-dependencies", "build-dependencies"];

fn read(tree: &Files, name: &str) -> Result<Option<DocumentMut>, StarterError> {
    let Some(contents) = tree.get(name) else { return Ok(None) };
    let wrong = |why: String| StarterError::Manifest(name.to_owned(), why);
    let text = std::str::from_utf8(contents).map_err(|error| wrong(error.to_string()))?;
    text.parse().map(Some).map_err(|error: toml_edit::TomlError| wrong(error.to_string()))
}

/// Changes a TOML file, if it exists.
pub(super) fn edit(
    tree: &mut Files,
    name: &str,
    change: impl FnOnce(&mut DocumentMut, &Files),
) -> Result<(), StarterError> {
    let Some(mut document) = read(tree, name)? else { return Ok(()) };
    change(&mut document, tree);
    tree.insert(name.to_owned(), document.to_string().into_bytes().into());
    Ok(())
}

/// The directories of the packages in a tree, each with a `/` at its end.
pub(super) fn packages(tree: &Files) -> Vec<String> {
    let directories = tree.keys().filter_map(|name| name.strip_suffix("Cargo.toml"));
    directories.filter(|directory| directory.ends_with('/')).map(str::to_owned).collect()
}

/// The name of the package in a directory. That of the directory if the course does not have the package.
pub(super) fn name_of(tree: &Files, directory: &str) -> Result<String, StarterError> {
    let manifest = read(tree, &format!("{directory}/Cargo.toml"))?;
    let name = manifest.as_ref().and_then(|it| it.get("package")?.get("name")?.as_str());
    Ok(name.unwrap_or(directory).to_owned())
}

/// Removes the tests, benchmarks and examples whose sources are not in the tree.
pub(super) fn leave_out_missing_targets(tree: &mut Files) -> Result<(), StarterError> {
    for package in packages(tree) {
        edit(tree, &format!("{package}Cargo.toml"), |manifest, tree| {
            for (kind, directory) in TARGETS {
                let exists = |file: &String| tree.contains_key(&format!("{package}{file}"));
                if let Some(targets) = manifest.get_mut(kind).and_then(Item::as_array_of_tables_mut) {
                    targets.retain(|target| sources(target, directory).iter().any(exists));
                }
            }
        })?;
    }
    Ok(())
}

/// The files in which Cargo looks for a target.
fn sources(target: &Table, directory: &str) -> Vec<String> {
    let text = |key| target.get(key).and_then(Item::as_str);
    let name = text("name").unwrap_or_default();
    let usual = vec![format!("{directory}/{name}.rs"), format!("{directory}/{name}/main.rs")];
    text("path").map_or(usual, |path| vec![path.to_owned()])
}

/// Turns off the unit tests of a package's library, so that `cargo test` and `cargo clippy --all-targets` do
/// not build what only they used.
pub(super) fn turn_off_unit_tests(manifest: &mut DocumentMut) {
    let library = manifest.entry("lib").or_insert(toml_edit::table());
    for key in ["test", "bench"] {
        library[key].or_insert(value(false));
    }
}

pub(super) fn remove_profile(manifest: &mut DocumentMut, profile: &str) {
    retain(manifest.as_table_mut().get_mut("profile"), |name, _| name != profile);
}

/// Removes packages from the workspace: their files, and every mention in manifests and the lock file. Each is
/// given by its directory and its name.
pub(super) fn leave_out(tree: &mut Files, left_out: &[(&str, &str)]) -> Result<(), StarterError> {
    let names: Vec<&str> = left_out.iter().map(|(_, name)| *name).collect();
    tree.retain(|file, _| !left_out.iter().any(|(directory, _)| is_in(file, directory)));
    let lock = tree.get("Cargo.lock").ok_or(StarterError::Missing("Cargo.lock"))?;
    let lock = std::str::from_utf8(lock).map_err(|_| StarterError::NotText("Cargo.lock"))?;
    let lock = lock::without(lock, &names).map_err(StarterError::Lock)?;
    for package in packages(tree) {
        let mut sources = Vec::new();
        edit(tree, &format!("{package}Cargo.toml"), |manifest, _| {
            retain(manifest.get_mut("dev-dependencies"), |name, _| !names.contains(&name));
            sources = leave_out_options(manifest, &names);
        })?;
        sources.iter().for_each(|source| drop(tree.remove(&format!("{package}{source}"))));
    }
    let inherited = inherited_dependencies(tree)?;
    edit(tree, "Cargo.toml", |manifest, _| {
        let stays = |path: Option<&str>| !left_out.iter().any(|(directory, _)| Some(*directory) == path);
        for key in ["members", "default-members"] {
            if let Some(members) =
                manifest["workspace"].as_table_mut().and_then(|it| it.get_mut(key)?.as_array_mut())
            {
                members.retain(|member| stays(member.as_str()));
                members.fmt();
            }
        }
        // From 1.100 on, Cargo warns at every build about each entry that no package inherits.
        retain(manifest["workspace"].get_mut("dependencies"), |name, _| inherited.contains(name));
        // Cargo warns about the settings for a package that is not in the lock file.
        let is_locked = |name: &str| name == "*" || lock.contains(&format!("name = \"{name}\"\n"));
        for (_, profile) in
            manifest.get_mut("profile").and_then(Item::as_table_mut).into_iter().flat_map(Table::iter_mut)
        {
            retain(profile.get_mut("package"), |name, _| is_locked(name));
            retain(Some(profile), |_, setting| !setting.as_table_like().is_some_and(TableLike::is_empty));
        }
    })?;
    tree.insert("Cargo.lock".into(), lock.into_bytes().into());
    Ok(())
}

/// Removes the optional dependencies with these names, the features of the same names, and the programs that require
/// those. Returns the sources of the programs.
fn leave_out_options(manifest: &mut DocumentMut, names: &[&str]) -> Vec<String> {
    let is_named = |feature: &Value| feature.as_str().is_some_and(|name| names.contains(&name));
    retain(manifest.get_mut("dependencies"), |name, entry| {
        !names.contains(&name) || entry.get("optional").is_none()
    });
    let Some(features) = manifest.get_mut("features").and_then(Item::as_table_mut) else { return Vec::new() };
    features.retain(|name, _| !names.contains(&name));
    if let Some(default) = features.get_mut("default").and_then(Item::as_array_mut) {
        default.retain(|feature| !is_named(feature));
        default.fmt();
    }
    let mut left_out = Vec::new();
    if let Some(programs) = manifest.get_mut("bin").and_then(Item::as_array_of_tables_mut) {
        programs.retain(|program| {
            let required = program.get("required-features").and_then(Item::as_array);
            let stays = !required.is_some_and(|features| features.iter().any(is_named));
            if !stays {
                left_out.extend(sources(program, "src/bin"));
            }
            stays
        });
    }
    left_out
}

/// The entries of `[workspace.dependencies]` that the packages of a tree use.
fn inherited_dependencies(tree: &Files) -> Result<BTreeSet<String>, StarterError> {
    let mut inherited = BTreeSet::new();
    for package in packages(tree) {
        let Some(manifest) = read(tree, &format!("{package}Cargo.toml"))? else { continue };
        let platforms = entries(manifest.get("target")).map(|(_, platform)| platform);
        for section in platforms.chain([manifest.as_item()]) {
            for (name, dependency) in DEPENDENCIES.iter().flat_map(|kind| entries(section.get(kind))) {
                if dependency.get("workspace").and_then(Item::as_bool) == Some(true) {
                    inherited.insert(name.to_owned());
                }
            }
        }
    }
    Ok(inherited)
}

fn entries(table: Option<&Item>) -> impl Iterator<Item = (&str, &Item)> {
    table.and_then(Item::as_table_like).into_iter().flat_map(TableLike::iter)
}

fn retain(table: Option<&mut Item>, stays: impl Fn(&str, &Item) -> bool) {
    if let Some(table) = table.and_then(Item::as_table_mut) {
        table.retain(|name, item| stays(name, item));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(files: &[(&str, &str)]) -> Files {
        files.iter().map(|(name, text)| ((*name).to_owned(), text.as_bytes().into())).collect()
    }

    #[test]
    fn only_targets_without_sources_are_removed() {
        let sections = [
            ("[package]\nname = \"gone\"\n", true),
            ("\n# Measures.\n[[bench]]\nname = \"gone\"\nharness = false\n", false),
            ("\n# Measures too.\n[[bench]]\nname = \"file\"\n", true),
            ("[[example]]\nname = \"file\"\n", false),
            ("[[test]]\nname = \"folder\"\n", true),
            ("[[test]]\nname = \"gone\"\npath = \"benches/file.rs\"\n", true),
            ("[[test]]\nname = \"folder\"\npath = \"tests/gone.rs\"\n", false),
        ];
        let all: String = sections.iter().map(|(text, _)| *text).collect();
        let kept: String = sections.iter().filter(|(_, stays)| *stays).map(|(text, _)| *text).collect();
        let mut tree =
            tree(&[("a/Cargo.toml", &all), ("a/benches/file.rs", ""), ("a/tests/folder/main.rs", "")]);
        leave_out_missing_targets(&mut tree).unwrap();
        assert_eq!(String::from_utf8_lossy(&tree["a/Cargo.toml"]), kept);
    }

    #[test]
    fn a_package_is_removed_wherever_it_is_named() {
        let workspace = |members: &str, dependency: &str, profiles: &str| {
            format!(
                "[workspace]\nmembers = [{members}]\n[workspace.dependencies]\n{dependency}\
                 [profile.dev.package.\"*\"]\ndebug = false\n[profile.dev.package.a]\nopt-level = 3\n{profiles}"
            )
        };
        let profiles = "# Installed.\n[profile.release.package]\nb.opt-level = 0\n";
        let package = |name: &str| format!("[[package]]\nname = \"{name}\"\nversion = \"1\"\n");
        let mut all = tree(&[
            ("Cargo.toml", &workspace("\n  \"x/b\",\n  \"a\",\n", "c = { path = \"x/b\" }\n", profiles)),
            ("Cargo.lock", &(package("a") + &package("b"))),
            ("a/Cargo.toml", "[dev-dependencies]\nb.workspace = true\n"),
            ("x/b/src/lib.rs", ""),
        ]);
        leave_out(&mut all, &[("x/b", "b")]).unwrap();
        let texts: Vec<_> = all.values().map(|text| String::from_utf8_lossy(text)).collect();
        assert_eq!(texts, [&package("a"), &workspace("\"a\"", "", ""), "[dev-dependencies]\n"]);
    }

    #[test]
    fn the_workspace_keeps_only_the_dependencies_that_a_package_inherits() {
        let workspace = |names: &[&str]| {
            let entries = names.iter().map(|name| format!("# About {name}.\n{name} = \"1\"\n"));
            format!("[workspace.dependencies]\n{}", String::from_iter(entries))
        };
        let manifest = "[dependencies]\nplain.workspace = true\nown_version = \"2\"\n\
                        [dev-dependencies]\ninline = { workspace = true, features = [] }\n\
                        [build-dependencies.table]\nworkspace = true\n\
                        [target.'cfg(unix)'.dependencies]\nunix.workspace = true\n";
        let mut all = tree(&[
            (
                "Cargo.toml",
                &workspace(&["inline", "of_b", "own_version", "plain", "table", "unix", "unused"]),
            ),
            ("Cargo.lock", "[[package]]\nname = \"a\"\nversion = \"1\"\n"),
            ("a/Cargo.toml", manifest),
            ("b/Cargo.toml", "[dependencies]\nof_b.workspace = true\nplain.workspace = true\n"),
        ]);
        leave_out(&mut all, &[("b", "b")]).unwrap();
        assert_eq!(
            String::from_utf8_lossy(&all["Cargo.toml"]),
            workspace(&["inline", "plain", "table", "unix"])
        );
    }

    #[test]
    fn a_package_takes_its_feature_and_its_program_along() {
        let manifest = |names: &[&str]| {
            let each = |line: &str| names.iter().map(|name| line.replace('@', name)).collect::<String>();
            format!(
                "[features]\ndefault = {names:?}\n{}{}[dependencies]\n{}",
                each("@ = [\"dep:@\"]\n"),
                each("[[bin]]\npath = \"@.rs\"\nrequired-features = [\"@\"]\n"),
                each("@ = { workspace = true, optional = true }\n")
            )
        };
        let mut all = tree(&[
            ("Cargo.toml", "[workspace]\ndependencies = {}\n"),
            ("Cargo.lock", "[[package]]\nname = \"a\"\nversion = \"1\"\n"),
            ("a/Cargo.toml", &manifest(&["b", "c"])),
            ("a/b.rs", ""),
            ("a/c.rs", ""),
        ]);
        leave_out(&mut all, &[("b", "b")]).unwrap();
        assert_eq!(String::from_utf8_lossy(&all["a/Cargo.toml"]), manifest(&["c"]));
        assert_eq!(["a/b.rs", "a/c.rs"].map(|name| all.contains_key(name)), [false, true]);
    }

    #[test]
    fn unit_tests_are_turned_off_once() {
        for manifest in ["[package]\n", "[package]\n\n[lib]\ntest = false\n"] {
            let mut manifest: DocumentMut = manifest.parse().unwrap();
            (0..2).for_each(|_| turn_off_unit_tests(&mut manifest));
            assert_eq!(manifest.to_string(), "[package]\n\n[lib]\ntest = false\nbench = false\n");
        }
    }

    #[test]
    fn a_manifest_that_is_no_toml_is_named() {
        let error = leave_out_missing_targets(&mut tree(&[("a/Cargo.toml", "[package")])).unwrap_err();
        assert!(error.to_string().starts_with("a/Cargo.toml cannot be read"), "{error}");
    }
}
