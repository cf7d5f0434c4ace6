//! Asks `cargo-mutants` for the changes that it would make to a crate.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::process::Command;

use lab_core::course::labs::Package;
use lab_core::engine::builder::cargo;
use lab_core::starter::student_files::is_shared_with_solution;
use labgrade_shared::tree::{Scratch, Tree};
use serde::Deserialize;

/// Traits that only describe a run, and decide no verdict. The tool itself leaves out unit tests.
const ONLY_DESCRIBE: [&str; 3] = ["Inspect", "Debug", "Display"];

/// One replacement in one file.
#[derive(Clone, Debug)]
pub(super) struct Change {
    /// The solution, the file, the function and the changed line. It has no line number, so that a recorded reason
    /// survives an edit elsewhere.
    pub(super) name: String,
    pub(super) file: String,
    /// The replaced bytes of the file.
    pub(super) span: Range<usize>,
    pub(super) replacement: String,
    /// The bytes of the enclosing function. `None` in a constant.
    pub(super) function: Option<Range<usize>>,
}

/// An element of the output of `cargo mutants --list --json`.
#[derive(Deserialize)]
struct Listed {
    /// `FILE:LINE:COLUMN: DESCRIPTION`.
    name: String,
    file: String,
    function: Option<Function>,
    span: Span,
    replacement: String,
    genre: String,
}

#[derive(Deserialize)]
struct Function {
    function_name: String,
    span: Span,
}

#[derive(Clone, Copy, Deserialize)]
struct Span {
    start: Position,
    end: Position,
}

/// Both count from 1, and the column counts characters.
#[derive(Clone, Copy, Deserialize)]
struct Position {
    line: usize,
    column: usize,
}

/// The changes to `package` in the solution with the name `solution` and the sources `tree`.
pub(super) fn changes(
    solution: &str,
    tree: &Tree,
    package: Package,
    scratch: &mut Scratch,
) -> io::Result<Vec<Change>> {
    scratch.hold(tree)?;
    let output = Command::new(cargo())
        .args(["mutants", "--list", "--json", "--no-config", "--package", package.name()])
        .current_dir(scratch.directory())
        .output()?;
    if !output.status.success() {
        let why = String::from_utf8_lossy(&output.stderr);
        let advice = "`cargo install --locked cargo-mutants` installs it";
        return Err(io::Error::other(format!("`cargo mutants` has failed. {advice}.\n{}", why.trim())));
    }
    parse(solution, tree, &output.stdout)
}

fn parse(solution: &str, tree: &Tree, json: &[u8]) -> io::Result<Vec<Change>> {
    let mut uses: BTreeMap<String, u32> = BTreeMap::new();
    let mut changes = Vec::new();
    for listed in serde_json::from_slice::<Vec<Listed>>(json)? {
        if is_given(tree, &listed.file) || listed.only_describes() {
            continue;
        }
        let code = code_of(tree, &listed.file)?;
        let mut name = format!("{solution} {}: {}", listed.file, listed.description(code));
        let count = uses.entry(name.clone()).or_default();
        *count += 1;
        if *count > 1 {
            name = format!("{name} #{count}");
        }
        changes.push(Change {
            name,
            span: listed.span.bytes(code),
            function: listed.function.map(|function| function.span.bytes(code)),
            file: listed.file,
            replacement: listed.replacement,
        });
    }
    Ok(changes)
}

/// Whether students get this file as it is, so that it holds none of their mistakes.
fn is_given(tree: &Tree, file: &str) -> bool {
    is_shared_with_solution(file) || tree.files.get(&format!("staff/handout/{file}")) == tree.files.get(file)
}

pub(super) fn code_of<'a>(tree: &'a Tree, file: &str) -> io::Result<&'a str> {
    let bytes = tree.files.get(file).ok_or_else(|| io::Error::other(format!("there is no file {file}")))?;
    std::str::from_utf8(bytes).map_err(io::Error::other)
}

impl Listed {
    fn only_describes(&self) -> bool {
        let function = self.function.as_ref().map_or("", |function| &function.function_name);
        ONLY_DESCRIBE.iter().any(|name| function.contains(&format!("{name} for ")))
    }

    /// The tool's description, except for an operator. A function may have many of those, so the line is quoted.
    fn description(&self, code: &str) -> String {
        if !self.genre.ends_with("Operator") {
            return self.name.split_once(": ").map_or(&*self.name, |(_, text)| text).to_owned();
        }
        let span = self.span.bytes(code);
        let before = code[..span.start].rsplit('\n').next().unwrap_or_default().trim_start();
        let after = code[span.end..].lines().next().unwrap_or_default();
        let function = self.function.as_ref().map(|function| format!("{}: ", function.function_name));
        format!("{}{before}[{} to {}]{after}", function.unwrap_or_default(), &code[span], self.shown())
    }

    fn shown(&self) -> &str {
        if self.replacement.is_empty() { "nothing" } else { &self.replacement }
    }
}

impl Span {
    fn bytes(self, code: &str) -> Range<usize> {
        let offset = |Position { line, column }| {
            let start: usize = code.split_inclusive('\n').take(line - 1).map(str::len).sum();
            start + code[start..].chars().take(column - 1).map(char::len_utf8).sum::<usize>()
        };
        offset(self.start)..offset(self.end)
    }
}

impl Change {
    /// The part `range` of the file's `code`, with this change. The range must contain the change.
    pub(super) fn applied(&self, code: &str, range: Range<usize>) -> String {
        let (before, after) = (&code[range.start..self.span.start], &code[self.span.end..range.end]);
        // The spaces keep a new operator from merging with its neighbours.
        format!("{before} {} {after}", self.replacement)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use labgrade_shared::tree::tree;

    const FILE: &str = "raft/src/raft.rs";

    fn plus_in(line: usize) -> Value {
        let at = |line, column| json!({ "line": line, "column": column });
        json!({
            "name": format!("{FILE}:{line}:7: replace + with - in f"), "file": FILE, "replacement": "-",
            "genre": "BinaryOperator", "span": { "start": at(line, 7), "end": at(line, 8) },
            "function": { "function_name": "f", "span": { "start": at(1, 1), "end": at(4, 2) } },
        })
    }

    #[test]
    fn names_quote_the_line_and_differ() {
        let code = "fn f() {\n    ä + 1;\n    ä + 1;\n}\n";
        let listed = json!([plus_in(2), plus_in(3)]).to_string();
        let changes = parse("plain", &tree(&[(FILE, code)]), listed.as_bytes()).unwrap();
        let name = "plain raft/src/raft.rs: f: ä [+ to -] 1;";
        assert_eq!([&changes[0].name, &changes[1].name], [name, &format!("{name} #2")]);
        let function = changes[1].function.clone().unwrap();
        assert_eq!(changes[1].applied(code, function), "fn f() {\n    ä + 1;\n    ä  -  1;\n}");

        let given = tree(&[(FILE, code), ("staff/handout/raft/src/raft.rs", code)]);
        assert!(parse("plain", &given, listed.as_bytes()).unwrap().is_empty());
    }
}
