//! The command line. Workers get the same one as the coordinator.

use std::path::PathBuf;

use clap::value_parser;

use crate::apps::AppName;

/// Runs your MapReduce on real files, as processes of this machine
///
/// Exit code: 0 if the job is done; 1 if your code failed, or its output differs; 2 if a file or an option is
/// wrong; 130 if interrupted.
#[derive(Debug, clap::Parser)]
#[command(bin_name = "cargo lab mapreduce")]
pub(crate) struct Args {
    /// Text in UTF-8. Each file is one map task
    #[arg(required = true, value_name = "FILE")]
    pub(crate) inputs: Vec<PathBuf>,
    /// The map and reduce functions
    #[arg(long, value_enum, default_value = "word-count")]
    pub(crate) app: AppName,
    /// A new directory for the output
    #[arg(long, default_value = "mr-out", value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// The number of worker processes
    #[arg(long, default_value_t = 3, value_name = "N", value_parser = value_parser!(u8).range(1..=64))]
    pub(crate) workers: u8,
    /// The number of reduce tasks
    #[arg(long, default_value_t = 10, value_name = "N", value_parser = value_parser!(u16).range(1..=1000))]
    pub(crate) reduces: u16,
    /// Make each map task this much slower, so that you have time to kill its worker
    #[arg(long, default_value_t = 0, value_name = "SECONDS")]
    pub(crate) slow: u64,
    /// Compare the output with that of a sequential run
    #[arg(long)]
    pub(crate) compare: bool,
    /// Make only the sequential run, which needs no coordinator or worker
    #[arg(long, conflicts_with_all = ["compare", "workers", "reduces", "slow"])]
    pub(crate) sequential: bool,
}
