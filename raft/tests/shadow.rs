//! For hidden tests whose `suite.rs` names this module. Shadows are in `harness/labraft`.

#[allow(unused_imports, reason = "only hidden tests use it")]
pub(crate) use labraft::shadow::question;
