//! [`GuideStep`]: the step of a lab's guide that a test belongs to.
//!
//! It comes from the lab's `steps` folder. We read only the few lines that we need, because a TOML parser
//! would lengthen every student's first build.

use std::fs;

/// A step, in the words of a report.
pub(super) struct GuideStep {
    /// The step's number and title, the guide, and the story of the test.
    pub(super) citation: String,
    /// The step's task.
    pub(super) task: String,
}

impl GuideStep {
    /// Returns `None` if the test's package, which is the current directory, has no steps for its lab.
    pub(super) fn of(test: &str) -> Option<GuideStep> {
        let lab = test.rsplit('_').next()?.to_lowercase();
        GuideStep::find(&fs::read_to_string(format!("steps/{lab}.toml")).ok()?, &lab, test)
    }

    fn find(file: &str, lab: &str, test: &str) -> Option<GuideStep> {
        let quoted = format!("\"{test}\"");
        let tables =
            |name: &str| -> Vec<&str> { file.split("\n[[").filter(|it| it.starts_with(name)).collect() };
        let steps = tables("step]]");
        // A test that no step names belongs to the last one.
        let place = steps.iter().position(|step| step.contains(&quoted)).or(steps.len().checked_sub(1))?;
        let (_, words) = steps[place].split_once("[step.en]")?;
        // Lab L0 has the guide `lab-0.md`.
        let guide = lab.strip_prefix('l').filter(|rest| rest.parse::<u32>().is_ok()).unwrap_or(lab);
        let mut citation =
            format!("step {} of docs/lab-{guide}.md: {}\n", place + 1, string(words, "title")?);
        if let Some(story) =
            tables("test]]").iter().find(|it| it.contains(&quoted)).and_then(|it| string(it, "en"))
        {
            citation += &format!("  this test: {story}\n");
        }
        Some(GuideStep { citation, task: format!("  your task: {}\n", string(words, "task")?) })
    }
}

/// The first string in the value of a key.
fn string(table: &str, key: &str) -> Option<String> {
    let (_, value) = table.split_once(&format!("\n{key} ="))?;
    let (mut letters, mut out) = (value.split_once('"')?.1.chars(), String::new());
    loop {
        match letters.next()? {
            '"' => return Some(out),
            '\\' => out.push(letters.next().map(|escaped| if escaped == 'n' { ' ' } else { escaped })?),
            letter => out.push(letter),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_belongs_to_the_step_that_names_it_or_to_the_last() {
        let file = fs::read_to_string("../raft/steps/2a.toml").unwrap();
        let last = file.matches("\n[[step]]").count();
        for file in [file.replace('\n', "\r\n"), file] {
            let cited = |lab, test| GuideStep::find(&file, lab, test).unwrap().citation;
            let first = "step 1 of docs/lab-2a.md: `state()` answers\n  this test: ";
            assert!(cited("2a", "state_answers_2A").starts_with(first));
            assert!(cited("l0", "answers_2A").starts_with(&format!("step {last} of docs/lab-0.md: ")));
        }
        assert!(GuideStep::find("title = 1", "2a", "state_answers_2A").is_none());
    }
}
