//! [`Files`]: the workers' file system. It shows the inputs and a scratch directory as one directory.

use std::path::PathBuf;
use std::{fs, io};

use mapreduce::FileSystem;

use crate::inputs::{self, Inputs};
use crate::report::cannot;

/// Characters that some system reserves in file names. We escape them, so that any text is a name, as in the tests.
const SPECIAL: &str = "%/\\:*?\"<>|\0";
/// Begins each name on the disk, so that `..` and the empty name are ordinary files.
const PREFIX: char = '_';

pub(crate) struct Files {
    pub(crate) inputs: Inputs,
    pub(crate) scratch: PathBuf,
}

pub(crate) fn output_name(task: u16) -> String {
    format!("mr-out-{task}")
}

fn escaped(special: char) -> String {
    format!("%{:02x}", u32::from(special))
}

impl Files {
    /// The place of a file in the scratch directory. Returns an error for an input.
    pub(crate) fn path(&self, name: &str) -> io::Result<PathBuf> {
        if self.inputs.contains_key(name) {
            return Err(io::Error::other(format!("{name:?} is an input, and must not change")));
        }
        let name = SPECIAL.chars().fold(format!("{PREFIX}{name}"), |name, c| name.replace(c, &escaped(c)));
        Ok(self.scratch.join(name))
    }
}

impl FileSystem for Files {
    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        match self.inputs.get(name) {
            Some(path) => inputs::read(path).map(String::into_bytes),
            None => fs::read(self.path(name)?).map_err(cannot("read", name)),
        }
    }

    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        fs::write(self.path(name)?, contents).map_err(cannot("write", name))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path(from)?, self.path(to)?).map_err(cannot("rename", from))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.path(name)?).map_err(cannot("remove", name))
    }

    fn list(&self) -> io::Result<Vec<String>> {
        let restore = |name: String, c| name.replace(&escaped(c), &c.to_string());
        let mut names = Vec::from_iter(self.inputs.keys().cloned());
        for entry in fs::read_dir(&self.scratch)? {
            if let Some(name) = entry?.file_name().to_string_lossy().strip_prefix(PREFIX) {
                names.push(SPECIAL.chars().rfold(name.to_owned(), restore));
            }
        }
        names.sort_unstable();
        Ok(names)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_name_is_a_file_and_inputs_never_change() {
        let scratch = tempfile::tempdir().unwrap();
        let files = Files { inputs: inputs::named(&["书".into()]).unwrap(), scratch: scratch.path().into() };
        let names = ["", "%2f", "../up", "/", "books/a b.txt-3"];
        names.iter().for_each(|name| files.write(name, name.as_bytes()).unwrap());
        assert_eq!(files.list().unwrap(), [&names[..], &["书"]].concat());
        names.iter().for_each(|name| assert_eq!(files.read(name).unwrap(), name.as_bytes()));
        assert_eq!(files.read("other").unwrap_err().kind(), io::ErrorKind::NotFound);
        for change in [files.write("书", b""), files.rename("/", "书"), files.remove("书")] {
            assert!(change.unwrap_err().to_string().contains("is an input"));
        }
    }
}
