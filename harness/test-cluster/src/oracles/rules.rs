//! The rules that failures name. The report of a failure refers the reader to the rule's page, `docs/rules/<id>.md`.
//! The table of all rules is in `harness/suite-protocol/src/rules.rs`.

pub use suite_protocol::rules::*;
