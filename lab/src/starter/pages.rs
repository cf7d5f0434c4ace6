//! Fits the guides and the README of a tree to its course.
//!
//! The guides of other courses' labs are left out. So are the lines between `<!-- only course 2026 -->` and
//! `<!-- end of course -->`, unless the tree is of that course.

use super::files::Files;
use crate::course::labs::Lab;
use crate::course::syllabus::Syllabus;

const BEGIN: [&str; 2] = ["<!-- only course ", " -->"];
const END: &str = "<!-- end of course -->";

/// The directory of each edition, and what stands before and after MIT's name in the title of a guide.
const EDITIONS: [(&str, [&str; 2]); 2] =
    [("docs/", [" (MIT's lab ", ")"]), ("docs/zh/", ["（MIT 的实验 ", "）"])];

pub(super) fn fit(tree: &mut Files, syllabus: Syllabus) {
    let own = pages_of(syllabus);
    let left_out: Vec<String> = Syllabus::all().flat_map(pages_of).filter(|it| !own.contains(it)).collect();
    for (directory, _) in EDITIONS {
        left_out.iter().for_each(|page| drop(tree.remove(&format!("{directory}{page}"))));
    }
    // The pages of the rules are compiled into the tests, which must be the same in every tree and in the grader.
    let is_page = |name: &str| name.ends_with(".md") && !name.starts_with("docs/rules/");
    for (name, contents) in tree.iter_mut().filter(|(name, _)| is_page(name)) {
        let Ok(text) = std::str::from_utf8(contents) else { continue };
        let text = without_links(&without_other_courses(text, syllabus), &left_out);
        *contents = with_mits_name(name, text, syllabus).into_bytes().into();
    }
}

/// The names of the pages about a course and its labs.
fn pages_of(syllabus: Syllabus) -> Vec<String> {
    let of_lab = |lab: Lab| lab.package().pages().map(str::to_owned).chain([lab.guide()]);
    syllabus.labs().flat_map(of_lab).chain([format!("course-{syllabus}.md")]).collect()
}

/// Removes the marks, and the lines that they reserve for another course.
fn without_other_courses(text: &str, syllabus: Syllabus) -> String {
    let (mut kept, mut is_other, mut follows_mark) = (String::new(), false, false);
    for line in text.split_inclusive('\n') {
        let bare = line.trim_end();
        let course = bare.strip_prefix(BEGIN[0]).and_then(|rest| rest.strip_suffix(BEGIN[1]));
        if course.is_some() || bare == END {
            (is_other, follows_mark) = (course.is_some_and(|it| it != syllabus.name()), true);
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

    fn fitted(course: &str, files: &[(&str, &str)]) -> Vec<String> {
        let mut tree =
            files.iter().map(|(name, text)| ((*name).to_owned(), text.as_bytes().into())).collect();
        fit(&mut tree, course.parse().unwrap());
        tree.values().map(|text| String::from_utf8_lossy(text).into_owned()).collect()
    }

    #[test]
    fn marked_lines_stay_only_in_their_course() {
        let page = "a\n\n<!-- only course 2023 -->\n\nold\n\n<!-- only course 2026 -->\n\nnew\n\n<!-- end of course -->\n\nz\n";
        assert_eq!(fitted("2023", &[("README.md", page)]), ["a\n\nold\n\nz\n"]);
        assert_eq!(fitted("2026", &[("README.md", page)]), ["a\n\nnew\n\nz\n"]);
    }

    #[test]
    fn guides_of_other_courses_are_left_out_with_the_links_to_them() {
        let list = "- [A](lab-2a.md)\n- [B](lab-3a.md)\r\n  - [C](show-it.md)\n- [D](../lab-3a.md#x), [E](e.md) a[0](1\n";
        let files = [("docs/SUMMARY.md", list), ("docs/lab-2a.md", "# A\n"), ("docs/zh/lab-3a.md", "# B\n")];
        assert_eq!(fitted("2023", &files), files.map(|(_, text)| text));
        assert_eq!(
            fitted("2026", &files),
            ["- [A](lab-2a.md)\n- D, [E](e.md) a[0](1\n", "# A (MIT's lab 3A)\n"]
        );
    }
}
