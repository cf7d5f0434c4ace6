//! Finds the `tests/config/limits.rs` of each lab for `src/limits.rs`, so that the guides state the very constants
//! that the tests enforce.
#![forbid(unsafe_code)]

use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    let root = Path::new(&env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default()).join("../..");
    // A new lab becomes a member of the workspace there.
    println!("cargo::rerun-if-changed=../../Cargo.toml");
    let (mut modules, mut tables) = (String::new(), String::new());
    for (number, lab) in labs(&root)?.iter().enumerate() {
        let file = lab.join("tests/config/limits.rs");
        println!("cargo::rerun-if-changed={}", file.display());
        if file.exists() {
            modules += &format!("#[allow(unused_imports)]\n#[path = {file:?}]\nmod lab{number};\n");
            tables += &format!("lab{number}::TABLES, ");
        }
    }
    let code = format!("{modules}const TABLES: &[&[labtest::LimitTable]] = &[{tables}];\n");
    fs::write(Path::new(&env::var_os("OUT_DIR").unwrap_or_default()).join("limits.rs"), code)
}

/// The folders with a `lab.toml`, at the top of the workspace or one level below.
fn labs(root: &Path) -> io::Result<Vec<PathBuf>> {
    let mut labs = folders(root)?;
    for folder in labs.clone() {
        labs.extend(folders(&folder)?);
    }
    labs.retain(|folder| folder.join("lab.toml").exists());
    labs.sort();
    Ok(labs)
}

fn folders(parent: &Path) -> io::Result<Vec<PathBuf>> {
    let paths = fs::read_dir(parent)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    Ok(paths.into_iter().filter(|path| path.is_dir()).collect())
}
