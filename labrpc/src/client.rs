//! [`Client`] makes calls; [`RpcFuture`] is the result of a call.

use std::fmt;
use std::panic::Location;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use labcodec::Limits;

use crate::debugger::hand_over;
use crate::error::{Outcome, Result, RpcError};
use crate::mailbox::Mailbox;
use crate::message::{Message, Method};
use crate::observe::CallId;
use crate::packet::Route;
use crate::pool::Pool;
use crate::transit::Core;

/// Makes calls from one node to one server. A clone is the same client.
#[derive(Clone)]
pub struct Client {
    pub(crate) port: Arc<Port>,
}

/// The connection of a client to the network.
pub(crate) struct Port {
    pub(crate) core: Arc<Core>,
    pub(crate) route: Arc<Route>,
    /// The caller's threads, for `on_reply`.
    pub(crate) pool: Arc<Pool>,
}

impl Client {
    /// The node that the client belongs to.
    pub fn from(&self) -> &str {
        &self.port.route.from
    }

    /// The server that the client calls.
    pub fn to(&self) -> &str {
        &self.port.route.to
    }

    /// Calls `method`. Encodes and sends the arguments at once and never blocks. The future only waits for
    /// the reply.
    ///
    /// The stubs from [`service!`](crate::service!) call this, with types that fit the method.
    #[track_caller]
    pub fn call<A: Message, R: Message>(&self, method: &'static Method, args: &A) -> RpcFuture<R> {
        let args = self.port.core.limits.encode(args).map_err(RpcError::from);
        self.send(method, args, |bytes, limits| Ok(limits.decode(&bytes)?))
    }

    /// Calls `method` with arbitrary bytes as its arguments, and returns the encoded reply. Tests use this to
    /// check how a server handles garbage.
    #[track_caller]
    pub fn call_raw(&self, method: &'static Method, args: Vec<u8>) -> RpcFuture<Vec<u8>> {
        self.send(method, Ok(args), |bytes, _| Ok(bytes))
    }

    #[track_caller]
    fn send<T>(&self, method: &'static Method, args: Result<Vec<u8>>, decode: Decode<T>) -> RpcFuture<T> {
        let Port { core, route, pool } = &*self.port;
        let place = Location::caller();
        let (call, mailbox) = pool.shield(|| core.send(route, method, args, place));
        RpcFuture { port: Arc::clone(&self.port), call, method, mailbox, decode }
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Client(from {} to {})", self.from(), self.to())
    }
}

/// The result of a call that has already been sent.
///
/// Await the result on any executor, block until it comes ([`wait`](Self::wait)), or have a function called
/// with it ([`on_reply`](Self::on_reply)). The future always resolves, at the latest after the [call
/// timeout](crate::NetworkOptions::call_timeout), unless the handler does not return. Dropping it does not
/// recall the request.
#[must_use = "the request has been sent, but no code waits for the reply; `drop` the future if you don't need it"]
pub struct RpcFuture<T> {
    port: Arc<Port>,
    call: CallId,
    method: &'static Method,
    mailbox: Arc<Mailbox>,
    decode: Decode<T>,
}

type Decode<T> = fn(Vec<u8>, Limits) -> Result<T>;

impl<T> RpcFuture<T> {
    /// Blocks the thread until the call resolves. Never call this while holding a lock: the reply may depend
    /// on threads that need the lock, and a call can take seconds to fail.
    pub fn wait(self) -> Result<T> {
        let Port { core, pool, .. } = &*self.port;
        let outcome = pool.shield(|| self.mailbox.wait(core.options.linger));
        hand_over(self.call.0);
        (self.decode)(outcome?, core.limits)
    }

    /// Resolves [`TimedOut`](crate::RpcError::TimedOut) after `time`, counted from now, and after at least
    /// 0.1 ms, if the call has not resolved by then. A later reply is discarded.
    pub fn timeout(self, time: Duration) -> Self {
        let Port { core, route, pool } = &*self.port;
        pool.shield(|| core.give_up_after(route, self.call, time));
        self
    }
}

impl<T: 'static> RpcFuture<T> {
    /// Calls `f` with the result, on a thread of the caller's node, where it may lock and block. If the call
    /// has already resolved, `f` is queued at once: it never runs inside this function, so the caller may hold a
    /// lock that `f` takes. It also runs if the client is closed.
    pub fn on_reply(self, f: impl FnOnce(Result<T>) + Send + 'static) {
        let Port { core, pool, .. } = &*self.port;
        let (decode, limits, call) = (self.decode, core.limits, self.call);
        let callback = Box::new(move |outcome: Outcome| {
            let result = outcome.and_then(|bytes| decode(bytes, limits));
            hand_over(call.0);
            f(result);
        });
        pool.shield(|| self.mailbox.on_reply(pool, callback));
    }
}

impl<T> Future for RpcFuture<T> {
    type Output = Result<T>;

    /// # Panics
    ///
    /// Panics if polled again after it was ready.
    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<T>> {
        let outcome = self.port.pool.shield(|| self.mailbox.poll(context));
        outcome.map(|outcome| {
            hand_over(self.call.0);
            (self.decode)(outcome?, self.port.core.limits)
        })
    }
}

impl<T> fmt::Debug for RpcFuture<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RpcFuture { port, call, method, .. } = self;
        write!(f, "RpcFuture({call}: {method} from {} to {})", port.route.from, port.route.to)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;
    use crate::{Faults, Network, NetworkOptions, Notice, Server, Threads};

    crate::service! {
        service "echo" {
            trait Echo; client EchoClient;
            rpc echo(u32) -> u32;
        }
    }

    #[derive(Clone)]
    struct Echoes;

    impl Echo for Echoes {
        fn echo(&self, n: u32) -> crate::Result<u32> {
            Ok(n)
        }
    }

    fn network() -> (Network, EchoClient) {
        let network = Network::new(NetworkOptions::default());
        let mut server = Server::new("server", Arc::new(Threads));
        server.add(Echoes.into_service());
        network.add_server(server);
        let client = network.client("client", "server", Arc::new(Threads));
        network.enable(&client, true);
        (network, EchoClient::new(client))
    }

    #[test]
    fn observers_get_the_line_that_calls_a_stub() {
        struct Lines(parking_lot::Mutex<Vec<(&'static str, u32)>>);
        impl crate::Observer for Lines {
            fn observe(&self, _: &crate::Event<'_>) {}

            fn observe_call(&self, _: &crate::Event<'_>, place: &'static Location<'static>) {
                self.0.lock().push((place.file(), place.line()));
            }
        }
        let ((network, client), lines) = (network(), Arc::new(Lines(Default::default())));
        network.observe(lines.clone());
        let (reply, line) = (client.echo(&1), line!());
        assert_eq!((reply.wait(), &lines.0.lock()[..]), (Ok(1), &[(file!(), line)][..]));
    }

    /// Regression test: each timeout left an event in the timer, and woke its thread.
    #[test]
    fn timeouts_of_answered_calls_do_not_pile_up() {
        let (network, client) = network();
        for n in 0..50 {
            assert_eq!(client.echo(&n).timeout(Duration::from_secs(5)).wait(), Ok(n));
        }
        let events = network.core.timer.len();
        assert!(events <= 2, "{events} events for a link that is watched by two at most");
    }

    #[test]
    fn each_of_several_timeouts_of_a_link_is_kept() {
        let (network, client) = network();
        network.set_faults(Faults {
            request_loss: 1.0,
            loss_notice: Notice::ByTimeout,
            ..Faults::reliable()
        });
        let start = Instant::now();
        let after = |ms| (Duration::from_millis(ms), client.echo(&7).timeout(Duration::from_millis(ms)));
        let calls: [(Duration, RpcFuture<u32>); 3] = [after(60), after(20), after(40)];
        for (time, call) in calls {
            assert_eq!(call.wait(), Err(RpcError::TimedOut));
            let took = start.elapsed();
            assert!(time <= took && took < Duration::from_secs(5), "{time:?} took {took:?}");
        }
    }
}
