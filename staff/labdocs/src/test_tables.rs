//! Generates the sections of `docs/tests.md`. [`lab_core::starter::test_tables`] fills in their tables.

use std::path::PathBuf;

use lab_core::course::labs::Lab;
use lab_core::course::steps::{LabSteps, Language};
use lab_core::starter::test_tables::{mark, page, source};

use crate::workspace::root;

/// The comment after which the page is generated.
const MARK: &str = "<!-- The rest is made from the labs' `steps` by `make generate`: change it there. -->";

/// The path of the page in a language.
pub fn path(language: Language) -> PathBuf {
    root().join(page(language))
}

/// The page with its sections generated again. The marks around each section keep it out of trees that lack its lab.
pub(crate) fn renewed(text: &str, language: Language) -> Result<String, String> {
    let (intro, _) = text.split_once(MARK).ok_or(format!("the mark {MARK} is missing"))?;
    let mut page = format!("{intro}{MARK}\n");
    for lab in Lab::all() {
        let Some(steps) = LabSteps::read(&root(), lab).map_err(|error| error.to_string())? else { continue };
        let (heading, table) = (heading(lab, language), placeholder(lab, language));
        let guide = if language == Language::Chinese { "指南：" } else { "Guide: " };
        let guide = format!("{guide}[{}]({})", steps.title(language), lab.guide());
        page += &format!("\n<!-- only lab {lab} -->\n\n## {heading}\n\n{guide}\n\n{table}");
    }
    Ok(page + "\n<!-- end of lab -->\n")
}

fn heading(lab: Lab, language: Language) -> String {
    if language == Language::Chinese { format!("实验 {lab}") } else { format!("Lab {lab}") }
}

/// The line that stands for a lab's table in the repository.
fn placeholder(lab: Lab, language: Language) -> String {
    let (source, mark) = (source(lab), mark(lab));
    match language {
        Language::English => format!("Your project has a table of [these tests](../{source}) here. {mark}"),
        Language::Chinese => format!("在你的项目里，这里是[这些测试](../../{source})的表格。{mark}"),
    }
}
