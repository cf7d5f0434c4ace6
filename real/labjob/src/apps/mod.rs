//! The applications that a job can run.

mod indexer;
mod word_count;

use std::io;

use mapreduce::Application;

// Defines `OWN`: see `build.rs`.
include!(concat!(env!("OUT_DIR"), "/own.rs"));

const NO_OWN: &str = "you have no application of your own yet: copy real/labjob/src/apps/word_count.rs to \
    labs-2026/mapreduce/src/own_app.rs, and change it there";

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum AppName {
    /// Counts how often each word occurs
    #[value(alias = "wc")]
    WordCount,
    /// Lists the files in which each word occurs
    Indexer,
    /// Your `App` in labs-2026/mapreduce/src/own_app.rs
    Own,
}

impl AppName {
    pub(crate) fn find(self) -> io::Result<&'static dyn Application> {
        match self {
            AppName::WordCount => Ok(&word_count::App),
            AppName::Indexer => Ok(&indexer::App),
            AppName::Own => OWN.ok_or_else(|| io::Error::other(NO_OWN)),
        }
    }
}
