//! Lists the files in `tests/scenarios` for `tests/scenarios.rs`, which makes a test of each.
#![forbid(unsafe_code)]

use std::path::Path;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=tests/scenarios");
    let files = fs::read_dir("tests/scenarios").into_iter().flatten().flatten();
    let mut files = Vec::from_iter(files.map(|file| file.file_name().to_string_lossy().into_owned()));
    files.sort();
    let mut tests = String::new();
    // Editors and macOS leave hidden files beside the real ones.
    for name in files.iter().filter_map(|file| file.strip_suffix(".txt")).filter(|it| !it.starts_with('.')) {
        let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        if is_word && name.starts_with(char::is_alphabetic) {
            tests += &format!("scenarios! {{ {name} }}\n");
        } else {
            let error = format!("raft/tests/scenarios/{name}.txt needs a name like second_vote_2A.txt");
            tests += &format!("compile_error!({error:?});\n");
        }
    }
    fs::write(Path::new(&env::var_os("OUT_DIR").unwrap_or_default()).join("scenarios.rs"), tests)
}
