//! Runs the staff's commands on small courses.

mod adjustments;
mod batch;
mod confinement;
mod counterexamples;
mod course;
mod machine;
mod one;
#[allow(dead_code)]
#[path = "../packing/mod.rs"]
mod packing;
mod points;
mod questions;
mod refused_code;
mod releases;
mod remembered;
mod rosters;
mod scoring;
mod self_test;
mod similarity;
mod steps;
