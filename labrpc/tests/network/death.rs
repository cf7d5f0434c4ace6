//! Servers, links, clients and networks that end during calls.

use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use labrpc::{Fate, Faults, Kind, NetworkOptions, Notice, Reason, RpcError, Step};

use crate::common::*;
use crate::recorder::{Recorder, Slow};

const ZERO: Duration = Duration::ZERO;
const MOMENT: Duration = Duration::from_millis(30);

/// An event that ends a call before its reply has come.
#[derive(Clone, Copy, Debug)]
enum End {
    Cut,
    Deleted,
    /// A new server with the same name takes the server's place.
    Replaced,
}

const ENDS: [End; 3] = [End::Cut, End::Deleted, End::Replaced];

impl End {
    fn happens(self, world: &World) {
        match self {
            End::Cut => world.network.enable(&world.client, false),
            End::Deleted => world.network.delete_server("server"),
            End::Replaced => world.start_server(),
        }
    }

    /// The last step of a message that was on its way or not yet sent.
    fn of_message(self) -> Step {
        Step::Dropped(if matches!(self, End::Cut) { Reason::LinkCut } else { Reason::ServerDeleted })
    }
}

/// An earlier network delivered replies of servers that had been deleted while the handler ran. A client then
/// took a write for completed that the restarted server did not have.
#[test]
fn a_call_ends_while_its_handler_runs_and_the_reply_is_never_delivered() {
    in_virtual_time(|| {
        for end in ENDS {
            for (world, asynchronous) in [
                (World::new(), false),
                (World::new(), true),
                (World::instant(), false),
                (World::instant(), true),
            ] {
                let recorder = Recorder::on(&world.network);
                let call = if asynchronous { TestClient::async_gate } else { TestClient::gate };
                let reply = call(&world.calls, &Number(0));
                until(|| world.network.total().delivered == 1);
                let (reply, time) = timed(|| {
                    end.happens(&world);
                    reply.wait()
                });
                assert_eq!(reply, Err(RpcError::Lost));
                assert!(time < SOON, "{end:?}: {time:?}");
                world.tester.gates.open(1);
                let ends = recorder.until_ends(2);
                assert_eq!([ends[0].step, ends[1].step], [Step::Delivered, end.of_message()]);
                assert_eq!(world.network.total().replies, 0);
            }
        }
    });
}

#[test]
fn a_call_ends_while_a_message_is_on_its_way() {
    in_virtual_time(|| {
        let check = |kind: Kind, handlers: usize, end: End| {
            let world = World::new();
            let recorder = Recorder::on(&world.network);
            world.network.intercept(move |envelope| match envelope.kind {
                its if its == kind => Fate::Delay(SOON),
                _ => Fate::Deliver,
            });
            let reply = world.calls.next(&Number(0));
            until(|| recorder.steps().contains(&(kind, Step::Delayed(SOON))));
            end.happens(&world);
            assert_eq!(reply.wait(), Err(RpcError::Lost));
            assert_eq!(recorder.until_ends(1 + handlers)[handlers].step, end.of_message());
            assert_eq!(world.started(), handlers);
        };
        thread::scope(|scope| {
            for (kind, handlers) in [(Kind::Request, 0), (Kind::Reply, 1)] {
                for end in ENDS {
                    scope.spawn(move || check(kind, handlers, end));
                }
            }
        });
    });
}

/// Deletes servers at any moment of many calls. Once `delete_server` has returned, no call resolves with a
/// reply.
#[test]
fn no_call_succeeds_once_delete_server_has_returned() {
    let world = World::instant();
    for _ in 0..200 {
        world.start_server();
        let (sender, replies) = mpsc::channel();
        thread::scope(|scope| {
            let calls = &world.calls;
            scope.spawn(move || {
                for i in 0..50 {
                    sender.send(calls.reverse(&text(&i.to_string()))).unwrap();
                }
            });
            thread::yield_now();
            world.network.delete_server("server");
            let counted = world.network.total().replies;
            thread::yield_now();
            assert_eq!(world.network.total().replies, counted);
        });
        drop(replies);
    }
}

/// Two bugs of the past. A request was counted and observed as delivered after the check and without a lock.
/// So it could be counted for the restarted server, or observed after `delete_server` had returned. And a cut
/// could end a call before observers saw it sent.
#[test]
fn a_switch_comes_before_a_step_or_after_it() {
    for (kind, step) in
        [(Kind::Request, Step::Sent), (Kind::Request, Step::Delivered), (Kind::Reply, Step::Delivered)]
    {
        for end in ENDS {
            let world = World::new();
            let (slow, begun) = Slow::on(&world.network, kind, step);
            thread::scope(|scope| {
                scope.spawn(|| drop(world.calls.next(&Number(0))));
                begun.recv_timeout(SOON * 10).unwrap();
                end.happens(&world);
                assert!(slow.is_done(), "{kind:?} {step:?}");
            });
        }
    }
}

#[test]
fn deleting_the_server_ends_a_call_whose_handler_is_stuck() {
    in_virtual_time(|| {
        let world = World::new();
        let reply = world.calls.gate(&Number(0));
        world.tester.gates.until_waiting(1);
        let receiver = received(reply);
        assert!(receiver.recv_timeout(Duration::from_millis(1100)).is_err(), "it is stuck");
        let (_, time) = timed(|| {
            world.network.delete_server("server");
            assert_eq!(receiver.recv().unwrap(), Err(RpcError::Lost));
        });
        assert!(time < SOON, "{time:?}");
        world.tester.gates.open(1);
    });
}

#[test]
fn a_cut_of_one_client_leaves_the_others_alone() {
    let world = World::new();
    let other = world.client("other").gate(&Number(0));
    let cut = world.calls.gate(&Number(0));
    world.tester.gates.until_waiting(2);
    world.network.enable(&world.client, false);
    assert_eq!(cut.wait(), Err(RpcError::Lost));
    world.tester.gates.open(1);
    assert_eq!(other.wait(), Ok(Number(0)));
}

#[test]
fn closing_ends_pending_and_later_calls() {
    in_virtual_time(|| {
        let world = World::new();
        let recorder = Recorder::on(&world.network);
        let reply = world.calls.gate(&Number(0));
        world.tester.gates.until_waiting(1);
        world.network.close(&world.client);
        assert_eq!(reply.wait(), Err(RpcError::Stopped));
        let (late, time) = timed(|| world.calls.next(&Number(0)).wait());
        assert_eq!(late, Err(RpcError::Stopped));
        assert!((Duration::from_micros(100)..SOON).contains(&time), "{time:?}");
        world.tester.gates.open(1);
        let ends = recorder.until_ends(3);
        assert_eq!(ends[1].step, Step::Dropped(Reason::CallerClosed), "the later call: {ends:?}");
        assert_eq!(ends[2].step, Step::Dropped(Reason::CallerClosed), "the reply: {ends:?}");
        world.network.close(&world.client);
    });
}

#[test]
fn later_calls_of_a_retired_client_fail_unobserved() {
    let world = World::new();
    let recorder = Recorder::on(&world.network);
    world.network.retire(&world.client);
    assert_eq!(world.calls.next(&Number(0)).wait(), Err(RpcError::Stopped));
    assert_eq!(recorder.steps(), []);
}

#[test]
fn closing_ends_calls_that_cannot_be_delivered() {
    in_virtual_time(|| {
        let world = World::new();
        world.network.set_faults(Faults { long_delays: true, ..Faults::reliable() });
        world.network.enable(&world.client, false);
        let replies: Vec<_> = (0..20).map(|i| world.calls.next(&Number(i))).collect();
        let (_, time) = timed(|| {
            world.network.close(&world.client);
            for reply in replies {
                assert_eq!(reply.wait(), Err(RpcError::Stopped));
            }
        });
        assert!(time < SOON, "{time:?}");
    });
}

#[test]
fn the_end_of_the_network_ends_all_calls() {
    let World { network, tester, calls, .. } = World::new();
    let recorder = Recorder::on(&network);
    let running = calls.gate(&Number(0));
    tester.gates.until_waiting(1);
    network.intercept(|envelope| match envelope.method.method {
        "letters" => Fate::Hold,
        _ => Fate::Delay(SOON * 100),
    });
    let (held, under_way) = (calls.letters(&Number(1)), calls.next(&Number(0)));
    drop(network);
    for outcome in [running.wait().err(), held.wait().err(), under_way.wait().err()] {
        assert_eq!(outcome, Some(RpcError::Stopped));
    }
    assert_eq!(calls.next(&Number(0)).wait(), Err(RpcError::Stopped));
    tester.gates.open(1);
    let ends = recorder.until_ends(5);
    let stopped = ends.iter().filter(|end| end.step == Step::Dropped(Reason::NetworkStopped)).count();
    assert_eq!(stopped, 2, "the held message and the one under way: {ends:?}");
    recorder.check_conservation();
}

/// Regression test: a message that was held just after the ending network had released all held messages was
/// never released. It kept its call alive, the call its client, and the client the rest of the network, which
/// kept the message.
#[test]
fn a_message_held_while_the_network_ends_keeps_nothing_alive() {
    let World { network, caller, calls, client, .. } = World::new();
    let recorder = Recorder::on(&network);
    let gates = Arc::new(Gates::default());
    let interceptors = Arc::clone(&gates);
    network.intercept(move |_| {
        interceptors.pass(0);
        Fate::Hold
    });
    let call = thread::spawn(move || calls.next(&Number(0)).wait());
    gates.until_waiting(1);
    drop(network);
    gates.open(1);
    assert_eq!(call.join().unwrap(), Err(RpcError::Stopped));
    assert_eq!(recorder.steps().last(), Some(&(Kind::Request, Step::Dropped(Reason::NetworkStopped))));
    drop(client);
    assert_eq!(Arc::strong_count(&caller), 1, "only the test has the node still");
}

/// All faults and fates, cuts, restarts and closed clients at once. Each call must resolve, and each message
/// must have one beginning and one end.
#[test]
fn calls_resolve_and_messages_end_under_all_faults() {
    for options in [NetworkOptions::default(), NetworkOptions { latency: ZERO..=ZERO, ..Default::default() }]
    {
        let world = World::with(NetworkOptions { call_timeout: MOMENT * 5, ..options });
        let recorder = Recorder::on(&world.network);
        world.network.set_faults(Faults {
            duplicate: 0.1,
            long_request_delay: 0.1,
            long_request_delay_range: ZERO..=MOMENT,
            long_reordering: true,
            ..Faults::unreliable()
        });
        world.network.intercept(|envelope| match envelope.id.0 % 20 {
            0 => Fate::Hold,
            1 => Fate::Drop(Notice::ByTimeout),
            2 => Fate::Duplicate(2),
            3 => Fate::Delay(MOMENT),
            _ => Fate::Default,
        });
        let mut replies = Vec::new();
        for round in 0..20 {
            let client = world.network.client("client", "server", world.caller.clone());
            let calls = TestClient::new(client.clone());
            for i in 0..20 {
                world.network.enable(&client, i % 10 != 9);
                replies.push(received(calls.reverse(&text("ab"))));
                replies.push(received(calls.letters(&Number(i))));
            }
            match round % 4 {
                0 => world.network.delete_server("server"),
                1 => world.start_server(),
                2 => world.network.close(&client),
                _ => (),
            }
            let held = recorder.records().into_iter().filter(|record| record.step == Step::Held);
            for record in held.filter(|record| record.id.0 % 40 == 0) {
                world.network.release(record.id);
            }
            thread::sleep(MOMENT / 10);
        }
        for reply in replies {
            assert!(reply.recv_timeout(SOON * 10).is_ok(), "the call resolves");
        }
        let World { network, server, caller, .. } = world;
        drop(network);
        until(|| server.alive.load(SeqCst) + caller.alive.load(SeqCst) == 0);
        recorder.check_conservation();
    }
}
