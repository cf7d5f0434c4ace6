//! Three experiments that find state outside messages and disks, without reading the formats of either.
//!
//! Each runs in copies of a process in which no code under test has run. Copies have the same schedule and the same
//! random numbers, so two of them differ only by the value that they store.
//!
//! 1. **Messages.** Two copies store different values. A machine that receives the same bytes in both has not learnt
//!    its value from a message.
//! 2. **Neighbours.** Two clusters in one copy store different values. Each must return its own.
//! 3. **Disks.** One copy stores a value, and its servers restart. The other stores another value, and its servers
//!    restart from the first copy's disks. They must return the first value too.
//!
//! Why they have no false positives: on separate machines, neither a neighbour nor the memory of a crashed
//! server has any effect. A counter for ids is harmless, because it advances alike in both copies. Each experiment has
//! a control run that must succeed first, so a solution that is unfinished or has another bug gets no false positive
//! either.

use std::path::Path;
use std::thread;
use std::time::Duration;

use super::plan::{MAX_RAFT_STATE, Probe, ProbeCluster, READER};
use crate::events::Endpoint;
use crate::oracles::rules::{ANSWERS_HAVE_CAUSES, NO_SHARED_STATE};
use crate::text;
use suite_protocol::Preflight;

/// Each of the two stored values repeats one of these letters, often enough to cause a snapshot.
const FIRST: &str = "A";
const SECOND: &str = "B";
const VALUE_LETTERS: usize = MAX_RAFT_STATE + 200;

/// Virtual time for the work of one cluster.
const PATIENCE: Duration = Duration::from_secs(20);
/// Time for followers to catch up and make their snapshots.
const SETTLE: Duration = Duration::from_millis(300);

/// An experiment that reads no value counts only if it does so under this many schedules, while its control works. A
/// bug that depends on chance causes that with a probability below 0.1 %, however often the bug strikes.
const SCHEDULES: usize = 8;

/// How many characters of a wrong value a report quotes, and how many of a panic or a deadlock.
const VALUE_SHOWN: usize = 40;
const ENDING_SHOWN: usize = 600;

/// The result of an experiment in one copy of the process.
enum CopyResult {
    /// The expected value was read. The data are the experiment's measurements.
    Right(Vec<Vec<u8>>),
    /// The other value was read. Only shared state can cause that.
    Foreign,
    /// Neither value was read, or the solution has panicked or hung. The text says which.
    Nothing(String),
    /// The solution has exceeded a limit. The text says which, and where. That is no sign of shared state.
    Exceeded(String),
}

/// Runs all experiments, and returns the first finding. `is_only` says whether the lab has no other probe.
///
/// A solution must not escape them by failing on purpose. So it is [unfinished](Preflight::Unfinished) if it fails in
/// the simplest work of its lab. If only snapshots may be at fault, the experiments run without them.
pub(super) fn run(probe: &Probe, is_only: bool) -> Result<(), Preflight> {
    let is_simplest = is_only && probe.is_basic();
    match all(probe) {
        Err(Preflight::Exceeded(_) | Preflight::Unfinished(_) | Preflight::Undecided(_)) if !probe.is_due => {
            Ok(())
        }
        Err(Preflight::Unfinished(why)) if !is_simplest => {
            if probe.snapshots {
                run(&Probe { snapshots: false, ..probe.clone() }, is_only)?;
            }
            Err(Preflight::Undecided(why))
        }
        result => result,
    }
}

fn all(probe: &Probe) -> Result<(), Preflight> {
    // An observer leaves the schedule and the heap as they are, so that two copies begin alike.
    let attempt = || labsim::observe(|| messages(probe));
    let mut result = attempt();
    for _ in 1..SCHEDULES {
        if probe.is_basic() && matches!(result, Err(Preflight::Unfinished(_))) {
            change_schedule();
            result = attempt();
        }
    }
    result.and_then(|()| neighbours(probe)).and_then(|()| disks(probe))
}

fn messages(probe: &Probe) -> Result<(), Preflight> {
    let received = |letter| match alone(probe, letter) {
        CopyResult::Right(hashes) => Ok(hashes),
        CopyResult::Foreign => {
            Err(shared("servers on empty disks returned a value that another process had stored"))
        }
        CopyResult::Exceeded(excess) => Err(exceeded(probe, &excess)),
        CopyResult::Nothing(instead) => {
            Err(Preflight::Unfinished(format!("{}\n{instead}", needs(probe, "in a new cluster"))))
        }
    };
    let (first, second) = (received(FIRST)?, received(SECOND)?);
    let uncaused = |way: &str| {
        let text = format!(
            "{} succeeded, but no message carried the value {way}. The messages were the same, byte for byte, \
             when the test stored another value",
            probe.work
        );
        Err(Preflight::Broken { rule: ANSWERS_HAVE_CAUSES.id.to_owned(), text })
    };
    for group in probe.holders {
        let informed = group.iter().filter(|&&server| first[server] != second[server]).count();
        // Together with their leader, half of the replicas are a majority.
        if informed < (group.len() / 2).max(1) {
            // For replicas, only the messages within their group are compared.
            let way = if group.len() > 1 { "between" } else { "to" };
            return uncaused(&format!("{way} {}", text::servers(group)));
        }
    }
    let reader = probe.servers;
    if !first[reader].is_empty() && first[reader] == second[reader] {
        return uncaused("to the client that read it");
    }
    Ok(())
}

/// Stores and reads a value. Returns a hash of the messages to each server, and then one of those to the reader.
fn alone(probe: &Probe, letter: &'static str) -> CopyResult {
    in_copy(probe, PATIENCE, move |probe| {
        let cluster = with_value(probe, letter);
        read(probe, &cluster, letter, || {
            let servers = (0..probe.servers).map(|server| Endpoint::Server(server).to_string());
            servers.chain([READER.to_owned()]).map(|machine| cluster.received_by(&machine)).collect()
        })
    })
}

fn neighbours(probe: &Probe) -> Result<(), Preflight> {
    let side_by_side = |probe: &Probe| {
        // Start both clusters before either stores a value: a new server may clear a `static`, or register in it.
        let (one, other) = (ProbeCluster::new(probe), ProbeCluster::new(probe));
        (probe.write)(&one, &value(FIRST));
        (probe.write)(&other, &value(SECOND));
        match read(probe, &one, FIRST, Vec::new) {
            CopyResult::Right(_) => read(probe, &other, SECOND, Vec::new),
            wrong => wrong,
        }
    };
    let outcome = repeat(|| match in_copy(probe, 2 * PATIENCE, side_by_side) {
        nothing @ CopyResult::Nothing(_) => {
            matches!(alone(probe, FIRST), CopyResult::Right(_)).then_some(nothing)
        }
        outcome => Some(outcome),
    });
    match outcome.ok_or_else(|| Preflight::Undecided(needs(probe, "in a new cluster")))? {
        CopyResult::Right(_) => Ok(()),
        CopyResult::Foreign => Err(shared(
            "a cluster returned the value of another cluster, although they share no network and no disk",
        )),
        CopyResult::Exceeded(excess) => Err(exceeded(probe, &excess)),
        CopyResult::Nothing(_) => Err(shared(&format!(
            "one cluster can finish {}, but two clusters in one process cannot, although they share no network and \
             no disk",
            probe.work
        ))),
    }
}

fn disks(probe: &Probe) -> Result<(), Preflight> {
    if probe.durable.is_empty() {
        return Ok(());
    }
    let swap = |blank| {
        repeat(|| match restart(probe, FIRST, None, blank) {
            CopyResult::Right(disks) => Some(restart(probe, SECOND, Some(disks), blank)),
            CopyResult::Foreign => Some(CopyResult::Foreign),
            CopyResult::Nothing(_) | CopyResult::Exceeded(_) => None,
        })
    };
    // A replica on an empty disk must catch up from the disks of the others. No lab demands that a cluster survives
    // this, so the experiment can do without it.
    let replica = probe.holders.iter().find_map(|group| group.get(2).copied());
    let outcome = replica.and_then(|_| swap(replica)).or_else(|| swap(None));
    match outcome.ok_or_else(|| Preflight::Undecided(needs(probe, "across a restart")))? {
        CopyResult::Right(_) => Ok(()),
        CopyResult::Foreign => Err(shared(
            "the test replaced the saved data, but the cluster still returned the value from before",
        )),
        CopyResult::Exceeded(_) => Err(Preflight::Undecided(needs(probe, "across a restart"))),
        CopyResult::Nothing(_) => Err(shared(
            "a cluster returned its value after a restart from its own disks, but not from disks that another \
             process had written",
        )),
    }
}

/// Stores a value, restarts the servers from their own disks or from `given` ones, and expects the first value.
/// The server `blank` gets an empty disk. Measures the disks: the state and the snapshot of each.
fn restart(
    probe: &Probe,
    letter: &'static str,
    given: Option<Vec<Vec<u8>>>,
    blank: Option<usize>,
) -> CopyResult {
    in_copy(probe, 2 * PATIENCE, move |probe| {
        let cluster = with_value(probe, letter);
        // A clerk whose write has returned too early may still be sending it. After the restart, its value would then
        // come from a message, and not from shared state.
        cluster.cut_off_clients();
        let mut own = Vec::new();
        for server in probe.durable.clone() {
            cluster.cut_power(server);
            if blank == Some(server) {
                cluster.disk(server).save(Vec::new(), Some(Vec::new()));
            }
            own.extend([cluster.disk(server).state(), cluster.disk(server).snapshot()]);
        }
        for (server, contents) in probe.durable.clone().zip(given.as_ref().unwrap_or(&own).chunks(2)) {
            cluster.disk(server).save(contents[0].clone(), Some(contents[1].clone()));
            cluster.start(server);
            cluster.connect(server);
        }
        read(probe, &cluster, FIRST, || own)
    })
}

/// Repeats an experiment with other schedules as long as it reads nothing. `None` means that its control has failed.
fn repeat(experiment: impl Fn() -> Option<CopyResult>) -> Option<CopyResult> {
    let mut last = None;
    for _ in 0..SCHEDULES {
        last = labsim::observe(&experiment);
        let Some(CopyResult::Nothing(_)) = last else { break };
        change_schedule();
    }
    last
}

/// Changes the schedule and the random numbers of all later copies, by running a thread that draws a number.
fn change_schedule() {
    drop(thread::spawn(rand::random::<u64>).join());
}

fn value(letter: &str) -> String {
    letter.repeat(VALUE_LETTERS)
}

/// A new cluster that has stored a value.
fn with_value(probe: &Probe, letter: &str) -> ProbeCluster {
    let cluster = ProbeCluster::new(probe);
    (probe.write)(&cluster, &value(letter));
    thread::sleep(SETTLE);
    cluster
}

fn read(
    probe: &Probe,
    cluster: &ProbeCluster,
    expected: &str,
    measure: impl FnOnce() -> Vec<Vec<u8>>,
) -> CopyResult {
    let text = (probe.read)(cluster);
    if text.contains(&value(if expected == FIRST { SECOND } else { FIRST })) {
        CopyResult::Foreign
    } else if text.contains(&value(expected)) {
        CopyResult::Right(measure())
    } else {
        let (shown, length) = (beginning(&text, VALUE_SHOWN), text::count(text.len(), "byte"));
        CopyResult::Nothing(format!("the read returned {shown:?} ({length}) instead of the stored value"))
    }
}

/// The first characters of a text, with dots if it has more.
fn beginning(text: &str, characters: usize) -> String {
    text.char_indices()
        .nth(characters)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}..", &text[..end]))
}

/// Does `work` in a copy of the process, for at most `limit` of virtual time.
fn in_copy(
    probe: &Probe,
    limit: Duration,
    work: impl FnOnce(&Probe) -> CopyResult + Send + 'static,
) -> CopyResult {
    let probe = probe.clone();
    run_copy(limit, Box::new(move || work(&probe)))
}

/// This function is not generic, so it is compiled once.
fn run_copy(limit: Duration, work: Box<dyn FnOnce() -> CopyResult + Send>) -> CopyResult {
    let runaways = labsim::runaway_copies();
    let answer = labsim::what_if(|| {
        let (send, outcome) = crossbeam_channel::bounded(1);
        thread::spawn(move || drop(send.send(work())));
        let measured = match outcome.recv_timeout(limit) {
            Ok(CopyResult::Right(measured)) => Ok(Some(measured)),
            Ok(CopyResult::Foreign) => Ok(None),
            Ok(CopyResult::Nothing(instead) | CopyResult::Exceeded(instead)) => Err(instead),
            Err(_) => Err(format!("no answer came within {} s", limit.as_secs())),
        };
        labcodec::encode(&measured).unwrap_or_default()
    });
    let measured = answer.and_then(|answer| match answer {
        Ok(bytes) => labcodec::decode(&bytes).ok(),
        Err(ending) => {
            Some(Err(beginning(with_relative_paths(&ending.to_string()).trim_end(), ENDING_SHOWN)))
        }
    });
    match measured {
        Some(Ok(Some(measured))) => CopyResult::Right(measured),
        Some(Ok(None)) => CopyResult::Foreign,
        Some(Err(excess)) if labsim::runaway_copies() > runaways => CopyResult::Exceeded(excess),
        Some(Err(instead)) => CopyResult::Nothing(instead),
        None => CopyResult::Nothing("its process gave no result".to_owned()),
    }
}

/// Removes the folder of the workspace, which is the grader's in a grade.
fn with_relative_paths(text: &str) -> String {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap_or(Path::new(""));
    text.replace(&format!(" at {}/", workspace.display()), " at ")
}

fn exceeded(probe: &Probe, excess: &str) -> Preflight {
    Preflight::Exceeded(format!("{}\n{excess}", needs(probe, "within the limits of a run")))
}

fn shared(observation: &str) -> Preflight {
    Preflight::Broken {
        rule: NO_SHARED_STATE.id.to_owned(),
        text: format!("{observation}\nusual causes: state in a `static` or in real files"),
    }
}

fn needs(probe: &Probe, situation: &str) -> String {
    format!("it needs {} {situation}, which the solution did not finish", probe.work)
}
