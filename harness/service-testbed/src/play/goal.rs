//! The goal of the exercise `append-twice`. It is recognised in the clerks' operations, so it suits every design.
//!
//! A correct service executes each request once. The goal can be reached all the same: a second clerk repeats an
//! append whose own clerk has no answer, and to the service that is a new request.

use suite_protocol::narration::Bilingual;
use suite_protocol::play::Goal;
use test_runner::events::EventKind;
use test_runner::{Run, observe};

/// An append or a put.
struct GoalWrite<'a> {
    id: u64,
    key: &'a str,
    /// `None` for a put.
    appended: Option<&'a str>,
    has_returned: bool,
}

/// How far the operations so far have come towards the goal.
#[derive(Debug, Default, PartialEq, Eq)]
struct GoalProgress {
    has_open_append: bool,
    /// Whether a get has read the text of an append before that has returned.
    has_read_open_append: bool,
    /// The first value with one text twice, which a get has read when only one append had returned.
    doubled: Option<String>,
}

/// Returns the state of the goal, and attaches its milestones to the run. Call it between two moves.
pub(super) fn look(run: &Run, task: &str) -> Goal {
    observe(|| {
        let progress = run.events(|events| GoalProgress::of(events.kept().map(|event| &event.what)));
        run.attached(|attached| attached.narration.milestones = progress.milestones());
        let reached = progress.doubled.map(|value| {
            format!(
                "A get has read {value:?}, and only one append has returned. Your service has made no mistake: \
                 it recognises a request by its clerk and its number, and these were two requests."
            )
        });
        Goal { task: task.to_owned(), reached }
    })
}

impl GoalProgress {
    fn of<'a>(events: impl Iterator<Item = &'a EventKind>) -> GoalProgress {
        let (mut progress, mut writes, mut gets) = (GoalProgress::default(), Vec::new(), Vec::new());
        for event in events {
            match event {
                EventKind::Call { id, op: "get", key, .. } => gets.push((*id, key.as_str())),
                EventKind::Call { id, op, key, value, .. } => {
                    let appended = value.as_deref().filter(|_| *op == "append");
                    writes.push(GoalWrite { id: *id, key, appended, has_returned: false });
                }
                EventKind::Return { id, value } => {
                    writes.iter_mut().for_each(|write| write.has_returned |= write.id == *id);
                    if let Some(((_, key), value)) =
                        gets.iter().find(|(get, _)| get == id).zip(value.as_ref())
                    {
                        progress
                            .read(value, &Vec::from_iter(writes.iter().filter(|write| write.key == *key)));
                    }
                }
                _ => {}
            }
        }
        progress.has_open_append = writes.iter().any(|write| write.appended.is_some() && !write.has_returned);
        progress
    }

    /// A get has returned `value`, after these writes to its key have begun.
    fn read(&mut self, value: &str, writes: &[&GoalWrite<'_>]) {
        // With other writes, a value does not show which append has made which part of it.
        let Some(text) = writes.first().and_then(|first| first.appended) else { return };
        if writes.iter().any(|write| write.appended != Some(text)) {
            return;
        }
        let returned = writes.iter().filter(|write| write.has_returned).count();
        self.has_read_open_append |= value.len() > returned * text.len();
        // With a single append, a doubled text is the service's mistake, and the run fails.
        if writes.len() > 1 && returned == 1 && value == text.repeat(2) {
            self.doubled.get_or_insert_with(|| value.to_owned());
        }
    }

    fn milestones(&self) -> Vec<(Bilingual, bool)> {
        vec![
            (
                Bilingual::new("A clerk gets no answer to its append", "一个 clerk 的 append 得不到答复"),
                self.has_open_append || self.has_read_open_append,
            ),
            (
                Bilingual::new("A get shows that it has taken effect", "一次 get 表明它其实已经生效"),
                self.has_read_open_append,
            ),
            (
                Bilingual::new(
                    "A get reads the text twice, and only one append has returned",
                    "一次 get 读到两遍文本，而返回的 append 只有一个",
                ),
                self.doubled.is_some(),
            ),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The words are `1+hi` for the call of append 1, `1=hi` for that of a put, `1?` for that of a get, and `1:hi` for
    /// a return.
    fn progress(history: &str) -> GoalProgress {
        let event = |word: &str| {
            let (id, text) = (word[..1].parse().unwrap(), Some(word[2..].to_owned()));
            let call = |op| EventKind::Call {
                id,
                client: String::new(),
                op,
                key: "k".to_owned(),
                value: text.clone(),
            };
            match &word[1..2] {
                "+" => call("append"),
                "=" => call("put"),
                "?" => call("get"),
                _ => EventKind::Return { id, value: text },
            }
        };
        GoalProgress::of(Vec::from_iter(history.split(' ').map(event)).iter())
    }

    #[test]
    fn the_goal_needs_two_equal_appends_of_which_one_has_not_returned() {
        assert_eq!(progress("1+hi 2+hi 2: 3? 3:hihi 1:").doubled.as_deref(), Some("hihi"));
        for history in [
            "1+hi 1: 2+hi 2: 3? 3:hihi",
            "1+hi 2+hi 2: 3? 3:hi",
            "1+hi 1: 3? 3:hihi",
            "1=hi 2+hi 2: 3? 3:hihi",
            "1+hi 2+hihi 2: 3? 3:hihi",
        ] {
            assert_eq!(progress(history).doubled, None, "{history}");
        }
    }

    #[test]
    fn the_milestones_follow_the_history() {
        let done =
            |history| Vec::from_iter(progress(history).milestones().iter().map(|(_, is_done)| *is_done));
        assert_eq!(done("1+hi 1: 2? 2:hi"), [false, false, false]);
        assert_eq!(done("1+hi 2? 2:"), [true, false, false]);
        assert_eq!(done("1+hi 2? 2:hi"), [true, true, false]);
    }
}
