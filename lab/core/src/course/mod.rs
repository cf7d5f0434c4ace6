//! The parts of the course: labs, their order, steps and tests, and the files of a new tree.

pub mod compiler;
pub mod embedded;
pub mod examples;
pub mod image;
pub mod labs;
pub mod model_code;
pub mod names;
pub mod published;
pub mod staff_file;
pub mod steps;
pub mod syllabus;
pub mod test_names;
