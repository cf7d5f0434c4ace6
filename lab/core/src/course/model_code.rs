//! Tells a student who works alone, and asks for it, which files of the solution `plain` to compare with.
//!
//! No tree has these files or their names. Only a command that was built from the full repository knows them, and a
//! student who has installed it from there can read them there.

use std::path::{Path, PathBuf};

use super::labs::Lab;
use crate::starter::Release;
use crate::starter::allow_list::is_in;

/// The absolute path of the solutions, and the files of `plain` and `plain-2e`. There are none in a command that was
/// built from a package, or from a clone with a `course.toml`.
static PLAIN: (&str, &[&str]) = include!(concat!(env!("OUT_DIR"), "/plain.rs"));

/// The files that solve a lab. The labs of one crate share their files, so there are none until all of those labs are
/// finished. There are none either if staff own the tree at `root`, or if the repository is gone.
pub fn files(root: &Path, lab: Lab, is_finished: impl Fn(Lab) -> bool) -> Vec<PathBuf> {
    let (directory, names) = PLAIN;
    let package = lab.package().written_in();
    let mut solved = Lab::all().filter(|other| other.package() == package).chain([lab]);
    if !solved.all(is_finished) || root.join(Release::FILE).exists() {
        return Vec::new();
    }
    let is_of_lab = |name: &&&str| match name.strip_prefix("plain/") {
        Some(name) => is_in(name, package.sources()) && name != package.library(),
        // The patch that adds the optional lab, and its new file.
        None => lab.is_optional(),
    };
    let paths = names.iter().filter(is_of_lab).map(|name| Path::new(directory).join(name));
    paths.filter(|path| path.is_file()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stand_in::put;

    #[test]
    fn only_a_student_without_staff_gets_files_and_only_those_of_finished_labs() {
        let tree = tempfile::tempdir().unwrap();
        let after = |lab: &str, last: &str| {
            let last: Lab = last.parse().unwrap();
            files(tree.path(), lab.parse().unwrap(), |other| other <= last)
        };
        let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        // In a course's clone, the answer depends on whether the build saw the staff's file.
        if repository.join(crate::sources::STAFF_FILE).exists() && PLAIN.1.is_empty() {
            return assert!(after("2D", "2D").is_empty());
        }
        for (lab, last, file, is_offered) in [
            ("2A", "2A", "raft/src/raft.rs", false),
            ("2A", "2C", "raft/src/raft.rs", false),
            ("2A", "2D", "raft/src/raft.rs", true),
            ("2D", "2D", "members.rs", false),
            ("2E", "2D", "members.rs", false),
            ("2E", "2E", "members.rs", true),
            ("2E", "2E", "plain-2e/variant.txt", true),
            ("3A", "3A", "kvraft/src/clerk.rs", false),
            ("3B", "3B", "kvraft/src/server.rs", true),
        ] {
            let paths = after(lab, last);
            assert_eq!(paths.iter().any(|path| path.ends_with(file)), is_offered, "{lab}, {last}: {paths:?}");
            assert!(paths.iter().all(|path| path.is_absolute()), "{paths:?}");
        }
        assert!(after("4A", "4A").is_empty());
        put(tree.path(), Release::FILE, "");
        assert!(after("2D", "2D").is_empty());
    }
}
