//! [`Nemesis`]: begins and ends faults.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use crate::{Cluster, Node, Run, servers};
use labrpc::{Fate, Faults, Priority, RuleId};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, IteratorRandom, SliceRandom};

use crate::swarm::fault::Fault;
use crate::swarm::links::{LOST, Links, PassingMessage};
use crate::swarm::mix::Mix;

/// The end of a fault that lasts until the nemesis heals the cluster.
const NEVER: Duration = Duration::MAX;

pub(crate) struct Nemesis<'a, N> {
    run: Run,
    cluster: Cluster<N>,
    mix: Arc<Mix>,
    random: StdRng,
    in_force: Vec<InForce>,
    pub(crate) links: Arc<Links>,
    /// The servers that may be victims.
    pub(crate) targets: Vec<usize>,
    pub(crate) crash: Box<dyn Fn(usize) + 'a>,
    pub(crate) restart: Box<dyn Fn(usize) + 'a>,
}

struct InForce {
    effect: Effect,
    rule: Option<RuleId>,
    /// The servers that may stay faulty after the storm because of it.
    victims: Vec<usize>,
    text: String,
    until: Duration,
}

enum Effect {
    Down(usize),
    Frozen(usize),
    Stalling(usize),
    Unreliable,
    /// Losses come before the rules that only delay or copy, so that no message crosses a cut.
    Messages(Priority, Filter),
}

/// Returns the fate of the messages to which it applies.
type Filter = Arc<dyn Fn(PassingMessage, &mut StdRng) -> Option<Fate> + Send + Sync>;

/// Gives `fate` to the messages that `selects` accepts.
fn filter(fate: Fate, selects: impl Fn(PassingMessage) -> bool + Send + Sync + 'static) -> Effect {
    Effect::Messages(Priority::Normal, Arc::new(move |message, _| selects(message).then_some(fate)))
}

fn crosses(message: PassingMessage, side: &[usize]) -> bool {
    let [from, to] = message.ends_in(side);
    from != to
}

impl<'a, N: Node> Nemesis<'a, N> {
    pub(crate) fn new(run: &Run, cluster: &'a Cluster<N>, mix: &Arc<Mix>) -> Nemesis<'a, N> {
        Nemesis {
            run: run.clone(),
            cluster: cluster.clone(),
            mix: mix.clone(),
            random: run.rng("faults"),
            in_force: Vec::new(),
            links: Links::watch(run, cluster.network()),
            targets: (0..cluster.servers()).filter(|&server| cluster.node(server).is_some()).collect(),
            crash: Box::new(|server| cluster.crash(server)),
            restart: Box::new(|server| {
                cluster.start(server);
                cluster.connect(server);
            }),
        }
    }

    /// The targets that are neither crashed nor frozen.
    pub(crate) fn awake(&self) -> Vec<usize> {
        let stopped = |fault: &InForce| match fault.effect {
            Effect::Down(server) | Effect::Frozen(server) => Some(server),
            _ => None,
        };
        let is_awake = |server: &usize| self.in_force.iter().all(|fault| stopped(fault) != Some(*server));
        self.targets.iter().copied().filter(is_awake).collect()
    }

    pub(crate) fn group_of(&self, server: usize) -> Vec<usize> {
        let groups = self.cluster.groups();
        groups.members(groups.id_of(server)).collect()
    }

    /// Begins a fault at a victim that is awake.
    pub(crate) fn strike(&mut self, fault: Fault, victim: usize, length: Duration) {
        self.mix.count(&self.run, fault.name(), length);
        let (until, group) = (self.run.elapsed() + length, self.group_of(victim));
        let (effect, victims, text) = match fault {
            Fault::Crash => return self.take_down(&[victim], until),
            Fault::GroupCrash => return self.take_down(&group, until),
            Fault::Isolation => return self.split(vec![victim], until),
            Fault::Partition => {
                // One server always stays on the other side.
                let other =
                    group.iter().filter(|&&server| server != victim).choose(&mut self.random).copied();
                let mut joins = |server| Some(server) != other && self.random.random_ratio(1, 2);
                let side =
                    group.iter().copied().filter(|&server| server == victim || joins(server)).collect();
                return self.split(side, until);
            }
            Fault::Loss if self.in_force.iter().any(|it| matches!(it.effect, Effect::Unreliable)) => return,
            Fault::Loss => {
                return self.begin(Effect::Unreliable, vec![], "the network is unreliable".into(), NEVER);
            }
            Fault::Freeze => (Effect::Frozen(victim), vec![victim], format!("server {victim} is frozen")),
            Fault::Stalls => (Effect::Stalling(victim), vec![], format!("threads of server {victim} stall")),
            Fault::OneWayCut => {
                let others = Vec::from_iter(group.into_iter().filter(|&server| server != victim));
                let Some(&other) = others.choose(&mut self.random) else { return };
                let (from, to) = if self.random.random() { (victim, other) } else { (other, victim) };
                let effect = filter(LOST, move |it| (it.from, it.to) == (Some(from), Some(to)));
                (effect, vec![from, to], format!("messages from server {from} to server {to} are lost"))
            }
            Fault::UnreachableGroup => {
                let text = format!("no message from outside reaches {}", servers(&group));
                (filter(LOST, move |it| crosses(it, &group)), vec![], text)
            }
            Fault::LostKind => {
                let Some(class) = self.links.random_class() else { return };
                (filter(LOST, move |it| it.class == class), vec![], format!("{class} are lost"))
            }
            Fault::LateKind => {
                let Some(class) = self.links.random_class() else { return };
                let delay = move |it: PassingMessage, random: &mut StdRng| {
                    let is_late = it.class == class && random.random();
                    is_late.then(|| Fate::Delay(random.random_range(Duration::ZERO..=length)))
                };
                (
                    Effect::Messages(Priority::Low, Arc::new(delay)),
                    vec![],
                    format!("half of the {class} are late"),
                )
            }
            Fault::Copies | Fault::ClientCopies => {
                let is_copied = move |it: PassingMessage| {
                    it.class.is_request && it.from.is_some() == (fault == Fault::Copies)
                };
                let keep = move |it, random: &mut StdRng| {
                    (is_copied(it) && random.random_ratio(1, 3)).then_some(Fate::Keep)
                };
                (
                    Effect::Messages(Priority::Low, Arc::new(keep)),
                    vec![],
                    format!("the network keeps {}", fault.name()),
                )
            }
        };
        self.begin(effect, victims, text, until);
    }

    fn take_down(&mut self, victims: &[usize], until: Duration) {
        for server in self.awake().into_iter().filter(|server| victims.contains(server)) {
            self.begin(Effect::Down(server), vec![server], format!("server {server} is down"), until);
        }
    }

    /// Cuts some servers off from the rest of their group. Their calls fail, or hang until the cut ends.
    fn split(&mut self, side: Vec<usize>, until: Duration) {
        let (group, victims) = (self.group_of(side[0]), side.clone());
        let text = format!("the group has lost contact with {}", servers(&side));
        let fate = if until != NEVER && self.random.random_ratio(1, 3) { Fate::Hold } else { LOST };
        let effect = filter(fate, move |it| it.ends_in(&group) == [true; 2] && crosses(it, &side));
        self.begin(effect, victims, text, until);
    }

    fn begin(&mut self, effect: Effect, victims: Vec<usize>, text: String, until: Duration) {
        log::info!(target: "suite::config", "a fault begins: {text}");
        let mut rule = None;
        match &effect {
            Effect::Down(server) => (self.crash)(*server),
            Effect::Frozen(server) => self.cluster.freeze(*server),
            Effect::Stalling(server) => self.cluster.set_stalls(*server, 16, Duration::from_millis(10)),
            Effect::Unreliable => rule = Some(self.links.rules.add_faults(&text, Faults::unreliable())),
            Effect::Messages(priority, filter) => {
                let filter = filter.clone();
                rule = Some(self.links.add(*priority, &text, move |message, random| filter(message, random)));
            }
        }
        self.in_force.push(InForce { effect, rule, victims, text, until });
        self.publish();
    }

    fn end(&mut self, selects: impl Fn(&InForce) -> bool) {
        let ended: Vec<InForce>;
        (ended, self.in_force) = mem::take(&mut self.in_force).into_iter().partition(selects);
        self.links.rules.remove(&Vec::from_iter(ended.iter().filter_map(|fault| fault.rule)));
        self.publish();
        for fault in ended {
            log::info!(target: "suite::config", "a fault ends: {}", fault.text);
            match fault.effect {
                Effect::Down(server) if self.cluster.node(server).is_none() => (self.restart)(server),
                Effect::Frozen(server) => self.cluster.thaw(server),
                Effect::Stalling(server) => self.cluster.set_stalls(server, 0, Duration::ZERO),
                // Otherwise they arrive after later faults, at the latest when the storm ends.
                Effect::Messages(..) if self.random.random() => _ = self.links.rules.release(),
                Effect::Down(_) | Effect::Unreliable | Effect::Messages(..) => {}
            }
        }
    }

    /// Tells the report which faults are in force.
    fn publish(&self) {
        self.mix.set_faults_in_force(self.in_force.iter().map(|fault| fault.text.clone()).collect());
    }

    /// Ends the faults whose time is over, and returns the time at which the next one ends.
    pub(crate) fn end_expired(&mut self) -> Duration {
        let now = self.run.elapsed();
        if self.in_force.iter().any(|fault| fault.until <= now) {
            self.end(|fault| fault.until <= now);
        }
        self.in_force.iter().map(|fault| fault.until).min().unwrap_or(NEVER)
    }

    /// Leaves as many victims faulty as `suffices` allows, and lets the other servers recover. Returns those.
    ///
    /// No message of a faulty server reaches its group any more. Otherwise it could depose one leader after
    /// the other, which Raft without pre-vote cannot prevent.
    pub(crate) fn keep_core(&mut self, suffices: &dyn Fn(&[usize]) -> bool) -> Vec<usize> {
        let mut victims = Vec::from_iter(self.in_force.iter().flat_map(|fault| fault.victims.clone()));
        victims.shuffle(&mut self.random);
        let mut core = self.targets.clone();
        for victim in victims {
            let smaller = Vec::from_iter(core.iter().copied().filter(|&server| server != victim));
            if suffices(&smaller) {
                core = smaller;
            }
        }
        let running = |server: &usize| !core.contains(server) && self.cluster.node(*server).is_some();
        for server in Vec::from_iter(self.targets.iter().copied().filter(running)) {
            let faults = self.in_force.len();
            self.shut_out(server);
            // A shortened run may leave that fault out.
            if self.in_force.len() == faults {
                core.push(server);
            }
        }
        self.end(|fault| match fault.effect {
            Effect::Down(server) => core.contains(&server),
            _ => fault.until != NEVER,
        });
        self.links.rules.release();
        self.run.note_fault();
        core
    }

    /// Gives a running server a fault that lasts. It is never frozen, because the test may call it.
    /// Calls to it fail and do not hang, because not every guide demands a timeout.
    fn shut_out(&mut self, server: usize) {
        let group = self.group_of(server);
        if !self.awake().contains(&server) {
            self.silence(server);
        } else if self.random.random_ratio(1, 3) {
            let effect = filter(LOST, move |it| it.from == Some(server) && it.ends_in(&group)[1]);
            self.begin(effect, vec![], format!("messages from server {server} to its group are lost"), NEVER);
        } else {
            self.isolate(server);
        }
    }

    /// Cuts a server off from its group, until the nemesis heals the cluster.
    pub(crate) fn isolate(&mut self, server: usize) {
        self.split(vec![server], NEVER);
    }

    /// Loses all messages of a server, also those of clients, until the nemesis heals the cluster.
    pub(crate) fn silence(&mut self, server: usize) {
        let effect = filter(LOST, move |it| crosses(it, &[server]));
        self.begin(effect, vec![], format!("calls from and to server {server} fail"), NEVER);
    }

    /// Restarts all targets, and lets none reach its group. So none can lead.
    pub(crate) fn prevent_elections(&mut self) {
        let targets = self.targets.clone();
        targets.iter().for_each(|&server| self.isolate(server));
        self.take_down(&targets, Duration::ZERO);
        self.end_expired();
    }

    pub(crate) fn heal(&mut self) {
        self.end(|_| true);
        self.links.rules.release();
        self.run.note_fault();
    }
}
