//! Generates the tables of `docs/tests.md` from the `steps` of each lab.

use std::path::PathBuf;

use lab::course::labs::{Lab, own_rules};
use lab::course::steps::{LabSteps, Language};

use crate::mit_tests::ported;
use crate::workspace::root;

/// The comment after which the page is generated.
const MARK: &str = "<!-- The rest is made from the labs' `steps` by `make generate`: change it there. -->";

/// The path of the page in a language.
pub fn path(language: Language) -> PathBuf {
    root().join(if language == Language::Chinese { "docs/zh/tests.md" } else { "docs/tests.md" })
}

/// The page with its tables generated again. The marks around each table keep it out of trees that lack its lab.
pub(crate) fn renewed(text: &str, language: Language) -> Result<String, String> {
    let (intro, _) = text.split_once(MARK).ok_or(format!("the mark {MARK} is missing"))?;
    let mut page = format!("{intro}{MARK}\n");
    for lab in Lab::all() {
        let Some(steps) = LabSteps::read(&root(), lab).map_err(|error| error.to_string())? else { continue };
        let (heading, table) = (heading(lab, language), table(&steps, language));
        let guide = if language == Language::Chinese { "指南：" } else { "Guide: " };
        let guide = format!("{guide}[{}]({})", steps.title(language), lab.guide());
        page += &format!("\n<!-- only lab {lab} -->\n\n## {heading}\n\n{guide}\n\n{table}");
    }
    Ok(page + "\n<!-- end of lab -->\n")
}

fn heading(lab: Lab, language: Language) -> String {
    if language == Language::Chinese { format!("实验 {lab}") } else { format!("Lab {lab}") }
}

fn table(lab: &LabSteps, language: Language) -> String {
    let (header, comma, stop) = match language {
        Language::Chinese => ("测试 | 做什么 | 如果失败", "、", "。"),
        Language::English => ("test | what happens | if it fails", ", ", ". "),
    };
    let ported = Vec::from_iter(ported());
    let rows = lab.tests.iter().map(|test| {
        let [events, causes] = test.cells(language);
        let rules = own_rules(&test.name);
        let rules = Vec::from_iter(rules.iter().map(|rule| format!("[**{rule}**](rules/{rule}.md)")));
        let checks = rules.join(comma);
        let stop = if causes.is_empty() || checks.is_empty() { "" } else { stop };
        let origin = if ported.contains(&test.name.as_str()) { " (MIT)" } else { "" };
        format!("| `{}`{origin} | {events} | {causes}{stop}{checks} |\n", test.name)
    });
    format!("| {header} |\n|---|---|---|\n{}", String::from_iter(rows))
}
