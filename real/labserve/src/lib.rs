//! The library behind `cargo lab serve`: runs a store of the labs, unchanged, on real sockets and disks. Each store has
//! a small program in `bin`, which passes its [`Adapter`] to [`main`].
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
//! | `layout`, `adapter`, `versioned` | the stores and their servers; the interface to the student's code |
//! | `limits`, `threads`, `job` | what all parts of a server use |
//! | `disk`, `directory` | the file behind a `Persister`, and its place |
//! | `peers` | the calls between servers, over the connections of `labchannel` |
//! | `store` | the pool of clerks, and the limit of the store's size |
//! | `replacement` | a new member in place of a server whose disk is lost, with lab 2E |
//! | `sharding` | joins and leaves, and a disk for the configurations of lab 5 |
//! | `redis` | the protocol of Redis, and the connections of clients |
//! | `wiring`, `server` | one server, made of the parts above |
//! | `ports`, `cluster`, `screen` | all servers of a store on this machine; their status on the terminal |
//! | `torture` | clients whose history is checked, while servers are killed, paused, cut off and replaced |
#![forbid(unsafe_code)]
#![warn(clippy::print_stdout, clippy::print_stderr)]

mod adapter;
mod cluster;
mod directory;
mod disk;
mod job;
mod layout;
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
mod sharding;
mod store;
mod threads;
mod torture;
mod versioned;
mod wiring;

use std::io;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser as _;

pub use adapter::{
    Adapter, Clerk, Controller, Servers, Setup, Sharding, StartRaft, Started, WithRaft, WriteError,
};
use cluster::Cluster;
pub use disk::format as journal;
pub use disk::identity::{Identity, Label};
pub use labchannel::{Secret, greeting};
pub use layout::Lab;
use layout::{Layout, REPLICAS};
use options::Args;
pub use redis::request;
pub use sharding::state::{Assignment, Change};
pub use versioned::{Versioned, VersionedClerk};

/// The highest `--max-log`. The log counts towards the size of the store until the next snapshot.
const MAX_LOG_BYTES: usize = 16 << 20;

/// Runs the program with the arguments of this process.
pub fn main(adapter: Adapter) -> ExitCode {
    match run(adapter, Args::parse()) {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            labchannel::complain!("error: {error}");
            ExitCode::from(2)
        }
    }
}

/// Returns the exit code, as for the other commands: 0 for success, 1 for a failure, 3 for an unknown result.
fn run(adapter: Adapter, mut args: Args) -> io::Result<u8> {
    limits::save_address_space()?;
    if let Some(servers) = args.rehearse {
        return store::capacity::rehearse(adapter, servers).map(|fits| u8::from(!fits));
    }
    if let Some(seconds) = args.torture {
        let directory = args.directory.as_deref().unwrap_or(Path::new(directory::IN_TARGET));
        return torture::run(adapter, Duration::from_secs(seconds), directory).map(|outcome| outcome as u8);
    }
    let (directory, note) =
        args.directory.take().map_or_else(|| directory::default(adapter.lab), |given| Ok((given, None)))?;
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
        return server::run(adapter, me, Secret::read(secret)?, &directory, &args).map(|()| 0);
    }
    let (ports, note) = ports::for_clients(args.port, Layout::new(adapter.lab, REPLICAS).servers().len())?;
    notes.extend(note);
    let mut options = vec![format!("--max-log={}", args.max_log)];
    options.extend(args.timeout.map(|timeout| format!("--timeout={}", timeout.as_secs_f64())));
    options.extend(args.adopt.then(|| "--adopt".to_owned()));
    screen::run(Cluster::start(adapter, &directory, &ports, options)?, &directory, notes).map(|()| 0)
}
