//! The course, the engine that runs its suites, the policy and the points. `cargo lab` and the grader share this code,
//! so that home and grade agree.
//!
//! The folders are layers, and each uses only those below it.
//!
//! | layer | purpose |
//! |---|---|
//! | [`doctor`] | checks what a machine lacks |
//! | [`grading`] | the policy, the checks of a submission and the score |
//! | [`engine`] | finds and builds suites, and runs their seeds in several processes at a time |
//! | [`outcome`] | the result of a run, and what the runs of a test add up to |
//! | [`course`], [`starter`], [`version`] | labs, steps and tests; the students' tree; its release |
//! | [`terminal`], [`system`] | progress display and line breaks; files, processes, containers and signals |
#![forbid(unsafe_code)]

pub mod course;
pub mod doctor;
pub mod engine;
pub mod grading;
pub mod outcome;
pub mod sources;
pub mod stand_in;
pub mod starter;
pub mod system;
pub mod terminal;
pub mod version;
