//! The students' tree: the course's files that are for students, with the starter files in place of the
//! solution.
//!
//! Both `labgrade handout` and `cargo lab new` write this tree. `cargo lab` embeds its files. If the course's
//! files contain a [`Release`], then tree, package and image have only its labs.
//!
//! No manifest or module in the tree may refer to a file that is left out, or `cargo fmt` and editors fail
//! there. `make check ONLY=handout` checks this.

pub mod allow_list;
pub mod checksums;
mod files;
mod lock;
mod manifests;
mod pages;
mod release;
pub mod student_files;
pub mod test_tables;
pub mod tokio;
mod unit_tests;

use std::collections::BTreeSet;

use allow_list::{COMMAND, DECLARATIONS, HANDOUT};
pub use files::{Files, StarterError};
pub use release::{Release, listed};

use crate::course::labs::{Lab, Package};
use crate::course::syllabus::Syllabus;

/// Packages that not every tree has, each with its directory and its name.
const OF_COMMAND: (&str, &str) = ("lab", "raft-labs");
const OF_CORE: (&str, &str) = ("lab/core", "lab-core");
const OF_GRADER: (&str, &str) = ("staff/labgrade", "labgrade");
const OF_MUTANTS: (&str, &str) = ("staff/labmutants", "labmutants");
const OF_DOCS: (&str, &str) = ("staff/labdocs", "labdocs");
const OF_MODEL: (&str, &str) = ("staff/model", "raft-model");

/// Makes the students' tree from the `course`'s files. It has the labs of `syllabus`, up to the number `last` if
/// there is one.
pub fn tree(course: &Files, syllabus: Syllabus, last: Option<u32>) -> Result<Files, StarterError> {
    cut(package(course)?, syllabus, last)
}

/// Each tree that students may have been given.
pub fn all_trees(course: &Files) -> Result<Vec<Files>, StarterError> {
    let package = package(course)?;
    let release = Release::of(course)?;
    let courses = Syllabus::all().filter(|it| release.as_ref().is_none_or(|release| release.course == *it));
    let choices = courses.flat_map(|it| last_labs(it).into_iter().map(move |last| (it, last)));
    choices.map(|(syllabus, last)| cut(package.clone(), syllabus, Some(last))).collect()
}

/// The numbers of the labs with which a tree of this course may end.
pub fn last_labs(syllabus: Syllabus) -> BTreeSet<u32> {
    syllabus.graded().filter_map(|lab| syllabus.number(lab.package())).collect()
}

/// Cuts the [`package`] down to a student's tree.
pub fn cut(mut tree: Files, syllabus: Syllabus, last: Option<u32>) -> Result<Files, StarterError> {
    let is_kept = |it: Package| syllabus.number(it).is_some_and(|number| number <= last.unwrap_or(number));
    keep_labs(&mut tree, is_kept, &[OF_COMMAND, OF_CORE])?;
    let course_file = match Release::of(&tree)? {
        Some(mut release) => {
            release.check_course(syllabus)?;
            release.labs.retain(|lab| is_kept(lab.package()));
            release.write(&mut tree);
            let own = release.own_pages.iter().filter_map(|it| Some((it.clone(), tree.get(it)?.clone())));
            let own: Files = own.collect();
            pages::fit(&mut tree, syllabus);
            tree.extend(own);
            release.names()?.file()
        }
        None => {
            pages::fit(&mut tree, syllabus);
            syllabus.file()
        }
    };
    tree.extend(
        course_file.map(|it| (test_index::COURSE_FILE.to_owned(), it.to_string().into_bytes().into())),
    );
    let courses = tree.iter().filter(|(name, _)| !student_files::is_student_file(name));
    let list = checksums::write(courses.map(|(name, contents)| (name.as_str(), &contents[..])));
    tree.insert(checksums::LIST.to_owned(), list.into_bytes().into());
    Ok(tree)
}

/// Removes the crates of the other labs, the crates that only they need, and the packages `also`.
fn keep_labs(
    tree: &mut Files,
    is_kept: impl Fn(Package) -> bool,
    also: &[(&str, &str)],
) -> Result<(), StarterError> {
    let (kept, later): (Vec<_>, Vec<_>) = Package::all().partition(|it| is_kept(*it));
    let is_needed = |directory: &&str| kept.iter().any(|package| package.needs().any(|it| it == *directory));
    let needs = later.iter().flat_map(|package| package.needs()).filter(|it| !is_needed(it));
    let directories: Vec<&str> = later.iter().map(|package| package.directory()).chain(needs).collect();
    let mut left_out = also.to_vec();
    let names: Vec<String> =
        directories.iter().map(|it| manifests::name_of(tree, it)).collect::<Result<_, _>>()?;
    left_out.extend(directories.into_iter().zip(names.iter().map(String::as_str)));
    manifests::leave_out(tree, &left_out)
}

/// Removes everything of the labs that are not released, except their declarations, and the way to a solution.
fn withhold(tree: &mut Files, release: &Release) -> Result<(), StarterError> {
    let needed: Vec<String> = release.labs.iter().copied().flat_map(pages::pages_of).collect();
    for lab in Lab::all().filter(|lab| !release.labs.contains(lab)) {
        let name = format!("{}/lab.toml", lab.package().directory());
        if let Some(declaration) = tree.remove(&name) {
            tree.insert(format!("{DECLARATIONS}/{name}"), declaration);
        }
        for page in pages::pages_of(lab).filter(|it| !needed.contains(it)) {
            tree.retain(|name, _| !name.starts_with("docs/") || name.rsplit('/').next() != Some(&page));
        }
    }
    tree.retain(|name, _| name.rsplit('/').next() != Some(pages::BORROWING));
    keep_labs(tree, |it| release.has(it), &[])
}

/// Completes the command that installs `cargo lab` in all pages.
fn fill_in(tree: &mut Files, address: &str) {
    for (_, page) in tree.iter_mut().filter(|(name, _)| name.ends_with(".md")) {
        if let Ok(text) = std::str::from_utf8(page) {
            *page = text.replace("--git ADDRESS", &format!("--git {address}")).into_bytes().into();
        }
    }
}

/// The labs with the sources of `cargo lab` but without the solution, so that the command can be installed
/// from it. Without a [`Release`], these are the labs of all courses.
pub fn package(course: &Files) -> Result<Files, StarterError> {
    with_sources(course, &[COMMAND], &[OF_GRADER, OF_MUTANTS, OF_DOCS, OF_MODEL])
}

/// The [`package`] with the sources of the grader, from which its container image is built.
pub fn for_grader(course: &Files) -> Result<Files, StarterError> {
    let sources = [COMMAND, "staff/labgrade/Cargo.toml", "staff/labgrade/src/"];
    let mut tree = with_sources(course, &sources, &[OF_MUTANTS, OF_DOCS, OF_MODEL])?;
    // The staff's settings for Cargo may name programs that the image lacks.
    tree.remove(".cargo/config.toml");
    // The image has no editor, and may lack the network with which rustup would add that editor's components.
    manifests::edit(&mut tree, allow_list::TOOLCHAIN, |settings, _| {
        let toolchain = settings.get_mut("toolchain").and_then(toml_edit::Item::as_table_like_mut);
        toolchain.map(|toolchain| toolchain.remove("components"));
    })?;
    Ok(tree)
}

/// The files for students and those whose paths begin with one of `sources`, as a workspace without the
/// packages `left_out`.
fn with_sources(course: &Files, sources: &[&str], left_out: &[(&str, &str)]) -> Result<Files, StarterError> {
    let labs = student_files::labs();
    let has_solution = allow_list::has_solution(course.keys().map(String::as_str));
    let has_own_starter = |name: &str| {
        student_files::is_shared_with_solution(name) && course.contains_key(&format!("{HANDOUT}{name}"))
    };
    let placed = course.iter().filter(|(name, _)| !has_own_starter(name)).filter_map(|(name, contents)| {
        let source = sources.iter().any(|it| name.starts_with(it)).then_some(name.as_str());
        Some((allow_list::place(name, has_solution, &labs).or(source)?.to_owned(), contents.clone()))
    });
    let mut tree = placed.collect();
    for needed in ["README.md", "Cargo.toml", "Cargo.lock"] {
        if !Files::contains_key(&tree, needed) {
            return Err(StarterError::Missing(needed));
        }
    }
    let has_crate = |package: &Package| tree.contains_key(&format!("{}/Cargo.toml", package.directory()));
    if let Some(package) = Package::all().find(|it| has_crate(it) && !tree.contains_key(it.library())) {
        return Err(StarterError::Missing(package.library()));
    }
    manifests::edit(&mut tree, ".cargo/config.toml", |settings, _| drop(settings.remove("alias")))?;
    manifests::edit(&mut tree, "Cargo.toml", |manifest, _| manifests::remove_profile(manifest, "tools"))?;
    manifests::leave_out_missing_targets(&mut tree)?;
    unit_tests::leave_out(&mut tree)?;
    manifests::leave_out(&mut tree, left_out)?;
    if let Some(release) = Release::of(&tree)? {
        withhold(&mut tree, &release)?;
        release.address.iter().for_each(|address| fill_in(&mut tree, address));
    }
    test_tables::fill(&mut tree)?;
    Ok(tree)
}
