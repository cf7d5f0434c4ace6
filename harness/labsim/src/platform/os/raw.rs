//! Direct access to the kernel and to those functions of the C library that this crate replaces.
//!
//! Invariant: this code uses no replaced function. So it works inside the runtime, for threads outside any
//! run, and before the first run starts.

use std::ffi::{CStr, c_int, c_long};
use std::ptr;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::time::Duration;

/// The page size, and thus the minimum gap between two stacks. Kernels for aarch64 use pages of 4, 16 or 64
/// KiB, and this is a multiple of all.
pub(crate) const PAGE: usize = if cfg!(target_arch = "aarch64") { 64 << 10 } else { 4096 };

/// Makes a system call. Returns the kernel's result; errors are small negative numbers.
///
/// # Safety
/// The arguments must be valid for the call.
#[inline]
pub(crate) unsafe fn syscall(number: c_long, args: [usize; 6]) -> isize {
    let result: isize;
    // SAFETY: follows the x86_64 convention for system calls. The caller is responsible for the effects of
    // the call.
    #[cfg(target_arch = "x86_64")]
    unsafe {
        std::arch::asm!(
            "syscall",
            inlateout("rax") number as isize => result,
            in("rdi") args[0], in("rsi") args[1], in("rdx") args[2],
            in("r10") args[3], in("r8") args[4], in("r9") args[5],
            lateout("rcx") _, lateout("r11") _,
            options(nostack),
        );
    }
    // SAFETY: as above, for aarch64. The kernel preserves all general registers except that of the result,
    // and the first 128 bits of the vector registers.
    #[cfg(target_arch = "aarch64")]
    unsafe {
        std::arch::asm!(
            "svc 0",
            in("x8") number,
            inlateout("x0") args[0] => result,
            in("x1") args[1], in("x2") args[2], in("x3") args[3], in("x4") args[4], in("x5") args[5],
            clobber_abi("C"),
            options(nostack),
        );
    }
    result
}

/// Converts to libc's convention: -1 and `errno` instead of a negative result.
pub(crate) fn with_errno(result: isize) -> c_long {
    if (-4095..0).contains(&result) {
        set_errno(-result as c_int);
        -1
    } else {
        result as c_long
    }
}

pub(crate) fn set_errno(value: c_int) {
    // SAFETY: libc gives the address of the calling thread's own errno.
    unsafe { *libc::__errno_location() = value };
}

const PRIVATE_WAIT: usize = (libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG) as usize;
const PRIVATE_WAKE: usize = (libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG) as usize;

/// Blocks the kernel thread while `word` is `value`, for at most `timeout`. May return early.
pub(crate) fn futex_wait(word: &AtomicU32, value: u32, timeout: Option<Duration>) {
    let timeout =
        timeout.map(|t| libc::timespec { tv_sec: t.as_secs() as _, tv_nsec: t.subsec_nanos() as _ });
    let timeout = timeout.as_ref().map_or(ptr::null(), ptr::from_ref);
    // SAFETY: the word and the timeout outlive the call.
    unsafe {
        let args = [word.as_ptr() as usize, PRIVATE_WAIT, value as usize, timeout as usize, 0, 0];
        syscall(libc::SYS_futex, args);
    }
}

/// Sets `word` and wakes the kernel thread that waits for it, if any.
pub(crate) fn futex_post(word: &AtomicU32) {
    word.store(1, Ordering::Release);
    // SAFETY: a wake reads nothing through the address.
    unsafe { syscall(libc::SYS_futex, [word.as_ptr() as usize, PRIVATE_WAKE, 1, 0, 0, 0]) };
}

/// Waits until `word` is not 0.
pub(crate) fn futex_await(word: &AtomicU32) {
    while word.load(Ordering::Acquire) == 0 {
        futex_wait(word, 0, None);
    }
}

/// Blocks this kernel thread until the process ends. Never returns.
pub(crate) fn park_forever() -> ! {
    let never = AtomicU32::new(0);
    loop {
        futex_wait(&never, 0, None);
    }
}

pub(crate) fn thread_id() -> i32 {
    // SAFETY: no arguments.
    unsafe { syscall(libc::SYS_gettid, [0; 6]) as i32 }
}

/// Reads memory of this process. Returns `None` if the address is invalid.
pub(crate) fn read_memory<const N: usize>(address: usize) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    let to = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: N };
    let from = libc::iovec { iov_base: address as *mut _, iov_len: N };
    // SAFETY: writes to `bytes`. Memory that cannot be read causes an error.
    let read = unsafe {
        let pid = syscall(libc::SYS_getpid, [0; 6]) as usize;
        let args = [pid, ptr::from_ref(&to) as usize, 1, ptr::from_ref(&from) as usize, 1, 0];
        syscall(libc::SYS_process_vm_readv, args)
    };
    (read == N as isize).then_some(bytes)
}

/// Sends `signal` to one kernel thread of this process.
pub(crate) fn signal_thread(thread: i32, signal: c_int) {
    // SAFETY: the process id is our own. An unknown thread id causes an error, which can be ignored.
    unsafe {
        let pid = syscall(libc::SYS_getpid, [0; 6]) as usize;
        syscall(libc::SYS_tgkill, [pid, thread as usize, signal as usize, 0, 0, 0]);
    }
}

/// Blocks every signal for the calling kernel thread.
pub(crate) fn block_signals() {
    let all = !0u64;
    let args = [libc::SIG_SETMASK as usize, ptr::from_ref(&all) as usize, 0, 8, 0, 0];
    // SAFETY: reads the eight bytes of `all`.
    unsafe { syscall(libc::SYS_rt_sigprocmask, args) };
}

/// CPU time of one kernel thread of this process; zero if the thread does not exist.
pub(crate) fn cpu_of(thread: i32) -> Duration {
    /// The kernel's encoding of the CPU clock of a thread, as counted by the scheduler.
    const OF_THREAD: i32 = 4 | 2;
    // For the kernel, 0 means the calling thread.
    if thread == 0 { Duration::ZERO } else { clock((!thread << 3) | OF_THREAD) }
}

/// CPU time of all threads of this process, and of its children that were waited for.
pub(crate) fn cpu_with_children() -> Duration {
    // SAFETY: a zeroed record is valid, and is written to.
    let children = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::getrusage(libc::RUSAGE_CHILDREN, &mut usage);
        [usage.ru_utime, usage.ru_stime]
    };
    let duration = |time: libc::timeval| Duration::new(time.tv_sec as u64, time.tv_usec as u32 * 1000);
    clock(libc::CLOCK_PROCESS_CPUTIME_ID) + children.map(duration).iter().sum::<Duration>()
}

fn clock(clock: i32) -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    let args = [clock as usize, ptr::from_mut(&mut time) as usize, 0, 0, 0, 0];
    // SAFETY: writes to `time`.
    unsafe { syscall(libc::SYS_clock_gettime, args) };
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// The address of libc's function `name`, which the executable's own definition hides. Panics if the C
/// library does not have it.
pub(crate) fn hidden(cache: &AtomicUsize, name: &CStr) -> usize {
    let mut address = cache.load(Ordering::Relaxed);
    if address == 0 {
        // SAFETY: `name` is a C string. RTLD_NEXT searches the objects after the executable, libc among them.
        address = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) } as usize;
        assert_ne!(address, 0, "the C library has no {name:?}");
        cache.store(address, Ordering::Relaxed);
    }
    address
}

/// libc's own definition of a replaced function: `real!(name: type)`.
macro_rules! real {
    ($name:ident: $type:ty) => {{
        static CACHE: std::sync::atomic::AtomicUsize = std::sync::atomic::AtomicUsize::new(0);
        const NAME: &std::ffi::CStr =
            match std::ffi::CStr::from_bytes_with_nul(concat!(stringify!($name), "\0").as_bytes()) {
                Ok(name) => name,
                Err(_) => panic!(),
            };
        let address = $crate::platform::os::raw::hidden(&CACHE, NAME);
        // SAFETY: not null, and `type` is the function's type in libc's headers.
        unsafe { std::mem::transmute::<usize, $type>(address) }
    }};
}
pub(crate) use real;
