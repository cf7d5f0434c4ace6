//! Earlier names, which a course's hidden tests may still use.
#![allow(dead_code, reason = "Rust 1.85 does not count a use in `const _`")]

use labrpc::{Fate, Kind};

use super::{Config, End, MessageControl, TestClerk};

/// The earlier name of [`MessageControl`].
#[derive(Clone)]
pub(crate) struct Post(MessageControl);

impl Post {
    labkit::forward! {
        fn next(&Self, kind: Kind, from: End, to: End, fate: Fate);
        fn all(&Self, kind: Kind, from: End, to: End, fate: Fate);
        fn calm(&Self);
        fn wait(&Self, what: &str);
        fn release(&Self) -> usize;
        fn release_oldest(&Self);
    }
}

/// The suite's own helpers take a [`MessageControl`].
impl std::ops::Deref for Post {
    type Target = MessageControl;

    fn deref(&self) -> &MessageControl {
        &self.0
    }
}

impl Config {
    /// The earlier name of [`control_messages`](Config::control_messages).
    pub(crate) fn post(&self) -> Post {
        Post(self.control_messages())
    }
}

// Hidden tests may add methods to a clerk.
impl TestClerk {}

const _: fn(&Config) -> super::Post = Config::post;
const _: fn(&Config) -> u64 = Config::clerk_turns;
const _: fn(&Config, usize) = Config::check_snapshot_sizes;
