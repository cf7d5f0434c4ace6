//! General search, for any model. The worst case is exponential.
//!
//! The classical search (Wing and Gong; Lowe's memoisation) asks which operation comes first, tries each
//! candidate, and remembers the configurations it has seen. This search does the same, but goes from *return*
//! to return, because only a return forces an operation to have taken effect. A configuration consists of
//!
//! - the next return to satisfy (all operations that returned earlier are linearized),
//! - which of the operations in flight at that moment are linearized (one bit per *slot*; an operation takes
//!   a free slot at its call and releases it at its return, so there are as many bits as clients),
//! - which of the operations that never return are linearized,
//! - the state, interned to a number.
//!
//! So a configuration takes a few words, however long the history is. When no operation is in flight, the
//! configuration is the state alone: all orders that lead to one state are the same configuration.
//!
//! Five rules reduce the number of configurations without losing a linearization:
//!
//! - *Lazy*: an operation is linearized before its return only if this allows another one to return.
//! - *Readers first*: an operation that can no longer change the state is linearized as soon as its answer
//!   fits, without trying alternatives. (It is not enough that it changes nothing *now*: a write of the present
//!   value may be needed later.)
//! - *Useful effects only*: a pending operation is linearized only where it changes the state.
//! - *Twins*: of two operations with equal input and output, the one called and returned no later goes first.
//! - *Fewer pending operations are better*: a configuration is dropped if the search has seen one that is
//!   equal except that it used a subset of the pending operations. The other one can do everything that this
//!   one can.

use std::hash::Hash;

use rustc_hash::FxHashMap;
use smallvec::SmallVec;

use crate::bits::Bits;
use crate::history::Interval;
use crate::procedure::Slice;
use crate::timeline::{OperationBit, Timeline};

/// The search's view of a model: a sequential object whose operations are numbered in the order of their
/// calls.
pub(crate) trait Machine: Send {
    type State: Clone + Eq + Hash + Send;

    fn initial(&self) -> Self::State;

    /// See [`Model::step`](crate::Model::step).
    fn step(&self, state: Self::State, op: usize, next: &mut Vec<Self::State>);

    /// See [`Model::is_read`](crate::Model::is_read).
    fn is_read(&self, op: usize) -> bool;

    /// See [`Model::is_read_from`](crate::Model::is_read_from).
    fn is_read_from(&self, _state: &Self::State, op: usize) -> bool {
        self.is_read(op)
    }
}

/// How a search ended.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum SearchResult {
    /// Operations in an order that is a linearization.
    Order(Vec<u32>),
    /// No linearization exists.
    Stuck(Stuck),
    /// The slice was used up first.
    Undecided,
}

/// The farthest point of a search that found no linearization.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Stuck {
    /// A valid order up to this point.
    pub(crate) partial: Vec<u32>,
    /// The operation that returned next and cannot be linearized.
    pub(crate) at: u32,
}

/// The part of a configuration that must be equal before one can replace another: all except the pending
/// operations used.
#[derive(PartialEq, Eq, Hash)]
struct Key {
    next_return: u32,
    state: u32,
    done: Bits,
}

/// A configuration: one position of the search.
#[derive(Clone)]
struct Config {
    /// The next return to satisfy, as an index into the returns.
    next_return: u32,
    /// Slots whose operations are linearized.
    done: Bits,
    /// Pending operations that are linearized.
    pending: Bits,
    state: u32,
}

/// A configuration on the current path, with the choices that are left to try.
struct Frame {
    config: Config,
    /// The number of operations linearized before this configuration.
    order_len: usize,
    /// Each choice is an operation and the state after it. The last one is tried next.
    choices: Vec<(u32, u32)>,
}

/// The result of exploring a configuration.
enum Explored {
    /// Every return is satisfied.
    Complete,
    /// New, with choices left, and now on the stack.
    Pushed,
    /// Already seen, or without choices.
    DeadEnd,
}

/// A depth-first search that can be interrupted.
pub(crate) struct Search<M: Machine> {
    machine: M,
    timeline: Timeline,
    states: States<M::State>,
    /// The configurations seen, each with the smallest sets of pending operations it occurred with.
    seen: FxHashMap<Key, SmallVec<[Bits; 1]>>,
    stack: Vec<Frame>,
    started: bool,
    /// The operations linearized on the path to the top of the stack.
    order: Vec<u32>,
    farthest: Stuck,
    farthest_return: Option<u32>,
    /// A buffer, kept to reuse its memory.
    successors: Vec<M::State>,
}

impl<M: Machine> Search<M> {
    /// A search over operations with these intervals, in the order of the calls. `twins` gives operations
    /// with equal input and output the same number, below the number of operations.
    pub(crate) fn new(machine: M, intervals: &[Interval], twins: Vec<u32>) -> Self {
        Search {
            machine,
            timeline: Timeline::new(intervals, twins),
            states: States::default(),
            seen: FxHashMap::default(),
            stack: Vec::new(),
            started: false,
            order: Vec::new(),
            farthest: Stuck::default(),
            farthest_return: None,
            successors: Vec::new(),
        }
    }

    pub(crate) fn machine(&self) -> &M {
        &self.machine
    }

    /// Continues until the search is decided or the slice is used up. Must not be called again once decided.
    pub(crate) fn run(&mut self, slice: &mut Slice) -> SearchResult {
        if !self.started {
            if !slice.take() {
                return SearchResult::Undecided;
            }
            self.started = true;
            let state = self.states.intern(self.machine.initial());
            let root = Config { next_return: 0, done: Bits::default(), pending: Bits::default(), state };
            if let Explored::Complete = self.explore(root, 0) {
                return SearchResult::Order(std::mem::take(&mut self.order));
            }
        }
        while let Some(frame) = self.stack.last_mut() {
            if frame.choices.is_empty() {
                self.order.truncate(frame.order_len);
                self.stack.pop();
                continue;
            }
            if !slice.take() {
                return SearchResult::Undecided;
            }
            let (op, state) = frame.choices.pop().expect("checked above");
            let mut config = Config { state, ..frame.config.clone() };
            match self.timeline.bit(op) {
                OperationBit::Slot(slot) => config.done.insert(slot),
                OperationBit::Pending(index) => config.pending.insert(index),
            }
            let order_len = self.order.len();
            self.order.push(op);
            match self.explore(config, order_len) {
                Explored::Complete => return SearchResult::Order(std::mem::take(&mut self.order)),
                Explored::Pushed => {}
                Explored::DeadEnd => self.order.truncate(order_len),
            }
        }
        SearchResult::Stuck(std::mem::take(&mut self.farthest))
    }

    /// Linearizes reads and lets operations return, as far as possible. If that leads to a new configuration
    /// with choices, pushes it.
    fn explore(&mut self, mut config: Config, order_len: usize) -> Explored {
        // The effect of each operation in flight. It is computed once, because the state stays the same
        // throughout.
        let mut effects: Vec<(u32, u32)> = Vec::new();
        let mut unasked = self.timeline.in_flight(config.next_return, &config.done);
        loop {
            for op in unasked.drain(..) {
                let from = effects.len();
                self.step(config.state, op, &mut effects);
                if effects.len() > from
                    && self.machine.is_read_from(self.states.get(config.state), op as usize)
                {
                    effects.truncate(from);
                    config.done.insert(self.timeline.slot(op));
                    self.order.push(op);
                }
            }
            while let Some(returning) = self.timeline.returning(config.next_return) {
                if !config.done.remove(self.timeline.slot(returning)) {
                    break;
                }
                config.next_return += 1;
                unasked.extend(self.timeline.called_between(config.next_return));
            }
            if unasked.is_empty() {
                break;
            }
        }
        let Some(returning) = self.timeline.returning(config.next_return) else { return Explored::Complete };
        let mut choices = Vec::new();
        if self.is_new(&config) {
            self.timeline.drop_later_twins(&mut effects);
            choices = effects;
            self.add_pending(&config, &mut choices);
        }
        if choices.is_empty() {
            if self.farthest_return.is_none_or(|r| r < config.next_return) {
                self.farthest_return = Some(config.next_return);
                self.farthest = Stuck { partial: self.order.clone(), at: returning };
            }
            return Explored::DeadEnd;
        }
        choices.reverse();
        self.stack.push(Frame { config, order_len, choices });
        Explored::Pushed
    }

    /// Appends the possible effects of `op` in `state`.
    fn step(&mut self, state: u32, op: u32, effects: &mut Vec<(u32, u32)>) {
        self.machine.step(self.states.get(state).clone(), op as usize, &mut self.successors);
        effects.extend(self.successors.drain(..).map(|after| (op, self.states.intern(after))));
    }

    /// Appends the effects of pending operations: the first of each kind of twins, if it changes the state.
    fn add_pending(&mut self, config: &Config, choices: &mut Vec<(u32, u32)>) {
        for op in self.timeline.pending(config.next_return, &config.pending) {
            if self.machine.is_read(op as usize) {
                continue;
            }
            let from = choices.len();
            self.step(config.state, op, choices);
            let mut kept = from;
            for i in from..choices.len() {
                if choices[i].1 != config.state {
                    choices[kept] = choices[i];
                    kept += 1;
                }
            }
            choices.truncate(kept);
        }
    }

    /// Whether the configuration is new: no configuration seen before can replace it. Remembers a new one.
    fn is_new(&mut self, config: &Config) -> bool {
        let key = Key { next_return: config.next_return, state: config.state, done: config.done.clone() };
        let sets = self.seen.entry(key).or_default();
        if sets.iter().any(|set| set.is_subset(&config.pending)) {
            return false;
        }
        sets.retain(|set| !config.pending.is_subset(set));
        sets.push(config.pending.clone());
        true
    }
}

/// All states of the search, numbered.
struct States<S> {
    numbers: FxHashMap<S, u32>,
    states: Vec<S>,
}

impl<S> Default for States<S> {
    fn default() -> Self {
        States { numbers: FxHashMap::default(), states: Vec::new() }
    }
}

impl<S: Clone + Eq + Hash> States<S> {
    fn intern(&mut self, state: S) -> u32 {
        if let Some(&number) = self.numbers.get(&state) {
            return number;
        }
        let number = u32::try_from(self.states.len()).expect("memory ends before 2^32 states");
        self.states.push(state.clone());
        self.numbers.insert(state, number);
        number
    }

    fn get(&self, number: u32) -> &S {
        &self.states[number as usize]
    }
}
