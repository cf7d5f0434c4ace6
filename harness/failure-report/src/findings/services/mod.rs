//! Finders that read the calls of a service, and the operations of its clients.

pub(super) mod calls;
pub(super) mod clients;
pub(super) mod suspect;
