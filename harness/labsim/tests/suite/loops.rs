//! An endless loop costs its whole limit once. Later runs are stopped early in that loop, and nowhere else.

use std::hint::black_box;
use std::path::PathBuf;
use std::time::Duration;
use std::{env, fs, thread};

use labsim::{NoAnswer, Options, Test};
use parking_lot::Mutex;

use crate::common::{fails_saying, inner, is_inner, use_cache};

const TEST: &str = "loops::does_as_told";
const EARLY: &str = "so it was stopped early";

/// The loops, by their names. Each makes this many rounds.
#[inline(never)]
fn repeat(kind: &str, rounds: u64) {
    let (lock, mut hoard) = (Mutex::new(0), Vec::new());
    match kind {
        "counts" => (0..rounds).for_each(|round| _ = black_box(round)),
        "locks" => (0..rounds).for_each(|round| *black_box(&lock).lock() = round),
        "allocates" => (0..rounds).for_each(|round| drop(black_box(Box::new(round)))),
        "prints" => (0..rounds).for_each(|round| println!("round {round}")),
        "hoards" => (0..rounds)
            .for_each(|round| hoard.push(black_box(slow_work(2_000) + round).to_string().repeat(20))),
        _ => unreachable!("{kind}"),
    }
    black_box(hoard);
}

/// Takes a few nanoseconds for each round.
#[inline(never)]
fn slow_work(rounds: u64) -> u64 {
    (0..rounds).fold(1, |value: u64, _| black_box(value.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ (value >> 7)))
}

/// `KIND` names the loop, and `PLAN` says how it is called. Only with `FIRST` is the limit of CPU time within reach.
#[test]
fn does_as_told() {
    if !is_inner() {
        return;
    }
    use_cache();
    let [kind, plan] = ["KIND", "PLAN"].map(|name| &*env::var(name).unwrap().leak());
    let is_short = env::var_os("FIRST").is_some() && kind != "hoards";
    let busy_max = Duration::from_millis(if is_short { 300 } else { 30_000 });
    let memory_max = if env::var_os("FIRST").is_some() { 16 << 20 } else { 1 << 30 };
    let in_thread = move |rounds| thread::spawn(move || repeat(kind, rounds));
    Test::new(TEST).options(Options { busy_max, memory_max, ..Options::new(0) }).run(move |_| {
        match plan {
            "endless" => in_thread(u64::MAX).join().unwrap(),
            "three at once" => [u64::MAX; 3].map(in_thread).into_iter().for_each(|one| one.join().unwrap()),
            "brief, then slow work" => {
                in_thread(100).join().unwrap();
                thread::spawn(|| slow_work(150_000_000)).join().unwrap();
            }
            "slow work, then a huge block" => {
                thread::spawn(|| slow_work(150_000_000)).join().unwrap();
                black_box(vec![1_u8; 32 << 20]);
            }
            "in a copy" => {
                let answer = labsim::what_if(|| in_thread(u64::MAX).join().map(|()| Vec::new()).unwrap());
                assert!(matches!(answer, Some(Err(NoAnswer::Failed(_)))), "{answer:?}");
            }
            _ => unreachable!("{plan}"),
        }
        String::new()
    });
}

/// The file through which processes share their loops.
struct Cache(PathBuf);

impl Cache {
    fn new(name: &str) -> Cache {
        let path = env::temp_dir().join(format!("labsim-loops-{}-{name}", std::process::id()));
        fs::write(&path, "").unwrap();
        Cache(path)
    }

    fn told<'a>(&'a self, kind: &'a str, plan: &'a str) -> Vec<(&'a str, &'a str)> {
        vec![("CACHE", self.0.to_str().unwrap()), ("KIND", kind), ("PLAN", plan)]
    }

    fn told_first<'a>(&'a self, kind: &'a str, plan: &'a str) -> Vec<(&'a str, &'a str)> {
        [self.told(kind, plan), vec![("FIRST", "1")]].concat()
    }
}

impl Drop for Cache {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

#[test]
fn each_kind_of_loop_is_stopped_early_the_second_time() {
    for kind in ["counts", "locks", "allocates", "prints", "hoards"] {
        let cache = Cache::new(kind);
        let limit = if kind == "hoards" { "memory limit" } else { "busy loop" };
        let first = fails_saying(TEST, &cache.told_first(kind, "endless"), &[limit]);
        assert!(!first.text.contains(EARLY), "{kind}");
        fails_saying(TEST, &cache.told(kind, "endless"), &[limit, EARLY, "loops.rs:"]);
    }
}

#[test]
fn a_known_loop_may_end_and_other_code_may_be_slow() {
    let cache = Cache::new("slow");
    fails_saying(TEST, &cache.told_first("counts", "endless"), &["busy loop"]);
    fails_saying(TEST, &cache.told_first("hoards", "slow work, then a huge block"), &["memory limit"]);
    let again = inner(TEST, &cache.told("counts", "brief, then slow work"));
    assert!(again.passed, "{}", again.text);
}

/// Each preemption used to count as progress, so these threads ran until the limit of real time.
#[test]
fn threads_that_preempt_each_other_are_busy() {
    for handover in ["fast", "futex"] {
        let cache = Cache::new(handover);
        let told =
            [cache.told_first("allocates", "three at once"), vec![("LAB_HANDOVER", handover)]].concat();
        fails_saying(TEST, &told, &["busy loop"]);
    }
}

#[test]
fn a_loop_in_a_copy_ends_the_copy_and_becomes_known() {
    for (kind, handover) in [("counts", "fast"), ("counts", "futex"), ("hoards", "fast")] {
        let cache = Cache::new(&format!("copy-{kind}-{handover}"));
        let first =
            inner(TEST, &[cache.told_first(kind, "in a copy"), vec![("LAB_HANDOVER", handover)]].concat());
        assert!(first.passed, "{}", first.text);
        fails_saying(TEST, &cache.told(kind, "endless"), &[EARLY]);
    }
}

#[test]
fn a_run_that_works_in_copies_goes_on_after_one_has_run_away() {
    let options = Options { memory_max: 16 << 20, works_in_copies: true, ..Options::new(0) };
    Test::new("loops::a_run_that_works_in_copies_goes_on_after_one_has_run_away").options(options).run(
        |_| {
            let runaway = labsim::what_if(|| vec![1; 32 << 20]).unwrap().unwrap_err();
            assert!(runaway.to_string().starts_with("memory limit"), "{runaway}");
            assert_eq!(labsim::what_if(|| vec![7]).unwrap().unwrap(), [7]);
            String::new()
        },
    );
}
