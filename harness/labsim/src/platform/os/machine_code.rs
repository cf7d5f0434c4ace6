//! The program's own machine code, and what breakpoints in it need: write access and a signal handler.

use std::ffi::{c_int, c_void};
use std::mem::MaybeUninit;
use std::{ptr, slice};

use super::raw;

/// The reason why there are no breakpoints if [`make_writable`] fails.
pub(super) const READ_ONLY: &str = "the system does not let a program change its own code";

/// The program headers, and the distance between the addresses in the file and those in memory.
pub(super) fn headers() -> Option<(&'static [libc::Elf64_Phdr], usize)> {
    // SAFETY: the kernel gives the address and the number of the program headers, which stay mapped.
    let all = unsafe {
        let headers = libc::getauxval(libc::AT_PHDR) as *const libc::Elf64_Phdr;
        slice::from_raw_parts(headers, libc::getauxval(libc::AT_PHNUM) as usize)
    };
    let own = all.iter().find(|header| header.p_type == libc::PT_PHDR)?;
    Some((all, all.as_ptr().addr().wrapping_sub(own.p_vaddr as usize)))
}

/// The executable's own machine code, and its position in the file. Libraries in C, such as libc, are not part
/// of it.
pub(super) fn text() -> Option<(&'static [u8], u64)> {
    let (all, base) = headers()?;
    let code =
        all.iter().find(|header| header.p_type == libc::PT_LOAD && header.p_flags & libc::PF_X != 0)?;
    let start = base.wrapping_add(code.p_vaddr as usize) as *const u8;
    // SAFETY: the segments that the headers describe stay mapped.
    Some((unsafe { slice::from_raw_parts(start, code.p_filesz as usize) }, code.p_offset))
}

/// Returns whether the system allows it. `code` comes from [`text`].
pub(super) fn make_writable(code: &'static [u8]) -> bool {
    let range = code.as_ptr_range();
    let access = libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC;
    // SAFETY: the pages contain this program's code, which stays readable and executable.
    unsafe {
        let page = range.start.addr() & !(libc::getauxval(libc::AT_PAGESZ) as usize - 1);
        libc::mprotect(page as *mut c_void, range.end.addr() - page, access) == 0
    }
}

/// Installs the handler of a breakpoint's signal. It may switch threads, so it runs on the thread's own stack and
/// blocks no signal.
pub(super) fn on_trap(signal: c_int, handler: extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void)) {
    // SAFETY: the handler has the signature that SA_SIGINFO requires.
    unsafe {
        let mut action: libc::sigaction = MaybeUninit::zeroed().assume_init();
        action.sa_sigaction = handler as usize;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_NODEFER | libc::SA_RESTART;
        libc::sigaction(signal, &action, ptr::null_mut());
    }
}

/// For a signal from an instruction of the program's own: it ends the process, as without a handler.
pub(super) fn pass_on(signal: c_int) {
    // SAFETY: restores the default.
    unsafe { libc::signal(signal, libc::SIG_DFL) };
    raw::signal_thread(raw::thread_id(), signal);
}
