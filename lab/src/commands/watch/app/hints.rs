//! The hints for a step, and the step that gives them for a failure.

use std::path::Path;

use lab_core::course::steps::Language;
use lab_core::engine::workspace::short_name;
use lab_core::outcome::verdict::FailedSeed;
use lab_core::system::files::read_text;

use super::App;
use crate::tracking::step_order::At;

impl App {
    /// The hints for a step that the user asked for.
    pub(crate) fn hints(&self, at: At) -> &[String] {
        self.hints.get(&(at, self.advising(at))).map(Vec::as_slice).unwrap_or_default()
    }

    /// The failing test of a step and its failure, whichever command found it.
    fn failure(&self, at: At) -> Option<(&str, FailedSeed)> {
        let report = self.report(at).map(|report| (report.test.as_str(), report.first.failure.clone()));
        report.or_else(|| self.earlier_failure(at))
    }

    /// The step whose task and hints help with the failure of a step. Without a failure, it is that step itself.
    pub(crate) fn advising(&self, at: At) -> At {
        self.failure(at).map_or(at, |(_, failure)| self.course.advising(&failure, at))
    }

    /// All hints for a step. If the failing test had passed before, the step's own hints do not fit the
    /// failure. Then the user's changes and the broken rule come first. The hints of the step that teaches the
    /// rule also come before the step's own. Recipes come last.
    pub(super) fn all_hints(&self, at: At) -> Vec<String> {
        let broken = self.failure(at).filter(|(test, _)| self.progress.had_passed(test));
        let about_failure = broken.into_iter().flat_map(|(test, failure)| {
            let rule = failure.rule.map(|rule| broken_rule(self.root(), &rule, self.language));
            [Some(self.change_since(test)), rule].into_iter().flatten()
        });
        let mut steps = vec![self.advising(at), at];
        steps.dedup();
        let steps = steps.iter().map(|step| self.course.step(*step));
        // A course without recipes has an empty third hint.
        let hints =
            steps.clone().flat_map(|step| &step.words(self.language).hints).filter(|hint| !hint.is_empty());
        let title = self.language.pick("the recipe", "具体做法");
        let recipes = steps.filter_map(|step| {
            Some(format!("{title} ({})\n{}", step.words(self.language).title, step.recipe(self.language)?))
        });
        about_failure.chain(hints.cloned()).chain(recipes).collect()
    }

    /// A hint with the user's changes since a test passed.
    fn change_since(&self, test: &str) -> String {
        let changes =
            self.passed_with.get(short_name(test)).map(|before| self.snapshot.changes_since(before));
        match (changes.filter(|changes| !changes.is_empty()), self.language) {
            (Some(changes), Language::English) => {
                format!("{test} had passed before you changed these lines. What do they do to it?\n{changes}")
            }
            (Some(changes), Language::Chinese) => {
                format!("改动这几行之前，{test} 是通过的。它们对它有什么影响？\n{changes}")
            }
            (None, Language::English) => {
                format!(
                    "{test} had passed before. What have you changed since? `git diff` shows it since your last commit."
                )
            }
            (None, Language::Chinese) => {
                format!("{test} 以前是通过的。那以后你改了什么？`git diff` 显示上次提交以来的改动。")
            }
        }
    }
}

/// The sentence that states a rule, and the path of the rule's page.
pub(crate) fn rule_statement(root: &Path, rule: &str, language: Language) -> (String, String) {
    let page = format!("{}/rules/{rule}.md", language.manual());
    let text = read_text(&root.join(&page)).unwrap_or_default();
    (text.split("**").nth(1).unwrap_or(rule).replace('\n', language.pick(" ", "")), page)
}

/// A hint with the statement of a rule and the path of its page.
fn broken_rule(root: &Path, rule: &str, language: Language) -> String {
    let (statement, page) = rule_statement(root, rule, language);
    match language {
        Language::English => format!("The report cites this rule: {statement} Its usual causes: {page}"),
        Language::Chinese => format!("报告引用了这条规则：{statement}常见的原因：{page}"),
    }
}
