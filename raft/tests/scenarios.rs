//! Tests of single messages that are written as text, one for each file in `scenarios/`. To add one, add the file.
//! `harness/raft-testbed/scenarios.md` describes the language.

use crate::scene::scenarios;

include!(concat!(env!("OUT_DIR"), "/scenarios.rs"));
