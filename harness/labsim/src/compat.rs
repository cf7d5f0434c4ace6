//! Earlier public names, so that code written for them still compiles. The workspace does not use them.

#[doc(hidden)]
pub use labsim_protocol::ToleratedViolation as Slip;

#[doc(hidden)]
pub use crate::process::env_vars::{EnvVarError as KnobError, EnvVars as Knobs};
#[doc(hidden)]
pub use crate::process::test::RunInfo as Run;
use crate::process::test::Test;
#[doc(hidden)]
pub use crate::sim::report::{RunFailure as Failure, RunReport as Report};

impl Test {
    /// The earlier name of [`env`](Self::env).
    #[doc(hidden)]
    pub fn tell(self, name: &'static str, value: String) -> Test {
        self.env(name, value)
    }
}
