//! Fits the guides and the README of a tree to its course and to the labs that it has.
//!
//! The guides of other labs are left out, with their rows in tables. So are the lines between
//! `<!-- only course 2026 -->` and `<!-- end of course -->`, unless the tree is of that course, and those
//! between `<!-- only lab 2A -->` and `<!-- end of lab -->`, unless it has that lab. The marks
//! `<!-- only with staff -->` and `<!-- only without staff -->`, which end at `<!-- end of staff -->`, ask whether
//! the tree comes from a `course.toml`. Marks do not nest.

use super::files::Files;
use super::release::Release;
use crate::course::examples;
use crate::course::labs::Lab;
use crate::course::syllabus::Syllabus;

const BEGIN: [&str; 2] = ["<!-- only ", " -->"];
const ENDS: [&str; 3] = ["<!-- end of course -->", "<!-- end of lab -->", "<!-- end of staff -->"];

/// The page that leads to a solution, which the students of a course do not get.
pub(super) const BORROWING: &str = "borrowing.md";

/// The pages whose commands are examples for any lab. Other pages show what their commands print.
const WITH_EXAMPLES: [&str; 3] = ["README.md", "docs/running.md", "docs/zh/running.md"];

/// The directory of each edition, and what stands before and after MIT's name in the title of a guide.
const EDITIONS: [(&str, [&str; 2]); 2] =
    [("docs/", [" (MIT's lab ", ")"]), ("docs/zh/", ["（MIT 的实验 ", "）"])];

pub(super) fn fit(tree: &mut Files, syllabus: Syllabus) {
    let is_there = |lab: &Lab| tree.contains_key(&format!("{}/tests/suite.rs", lab.package().directory()));
    let (labs, withheld): (Vec<Lab>, Vec<Lab>) = syllabus.labs().partition(is_there);
    let of_courses = Syllabus::all().filter(|it| *it != syllabus).map(|it| format!("course-{it}.md"));
    let needed = Vec::from_iter(labs.iter().copied().flat_map(pages_of));
    let of_labs = Lab::all().flat_map(pages_of).filter(|page| !needed.contains(page));
    let mut left_out = Vec::from_iter(of_labs.chain(of_courses));
    let mut marks =
        Vec::from_iter(labs.iter().map(|lab| format!("lab {lab}")).chain([format!("course {syllabus}")]));
    if tree.contains_key(Release::FILE) {
        marks.push("with staff".into());
        left_out.push(BORROWING.into());
    } else {
        marks.push("without staff".into());
    }
    for (directory, _) in EDITIONS {
        left_out.iter().for_each(|page| drop(tree.remove(&format!("{directory}{page}"))));
    }
    // The pages of the rules are compiled into the tests, which must be the same in every tree and in the grader.
    let is_page = |name: &str| name.ends_with(".md") && !name.starts_with("docs/rules/");
    for (name, contents) in tree.iter_mut().filter(|(name, _)| is_page(name)) {
        let Ok(text) = std::str::from_utf8(contents) else { continue };
        let mut text = without_links(&without_rows(&without_marks(text, &marks), &withheld), &left_out);
        if WITH_EXAMPLES.contains(&name.as_str()) {
            text = examples::fit(&text, syllabus, &labs);
        } else if name.ends_with("/SUMMARY.md") {
            text = in_order(&text, &labs);
        }
        *contents = with_mits_name(name, text, syllabus).into_bytes().into();
    }
}

/// The names of the pages about a lab.
pub(super) fn pages_of(lab: Lab) -> impl Iterator<Item = String> {
    lab.package().pages().map(str::to_owned).chain([lab.guide()])
}

/// Removes the rows of tables in which a cell is one of `labs`, its directory or one of its tests.
fn without_rows(text: &str, labs: &[Lab]) -> String {
    let is_about = |row: &str, lab: &Lab| {
        let mut cells = row.split('|').map(|cell| cell.trim().trim_matches('`'));
        // Other columns than the first may have MIT's names.
        row.starts_with(&format!("| {lab} |")) || cells.any(|it| it == lab.package().sources() || lab.has(it))
    };
    let is_kept = |line: &&str| !line.starts_with('|') || !labs.iter().any(|lab| is_about(line, lab));
    text.split_inclusive('\n').filter(is_kept).collect()
}

/// Puts the guides in a table of contents into the order of `labs`, each with the pages below it.
fn in_order(text: &str, labs: &[Lab]) -> String {
    let place = |line: &str| labs.iter().position(|lab| line.contains(&format!("({})", lab.guide())));
    let (mut lines, mut last) = (Vec::new(), None);
    for line in text.split_inclusive('\n') {
        // Pages before the first guide stay there, and the others follow the last guide.
        last = place(line).or(if line.starts_with(' ') { last } else { last.and(Some(labs.len())) });
        lines.push((last, if place(line).is_some() { line.trim_start() } else { line }));
    }
    lines.sort_by_key(|(place, _)| *place);
    lines.into_iter().map(|(_, line)| line).collect()
}

/// Removes the marks, and the lines below those that are not the tree's `own`.
fn without_marks(text: &str, own: &[String]) -> String {
    let (mut kept, mut is_other, mut follows_mark) = (String::new(), false, false);
    for line in text.split_inclusive('\n') {
        let bare = line.trim_end();
        let mark = bare.strip_prefix(BEGIN[0]).and_then(|rest| rest.strip_suffix(BEGIN[1]));
        if mark.is_some() || ENDS.contains(&bare) {
            (is_other, follows_mark) = (mark.is_some_and(|mark| own.iter().all(|it| it != mark)), true);
        } else if !is_other {
            // A mark has an empty line on each side, and one of them is enough.
            if !(follows_mark && bare.is_empty()) {
                kept += line;
            }
            follows_mark = false;
        }
    }
    kept
}

/// Removes the list items that are only a link to one of `pages`, and turns other links to them into plain text.
fn without_links(text: &str, pages: &[String]) -> String {
    let mut kept = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("](") {
        let (target, next) = after.split_once(')').unwrap_or((after, ""));
        let file = target.split('#').next().and_then(|path| path.rsplit('/').next());
        let is_left_out = !target.contains("://") && pages.iter().any(|page| Some(page.as_str()) == file);
        let Some((before, words)) = before.rsplit_once('[').filter(|_| is_left_out) else {
            kept.extend([before, "]("]);
            rest = after;
            continue;
        };
        kept += before;
        let line = kept.rfind('\n').map_or(0, |end| end + 1);
        match next.split_once('\n').filter(|(end, _)| end.trim().is_empty() && kept[line..].trim() == "-") {
            Some((_, below)) => {
                kept.truncate(line);
                rest = below;
            }
            None => {
                kept += words;
                rest = next;
            }
        }
    }
    kept + rest
}

/// Adds MIT's name to the title of a guide, unless its author has done so.
fn with_mits_name(name: &str, mut text: String, syllabus: Syllabus) -> String {
    for (directory, [before, after]) in EDITIONS {
        let Some(page) = name.strip_prefix(directory).filter(|page| page.starts_with("lab-")) else {
            continue;
        };
        let mit = Lab::all().find(|lab| lab.guide() == page).and_then(|lab| syllabus.mit_name(lab));
        let end = text.find(['\r', '\n']).unwrap_or(text.len());
        if let Some(mit) = mit.filter(|_| !text[..end].contains("MIT")) {
            text.insert_str(end, &format!("{before}{mit}{after}"));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pages in a tree that has only Raft and the key/value service.
    fn fitted(course: &str, files: &[(&str, &str)]) -> Vec<String> {
        let suites = [("raft/tests/suite.rs", ""), ("kvraft/tests/suite.rs", "")];
        let mut tree = files
            .iter()
            .chain(&suites)
            .map(|(name, text)| ((*name).to_owned(), text.as_bytes().into()))
            .collect();
        fit(&mut tree, course.parse().unwrap());
        tree.values()
            .filter(|text| !text.is_empty())
            .map(|text| String::from_utf8_lossy(text).into_owned())
            .collect()
    }

    #[test]
    fn marked_lines_stay_only_in_their_course() {
        let page = "a\n\n<!-- only course 2023 -->\n\nold\n\n<!-- only course 2026 -->\n\nnew\n\n\
            <!-- end of course -->\n\nz\n";
        assert_eq!(fitted("2023", &[("README.md", page)]), ["a\n\nold\n\nz\n"]);
        assert_eq!(fitted("2026", &[("README.md", page)]), ["a\n\nnew\n\nz\n"]);
    }

    #[test]
    fn only_a_course_speaks_of_staff_and_only_a_learner_may_borrow() {
        let page = "a\n\n<!-- only with staff -->\n\nhand in\n\n<!-- only without staff -->\n\nborrow\n\n\
            <!-- end of staff -->\n\nz\n";
        let files = [("README.md", page), ("docs/borrowing.md", "# B\n"), (Release::FILE, "")];
        assert_eq!(fitted("2023", &files), ["a\n\nhand in\n\nz\n"]);
        assert_eq!(fitted("2023", &files[..2]), ["a\n\nborrow\n\nz\n", "# B\n"]);
    }

    #[test]
    fn a_withheld_lab_has_no_guide_no_row_and_no_marked_lines() {
        let page = "| 3A | 4B |\n| 4B | x |\n| `shardkv/src` |\n| x | `join_4B` |\n\
                    <!-- only lab 4A -->\nlater\n<!-- only lab 2A -->\nnow\n<!-- end of lab -->\n";
        assert_eq!(fitted("2023", &[("README.md", page), ("docs/lab-4a.md", "# A")]), ["| 3A | 4B |\nnow\n"]);
    }

    #[test]
    fn guides_of_other_courses_are_left_out_with_the_links_to_them() {
        let list = "- [A](lab-2a.md)\n- [B](lab-3a.md)\r\n  - [C](show-it.md)\n- [D](../lab-3a.md#x), \
            [E](e.md) a[0](1\n";
        let files = [("docs/SUMMARY.md", list), ("docs/lab-2a.md", "# A\n"), ("docs/zh/lab-3a.md", "# B\n")];
        assert_eq!(fitted("2023", &files), files.map(|(_, text)| text));
        assert_eq!(
            fitted("2026", &files),
            ["- [A](lab-2a.md)\n- D, [E](e.md) a[0](1\n", "# A (MIT's lab 3A)\n"]
        );
    }
}
