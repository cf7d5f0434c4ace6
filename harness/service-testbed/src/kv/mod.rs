//! For suites of a store with get, put and append.

pub mod appends;
mod clerk;
mod evidence;
mod recording;

pub use clerk::{Expected, Store, TestClerk, WrongRead};
pub use evidence::review;
pub use recording::PooledValues;
