//! Fills the tables of `docs/tests.md` from the `steps` of each lab, for the students' tree and the website.
//!
//! In the repository, the page has only a link to each table's source, in a line that ends with a [`mark`].

use super::files::{Files, StarterError};
use crate::course::labs::{Lab, own_rules};
use crate::course::steps::{LabSteps, Language};
use crate::course::syllabus::Syllabus;

/// The path of the page in a language.
pub fn page(language: Language) -> &'static str {
    if language == Language::Chinese { "docs/zh/tests.md" } else { "docs/tests.md" }
}

/// The path of the file that describes a lab's tests.
pub fn source(lab: Lab) -> String {
    format!("{}/steps/{}.toml", lab.package().directory(), lab.name().to_lowercase())
}

/// The end of the line that a lab's table replaces.
pub fn mark(lab: Lab) -> String {
    format!("<!-- table of lab {lab} -->\n")
}

/// The names of our tests that port one of MIT's, in any course.
pub fn ported() -> impl Iterator<Item = &'static str> {
    let of_2023 =
        include_str!("mit-2023.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    of_2023.chain(Syllabus::all().flat_map(|it| test_index::mit_tests(it.name())).map(|test| test.twin))
}

/// Replaces each marked line by its table, if `files` has the lab's steps. Returns an error if they cannot be read.
pub fn fill(files: &mut Files) -> Result<(), StarterError> {
    for lab in Lab::all() {
        let (source, mark) = (source(lab), mark(lab));
        let Some(contents) = files.get(&source) else { continue };
        let steps: LabSteps = toml::from_str(&String::from_utf8_lossy(contents))
            .map_err(|error| StarterError::Manifest(source, error.to_string()))?;
        for language in [Language::English, Language::Chinese] {
            let Some(contents) = files.get_mut(page(language)) else { continue };
            let (text, table) = (String::from_utf8_lossy(contents), table(&steps, language));
            let lines = text.split_inclusive('\n');
            let filled: String =
                lines.map(|line| if line.ends_with(&mark) { &table } else { line }).collect();
            *contents = filled.into_bytes().into();
        }
    }
    Ok(())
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
