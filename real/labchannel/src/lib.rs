//! Authenticated TCP connections between processes that share a [`Secret`]. Knows nothing of any lab.
//!
//! One side runs a [`Listener`], and the other calls [`channel::connect`]. After their [`greeting`], each has
//! a [`channel::Sender`] and a [`channel::Receiver`] for messages of bytes.
#![forbid(unsafe_code)]
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod channel;
pub mod greeting;
mod listener;
pub mod print;
mod secret;

pub use listener::{Listener, MAX_STRANGERS};
pub use secret::Secret;
