//! Lists the files in `tests/scenarios` for `tests/scenarios.rs`, which makes a test of each.
#![forbid(unsafe_code)]

use std::path::Path;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=tests/scenarios");
    let mut files = Vec::new();
    if fs::exists("tests/scenarios")? {
        for file in fs::read_dir("tests/scenarios")? {
            files.push(file?.file_name().to_string_lossy().into_owned());
        }
    }
    files.sort();
    let mut tests = String::new();
    // Editors and macOS leave hidden files beside the real ones.
    for file in files.iter().filter(|it| it.to_lowercase().ends_with(".txt") && !it.starts_with('.')) {
        let name = file.strip_suffix(".txt").unwrap_or(file);
        let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        if is_word && name.starts_with(char::is_alphabetic) {
            tests += &format!("scenarios! {{ {name} }}\n");
        } else {
            let error = format!("raft/tests/scenarios/{file} needs a name like second_vote_2A.txt");
            tests += &format!("compile_error!({error:?});\n");
        }
    }
    fs::write(Path::new(&env::var_os("OUT_DIR").unwrap_or_default()).join("scenarios.rs"), tests)
}
