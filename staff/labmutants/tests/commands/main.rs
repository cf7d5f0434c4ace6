//! Runs `cargo lab mutants` on small courses.

mod course;
mod margins;
mod matrix;
mod pairs;
