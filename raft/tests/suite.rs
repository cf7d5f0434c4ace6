//! The suites of labs 2A to 2D. `cargo test 2A` runs the first.
//!
//! A test's name ends in its lab, whichever file it is in.
//!
//! | tests | content |
//! |---|---|
//! | `lab_2a` to `lab_2d` | MIT's tests and their like. Read these first: each is a story of what happens to a cluster |
//! | `first_steps` | small tests for the first steps of each guide |
//! | `scenarios` | one order of messages each, written as text in `scenarios/` |
//! | `real_cluster` | problems of real machines, in simulation: stalls, wrong clocks, silent losses |
//! | `stalls`, `slow`, `torn` | threads that stall; slow disks and services; a crash between two writes |
//! | `mixed_faults`, `random_moves` | random mixes of faults; random orders of single messages |
//! | `misuse` | wrong use and hostile input |
//! | `advice`, `speed` | tests that only warn or measure |
//! | `watched`, `wire` | check that observing a run does not change it, and how messages are decoded |
//! | `lapses` | checks that a demand of the harness, or a check of a scenario, lapses with its premise |
//! | `own_tests`, `play` | your own tests and scenarios, which no grade counts |
//! | `hidden` | empty, until the grader puts a course's hidden tests there |
//!
//! | harness | content |
//! |---|---|
//! | `config` | the cluster that a test gets, with a list of its main functions |
//! | `contract` | all that the tests use of the `raft` crate |
//! | `scene` | makes a test of a scenario |
//!
//! The machinery behind them is in `harness/raft-testbed`.
#![forbid(unsafe_code)]
// Names of test functions end in the name of their lab, which has a capital letter.
#![allow(non_snake_case)]

/// In virtual time this allocator gives each run the same addresses, and may preempt a thread when it
/// allocates.
#[global_allocator]
static ALLOC: labtest::Alloc = labtest::Alloc;

labtest::self_test!();

mod advice;
mod config;
mod contract;
mod first_steps;
mod hidden;
mod lab_2a;
mod lab_2b;
mod lab_2c;
mod lab_2d;
mod lapses;
mod misuse;
mod mixed_faults;
mod own_tests;
mod play;
mod random_moves;
mod real_cluster;
mod scenarios;
mod scene;
mod slow;
mod speed;
mod stalls;
mod torn;
mod watched;
mod wire;
