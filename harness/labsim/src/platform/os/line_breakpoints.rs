//! Breakpoints at the starts of lines. Each removes itself when a thread reaches it, and the thread then executes the
//! original instruction. So no instruction needs to be decoded or moved.
//!
//! Invariant: a unit of code that this module changes begins an instruction, as the [line table](super::line_table)
//! says. It holds either its original value or a breakpoint that [`handle`] knows.

use std::ffi::{c_int, c_void};
use std::sync::OnceLock;

use super::line_table::{self, Addresses};
use super::machine_code;
use crate::sim::coverage::{Line, Wanted};

#[cfg(target_arch = "x86_64")]
mod processor {
    pub(super) type Unit = u8;
    /// `int3`
    pub(super) const BREAKPOINT: Unit = 0xcc;
    /// The distance from a breakpoint to the address at which its signal arrives.
    pub(super) const ADVANCE: usize = 1;

    pub(super) fn counter(context: &mut libc::ucontext_t) -> &mut i64 {
        &mut context.uc_mcontext.gregs[libc::REG_RIP as usize]
    }

    /// The processor notices changes of its code by itself.
    pub(super) fn flush(_: usize) {}

    pub(super) use super::super::unlock_breakpoints::sites_in as taken;
}

#[cfg(target_arch = "aarch64")]
mod processor {
    pub(super) type Unit = u32;
    /// `brk #0`
    pub(super) const BREAKPOINT: Unit = 0xd420_0000;
    pub(super) const ADVANCE: usize = 0;

    pub(super) fn counter(context: &mut libc::ucontext_t) -> &mut u64 {
        &mut context.uc_mcontext.pc
    }

    /// Makes the processor fetch the instruction at this address again.
    pub(super) fn flush(at: usize) {
        // SAFETY: only maintains caches, which Linux allows every program.
        unsafe { std::arch::asm!("dc cvau, {0}", "dsb ish", "ic ivau, {0}", "dsb ish", "isb", in(reg) at) };
    }

    /// No other module sets breakpoints here.
    pub(super) fn taken(_: &[u8]) -> Vec<usize> {
        Vec::new()
    }
}

use processor::{ADVANCE, BREAKPOINT, Unit};

static INSTALLED: OnceLock<Installed> = OnceLock::new();

struct Installed {
    /// The address and the original code of each site, in ascending order.
    sites: Vec<(usize, Unit)>,
    /// Is called with the number of the site, in a signal handler.
    at_site: fn(usize),
}

impl Installed {
    /// The number of the site at this address.
    fn site_at(&self, address: usize) -> Option<usize> {
        self.sites.binary_search_by_key(&address, |(at, _)| *at).ok()
    }
}

/// Finds the *sites* for the wanted lines, and returns the lines that begin at each. None is armed yet.
pub(crate) fn install(
    wanted: Wanted<'_>,
    all_rows: bool,
    at_site: fn(usize),
) -> Result<Vec<Vec<Line>>, &'static str> {
    let mut addresses: Addresses = line_table::read(wanted, all_rows)?;
    let code = machine_code::text().map(|(code, _)| code).filter(|code| machine_code::make_writable(code));
    for taken in processor::taken(code.ok_or(machine_code::READ_ONLY)?) {
        addresses.remove(&taken);
    }
    // SAFETY: the addresses are those of instructions, which are aligned.
    let mut sites: Vec<_> = addresses.keys().map(|&at| (at, unsafe { *(at as *const Unit) })).collect();
    sites.retain(|(at, original)| *original != BREAKPOINT || addresses.remove(at).is_none());
    INSTALLED.set(Installed { sites, at_site }).map_err(|_| "this process has watched lines before")?;
    machine_code::on_trap(libc::SIGTRAP, at_trap);
    Ok(addresses.into_values().collect())
}

pub(super) fn are_installed() -> bool {
    INSTALLED.get().is_some()
}

/// Whether a thread that a signal has interrupted at this address may have run a breakpoint in place of the
/// instruction before it. That lasts until [`handle`] has set the address back.
pub(super) fn may_follow_breakpoint(address: usize) -> bool {
    let is_site = |at| INSTALLED.get().is_some_and(|installed| installed.site_at(at).is_some());
    ADVANCE != 0 && is_site(address.wrapping_sub(ADVANCE))
}

/// Sets or removes the breakpoint of a site.
pub(crate) fn set(site: usize, armed: bool) {
    let Some(&(at, original)) = INSTALLED.get().and_then(|it| it.sites.get(site)) else { return };
    // SAFETY: `install` has made the code writable. The processor sees either value, and both lead to the original
    // instruction.
    unsafe { (at as *mut Unit).write_volatile(if armed { BREAKPOINT } else { original }) };
    processor::flush(at);
}

/// If one of these breakpoints has interrupted the thread, removes it and lets the thread go on from there.
pub(super) fn handle(context: &mut libc::ucontext_t) -> bool {
    let (Some(installed), counter) = (INSTALLED.get(), processor::counter(context)) else { return false };
    let at = *counter as usize - ADVANCE;
    let Some(site) = installed.site_at(at) else { return false };
    set(site, false);
    *counter = at as _;
    (installed.at_site)(site);
    true
}

extern "C" fn at_trap(signal: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes the context of this thread, which continues from it.
    if !handle(unsafe { &mut *context.cast::<libc::ucontext_t>() }) {
        machine_code::pass_on(signal);
    }
}
