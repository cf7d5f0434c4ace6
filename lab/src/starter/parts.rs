//! The parts of a tree: the directories that belong to the student, and the files that `cargo lab` carries.

use super::allow_list::{self, is_in};
use crate::course::labs::Package;

pub use crate::compat::of_starter::ROOMS;

/// The directories that belong to the student, such as `raft/src`.
pub fn rooms() -> impl Iterator<Item = &'static str> + Clone {
    Package::all().filter(|package| !package.is_optional()).map(Package::sources)
}

/// Whether a file belongs to the student.
pub fn in_room(name: &str) -> bool {
    rooms().any(|room| is_in(name, room))
}

/// The directories of the labs' crates.
pub(super) fn labs() -> Vec<&'static str> {
    Package::all().map(Package::directory).collect()
}

/// The files that `cargo lab` carries: its own sources, and those from which it makes a student's tree.
pub fn carried(names: Vec<String>) -> Vec<String> {
    allow_list::carried(names, &labs())
}
