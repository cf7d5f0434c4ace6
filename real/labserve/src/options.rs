//! The command line.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

/// The default of `--timeout` for a command. An election fits into it. The error must arrive before a client
/// gives up and perhaps sends its write again: Jedis waits for 2 s, go-redis for 3 s and redis-py for 5 s.
pub(crate) const COMMAND_TIMEOUT: Duration = Duration::from_millis(1500);

/// The default of `--timeout` for `--replace`. The peers need up to 2 s to notice that the old server is gone.
pub(crate) const REPLACE_TIMEOUT: Duration = Duration::from_secs(3);

/// `help.txt` describes the options. `cargo lab` prints that file without building this program.
#[derive(Debug, clap::Parser)]
#[command(name = "cargo lab serve", bin_name = "cargo lab serve", override_help = include_str!("../help.txt"))]
pub(crate) struct Args {
    #[arg(long, value_name = "DIR")]
    pub(crate) directory: Option<PathBuf>,
    #[arg(long, conflicts_with = "peers", value_parser = clap::value_parser!(u16).range(1..=65533))]
    pub(crate) port: Option<u16>,
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        value_delimiter = ',',
        requires = "me",
        requires = "secret_file"
    )]
    pub(crate) peers: Vec<String>,
    #[arg(long, value_name = "N", requires = "peers")]
    pub(crate) me: Option<usize>,
    #[arg(long, value_name = "FILE", requires = "peers")]
    pub(crate) secret_file: Option<PathBuf>,
    #[arg(long, value_name = "ADDRESS:PORT", requires = "peers")]
    pub(crate) listen: Option<String>,
    #[arg(long, value_name = "ADDRESS:PORT", default_value = "127.0.0.1:6379", requires = "peers")]
    pub(crate) redis: String,
    #[arg(long, value_name = "BYTES", default_value_t = 8 << 20)]
    pub(crate) max_log: usize,
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub(crate) timeout: Option<Duration>,
    #[arg(long)]
    pub(crate) adopt: bool,
    #[arg(long, requires = "peers", conflicts_with = "torture")]
    pub(crate) replace: bool,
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
    fn the_help_has_each_option_with_its_default() {
        let help = include_str!("../help.txt");
        let command = <Args as clap::CommandFactory>::command();
        for option in command.get_arguments().filter(|option| !option.is_hide_set()) {
            let Some(name) = option.get_long() else { continue };
            let entry = help.split("\n  --").find(|entry| entry.split_whitespace().next() == Some(name));
            let entry = entry.expect(name);
            for default in option.get_default_values() {
                assert!(entry.contains(&format!("[default: {}]", default.to_string_lossy())), "{entry}");
            }
        }
    }

    #[test]
    fn a_timeout_is_at_least_a_second_and_may_have_a_fraction() {
        assert_eq!(["1.5", "1e30"].map(seconds), [Ok(Duration::from_millis(1500)), Ok(Duration::MAX)]);
        assert_eq!(["0", "-2", "NaN", "soon"].map(|text| seconds(text).ok()), [None; 4]);
    }
}
