//! The parts that the scenarios of Raft and those of the services share.
//!
//! | module | content |
//! |---|---|
//! | `notes` | tells `cargo lab play` how far a scenario got |
//! | `own_files` | runs the scenarios that a student has saved |
//! | `search` | the search for a counterexample, among the walks of a test bed |
//! | `trials` | makes the runs of that search |
//! | `shrink` | removes moves by delta debugging |
//! | `time` | reads a time such as `300ms` |

mod notes;
mod own_files;
mod search;
mod shrink;
mod time;
mod trials;

pub use notes::Progress;
pub use own_files::run_each_file;
pub use search::{Effort, Examined, Fit, SEED, Walks, search, search_within};
pub use shrink::{Moves, Shrinker};
pub use time::duration;
pub use trials::{FailedRun, Trial, Trials};
