//! Measures wall and CPU time of repeated work, and a reference: two threads that pass a token back and
//! forth.
#![forbid(unsafe_code)]

use std::fs;
use std::sync::{Arc, Condvar, Mutex};
use std::thread;
use std::time::{Duration, Instant};

const ROUNDS: usize = 5;

/// Units of work per second, and the CPU time per unit in all threads.
pub struct Rate {
    pub per_second: f64,
    pub cpu_us: f64,
}

/// Runs `work` several times. Each time, it repeats its task until the given time and returns the number of
/// repetitions.
pub fn rate(round: Duration, mut work: impl FnMut(Instant) -> u64) -> Rate {
    work(Instant::now() + round / 4); // Warms up: threads, allocator, caches.
    let (mut total, mut rates) = (0, Vec::new());
    let cpu = cpu_time();
    for _ in 0..ROUNDS {
        let start = Instant::now();
        let count = work(start + round);
        rates.push(count as f64 / start.elapsed().as_secs_f64());
        total += count;
    }
    let cpu = cpu_time() - cpu;
    rates.sort_by(f64::total_cmp);
    Rate { per_second: rates[ROUNDS / 2], cpu_us: cpu.as_secs_f64() * 1e6 / total as f64 }
}

/// User and system time of the process, including ended threads. Zero on systems without `/proc`.
fn cpu_time() -> Duration {
    const TICK: Duration = Duration::from_millis(10);
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The fields after the name, which is in parentheses, are state, ppid, ...; utime and stime are the 12th
    // and 13th.
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let ticks: u32 = fields.skip(11).take(2).filter_map(|field| field.parse::<u32>().ok()).sum();
    TICK * ticks
}

/// How often per second two threads pass a token back and forth. Each blocks on a condition variable until it
/// has the token.
pub fn ping_pong(round: Duration) -> Rate {
    let shared = Arc::new((Mutex::new(Token::Main), Condvar::new()));
    let echo = {
        let shared = Arc::clone(&shared);
        thread::spawn(move || while pass(&shared, Token::Echo, Token::Main) {})
    };
    let rate = rate(round, |end| {
        let mut count = 0;
        while Instant::now() < end {
            pass(&shared, Token::Main, Token::Echo);
            count += 1;
        }
        count
    });
    *shared.0.lock().unwrap() = Token::Nobody;
    shared.1.notify_all();
    echo.join().unwrap();
    rate
}

#[derive(Clone, Copy, PartialEq)]
enum Token {
    Main,
    Echo,
    Nobody,
}

/// Waits for the token and passes it on. Returns false if there is no token any more.
fn pass((token, changed): &(Mutex<Token>, Condvar), mine: Token, other: Token) -> bool {
    let mut token = token.lock().unwrap();
    while *token != mine {
        if *token == Token::Nobody {
            return false;
        }
        token = changed.wait(token).unwrap();
    }
    *token = other;
    changed.notify_one();
    true
}
