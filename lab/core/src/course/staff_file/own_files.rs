//! Adds the staff's own tests and guides to the files of their clone, replacing files of the same name.

use crate::course::labs::{Lab, Package};
use crate::starter::allow_list::{AGENTS, HANDOUT, is_in};
use crate::starter::student_files::{embedded_files, is_student_file};
use crate::starter::{Files, listed};

/// Adds the files of `folder`, which has the layout of a student's tree.
pub(super) fn lay_over(files: &mut Files, folder: &str, own: Files) -> Result<(), String> {
    let folder = folder.trim_start_matches("./").trim_end_matches('/');
    if is_handed_out(&format!("{folder}/file")) {
        return Err(format!("`files`: students get all of {folder}, so choose a new folder at the top"));
    }
    if own.is_empty() {
        return Err(format!("`files`: {folder} has no files"));
    }
    for (name, contents) in &own {
        let place = place(name).ok_or_else(|| {
            format!(
                "`files`: {folder}/{name} has no place in a student's project. The folder may have \
                 README.md, AGENTS.md, docs, and the tests, steps and src of a lab, as in raft/tests/ours.rs"
            )
        })?;
        let replaced = files.insert(place, contents.clone()).unwrap_or_default();
        check_new_tests(name, contents, &replaced)
            .map_err(|why| format!("`files`: {folder}/{name}: {why}"))?;
    }
    Package::all().try_for_each(|package| declare_modules(files, package, &own))
}

/// Returns an error if a file adds a test that belongs to no lab of its crate.
fn check_new_tests(name: &str, contents: &[u8], replaced: &[u8]) -> Result<(), String> {
    let is_of = |lab: &Lab| is_in(name, &format!("{}/tests", lab.package().directory()));
    let labs = Vec::from_iter(Lab::all().filter(is_of));
    let scenario = name.split_once("/tests/scenarios/").and_then(|(_, file)| file.strip_suffix(".txt"));
    if labs.is_empty() || !(name.ends_with(".rs") || scenario.is_some()) {
        return Ok(());
    }
    let [new, old] = [contents, replaced].map(String::from_utf8_lossy);
    let added = test_index::tests_in(&new).filter(|test| test_index::tests_in(&old).all(|it| it != *test));
    match added.chain(scenario).find(|test| !labs.iter().any(|lab| lab.has(test))) {
        Some(test) => {
            Err(format!("{test} would not be graded: end its name in _ and one of {}", listed(labs)))
        }
        None => Ok(()),
    }
}

fn is_handed_out(name: &str) -> bool {
    !embedded_files(vec![name.to_owned()]).is_empty()
}

/// The path in the clone of a file for students. A policy or a secret in the folder has none, and so stays at
/// home.
fn place(name: &str) -> Option<String> {
    if name == "README.md" || name == AGENTS || is_student_file(name) {
        return Some(format!("{HANDOUT}{name}"));
    }
    let is_of =
        |lab: Package| ["tests", "steps"].iter().any(|it| is_in(name, &format!("{}/{it}", lab.directory())));
    (is_in(name, "docs") && is_handed_out(name) || Package::all().any(is_of)).then(|| name.to_owned())
}

/// Makes each new file beside `suite.rs` a module of the suite. Otherwise its tests would never run.
fn declare_modules(files: &mut Files, package: Package, own: &Files) -> Result<(), String> {
    let tests = format!("{}/tests/", package.directory());
    let Some(suite) = files.get_mut(&format!("{tests}suite.rs")) else { return Ok(()) };
    let modules = own.keys().filter_map(|name| name.strip_prefix(&tests)?.strip_suffix(".rs"));
    let modules = modules.map(|it| it.trim_end_matches("/mod"));
    for module in modules.filter(|it| !it.contains('/') && *it != "suite") {
        let is_name = module.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if !is_name || !module.starts_with(|c: char| c.is_ascii_alphabetic()) {
            return Err(format!(
                "`files`: {tests}{module}.rs needs the name of a Rust module, such as ours.rs"
            ));
        }
        let (text, declaration) = (String::from_utf8_lossy(suite), format!("mod {module};"));
        if !text.contains(&declaration) {
            // The empty line keeps rustfmt from sorting it among the others.
            *suite = format!("{text}\n{declaration}\n").into_bytes().into();
        }
    }
    Ok(())
}
