//! A program that stands in for a suite in `values.rs`. It has one server, and sets marks as `labsim` does.
#![allow(unused)]

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::num::NonZeroU64;
use std::rc::Rc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU64};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

#[derive(Clone, Default)]
struct Table {
    values: HashMap<String, String>,
    versions: HashMap<String, u64>,
}

#[derive(Default)]
struct State {
    count: AtomicU64,
    constant: u64,
    timeout: Duration,
    name: String,
    numbers: Vec<u64>,
    restored: Vec<u64>,
    maybe: Option<Vec<u64>>,
    live: HashMap<usize, Table>,
    sorted: BTreeMap<u64, u64>,
}

mod labrpc {
    pub extern "C" fn hand_over(_: u64) {}
}

fn main() {
    labrpc::hand_over(0);
    mark();
    let bytes: Arc<[u8]> = Arc::from(&b"abc"[..]);
    let words: Rc<[u32]> = Rc::from([1, 2, 3]);
    let texts: (Arc<str>, Box<str>, &str) = ("né".into(), "b".into(), "c");
    let lists: (&[&str], Box<[u16]>) = (&["d"], Box::new([4, 5]));
    let atomics = (AtomicI32::new(-7), Arc::new(AtomicBool::new(true)), NonZeroU64::MIN);
    let collections = (BTreeSet::from([2, 1]), VecDeque::from([3]), vec![(); 2]);
    let locked: Arc<Mutex<[u32]>> = Arc::new(Mutex::new([1, 2]));
    let object: Arc<dyn Send> = Arc::new(1);
    let (sender, _) = mpsc::channel::<u8>();
    let shadowed = 1;
    let shadowed = Some(5_u128);
    let shared = Arc::new(Mutex::new(State::default()));
    let mut state = shared.lock().unwrap();
    (state.numbers, state.restored, state.maybe) = (vec![1], vec![1], Some(vec![1]));
    (state.timeout, state.name) = (Duration::from_secs(1), "x".repeat(99));
    let table = Table { values: [("k".into(), "v".into())].into(), versions: [("k".into(), 1)].into() };
    mark();
    state.count.store(1, Relaxed);
    state.live.insert(0, table.clone()); // first
    state.sorted.insert(5, 50);
    state.restored[0] = 2;
    mark();
    state.count.fetch_add(1, Relaxed);
    state.timeout += Duration::from_nanos(1);
    state.name = format!("{0}y{0}", "x".repeat(49));
    state.numbers[0] = 2;
    state.restored[0] = 1;
    state.maybe = Some(vec![7]);
    state.sorted.insert(4, 40);
    state.live.get_mut(&0).unwrap().versions.insert("k".into(), 2);
    mark();
    state.live.insert(0, table.clone()); // again
    mark();
    for shard in 1..9 {
        state.live.insert(shard, Table::default());
    }
    mark();
}

fn mark() {
    static NUMBERS: [AtomicU64; 3] = [const { AtomicU64::new(0) }; 3];
    let [stop_at, passed, zero] = &NUMBERS;
    // Every run must allocate the same, wherever it stops.
    let facts = format!("0 0 {stop_at:p} {passed:p} {zero:p} {zero:p}\n0\t0\tserver 0\tmain\n");
    if passed.fetch_add(1, Relaxed) == stop_at.load(Relaxed) {
        labsim_stop(facts.as_ptr(), facts.len());
    }
}

#[no_mangle]
extern "C" fn labsim_stop(_: *const u8, _: usize) {}
