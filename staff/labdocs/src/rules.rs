//! Generates the lists of `docs/rules.md` from the pages of the rules, each of which begins with its rule in bold.

use std::fs;
use std::path::PathBuf;

use lab_core::course::steps::Language;
use labtest::rules::{is_of_safety, named};

use crate::workspace::{files, root};

/// The comment after which the page is generated.
const MARK: &str =
    "<!-- The rest is made from the pages of the rules by `make generate`: change it there. -->";

/// The path of the index in a language.
pub(crate) fn path(language: Language) -> PathBuf {
    root().join(if language == Language::Chinese { "docs/zh/rules.md" } else { "docs/rules.md" })
}

/// The index with its lists generated again.
pub(crate) fn renewed(text: &str, language: Language) -> Result<String, String> {
    let (intro, _) = text.split_once(MARK).ok_or(format!("the mark {MARK} is missing"))?;
    let titles = match language {
        Language::Chinese => ["安全性：绝不能违反", "活性：必须及时做到"],
        Language::English => ["Safety: what must always hold", "Progress: what must happen in time"],
    };
    let mut lists = titles.map(|title| format!("\n## {title}\n\n"));
    for page in files(&path(language).with_extension(""), "md") {
        let id = page.file_stem().unwrap_or_default().to_string_lossy();
        let rule = named(&id).ok_or(format!("there is no rule {id}"))?;
        let text = fs::read_to_string(&page).map_err(|error| format!("{id}: {error}"))?;
        if !text.split("\n\n").nth(1).is_some_and(|paragraph| paragraph.starts_with("**")) {
            return Err(format!("the page of {id} does not begin with its rule in bold"));
        }
        lists[usize::from(!is_of_safety(rule))] += &format!("- [{id}](rules/{id}.md)\n");
    }
    Ok(format!("{intro}{MARK}\n{}", lists.concat()))
}

/// The names of the rules whose pages link to a lesson. Each lesson must have one.
pub(crate) fn of_lesson(lesson: &str) -> Result<Vec<String>, String> {
    let link = format!("(../lessons/{lesson}.md)");
    let mut rules = Vec::new();
    for page in files(&path(Language::English).with_extension(""), "md") {
        let id = page.file_stem().unwrap_or_default().to_string_lossy();
        if fs::read_to_string(&page).map_err(|error| format!("{id}: {error}"))?.contains(&link) {
            rules.push(id.into_owned());
        }
    }
    if rules.is_empty() {
        return Err(format!("no page in docs/rules links to the lesson {lesson}"));
    }
    Ok(rules)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lesson_has_the_rules_that_link_to_it() {
        assert_eq!(of_lesson("one-vote").unwrap(), ["one-leader-per-term", "one-vote-per-term"]);
        assert!(of_lesson("vote").unwrap_err().contains("no page"));
    }
}
