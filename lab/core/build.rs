//! Embeds the declarations of the labs, and the files from which `cargo lab new` writes a tree.
//!
//! Only release builds embed the files. A development build reads the repository at run time, so that a change to
//! a lab does not recompile this crate and the grader. The crate for a registry gets these tables from `handout`.
#![forbid(unsafe_code)]

#[path = "src/starter/allow_list.rs"]
pub mod allow_list;
#[path = "src/sources.rs"]
pub mod sources;

use std::error::Error;
use std::path::{Path, PathBuf};
use std::{env, fs};

fn main() -> Result<(), Box<dyn Error>> {
    // Not canonical: on Windows a canonical path does not accept `/`, which separates the parts of the names.
    let own = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?);
    let root = own.ancestors().nth(2).ok_or("this crate is not in a repository")?;
    let members = test_index::members(root)?;
    let labs: Vec<&str> =
        members.iter().map(String::as_str).filter(|it| test_index::is_lab(root, it)).collect();
    let out = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out.join("declarations.rs"), declarations(root, &labs)?)?;
    fs::write(out.join("plain.rs"), plain(root)?)?;
    println!("cargo::rerun-if-changed=../../Cargo.toml");
    let mut table = String::from("&[\n");
    if env::var("PROFILE")? == "release" {
        let names = allow_list::embedded_files(sources::names(root)?, &labs);
        let files = names.into_iter().map(|name| (root.join(&name), name));
        for (path, name) in files.chain(files_of_staff(root)?) {
            table += &format!("    ({name:?}, include_bytes!({path:?})),\n");
            println!("cargo::rerun-if-changed={}", path.display());
        }
        // Git's index changes when a file is added. Cargo would run this script every time if we named a
        // missing file.
        let index = root.join(".git/index");
        if index.exists() {
            println!("cargo::rerun-if-changed={}", index.display());
        }
    }
    fs::write(out.join("embedded.rs"), table + "]\n")?;
    Ok(())
}

/// The table of the directory and the declaration of each lab, also of those that the staff withhold.
fn declarations(root: &Path, labs: &[&str]) -> Result<String, Box<dyn Error>> {
    let row = |top: &Path, lab: &str| {
        format!("    ({lab:?}, include_str!({:?})),\n", top.join(lab).join("lab.toml"))
    };
    let mut rows = String::from_iter(labs.iter().map(|lab| row(root, lab)));
    let withheld = root.join(allow_list::DECLARATIONS);
    if withheld.is_dir() {
        let names = sources::below(&withheld, "")?;
        let others = names.iter().filter_map(|name| name.strip_suffix("/lab.toml"));
        rows.extend(others.filter(|lab| !labs.contains(lab)).map(|lab| row(&withheld, lab)));
    }
    Ok(format!("&[\n{rows}]\n"))
}

/// The absolute path of the correct solutions, and the names of the files of `plain` and `plain-2e` in it. A package
/// has none of them, and a course's command must not name them.
fn plain(root: &Path) -> Result<String, Box<dyn Error>> {
    let (mut directory, mut names) = (PathBuf::new(), Vec::new());
    for variant in ["plain", "plain-2e"] {
        let path = root.join("staff/solutions").join(variant);
        if path.is_dir() && !sources::has_staff_file(root) {
            directory = root.join("staff/solutions");
            names.extend(sources::below(&path, "")?.iter().map(|name| format!("{variant}/{name}")));
        }
    }
    names.sort();
    Ok(format!("({directory:?}, &{names:?})\n"))
}

/// In the staff's clone, their file and the files of the folder that it names, each with its name in the
/// program.
fn files_of_staff(root: &Path) -> Result<Vec<(PathBuf, String)>, Box<dyn Error>> {
    let path = root.join(sources::STAFF_FILE);
    if root.join(allow_list::HANDOUT).is_dir() {
        // While the file is missing, this script runs for each installation, and so notices a new one.
        println!("cargo::rerun-if-changed={}", path.display());
        println!("cargo::rerun-if-env-changed={}", sources::NO_STAFF_FILE);
    }
    if !sources::has_staff_file(root) {
        return Ok(Vec::new());
    }
    let text = fs::read_to_string(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    let mut files = vec![(path, sources::STAFF_FILE.to_owned())];
    // A parser for TOML would lengthen every student's installation. The program checks the file.
    let mut pairs = text.trim_start_matches('\u{feff}').lines().filter_map(|line| line.split_once('='));
    let value = pairs.find(|(key, _)| key.trim().trim_matches(['"', '\'']) == "files");
    if let Some(folder) = value.and_then(|(_, value)| value.split(['"', '\'']).nth(1)) {
        println!("cargo::rerun-if-changed={}", root.join(folder).display());
        for name in
            sources::own_files(root, folder).map_err(|error| format!("{}: {error}", sources::STAFF_FILE))?
        {
            files.push((root.join(folder).join(&name), format!("{}{name}", sources::EMBEDDED_OWN_FILES)));
        }
    }
    Ok(files)
}
