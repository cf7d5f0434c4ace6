//! Lists the parts of the repository that a page may name.

use std::fs;
use std::path::{Path, PathBuf};

use lab_core::course::labs::{Lab, Package};
use lab_core::course::test_names;
use lab_core::engine::workspace::short_name;

/// The root directory of the repository.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().expect("the crate's parent")
}

/// All files below `dir` with this extension, sorted by path.
pub fn files(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut entries: Vec<PathBuf> = match fs::read_dir(dir) {
        Ok(entries) => entries.map(|entry| entry.expect("an entry").path()).collect(),
        Err(error) => panic!("{}: {error}", dir.display()),
    };
    entries.sort();
    for path in entries {
        if path.is_dir() {
            found.extend(files(&path, extension));
        } else if path.extension().is_some_and(|it| it == extension) {
            found.push(path);
        }
    }
    found
}

/// The names of the labs' tests, without their modules.
pub fn lab_tests() -> Vec<String> {
    let tests = Package::all().flat_map(|package| test_names::tests(&root(), package));
    tests.map(|test| short_name(&test).to_owned()).collect()
}

/// The name of a lab's guide in `docs`.
pub fn guide(lab: Lab) -> String {
    lab.guide()
}

/// The names of the workspace's packages.
pub fn packages() -> Vec<String> {
    let name = |path: &String| {
        let manifest = fs::read_to_string(root().join(path).join("Cargo.toml")).expect("a member's manifest");
        let (_, name) = manifest.split_once("\nname = \"").expect("its name");
        name.split('"').next().unwrap_or_default().to_owned()
    };
    test_index::members(&root()).expect("a list of members").iter().map(name).collect()
}
