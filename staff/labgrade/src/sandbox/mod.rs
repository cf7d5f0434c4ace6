pub(crate) mod baseline;
mod cargo_home;
pub(crate) mod jail;
pub(crate) mod jailed_build;
pub(crate) mod secrets;
