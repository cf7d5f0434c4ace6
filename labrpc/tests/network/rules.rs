//! The stack of rules: its order, its owners, and what observers see of it.

use std::sync::Arc;
use std::time::Duration;

use labrpc::{Envelope, Event, Fate, Faults, NetworkOptions, Notice, Observer, Priority, RpcError, RuleId};
use parking_lot::Mutex;

use crate::common::*;

fn deliver(_: &Envelope<'_>) -> Option<Fate> {
    Some(Fate::Deliver)
}

fn lose(_: &Envelope<'_>) -> Option<Fate> {
    Some(Fate::Drop(Notice::AtOnce))
}

fn is_answered(world: &World) -> bool {
    let answer = world.calls.next(&Number(1)).wait();
    assert!(matches!(answer, Ok(Number(2)) | Err(RpcError::Lost)), "{answer:?}");
    answer.is_ok()
}

#[test]
fn the_highest_and_then_the_newest_rule_decides() {
    let world = World::new();
    let (one, other) = (world.network.rules(), world.network.rules());
    one.add(Priority::Normal, "lose", lose);
    other.add(Priority::Low, "yields", deliver);
    other.add(Priority::High, "has no opinion", |_| None);
    assert!(!is_answered(&world));
    let newer = other.add(Priority::Normal, "is newer", deliver);
    assert!(is_answered(&world));
    other.remove(&[newer]);
    assert!(!is_answered(&world));
    other.add(Priority::High, "is higher", deliver);
    one.add(Priority::Normal, "is newer still", lose);
    assert!(is_answered(&world));
}

#[test]
fn an_owner_ends_only_its_own_rules() {
    let world = World::new();
    let (one, other) = (world.network.rules(), world.network.rules());
    let id = one.add(Priority::Low, "lose", lose);
    other.remove(&[id]);
    other.replace(Priority::High, "has no opinion", |_| None);
    other.clear();
    world.network.intercept(|_| Fate::Deliver);
    assert!(is_answered(&world));
    world.network.intercept(|_| Fate::Default);
    assert!(!is_answered(&world));
    one.clear();
    assert!(is_answered(&world));
}

#[test]
fn added_faults_leave_those_of_the_network_in_force() {
    let (world, certain) = (World::new(), Faults { reply_loss: 1.0, ..Faults::reliable() });
    let rules = world.network.rules();
    rules.add_faults("certain loss", certain.clone());
    assert!(!is_answered(&world));
    rules.clear();
    assert!(is_answered(&world));
    world.network.set_faults(certain);
    rules.add_faults("no loss", Faults::reliable());
    assert!(!is_answered(&world));
    rules.clear();
    assert!(!is_answered(&world));
}

#[test]
fn an_owner_releases_only_what_its_rules_have_held() {
    let world = World::new();
    let (one, other) = (world.network.rules(), world.network.rules());
    one.add(Priority::Normal, "hold", |_| Some(Fate::Hold));
    let call = world.calls.next(&Number(1));
    one.clear();
    assert_eq!((one.held().len(), other.release(), one.release(), one.release()), (1, 0, 1, 0));
    assert_eq!(call.wait(), Ok(Number(2)));
}

#[test]
fn observers_see_each_rule_begin_and_end() {
    struct Rules(Mutex<Vec<(RuleId, Option<String>)>>);

    impl Observer for Rules {
        fn observe(&self, _: &Event<'_>) {}

        fn observe_rule(&self, id: RuleId, name: Option<&str>) {
            self.0.lock().push((id, name.map(str::to_owned)));
        }
    }

    let (world, seen) = (World::new(), Arc::new(Rules(Mutex::default())));
    world.network.observe(seen.clone());
    let first = world.network.script().add(Priority::Normal, "first", lose);
    world.network.intercept(|_| Fate::Deliver);
    let seen = seen.0.lock();
    assert_eq!(seen[..2], [(first, Some("first".into())), (first, None)]);
    assert!(seen[2].1.as_ref().is_some_and(|name| name.contains("rules.rs:")), "{seen:?}");
}

#[test]
fn a_message_on_its_way_can_be_held_copied_and_discarded() {
    let latency = Duration::from_secs(3600);
    let world = World::with(NetworkOptions { latency: latency..=latency, ..NetworkOptions::default() });
    let (rules, call) = (world.network.rules(), world.calls.next(&Number(1)));
    rules.hold_in_transit();
    let [original] = rules.held()[..] else { panic!("{:?}", rules.held()) };
    let copy = world.network.duplicate(original).unwrap();
    assert!(world.network.discard_now(original) && !world.network.discard_now(original));
    // The call once failed with the first of its copies.
    let answer = received(call);
    assert!(answer.recv_timeout(Duration::from_millis(100)).is_err());
    let last = world.network.duplicate(copy).unwrap();
    rules.add(Priority::Normal, "hold", |_| Some(Fate::Hold));
    assert!(world.network.release(copy));
    until(|| rules.held().len() == 2);
    assert!(world.network.discard_now(last) && world.network.discard_now(rules.held()[0]));
    assert_eq!((answer.recv().unwrap(), world.started()), (Err(RpcError::Lost), 1));
}

/// A sender that was preempted while the rules were asked once left its message held for ever.
#[test]
fn a_release_includes_a_message_that_is_about_to_be_held() {
    let world = World::new();
    let rules = world.network.rules();
    let meanwhile = rules.clone();
    rules.add(Priority::Normal, "hold", move |_| {
        meanwhile.clear();
        meanwhile.release();
        Some(Fate::Hold)
    });
    let call = world.calls.next(&Number(1));
    assert_eq!(rules.held(), []);
    assert_eq!(call.wait(), Ok(Number(2)));
}

#[test]
fn a_call_does_not_time_out_while_its_timeouts_are_stopped() {
    in_virtual_time(|| {
        let call_timeout = Duration::from_millis(50);
        let world = World::with(NetworkOptions { call_timeout, ..NetworkOptions::default() });
        world.network.rules().add(Priority::Low, "hold", |_| Some(Fate::Hold));
        world.network.set_timeouts_stopped("client", true);
        let answer = received(world.calls.next(&Number(1)));
        assert!(answer.recv_timeout(4 * call_timeout).is_err());
        world.network.set_timeouts_stopped("client", false);
        assert_eq!(answer.recv().unwrap(), Err(RpcError::TimedOut));
    });
}

#[test]
fn the_time_of_a_call_made_during_a_stop_begins_at_its_end() {
    in_virtual_time(|| {
        let world = World::with(NetworkOptions { call_timeout: 2 * SOON, ..NetworkOptions::default() });
        world.network.intercept(|_| Fate::Hold);
        world.network.set_timeouts_stopped("client", true);
        std::thread::sleep(3 * SOON);
        let calls = [world.calls.next(&Number(1)).timeout(SOON), world.calls.next(&Number(1))];
        std::thread::sleep(SOON);
        world.network.set_timeouts_stopped("client", false);
        for call in calls {
            let (answer, time) = timed(|| call.wait());
            assert_eq!(answer, Err(RpcError::TimedOut));
            assert!(time.abs_diff(SOON) < SOON / 2, "{time:?}");
        }
    });
}
