//! What the grader shares with `labmutants`: the course's sources in memory, the correct variants of its solution, and
//! helpers for long builds.

pub mod header;
pub mod interrupted_build;
pub mod progress;
pub mod records;
pub mod tree;
pub mod variant;
