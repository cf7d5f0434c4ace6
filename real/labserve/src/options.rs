//! The command line.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

/// The default of `--timeout` for a command. An election fits into it. The error must arrive before a client
/// gives up and perhaps sends its write again: Jedis waits for 2 s, go-redis for 3 s and redis-py for 5 s.
pub(crate) const COMMAND_TIMEOUT: Duration = Duration::from_millis(1500);

/// The default of `--timeout` for `--replace`. The peers need up to 2 s to notice that the old server is gone.
pub(crate) const REPLACE_TIMEOUT: Duration = Duration::from_secs(3);

/// Runs your key/value store on real sockets and disks, for clients of Redis
///
/// Starts three servers on this machine, each a process with its own directory. With --peers, starts one
/// server of several, each on its own machine. Clients need no password: allow access to --redis only to
/// those who may read and write everything.
#[derive(Debug, clap::Parser)]
#[command(
    name = "cargo lab serve",
    bin_name = "cargo lab serve",
    after_help = "Examples:
  cargo lab serve
  redis-cli -p 6379 set x 1
  cargo lab serve --peers host0:7000,host1:7000,host2:7000 --me 1 --listen 0.0.0.0:7000 --secret-file ~/secret"
)]
pub(crate) struct Args {
    /// Where the servers keep their data [default: lab-data in your tree]
    #[arg(long, value_name = "DIR")]
    pub(crate) directory: Option<PathBuf>,
    /// First port for clients on this machine; the other two servers use the next two ports [default: 6379,
    /// or free ones]
    #[arg(long, conflicts_with = "peers", value_parser = clap::value_parser!(u16).range(1..=65533))]
    pub(crate) port: Option<u16>,
    /// Addresses of all servers for each other, in the same order on every machine
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        value_delimiter = ',',
        requires = "me",
        requires = "secret_file"
    )]
    pub(crate) peers: Vec<String>,
    /// Position of this server in --peers, from 0
    #[arg(long, value_name = "N", requires = "peers")]
    pub(crate) me: Option<usize>,
    /// File with the secret of all peers, 32 characters or more, such as from `openssl rand -hex 32`
    #[arg(long, value_name = "FILE", requires = "peers")]
    pub(crate) secret_file: Option<PathBuf>,
    /// Address on which this server accepts its peers [default: its port in --peers, on 127.0.0.1]
    #[arg(long, value_name = "ADDRESS:PORT", requires = "peers")]
    pub(crate) listen: Option<String>,
    /// Address on which this server accepts clients
    #[arg(long, value_name = "ADDRESS:PORT", default_value = "127.0.0.1:6379", requires = "peers")]
    pub(crate) redis: String,
    /// Length of the log at which the service makes a snapshot, at most 16 MiB
    #[arg(long, value_name = "BYTES", default_value_t = 8 << 20)]
    pub(crate) max_log: usize,
    /// How long a command waits for the store before it gets an error [default: 1.5, more on a slow disk], and
    /// --replace for a majority [default: 3]
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub(crate) timeout: Option<Duration>,
    /// Takes over a journal that was copied from another server of this cluster, or written with an earlier
    /// secret. Read "Replace a journal" in real/labserve/README.md first
    #[arg(long)]
    pub(crate) adopt: bool,
    /// Joins the other servers as a new member, in place of this server, whose journal is lost or damaged. Needs
    /// lab 2E: see "Replace a server" in real/labserve/README.md
    #[arg(long, requires = "peers", conflicts_with = "torture")]
    pub(crate) replace: bool,
    /// Kills, pauses, cuts off and replaces three new servers and slows their disks for this time while clients
    /// use them, and checks the clients' history
    #[arg(long, value_name = "SECONDS", conflicts_with_all = ["peers", "timeout", "adopt"])]
    pub(crate) torture: Option<u64>,
    /// Set by a process that starts this one and controls it through standard input
    #[arg(long, hide = true)]
    pub(crate) supervised: bool,
    /// Set by the supervisor of three servers, whose replacements also discard an intact journal
    #[arg(long, hide = true)]
    pub(crate) discard: bool,
    /// Set by a server that wants to know whether its store fits into a snapshot
    #[arg(long, hide = true, value_name = "SERVERS")]
    pub(crate) rehearse: Option<usize>,
}

fn seconds(text: &str) -> Result<Duration, &'static str> {
    let seconds =
        text.parse().ok().filter(|seconds| *seconds >= 1.0).ok_or("expected a number, at least 1")?;
    Ok(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX))
}

impl Args {
    /// The address on which server `me` accepts its peers. Returns an error if `--peers` or `--me` is wrong.
    pub(crate) fn own_address(&self, me: usize) -> io::Result<String> {
        let port = |address: &str| address.rsplit_once(':')?.1.parse::<u16>().ok();
        if let Some(wrong) = self.peers.iter().find(|address| port(address).is_none()) {
            return Err(io::Error::other(format!("`{wrong}` in --peers is not a HOST:PORT")));
        }
        let port = self.peers.get(me).and_then(|address| port(address)).ok_or_else(|| {
            io::Error::other(format!("--me {me} is not the position of a HOST:PORT in --peers"))
        })?;
        Ok(self.listen.clone().unwrap_or_else(|| format!("127.0.0.1:{port}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_is_at_least_a_second_and_may_have_a_fraction() {
        assert_eq!(["1.5", "1e30"].map(seconds), [Ok(Duration::from_millis(1500)), Ok(Duration::MAX)]);
        assert_eq!(["0", "-2", "NaN", "soon"].map(|text| seconds(text).ok()), [None; 4]);
    }
}
