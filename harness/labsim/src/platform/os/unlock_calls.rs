//! Sees releases of locks on aarch64: see [`unlock_points`](super::unlock_points).
//!
//! Not all of these processors have atomic instructions. So the compiler turns an atomic operation into a call
//! of a function such as `__aarch64_cas1_rel`, whose name gives the operation, the size in bytes and the
//! ordering. This module defines the five that release the locks of `std` and `parking_lot`. The linker finds
//! them before the compiler's own. A site is the return address of such a call.
//!
//! Invariant: each function does the same as the one it replaces, with a stronger ordering. That makes it a
//! call of another function, which is not replaced.

use std::hint::black_box;
use std::sync::OnceLock;
use std::sync::atomic::Ordering::{AcqRel, Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicU8, AtomicU32, AtomicU64};

use super::lock_layout::Lock;

static HANDLER: OnceLock<fn(usize, bool)> = OnceLock::new();

/// [`cas1`] fails for this value, so that [`install`] can see whether it is called.
static PROBE: AtomicU8 = AtomicU8::new(0);

/// Defines `symbol` as a jump to `function`, with the return address as a further argument in `register`. The
/// symbol is weak, so that a second definition is no error.
macro_rules! replace {
    ($symbol:literal, $register:literal, $function:ident) => {
        std::arch::global_asm!(
            ".pushsection .text.labsim_atomics,\"ax\",@progbits",
            ".balign 4",
            concat!(".weak ", $symbol),
            concat!(".hidden ", $symbol),
            concat!(".type ", $symbol, ", @function"),
            concat!($symbol, ":"),
            concat!("mov ", $register, ", x30"),
            "b {}",
            concat!(".size ", $symbol, ", . - ", $symbol),
            ".popsection",
            sym $function,
        );
    };
}

replace!("__aarch64_cas1_rel", "x3", cas1);
replace!("__aarch64_cas8_rel", "x3", cas8);
replace!("__aarch64_swp4_rel", "x2", swp4);
replace!("__aarch64_ldadd4_rel", "x2", ldadd4);
replace!("__aarch64_ldadd8_rel", "x2", ldadd8);

/// Unlocks a `parking_lot::Mutex`.
extern "C" fn cas1(expected: u8, new: u8, word: *mut u8, site: usize) -> u8 {
    if word == PROBE.as_ptr() {
        return !expected;
    }
    // SAFETY: as in `cas8`.
    let result = unsafe { AtomicU8::from_ptr(word) }.compare_exchange(expected, new, AcqRel, Acquire);
    let (Ok(old) | Err(old)) = result;
    released_if((expected, new) == (1, 0), site, false);
    old
}

/// Ends a write of a `parking_lot::RwLock`.
extern "C" fn cas8(expected: u64, new: u64, word: *mut u64, site: usize) -> u64 {
    // SAFETY: the caller's atomic value. It is not used after the operation, when another thread may free it.
    let result = unsafe { AtomicU64::from_ptr(word) }.compare_exchange(expected, new, AcqRel, Acquire);
    let (Ok(old) | Err(old)) = result;
    released_if((expected, new) == (8, 0), site, false);
    old
}

/// Unlocks a `std::sync::Mutex`.
extern "C" fn swp4(new: u32, word: *mut u32, site: usize) -> u32 {
    // SAFETY: as in `cas8`.
    let old = unsafe { AtomicU32::from_ptr(word) }.swap(new, AcqRel);
    released_if(new == 0, site, false);
    old
}

/// Ends a read or a write of a `std::sync::RwLock`.
extern "C" fn ldadd4(addend: u32, word: *mut u32, site: usize) -> u32 {
    // SAFETY: as in `cas8`.
    let old = unsafe { AtomicU32::from_ptr(word) }.fetch_add(addend, AcqRel);
    released_if(matches!(addend.wrapping_neg(), 1 | 0x3fff_ffff), site, true);
    old
}

/// Ends a read of a `parking_lot::RwLock`.
extern "C" fn ldadd8(addend: u64, word: *mut u64, site: usize) -> u64 {
    // SAFETY: as in `cas8`.
    let old = unsafe { AtomicU64::from_ptr(word) }.fetch_add(addend, AcqRel);
    released_if(addend.wrapping_neg() == 16, site, false);
    old
}

#[inline]
fn released_if(is_release: bool, site: usize, shared: bool) {
    if let (true, Some(handler)) = (is_release, HANDLER.get()) {
        handler(site, shared);
    }
}

/// From now on, every release calls `handler`. Returns the reason if it does not.
pub(super) fn install(handler: fn(usize, bool), _debugged: bool) -> Option<&'static str> {
    HANDLER.get_or_init(|| handler);
    let is_replaced = black_box(&PROBE).compare_exchange(0, 0, Release, Relaxed).is_err();
    (!is_replaced).then_some("the program is compiled with atomic instructions (target-cpu, target-feature)")
}

/// The calls are always made, whether their sites are armed or not.
pub(super) fn set(_site: usize, _armed: bool) {}

pub(super) fn set_all(_armed: impl Fn(usize) -> bool) {}

/// The taking of a read lock is not seen on this processor.
pub(super) fn set_reads(_handler: Option<fn(usize, Lock) -> bool>) {}
