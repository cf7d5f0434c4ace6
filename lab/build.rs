//! Embeds the declarations of the labs, and the files from which `cargo lab new` writes a tree.
//!
//! Only release builds embed the files. A development build reads the repository at run time, so that a change to
//! a lab does not recompile this crate and the grader.
#![forbid(unsafe_code)]

#[path = "src/starter/allow_list.rs"]
mod allow_list;
#[path = "src/sources.rs"]
mod sources;

use std::error::Error;
use std::path::PathBuf;
use std::{env, fs};

fn main() -> Result<(), Box<dyn Error>> {
    // Not canonical: on Windows a canonical path does not accept `/`, which separates the parts of the names.
    let own = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?);
    let root = own.parent().ok_or("this crate is not in a repository")?;
    let members = labindex::members(root)?;
    let labs: Vec<&str> =
        members.iter().map(String::as_str).filter(|it| labindex::is_lab(root, it)).collect();
    let embed = |lab: &&str| format!("    ({lab:?}, include_str!({:?})),\n", root.join(lab).join("lab.toml"));
    let out = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out.join("declarations.rs"), format!("&[\n{}]\n", String::from_iter(labs.iter().map(embed))))?;
    println!("cargo::rerun-if-changed=../Cargo.toml");
    let mut table = String::from("&[\n");
    if env::var("PROFILE")? == "release" {
        for name in allow_list::embedded_files(sources::names(root)?, &labs) {
            let path = root.join(&name);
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
