//! The places where an unchanged program enters the runtime: it allocates ([`alloc`]), waits or reads the
//! clock ([`syscalls`]), starts and joins threads ([`pthreads`]), registers destructors of
//! [`thread_locals`], and asks about its [`host`].

pub(super) mod alloc;
pub(super) mod host;
pub(super) mod pthreads;
pub(super) mod syscalls;
mod thread_locals;
