//! [`Suspect`]: the code of a solution that a failed check is about.

use std::time::Duration;

use labsim::ThreadDump;

/// The code in which a bug has shown. A suite [names it](crate::run::Run::suspect) if the messages do not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Suspect {
    /// The thread with this name has called the solution, and the call has not returned.
    Waiting(String),
    /// The code that has called the test on the present thread, with wrong arguments or at a wrong time.
    Caller,
    /// This public function of the contract.
    Function(&'static str),
    /// The handler that gave this server its last answer.
    AnswerTo(usize),
    /// The code that executes the commands whose requests have this word, in lower case.
    Executor(&'static str),
    /// The code that had to load this server's last snapshot.
    Restorer(usize),
    /// The handler that gave this server its last answer up to this time of the run. It is for a check of
    /// something that the server did earlier.
    AnswerBefore(usize, Duration),
}

/// The record of a [`Suspect`].
#[derive(Clone, Debug)]
pub struct Suspicion {
    /// The code.
    pub suspect: Suspect,
    /// The thread that made the check. Several checks may fail at once, and only one becomes the run's failure.
    pub checker: String,
    /// The suspect's thread at the time of the check, if it has one. `None` in real time.
    pub thread: Option<ThreadDump>,
}
