//! Finds threads that hang, and shows where they wait.

pub mod blocking_holds;
pub(crate) mod nested_reads;
mod shared_threads;

use labsim::ThreadDump;
use test_cluster::events::Endpoint;
use test_cluster::oracles::rules;
use test_cluster::rule::Violation;
use test_cluster::run::Failure;
use test_cluster::text;
use test_cluster::wording::machine_name;

use super::backtrace;
use blocking_holds::Delay;

/// The name of the harness's threads that ask servers for their state for the report.
const OWN: &str = "report";

/// Finds the threads that hang at the end of a run. `overdue` are those that have outlived their servers.
pub fn stuck(report: &labsim::RunReport<String>, overdue: &[ThreadDump]) -> Stuck {
    let hanging = hanging(&report.stuck, &report.waiting);
    let is_new = |thread: &&ThreadDump| !hanging.all().iter().any(|shown| is_same(shown, thread));
    // All servers run the same code, so show only one thread for each location in it.
    let is_first_there = |thread: &&ThreadDump| {
        overdue.iter().find(|other| other.stack == thread.stack).is_some_and(|first| is_same(first, thread))
    };
    let overdue =
        Vec::from_iter(overdue.iter().filter(is_new).filter(is_first_there).map(backtrace::of_thread));
    let delay = blocking_holds::longest_delay(&report.blocking_holds);
    let sharing = shared_threads::cause(&report.foreign_wakes);
    Stuck { overdue, delay, sharing, ..hanging }
}

/// Selects the threads that hang from those that have waited long for a lock (`at_lock`) or for something else
/// (`waiting`).
pub(super) fn hanging(at_lock: &[ThreadDump], waiting: &[ThreadDump]) -> Stuck {
    let [at_lock, waiting] = [at_lock, waiting].map(|all| all.iter().filter(|thread| runs_own_code(thread)));
    // The harness's own threads, which make the report, only wait because others hang.
    let (own, others): (Vec<_>, Vec<_>) = at_lock.partition(|thread| thread.name == OWN);
    let at_lock = if others.is_empty() { own } else { others };
    // Most threads that wait for something else rightly wait for work. The exceptions are threads that make others
    // wait, and calls that should return at once.
    let holds = |thread: &ThreadDump| at_lock.iter().any(|waits| is_kept_by(waits, thread));
    let (holders, others): (Vec<_>, Vec<_>) = waiting.partition(|&thread| holds(thread));
    let in_calls = others.into_iter().filter(|thread| is_within_a_call(thread));
    // If the thread that holds the lock is shown, the harness's own thread adds nothing.
    let is_explained = |thread: &ThreadDump| holders.iter().any(|holder| is_kept_by(thread, holder));
    let at_lock = at_lock.iter().filter(|thread| thread.name != OWN || !is_explained(thread));
    let at_lock: Vec<ThreadDump> = at_lock.copied().map(backtrace::of_thread).collect();
    // Threads that can never continue come first, because a report shows only a few.
    let (for_ever, others): (Vec<_>, Vec<_>) =
        at_lock.iter().cloned().partition(|thread| circle(thread, &at_lock).is_some());
    Stuck {
        at_lock: [for_ever, others].concat(),
        holders: holders.iter().copied().map(backtrace::of_thread).collect(),
        in_calls: in_calls.map(backtrace::of_thread).collect(),
        overdue: Vec::new(),
        delay: None,
        sharing: None,
    }
}

/// Threads that hang.
#[derive(Default)]
pub struct Stuck {
    /// Threads that wait for a lock.
    pub(crate) at_lock: Vec<ThreadDump>,
    /// Threads that hold a lock others wait for, and wait for something else.
    pub(crate) holders: Vec<ThreadDump>,
    /// Threads that have called into a server's code, and wait there for something other than a lock.
    pub(crate) in_calls: Vec<ThreadDump>,
    /// Threads of servers killed long ago, which should have ended. Threads from the other lists are not repeated here.
    pub(crate) overdue: Vec<ThreadDump>,
    /// A thread that has delayed a call earlier in the run, by waiting while it held a lock.
    delay: Option<Delay>,
    /// Describes a thread that several servers share.
    pub(crate) sharing: Option<String>,
}

impl Stuck {
    pub fn all(&self) -> Vec<ThreadDump> {
        [&self.at_lock[..], &self.holders, &self.in_calls, &self.overdue].concat()
    }

    /// The threads that may be the cause, the likeliest first. Those that only wait for one of these are left out.
    pub(crate) fn suspects(&self, failure: Option<&Failure>) -> Vec<ThreadDump> {
        let holders = self.circle().into_iter().chain(&self.holders);
        let culprit = failure.and_then(|failure| self.culprit(failure)).into_iter();
        culprit.chain(holders).chain(&self.in_calls).chain(&self.overdue).cloned().collect()
    }

    /// The thread that [`blocker`](Stuck::blocker) names, if its lock explains this failure.
    pub(crate) fn culprit(&self, failure: &Failure) -> Option<&ThreadDump> {
        let is_of_delay = match failure.violation.rule {
            Some(rule) => !rules::is_of_safety(rule) && rule != &rules::KILL_ENDS,
            // The panic of a server is a mistake of its own.
            None => failure.server.is_none(),
        };
        let earlier = self.delay.as_ref().filter(|delay| delay.is_harmful).map(|delay| &delay.holder);
        self.circle().first().copied().or(self.holders.first()).or(earlier).filter(|_| is_of_delay)
    }

    /// The violation in a run that ended because threads can never continue. It names their server.
    pub(crate) fn deadlock(&self) -> Violation {
        let server = |thread: &&ThreadDump| Endpoint::of(&thread.node).server();
        let server = self.circle().first().and_then(server);
        let why = self.blocker().unwrap_or_else(|| "threads wait for each other's locks".to_string());
        rules::NO_DEADLOCK.broken(why).servers(server)
    }

    /// Names the thread that blocks others for ever, and where. This is a thread that waits for a lock it holds itself,
    /// or else one that holds a lock and waits for something else. If threads wait for each other, all of them are
    /// named with their locations. Without any of these, it names a thread that has blocked others for a while.
    pub(crate) fn blocker(&self) -> Option<String> {
        let location =
            |thread: &ThreadDump| thread.stack.iter().find(|frame| !backtrace::is_of_library(frame)).cloned();
        let whose = |thread: &ThreadDump| match &*thread.node {
            "" => String::new(),
            node => format!(" of {}", machine_name(node)),
        };
        let circle = self.circle();
        let (thread, does) = match circle[..] {
            [] if self.holders.is_empty() => {
                return self.delay.as_ref().map(|delay| delay.violation.text.clone());
            }
            [] => (self.holders.first()?, "holds a lock that other threads need, and waits"),
            [thread] => (thread, "waits for a lock that it already holds"),
            [first, ..] => {
                let names: Vec<String> = circle.iter().map(|thread| format!("`{}`", thread.name)).collect();
                let locations: Vec<String> = circle.iter().filter_map(|thread| location(thread)).collect();
                let next = if circle.len() == 2 { "other" } else { "next" };
                return Some(format!(
                    "threads {}{} each wait for a lock that the {next} one holds{}{} (usual causes: locks that \
                     are taken in different orders)",
                    text::list(&names),
                    whose(first),
                    if locations.is_empty() { "" } else { ": " },
                    text::list(&locations),
                ));
            }
        };
        let is_of_rpc = |frame: &String| frame.contains(" at labrpc/src/client.rs");
        let location = match location(thread) {
            Some(location) if circle.is_empty() && is_of_rpc(&location) => {
                let mut callers = thread.stack.iter().skip_while(|frame| !is_of_rpc(frame));
                let caller = callers.find(|frame| !frame.contains(" at labrpc/")).unwrap_or(&location);
                format!(" for the reply to an RPC: {caller} (rule: no lock is held while an RPC waits)")
            }
            Some(location) => format!(": {location}"),
            None => String::new(),
        };
        Some(format!("thread `{}`{} {does}{location}", thread.name, whose(thread)))
    }

    /// The smallest circle of threads that wait for each other.
    fn circle(&self) -> Vec<&ThreadDump> {
        let circles = self.at_lock.iter().filter_map(|thread| circle(thread, &self.at_lock));
        circles.min_by_key(Vec::len).unwrap_or_default()
    }
}

/// Finds a circle that begins with `first` and continues with threads from `others`, all of one server. Each thread
/// waits for a lock that the next one holds, and the last one waits for a lock that `first` holds.
fn circle<'a>(first: &'a ThreadDump, others: &'a [ThreadDump]) -> Option<Vec<&'a ThreadDump>> {
    let mut circle = vec![first];
    loop {
        let last = *circle.last()?;
        if last.waits_for(first) {
            return Some(circle);
        }
        let next = others.iter().find(|thread| thread.node == last.node && last.waits_for(thread))?;
        if circle.contains(&next) {
            return None;
        }
        circle.push(next);
    }
}

/// Whether a thread has a frame outside of libraries. The idle threads of a pool have none: one of them waits for work
/// while it holds the lock of the queue, and that delays no task.
fn runs_own_code(thread: &ThreadDump) -> bool {
    thread.stack.iter().any(|frame| !backtrace::is_of_library(frame))
}

/// Whether both have the same name and node, and so are probably the same thread.
fn is_same(one: &ThreadDump, other: &ThreadDump) -> bool {
    (&one.node, &one.name) == (&other.node, &other.name)
}

/// Whether one thread waits for a lock that another one holds.
fn is_kept_by(waits: &ThreadDump, holder: &ThreadDump) -> bool {
    waits.node == holder.node && waits.waits_for(holder) && !waits.waits_for(waits)
}

/// Whether a thread has called into a server's code.
fn is_within_a_call(thread: &ThreadDump) -> bool {
    thread.stack.iter().any(|frame| {
        frame.contains("acting_for") && frame.contains("harness/test-cluster/src/run/threads.rs")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A thread of server 1 that waits at `place` for a lock that `holder` holds.
    fn thread(name: &str, holder: Option<&str>, location: &str) -> ThreadDump {
        ThreadDump {
            name: name.to_string(),
            node: "server 1".to_string(),
            holder: holder.map(str::to_string),
            stack: vec![location.to_string()],
            ..ThreadDump::default()
        }
    }

    /// A worker with this number, which waits for a lock that the worker with the number `holder` holds.
    fn numbered(number: u32, holder: u32, location: &str) -> ThreadDump {
        let (number, holder_number) = (Some(number), Some(holder));
        ThreadDump { number, holder_number, ..thread("worker", Some("worker"), location) }
    }

    fn blocker(threads: &[ThreadDump]) -> String {
        hanging(threads, &[]).blocker().unwrap_or_default()
    }

    #[test]
    fn the_idle_threads_of_a_pool_explain_nothing() {
        for stack in [vec![], vec!["work at futures-executor-0.3.31/src/thread_pool.rs:1:2".to_owned()]] {
            let idle = |name, holder| ThreadDump { stack: stack.clone(), ..thread(name, holder, "") };
            let stuck = hanging(&[idle("#8", Some("#7"))], &[idle("#7", None)]);
            assert_eq!((stuck.blocker(), stuck.all()), (None, vec![]));
        }
    }

    /// The frame inside `labrpc` is the same for every RPC, so the report names its caller.
    #[test]
    fn a_lock_that_is_held_during_an_rpc_is_named() {
        let waits = [thread("test", Some("sender"), "state at raft/src/raft.rs:1:2")];
        let mut holder = thread("sender", None, "wait at labrpc/src/client.rs:94:28");
        holder.stack.push("send at raft/src/raft.rs:3:4".to_string());
        let said = hanging(&waits, &[holder]).blocker().unwrap_or_default();
        assert!(
            said.contains("waits for the reply to an RPC: send at raft/src/raft.rs:3:4 (rule: "),
            "{said}"
        );
    }

    /// The location of the waiting thread says little. The mistake is where the thread that holds the lock waits.
    #[test]
    fn a_waiting_thread_that_holds_a_lock_is_shown() {
        let waits = [thread("test", Some("election"), "state at raft/src/raft.rs:1:2")];
        let holder = thread("election", None, "wait at raft/src/raft.rs:3:4");
        let of_another_node = ThreadDump { node: "server 2".to_string(), ..holder.clone() };
        let works = thread("rpc", None, "recv at raft/src/raft.rs:5:6");
        let stuck = hanging(&waits, &[of_another_node, works, holder.clone()]);
        assert_eq!(stuck.all(), [waits[0].clone(), holder.clone()]);
        let said = "thread `election` of server 1 holds a lock that other threads need, and waits: wait at raft/src/raft.rs:3:4";
        assert_eq!(stuck.blocker().as_deref(), Some(said));
        // The harness's own thread is not shown then.
        let own = [ThreadDump { name: OWN.to_string(), ..waits[0].clone() }];
        assert_eq!(hanging(&own, std::slice::from_ref(&holder)).all(), [holder]);
        assert_eq!(hanging(&own, &[]).all(), own);
    }

    #[test]
    fn threads_that_wait_for_themselves_or_each_other_are_named_with_their_locations() {
        let mut twice = thread("election", Some("election"), "lock at lock_api-0.4.14/src/mutex.rs:213:18");
        twice.stack.push("stand at raft/src/raft.rs:7:9".to_string());
        let said = "thread `election` of server 1 waits for a lock that it already holds: stand at raft/src/raft.rs:7:9";
        assert_eq!(blocker(&[twice]), said);
        assert_eq!(blocker(&[thread("election", Some("rpc"), "stand at raft/src/raft.rs:7:9")]), "");
        // Two threads may have the same name and still be different threads.
        let [one, other] = [numbered(1, 2, "apply at src/a.rs:1:2"), numbered(2, 1, "save at src/a.rs:3:4")];
        let said = "threads `worker` and `worker` of server 1 each wait for a lock that the other one holds: apply at \
                    src/a.rs:1:2 and save at src/a.rs:3:4 (usual causes: locks that are taken in different orders)";
        assert_eq!(blocker(&[one.clone(), other]), said);
        assert_eq!(blocker(&[one]), "");
        // A cycle of threads is listed in order, before a thread that only waits for one of them.
        let threads = [(0, 2), (1, 3), (2, 1), (3, 2)];
        let threads =
            threads.map(|(number, holder)| numbered(number, holder, &format!("wait at src/a.rs:{number}:1")));
        let stuck = hanging(&threads, &[]);
        let numbers: Vec<_> = stuck.at_lock.iter().filter_map(|thread| thread.number).collect();
        assert_eq!(numbers, [1, 2, 3, 0]);
        let deadlock = stuck.deadlock();
        let said = "threads `worker`, `worker` and `worker` of server 1 each wait for a lock that the next one holds: wait at \
                    src/a.rs:1:1, wait at src/a.rs:3:1 and wait at src/a.rs:2:1 (usual causes: locks that are \
                    taken in different orders)";
        assert_eq!((deadlock.text.as_str(), deadlock.servers), (said, vec![1]));
    }
}
