//! [`MessageRules`]: the one stack of rules that gives messages their fates.

use std::cmp::Reverse;
use std::fmt::Display;
use std::sync::{Arc, Weak};

use crate::faults::Faults;
use crate::observe::{Envelope, Fate, MessageId};
use crate::transit::Core;

/// The rank of a rule. Rules with a higher one are asked first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// For a rule that should yield to the usual ones, such as a default.
    Low,
    /// For most rules.
    Normal,
    /// For a rule that later ones must not undo, such as a server's loss of power.
    High,
}

/// One rule. Numbers are unique within a network, and grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RuleId(pub u64);

/// The rules of one owner, from [`Network::rules`](crate::Network::rules). Clones refer to the same ones. They stay
/// in force when this is dropped.
///
/// The rules of all owners form one stack, which applies to each request whose server can be reached, and to each
/// reply:
///
/// 1. Rules are asked by their [`Priority`], and among equals the newest first. The first that returns a [`Fate`]
///    decides.
/// 2. If none does, or the fate is [`Fate::Default`], the network draws random faults: those of the network or the
///    link, together with all that [were added](MessageRules::add_faults).
///
/// An owner removes only its own rules, unless it takes over. [Observers](crate::Observer::observe_rule) see each rule
/// begin and end.
#[derive(Clone)]
pub struct MessageRules {
    pub(crate) core: Weak<Core>,
    pub(crate) owner: Owner,
}

/// The number of an owner of rules.
pub(crate) type Owner = u64;

/// The owner behind [`Network::script`](crate::Network::script).
pub(crate) const SCRIPT: Owner = 0;

type Decide = dyn Fn(&Envelope<'_>) -> Option<Fate> + Send + Sync;

#[derive(Clone)]
enum Effect {
    Fate(Arc<Decide>),
    Faults(Faults),
}

#[derive(Clone)]
struct Rule {
    id: RuleId,
    owner: Owner,
    priority: Priority,
    effect: Effect,
}

/// All rules, in the order in which they are asked. A message keeps the stack from the moment when it was sent,
/// because rules run without the network's lock.
#[derive(Clone, Default)]
pub(crate) struct Stack(Arc<Vec<Rule>>);

impl Stack {
    /// The fate of a message, and the owner of the rule that gave it.
    pub(crate) fn decide(&self, envelope: &Envelope<'_>) -> (Fate, Owner) {
        let answer = |rule: &Rule| match &rule.effect {
            Effect::Fate(decide) => Some((decide(envelope)?, rule.owner)),
            Effect::Faults(_) => None,
        };
        self.0.iter().find_map(answer).unwrap_or((Fate::Default, SCRIPT))
    }

    /// These faults together with those that rules add.
    pub(crate) fn added_to(&self, faults: &Faults) -> Faults {
        self.0.iter().fold(faults.clone(), |faults, rule| match &rule.effect {
            Effect::Faults(added) => faults.with(added),
            Effect::Fate(_) => faults,
        })
    }
}

impl MessageRules {
    /// Adds a rule for the messages that are sent from now on. `name` says to a reader what it does.
    ///
    /// `decide` returns `None` to leave a message to the next rule. It may call the network, but must not wait for
    /// other threads. A message that it [holds](Fate::Hold) is not held yet when it returns.
    pub fn add(
        &self,
        priority: Priority,
        name: impl Display,
        decide: impl Fn(&Envelope<'_>) -> Option<Fate> + Send + Sync + 'static,
    ) -> RuleId {
        self.change(&|_| false, Some((priority, &name, Effect::Fate(Arc::new(decide)))))
    }

    /// Like [`add`](Self::add), and removes the owner's other rules at the same moment.
    pub fn replace(
        &self,
        priority: Priority,
        name: impl Display,
        decide: impl Fn(&Envelope<'_>) -> Option<Fate> + Send + Sync + 'static,
    ) -> RuleId {
        self.change(&|_| true, Some((priority, &name, Effect::Fate(Arc::new(decide)))))
    }

    /// Adds random faults to those of the network and of each link. In each field, the worse value counts.
    ///
    /// # Panics
    ///
    /// Panics if a field is out of range. The message names the field.
    pub fn add_faults(&self, name: impl Display, faults: Faults) -> RuleId {
        faults.validate();
        self.change(&|_| false, Some((Priority::Low, &name, Effect::Faults(faults))))
    }

    /// Removes these rules of the owner. Held messages stay held.
    pub fn remove(&self, ids: &[RuleId]) {
        self.change(&|id| ids.contains(&id), None);
    }

    /// Removes the rules of all other owners. It is for an owner that takes the network over.
    pub fn remove_others(&self) {
        let Some(core) = self.core.upgrade() else { return };
        let rules = core.state.lock().rules.clone();
        for rule in rules.0.iter().filter(|rule| rule.owner != self.owner) {
            MessageRules { owner: rule.owner, ..self.clone() }.remove(&[rule.id]);
        }
    }

    /// Removes all rules of the owner. Held messages stay held.
    pub fn clear(&self) {
        self.change(&|_| true, None);
    }

    /// The messages that are held because of the owner's rules, oldest first.
    pub fn held(&self) -> Vec<MessageId> {
        let Some(core) = self.core.upgrade() else { return Vec::new() };
        let state = core.state.lock();
        let held = state.held.iter().flat_map(|held| held.iter());
        held.filter(|(_, (_, owner))| *owner == self.owner).map(|(id, _)| *id).collect()
    }

    /// Holds the messages that are on their way now, as if a rule of the owner had held them.
    pub fn hold_in_transit(&self) {
        self.core.upgrade().inspect(|core| core.hold_in_transit(self.owner));
    }

    /// [Releases](crate::Network::release) the [held](Self::held) messages, and returns their number. A message
    /// whose fate another thread is deciding right now is released as soon as it is held.
    pub fn release(&self) -> usize {
        let Some(core) = self.core.upgrade() else { return 0 };
        let mut state = core.state.lock();
        let sent = state.messages;
        state.released.insert(self.owner, sent);
        drop(state);
        self.held().into_iter().filter(|id| core.release(*id)).count()
    }

    /// Removes the owner's rules that `ends` selects, and adds one. Returns the id for that one.
    fn change(&self, ends: &dyn Fn(RuleId) -> bool, new: Option<(Priority, &dyn Display, Effect)>) -> RuleId {
        // A network that has ended carries no more messages.
        let Some(core) = self.core.upgrade() else { return RuleId(0) };
        let new = new.map(|(priority, name, effect)| (priority, name.to_string(), effect));
        let mut state = core.state.lock();
        let id = RuleId(state.new_number());
        let (ended, mut rules): (Vec<Rule>, _) =
            state.rules.0.iter().cloned().partition(|rule| rule.owner == self.owner && ends(rule.id));
        ended.iter().for_each(|rule| state.observe_rule(rule.id, None));
        if let Some((priority, name, effect)) = new {
            state.observe_rule(id, Some(&name));
            rules.push(Rule { id, owner: self.owner, priority, effect });
            rules.sort_by_key(|rule| Reverse((rule.priority, rule.id)));
        }
        state.rules = Stack(Arc::new(rules));
        // A rule's captured values may call the network when they are dropped.
        drop(state);
        drop(ended);
        id
    }
}
