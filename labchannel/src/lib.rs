//! Authenticated TCP connections between processes that share a [`Secret`]. Knows nothing of any lab.
//!
//! One side runs a [`Listener`], and the other calls [`channel::connect`]. After their [`greeting`], each has
//! a [`channel::Sender`] and a [`channel::Receiver`] for messages of bytes.
#![forbid(unsafe_code)]

pub mod channel;
pub mod greeting;
mod listener;
mod secret;

pub use listener::{Listener, MAX_STRANGERS};
pub use secret::Secret;
