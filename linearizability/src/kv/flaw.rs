//! The results of the exact method: an order, or a [`Flaw`].

/// A contradiction between a few operations, given by their indices.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Flaw {
    /// A write returned a value; writes return nothing.
    Answered(u32),
    /// At this offset, a value contains text that no append wrote there.
    Unwritten { read: u32, offset: usize },
    /// A value contains an append twice.
    Twice { read: u32, write: u32 },
    /// Two values with the same base, neither of which is a prefix of the other.
    Fork { reads: [u32; 2] },
    /// Two values contain the same append after different bases.
    TwoBases { reads: [u32; 2], write: u32 },
    /// Every write that this value can start with was overwritten before the read was called, or was called
    /// after the read returned.
    NoBase { read: u32 },
    /// The values say that `first` happened before `second`, but `second` returned before `first` was called.
    Chain { first: u32, second: u32 },
    /// Operations of two values alternate. The span goes from the return of the first operation to the call
    /// of the second, and belongs to one value. The intruder, given in the same way, belongs to the other.
    Inside { span: [u32; 2], intruder: [u32; 2], bases: [u32; 2] },
    /// The value contains a repeated text at this offset, and none of its writes can be the one the read saw.
    NoWrite { read: u32, offset: usize },
}

impl Flaw {
    /// The operations of the flaw. [`INITIAL`](super::op::INITIAL) may be among them.
    pub(super) fn ops(&mut self) -> Vec<&mut u32> {
        match self {
            Flaw::Answered(op)
            | Flaw::Unwritten { read: op, .. }
            | Flaw::NoBase { read: op }
            | Flaw::NoWrite { read: op, .. } => vec![op],
            Flaw::Twice { read, write } => vec![read, write],
            Flaw::Chain { first, second } => vec![first, second],
            Flaw::Fork { reads } => reads.iter_mut().collect(),
            Flaw::TwoBases { reads, write } => reads.iter_mut().chain([write]).collect(),
            Flaw::Inside { span, intruder, bases } => span.iter_mut().chain(intruder).chain(bases).collect(),
        }
    }
}

/// The result of the exact method.
#[derive(Debug)]
pub(super) enum Exact {
    Order(Vec<u32>),
    Flaw(Flaw),
    /// The values do not show which writes the reads saw.
    Ambiguous,
}

impl From<Flaw> for Exact {
    fn from(flaw: Flaw) -> Self {
        Exact::Flaw(flaw)
    }
}
