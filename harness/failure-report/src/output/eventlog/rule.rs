//! A rule in the event log, with its sentence in both languages.

use std::{env, fs};

use test_cluster::rule::Rule;

use super::json::Object;

pub(super) fn write<'a>(object: Object<'a>, rule: &Rule) -> Object<'a> {
    let object = object.text("rule", rule.id).text("says", rule.says);
    object.optional("says_zh", in_chinese(rule).as_deref()).text("paper", rule.paper)
}

/// The bold sentence with which the rule's Chinese page begins. That page is not compiled in, because it differs
/// between courses, while the tests must be the same everywhere.
fn in_chinese(rule: &Rule) -> Option<String> {
    let (here, page) = (env::current_dir().ok()?, format!("docs/zh/rules/{}.md", rule.id));
    let text = here.ancestors().find_map(|folder| fs::read_to_string(folder.join(&page)).ok())?;
    Some(text.split("**").nth(1)?.replace(['\r', '\n'], ""))
}

#[cfg(test)]
mod tests {
    use test_cluster::oracles::rules;

    use super::*;

    #[test]
    fn each_rule_has_its_chinese_sentence() {
        for rule in rules::RULES.into_iter().chain(rules::CHECKED) {
            let mut line = String::new();
            write(Object::new(&mut line), rule).close();
            assert!(line.contains(r#""says_zh":""#) && line.contains(r#"。","paper":"#), "{line}");
        }
    }
}
