//! An experiment at the end of a scenario: a new clerk asks each group for each key.

use std::time::Duration;

use linearizability::models::KvInput;
use suite_protocol::narration::GroupAnswer;
use test_runner::events::{Endpoint, EventKind};
use test_runner::{Run, observe};

use super::clients::number_of;
use super::lab::{Lab, Service, Store, StoreClerk};
use super::player::Player;

/// The time for the new clerks. It allows an election, and a call to a leader without a majority.
const PATIENCE: Duration = Duration::from_secs(3);
/// The first of the new clerks. No scenario has this letter, or the next ones.
const FIRST_READER: char = 'I';

/// Leaves the [`GroupAnswer`]s in the run's chronicle.
pub(super) fn read(lab: &Lab, service: &Service, player: &mut Player<'_>, keys: &[String]) {
    let (Some(make), testbed) = (&service.clerk, &service.testbed) else { return };
    let mut groups =
        Vec::from_iter(lab.groups().iter().filter(|id| player.servers.is_started(**id)).map(|id| Some(*id)));
    if groups.is_empty() {
        groups.push(None);
    }
    let mut questions = Vec::new();
    for group in groups {
        for key in keys {
            let is_due = player.is_served(key);
            questions.push(GroupAnswer { group, key: key.clone(), result: None, is_due });
        }
    }
    // A wrong answer may end the run at once.
    let (run, asked, store) = (Run::clone(testbed), questions.clone(), lab.store);
    testbed.judge_afterwards(move || {
        let answers = answers(&run, &asked, store);
        run.attached(|attached| attached.chronicle.answers = Some(answers));
        Ok(())
    });
    testbed.hosts().number_next(number_of(FIRST_READER));
    let ask = |question: &GroupAnswer| {
        let (clerk, key) = (make(question.group), question.key.clone());
        testbed.spawn("a new clerk", move || match clerk {
            StoreClerk::Appends(mut execute) => drop(execute(&observe(|| KvInput::get(key.as_str())))),
            StoreClerk::Versions(mut clerk) => drop(clerk.get(&key)),
            StoreClerk::Submissions(_) => unreachable!("a lab without keys gets no question"),
        })
    };
    let reads = Vec::from_iter(questions.iter().map(ask));
    player.wait(PATIENCE, |_| reads.iter().all(|read| read.is_done_within(Duration::ZERO)));
}

/// The questions with the results that the run's events have.
fn answers(run: &Run, questions: &[GroupAnswer], store: Store) -> Vec<GroupAnswer> {
    let result = |clerk: usize| {
        let (name, mut asked) = (Endpoint::Clerk(clerk).to_string(), None);
        run.events(|events| {
            events.kept().find_map(|event| match &event.what {
                EventKind::Call { id, client, .. } if *client == name => asked.replace(*id).and(None),
                EventKind::Return { id, value } if Some(*id) == asked => value.clone(),
                _ => None,
            })
        })
    };
    let quoted = |value: String| if store == Store::Appends { format!("{value:?}") } else { value };
    let answer = |(clerk, question): (usize, &GroupAnswer)| GroupAnswer {
        result: result(clerk).map(quoted),
        ..question.clone()
    };
    Vec::from_iter((number_of(FIRST_READER)..).zip(questions).map(answer))
}
