//! Turns the package into one crate that a registry accepts, and that `cargo install` builds without other files.
//!
//! `cargo lab` consists of several crates of this workspace, and a registry would want each of them published. So
//! they become modules of one library. Their rewritten sources lie in a folder `merged` beside each `src`, where every
//! relative path in an `include_str!` still leads to its file. The originals stay too, because the command writes
//! them into students' projects.
//!
//! | in the crate | holds |
//! |---|---|
//! | `package/` | the package, and the folders `merged` |
//! | `tables/` | what `lab/core/build.rs` generates in a workspace |
//! | `build.rs` | copies those tables to where the sources expect them |

mod manifest;
mod paths;

use std::io;

use lab_core::starter::Files;

use manifest::Crates;

/// The directory of the package in the crate.
const PACKAGE: &str = "package";
/// The directory of the command's own crate in the package.
const COMMAND: &str = "lab";

const BUILD_SCRIPT: &str = r#"//! Copies the tables of embedded files to where the sources expect them.

use std::path::PathBuf;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=tables");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets OUT_DIR"));
    for table in fs::read_dir("tables")? {
        let table = table?;
        fs::write(out.join(table.file_name()), fs::read(table.path())?)?;
    }
    Ok(())
}
"#;

/// The files of the crate. `repository` is the address of the web page whose releases have the prebuilt command.
/// Returns an error if a manifest or a source file of the command cannot be read.
pub(super) fn of(package: &Files, repository: Option<&str>) -> io::Result<Files> {
    let crates = Crates::of(package)?;
    let mut files: Files = package.iter().map(|(name, contents)| (stored(name), contents.clone())).collect();
    for directory in crates.libraries.values().map(String::as_str).chain([COMMAND]) {
        files.extend(merged_sources(package, &crates, directory)?);
    }
    let copies = [
        ("README.md", "lab/README.md"),
        ("LICENSE-APACHE", "LICENSE-APACHE"),
        ("LICENSE-MIT", "LICENSE-MIT"),
        // Cargo keeps these versions, and drops the packages that the crate does not need.
        ("Cargo.lock", "Cargo.lock"),
    ];
    for (name, original) in copies {
        files.insert(name.to_owned(), text(package, original)?.as_bytes().into());
    }
    let generated = [
        ("Cargo.toml", crates.manifest(package, repository)?),
        ("build.rs", BUILD_SCRIPT.to_owned()),
        ("tables/embedded.rs", table("include_bytes", package.keys().map(|name| (&**name, &**name)))),
        ("tables/declarations.rs", table("include_str", declarations(package))),
        ("tables/plain.rs", "(\"\", &[])\n".to_owned()),
    ];
    files.extend(generated.map(|(name, text)| (name.to_owned(), text.into_bytes().into())));
    Ok(files)
}

/// The path of a package's file in the crate. Cargo would leave out each folder that has a manifest.
fn stored(name: &str) -> String {
    let is_cargos = matches!(name.rsplit('/').next(), Some("Cargo.toml" | "Cargo.lock"));
    format!("{PACKAGE}/{name}{}", if is_cargos { ".embedded" } else { "" })
}

/// The folder `merged` of the crate in `directory`.
fn merged_sources(package: &Files, crates: &Crates, directory: &str) -> io::Result<Files> {
    let names = Vec::from_iter(crates.libraries.keys().map(String::as_str));
    let own = crates.libraries.iter().find(|(_, own)| *own == directory).map(|(name, _)| name.as_str());
    let mut merged = Files::new();
    for (name, contents) in package {
        let Some(inside) = name.strip_prefix(&format!("{directory}/src/")) else { continue };
        let mut contents = contents.clone();
        if inside.ends_with(".rs") {
            let mut source = paths::as_modules(text(package, name)?, own, &names)
                .map_err(|error| io::Error::other(format!("{name}: {error}")))?;
            let is_program = inside == "main.rs" || inside.starts_with("bin/");
            if directory == COMMAND && is_program && source != text(package, name)? {
                return Err(io::Error::other(format!("{name} is a program, so it may import only `lab`")));
            }
            if directory == COMMAND && inside == "lib.rs" {
                source.extend(crates.libraries.iter().map(|(name, directory)| {
                    format!(
                        "#[doc(hidden)]\n#[path = \"../../{directory}/merged/lib.rs\"]\npub mod {name};\n"
                    )
                }));
            }
            contents = source.into_bytes().into();
        }
        merged.insert(format!("{PACKAGE}/{directory}/merged/{inside}"), contents);
    }
    Ok(merged)
}

/// The directory of each lab, and the file that declares it. A course's package keeps the declarations of the labs
/// that it withholds in a folder of the command.
fn declarations(package: &Files) -> impl Iterator<Item = (&str, &str)> {
    package.keys().filter_map(|name| {
        let directory = name.strip_suffix("/lab.toml")?;
        Some((directory.strip_prefix("lab/declarations/").unwrap_or(directory), name.as_str()))
    })
}

/// A Rust expression that pairs each key with the contents of its file, as the macro `include` gives them.
fn table<'a>(include: &str, rows: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let rows = rows.map(|(key, file)| {
        let path = format!("/{}", stored(file));
        format!("    ({key:?}, {include}!(concat!(env!(\"CARGO_MANIFEST_DIR\"), {path:?}))),\n")
    });
    format!("&[\n{}]\n", String::from_iter(rows))
}

fn text<'a>(package: &'a Files, name: &str) -> io::Result<&'a str> {
    let contents = package.get(name).ok_or_else(|| io::Error::other(format!("{name} is missing")))?;
    std::str::from_utf8(contents).map_err(|error| io::Error::other(format!("{name}: {error}")))
}
