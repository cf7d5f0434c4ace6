//! [`Swarm`]: the parts of a round.

use std::sync::Arc;
use std::time::Duration;

use crate::{Cluster, Node, Run, rules, servers};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use crate::swarm::clients::{Clients, Operation};
use crate::swarm::fault::Fault;
use crate::swarm::links::PassingMessage;
use crate::swarm::mix::{Feature, Mix};
use crate::swarm::nemesis::Nemesis;
use crate::swarm::replicas::{CATCH_UP, ELECTIONS, elect};

/// The mean time between two steps of a storm. Each step executes an action.
const STEP: Duration = Duration::from_millis(50);

/// The numbers of faults from which a storm draws its mean.
const FAULTS_PER_STORM: [u32; 3] = [2, 5, 10];

/// No round begins after this time, so that a slow solution stays within the time limit of a test.
const LAST_ROUND: Duration = Duration::from_secs(40);

/// Equal calls a second that one machine may make to another in vain. The guides ask for pauses of 10 ms or
/// more.
const IDLE_RATE_MAX: u32 = 100;

/// The longest time between a fault that a message has triggered and the fault that follows it.
const FOLLOW_UP: Duration = Duration::from_millis(400);

/// How long a leader is cut off before its comeback. Most timeouts of handlers are shorter.
const EXILE: Duration = Duration::from_millis(2500);

/// The longest stall of that leader's threads after a timeout.
const LATE_MAX: Duration = Duration::from_secs(3);

/// The moment at which the engine executes an action.
pub struct Moment<'a> {
    /// The source of the action's choices.
    pub random: &'a mut StdRng,
    /// The servers that the action may call. The others are crashed or frozen.
    pub awake: &'a [usize],
}

/// Returns whether it has done anything.
type Action<'a> = Box<dyn Fn(Moment<'_>) -> bool + 'a>;

/// Random faults and operations on a cluster. They add to the test's own rules and faults.
pub struct Swarm<'a, N> {
    run: &'a Run,
    cluster: &'a Cluster<N>,
    mix: Arc<Mix>,
    nemesis: Nemesis<'a, N>,
    random: StdRng,
    faults: Vec<Fault>,
    actions: Vec<(Feature, Action<'a>)>,
    clients: Clients,
    storms: u32,
}

impl<'a, N: Node> Swarm<'a, N> {
    /// An engine with these faults, for the servers that run now.
    pub fn new(run: &'a Run, cluster: &'a Cluster<N>, faults: &[Fault]) -> Swarm<'a, N> {
        let mix = Arc::new(Mix::default());
        mix.declare(faults.iter().map(|fault| fault.name()).collect());
        run.attach(mix.clone());
        Swarm {
            run,
            cluster,
            nemesis: Nemesis::new(run, cluster, &mix),
            mix,
            random: run.rng("swarm"),
            faults: faults.to_vec(),
            actions: Vec::new(),
            clients: Clients::default(),
            storms: 0,
        }
    }

    /// Exempts a server that never fails in this lab. Its messages may still be lost.
    pub fn spare(&mut self, server: usize) {
        self.nemesis.targets.retain(|&target| target != server);
    }

    /// Replaces the cluster's way to crash a server, and to start and connect it.
    pub fn crash_with(&mut self, crash: impl Fn(usize) + 'a, restart: impl Fn(usize) + 'a) {
        (self.nemesis.crash, self.nemesis.restart) = (Box::new(crash), Box::new(restart));
    }

    /// Adds an operation or a fault of the lab's own that does not block. It returns whether it has occurred.
    /// Call this before the first storm.
    pub fn action(&mut self, name: &'static str, action: impl Fn(Moment<'_>) -> bool + 'a) {
        self.actions.push((name, Box::new(action)));
    }

    /// Adds a client, which keeps its state from round to round. Returns its number.
    pub fn client<C: Send + 'static>(&mut self, state: C, operations: &[Operation<C>]) -> usize {
        self.clients.add(self.run, &self.mix, state, operations)
    }

    /// Yields up to `count` times: less often if the test is short of time.
    pub fn rounds(&self, count: u32) -> impl Iterator<Item = u32> + use<'a, N> {
        let run = self.run;
        (0..count).take_while(|_| run.elapsed() < LAST_ROUND)
    }

    /// A whole round for a service that needs a majority of each group.
    pub fn round(&mut self, storm: Duration) {
        self.storm(storm);
        self.keep_majorities();
        self.finish();
    }

    /// Draws a mix, and applies it for `length`. It ends with one more fault and one more action. The last
    /// faults stay in force, and the clients keep working.
    pub fn storm(&mut self, length: Duration) {
        if self.storms == 0 {
            self.mix.declare(self.actions.iter().map(|action| action.0).collect());
        }
        self.storms += 1;
        self.start_clients();
        self.run.phase(format!("round {}: a mix of {}", self.storms, self.mix.drawn()));
        let faults = *FAULTS_PER_STORM.choose(&mut self.random).expect("there are numbers");
        let strikes_at_messages: bool = self.random.random();
        let links = self.nemesis.links.clone();
        let triggers = strikes_at_messages.then(|| links.add_triggers(length / faults));
        let (end, mut follow_up) = (self.run.elapsed() + length, None);
        while self.run.elapsed() < end {
            let next_end = self.nemesis.end_expired().saturating_sub(self.run.elapsed());
            let pause = self.random.random_range(Duration::ZERO..=2 * STEP).min(next_end);
            let trigger = self.run.wait_until(pause, || links.take_trigger());
            let is_due =
                !strikes_at_messages && self.random.random_range(Duration::ZERO..length) < faults * STEP;
            if trigger.is_some() || is_due {
                self.strike(trigger, length);
            }
            // Some mistakes show only if the recovery from a rare event is disturbed too.
            if let Some((_, message)) = follow_up.take_if(|(due, _)| *due <= self.run.elapsed()) {
                self.strike(Some(message), length);
            }
            if let Some(message) = trigger.filter(|_| self.random.random_ratio(1, 3)) {
                follow_up =
                    Some((self.run.elapsed() + self.random.random_range(Duration::ZERO..FOLLOW_UP), message));
            }
            self.act();
        }
        links.rules.remove(triggers.as_slice());
        self.strike(None, length);
        self.act();
    }

    fn start_clients(&mut self) {
        self.mix.draw(&mut self.random);
        self.clients.start(self.run, &mut self.random);
    }

    /// Strikes a party of the `trigger`. Without one, it strikes a leader as often as it strikes any server.
    fn strike(&mut self, trigger: Option<PassingMessage>, storm: Duration) {
        let Some(&fault) = self.mix.choose(&self.faults, |fault| fault.name(), &mut self.random) else {
            return;
        };
        let (awake, prefers_leaders) = (self.nemesis.awake(), self.random.random());
        let preferred = Vec::from_iter(awake.iter().copied().filter(|&server| match trigger {
            Some(message) => message.ends_in(&[server]).contains(&true),
            None => prefers_leaders && self.cluster.state(server).is_some_and(|state| state.is_leader),
        }));
        if trigger.is_some() && self.random.random() {
            // The message has time to arrive.
            self.run.sleep(Duration::from_micros(self.random.random_range(0..5000)));
        }
        let longest = if self.random.random_ratio(1, 3) { storm / 20 } else { storm / 2 };
        if let Some(&victim) = preferred.choose(&mut self.random).or(awake.choose(&mut self.random)) {
            self.nemesis.strike(fault, victim, self.random.random_range(Duration::ZERO..=longest));
        }
    }

    /// Begins one fault at a victim that is [awake](Swarm::awake). It ends in a storm after `length`, or with
    /// [`finish`](Swarm::finish).
    pub fn inject(&mut self, fault: Fault, victim: usize, length: Duration) {
        self.nemesis.strike(fault, victim, length);
    }

    /// A round in which the leader of a group is cut off, and later elected again. Meanwhile its threads stall after
    /// their timeouts. So answers meet handlers that have just given up, and a poller may miss the whole time in
    /// which its server did not lead. `when_cut_off` gets the leader's number.
    pub fn round_with_comeback(&mut self, group: u64, when_cut_off: impl FnOnce(usize)) {
        let look = |_| {
            self.run.sleep(STEP);
            self.cluster.leader(group)
        };
        let run = self.run;
        let not_checked =
            || run.check_relaxed(&rules::NO_AGREEMENT, "no leader was made to lose and regain its lead");
        let Some(leader) = (0..100).take_while(|_| crate::is_simulated()).find_map(look) else {
            return not_checked();
        };
        self.start_clients();
        self.run.sleep(STEP);
        // Without a successor its entries stay, and are committed late.
        let has_successor: bool = self.random.random();
        self.run
            .phase(format!("server {leader}, the leader, is cut off, and its threads stall after timeouts"));
        for server in self.nemesis.group_of(leader).into_iter().filter(|&it| it == leader || !has_successor) {
            self.nemesis.isolate(server);
        }
        when_cut_off(leader);
        self.cluster.set_late_timeouts(leader, LATE_MAX);
        self.run.sleep(EXILE);
        self.cluster.set_late_timeouts(leader, Duration::ZERO);
        self.run.phase(format!("server {leader} is back, and is elected again"));
        self.nemesis.heal();
        let is_back = (0..ELECTIONS).any(|attempt| {
            // It needs the entries of any successor first. Its threads may still be stalled at the first attempt.
            run.sleep(if has_successor || attempt > 0 { CATCH_UP } else { Duration::ZERO });
            elect(run, self.cluster, group, leader)
        });
        if !is_back {
            not_checked();
        }
        self.finish();
    }

    /// Executes one action of the present mix.
    pub fn act(&mut self) {
        let Some((name, action)) = self.mix.choose(&self.actions, |action| action.0, &mut self.random) else {
            return;
        };
        if action(Moment { random: &mut self.random, awake: &self.nemesis.awake() }) {
            self.mix.count(self.run, name, Duration::ZERO);
        }
    }

    /// The servers that are neither crashed nor frozen.
    pub fn awake(&self) -> Vec<usize> {
        self.nemesis.awake()
    }

    /// Lets servers recover until they suffice, and returns them. The other victims of the storm stay down or
    /// cut off. Random loss stays too. No server is frozen any more.
    pub fn keep_core(&mut self, suffices: impl Fn(&[usize]) -> bool) -> Vec<usize> {
        let core = self.nemesis.keep_core(&suffices);
        self.run.phase(format!("round {}: the work must go on with {}", self.storms, servers(&core)));
        core
    }

    /// Like [`keep_core`](Swarm::keep_core), with a majority of each group.
    pub fn keep_majorities(&mut self) -> Vec<usize> {
        let (groups, targets) = (self.cluster.groups(), self.nemesis.targets.clone());
        self.keep_core(|core| {
            let mut groups = targets.iter().map(|&server| groups.members(groups.id_of(server)));
            groups.all(|group| 2 * core.iter().filter(|server| group.contains(server)).count() > group.len())
        })
    }

    /// Tells the clients to stop after one more operation, and waits for the one with this number.
    pub fn wait_for_client(&self, client: usize) {
        self.clients.wait_for(client);
    }

    /// Tells the clients to stop after one more operation. Returns whether all have within `limit`.
    pub fn clients_finish_within(&self, limit: Duration) -> bool {
        self.clients.stop_within(self.run, limit)
    }

    /// Waits for one more operation of each client, and only then ends all faults.
    pub fn finish(&mut self) {
        self.clients.stop();
        self.run.phase("all faults end");
        self.nemesis.heal();
    }

    /// Starts the clients while the test blocks their operations, and warns of those that ask again without a
    /// pause. Then unblock them, and call [`finish`](Swarm::finish).
    pub fn warn_of_idle_calls(&mut self) {
        self.start_clients();
        let (calls, ()) = self.nemesis.links.count_calls(|| self.run.sleep(Duration::from_secs(1)));
        // The calls at both ends of the second may count.
        if let Some(((.., class), _)) = calls.iter().find(|(_, count)| **count > IDLE_RATE_MAX + 1) {
            self.run.warn(format!(
                "one caller sends a server more than {IDLE_RATE_MAX} {class} a second while none can \
                 succeed: pause before you ask again (docs/rules/rpc-budget.md)"
            ));
        }
    }

    /// Restarts all servers, and [counts the calls](Swarm::warn_of_idle_calls) while no server can be
    /// elected.
    pub fn round_without_leaders(&mut self) {
        self.run.phase("all servers restart, and none can be elected for a second");
        self.nemesis.prevent_elections();
        self.warn_of_idle_calls();
        self.nemesis.heal();
        self.finish();
    }
}
