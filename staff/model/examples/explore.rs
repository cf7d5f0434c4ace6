//! Explores the rules within the bounds on the command line, and prints the number of states.
//!
//! `cargo run -p raft-model --example explore 3 1 1 1 1`

use std::process::ExitCode;

use raft_model::{Bounds, explore};

fn main() -> ExitCode {
    let numbers: Result<Vec<u8>, _> = std::env::args().skip(1).map(|number| number.parse()).collect();
    let Ok(&[timeouts, commands, losses, restarts, calls @ 1..=3]) = numbers.as_deref() else {
        eprintln!("usage: explore TIMEOUTS COMMANDS LOSSES RESTARTS CALLS, with 1 to 3 calls");
        return ExitCode::from(2);
    };
    let result = explore(Bounds { timeouts, commands, losses, restarts, calls }, None);
    match &result {
        Ok(states) => println!("all properties hold in {states} states"),
        Err(counterexample) => println!("{counterexample}"),
    }
    ExitCode::from(u8::from(result.is_err()))
}
