//! [`Clients`]: threads that execute the operations of the mix, one after the other.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::{Run, Task};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use crate::swarm::mix::Mix;

/// The longest pause of a client after an operation, in ms. Each client draws one for each round.
const PAUSES_MS: [u64; 3] = [20, 100, 400];

/// An operation of a client with the state `C`, and its name. It may block, and has to limit its own time.
pub type Operation<C> = (&'static str, fn(&mut C, &mut StdRng));

/// Executes one operation.
type Client = Box<dyn FnMut() + Send>;

#[derive(Default)]
pub(crate) struct Clients {
    resting: Vec<Client>,
    working: Vec<Task<Client>>,
    should_stop: Arc<AtomicBool>,
}

impl Clients {
    pub(crate) fn add<C: Send + 'static>(
        &mut self,
        run: &Run,
        mix: &Arc<Mix>,
        mut state: C,
        operations: &[Operation<C>],
    ) -> usize {
        mix.declare(operations.iter().map(|operation| operation.0).collect());
        let mut random = run.rng(&format!("operations of client {}", self.resting.len()));
        let (run, mix, operations) = (run.clone(), mix.clone(), operations.to_vec());
        self.resting.push(Box::new(move || {
            if let Some((name, execute)) = mix.choose(&operations, |operation| operation.0, &mut random) {
                mix.count(&run, name, Duration::ZERO);
                execute(&mut state, &mut random);
            }
        }));
        self.resting.len() - 1
    }

    pub(crate) fn start(&mut self, run: &Run, random: &mut StdRng) {
        self.should_stop = Arc::default();
        for (number, mut execute) in self.resting.drain(..).enumerate() {
            let longest_ms = *PAUSES_MS.choose(random).expect("there are pauses");
            let mut random = run.rng(&format!("pauses {}", random.random::<u64>()));
            let (clone, should_stop) = (run.clone(), self.should_stop.clone());
            self.working.push(run.spawn(format!("client {number}"), move || {
                while !should_stop.load(Ordering::SeqCst) {
                    execute();
                    clone.sleep(Duration::from_millis(random.random_range(0..longest_ms)));
                }
                // This operation both begins and ends under the faults that last.
                execute();
                execute
            }));
        }
    }

    /// Tells the clients to stop. Returns whether all have within `limit`.
    pub(crate) fn stop_within(&self, run: &Run, limit: Duration) -> bool {
        self.should_stop.store(true, Ordering::SeqCst);
        let end = run.elapsed() + limit;
        self.working.iter().all(|client| client.is_done_within(end.saturating_sub(run.elapsed())))
    }

    pub(crate) fn wait_for(&self, client: usize) {
        self.should_stop.store(true, Ordering::SeqCst);
        while !self.working[client].is_done_within(Duration::from_secs(60)) {}
    }

    pub(crate) fn stop(&mut self) {
        self.should_stop.store(true, Ordering::SeqCst);
        self.resting.extend(self.working.drain(..).map(Task::join));
    }
}
