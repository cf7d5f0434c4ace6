//! The report: [`view`] takes from the results what the student may see, and [`formats`] renders that.
//!
//! [`folder`] writes the files, each atomically. The first result says that grading did not finish. So if the grader
//! is killed, there is a result, and it does not count.

pub(crate) mod attempts;
pub(crate) mod folder;
pub(crate) mod formats;
pub(crate) mod view;
