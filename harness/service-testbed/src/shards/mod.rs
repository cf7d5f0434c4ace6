//! For suites with a shard controller: its clerk, and the rules for its configurations.

mod admin;
mod administrator;
mod configurations;
mod testbed;

pub use admin::{Admin, Contract};
pub use configurations::{Configuration, Configurations, show_owners};
pub use testbed::ShardedTestbed;
