//! Checks the links within the documentation.

use std::fs;
use std::path::Path;

use lab_core::course::syllabus::Syllabus;
use labdocs::markdown::Page;
use labdocs::workspace::{files, root};

use crate::names::is_path;
use crate::{check, name, pages};

/// The broken links of a page. Links out of the repository are not checked.
fn broken(page: &Page) -> Vec<String> {
    let dir = page.path.parent().unwrap_or(Path::new("."));
    let inner = page.links.iter().filter(|link| !link.contains("://") && !link.starts_with("mailto:"));
    let mut problems = Vec::new();
    for link in inner {
        let (file, anchor) =
            link.split_once('#').map_or((&**link, None), |(file, anchor)| (file, Some(anchor)));
        // The player of the lessons takes a query.
        let target = dir.join(file.split('?').next().unwrap_or_default());
        let anchors = || if file.is_empty() { page.anchors() } else { Page::read(&target).anchors() };
        if !file.is_empty() && !target.exists() {
            problems.push(format!("{}: there is no {file}", name(page)));
        } else if anchor.is_some_and(|anchor| !anchors().iter().any(|it| it == anchor)) {
            problems.push(format!("{}: {link} leads to no heading", name(page)));
        }
    }
    problems
}

#[test]
fn links_and_anchors_resolve() {
    // The starter's README has links into the students' tree.
    let here = |page: &&Page| !page.path.starts_with(root().join("staff/handout"));
    check(pages().iter().filter(here).flat_map(broken).collect());
}

#[test]
fn a_broken_link_or_anchor_is_named() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("b.md"), "# There\n").unwrap();
    let text = "[a](b.md) [b](b.md#there) [c](b.md#not-there) [d](c.md) [e](#here) \
        [f](https://example.org/x)\n# Here\n";
    let problems = broken(&Page::parse(&dir.path().join("a.md"), text));
    assert_eq!(problems.len(), 2, "{problems:?}");
    assert!(problems[0].contains("#not-there") && problems[1].contains("c.md"), "{problems:?}");
}

/// The contents page of each book must list each of its pages once, and so must the staff's list.
#[test]
fn contents_pages_list_each_page_once() {
    let mut problems = Vec::new();
    for (list, left_out) in [
        ("docs/SUMMARY.md", &["SUMMARY.md", "kill-matrix.md", "zh/", "staff/"][..]),
        ("docs/zh/SUMMARY.md", &["SUMMARY.md"]),
        ("docs/staff/README.md", &["README.md"]),
    ] {
        let list_path = root().join(list);
        let dir = list_path.parent().unwrap();
        let listed = Page::read(&list_path).links;
        for path in files(dir, "md") {
            let page = path.strip_prefix(dir).unwrap().display().to_string();
            let times = listed.iter().filter(|link| **link == page).count();
            if times != 1 && !left_out.iter().any(|it| page.starts_with(it)) {
                problems.push(format!("{list} lists {page} {times} times"));
            }
        }
    }
    check(problems);
}

/// The students' tree of each course must contain all pages and files that its pages name. The tests of `labgrade`
/// check that it contains nothing that is for staff only.
#[test]
fn the_starter_contains_its_pages() {
    let read = |name: &str| Some((name.to_owned(), fs::read(root().join(name)).ok()?.into()));
    let course = lab_core::sources::names(&root()).unwrap().iter().filter_map(|name| read(name)).collect();
    let dir = tempfile::tempdir().unwrap();
    for syllabus in Syllabus::all() {
        let tree = dir.path().join(syllabus.name());
        for (name, contents) in lab_core::starter::tree(&course, syllabus, None).unwrap() {
            fs::create_dir_all(tree.join(&name).parent().unwrap()).unwrap();
            fs::write(tree.join(name), contents).unwrap();
        }
        let pages: Vec<Page> = files(&tree, "md").iter().map(|path| Page::read(path)).collect();
        let guides = syllabus.labs().map(|lab| format!("docs/{}", lab.guide()));
        for page in guides.chain(["README.md", "docs/rules/one-vote-per-term.md"].map(String::from)) {
            assert!(pages.iter().any(|it| it.path == tree.join(&page)), "{page} is missing");
        }
        check(pages.iter().flat_map(broken).collect());
        let named = pages.iter().flat_map(|page| page.code_spans.iter().map(move |span| (page, span)));
        let missing = named.filter(|(_, span)| is_path(span) && !tree.join(span).exists());
        check(missing.map(|(page, span)| format!("{}: the tree has no `{span}`", name(page))).collect());
    }
}
