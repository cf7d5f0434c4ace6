//! A clerk of the controller for tests: the student's clerk, with every answer checked and every call timed.

use std::collections::BTreeMap;

use shardctrler::{Clerk, Config, Refused};

/// A clerk of the controller. It is a type of this crate, so that hidden tests can add methods to it.
pub(crate) struct Admin(pub(crate) labkit::shards::Admin<Clerk, Config, Refused>);

impl Admin {
    labkit::forward! {
        fn name(&Self) -> &str;
        fn latest(&mut Self) -> Config;
        fn query(&mut Self, number: Option<u64>) -> Config;
        fn query_all(&mut Self) -> Config;
        fn try_join(&mut Self, groups: BTreeMap<u64, Vec<String>>) -> Result<(), Refused>;
        fn try_leave(&mut Self, ids: &[u64]) -> Result<(), Refused>;
        fn try_move(&mut Self, shard: usize, id: u64) -> Result<(), Refused>;
        fn join(&mut Self, groups: BTreeMap<u64, Vec<String>>);
        fn leave(&mut Self, ids: &[u64]);
        fn move_shard(&mut Self, shard: usize, id: u64);
    }
}
