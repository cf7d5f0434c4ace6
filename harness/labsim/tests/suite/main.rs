//! Tests of the public interface of `labsim`. Two groups of tests have separate programs: `bugs`, whose runs
//! share a process and so depend on everything in it, and the tests of child processes and graders.

#[global_allocator]
static ALLOC: labsim::Alloc = labsim::Alloc;

mod blocking_holds;
mod breakpoints;
#[path = "../common/mod.rs"]
mod common;
mod deadlocks;
mod determinism;
mod diagnosis;
mod foreign_wakes;
mod host;
mod loops;
mod nested_reads;
mod nodes;
mod resources;
mod sampling;
mod traps;
mod waits;
mod what_if;
