//! Each seed is a walk of random moves on a paused cluster, like those of `cargo lab play`. The oracles judge each
//! message, and the cluster must recover at the end. A walk has only the moves that its lab must survive.
//!
//! The number is the length of a walk, in legs. It keeps the test below a quarter of the CPU time of its lab's others.

use labtest::TestName;

use crate::config::{Adapter, run_random_moves};

#[test]
fn random_moves_2A() {
    run(2, || ());
}

#[test]
fn random_moves_2B() {
    run(4, || ());
}

#[test]
fn random_moves_2C() {
    run(4, || ());
}

#[test]
fn random_moves_2D() {
    run(4, || ());
}

/// The closure gives the test its name, and so its lab.
fn run<F: Fn()>(legs: u32, _closure: F) {
    run_random_moves(&Adapter, TestName::of::<F>(), legs);
}
