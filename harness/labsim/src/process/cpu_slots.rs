//! Slots that all processes of a user share. They limit the number of concurrent simulated runs to the number
//! of processors, whatever the number of test threads and test processes.
//!
//! The pool is a System V semaphore. The system serves waiting processes in the order of their arrival, and
//! releases the slots of a process when it ends, for any reason. It needs no file: a set of three numbers
//! remains until the machine restarts. If the semaphore is not available, runs start without slots, which
//! only affects speed.

use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};
use std::time::Duration;
use std::{ptr, thread};

use libc::{c_int, c_short, c_ushort, key_t, sembuf};

use super::host::Host;

/// A longer wait is reported to the user.
const PATIENCE: Duration = Duration::from_secs(5);

/// The semaphores of a pool. This one counts the free slots.
const FREE: c_ushort = 0;
/// This one is 1 once the slots have been added to the pool.
const FILLED: c_ushort = 1;
/// This one is 1 while a process collects all slots. Two processes that did so at once would wait for each
/// other's slots.
const COLLECTED: c_ushort = 2;

/// The number of runs in progress in this process.
static UNDER_WAY: AtomicUsize = AtomicUsize::new(0);

/// The number of slots. Computed once, because the system reads several files for it.
pub(crate) fn count() -> usize {
    static COUNT: OnceLock<usize> = OnceLock::new();
    *COUNT.get_or_init(|| {
        let there_are = thread::available_parallelism().map_or(1, usize::from);
        Host::get().slots.unwrap_or(there_are).clamp(1, there_are)
    })
}

/// Waits for a slot. Calls `waits` if this takes long and this process has no run in progress.
pub(crate) fn take_one(waits: &dyn Fn()) -> Slots {
    Slots::new(Pool::of_user().and_then(|pool| pool.take_one(waits)).unwrap_or_default())
}

/// Waits for all slots, which the real-time runs of this process then share, because they need the machine
/// for themselves. Calls `waits` as [`take_one`] does.
pub(crate) fn share_all(waits: &dyn Fn()) -> Arc<Slots> {
    static ALL: Mutex<Weak<Slots>> = Mutex::new(Weak::new());
    let mut all = ALL.lock().unwrap_or_else(PoisonError::into_inner);
    all.upgrade().unwrap_or_else(|| {
        let pool = Pool::of_user().ok().filter(|_| !Host::get().shares_processors);
        let taken = Arc::new(Slots::new(pool.and_then(|pool| pool.take_all(waits).ok()).unwrap_or_default()));
        *all = Arc::downgrade(&taken);
        taken
    })
}

/// The permission to run. Dropping it releases the slots.
#[derive(Debug)]
pub(crate) struct Slots(#[expect(dead_code, reason = "held, not read")] Vec<Taken>);

impl Slots {
    fn new(taken: Vec<Taken>) -> Slots {
        UNDER_WAY.fetch_add(1, Ordering::Relaxed);
        Slots(taken)
    }
}

impl Drop for Slots {
    fn drop(&mut self) {
        UNDER_WAY.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A change to a semaphore that is undone when this is dropped.
#[derive(Debug)]
struct Taken {
    pool: Pool,
    semaphore: c_ushort,
    change: c_short,
}

#[derive(Clone, Copy, Debug)]
struct Pool {
    id: c_int,
    size: c_short,
}

/// The key of the pool for this user and this set of processors, with this number of slots. Processes on
/// other processors do not compete with these.
fn key(size: usize) -> key_t {
    // SAFETY: the system writes at most the given number of bytes. The other calls only read.
    let (user, processors): (_, Vec<usize>) = unsafe {
        let mut set: libc::cpu_set_t = std::mem::zeroed();
        libc::sched_getaffinity(0, size_of_val(&set), &mut set);
        let all = 0..libc::CPU_SETSIZE as usize;
        (libc::getuid(), all.filter(|processor| libc::CPU_ISSET(*processor, &set)).collect())
    };
    let mix = |key: u32, part: usize| (key ^ part as u32).wrapping_mul(0x9e37_79b1).rotate_left(15);
    [size].into_iter().chain(processors).fold(user ^ u32::from_be_bytes(*b"labs"), mix) as key_t
}

impl Pool {
    fn of_user() -> io::Result<Pool> {
        let size = count();
        Pool::open(key(size), size)
    }

    /// Opens the pool with this key, or creates it.
    fn open(key: key_t, size: usize) -> io::Result<Pool> {
        let size = c_short::try_from(size).unwrap_or(c_short::MAX);
        // SAFETY: no memory is passed.
        let id = unsafe { libc::semget(key, 3, libc::IPC_CREAT | 0o600) };
        if id < 0 {
            return Err(io::Error::last_os_error());
        }
        let pool = Pool { id, size };
        // New semaphores are 0. These changes are atomic, so only the first process adds the slots.
        match pool.change(&[(FILLED, 0), (FILLED, 1), (FREE, size)], libc::IPC_NOWAIT, None) {
            Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
            _ => Ok(pool),
        }
    }

    fn take_one(self, waits: &dyn Fn()) -> io::Result<Vec<Taken>> {
        Ok(vec![self.take(&[(FREE, -1)], waits)?])
    }

    fn take_all(self, waits: &dyn Fn()) -> io::Result<Vec<Taken>> {
        let mut taken = vec![self.take(&[(COLLECTED, 0), (COLLECTED, 1)], waits)?];
        for _ in 0..self.size {
            taken.push(self.take(&[(FREE, -1)], waits)?);
        }
        Ok(taken)
    }

    /// Applies all changes as soon as they are possible, in the order of arrival. The last one is undone when
    /// the result is dropped.
    fn take(self, changes: &[(c_ushort, c_short)], waits: &dyn Fn()) -> io::Result<Taken> {
        let undone = libc::SEM_UNDO;
        match self.change(changes, undone, Some(PATIENCE)) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                if UNDER_WAY.load(Ordering::Relaxed) == 0 {
                    waits();
                }
                self.change(changes, undone, None)?;
            }
            other => other?,
        }
        let (semaphore, change) = changes[changes.len() - 1];
        Ok(Taken { pool: self, semaphore, change })
    }

    /// Adds each number to its semaphore, which must not become negative. A 0 requires that the semaphore is
    /// 0. All changes are applied at once, as soon as this is possible.
    fn change(
        self,
        changes: &[(c_ushort, c_short)],
        flags: c_int,
        patience: Option<Duration>,
    ) -> io::Result<()> {
        unsafe extern "C" {
            fn semtimedop(
                id: c_int,
                operations: *mut sembuf,
                count: usize,
                timeout: *const libc::timespec,
            ) -> c_int;
        }
        let operation = |&(sem_num, sem_op)| sembuf { sem_num, sem_op, sem_flg: flags as c_short };
        let mut operations: Vec<sembuf> = changes.iter().map(operation).collect();
        let timeout = patience.map(|time| libc::timespec { tv_sec: time.as_secs() as _, tv_nsec: 0 });
        let timeout = timeout.as_ref().map_or(ptr::null(), ptr::from_ref);
        loop {
            // SAFETY: reads as many operations as there are, and the timeout.
            if unsafe { semtimedop(self.id, operations.as_mut_ptr(), operations.len(), timeout) } == 0 {
                return Ok(());
            }
            let error = io::Error::last_os_error();
            if error.kind() != ErrorKind::Interrupted {
                return Err(error);
            }
        }
    }
}

impl Drop for Taken {
    fn drop(&mut self) {
        // If the pool no longer exists, there is nothing to release.
        let _ = self.pool.change(&[(self.semaphore, -self.change)], libc::SEM_UNDO, None);
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, OpenOptions};
    use std::io::{BufRead, BufReader, Write};
    use std::process::{Child, Command, Stdio};
    use std::sync::mpsc;
    use std::time::Instant;

    use super::*;

    /// Passes a pool and a file to the child processes of a test.
    const POOL_VARIABLE: &str = "LABSIM_TEST_OF_SLOTS";
    const LONG: Duration = Duration::from_secs(120);

    /// A separate pool for one test, removed at its end.
    struct Own(key_t, Pool);

    impl Own {
        fn new(number: u32, size: usize) -> Own {
            let key = (std::process::id() ^ (number << 24)) as key_t;
            Own(key, Pool::open(key, size).expect("a semaphore"))
        }

        fn ask(&self, semaphore: c_ushort, what: c_int) -> c_int {
            // SAFETY: these queries take no argument.
            unsafe { libc::semctl(self.1.id, semaphore.into(), what) }
        }

        fn wait_for(&self, semaphore: c_ushort, what: c_int, value: c_int) {
            let start = Instant::now();
            while self.ask(semaphore, what) != value {
                assert!(start.elapsed() < LONG, "it is {}, not {value}", self.ask(semaphore, what));
                thread::sleep(Duration::from_millis(1));
            }
        }

        /// Runs `test` of this file in its own process, which uses the pool. Its output can be read.
        fn process(&self, test: &str, file: &str) -> Child {
            let mut command = Command::new(std::env::current_exe().expect("this executable"));
            let (_, module) = module_path!().split_once("::").unwrap();
            command.args(["--exact", &format!("{module}::{test}"), "--nocapture"]);
            command.env(POOL_VARIABLE, format!("{} {} {file}", self.0, self.1.size));
            command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("a process")
        }

        /// In such a process: returns the pool and the file.
        fn inherited() -> Option<(Pool, String)> {
            let inherited = std::env::var(POOL_VARIABLE).ok()?;
            let mut words = inherited.splitn(3, ' ');
            let mut word = || words.next().expect("three words");
            let [key, size, file] = [word(), word(), word()];
            let pool = Pool::open(key.parse().expect("a key"), size.parse().expect("a size"));
            Some((pool.expect("a semaphore"), file.to_owned()))
        }
    }

    impl Drop for Own {
        fn drop(&mut self) {
            self.ask(0, libc::IPC_RMID);
        }
    }

    #[test]
    fn threads_get_slots_in_the_order_of_their_requests() {
        let own = Own::new(1, 1);
        let slot = own.1.take_one(&|| ()).unwrap();
        let (sender, receiver) = mpsc::channel();
        thread::scope(|scope| {
            for number in 0..20 {
                let (pool, sender) = (own.1, sender.clone());
                scope.spawn(move || {
                    let slot = pool.take_one(&|| ()).unwrap();
                    sender.send(number).unwrap();
                    drop(slot);
                });
                own.wait_for(FREE, libc::GETNCNT, number + 1);
            }
            drop(slot);
            let served: Vec<c_int> = (0..20).map(|_| receiver.recv_timeout(LONG).unwrap()).collect();
            assert!(served.is_sorted(), "{served:?}");
        });
    }

    /// Part of the test below: 40 threads take turns and record when each begins and ends.
    #[test]
    fn a_process_of_many() {
        let Some((pool, file)) = Own::inherited() else { return };
        let (sender, receiver) = mpsc::channel();
        for _ in 0..40 {
            let (sender, mut log) = (sender.clone(), OpenOptions::new().append(true).open(&file).unwrap());
            thread::spawn(move || {
                for _ in 0..10 {
                    let slot = pool.take_one(&|| ()).unwrap();
                    log.write_all(b"+").unwrap();
                    thread::yield_now();
                    log.write_all(b"-").unwrap();
                    drop(slot);
                }
                sender.send(()).unwrap();
            });
        }
        (0..40).for_each(|_| receiver.recv_timeout(LONG).expect("every thread has its turns"));
    }

    #[test]
    fn no_slot_is_lost_with_200_threads_of_several_processes() {
        let own = Own::new(2, 3);
        let file = std::env::temp_dir().join(format!("labsim-slots-{}", std::process::id()));
        fs::write(&file, "").unwrap();
        let processes: Vec<_> =
            (0..5).map(|_| own.process("a_process_of_many", file.to_str().unwrap())).collect();
        for process in processes {
            let ended = process.wait_with_output().unwrap();
            assert!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
        }
        let log = fs::read(&file).unwrap();
        fs::remove_file(&file).unwrap();
        assert_eq!(log.len(), 5 * 40 * 10 * 2);
        let under_way = log.iter().scan(0, |under_way, sign| {
            *under_way += if *sign == b'+' { 1 } else { -1 };
            Some(*under_way)
        });
        assert!(under_way.max() <= Some(3), "no more at a time than there are slots");
        assert_eq!(own.ask(FREE, libc::GETVAL), 3);
    }

    /// Part of the test below.
    #[test]
    fn a_process_that_hangs() {
        let Some((pool, _)) = Own::inherited() else { return };
        let _all = pool.take_all(&|| ()).unwrap();
        thread::sleep(LONG);
    }

    #[test]
    fn slots_of_a_killed_process_become_free() {
        let own = Own::new(3, 2);
        let mut process = own.process("a_process_that_hangs", "");
        own.wait_for(FREE, libc::GETVAL, 0);
        process.kill().unwrap();
        process.wait().unwrap();
        assert_eq!(own.1.take_all(&|| ()).unwrap().len(), 3);
    }

    /// Part of the test below.
    #[test]
    fn a_process_that_waits() {
        let Some((pool, _)) = Own::inherited() else { return };
        drop(pool.take_one(&|| eprintln!("it waits")).unwrap());
    }

    #[test]
    fn a_long_wait_for_a_slot_is_explained() {
        let own = Own::new(5, 1);
        let slot = own.1.take_one(&|| ()).unwrap();
        let mut process = own.process("a_process_that_waits", "");
        let mut said = String::new();
        BufReader::new(process.stderr.take().unwrap()).read_line(&mut said).unwrap();
        assert!(said.contains("it waits"), "{said}");
        drop(slot);
        assert!(process.wait().unwrap().success());
    }

    #[test]
    fn two_requests_for_all_slots_do_not_block_each_other() {
        let own = Own::new(4, 3);
        let all = own.1.take_all(&|| ()).unwrap();
        assert_eq!(own.ask(FREE, libc::GETVAL), 0);
        thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| (0..50).for_each(|_| drop(own.1.take_all(&|| ()).unwrap())));
                scope.spawn(|| (0..50).for_each(|_| drop(own.1.take_one(&|| ()).unwrap())));
            }
            drop(all);
        });
        assert_eq!(own.ask(FREE, libc::GETVAL), 3);
    }

    /// Regression test: two graders on different processors shared a pool, so they took turns.
    #[test]
    fn each_set_of_processors_has_its_own_pool() {
        let on = |processors: &[usize]| {
            // SAFETY: changes the processors of this thread, which ends soon.
            unsafe {
                let mut set: libc::cpu_set_t = std::mem::zeroed();
                processors.iter().for_each(|processor| libc::CPU_SET(*processor, &mut set));
                (libc::sched_setaffinity(0, size_of_val(&set), &set) == 0).then(|| key(1))
            }
        };
        thread::scope(|scope| {
            let keys = scope.spawn(|| [on(&[0]), on(&[1]), on(&[0])]).join().unwrap();
            // The machine may not allow both processors.
            let [Some(one), Some(other), Some(again)] = keys else { return };
            assert!(one != other && one == again && key(1) != key(2));
        });
    }
}
