//! [`Fault`]: the kinds of faults from which a lab chooses.

/// A kind of fault. Each occurrence has a random victim and duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A server crashes, and restarts from its disk.
    Crash,
    /// All servers of a group crash.
    GroupCrash,
    /// A server's machine stands still.
    Freeze,
    /// The threads of a server stall at any point.
    Stalls,
    /// A server is cut off from its group. Clients and other groups still reach it.
    Isolation,
    /// A group splits in two.
    Partition,
    /// Messages from one server to another of its group are lost.
    OneWayCut,
    /// A group is cut off from clients and other groups.
    UnreachableGroup,
    /// The network is unreliable for the rest of the round.
    Loss,
    /// All requests or all replies of one procedure are lost.
    LostKind,
    /// Requests or replies of one procedure arrive late, after newer ones.
    LateKind,
    /// Requests of servers arrive again later.
    Copies,
    /// Requests of clients arrive again later.
    ClientCopies,
}

impl Fault {
    /// The faults that every replicated service must survive. [`Fault::ClientCopies`] is not among them,
    /// because a store without a table of clients cannot recognise a copy.
    pub const USUAL: &[Fault] = &[
        Fault::Crash,
        Fault::GroupCrash,
        Fault::Freeze,
        Fault::Stalls,
        Fault::Isolation,
        Fault::Partition,
        Fault::OneWayCut,
        Fault::UnreachableGroup,
        Fault::Loss,
        Fault::LostKind,
        Fault::LateKind,
        Fault::Copies,
    ];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Fault::Crash => "crashes",
            Fault::GroupCrash => "crashes of a whole group",
            Fault::Freeze => "frozen servers",
            Fault::Stalls => "stalled threads",
            Fault::Isolation => "isolated servers",
            Fault::Partition => "partitions",
            Fault::OneWayCut => "one-way cuts",
            Fault::UnreachableGroup => "unreachable groups",
            Fault::Loss => "random loss",
            Fault::LostKind => "loss of one kind of message",
            Fault::LateKind => "late messages",
            Fault::Copies => "copies of servers' requests",
            Fault::ClientCopies => "copies of clients' requests",
        }
    }
}
