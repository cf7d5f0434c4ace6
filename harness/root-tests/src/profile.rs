//! This program is never built; see `Cargo.toml`.
#![forbid(unsafe_code)]

fn main() {}
