//! Finds labs and tests by reading the sources. This takes a few milliseconds, while building a suite may take minutes.
#![forbid(unsafe_code)]

mod names;
mod request;
mod spelling;
mod translate;
mod unbuilt;

use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

pub use names::{Meaning, MitTest, Resolver, mit_tests, not_released};
pub use request::Request;
pub use spelling::respelled;
pub use translate::translate;
pub use unbuilt::UnbuiltFile;

use spelling::{in_our_words, plain};

/// `cargo test` at the root sets this variable for the suites that it starts, and itself reports a filter that matches
/// no test.
pub const FROM_ROOT: &str = "LABINDEX_FROM_ROOT";

/// The module of each suite that belongs to the student. Updates keep its files, and grades ignore its tests.
pub const OWN_TESTS: &str = "own_tests";

/// The directories of the members of the workspace at `root`.
pub fn members(root: &Path) -> io::Result<Vec<String>> {
    let path = root.join("Cargo.toml");
    let manifest = fs::read_to_string(&path)?;
    // A parser for TOML would lengthen every student's first build.
    let lines = manifest.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
    let list: String = lines.skip_while(|line| !line.starts_with("members")).collect();
    let (list, _) = list
        .split_once(']')
        .ok_or_else(|| io::Error::other(format!("{} lists no members", path.display())))?;
    Ok(list.split(['"', '\'']).skip(1).step_by(2).map(str::to_owned).collect())
}

/// Whether a member of the workspace at `root` is the crate of a lab.
pub fn is_lab(root: &Path, member: &str) -> bool {
    root.join(member).join("tests/suite.rs").is_file()
}

/// The value of a key in the `lab.toml` of a lab's crate, if it is a text in quotes.
pub fn declared(package: &Path, key: &str) -> Option<String> {
    let text = fs::read_to_string(package.join("lab.toml")).ok()?;
    names::value(&text, key)?.split(['"', '\'']).nth(1).map(str::to_owned)
}

/// The file in which a tree names its course. A tree of the default course needs none.
pub const COURSE_FILE: &str = ".course";

/// The contents of [`COURSE_FILE`].
#[derive(Debug)]
pub struct CourseFile {
    pub name: String,
    /// Other names for labs, each with ours, separated by spaces. The first entry of a name counts.
    pub names: Vec<(String, String)>,
}

impl CourseFile {
    /// Reads the file of the tree at `root`, if it has one.
    pub fn read(root: &Path) -> io::Result<Option<CourseFile>> {
        let text = match fs::read_to_string(root.join(COURSE_FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            text => text?,
        };
        let lines = text.trim_start_matches('\u{feff}').lines().filter(|line| !line.starts_with('#'));
        let pairs = lines.filter_map(|line| line.split_once('='));
        let mut names: Vec<_> = pairs.map(|(key, value)| (key.trim().into(), value.trim().into())).collect();
        let course = names.iter().position(|(key, _)| key == "course");
        let (_, name) = names.remove(course.ok_or_else(|| io::Error::other("it names no course"))?);
        Ok(Some(CourseFile { name, names }))
    }

    /// If `typed` is MIT's name for a lab, in any letter case, a sentence that gives ours.
    pub fn translation(&self, typed: &str) -> Option<String> {
        let (mit, ours) =
            self.names.iter().find(|(mit, _)| mit.eq_ignore_ascii_case(typed.trim_matches('_')))?;
        Some(format!("MIT's lab {mit} is called {ours} here"))
    }
}

impl fmt::Display for CourseFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "# To change the course, run `cargo lab update --course`.\ncourse = {}", self.name)?;
        writeln!(f, "# Other names for the labs, and ours. The first line of a name counts.")?;
        self.names.iter().try_for_each(|(mit, ours)| writeln!(f, "{mit} = {ours}"))
    }
}

/// The lab at the end of a test's name: the `2B` of `basic_agree_2B`. Other functions have no capital letters.
pub fn lab_of(test: &str) -> Option<&str> {
    let has_capital = |text: &str| text.contains(|c: char| c.is_ascii_uppercase());
    let (name, lab) = test.rsplit_once('_')?;
    (has_capital(lab) && !has_capital(name) && lab == lab.to_ascii_uppercase()).then_some(lab)
}

/// The Rust files of a lab's crate.
#[derive(Debug, Default)]
pub struct Sources {
    directory: PathBuf,
    files: Vec<File>,
}

#[derive(Debug)]
struct File {
    /// Relative to the crate's directory, with `/` as the separator.
    path: String,
    /// The path of the file's module, such as `config::clerk::`. Empty for the root of a crate.
    module: String,
    text: String,
    /// Whether the file is in `tests`.
    is_of_suite: bool,
}

impl Sources {
    /// Reads the crate in a directory. The result is empty if the directory does not exist.
    pub fn read(package: &Path) -> Sources {
        let mut sources = Sources::of_student(package);
        sources.collect(&package.join("tests"), "", true);
        sources
    }

    /// Like [`Sources::read`], without the suite.
    pub fn of_student(package: &Path) -> Sources {
        let mut sources = Sources { directory: package.to_owned(), files: Vec::new() };
        sources.collect(&package.join("src"), "", false);
        sources
    }

    fn collect(&mut self, directory: &Path, above: &str, is_of_suite: bool) {
        let mut paths: Vec<_> =
            fs::read_dir(directory).into_iter().flatten().flatten().map(|it| it.path()).collect();
        paths.sort();
        for path in paths {
            let module = match &*path.file_stem().unwrap_or_default().to_string_lossy() {
                "lib" | "mod" | "suite" => above.to_owned(),
                name => format!("{above}{name}::"),
            };
            let inside =
                path.strip_prefix(&self.directory).unwrap_or(&path).to_string_lossy().replace('\\', "/");
            if path.is_dir() {
                self.collect(&path, &module, is_of_suite);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = String::from_utf8_lossy(&fs::read(&path).unwrap_or_default()).into_owned();
                self.files.push(File { path: inside, module, text, is_of_suite });
            } else if path.extension().is_some_and(|it| it == "txt") && is_of_suite && above == "scenarios::"
            {
                // A scenario is a test with the name of its file.
                let text = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
                self.files.push(File { path: inside, module: above.to_owned(), text, is_of_suite });
            }
        }
    }

    /// Forgets the file with this path in the crate, and its tests.
    pub fn leave_out(&mut self, path: &str) {
        self.files.retain(|file| file.path != path);
    }

    pub fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    /// The names of the suite's tests, with their modules.
    pub fn of_suite(&self) -> impl Iterator<Item = String> {
        let suite = self.files.iter().filter(|file| file.is_of_suite);
        suite.flat_map(|file| file.tests().map(|test| format!("{}{test}", file.module)))
    }

    /// The names of all tests, without their modules.
    pub fn tests(&self) -> impl Iterator<Item = &str> {
        self.files.iter().flat_map(File::tests)
    }

    /// Whether a filter may select a test: it matches a test, or a module with tests. A false
    /// match does no harm, because the filter is applied again when the tests run.
    pub fn has_test(&self, filter: &str) -> bool {
        let name = last(filter);
        let module = |file: &File| file.module.contains(name) && file.tests().next().is_some();
        self.files.iter().any(module) || self.tests().any(|test| test.contains(name))
    }

    /// Whether a filter certainly selects a test of the course's own suite.
    pub fn suite_has_test(&self, filter: &str) -> bool {
        let mut suite = self.files.iter().filter(|file| file.is_of_suite);
        suite.any(|file| file.tests().any(|test| test.contains(filter)))
    }

    /// Whether the student's files may have a function with this name.
    pub fn defines(&self, function: &str) -> bool {
        let head = format!("fn {function}(");
        let mut lines = self.files.iter().filter(|file| !file.is_of_suite).flat_map(|file| file.text.lines());
        lines.any(|line| !line.trim_start().starts_with("//") && line.contains(&head))
    }

    /// Whether the filter occurs outside of comments.
    pub fn mentions(&self, filter: &str) -> bool {
        let name = last(filter);
        let mut lines = self.files.iter().flat_map(|file| file.text.lines());
        lines.any(|line| !line.trim_start().starts_with("//") && line.contains(name))
    }
}

impl File {
    fn tests(&self) -> impl Iterator<Item = &str> {
        tests_in(&self.text)
    }
}

/// The functions that are marked `#[test]` or end in a lab, and such names alone on a line, as in a list
/// of scenarios.
pub fn tests_in(text: &str) -> impl Iterator<Item = &str> {
    let mut is_marked = false;
    let lines = text.lines().map(str::trim).filter(|line| !line.starts_with("//"));
    lines.filter_map(move |line| {
        is_marked |= line.contains("#[test]");
        let function = line.split_once("fn ").and_then(|(_, rest)| rest.split_once('('));
        let is_test = function.is_some() && std::mem::take(&mut is_marked);
        let name = function.map_or(line, |(name, _)| name);
        let is_name = name.chars().all(|c| c.is_alphanumeric() || c == '_');
        (is_name && (is_test || lab_of(name).is_some())).then_some(name)
    })
}

/// The last part of a filter, without the modules above it. That of `log::` is `log`.
fn last(filter: &str) -> &str {
    filter.trim_end_matches(':').rsplit("::").next().unwrap_or(filter)
}

/// If a filter differs from the name of a lab only in case, returns the filter and the lab's name as it ends the names
/// of tests, such as `2B`.
pub fn miswritten<'a>(filter: &'a str, tests: &[&'a str]) -> Option<(&'a str, &'a str)> {
    let word = filter.trim_matches('_');
    let mut labs = tests.iter().filter_map(|test| lab_of(test));
    labs.find(|lab| word != *lab && word.eq_ignore_ascii_case(lab)).map(|lab| (filter, lab))
}

/// The test that the user may have meant by a filter that matches none.
pub fn nearest<'a>(filter: &str, tests: &[&'a str]) -> Option<&'a str> {
    let word = in_our_words(last(filter));
    if let Some(test) = tests.iter().find(|test| plain(test).contains(&word)) {
        return Some(test);
    }
    // Users often leave out the lab at the end of the name.
    let whole = |test: &str| strsim::levenshtein(&plain(test), &word);
    let without_lab = |test: &str| test.rsplit_once('_').map_or(usize::MAX, |(name, _)| whole(name));
    let (far, test) = tests.iter().map(|test| (whole(test).min(without_lab(test)), *test)).min()?;
    (far * 4 <= word.len()).then_some(test)
}
