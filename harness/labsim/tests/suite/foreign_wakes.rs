//! The report of a failed run names threads that have woken those of another node.

use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::Duration;

use labsim::node::Node;
use labsim::{Options, Test};

#[test]
fn a_shared_worker_is_reported_but_no_lock_and_no_network() {
    let test = Test::new("foreign_wakes::a_shared_worker_is_reported_but_no_lock_and_no_network");
    let test = test.options(Options::new(0)).runs(3).after(|report| {
        // In some schedules one `send` wakes the worker twice. Different sends have different stacks.
        report.foreign_wakes.dedup_by(|a, b| a.waker.stack == b.waker.stack && a.woken.name == b.woken.name);
        let found = report.foreign_wakes.iter().map(|it| (&*it.waker.node, &*it.woken.name));
        assert_eq!(Vec::from_iter(found), [("guest", "worker")]);
        report.result = Ok(String::new());
    });
    test.run(|_| -> String {
        let [owner, guest] = ["owner", "guest"].map(Node::new);
        [&owner, &guest].into_iter().for_each(Node::watch_locks);
        let pause = || thread::sleep(Duration::from_millis(10));
        let ((jobs, inbox), lock) = (mpsc::channel(), Arc::new(Mutex::new(())));
        let (guard, shared) = (lock.lock(), lock.clone());
        owner.spawn("worker".into(), move || inbox.iter().count()).unwrap();
        owner.spawn("locker".into(), move || drop(shared.lock())).unwrap();
        static IDS: parking_lot::Mutex<u64> = parking_lot::Mutex::new(0);
        let ids = IDS.lock();
        owner.spawn("counter".into(), || *IDS.lock() += 1).unwrap();
        pause();
        guest.visit(|| drop((guard, ids)));
        guest.visit(|| labsim::no_preempt(|| jobs.send(()))).unwrap();
        pause();
        owner.visit(|| jobs.send(())).unwrap();
        pause();
        owner.crash_hard();
        guest.visit(|| jobs.send(())).unwrap();
        labsim::fail("only a failed run has this report".to_string())
    });
}
