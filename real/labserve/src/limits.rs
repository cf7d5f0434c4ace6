//! [`Limits`]: how many clients, clerks and buffered bytes a server allows. They are lower if the system gives
//! the process few descriptors, threads or bytes of memory.

use std::io;

use labchannel::MAX_STRANGERS;

const MAX_CLIENTS: usize = 4096;
const MAX_CLERKS: usize = 256;
const MAX_BUFFER_BYTES: usize = 256 << 20;
/// Descriptors for the journal, the listeners and name lookups.
const OWN_DESCRIPTORS: usize = 32;
/// Descriptors for the connections to and from a peer, and for those that replace them.
const DESCRIPTORS_PER_PEER: usize = 16;
/// The share of a limited address space for each clerk. Most of it is for the store and for other threads.
const ADDRESS_BYTES_PER_CLERK: usize = 32 << 20;
/// A clerk needs a thread, and may keep handlers on the three servers of this machine busy.
const THREADS_PER_CLERK: usize = 16;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Connections of clients.
    pub(crate) clients: usize,
    /// Commands that are executed at the same time.
    pub(crate) clerks: usize,
    /// Requests and unread answers of all clients together.
    pub(crate) buffer_bytes: usize,
}

impl Limits {
    /// The limits for one of `servers` servers. Prints a note if it can take fewer clients than usual.
    pub(crate) fn of_process(servers: usize) -> io::Result<Limits> {
        let reserved = OWN_DESCRIPTORS + MAX_STRANGERS + servers * DESCRIPTORS_PER_PEER;
        let [descriptors, address_bytes, threads] = system_limits(reserved + MAX_CLIENTS);
        let clients = descriptors.saturating_sub(reserved).min(MAX_CLIENTS);
        if clients == 0 {
            return Err(io::Error::other(format!(
                "a server needs more than {reserved} open files, and may have {descriptors}: raise `ulimit -n`"
            )));
        } else if clients < MAX_CLIENTS {
            labchannel::complain!(
                "note: at most {clients} clients can connect, because `ulimit -n` is {descriptors}"
            );
        }
        Ok(Limits {
            clients,
            clerks: (address_bytes / ADDRESS_BYTES_PER_CLERK)
                .min(threads / THREADS_PER_CLERK)
                .clamp(4, MAX_CLERKS),
            buffer_bytes: (address_bytes / 8).min(MAX_BUFFER_BYTES),
        })
    }
}

/// The limits for descriptors, address space and threads. Raises the first towards `descriptors`.
#[cfg(unix)]
fn system_limits(descriptors: usize) -> [usize; 3] {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.unwrap_or(u64::MAX).min(descriptors as u64);
    if current.is_some_and(|current| current < wanted) {
        // If this fails, the old limit counts.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum });
    }
    [Resource::Nofile, Resource::As, Resource::Nproc].map(|resource| {
        getrlimit(resource).current.and_then(|limit| limit.try_into().ok()).unwrap_or(usize::MAX)
    })
}

#[cfg(not(unix))]
fn system_limits(_: usize) -> [usize; 3] {
    [usize::MAX; 3]
}

/// glibc reserves 64 MiB of address space for each thread that allocates, for up to eight threads per core.
/// Under `ulimit -v`, this starts the program again with a setting against that.
pub(crate) fn save_address_space() -> io::Result<()> {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        use std::env;
        use std::os::unix::process::CommandExt as _;

        const ARENAS: &str = "MALLOC_ARENA_MAX";
        let is_limited = rustix::process::getrlimit(rustix::process::Resource::As).current.is_some();
        if is_limited && env::var_os(ARENAS).is_none() {
            let mut again = std::process::Command::new(env::current_exe()?);
            return Err(again.args(env::args_os().skip(1)).env(ARENAS, "2").exec());
        }
    }
    Ok(())
}
