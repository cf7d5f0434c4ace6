//! Intake: from a student's archive or directory to the files that are graded.
//!
//! [`unpack`] reads the submission into memory, within limits. It runs in a separate process, because an archive
//! may crash it. [`submission`] takes only the student's Rust files from it, and [`lab_core::grading::submission`]
//! searches these for forbidden code, token by token. [`statics`] and [`code_similarity`] make notes for the staff.
//!
//! [`course`] puts the files into a fresh copy of the course's workspace, without the course's own solution. There
//! the crates forbid unsafe code, regardless of the sources. [`broken`] makes submissions that never end, to time them.

pub(crate) mod broken;
pub(crate) mod code_similarity;
pub(crate) mod course;
pub(crate) mod doubts;
pub(crate) mod gradescope;
mod modules;
pub(crate) mod policy;
pub(crate) mod statics;
pub(crate) mod submission;
pub(crate) mod unpack;
