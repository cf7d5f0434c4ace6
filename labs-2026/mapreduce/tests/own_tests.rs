//! Your own tests. Updates keep this file, and grades ignore it.
//!
//! Write a test like those in the files beside this one, and end its name in a lab, as they do.
//! "A test of your own" in `docs/running.md` has an example.
