//! [`GuideStep`]: the step of a lab's guide that a failure leads to.
//!
//! It comes from the lab's `steps` folder.

use std::fs;

use toml_span::{Value, parse};

use crate::sort;

/// A step, in the words of a report.
#[derive(Default)]
pub(crate) struct GuideStep {
    /// The step's number and title, and the guide. It may be empty.
    pub(crate) citation: String,
    /// The step's goal, and the test's description.
    pub(crate) task: String,
}

/// The name of a rule, and its part in a failure.
#[derive(Clone, Copy)]
pub(crate) enum Selector<'a> {
    /// The mistake is known to be about this rule.
    Mistake(&'a str),
    /// The rule was broken. In a later lab than its own, the code of that later lab may have broken it.
    Symptom(&'a str),
    /// The rule was broken in a run with restarts or snapshots. Their code can break the rule of any earlier step.
    LateSymptom(&'a str),
}

impl GuideStep {
    /// The only step that teaches the rule. Without one, the citation is empty. Returns `None` if the test's package,
    /// which is the current directory, has no steps for its lab.
    pub(crate) fn of(test: &str, selector: Option<Selector<'_>>) -> Option<GuideStep> {
        let own = test.rsplit('_').next()?.to_lowercase();
        let files = fs::read_dir("steps").ok()?.filter_map(|entry| {
            let path = entry.ok()?.path();
            let lab = path.file_name()?.to_str()?.strip_suffix(".toml").filter(|it| **it <= *own)?;
            Some((lab.to_owned(), fs::read_to_string(&path).ok()?))
        });
        GuideStep::find(files.collect(), test, selector)
    }

    /// `files` has the steps of the test's lab and of those before it.
    fn find(
        mut files: Vec<(String, String)>,
        test: &str,
        selector: Option<Selector<'_>>,
    ) -> Option<GuideStep> {
        sort::by(&mut files, Ord::cmp);
        let own = test.rsplit('_').next()?.to_lowercase();
        let labs = files.iter().map(|(lab, file)| Some((lab.as_str(), parse(file).ok()?)));
        let labs: Vec<(&str, Value<'_>)> = labs.collect::<Option<_>>()?;
        let (_, own_file) = labs.iter().find(|(lab, _)| *lab == own)?;
        let mut steps = Vec::new();
        for (lab, file) in &labs {
            let numbered = (1..).zip(list(file, "step"));
            steps.extend(numbered.map(|(number, step)| (*lab, number, step)));
        }
        // A test that no step names belongs to the last one.
        let named = steps.iter().position(|(lab, _, step)| *lab == own && lists(step, "tests", test));
        let reached = &steps[..=named.or(steps.len().checked_sub(1))?];
        let described = list(own_file, "test").find(|table| text(table, "name") == Some(test));
        let description = described.and_then(|table| list(table, "en").next()?.as_str());
        let description = description.map(|text| format!("this test: {text}\n")).unwrap_or_default();
        let (rule, candidates, only_lab) = match selector {
            Some(Selector::Mistake(rule)) => (rule, reached, None),
            Some(Selector::Symptom(rule)) => (rule, reached, Some(&*own)),
            Some(Selector::LateSymptom(rule)) => (rule, &reached[reached.len() - 1..], None),
            None => return Some(GuideStep { citation: String::new(), task: description }),
        };
        // A rule that several steps teach does not say which of them has the mistake.
        let is_broad = steps.iter().filter(|(_, _, step)| lists(step, "rules", rule)).count() > 1;
        let teaching = candidates.iter().find(|(lab, _, step)| {
            lists(step, "rules", rule) && !is_broad && only_lab.is_none_or(|only| only == *lab)
        });
        let Some((lab, number, step)) = teaching else {
            return Some(GuideStep { citation: String::new(), task: description });
        };
        // Lab L0 has the guide `lab-0.md`.
        let guide = lab.strip_prefix('l').filter(|rest| rest.parse::<u32>().is_ok()).unwrap_or(lab);
        let english = get(step, "en")?;
        let citation = format!("step {number} of docs/lab-{guide}.md: {}\n", text(english, "title")?);
        let goal = goal(text(english, "task")?);
        Some(GuideStep { citation, task: format!("  your task: {goal}\n{description}") })
    }
}

fn get<'a, 'f>(table: &'a Value<'f>, key: &str) -> Option<&'a Value<'f>> {
    table.as_table()?.get(key)
}

fn text<'a>(table: &'a Value<'_>, key: &str) -> Option<&'a str> {
    get(table, key)?.as_str()
}

/// The items of a table's array. A missing array has none.
fn list<'a, 'f>(table: &'a Value<'f>, key: &str) -> impl Iterator<Item = &'a Value<'f>> + use<'a, 'f> {
    get(table, key).and_then(Value::as_array).map_or(&[][..], Vec::as_slice).iter()
}

fn lists(table: &Value<'_>, key: &str, wanted: &str) -> bool {
    list(table, key).any(|item| item.as_str() == Some(wanted))
}

/// The goal with which a task begins. A course's own task may have none, and is then given whole.
fn goal(task: &str) -> String {
    match task.strip_prefix("**Goal**: ") {
        Some(rest) => rest.lines().next().unwrap_or_default().to_owned(),
        None => task.trim().replace('\n', "\n    "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cited(line_end: &str, test: &str, selector: Option<Selector<'_>>) -> String {
        let read =
            |lab: &str| (lab.to_owned(), fs::read_to_string(format!("../../raft/steps/{lab}.toml")).unwrap());
        let labs = ["2a", "2b"].into_iter().filter(|lab| test.to_lowercase().ends_with("2b") || *lab == "2a");
        let files = labs.map(read).map(|(lab, file)| (lab, file.replace('\n', line_end))).collect();
        let GuideStep { citation, task } = GuideStep::find(files, test, selector).unwrap();
        citation + &task
    }

    fn step(test: &str, selector: Selector<'_>) -> Option<String> {
        Some(cited("\n", test, Some(selector)).strip_prefix("step ")?.split_once(':')?.0.to_owned())
    }

    /// A panic has no rule.
    #[test]
    fn without_a_rule_only_the_test_is_described() {
        assert!(cited("\r\n", "state_answers_2A", None).starts_with("this test: "));
        assert_eq!(cited("\n", "unknown_2A", None), "");
        assert!(GuideStep::find(vec![("2a".into(), "title = ".into())], "state_answers_2A", None).is_none());
    }

    #[test]
    fn a_rule_that_no_step_or_several_teach_selects_none() {
        for rule in ["no-deadlock", "election-timeout", "start-and-state", "calls-return"] {
            assert_eq!(step("backup_2B", Selector::Mistake(rule)), None, "{rule}");
        }
    }

    #[test]
    fn a_mistake_leads_back_to_its_step_but_not_ahead() {
        let early = |rule| step("start_appends_2B", Selector::Mistake(rule));
        assert_eq!(early("no-wait-with-lock").unwrap(), "2 of docs/lab-2a.md");
        assert_eq!(early("commit-rule"), None);
    }

    #[test]
    fn a_symptom_selects_only_a_step_of_the_same_lab() {
        assert_eq!(step("backup_2B", Selector::Symptom("commit-rule")).unwrap(), "4 of docs/lab-2b.md");
        assert_eq!(step("backup_2B", Selector::Symptom("one-vote-per-term")), None);
        assert_eq!(step("backup_2B", Selector::LateSymptom("commit-rule")), None);
        assert!(step("backup_2B", Selector::LateSymptom("log-matching")).is_some());
    }

    /// Regression test: the task was empty, because it is a string of several lines.
    #[test]
    fn the_task_is_the_goal_of_the_step() {
        for end in ["\r\n", "\n"] {
            let text = cited(end, "backup_2B", Some(Selector::Mistake("commit-rule")));
            let goal = "  your task: Clients will rely on a committed command. So let the leader commit \
                an entry as soon \
                        as figure 2 allows it, but never while a later leader could lack it.\n";
            assert!(text.starts_with("step 4 of docs/lab-2b.md: A majority commits\n"), "{text}");
            assert!(text.contains(goal), "{text}");
        }
    }

    #[test]
    fn a_task_without_a_goal_is_given_whole() {
        let file = "[[step]]\nrules = ['r']\n[step.en]\ntitle = 'T'\ntask = '''\n1. One.\n2. Two.\n'''\n";
        let of_windows = format!("\u{feff}{}", file.replace('\n', "\r\n"));
        for file in [file.to_owned(), of_windows] {
            let step =
                GuideStep::find(vec![("2a".into(), file)], "a_2A", Some(Selector::Mistake("r"))).unwrap();
            assert_eq!(step.task, "  your task: 1. One.\n    2. Two.\n");
        }
    }

    #[test]
    fn the_steps_of_all_labs_are_read_and_have_goals() {
        let crates = ["../..", "../../labs-2026"].into_iter().flat_map(|top| fs::read_dir(top).unwrap());
        let files =
            crates.filter_map(|entry| fs::read_dir(entry.unwrap().path().join("steps")).ok()).flatten();
        let paths = files.map(|entry| entry.unwrap().path());
        let paths = Vec::from_iter(paths.filter(|path| path.extension().is_some_and(|end| end == "toml")));
        assert!(paths.len() >= 18, "{paths:?}");
        for path in paths {
            let file = fs::read_to_string(&path).unwrap();
            let file = parse(&file).unwrap();
            let steps = list(&file, "step").map(|step| get(step, "en").unwrap());
            let goals = Vec::from_iter(steps.map(|english| goal(text(english, "task").unwrap())));
            let is_sentence = |goal: &String| goal.ends_with('.') && !goal.contains('\n');
            assert!(!goals.is_empty() && goals.iter().all(is_sentence), "{path:?}: {goals:?}");
        }
    }
}
