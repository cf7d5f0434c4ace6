//! Passes the baton from one thread of a run to the next, in one of two ways with the same schedule.
//!
//! *Futex*: each thread has its own kernel thread and sleeps on its own futex word until its turn. This is
//! portable and works with debuggers. It takes 2 to 10 us.
//!
//! *Fast*: one kernel thread, the *runner*, executes all threads. A new kernel thread saves its registers,
//! *lends* its stack and its thread-local storage (the FS base, on aarch64 `TPIDR_EL0`), and waits in the
//! kernel. The runner switches by exchanging callee-saved registers, stack pointer and FS base. When the run
//! is over, the kernel thread can *take back* what it lent and exit normally. This takes 0.1 us.
//!
//! Invariant: between `lend` and `take_back`, the kernel thread uses no memory except the word it waits on.
//! So two kernel threads never use the same stack, and only one at a time reaches the thread-locals.

use std::cell::UnsafeCell;
use std::sync::atomic::{AtomicU32, Ordering};

use super::raw;

/// How threads take turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Fast,
    Futex,
}

impl Kind {
    /// Whether the processor and the kernel let a program exchange the FS base itself. `AT_HWCAP2` shows
    /// this; otherwise `rdfsbase` would trap. A shadow stack for return addresses must also be off.
    #[cfg(target_arch = "x86_64")]
    pub(crate) fn fast_is_possible() -> bool {
        const HWCAP2_FSGSBASE: u64 = 1 << 1;
        const ARCH_SHSTK_STATUS: usize = 0x5005;
        let mut shadow_stack = 0u64;
        // SAFETY: getauxval reads the auxiliary vector; the status call writes to `shadow_stack` or fails.
        let fsgsbase = unsafe {
            let args = [ARCH_SHSTK_STATUS, &raw mut shadow_stack as usize, 0, 0, 0, 0];
            raw::syscall(libc::SYS_arch_prctl, args);
            libc::getauxval(libc::AT_HWCAP2) & HWCAP2_FSGSBASE != 0
        };
        fsgsbase && shadow_stack & 1 == 0
    }

    /// Every program may write `TPIDR_EL0`, so this only checks that no shadow stack for return addresses is
    /// active.
    #[cfg(target_arch = "aarch64")]
    pub(crate) fn fast_is_possible() -> bool {
        const PR_GET_SHADOW_STACK_STATUS: usize = 74;
        let mut shadow_stack = 0u64;
        // SAFETY: writes to `shadow_stack` or fails.
        unsafe {
            let args = [PR_GET_SHADOW_STACK_STATUS, &raw mut shadow_stack as usize, 0, 0, 0, 0];
            raw::syscall(libc::SYS_prctl, args);
        }
        shadow_stack & 1 == 0
    }
}

/// The state that a paused thread needs to be resumed.
#[derive(Debug, Default)]
pub(crate) struct Baton {
    context: UnsafeCell<Context>,
    /// Futex: it is this thread's turn. Fast: the stack is lent, and the runner may use it.
    ready: AtomicU32,
    /// Fast: the runner no longer uses the stack.
    returned: AtomicU32,
}

#[repr(C)]
#[derive(Debug, Default)]
struct Context {
    stack: usize,
    /// The FS base; on aarch64 `TPIDR_EL0`.
    thread_pointer: usize,
}

// The frame on the stack of a paused thread, from the stack pointer up: control words of the floating point
// units (the ABI's callee-saved ones), r15, r14, r13, r12, rbx, rbp, return address.
#[cfg(target_arch = "x86_64")]
std::arch::global_asm!(
    ".pushsection .text.labsim_handover,\"ax\",@progbits",
    ".macro labsim_save context",
    "push rbp",
    "push rbx",
    "push r12",
    "push r13",
    "push r14",
    "push r15",
    "sub rsp, 8",
    "stmxcsr [rsp]",
    "fnstcw [rsp + 4]",
    "rdfsbase rax",
    "mov [\\context], rsp",
    "mov [\\context + 8], rax",
    ".endm",
    ".macro labsim_restore",
    "ldmxcsr [rsp]",
    "fldcw [rsp + 4]",
    "add rsp, 8",
    "pop r15",
    "pop r14",
    "pop r13",
    "pop r12",
    "pop rbx",
    "pop rbp",
    "ret",
    ".endm",
    // fn(save: rdi, load: rsi)
    ".globl labsim_exchange",
    ".hidden labsim_exchange",
    ".type labsim_exchange, @function",
    "labsim_exchange:",
    "labsim_save rdi",
    "mov rsp, [rsi]",
    "mov rax, [rsi + 8]",
    "wrfsbase rax",
    "labsim_restore",
    ".size labsim_exchange, . - labsim_exchange",
    // fn(save: rdi, ready: rsi, returned: rdx). After the store to `ready`, it uses only registers.
    ".globl labsim_lend",
    ".hidden labsim_lend",
    ".type labsim_lend, @function",
    "labsim_lend:",
    "labsim_save rdi",
    "mov r12, rdi",
    "mov r13, rdx",
    "mov rdi, rsi",
    "mov dword ptr [rdi], 1",
    "mov eax, {futex}",
    "mov esi, {wake}",
    "mov edx, 1",
    "syscall",
    "2:",
    "mov eax, [r13]",
    "test eax, eax",
    "jne 3f",
    "mov eax, {futex}",
    "mov rdi, r13",
    "mov esi, {wait}",
    "xor edx, edx",
    "xor r10d, r10d",
    "syscall",
    "jmp 2b",
    "3:",
    "mov rsp, [r12]",
    "labsim_restore",
    ".size labsim_lend, . - labsim_lend",
    ".purgem labsim_save",
    ".purgem labsim_restore",
    ".popsection",
    futex = const libc::SYS_futex,
    wake = const libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG,
    wait = const libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG,
);

// The same frame on aarch64: x19 to x28, frame pointer, return address, d8 to d15, control word of the
// floating point unit. A return address may be signed with the stack pointer, which has the same value when
// the address is used, and with a key that all threads of a process share.
#[cfg(target_arch = "aarch64")]
std::arch::global_asm!(
    ".pushsection .text.labsim_handover,\"ax\",@progbits",
    ".balign 4",
    ".macro labsim_save context",
    "sub sp, sp, #176",
    "stp x19, x20, [sp]",
    "stp x21, x22, [sp, #16]",
    "stp x23, x24, [sp, #32]",
    "stp x25, x26, [sp, #48]",
    "stp x27, x28, [sp, #64]",
    "stp x29, x30, [sp, #80]",
    "stp d8, d9, [sp, #96]",
    "stp d10, d11, [sp, #112]",
    "stp d12, d13, [sp, #128]",
    "stp d14, d15, [sp, #144]",
    "mrs x9, fpcr",
    "str x9, [sp, #160]",
    "mov x9, sp",
    "mrs x10, tpidr_el0",
    "stp x9, x10, [\\context]",
    ".endm",
    ".macro labsim_restore",
    "ldr x9, [sp, #160]",
    "msr fpcr, x9",
    "ldp x19, x20, [sp]",
    "ldp x21, x22, [sp, #16]",
    "ldp x23, x24, [sp, #32]",
    "ldp x25, x26, [sp, #48]",
    "ldp x27, x28, [sp, #64]",
    "ldp x29, x30, [sp, #80]",
    "ldp d8, d9, [sp, #96]",
    "ldp d10, d11, [sp, #112]",
    "ldp d12, d13, [sp, #128]",
    "ldp d14, d15, [sp, #144]",
    "add sp, sp, #176",
    "ret",
    ".endm",
    // fn(save: x0, load: x1)
    ".globl labsim_exchange",
    ".hidden labsim_exchange",
    ".type labsim_exchange, @function",
    "labsim_exchange:",
    "labsim_save x0",
    "ldp x9, x10, [x1]",
    "mov sp, x9",
    "msr tpidr_el0, x10",
    "labsim_restore",
    ".size labsim_exchange, . - labsim_exchange",
    // fn(save: x0, ready: x1, returned: x2). After the store to `ready`, it uses only registers. Unlike on
    // x86_64, the order in which others see the stores needs explicit instructions.
    ".globl labsim_lend",
    ".hidden labsim_lend",
    ".type labsim_lend, @function",
    "labsim_lend:",
    "labsim_save x0",
    "mov x19, x0",
    "mov x20, x2",
    "mov x0, x1",
    "mov w9, #1",
    "stlr w9, [x0]",
    "mov x8, #{futex}",
    "mov x1, #{wake}",
    "mov x2, #1",
    "svc #0",
    "2:",
    "ldar w9, [x20]",
    "cbnz w9, 3f",
    "mov x8, #{futex}",
    "mov x0, x20",
    "mov x1, #{wait}",
    "mov x2, #0",
    "mov x3, #0",
    "svc #0",
    "b 2b",
    "3:",
    "ldr x9, [x19]",
    "mov sp, x9",
    "labsim_restore",
    ".size labsim_lend, . - labsim_lend",
    ".purgem labsim_save",
    ".purgem labsim_restore",
    ".popsection",
    futex = const libc::SYS_futex,
    wake = const libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG,
    wait = const libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG,
);

unsafe extern "C" {
    fn labsim_exchange(save: *mut Context, load: *const Context);
    fn labsim_lend(save: *mut Context, ready: *const AtomicU32, returned: *const AtomicU32);
}

impl Baton {
    /// Called on a new kernel thread: waits for its first turn. Fast: returns on the runner.
    pub(crate) fn first_turn(&self, kind: Kind) {
        match kind {
            Kind::Fast => {
                // A signal handler would run on the lent stack.
                raw::block_signals();
                // SAFETY: the context is this thread's own, written before `ready` says that others may read
                // it; both words live as long as the thread's record, which is never freed.
                unsafe { labsim_lend(self.context.get(), &self.ready, &self.returned) }
            }
            Kind::Futex => self.await_turn(),
        }
    }

    /// Resumes `next`. Returns when another thread resumes `self`.
    pub(crate) fn pass(&self, kind: Kind, next: &Baton) {
        match kind {
            Kind::Fast => self.exchange(next),
            Kind::Futex => {
                raw::futex_post(&next.ready);
                self.await_turn();
            }
        }
    }

    /// Lets the kernel thread run to its end, without the baton. Fast: it takes back what it lent.
    pub(crate) fn dismiss(&self, kind: Kind) {
        raw::futex_post(match kind {
            Kind::Fast => &self.returned,
            Kind::Futex => &self.ready,
        });
    }

    /// Gives the first thread of a run its turn, from outside.
    pub(crate) fn start(&self) {
        raw::futex_post(&self.ready);
    }

    /// Called on the kernel thread of a run's first thread: waits for the start. Fast: this kernel thread is
    /// the runner and lends nothing, so others can switch back to it at any time.
    pub(crate) fn await_start(&self, kind: Kind) {
        match kind {
            Kind::Fast => raw::futex_await(&self.ready),
            Kind::Futex => self.await_turn(),
        }
    }

    fn exchange(&self, next: &Baton) {
        // A new thread may not have lent its stack yet.
        raw::futex_await(&next.ready);
        // SAFETY: this code is on the runner, with the stack and FS base of `self`. No other thread uses the
        // context of `self` before the exchange is complete. `next` is paused, so its context is complete: it
        // was written by its own exchange or, as `ready` shows, by `lend`.
        unsafe { labsim_exchange(self.context.get(), next.context.get()) }
    }

    fn await_turn(&self) {
        raw::futex_await(&self.ready);
        self.ready.store(0, Ordering::Relaxed);
    }
}
