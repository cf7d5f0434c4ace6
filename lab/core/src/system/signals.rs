//! Ctrl-C and other signals that end the program. A student's command finishes its current work in order
//! after the first signal, and ends at once after the second. A grader always ends at once, because its
//! results are complete at any time. A process that was started by `nohup` survives the end of its terminal.

#[cfg(unix)]
use std::fs;
use std::io;
use std::process::{self, Command, ExitStatus};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use crossbeam_channel::{Receiver, TryRecvError, bounded};
#[cfg(unix)]
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

use crate::system::exit;

/// Whether Ctrl-C is meant for a program that this one waits for.
static IS_FOR_CHILD: AtomicBool = AtomicBool::new(false);

/// Runs a program that uses the terminal and handles Ctrl-C itself, such as a debugger. This process ignores Ctrl-C
/// until the program has ended. Afterwards it only reacts if it has called [`interrupts`].
pub fn run_in_foreground(program: &mut Command) -> io::Result<ExitStatus> {
    // With a handler, the signal does not end this process. Unlike an ignored signal, the program does not inherit it.
    #[cfg(unix)]
    signal_hook::flag::register(SIGINT, Default::default())?;
    IS_FOR_CHILD.store(true, Ordering::Relaxed);
    let status = program.status();
    IS_FOR_CHILD.store(false, Ordering::Relaxed);
    status
}

/// Runs a program that does this one's work, and calls `meanwhile` many times a second. Returns its exit code.
/// The terminal sends Ctrl-C to both, so this process only passes on the signal to terminate.
pub fn supervise(program: &mut Command, mut meanwhile: impl FnMut()) -> io::Result<u8> {
    #[cfg(unix)]
    let mut signals = signal_hook::iterator::Signals::new([SIGINT, SIGTERM])?;
    #[cfg(not(unix))]
    at_signals(|| ())?;
    let mut child = program.spawn()?;
    loop {
        let status = child.try_wait()?;
        meanwhile();
        if let Some(status) = status {
            return Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(exit::INTERRUPTED));
        }
        #[cfg(unix)]
        if signals.pending().any(|signal| signal == SIGTERM) {
            use rustix::process::{Pid, Signal, kill_process};
            kill_process(Pid::from_child(&child), Signal::TERM)?;
        }
        thread::sleep(Duration::from_millis(50));
    }
}

/// Returns a channel that closes with the first signal. Later calls return the same channel.
pub fn interrupts() -> io::Result<Receiver<()>> {
    static CHANNEL: OnceLock<Receiver<()>> = OnceLock::new();
    if let Some(receiver) = CHANNEL.get() {
        return Ok(receiver.clone());
    }
    let (sender, receiver) = bounded(0);
    let mut sender = Some(sender);
    at_signals(move || {
        if sender.take().is_none() {
            process::exit(exit::INTERRUPTED.into());
        }
    })?;
    Ok(CHANNEL.get_or_init(|| receiver).clone())
}

/// Whether a channel on which nothing is sent is closed, which tells its receiver to stop.
pub fn is_closed(channel: &Receiver<()>) -> bool {
    channel.try_recv() == Err(TryRecvError::Disconnected)
}

/// Makes each signal end this process, after a call of `last`. This also works in a container, whose first
/// process ignores signals without a handler. Call this only once in a process.
pub fn end_at_once(last: impl Fn() + Send + 'static) -> io::Result<()> {
    at_signals(move || {
        last();
        process::exit(exit::INTERRUPTED.into());
    })
}

/// Calls `f` on a separate thread for each signal that asks this process to end.
#[cfg(unix)]
fn at_signals(mut f: impl FnMut() + Send + 'static) -> io::Result<()> {
    let hangup = (!hangups_are_ignored()).then_some(SIGHUP);
    let mut signals = signal_hook::iterator::Signals::new([SIGINT, SIGTERM].into_iter().chain(hangup))?;
    let is_ours = |signal: &i32| *signal != SIGINT || !IS_FOR_CHILD.load(Ordering::Relaxed);
    thread::Builder::new()
        .name("signals".into())
        .spawn(move || signals.forever().filter(is_ours).for_each(|_| f()))?;
    Ok(())
}

#[cfg(not(unix))]
fn at_signals(f: impl FnMut() + Send + 'static) -> io::Result<()> {
    ctrlc::set_handler(f).map_err(io::Error::other)
}

/// Whether this process was started with SIGHUP ignored, so that it outlives the terminal.
#[cfg(unix)]
fn hangups_are_ignored() -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    mask.is_some_and(|mask| mask & (1 << (SIGHUP - 1)) != 0)
}
