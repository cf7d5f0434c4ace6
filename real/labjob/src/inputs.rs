//! [`Inputs`]: the user's files. They are read where they are, and never changed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::report::cannot;

/// The path of each input, by the name that the student's code sees.
pub(crate) type Inputs = BTreeMap<String, PathBuf>;

/// Names each input as the user has typed it. Returns an error if two have the same name.
pub(crate) fn named(paths: &[PathBuf]) -> io::Result<Inputs> {
    let mut inputs = Inputs::new();
    for path in paths {
        let name = path.to_string_lossy();
        // The output of an earlier job must not look like a file of this one.
        let name = if name.starts_with("mr-") { format!("./{name}") } else { name.into_owned() };
        if inputs.insert(name, path.clone()).is_some() {
            return Err(io::Error::other(format!("the input {path:?} is named twice")));
        }
    }
    Ok(inputs)
}

/// The text of an input, without a byte order mark.
pub(crate) fn read(path: &Path) -> io::Result<String> {
    let failed = cannot("read the input", path);
    // A second attempt of a task could not read a pipe again.
    if !fs::metadata(path).map_err(&failed)?.is_file() {
        return Err(failed(io::Error::other("it is a directory or a stream; name ordinary files")));
    }
    let text = String::from_utf8(fs::read(path).map_err(&failed)?).ok().filter(|text| !text.contains('\0'));
    let text = text.ok_or_else(|| failed(io::Error::other("it is binary, or not saved as UTF-8")))?;
    Ok(text.strip_prefix('\u{feff}').map(str::to_owned).unwrap_or(text))
}
