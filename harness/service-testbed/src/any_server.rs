//! [`AnyServer`]: one type for the servers of all labs and all solutions.

use std::sync::Arc;

use labnode::State;
use labrpc::Service;
use test_runner::Node;

/// A living server, whose type only the suite's adapter knows. Code that uses it does not depend on the solution.
#[derive(Clone)]
pub struct AnyServer {
    /// See [`Node::services`].
    pub services: Arc<dyn Fn() -> Vec<Service> + Send + Sync>,
    /// See [`Node::state`].
    pub state: Arc<dyn Fn() -> State + Send + Sync>,
    /// See [`Node::kill`].
    pub kill: Arc<dyn Fn() + Send + Sync>,
}

impl AnyServer {
    /// A server that never leads, and has no threads to stop.
    pub fn without_raft(service: impl Fn() -> Service + Send + Sync + 'static) -> AnyServer {
        AnyServer {
            services: Arc::new(move || vec![service()]),
            state: Arc::new(|| State { term: 0, is_leader: false }),
            kill: Arc::new(|| ()),
        }
    }
}

impl Node for AnyServer {
    fn services(&self) -> Vec<Service> {
        (self.services)()
    }

    fn state(&self) -> State {
        (self.state)()
    }

    fn kill(&self) {
        (self.kill)();
    }
}

/// Makes an [`AnyServer`] of a student's server, which has the methods `raft` and `kill`. The traits of its service and
/// of Raft's must be in scope.
#[macro_export]
macro_rules! raft_server {
    ($server:expr) => {{
        use ::std::sync::Arc;
        let server = $server;
        let raft = server.raft();
        let (peer, service) = (raft.clone(), server.clone());
        $crate::AnyServer {
            services: Arc::new(move || vec![peer.clone().into_service(), service.clone().into_service()]),
            state: Arc::new(move || raft.state()),
            kill: Arc::new(move || server.kill()),
        }
    }};
}
