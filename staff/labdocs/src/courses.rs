//! Generates the parts of pages that list a course's labs, and the course's guides in the contents.

use std::path::Path;

use lab_core::course::labs::Lab;
use lab_core::course::steps::{LabSteps, Language};
use lab_core::course::syllabus::Syllabus;

use crate::markdown::Page;
use crate::mit_tests::Twins;
use crate::steps::{self, MARKS};
use crate::workspace::{lab_tests, root};

/// The text of the page at `path` with the parts about this course generated again.
pub(crate) fn renewed(path: &Path, text: &str, syllabus: Syllabus) -> Result<String, String> {
    let docs = root().join("docs");
    let language = if path.starts_with(docs.join("zh")) { Language::Chinese } else { Language::English };
    if path.ends_with("SUMMARY.md") {
        return with_guides(text, syllabus, language);
    }
    let mark = format!("<!-- Made by `make generate`: the labs of course {syllabus}. -->");
    let guides = if path.starts_with(docs) { "" } else { "docs/" };
    with_part(text, &mark, || table_of_labs(syllabus, language, guides))
}

/// Replaces the part that begins with `mark`, if the page has one.
fn with_part(text: &str, mark: &str, part: impl Fn() -> Result<String, String>) -> Result<String, String> {
    let Some((before, rest)) = text.split_once(mark) else { return Ok(text.to_owned()) };
    let (_, after) = rest.split_once(MARKS[1]).ok_or(format!("{mark} has no end"))?;
    Ok(format!("{before}{mark}\n\n{}\n{}{after}", part()?, MARKS[1]))
}

/// `guides` is the path from the page to the guides.
fn table_of_labs(syllabus: Syllabus, language: Language, guides: &str) -> Result<String, String> {
    let header = match language {
        Language::English => "lab | what you build | tests (MIT's) | hours | at MIT | you write in",
        Language::Chinese => "实验 | 要做什么 | 测试数（其中 MIT 的） | 小时 | MIT 的编号 | 代码写在",
    };
    let (twins, all_tests) = (Twins::of(syllabus), lab_tests());
    let mut table = format!("| {header} |\n|---|---|---|---|---|---|\n");
    for lab in syllabus.labs() {
        let steps = LabSteps::read(&root(), lab).map_err(|error| error.to_string())?;
        let steps = steps.ok_or(format!("lab {lab} has no steps"))?;
        let optional = match language {
            _ if !lab.is_optional() => "",
            Language::English => " (optional)",
            Language::Chinese => "（选做）",
        };
        let link = format!("[{}]({guides}{}){optional}", steps.title(language), lab.guide());
        let (tests, ported) = (all_tests.iter().filter(|test| lab.has(test)).count(), twins.in_lab(lab));
        let mit = if ported > 0 { syllabus.mit_name(lab).unwrap_or(lab.name()) } else { "" };
        let (hours, sources) = (steps::hours(lab)?, lab.package().sources());
        table += &format!("| {lab} | {link} | {tests} ({ported}) | {hours} | {mit} | `{sources}` |\n");
    }
    Ok(table)
}

/// Lists below the course's page the guides that the default course does not have.
fn with_guides(contents: &str, syllabus: Syllabus, language: Language) -> Result<String, String> {
    let page = format!("(course-{syllabus}.md)\n");
    let Some((before, rest)) = contents.split_once(&page) else { return Ok(contents.to_owned()) };
    let line = |lab: Lab| {
        let path = steps::guide(lab, language);
        let title = path.is_file().then(|| Page::read(&path).headings.into_iter().next()).flatten();
        let (_, title) = title.ok_or(format!("{} is missing, or has no title", path.display()))?;
        Ok(format!("  - [{title}]({})\n", lab.guide()))
    };
    let own = syllabus.labs().filter(|lab| !Syllabus::DEFAULT.has(lab.package()));
    let lines = own.map(line).collect::<Result<String, String>>()?;
    let after: String = rest.split_inclusive('\n').skip_while(|line| line.starts_with("  - ")).collect();
    Ok(format!("{before}{page}{lines}{after}"))
}
