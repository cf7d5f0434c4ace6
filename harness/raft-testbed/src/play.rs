//! Runs a student's own scenarios: those in `raft/scenarios`, and the moves of `cargo lab play`.

use suite_protocol::play::{Beginning, Note, ScenarioFile};
use test_runner::observe;
use test_runner::scenario::Progress;

use crate::scene::language::{Author, Line, Scenario};
use crate::scene::{NotSo, Scene};
use crate::testbed::Testbed;

impl Testbed {
    /// Lets a scenario take over this test, if the process has such an order. This does not affect the run until then.
    pub(crate) fn await_take_over(&self) {
        observe(|| {
            let order = test_runner::order().scenario.as_ref()?;
            let (_, event) = Beginning::of(&order.file, &order.text).ok()?.take_over?;
            let cfg = self.clone();
            self.take_over(event, move || match observe(|| parse(order, Some(cfg.servers()))) {
                Ok(scenario) => play(&cfg, Scene::taking_over(&cfg, &scenario), order),
                Err(why) => cfg.fail(why),
            });
            Some(())
        });
    }
}

/// Parses the scenario of an order, and leaves a note if it is wrong.
pub(crate) fn parse(order: &ScenarioFile, servers: Option<usize>) -> Result<Scenario, String> {
    let scenario = Scenario::parse(&order.file, &order.text, Author::Student, servers);
    scenario.inspect_err(|why| Progress::begin(order).add(|| Note::Refused(why.clone())))
}

pub(crate) fn play(cfg: &Testbed, mut scene: Scene<'_>, order: &ScenarioFile) {
    let notes = Progress::begin(order);
    let begins = |line: &Line| notes.add(|| Note::Begins(line.number));
    let is_counterexample = scene.is_counterexample();
    // A counterexample is about one fault. Another one, or a part that is not written yet, might prevent the recovery.
    let stops = order.pauses || is_counterexample;
    if stops {
        scene.keep_chronicle();
    }
    let outcome = match stops {
        true => scene.perform(&begins).map(|()| scene.position()),
        false => scene.complete(&begins).map(|()| Default::default()),
    };
    match outcome {
        Ok(position) => notes.add(|| Note::Reached(position)),
        Err(NotSo(line, why)) => notes.does_not_apply(cfg, is_counterexample, line, why),
    }
    if stops {
        cfg.stop();
        cfg.check_on();
    }
}
