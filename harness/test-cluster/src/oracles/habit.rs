//! [`Habit`]: the departures from the paper that get a warning, and fail no run.

/// A departure that no schedule can turn into harm. The oracle that notices it argues why.
#[derive(Clone, Copy)]
pub(super) enum Habit {
    OldTermInReply,
    CandidatesTermInRefusal,
    OldTermInState,
    VoteAfterElection,
    WrongTermForService,
    CustomHeartbeats,
}

impl Habit {
    /// The text names no server, term or time, because equal warnings are shown only once. It says what was
    /// observed, and then lists the usual causes under that label.
    pub(super) fn warning(self) -> &'static str {
        match self {
            Habit::OldTermInReply => {
                "a reply had a lower term than its request, but figure 2 asks for the current term; usual causes: \
                 the handler does not adopt the request's term, or fills in the reply before it does"
            }
            Habit::CandidatesTermInRefusal => {
                "a server rejected a vote request with the candidate's term, although it had shown a higher one. \
                 With the current term in the reply, the candidate would catch up sooner (figure 2)"
            }
            Habit::OldTermInState => {
                "`state` returned a lower term than the server had already shown; usual causes: it reads a copy \
                 of the term that is updated late"
            }
            Habit::VoteAfterElection => {
                "a server granted a vote, or asked for votes, against figure 2. The term's leader had already \
                 reached it, so the election could not change; usual causes: `voted_for` is cleared within a \
                 term, or the logs are not compared for every request"
            }
            Habit::CustomHeartbeats => {
                "a leader regularly sent an RPC of your own, and no AppendEntries. In figure 2 a heartbeat is an \
                 AppendEntries, and some tests wait for one"
            }
            Habit::WrongTermForService => {
                "the `term` of an `ApplyMsg::Snapshot` was not that of the entry at its `index` (figure 13, \
                 lastIncludedTerm); usual causes: it is the leader's term, or the server's current one"
            }
        }
    }
}
