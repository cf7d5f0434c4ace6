//! Controllers for tests: the student's controller on a machine of its own, with every call supervised.
//!
//! The tests use controllers as MIT's do. The first one calls `init_config`, and makes all changes until another has
//! acted. Every later one calls `init_controller` before its first change. So a controller may rely on what it has
//! learned in either call.

use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use kvsharded::{Config as Configuration, ConfigError, Controller};
use labrpc::Client;
use labtest::events::Suspect;
use labtest::{Limit, Task, TestName, no_preempt, observe, rules};
use parking_lot::Mutex;
use service_testbed::play::tell_wrong_answer;
use service_testbed::shards::show_owners;
use service_testbed::{Endpoint, PendingOperation, RecentCalls, Testbed, Watchdog};

use super::adapter::connections;
use super::limits::CONTROLLER_RETURN;
use super::play::neutral;
use super::published::{Published, describe};
use super::{Config, Server};

/// The beginning of each controller's name on the network.
const CONTROLLER: &str = "controller ";

/// Whether the machine with this name is a controller.
pub(super) fn is_controller(name: &str) -> bool {
    name.starts_with(CONTROLLER)
}

type Outcome = Result<(), ConfigError>;

/// The state that all controllers of a run share.
pub(super) struct Controllers {
    made: AtomicUsize,
    /// The first controller, between two of its changes.
    first: Mutex<Option<Machine>>,
    /// Whether another controller than the first has begun a change or a recovery.
    has_successor: AtomicBool,
    /// Whether the lab has `init_controller`. In lab 5A it may still be a `todo!`.
    recovers: bool,
    published: Mutex<Published>,
    watchdog: Watchdog,
    calls: Arc<RecentCalls<()>>,
}

/// A controller with its name and its connections.
struct Machine {
    name: String,
    clients: Vec<Client>,
    controller: Option<Controller>,
}

/// Whether this test belongs to a lab in which controllers die.
pub(super) fn recovers(test: TestName) -> bool {
    !test.short().ends_with("5A")
}

impl Controllers {
    pub(super) fn new(testbed: &Testbed<Server>, test: TestName) -> Arc<Controllers> {
        Arc::new(Controllers {
            made: AtomicUsize::new(0),
            first: Mutex::default(),
            has_successor: AtomicBool::new(false),
            recovers: recovers(test),
            published: Mutex::default(),
            watchdog: Watchdog::start(testbed),
            calls: RecentCalls::watch(testbed, testbed.network(), |from, _| {
                (from == Endpoint::Other).then_some(())
            }),
        })
    }

    fn published<T>(&self, f: impl FnOnce(&mut Published) -> T) -> T {
        no_preempt(|| f(&mut self.published.lock()))
    }

    /// The outcome of the last calls of controllers, as a further line. Empty if they show nothing.
    fn why_unanswered(&self) -> String {
        self.calls.why_unanswered((), "a controller").map_or_else(String::new, |why| format!("\n{why}"))
    }
}

impl Config {
    /// Makes a controller. Each of its functions must return within 30 s.
    pub(crate) fn controller(&self) -> TestController {
        self.controller_named(self.controllers.made.fetch_add(1, Ordering::SeqCst))
    }

    pub(super) fn controller_named(&self, name: impl Display) -> TestController {
        let name = format!("{CONTROLLER}{name}");
        let clients = self.other_host(&name);
        self.supervised(Machine { name, clients, controller: None }, false)
    }

    /// Makes a controller that has called `init_controller`, if the lab has that.
    #[track_caller]
    pub(crate) fn successor(&self) -> TestController {
        let mut successor = self.controller();
        if self.controllers.recovers {
            successor.init_controller();
        }
        successor
    }

    /// The controller for the next change: the first one, or else a [successor](Config::successor).
    #[track_caller]
    pub(crate) fn next_controller(&self) -> TestController {
        match no_preempt(|| self.controllers.first.lock().take()) {
            Some(first) if !self.controllers.has_successor.load(Ordering::SeqCst) => {
                self.supervised(first, true)
            }
            _ => self.successor(),
        }
    }

    /// Lets the first controller publish a configuration.
    #[track_caller]
    pub(super) fn init_with(&self, first: &Configuration) {
        let mut controller = TestController { is_first: true, ..self.controller() };
        let result = controller.init_config(first);
        controller.check_result(result, Ok(()), "this is the first configuration");
        controller.query();
        controller.rest();
    }

    /// Lets the [next controller](Config::next_controller) try a change. Fails unless the result is the `expected`
    /// one. `why` gives the reason for that.
    #[track_caller]
    pub(crate) fn check_change(&self, new: &Configuration, expected: Outcome, why: &str) {
        let mut controller = self.next_controller();
        let result = controller.change_config_to(new);
        controller.check_result(result, expected, why);
        controller.query();
        controller.rest();
    }

    fn supervised(&self, Machine { name, clients, controller }: Machine, is_first: bool) -> TestController {
        let cfg = self.clone();
        TestController { cfg, name, clients, controller, is_first, has_time_limit: true, last_proposer: "" }
    }

    /// The newest configuration that a call has shown to be published.
    pub(crate) fn latest(&self) -> Configuration {
        self.controllers.published(|published| published.latest())
    }

    /// Lets the [next controller](Config::next_controller) begin a change, and does not wait for its end.
    #[track_caller]
    pub(crate) fn begin_change(&self, new: &Configuration) -> Background {
        self.next_controller().begin_change(new)
    }
}

/// The student's controller. Its functions fail the run if their results contradict those of other
/// controllers.
pub(crate) struct TestController {
    cfg: Config,
    pub(super) name: String,
    clients: Vec<Client>,
    /// Its first call makes it, because it contains a clerk of lab KV2, whose `new` may wait for the store.
    controller: Option<Controller>,
    /// Whether this controller has published the first configuration.
    is_first: bool,
    has_time_limit: bool,
    /// The last function that was called with a configuration.
    last_proposer: &'static str,
}

impl TestController {
    #[track_caller]
    pub(crate) fn query(&mut self) -> Configuration {
        let before = self.cfg.latest().num;
        let replies = self.cfg.replies_to(&self.name);
        let config = self.supervise("query", |controller| controller.query());
        self.cfg.check_replied(&self.name, replies, &|| "`query` returned".to_owned());
        self.record("query", "query returned", &config, before);
        config
    }

    #[track_caller]
    pub(crate) fn init_config(&mut self, first: &Configuration) -> Outcome {
        self.propose("init_config", first, Controller::init_config)
    }

    #[track_caller]
    pub(crate) fn change_config_to(&mut self, new: &Configuration) -> Outcome {
        self.note_action();
        self.propose("change_config_to", new, Controller::change_config_to)
    }

    #[track_caller]
    pub(crate) fn init_controller(&mut self) {
        self.cfg.note(format!("{} calls init_controller", self.name));
        self.note_action();
        self.supervise("init_controller", Controller::init_controller);
    }

    /// Begins a change, and returns at once.
    pub(crate) fn begin_change(self, new: &Configuration) -> Background {
        let new = new.clone();
        self.in_background(move |controller| controller.change_config_to(&new))
    }

    /// Fails unless a `result` of this controller is the `expected` one. `why` gives the reason for that.
    #[track_caller]
    pub(crate) fn check_result(&self, result: Outcome, expected: Outcome, why: &str) {
        let rule = if expected.is_ok() { &rules::CHANGES_FINISH } else { &rules::ONE_CONFIGURATION };
        self.cfg.check_under(rule, result == expected, || {
            self.cfg.suspect(&Suspect::Function(self.last_proposer));
            format!("{} returned {result:?}, expected {expected:?}: {why}", self.name)
        });
    }

    /// Runs `work` on a thread of its own, without a time limit.
    pub(super) fn in_background(
        mut self,
        work: impl FnOnce(&mut TestController) -> Outcome + Send + 'static,
    ) -> Background {
        self.has_time_limit = false;
        let (cfg, name, clients) = (self.cfg.clone(), self.name.clone(), self.clients.clone());
        let earlier_calls = cfg.group_calls().len();
        let task = cfg
            .spawn(name.clone(), move |_| (work(&mut self), TestController { has_time_limit: true, ..self }));
        Background { cfg, name, clients, earlier_calls, task }
    }

    fn note_action(&self) {
        self.cfg.controllers.has_successor.fetch_or(!self.is_first, Ordering::SeqCst);
    }

    /// Keeps the first controller for its next change, and drops any other.
    fn rest(self) {
        let TestController { cfg, name, clients, controller, is_first, .. } = self;
        if is_first {
            no_preempt(|| *cfg.controllers.first.lock() = Some(Machine { name, clients, controller }));
        }
    }

    #[track_caller]
    fn propose(
        &mut self,
        function: &'static str,
        config: &Configuration,
        call: fn(&mut Controller, &Configuration) -> Outcome,
    ) -> Outcome {
        self.cfg.note(format!("{} calls {function} with {}", self.name, describe(config)));
        self.cfg.controllers.published(|published| published.propose(config));
        self.cfg.begin_activity(&self.name, &format_args!("{function} {}", config.num));
        let result = self.supervise(function, |controller| call(controller, config));
        self.cfg.end_activity(&self.name);
        self.last_proposer = function;
        self.cfg.note(format!("{} returns {result:?}", self.name));
        if result.is_ok() {
            // Newer configurations may have been published before this call returned, so its number has no lower limit.
            self.record(function, &format!("{function} returned `Ok` for"), config, 0);
        }
        result
    }

    #[track_caller]
    fn supervise<T>(&mut self, function: &'static str, call: impl FnOnce(&mut Controller) -> T) -> T {
        let make = || {
            let (store, make_end) = connections(&self.clients, |server| server);
            Controller::new(store, make_end)
        };
        let work = || call(self.controller.get_or_insert_with(make));
        if !self.has_time_limit {
            return work();
        }
        let (all, operation) = (self.cfg.controllers.clone(), format!("{}'s {function}", self.name));
        let message = move |pending: PendingOperation| {
            pending.overdue(
                &operation,
                &format!("every group that it needs is running.{}", all.why_unanswered()),
            )
        };
        self.cfg.controllers.watchdog.call(&rules::CHANGES_FINISH, message, work)
    }

    #[track_caller]
    fn record(&self, function: &'static str, event: &str, config: &Configuration, before: u64) {
        if let Err(violation) =
            self.cfg.controllers.published(|published| published.add(function, config, before))
        {
            let text = format!("{}'s {event} {}, {violation}", self.name, describe(config));
            // A query only reads the configuration that a change has published.
            self.cfg.suspect(&Suspect::Function(if function == "query" {
                "change_config_to"
            } else {
                function
            }));
            let result = (function != "query").then_some("Ok");
            tell_wrong_answer(&self.cfg, &self.name, function, result, &neutral(config.clone()));
            self.cfg.fail_under(&rules::ONE_CONFIGURATION, text);
        }
        self.cfg.controllers.published(|published| {
            observe(|| {
                let latest = published.latest();
                self.cfg.begin_activity(&"configuration", &latest.num);
                show_owners(&self.cfg, &latest.shards);
            })
        });
    }
}

/// A controller that works while the test goes on. If it is dropped, the controller need never return.
pub(crate) struct Background {
    pub(super) cfg: Config,
    pub(super) name: String,
    clients: Vec<Client>,
    /// Number of [calls on groups](Config::group_calls) before this work began.
    pub(super) earlier_calls: usize,
    task: Task<(Outcome, TestController)>,
}

impl Background {
    /// Cuts the controller off from the store and from all groups. Its calls that are under way fail.
    pub(crate) fn cut_off(&self) {
        self.cfg.note(format!("{} is cut off", self.name));
        self.clients.iter().for_each(|client| self.cfg.network().enable(client, false));
        self.cfg.note_fault();
    }

    /// Connects the controller again.
    pub(crate) fn reconnect(&self) {
        self.cfg.note(format!("{} is connected again", self.name));
        self.clients.iter().for_each(|client| self.cfg.network().enable(client, true));
        self.cfg.note_fault();
    }

    pub(crate) fn has_returned(&self) -> bool {
        self.task.is_done_within(Duration::ZERO)
    }

    /// Fails unless the controller returns within `limit`. `why` tells the student why it should have returned.
    #[track_caller]
    pub(crate) fn must_return(&self, limit: Limit, why: &str) {
        self.cfg.check_under(&rules::CHANGES_FINISH, self.cfg.finishes(&self.task, limit), || {
            self.cfg.suspect(&Suspect::Waiting(self.name.clone()));
            let calls = self.cfg.controllers.why_unanswered();
            format!("{} has not returned within {limit}, although {why}.{calls}", self.name)
        });
    }

    /// Waits for a controller that had no rival. Fails unless it has published its configuration.
    #[track_caller]
    pub(crate) fn check_succeeds(self) {
        self.must_return(CONTROLLER_RETURN, "every group that it needs is running");
        let (result, mut controller) = self.task.join();
        controller.check_result(result, Ok(()), "no other controller has competed for this number");
        controller.query();
        controller.rest();
    }

    /// Waits for a controller that had a rival. Fails unless it returns `Ok` or `Superseded`.
    #[track_caller]
    pub(crate) fn check_returns(self) {
        self.check_returns_by(CONTROLLER_RETURN);
    }

    /// Like [`check_returns`](Background::check_returns), with another limit.
    #[track_caller]
    pub(crate) fn check_returns_by(self, limit: Limit) {
        self.must_return(limit, "it reaches the store and every group that is still in use");
        let (result, mut controller) = self.task.join();
        if !matches!(result, Err(ConfigError::Superseded(_))) {
            controller.check_result(result, Ok(()), "a controller that loses a race returns `Superseded`");
        }
        controller.query();
    }
}
