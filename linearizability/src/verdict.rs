//! The result of a check: linearizable with a witness, a violation with an explanation, or unknown with a
//! reason.

use thiserror::Error;

/// The result of a check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// Linearizable, in the order the witness gives.
    Linearizable(Witness),
    /// Not linearizable.
    Violation(Violation),
    /// Undecided. Never treat this as a pass.
    Unknown(Unknown),
}

impl Verdict {
    /// Whether the history was shown to be linearizable.
    pub fn is_linearizable(&self) -> bool {
        matches!(self, Verdict::Linearizable(_))
    }

    /// Whether the history was shown not to be linearizable.
    pub fn is_violation(&self) -> bool {
        matches!(self, Verdict::Violation(_))
    }
}

/// A proof that a history is linearizable. It was verified by replay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Witness {
    /// Ids of operations, in an order in which they could have happened one at a time. Every completed
    /// operation occurs once. A pending one occurs once if it took effect, otherwise not at all.
    pub order: Vec<usize>,
}

/// Why one partition of a history is not linearizable.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Violation {
    /// The partition (the key), as the model names it; empty when the model has only one.
    pub partition: String,
    /// The kind of violation, in a few words ("stale read").
    pub title: String,
    /// The violation in one sentence.
    pub sentence: String,
    /// Ids of a small set of operations that cannot have happened together, in the order of their calls.
    pub core: Vec<usize>,
    /// Whether every operation of the core is necessary: if the result and the time of any one of them were
    /// unknown, the others could have happened.
    pub core_is_minimal: bool,
    /// The operation that could not be linearized, if a search found the violation. No order contains all
    /// operations up to its return.
    pub stuck: Option<usize>,
    /// A valid order that reaches the return of `stuck`. Empty if the violation was not found by search.
    pub partial: Vec<usize>,
    /// Other partitions with violations, as far as the check got.
    pub also: Vec<String>,
}

/// Why a history is undecided.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Unknown {
    /// Occurs when the budget of configurations is used up.
    #[error("undecided after {configurations} configurations ({undecided} of {partitions} partitions open)")]
    OutOfConfigurations {
        /// How many configurations were examined.
        configurations: u64,
        /// How many partitions were still undecided.
        undecided: usize,
        /// How many partitions there are.
        partitions: usize,
    },
    /// Occurs when the time limit passes.
    #[error("undecided when time ran out ({undecided} of {partitions} partitions open)")]
    OutOfTime {
        /// How many partitions were still undecided.
        undecided: usize,
        /// How many partitions there are.
        partitions: usize,
    },
    /// Occurs when the replay refutes an order that a procedure returned. This is a defect of the checker, or
    /// of a model that is not a pure function, not of the history.
    #[error("the order found does not replay: {0}; this is a defect of the checker or of the model")]
    Defect(#[from] Refuted),
}

/// Why an order of operations is not a linearization.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Refuted {
    /// Occurs when the order contains an id that is not in the history.
    #[error("there is no operation {0}")]
    NoSuchOperation(usize),
    /// Occurs when the order contains an operation twice.
    #[error("operation {0} occurs twice")]
    Twice(usize),
    /// Occurs when a completed operation is not in the order.
    #[error("operation {0} is missing")]
    Missing(usize),
    /// Occurs when an operation is placed after one that was called only after it returned.
    #[error("operation {late} had returned before operation {before}, which precedes it here, was called")]
    RealTime {
        /// The operation that is placed too late.
        late: usize,
        /// The operation placed before it.
        before: usize,
    },
    /// Occurs when the model does not allow an operation's answer at its place in the order.
    #[error("the model does not allow the answer of operation {0} there")]
    Answer(usize),
}
