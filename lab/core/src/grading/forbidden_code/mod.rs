//! [`ForbiddenCode`]: the code in a submission that the grader does not compile.
//!
//! A submission must not contain unsafe code, read files other than its own while it is compiled, or need a variable
//! that the grader lacks. This check reads tokens, so it needs no build, and can say in plain words what is wrong. It
//! reports only what it is sure of. Macros can hide the rest from it, but not from the compiler: the labs' crates
//! forbid unsafe code, and the grader checks the compiler's list of the files that it has read.

mod conditions;
mod search;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use proc_macro2::LineColumn;

use crate::course::labs::Package;
use crate::starter::Files;
use crate::starter::allow_list::is_in;
use search::Search;

/// The maximum number of locations in a message.
const SHOWN_MAX: usize = 20;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ForbiddenCode {
    uses: Vec<ForbiddenUse>,
    /// Whether the code has the words with which a macro could make the compiler read another file. The compiler's
    /// errors may then quote that file.
    pub may_read_files: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct ForbiddenUse {
    file: String,
    at: LineColumn,
    what: String,
    reason: Reason,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reason {
    /// For example because a brace is missing.
    NotRust,
    Unsafe,
    Symbol,
    Include,
    Path,
    Variable,
}

impl ForbiddenCode {
    /// Searches the files of a submission.
    ///
    /// A file that no `mod` names may contain anything, for example an older version or an unfinished one. If it has
    /// forbidden code, this function replaces it by a `compile_error!`, in case a macro generates the `mod`. It also
    /// removes the student's own programs, which Cargo would build although no test needs them, and documentation
    /// from other files, which are not handed in.
    pub(super) fn find(files: &mut Files) -> ForbiddenCode {
        let mut search = Search::default();
        for (file, bytes) in files.iter() {
            search.read(file, &String::from_utf8_lossy(bytes));
        }
        for (file, bytes) in &search.included_docs {
            files.entry(file.clone()).and_modify(|text| *text = with_empty_string(text, bytes.clone()));
        }
        let compiled = compiled_files(&search.modules);
        let (may_read_files, mut uses) = (search.may_read_files(), search.into_uses());
        for found in uses.iter().rev().filter(|found| !compiled.contains(&found.file)) {
            let text = format!("compile_error!({:?});\n", found.to_string());
            files.insert(found.file.clone(), text.into_bytes().into());
        }
        files.retain(|file, _| !is_program(file) || compiled.contains(file));
        uses.retain(|found| compiled.contains(&found.file));
        ForbiddenCode { uses, may_read_files }
    }

    /// The reason not to build the labs of `package`, if it or a crate that it builds on has forbidden code.
    pub fn refusal_of(&self, package: Package) -> Option<String> {
        let is_built =
            |file: &str| package.builds_on().chain([package]).any(|needed| is_in(file, needed.sources()));
        refusal(self.uses.iter().filter(|found| is_built(&found.file)))
    }

    /// The same for all labs together.
    pub(super) fn refusal(&self) -> Option<String> {
        refusal(self.uses.iter())
    }
}

/// The first line is complete by itself, for tables.
fn refusal<'a>(uses: impl Iterator<Item = &'a ForbiddenUse>) -> Option<String> {
    let (broken, forbidden): (Vec<_>, Vec<_>) =
        uses.take(SHOWN_MAX).partition(|found| found.reason == Reason::NotRust);
    let mut lines = Vec::new();
    for ForbiddenUse { file, at, what, .. } in broken {
        lines.push(format!(
            "The code cannot be read as Rust from {file}:{}:{} on: `{what}`",
            at.line,
            at.column + 1
        ));
    }
    if !forbidden.is_empty() {
        lines.push("It contains code that is not allowed in a submission:".to_owned());
        lines.extend(forbidden.iter().map(ToString::to_string));
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

/// The libraries, and the files that their `mod` lines lead to. `modules` has the paths that each file names, without
/// `.rs` or `/mod.rs`.
fn compiled_files(modules: &BTreeMap<String, Vec<String>>) -> BTreeSet<String> {
    let mut waiting = Vec::from_iter(Package::all().map(|package| package.library().to_owned()));
    let mut compiled = BTreeSet::new();
    while let Some(file) = waiting.pop() {
        let Some(named) = modules.get(&file) else { continue };
        if compiled.insert(file) {
            waiting.extend(named.iter().flat_map(|path| [format!("{path}.rs"), format!("{path}/mod.rs")]));
        }
    }
    compiled
}

/// The text with `""` in place of these bytes. All other code keeps its line and its offset.
fn with_empty_string(text: &[u8], bytes: Range<usize>) -> Arc<[u8]> {
    let mut text = text.to_vec();
    let replaced = &mut text[bytes];
    replaced.iter_mut().filter(|byte| **byte != b'\n').for_each(|byte| *byte = b' ');
    replaced[..2].copy_from_slice(b"\"\"");
    text.into()
}

/// Whether Cargo takes this file for a program.
fn is_program(file: &str) -> bool {
    file.split_once("/src/").is_some_and(|(_, within)| within == "main.rs" || within.starts_with("bin/"))
}

impl fmt::Display for ForbiddenUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ForbiddenUse { file, at, what, reason } = self;
        let why = match reason {
            Reason::NotRust => "from here on the file cannot be read as Rust",
            Reason::Unsafe => "the labs are written in safe Rust, without unsafe code and calls into C",
            Reason::Symbol => "a submission must not define symbols for the linker",
            Reason::Include => {
                "a submission may include only Rust files of its `src`, by their relative paths"
            }
            Reason::Path => "a module must be a file in `src`; move the file there",
            Reason::Variable => "the grader sets only Cargo's variables for the package; use `option_env!`",
        };
        write!(f, "{file}:{}:{}: `{what}`: {why}", at.line, at.column + 1)
    }
}
