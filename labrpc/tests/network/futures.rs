//! The ways to get the result of a call, and when it comes.

use std::sync::atomic::Ordering::SeqCst;
use std::sync::mpsc;
use std::time::Duration;

use futures::executor::{ThreadPool, block_on};
use futures::future::join_all;
use futures::task::SpawnExt;
use labrpc::{NetworkOptions, RpcError, RpcFuture};

use crate::common::*;
use crate::recorder::Slow;

const MS: Duration = Duration::from_millis(1);

const fn is_what_students_need<T: Future + Send + Unpin + 'static>() {}
const _: () = is_what_students_need::<RpcFuture<Number>>();

#[test]
fn futures_need_no_particular_executor() {
    let world = World::new();
    assert_eq!(block_on(world.calls.next(&Number(1))), Ok(Number(2)));
    let all = block_on(join_all((0..50).map(|i| world.calls.next(&Number(i)))));
    assert_eq!(all, (0..50).map(|i| Ok(Number(i + 1))).collect::<Vec<_>>());
    let pool = ThreadPool::builder().pool_size(2).create().unwrap();
    let handle = pool.spawn_with_handle(world.calls.gate(&Number(0))).unwrap();
    world.tester.gates.until_waiting(1);
    world.tester.gates.open(1);
    assert_eq!(block_on(handle), Ok(Number(0)));
}

#[test]
fn a_timeout_ends_the_wait_and_the_late_reply_is_discarded() {
    in_virtual_time(|| {
        let world = World::new();
        let (reply, time) = timed(|| world.calls.gate(&Number(0)).timeout(MS * 30).wait());
        assert_eq!(reply, Err(RpcError::TimedOut));
        assert!((MS * 30..SOON).contains(&time), "{time:?}");
        world.tester.gates.open(1);
        assert_eq!(world.calls.next(&Number(0)).timeout(SOON * 10).wait(), Ok(Number(1)));
        assert_eq!(world.calls.next(&Number(0)).timeout(Duration::MAX).wait(), Ok(Number(1)));
        assert_eq!(world.network.counts("server").replies, 2);
    });
}

/// Regression test: a timeout ended a call sooner than a refusal. A loop of such calls then
/// stopped a clock that moves only while threads wait.
#[test]
fn a_timeout_takes_at_least_as_long_as_a_refusal() {
    in_virtual_time(|| {
        let world = World::new();
        world.network.intercept(|_| labrpc::Fate::Hold);
        for _ in 0..50 {
            let (reply, time) = timed(|| world.calls.next(&Number(0)).timeout(Duration::ZERO).wait());
            assert_eq!(reply, Err(RpcError::TimedOut));
            assert!((MS / 10..SOON).contains(&time), "{time:?}");
        }
    });
}

#[test]
fn a_call_in_a_slow_handler_outlives_its_time() {
    in_virtual_time(|| {
        let world = World::with(NetworkOptions { call_timeout: MS * 50, ..Default::default() });
        for reply in [world.calls.gate(&Number(0)), world.calls.async_gate(&Number(0))] {
            let opener = world.tester.gates.clone();
            let thread = std::thread::spawn(move || {
                std::thread::sleep(MS * 150);
                opener.open(1);
            });
            // Other calls time out in the meantime.
            world.network.intercept(|envelope| match envelope.method.method {
                "next" => labrpc::Fate::Hold,
                _ => labrpc::Fate::Default,
            });
            assert_eq!(world.calls.next(&Number(0)).wait(), Err(RpcError::TimedOut));
            assert_eq!(reply.wait(), Ok(Number(0)));
            thread.join().unwrap();
            world.tester.gates.open(0);
        }
    });
}

/// The reply once had 1 ms to leave, which a thread on a busy machine can miss.
#[test]
fn a_slow_handlers_reply_is_not_timed_out_before_it_leaves() {
    in_virtual_time(|| {
        let world = World::with(NetworkOptions { call_timeout: MS * 50, ..Default::default() });
        world.network.intercept(|envelope| {
            if envelope.kind == labrpc::Kind::Reply {
                std::thread::sleep(MS * 50);
            }
            labrpc::Fate::Default
        });
        let reply = world.calls.async_gate(&Number(0));
        std::thread::sleep(MS * 60);
        world.tester.gates.open(1);
        assert_eq!(reply.wait(), Ok(Number(0)));
    });
}

/// The reply of a slow handler is in transit when another call of the same client times out.
#[test]
fn a_slow_handlers_reply_is_not_timed_out_on_its_way() {
    in_virtual_time(|| {
        let latency = MS * 200..=MS * 200;
        let options = NetworkOptions { latency, call_timeout: MS * 300, ..Default::default() };
        let world = World::with(options);
        let slow = world.calls.gate(&Number(0));
        world.tester.gates.until_waiting(1);
        world.network.intercept(|envelope| match envelope.method.method {
            "next" => labrpc::Fate::Hold,
            _ => labrpc::Fate::Default,
        });
        let other = world.calls.next(&Number(0));
        std::thread::sleep(MS * 200);
        world.tester.gates.open(1);
        assert_eq!(other.wait(), Err(RpcError::TimedOut));
        assert_eq!(slow.wait(), Ok(Number(0)));
    });
}

#[test]
fn a_slow_handlers_reply_that_is_lost_unnoticed_still_ends_the_call() {
    in_virtual_time(|| {
        let world = World::with(NetworkOptions { call_timeout: MS * 50, ..Default::default() });
        for fate in [
            labrpc::Fate::Drop(labrpc::Notice::ByTimeout),
            labrpc::Fate::Hold,
            labrpc::Fate::Delay(SOON * 20),
        ] {
            world.network.intercept(move |envelope| match envelope.kind {
                labrpc::Kind::Request => labrpc::Fate::Default,
                labrpc::Kind::Reply => fate,
            });
            world.tester.gates.open(0);
            let reply = world.calls.gate(&Number(0));
            world.tester.gates.until_waiting(1);
            std::thread::sleep(MS * 100);
            let (reply, time) = timed(|| {
                world.tester.gates.open(1);
                reply.wait()
            });
            assert_eq!(reply, Err(RpcError::TimedOut));
            assert!(time < SOON, "{fate:?}: {time:?}");
        }
    });
}

/// The first reply holds up the network's thread until all other events are due.
#[test]
fn a_reply_that_is_due_in_time_arrives_although_the_network_is_late() {
    in_virtual_time(|| {
        let world = World::with(NetworkOptions { latency: MS * 10..=MS * 10, ..Default::default() });
        let _slow = Slow::on(&world.network, labrpc::Kind::Reply, labrpc::Step::Delivered);
        world.network.intercept(|envelope| match (envelope.kind, envelope.method.method) {
            (labrpc::Kind::Reply, "letters") => labrpc::Fate::Delay(MS * 30),
            _ => labrpc::Fate::Default,
        });
        let first = world.calls.next(&Number(0)).timeout(MS * 30);
        let second = world.calls.letters(&Number(1)).timeout(MS * 80);
        assert_eq!((first.wait(), second.wait()), (Ok(Number(1)), Ok(text("a"))));
    });
}

#[test]
fn callbacks_run_on_the_callers_node() {
    in_virtual_time(|| {
        let world = World::new();
        let (sender, receiver) = mpsc::channel();
        let reply = world.calls.next(&Number(1));
        reply.on_reply(move |reply| {
            sender.send((reply, std::thread::current().name().map(str::to_owned))).unwrap()
        });
        let (reply, thread) = receiver.recv().unwrap();
        assert_eq!(reply, Ok(Number(2)));
        assert_eq!(thread.as_deref(), Some("rpc-0"));
        assert_eq!(world.caller.started.load(SeqCst), 1);
    });
}

#[test]
fn a_callback_may_come_late_and_even_after_the_end() {
    in_virtual_time(|| {
        let world = World::instant();
        let done = world.calls.next(&Number(1));
        let stopped = world.calls.gate(&Number(0));
        world.tester.gates.until_waiting(1);
        world.network.close(&world.client);
        assert_eq!(received(done).recv().unwrap(), Ok(Number(2)));
        world.caller.until_no_threads();
        assert_eq!(received(stopped).recv().unwrap(), Err(RpcError::Stopped));
        world.tester.gates.open(1);
    });
}

#[test]
fn a_callback_may_panic() {
    let world = World::new();
    world.calls.next(&Number(1)).on_reply(|_| panic!("on purpose"));
    assert_eq!(received(world.calls.next(&Number(1))).recv().unwrap(), Ok(Number(2)));
}
