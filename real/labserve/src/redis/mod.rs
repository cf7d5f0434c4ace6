//! The Redis protocol, RESP2 and RESP3.

pub(crate) mod client;
mod connection;
pub(crate) mod frontend;
pub(crate) mod info;
mod reply;
pub mod request;
mod session;
