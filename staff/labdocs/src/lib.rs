//! Checks that the documentation matches the code.
//!
//! The examples of `docs/rust-for-this-lab.md` and `docs/more-rust.md` are this crate's documentation tests. The
//! tests in `tests/` check links, the names of tests and files, commands, tables, and the Chinese edition. The program
//! `check-docs` runs the commands in the documentation.
//!
//! | module | purpose |
//! |---|---|
//! | [`generated`] | the pages with generated parts: steps, counts, the index of the rules |
//! | `counts` | counts tests and mutants, for the pages that give their numbers |
//! | `courses` | generates the table of a course's labs, and its part of the contents |
//! | [`mit_tests`] | finds our twin of each of MIT's tests |
//! | `lessons` | generates the pages and the player of the lessons from their recordings |
//! | `limits` | generates each guide's table of limits |
//! | `rules` | generates the index of the rules |
//! | [`markdown`] | parses pages: headings, links, code, tables |
//! | [`redirects`] | leads the old addresses of the website to the present ones |
//! | [`site_files`] | chooses the files of the website, by `course.toml` |
//! | [`site_map`] | decides where the website shows each page |
//! | [`site`] | adds links for the website, and checks all links in it |
//! | [`steps`] | generates parts of the guides from the labs' `steps` |
//! | [`test_tables`] | generates the sections of the page of all tests |
//! | [`workspace`] | lists the files, tests and packages that a page may name |
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod counts;
mod courses;
pub mod generated;
mod lessons;
mod limits;
pub mod markdown;
pub mod mit_tests;
pub mod redirects;
mod rules;
pub mod site;
pub mod site_files;
pub mod site_map;
pub mod steps;
pub mod test_tables;
pub mod workspace;

#[doc = include_str!("../../../docs/rust-for-this-lab.md")]
#[cfg(doctest)]
pub struct RustForThisLab;

#[doc = include_str!("../../../docs/more-rust.md")]
#[cfg(doctest)]
pub struct MoreRust;

/// Replaces each number in a text by `#`.
pub fn masked(text: &str) -> String {
    let mut masked = String::new();
    for c in text.chars() {
        match c {
            '0'..='9' if masked.ends_with('#') => {}
            '0'..='9' => masked.push('#'),
            _ => masked.push(c),
        }
    }
    masked
}
