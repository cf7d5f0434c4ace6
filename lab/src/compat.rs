//! The paths and names of earlier releases, for programs that use this library. Our own code does not use them.

pub use crate::commands::{container, doctor, simplify, staff, status};
pub use crate::course::{labs, steps};
pub use crate::engine::{builder, recorded_run as record, seed, time, workspace};
pub use crate::grading::policy;
pub use crate::system::{exit, files, signals};
pub use crate::tracking::saved_results as progress;

#[doc(hidden)]
pub mod judge {
    pub use crate::engine::protocol::*;
    pub use crate::outcome::run::{FinishedRun as Run, RunResult};

    pub type Became = RunResult;
    #[deprecated(note = "renamed to `Answer`")]
    pub type Told = Answer;
}

#[doc(hidden)]
pub mod runner {
    pub use crate::engine::suite::*;

    pub type Manner = RunOptions;
    pub type Outcome = TestResult;
}

#[doc(hidden)]
pub mod trials {
    pub use crate::engine::{Engine, News, Over, Plan, Unit, fresh_seed, usual_seeds};
}

#[doc(hidden)]
pub mod verdict {
    pub use crate::outcome::verdict::{FailedSeed as Failure, TestVerdict as Verdict};
}

use crate::course::labs::Package;

/// The packages that an enumeration once listed.
#[doc(hidden)]
#[allow(non_upper_case_globals)]
impl Package {
    pub const Raft: Package = Package("raft");
    pub const KvRaft: Package = Package("kvraft");
    pub const ShardCtrler: Package = Package("shardctrler");
    pub const ShardKv: Package = Package("shardkv");
    pub const Ping: Package = Package("ping");
    pub const ALL: [Package; 5] = [Self::Raft, Self::KvRaft, Self::ShardCtrler, Self::ShardKv, Self::Ping];
}

/// The module `starter` exports these.
pub(crate) mod of_starter {
    use crate::course::syllabus::Syllabus;
    use crate::starter::{Files, StarterError, tree};

    #[doc(hidden)]
    pub mod parts {
        pub const ROOMS: [&str; 5] = ["raft/src", "kvraft/src", "shardctrler/src", "shardkv/src", "ping/src"];
    }

    #[doc(hidden)]
    pub const OF_LAB_3: [&str; 3] = ["kvraft", "labserve", "linearizability"];
    #[doc(hidden)]
    pub const OF_LAB_4: [&str; 2] = ["shardctrler", "shardkv"];

    /// The labs that a tree contains.
    #[doc(hidden)]
    #[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
    pub enum Labs {
        /// 2A to 2D: Raft
        #[value(name = "2")]
        Raft,
        /// 2A to 3B: Raft and the key/value service
        #[value(name = "3")]
        Service,
        /// 2A to 4B: Raft, the key/value service and the sharded store
        #[value(name = "4")]
        All,
    }

    #[doc(hidden)]
    pub fn starter(course: &Files, labs: Labs) -> Result<Files, StarterError> {
        let last = match labs {
            Labs::Raft => Some(2),
            Labs::Service => Some(3),
            Labs::All => None,
        };
        tree(course, Syllabus::DEFAULT, last)
    }
}

/// The module `outcome` exports this.
pub(crate) mod of_outcome {
    pub mod breach {
        use labrecord::Violation;

        pub use crate::outcome::violation_summary::{
            ViolationSummaries as Breaches, ViolationSummary as Breach, replay_command,
        };

        #[deprecated(note = "use `Violation::key`")]
        pub fn key(objection: &Violation) -> String {
            objection.key()
        }
    }
}

impl policy::Policy {
    /// The earlier name of [`points_digest`](Self::points_digest).
    #[doc(hidden)]
    pub fn worth(&self) -> serde_json::Result<String> {
        self.points_digest()
    }
}
