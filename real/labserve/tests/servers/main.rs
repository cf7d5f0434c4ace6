//! Runs the program as users do, with real processes, sockets and files.

mod answers;
mod disk;
mod faults;
mod harness;
mod limits;
mod replacement;
mod starts;
#[cfg(all(feature = "shardkv", feature = "kvreplicated", feature = "kvsharded"))]
mod stores;
