//! Lets a lab name its servers and their activities for reports. These functions do not affect the run.

use std::fmt::Display;

use super::Run;
use crate::events::Cast;
use crate::text::shorten;

impl Run {
    /// Declares that the run tests a service, and names its servers. Reports then show the service's calls,
    /// and leave Raft out unless it is at fault.
    pub fn set_cast(&self, cast: impl FnOnce() -> Cast) {
        labsim::observe(|| self.shared.events.lock().set_cast(cast()));
    }

    /// Records the version that a put expects. Call it directly after [`client_asks`](Run::client_asks).
    pub fn client_expects_version(&self, operation: u64, version: u64) {
        labsim::observe(|| self.shared.events.lock().expects_version(operation, version));
    }

    /// Begins an activity, such as `held by clerk B`, which lasts until the next one of its `lane`. A lane is
    /// a machine's [name](crate::events::Endpoint), or a thing such as `shard 3`. A crash ends a server's
    /// activity.
    pub fn begin_activity(&self, lane: &dyn Display, name: &dyn Display) {
        self.set_activity(lane, Some(name));
    }

    /// Ends the activity of a lane.
    pub fn end_activity(&self, lane: &dyn Display) {
        self.set_activity(lane, None);
    }

    fn set_activity(&self, lane: &dyn Display, name: Option<&dyn Display>) {
        labsim::observe(|| {
            let (lane, name) = (shorten(&lane.to_string()), name.map(|name| shorten(&name.to_string())));
            let mut events = self.shared.events.lock();
            events.activity(self.elapsed(), lane, name);
        });
    }
}
