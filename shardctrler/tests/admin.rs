//! A clerk of the controller for tests: the student's clerk, with every answer checked and every call timed.

use shardctrler::{Clerk, Config, Refused};

pub(crate) type Admin = crate::config::shards::Admin<Clerk, Config, Refused>;
