//! The program behind `cargo lab serve`: runs the key/value service of lab 3, unchanged, on real sockets and
//! disks.
//!
//! ```text
//!                 one process                                          another
//!   redis-cli ──► Frontend ──► Store ──► Clerk ──┐
//!                                                ├─► labrpc's clients   Peers::execute
//!                 KvServer, Raft ────────────────┘     │                   │
//!                      │                        Peers::proxy ───── TCP ────┴─► LocalServer ──► KvServer, Raft
//!                  Persister ──► Disk
//! ```
//!
//! | module | what is in it |
//! |---|---|
//! | `limits`, `threads` | what all parts of a server use |
//! | `disk`, `directory` | the file behind a `Persister`, and its place |
//! | `peers` | the calls between servers, over the connections of `labchannel` |
//! | `store` | the pool of clerks, and the limit of the store's size |
//! | `replacement` | a new member in place of a server whose disk is lost, with lab 2E |
//! | `redis` | the protocol of Redis, and the connections of clients |
//! | `server` | one server, made of the parts above |
//! | `ports`, `cluster`, `screen` | three servers on this machine; their status on the terminal |
//! | `torture` | clients whose history is checked, while servers are killed, paused, cut off and replaced |
//!
//! This is a library only so that tests and fuzzers can reach the three parsers.
#![forbid(unsafe_code)]
#![warn(clippy::print_stdout, clippy::print_stderr)]

mod cluster;
mod directory;
mod disk;
mod limits;
mod options;
mod peers;
mod ports;
#[doc(hidden)]
pub mod properties;
mod redis;
mod replacement;
mod screen;
mod server;
mod store;
mod threads;
mod torture;

use std::io;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser as _;

use cluster::Cluster;
pub use disk::format as journal;
pub use disk::identity::{Identity, Label};
pub use labchannel::{Secret, greeting};
use options::Args;
pub use redis::request;

/// The highest `--max-log`. The log counts towards the size of the store until the next snapshot.
const MAX_LOG_BYTES: usize = 16 << 20;

/// Runs the program with the arguments of this process.
pub fn main() -> ExitCode {
    match run(Args::parse()) {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            labchannel::complain!("error: {error}");
            ExitCode::from(2)
        }
    }
}

/// Returns the exit code, as for the other commands: 0 for success, 1 for a failure, 3 for an unknown result.
fn run(mut args: Args) -> io::Result<u8> {
    limits::save_address_space()?;
    if let Some(servers) = args.rehearse {
        return store::capacity::rehearse(servers).map(|fits| u8::from(!fits));
    }
    if let Some(seconds) = args.torture {
        let directory = args.directory.as_deref().unwrap_or(Path::new(directory::IN_TARGET));
        return torture::run(Duration::from_secs(seconds), directory).map(|outcome| outcome as u8);
    }
    let (directory, note) =
        args.directory.take().map_or_else(directory::default, |given| Ok((given, None)))?;
    let mut notes = Vec::from_iter(note);
    if args.max_log > MAX_LOG_BYTES {
        args.max_log = MAX_LOG_BYTES;
        notes.push(format!(
            "note: --max-log is lowered to {MAX_LOG_BYTES}, because the log counts towards the store's size"
        ));
    }
    if let (Some(me), Some(secret)) = (args.me, &args.secret_file) {
        notes.iter().for_each(|note| labchannel::complain!("{note}"));
        threads::end_on_sigterm()?;
        return server::run(me, Secret::read(secret)?, &directory, &args).map(|()| 0);
    }
    let (ports, note) = ports::for_clients(args.port)?;
    notes.extend(note);
    let mut options = vec![format!("--max-log={}", args.max_log)];
    options.extend(args.timeout.map(|timeout| format!("--timeout={}", timeout.as_secs_f64())));
    options.extend(args.adopt.then(|| "--adopt".to_owned()));
    screen::run(Cluster::start(&directory, ports, options)?, &directory, notes).map(|()| 0)
}
