//! [`Sources`]: the student's files, with their functions.
//!
//! It reads only words and brackets, because a parser of Rust would lengthen every student's first build. The code has
//! compiled, so that is enough.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{env, fs};

use labsim::coverage::Line;
use suite_protocol::SourceLocation;

pub(super) struct Sources {
    root: PathBuf,
    files: Vec<File>,
    pub(super) functions: Vec<Function>,
}

struct File {
    /// Relative to the tree.
    path: String,
    lines: Vec<SourceLine>,
}

pub(super) struct SourceLine {
    pub(super) text: String,
    /// The text without comments and without the contents of literals.
    pub(super) code: String,
    /// The innermost function with a name, as a position in [`Sources::functions`].
    pub(super) function: Option<usize>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Function {
    pub(super) name: String,
    /// The lines of `fn`, of the brace that opens the body, and of the one that closes it.
    pub(super) first: Line,
    pub(super) open: u32,
    pub(super) last: u32,
}

impl Function {
    pub(super) fn has(&self, line: Line) -> bool {
        line.file == self.first.file && (self.first.number..=self.last).contains(&line.number)
    }

    /// The lines between the braces, or the only line.
    pub(super) fn body(&self) -> impl DoubleEndedIterator<Item = Line> + use<> {
        let file = self.first.file;
        let numbers =
            if self.open == self.last { self.open..self.last + 1 } else { self.open + 1..self.last };
        numbers.map(move |number| Line { file, number })
    }
}

impl Sources {
    /// The sources of the tree in which this test runs. Files are read when they are first [opened](Sources::open).
    pub(super) fn of_tree() -> Sources {
        let here = env::current_dir().unwrap_or_default();
        let tree = here.ancestors().find(|folder| folder.join("Cargo.lock").exists()).unwrap_or(&here);
        Sources::at(tree.to_owned())
    }

    pub(super) fn at(root: PathBuf) -> Sources {
        Sources { root, files: Vec::new(), functions: Vec::new() }
    }

    /// The folder of the package whose suite runs, relative to the tree.
    pub(super) fn tested_package(&self) -> Option<PathBuf> {
        Some(env::current_dir().ok()?.strip_prefix(&self.root).ok()?.to_owned())
    }

    /// The number of a file, given relative to the tree. Returns `None` unless it is in the `src` of a lab.
    pub(super) fn open(&mut self, path: &Path) -> Option<usize> {
        let name = path.to_str().filter(|_| path.is_relative())?.replace('\\', "/");
        if let Some(known) = self.files.iter().position(|file| file.path == name) {
            return Some(known);
        }
        let (package, _) = name.split_once("/src/")?;
        self.root.join(package).join("lab.toml").exists().then_some(())?;
        let text = fs::read_to_string(self.root.join(path)).ok()?;
        Some(self.add(name, &text))
    }

    pub(super) fn add(&mut self, path: String, text: &str) -> usize {
        let (file, code) = (self.files.len(), code_of(text));
        let line = |(text, code): (&str, &str)| SourceLine {
            text: text.trim_end().to_owned(),
            code: code.trim().to_owned(),
            function: None,
        };
        let mut lines: Vec<_> = text.lines().zip(code.lines()).map(line).collect();
        // A function comes after the one that contains it.
        for function in functions(file, &code) {
            let its = lines.iter_mut().take(function.last as usize).skip(function.first.number as usize - 1);
            its.for_each(|line| line.function = Some(self.functions.len()));
            self.functions.push(function);
        }
        self.files.push(File { path, lines });
        file
    }

    /// The lines of a file that are in functions. A closing bracket stands for the values that are dropped there.
    pub(super) fn statements(&self, file: usize) -> BTreeSet<u32> {
        let is_statement = |line: &SourceLine| line.function.is_some() && !line.code.is_empty();
        (1..).zip(&self.files[file].lines).filter(|(_, line)| is_statement(line)).map(|(at, _)| at).collect()
    }

    /// The line of a location such as `raft/src/raft.rs:12:9`, if it is in one of the student's functions.
    pub(super) fn line_at(&mut self, location: &str) -> Option<Line> {
        self.open(Path::new(&location.parse::<SourceLocation>().ok()?.file))?;
        self.known_line(location)
    }

    /// The same, for a file that is open already.
    pub(super) fn known_line(&self, location: &str) -> Option<Line> {
        let SourceLocation { file: path, line: number, .. } = location.parse().ok()?;
        let file = self.files.iter().position(|file| file.path == path)?;
        self.files[file].lines.get((number as usize).checked_sub(1)?)?.function?;
        Some(Line { file, number })
    }

    /// The tested lab's `pub fn` with this name, or else its call of such a method with arguments.
    pub(super) fn contract(&self, name: &str) -> Option<Line> {
        let tested = || self.functions.iter().filter(|it| self.is_tested(it.first));
        let own = tested().find(|it| it.name == name && self.line(it.first).code.starts_with("pub fn"));
        let calls = |it: &Line| {
            self.line(*it)
                .code
                .split_once(&format!(".{name}("))
                .is_some_and(|(_, rest)| !rest.starts_with(')'))
        };
        own.map(|it| it.first).or_else(|| tested().flat_map(Function::body).find(calls))
    }

    /// Whether a function has a parameter of this type.
    pub(super) fn takes(&self, function: &Function, name: &str) -> bool {
        let head = (function.first.number..=function.open)
            .map(|number| self.line(Line { number, ..function.first }));
        head.flat_map(|line| words(line.code.split("->").next().unwrap_or_default()))
            .any(|(_, word)| word == name)
    }

    /// The first line of a function's body that contains this code.
    pub(super) fn find(&self, function: &Function, code: &str) -> Option<Line> {
        function.body().find(|it| self.line(*it).code.contains(code))
    }

    pub(super) fn line(&self, line: Line) -> &SourceLine {
        &self.files[line.file].lines[line.number as usize - 1]
    }

    pub(super) fn path(&self, line: Line) -> &str {
        &self.files[line.file].path
    }

    /// Whether a line belongs to the lab whose suite runs, and not to one that it builds on.
    pub(super) fn is_tested(&self, line: Line) -> bool {
        let package = self.path(line).split("/src/").next().unwrap_or_default();
        env::current_dir().is_ok_and(|here| here.ends_with(package) || !here.join("src").exists())
    }

    pub(super) fn is_of_raft(&self, line: Line) -> bool {
        self.path(line).starts_with("raft/")
    }

    pub(super) fn function_of(&self, line: Line) -> &Function {
        &self.functions[self.line(line).function.expect("only lines in functions are recorded or looked up")]
    }

    /// File, line and column, as the compiler writes them.
    pub(super) fn location(&self, line: Line) -> String {
        let indent = self.line(line).text.chars().take_while(|it| it.is_whitespace()).count();
        SourceLocation::new(self.path(line), line.number, Some(indent as u32 + 1)).to_string()
    }
}

/// The identifiers, keywords and numbers of some code, with their positions.
pub(super) fn words(code: &str) -> impl Iterator<Item = (usize, &str)> {
    let words = code.split(|it: char| !is_of_word(it)).filter(|word| !word.is_empty());
    words.map(move |word| (word.as_ptr().addr() - code.as_ptr().addr(), word))
}

fn is_of_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// Removes comments and the contents of strings and characters, and keeps the line breaks.
fn code_of(text: &str) -> String {
    let (mut code, mut rest) = (String::new(), text);
    while let Some(first) = rest.chars().next() {
        let (length, kept) = match not_code(rest) {
            Some(length) => (length, if first == '/' { " " } else { "\"\"" }),
            None => (first.len_utf8(), &rest[..first.len_utf8()]),
        };
        code += kept;
        code.extend(rest[..length].matches('\n').filter(|_| length > 1));
        rest = &rest[length..];
    }
    code
}

/// The length of the comment or literal with which `text` begins.
fn not_code(text: &str) -> Option<usize> {
    let bytes = text.as_bytes();
    match bytes {
        [b'/', b'/', ..] => Some(text.find('\n').unwrap_or(text.len())),
        [b'/', b'*', ..] => {
            let (mut at, mut depth) = (2, 1);
            while depth > 0 {
                (at, depth) = match bytes.get(at..at + 2)? {
                    b"/*" => (at + 2, depth + 1),
                    b"*/" => (at + 2, depth - 1),
                    _ => (at + 1, depth),
                };
            }
            Some(at)
        }
        [b'r', b'"' | b'#', ..] => {
            let inside = text[1..].trim_start_matches('#').strip_prefix('"')?;
            let end = format!("\"{}", &text[1..text.len() - inside.len() - 1]);
            Some(text.len() - inside.len() + inside.find(&end)? + end.len())
        }
        // Otherwise the quote begins a lifetime.
        [b'\'', next, ..] if *next != b'\\' && text.chars().nth(2) != Some('\'') => None,
        [quote @ (b'"' | b'\''), ..] => {
            let mut at = 1;
            while bytes.get(at)? != quote {
                at += if bytes[at] == b'\\' { 2 } else { 1 };
            }
            Some(at + 1)
        }
        _ => None,
    }
}

/// The functions that have a body, in the order in which they begin.
fn functions(file: usize, code: &str) -> Vec<Function> {
    let breaks: Vec<usize> = code.match_indices('\n').map(|(at, _)| at).collect();
    let line = |at: usize| breaks.partition_point(|end| *end < at) as u32 + 1;
    let function = |start: usize| {
        let rest = code[start + "fn".len()..].trim_start().trim_start_matches("r#");
        let (_, name) = words(rest).next().filter(|(at, _)| *at == 0)?;
        let (mut depth, mut open) = (0, None);
        for (at, sign) in (start..).zip(code[start..].bytes()) {
            match sign {
                b'{' if depth == 0 => (depth, open) = (1, Some(line(at))),
                b'{' | b'(' | b'[' => depth += 1,
                b'}' if depth == 1 => {
                    let first = Line { file, number: line(start) };
                    return Some(Function { name: name.to_owned(), first, open: open?, last: line(at) });
                }
                b'}' | b')' | b']' => depth -= 1,
                b';' if depth == 0 => break,
                _ => {}
            }
        }
        None
    };
    words(code).filter(|(_, word)| *word == "fn").filter_map(|(start, _)| function(start)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_in_comments_and_literals_do_not_end_a_function() {
        let text = r##"trait T { fn declared(a: [u8; 2]); }
fn outer<'a>(f: fn(u8) -> &'a str,
) -> char { // }
    let ä = ("} \" }", r#"" }"#, '}', '\'', "two
    lines }"); /* } /* } */ } */
    fn inner() {}
    '{'
}"##;
        for text in [text.to_owned(), text.replace('\n', "\r\n")] {
            let mut sources = Sources::at(PathBuf::new());
            let file = sources.add("raft/src/a.rs".into(), &text);
            let found = Vec::from_iter(
                sources.functions.iter().map(|it| (&*it.name, it.first.number, it.open, it.last)),
            );
            assert_eq!(found, [("outer", 2, 3, 8), ("inner", 6, 6, 6)]);
            assert_eq!(Vec::from_iter(sources.statements(file)), [2, 3, 4, 5, 6, 7, 8]);
            assert_eq!(sources.line(Line { file, number: 6 }).function, Some(1));
            assert_eq!(sources.location(Line { file, number: 4 }), "raft/src/a.rs:4:5");
        }
    }

    #[test]
    fn only_the_sources_of_labs_are_the_students() {
        let mut sources = Sources::of_tree();
        assert!(sources.open(Path::new("ping/src/lib.rs")).is_some());
        for other in ["labrpc/src/lib.rs", "ping/tests/suite.rs", "ping/src/missing.rs", "/ping/src/lib.rs"] {
            assert_eq!(sources.open(Path::new(other)), None, "{other}");
        }
    }
}
