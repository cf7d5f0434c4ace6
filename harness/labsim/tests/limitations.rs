//! A mechanism of the platform that finds nothing says so, and the run keeps its result.
#![cfg(simulated)]

mod common;

use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use common::own_process::alone;
use labsim::node::Node;
use labsim::{Limitation, Options, Test};

#[global_allocator]
static ALLOC: labsim::Alloc = labsim::Alloc;

/// Has the name of `parking_lot`'s slow path, but waits with a record of another layout.
#[inline(never)]
fn lock_slow() {
    loop {
        thread::park();
    }
}

/// The limitations of a run that fails while a thread waits in `wait`.
fn limitations_with_waiter(wait: fn()) -> Vec<Limitation> {
    let report = labsim::run(Options::new(1), move || {
        thread::spawn(wait);
        thread::sleep(Duration::from_secs(2));
        labsim::fail("it still waits".into())
    });
    assert_eq!(report.stuck.len(), 1);
    report.limitations
}

#[test]
fn a_waiter_of_unknown_layout_is_reported() {
    alone(|| {
        let known = limitations_with_waiter(|| {
            let mutex = parking_lot::Mutex::new(());
            let _twice = (mutex.lock(), mutex.lock());
        });
        assert_eq!(known, []);
        assert_eq!(limitations_with_waiter(lock_slow), [Limitation::UnknownLockLayout]);
    });
}

/// Makes one system call fail in this thread and in those that it starts, as a sandbox would. `third`: only
/// calls with this third argument.
fn refuse(call: libc::c_long, third: Option<libc::c_int>) {
    let op = |code: u32, k: u32, jf: u8| libc::sock_filter { code: code as u16, jt: 0, jf, k };
    let load = |offset| op(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset, 0);
    let skip_unless = |value, count| op(libc::BPF_JMP | libc::BPF_JEQ, value, count);
    let mut program = [
        load(0),
        skip_unless(call as u32, 3),
        load(32),
        skip_unless(third.unwrap_or(0) as u32, third.is_some().into()),
        op(libc::BPF_RET, libc::SECCOMP_RET_ERRNO | libc::EPERM as u32, 0),
        op(libc::BPF_RET, libc::SECCOMP_RET_ALLOW, 0),
    ];
    let filter = libc::sock_fprog { len: program.len() as u16, filter: program.as_mut_ptr() };
    // SAFETY: the kernel copies the program.
    unsafe {
        assert_eq!(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
        assert_eq!(libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER, &raw const filter), 0);
    }
}

/// Part of the test below: three runs in which a node stalls, and deadlocks are searched for.
#[test]
fn stalling() {
    if !common::is_inner() {
        return;
    }
    match std::env::var("REFUSE").as_deref() {
        Ok("mprotect") => {
            refuse(libc::SYS_mprotect, Some(libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC))
        }
        Ok("process_vm_readv") => refuse(libc::SYS_process_vm_readv, None),
        _ => {}
    }
    let mut options = Options::new(0);
    options.deadlocks = true;
    Test::new("stalling").runs(3).options(options).run(|_| {
        let (node, count) = (Node::new("server"), Arc::new((Mutex::new(0), parking_lot::Mutex::new(0))));
        node.set_stalls(2, Duration::from_millis(1));
        let add = move || *count.0.lock().unwrap() += *count.1.lock();
        node.spawn("worker".into(), add).unwrap().join().unwrap();
        String::new()
    });
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_refused_system_call_is_noted_once_and_the_test_passes() {
    for (call, says) in [
        ("nothing", None),
        ("mprotect", Some("the system does not let a program change its own code")),
        ("process_vm_readv", Some("the system refuses process_vm_readv")),
    ] {
        let again = common::inner("stalling", &[("REFUSE", call)]);
        assert!(again.passed, "{}", again.text);
        let notes = again.text.lines().filter(|line| line.starts_with("note: "));
        let reasons: Vec<_> = notes.filter_map(|note| Some(note.get(6..)?.rsplit_once(": ")?.1)).collect();
        assert_eq!(reasons, Vec::from_iter(says), "{}", again.text);
    }
}
