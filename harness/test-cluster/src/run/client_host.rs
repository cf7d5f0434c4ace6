//! A machine for clients of the servers.

use labrpc::Spawn;
use labsim::node::Node;

use super::{Run, threads};

/// A machine that is not a server. The callbacks of a client's calls run on this machine's threads, whichever thread
/// made the call, so that the crash of a server does not stop them.
pub struct ClientHost {
    run: Run,
    node: Node,
}

impl ClientHost {
    /// Creates a machine with this name.
    pub fn new(run: &Run, name: &str) -> ClientHost {
        run.note_client();
        ClientHost { run: run.clone(), node: Node::new(name) }
    }
}

impl Spawn for ClientHost {
    fn spawn(&self, name: String, f: Box<dyn FnOnce() + Send>) {
        threads::spawn_at(&self.node, name, self.run.clone(), f);
    }
}
