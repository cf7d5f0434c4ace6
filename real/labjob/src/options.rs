//! The command line. Workers get the same one as the coordinator.

use std::path::PathBuf;

use clap::value_parser;

use crate::apps::AppName;

/// `help.txt` describes the options. `cargo lab` prints that file without building this program.
#[derive(Debug, clap::Parser)]
#[command(bin_name = "cargo lab mapreduce", override_help = include_str!("../help.txt"))]
pub(crate) struct Args {
    #[arg(required = true, value_name = "FILE")]
    pub(crate) inputs: Vec<PathBuf>,
    #[arg(long, value_enum, default_value = "word-count")]
    pub(crate) app: AppName,
    #[arg(long, default_value = "mr-out", value_name = "DIR")]
    pub(crate) out: PathBuf,
    #[arg(long, default_value_t = 3, value_name = "N", value_parser = value_parser!(u8).range(1..=64))]
    pub(crate) workers: u8,
    #[arg(long, default_value_t = 10, value_name = "N", value_parser = value_parser!(u16).range(1..=1000))]
    pub(crate) reduces: u16,
    #[arg(long, default_value_t = 0, value_name = "SECONDS")]
    pub(crate) slow: u64,
    #[arg(long)]
    pub(crate) compare: bool,
    #[arg(long, conflicts_with_all = ["compare", "workers", "reduces", "slow"])]
    pub(crate) sequential: bool,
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
}
