//! Tests of the public interface of `labrpc`. A test that a late thread could fail runs in virtual time. The
//! others wait for events, on real threads that run in parallel.

mod calls;
mod common;
mod death;
mod errors;
mod fates;
mod faults;
mod futures;
mod order;
mod recorder;
mod rules;
mod threads;

#[global_allocator]
static ALLOC: labsim::Alloc = labsim::Alloc;
