//! [`Schema`]: one build that contains many mutants, known as a *mutant schema*.
//!
//! A build takes seconds, and most mutants fail within a tenth of one. So each function begins with a changed copy of
//! its body for each of its mutants, and a number in the program chooses the copy that runs. That number is written
//! into the program's file. A variable that is set at run time would be state that the servers share.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::{fs, io};

use lab_core::course::labs::Package;
use lab_core::engine::suite::Suite;
use labgrade_shared::tree::Tree;
use proc_macro2::{TokenStream, TokenTree};
use regex_lite::Regex;

use super::listing::{Change, code_of};

/// The text that comes before the four bytes of the number.
const MARK: &str = "the number of the chosen mutant:";

/// The sources with the copies.
pub(super) struct Schema {
    pub(super) tree: Tree,
    /// The file and the lines of each mutant's copy.
    copies: BTreeMap<u32, (String, Range<usize>)>,
}

impl Schema {
    /// Adds `changes` to the crate whose root is the file `library`. Their numbers must not be 0, which chooses none.
    /// Leaves out those that are not in a function.
    pub(super) fn new(base: &Tree, library: &str, changes: &BTreeMap<u32, &Change>) -> io::Result<Schema> {
        let mut by_file: BTreeMap<&str, Vec<(Range<usize>, u32)>> = BTreeMap::new();
        for (&number, change) in changes {
            if let Some(body) = body_around(change, code_of(base, &change.file)?) {
                by_file.entry(&change.file).or_default().push((body, number));
            }
        }
        let mut schema = Schema { tree: base.clone(), copies: BTreeMap::new() };
        for (file, mut bodies) in by_file {
            bodies.sort_by_key(|(body, _)| body.start);
            let code = code_of(base, file)?;
            let (mut text, mut copied) = (String::new(), 0);
            for (body, number) in bodies {
                let after_brace = body.start + 1;
                text += &code[copied..after_brace];
                copied = after_brace;
                let first = text.lines().count() + 1;
                let changed = changes[&number].applied(code, body);
                text += &format!("\nif ::schema_root::chosen_mutant() == {number} {{ return {changed}; }}");
                schema.copies.insert(number, (file.to_owned(), first..text.lines().count() + 1));
            }
            schema.tree.files.insert(file.to_owned(), (text + &code[copied..]).into_bytes().into());
        }
        let root = format!("{}{}", code_of(&schema.tree, library)?, chooser());
        schema.tree.files.insert(library.to_owned(), root.into_bytes().into());
        Ok(schema)
    }

    pub(super) fn has(&self, number: u32) -> bool {
        self.copies.contains_key(&number)
    }

    /// The mutants in whose copies the compiler's `messages` report errors.
    pub(super) fn rejected(&self, messages: &str) -> BTreeSet<u32> {
        let errors = errors(messages);
        let has_error = |file: &str, lines: &Range<usize>| {
            errors.iter().any(|(of, line)| of == file && lines.contains(line))
        };
        self.copies
            .iter()
            .filter(|(_, (file, lines))| has_error(file, lines))
            .map(|(number, _)| *number)
            .collect()
    }
}

/// The file and the line of each error in the compiler's `messages`.
pub(super) fn errors(messages: &str) -> Vec<(String, usize)> {
    let error = Regex::new(r"(?m)^error.*\n *--> (\S+):(\d+):\d+$").expect("a valid pattern");
    error
        .captures_iter(messages)
        .filter_map(|found| Some((found[1].to_owned(), found[2].parse().ok()?)))
        .collect()
}

/// The bytes of the body that contains the change, with its braces. `None` if there is none, or if the function
/// returns `impl Trait`, because each copy would return another type.
fn body_around(change: &Change, code: &str) -> Option<Range<usize>> {
    let function = change.function.clone()?;
    let tokens: TokenStream = code[function.clone()].parse().ok()?;
    let TokenTree::Group(body) = tokens.into_iter().last()? else { return None };
    let start = function.start + body.span().byte_range().start;
    let is_opaque = code[function.start..start].split_once("->").is_some_and(|(_, to)| to.contains("impl "));
    (start < change.span.start && !is_opaque).then_some(start..function.end)
}

/// The function that reads the number, and a name by which every module finds it. `black_box` keeps the compiler
/// from assuming the number's value.
fn chooser() -> String {
    let length = MARK.len() + 4;
    format!(
        "
extern crate self as schema_root;
fn chosen_mutant() -> u32 {{
    static MARKED: [u8; {length}] = *b\"{MARK}\\0\\0\\0\\0\";
    let [.., a, b, c, d] = *std::hint::black_box(&MARKED);
    u32::from_le_bytes([a, b, c, d])
}}
"
    )
}

/// A suite that was built from a schema.
pub(super) struct Program {
    package: Package,
    bytes: Vec<u8>,
    /// The position of the number in `bytes`.
    number_at: usize,
}

impl Program {
    pub(super) fn new(package: Package, bytes: Vec<u8>) -> io::Result<Program> {
        let marks = bytes.windows(MARK.len()).enumerate().filter(|(_, window)| *window == MARK.as_bytes());
        match Vec::from_iter(marks.map(|(at, _)| at))[..] {
            [mark] => Ok(Program { package, bytes, number_at: mark + MARK.len() }),
            _ => Err(io::Error::other(format!("the suite of {} has no single mark", package.name()))),
        }
    }

    /// Writes a suite in which the mutant `number` is active into `directory`. Its tests run in the tree at `root`.
    pub(super) fn choose(&mut self, number: u32, directory: &Path, root: &Path) -> io::Result<Suite> {
        let path = directory.join(format!("{number}-{}", self.package.name()));
        fs::write(&path, self.with(number))?;
        fs::set_permissions(&path, PermissionsExt::from_mode(0o755))?;
        Suite::open(path, self.package, root)
    }

    fn with(&mut self, number: u32) -> &[u8] {
        self.bytes[self.number_at..][..4].copy_from_slice(&number.to_le_bytes());
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use labgrade_shared::tree::tree;

    const CODE: &str = "\
const ONE: u32 = 2 - 1;

/// A comment with a {.
fn next(number: u32) -> u32 {
    number + ONE
}

fn main() {
    print!(\"{}\", next(5));
}
";

    fn change(from: &str, to: &str) -> Change {
        let start = CODE.find(from).unwrap();
        let function = CODE.find("///").unwrap()..CODE.find("\n\nfn main").unwrap();
        Change {
            name: String::new(),
            file: "main.rs".to_owned(),
            span: start..start + from.len(),
            replacement: to.to_owned(),
            function: function.contains(&start).then_some(function),
        }
    }

    #[test]
    fn the_number_chooses_a_mutant_and_errors_name_theirs() {
        let directory = tempfile::tempdir().unwrap();
        let compile = |changes: &BTreeMap<u32, &Change>| {
            let schema = Schema::new(&tree(&[("main.rs", CODE)]), "main.rs", changes).unwrap();
            fs::write(directory.path().join("main.rs"), &schema.tree.files["main.rs"]).unwrap();
            let mut rustc = Command::new("rustc");
            let output = rustc.args(["--edition=2024", "-O", "main.rs"]).current_dir(&directory).output();
            (schema.rejected(&String::from_utf8_lossy(&output.unwrap().stderr)), schema)
        };
        let all = [change("+", "-"), change("+", "&&"), change("+", "*"), change("-", "+")];
        let mut changes: BTreeMap<u32, &Change> = (1..).zip(&all).collect();
        assert_eq!(compile(&changes).0, [2].into());
        changes.remove(&2);
        let (rejected, schema) = compile(&changes);
        assert!(rejected.is_empty() && schema.has(3) && !schema.has(4));

        let path = directory.path().join("main");
        let mut program = Program::new(Package::named("raft").unwrap(), fs::read(&path).unwrap()).unwrap();
        let printed = [0, 1, 3].map(|number| {
            // Another test's child could inherit a file that this process writes, and make it busy.
            let mut copy = Command::new("sh");
            let copy = copy.args(["-c", "cat > main && ./main"]).current_dir(&directory);
            let data = directory.path().join("data");
            fs::write(&data, program.with(number)).unwrap();
            String::from_utf8(copy.stdin(fs::File::open(data).unwrap()).output().unwrap().stdout).unwrap()
        });
        assert_eq!(printed, ["6", "4", "5"]);
    }
}
