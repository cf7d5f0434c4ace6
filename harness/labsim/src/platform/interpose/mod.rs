//! The places where an unchanged program enters the runtime: it allocates ([`alloc`]), waits or reads the
//! clock ([`syscalls`]), starts and joins threads ([`pthreads`]), registers destructors of
//! [`thread_locals`], writes its [`output`], asks about its [`host`], and [`waits`] for it.

// Since 1.98, the compiler compares the definitions of some C functions with their declarations in `std`, and that
// list will grow. `syscall` and `open64` differ, because Rust 1.85 cannot define a variadic function. Trees that
// students already have must still compile then, and without a warning.
#![allow(unknown_lints, invalid_runtime_symbol_definitions, suspicious_runtime_symbol_definitions)]

pub(super) mod alloc;
pub(super) mod host;
mod output;
pub(super) mod pthreads;
pub(super) mod syscalls;
mod thread_locals;
mod waits;
