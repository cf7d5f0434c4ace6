//! Includes the student's own application, if there is one. Its file is among the student's sources, because
//! `cargo lab update` replaces the files of this crate.

use std::path::PathBuf;
use std::{env, fs, io, path};

const SOURCES: &str = "../../labs-2026/mapreduce/src";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed={SOURCES}");
    let file = path::absolute(SOURCES)?.join("own_app.rs");
    let (module, value) = match file.exists() {
        true => (format!("#[path = {file:?}] mod own;"), "Some(&own::App)"),
        false => (String::new(), "None"),
    };
    let directory = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets it"));
    fs::write(directory.join("own.rs"), format!("{module} const OWN: Option<&dyn Application> = {value};"))
}
