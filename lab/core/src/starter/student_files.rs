//! Which files of a tree belong to the student, and which files `cargo lab` embeds to write one.

use std::sync::LazyLock;

use super::allow_list::{self, is_in};
use crate::course::labs::Package;

/// The directories that belong to the student, such as `raft/src`.
pub fn student_dirs() -> impl Iterator<Item = &'static str> + Clone {
    // Each file of a tree is compared with them, after each save.
    static DIRECTORIES: LazyLock<Vec<&str>> = LazyLock::new(|| {
        Package::all().filter(|package| !package.is_optional()).map(Package::sources).collect()
    });
    DIRECTORIES.iter().copied()
}

/// Whether a file belongs to the student.
pub fn is_student_file(name: &str) -> bool {
    student_dirs().any(|dir| is_in(name, dir))
}

/// Whether a file has the student's own tests of a lab, such as `raft/tests/own_tests.rs`. It is not handed in.
pub fn is_own_test_file(name: &str) -> bool {
    let Some((directory, inside)) = name.split_once("/tests/") else { return false };
    let is_module =
        inside.strip_prefix(test_index::OWN_TESTS).is_some_and(|rest| rest == ".rs" || rest.starts_with('/'));
    is_module && Package::all().any(|package| package.directory() == directory)
}

/// Whether a file of the solution is declared to be a starter file too.
pub fn is_shared_with_solution(name: &str) -> bool {
    allow_list::SHARED_WITH_SOLUTION.contains(&name)
}

/// The directories of the labs' crates.
pub(super) fn labs() -> Vec<&'static str> {
    Package::all().map(Package::directory).collect()
}

/// The files that `cargo lab` embeds: its own sources, and those from which it makes a student's tree.
pub fn embedded_files(names: Vec<String>) -> Vec<String> {
    allow_list::embedded_files(names, &labs())
}
