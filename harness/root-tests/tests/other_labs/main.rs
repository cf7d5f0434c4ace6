//! Runs the tests of the labs other than Raft for `cargo test` at the root.
//!
//! Cargo builds every test binary before it runs one, whatever the filter is. So `cargo test 2B` would build
//! the suites of all labs, which would take most of the time to the first result. Instead, Cargo at the root
//! builds only Raft's suite and this small program. The program looks for the filter in the sources of the
//! other labs, and starts `cargo test` for the crates that have such a test.
//!
//! For the same reason, the unit tests of our Raft need a feature. This program treats them like another crate.
//!
//! It leaves out an optional lab until the student has begun it, unless a filter has the lab's name.
//!
//! It builds no suite only for its test `own_scenarios`, unless the student has saved a scenario in that crate.
//!
//! It translates names such as `3` or `TestWc` first, and then runs Raft's tests too if Cargo has missed
//! them.
//!
//! It runs last, so it also reports an error if a filter has matched no test at all, and warns of test files that are
//! not built.
#![forbid(unsafe_code)]

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use test_index::{Request, Sources, UnbuiltFile};

/// The crate whose suite `cargo test` at the root has run before this program.
const DONE: &str = "raft";
/// The exit code of a test program if a test has failed. Cargo adds a long explanation to any other code.
const FAILED: u8 = 101;
/// The exit code of a suite if the machine has kept a test from its verdict.
const NOT_JUDGED: i32 = 3;

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    // Each crate lists its own tests.
    if Request::new(&arguments).is_question {
        return ExitCode::SUCCESS;
    }
    match run(&arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            if let Some(why) = why {
                eprintln!("\nerror: {why}");
            }
            ExitCode::from(FAILED)
        }
    }
}

/// Runs the requested tests of the other labs. Returns an error if a test fails or if no lab has such a test. The error
/// has no message if Cargo has already printed one.
fn run(typed: &[String]) -> Result<(), Option<String>> {
    // Read the variable at run time, because the tree may have been moved since this program was built.
    let package = env::var_os("CARGO_MANIFEST_DIR").ok_or("start this program by `cargo test`".to_owned())?;
    let root = Path::new(&package).join("../..");
    let cargo = Cargo { root: &root, build: build_options() };
    let members =
        test_index::members(&root).map_err(|error| format!("the workspace cannot be read: {error}"))?;
    let labs = members.iter().filter(|member| test_index::is_lab(&root, member));
    let crates: Vec<_> = labs.map(|directory| Package::read(&root, directory)).collect();
    let unbuilt = Vec::from_iter(crates.iter().flat_map(Package::unbuilt));
    unbuilt.iter().for_each(|(message, _)| eprintln!("warning: {message}"));
    let why_unbuilt =
        |filter: &str| unbuilt.iter().find(|(_, file)| file.has_test(filter)).map(|(why, _)| why);
    let (mut asked, mut left): (Vec<_>, Vec<_>) = crates.iter().partition(|package| package.name == DONE);
    let unit_tests = Vec::from_iter(crates.iter().filter_map(|package| package.separate_unit_tests(&root)));
    left.extend(&unit_tests);
    let arguments = &test_index::translate(&root, typed)?;
    let request = &Request::new(arguments);
    if arguments != typed && !cargo.has_restarted(&asked, &Request::new(typed))? {
        left.append(&mut asked);
    }
    left.retain(|package| package.is_wanted(&crates, &request.filters));

    if request.filters.is_empty() {
        cargo.test(&left, arguments)?;
        asked.extend(left);
        let any = request.options.is_empty() || !cargo.list(&asked, request)?.is_empty();
        return any.then_some(()).ok_or(Some("these options leave no test".to_owned()));
    }

    let names: Vec<&str> = crates.iter().flat_map(|package| package.sources.tests()).collect();
    let mut missing = request.filters.clone();
    // First look for functions marked `#[test]`. Then look for the name anywhere, since a macro may define the test.
    for may_have in [Sources::has_test, Sources::mentions] {
        let has_any = |package: &&Package| missing.iter().any(|filter| may_have(&package.sources, filter));
        let (new, rest): (Vec<_>, Vec<_>) = left.into_iter().partition(has_any);
        left = rest;
        cargo.test(&new, arguments)?;
        asked.extend(new);
        // If the course's own suite has the test, we can be sure without asking Cargo.
        let is_sure = |filter: &&str| {
            why_unbuilt(filter).is_none()
                && asked.iter().any(|package| package.sources.suite_has_test(filter))
        };
        if request.options.is_empty() && missing.iter().all(is_sure) {
            return Ok(());
        }
        let run = cargo.list(&asked, request)?;
        missing.retain(|filter| !run.iter().any(|test| test.contains(filter)));
        if missing.is_empty() {
            return Ok(());
        }
    }
    let meant = test_index::nearest(missing[0], &names).map(|name| format!("; did you mean `{name}`?"));
    let hint = why_unbuilt(missing[0]).map(|why| format!(": {why}")).or(meant).unwrap_or_else(|| {
        ": give a lab, as `cargo lab status` lists them, or a part of a test's name".to_owned()
    });
    Err(Some(format!("no test matches `{}`{hint}", missing[0])))
}

/// The crate of one or more labs.
struct Package {
    name: String,
    /// Relative to the root.
    directory: String,
    sources: Sources,
    /// Cargo's options that select the tests. Empty for the crate's usual ones.
    options: &'static [&'static str],
    /// For an optional lab, the crate that it extends, and the function that a student adds there first.
    extends: Option<(String, String)>,
}

impl Package {
    /// A lab's crate has the name of its directory.
    fn read(root: &Path, directory: &str) -> Package {
        let name = directory.rsplit('/').next().unwrap_or(directory).to_owned();
        let path = root.join(directory);
        let mut sources = Sources::read(&path);
        if name != DONE && !path.join("scenarios").is_dir() {
            sources.leave_out("tests/play.rs");
        }
        let extends = test_index::declared(&path, "extends").zip(test_index::declared(&path, "begun_by"));
        Package { name, directory: directory.to_owned(), sources, options: &[], extends }
    }

    /// The unit tests of the crate, if they need the feature.
    fn separate_unit_tests(&self, root: &Path) -> Option<Package> {
        let sources = Sources::of_student(&root.join(&self.directory));
        sources.mentions("cfg(feature = \"unit-tests\")").then(|| Package {
            name: self.name.clone(),
            directory: self.directory.clone(),
            sources,
            options: &["--lib", "--features=unit-tests"],
            extends: None,
        })
    }

    /// A message for each file whose tests are not built, with that file.
    fn unbuilt(&self) -> Vec<(String, UnbuiltFile<'_>)> {
        let files = self.sources.unbuilt().into_iter();
        files.map(|file| (file.message(&self.directory), file)).collect()
    }

    /// Whether the package is not optional, is begun in one of the `crates`, or is named by a filter. The suite has the
    /// last word: if the function that we found is not the lab's, it skips its tests.
    fn is_wanted(&self, crates: &[Package], filters: &[&str]) -> bool {
        let Some((extended, function)) = &self.extends else { return true };
        let is_named = |lab: &str| filters.iter().any(|filter| filter.to_ascii_uppercase().contains(lab));
        self.sources.tests().filter_map(test_index::lab_of).any(is_named)
            || crates.iter().any(|package| package.name == *extended && package.sources.defines(function))
    }
}

/// The Cargo that started this program.
struct Cargo<'a> {
    root: &'a Path,
    /// The options that make Cargo reuse the present build.
    build: Vec<OsString>,
}

impl Cargo<'_> {
    /// Runs the tests of `packages`. Does nothing if the list is empty.
    fn test(&self, packages: &[&Package], arguments: &[String]) -> Result<(), Option<String>> {
        for mut command in self.commands(packages) {
            // Cargo or the tests have already printed the reason of any other code.
            match command.args(arguments).status().map_err(no_cargo)?.code() {
                Some(0) => {}
                Some(NOT_JUDGED) => std::process::exit(NOT_JUDGED),
                _ => return Err(None),
            }
        }
        Ok(())
    }

    /// Whether the suite of one of `packages` has run the translated request already. The harness does that
    /// as soon as the `typed` one starts any of its tests.
    fn has_restarted(&self, packages: &[&Package], typed: &Request<'_>) -> Result<bool, Option<String>> {
        let started = self.list(packages, typed)?;
        let mut tests = packages.iter().flat_map(|package| package.sources.of_suite());
        Ok(!typed.options.contains(&"--exact")
            && tests.any(|test| test_index::lab_of(&test).is_some() && started.contains(&test)))
    }

    /// The names of the tests that the request selects. The tests of these packages have already been run.
    fn list(&self, packages: &[&Package], request: &Request<'_>) -> Result<Vec<String>, Option<String>> {
        let mut names = Vec::new();
        for mut command in self.commands(packages) {
            let listed = command.arg("--list").args(&request.options).args(&request.filters).output();
            let listed = listed.map_err(no_cargo)?;
            if !listed.status.success() {
                return Err(Some(String::from_utf8_lossy(&listed.stderr).into_owned()));
            }
            let text = String::from_utf8_lossy(&listed.stdout);
            names.extend(text.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned));
        }
        Ok(names)
    }

    /// A `cargo test` for each group of neighbours with the same options, because those apply to all packages.
    fn commands(&self, packages: &[&Package]) -> Vec<Command> {
        let command = |group: &[&Package]| {
            let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
            cargo.arg("test").args(group.iter().flat_map(|package| ["--package", &package.name]));
            cargo.args(group[0].options).args(&self.build).arg("--");
            cargo.current_dir(self.root).env(test_index::FROM_ROOT, "1");
            cargo
        };
        packages.chunk_by(|one, next| one.options == next.options).map(command).collect()
    }
}

fn no_cargo(error: std::io::Error) -> Option<String> {
    Some(format!("cargo cannot be run: {error}"))
}

/// The options of `cargo test` that decide where this program was built, so that a second `cargo test` uses
/// the same build.
fn build_options() -> Vec<OsString> {
    // Older versions of Cargo set this variable only for the compiler. In that case it may name an outdated build
    // directory, since the tree may have been moved.
    let told = env::var_os("CARGO_BIN_EXE_profile").map(PathBuf::from);
    options_for(told.as_deref().unwrap_or(Path::new(env!("CARGO_BIN_EXE_profile"))), told.is_some())
}

/// `program` is `<target directory>/[<target>/]<profile>/<name>`. Cargo guarantees this layout.
fn options_for(program: &Path, is_current: bool) -> Vec<OsString> {
    let mut options = Vec::new();
    let mut above = program.ancestors().skip(1);
    // `debug` is the directory of the profile `dev`, which is the default.
    let profile = above.next().and_then(Path::file_name).filter(|name| *name != "debug");
    options.extend(profile.into_iter().flat_map(|name| ["--profile".into(), name.to_owned()]));
    let mut directory = above.next();
    let target = directory.and_then(Path::file_name).filter(|name| is_target(&name.to_string_lossy()));
    if let Some(target) = target {
        options.extend(["--target".into(), target.to_owned()]);
        directory = above.next();
    }
    if let Some(directory) = directory.filter(|_| is_current) {
        options.extend(["--target-dir".into(), directory.into()]);
    }
    options
}

/// Whether a directory is named after the target that this program was built for, such as `x86_64-unknown-linux-gnu`.
fn is_target(name: &str) -> bool {
    name.starts_with(env::consts::ARCH) && name.split('-').count() > 2
}
