//! The commands, most in a module of their name, and the steps before any of them runs: [`assignments`] sets variables,
//! [`staff`] and [`container`] pass a command to another program, and `env_vars` checks the environment.

pub(crate) mod assignments;
pub(crate) mod completions;
pub(crate) mod container;
pub(crate) mod debug;
pub(crate) mod doctor;
mod env_vars;
pub(crate) mod help;
pub(crate) mod new;
pub(crate) mod play;
pub(crate) mod real;
pub(crate) mod replay;
pub(crate) mod run;
pub(crate) mod simplify;
pub(crate) mod staff;
pub(crate) mod status;
pub(crate) mod stress;
pub(crate) mod update;
pub(crate) mod watch;
