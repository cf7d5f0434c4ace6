//! The parts of the course: labs, their order, steps and tests, and the files of a new tree.

pub mod compiler;
pub(crate) mod embedded;
pub(crate) mod examples;
pub(crate) mod image;
pub mod labs;
pub(crate) mod model_code;
pub mod names;
pub mod published;
pub mod staff_file;
pub mod steps;
pub mod syllabus;
pub mod test_names;
