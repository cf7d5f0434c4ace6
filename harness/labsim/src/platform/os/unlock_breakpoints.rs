//! Sees releases of locks on x86_64: see [`unlock_points`](super::unlock_points).
//!
//! `parking_lot` and `std` compile into the caller: an atomic instruction releases the lock, and a conditional
//! jump leads to the slow path if a thread waits. These jumps are the sites. The first byte of an armed one is
//! replaced by a breakpoint, and the signal handler executes the jump in its place.
//! The jump after a [`ReadSite`] gets a breakpoint in the same way, but is no switch point.
//!
//! Invariant: a byte that this module changes is the first of a jump in [`INSTALLED`]. The handler executes
//! the jump whether the breakpoint is still set or not, so other threads may change it at the same time.

use std::ffi::{c_int, c_void};
use std::fs::File;
use std::iter;
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU8, Ordering};

use super::line_breakpoints;
use super::lock_layout::Lock;
use super::machine_code::{self, text};
use super::read_sites::ReadSite;

/// An instruction of one byte that raises a signal.
#[derive(Clone, Copy)]
struct Trap {
    byte: u8,
    signal: c_int,
    /// The distance from the instruction to the address at which the signal arrives.
    advance: usize,
}

/// The instruction `int3`.
const BREAKPOINT: Trap = Trap { byte: 0xcc, signal: libc::SIGTRAP, advance: 1 };

/// An invalid instruction, for a run under a debugger, which would take `int3` for its own. It takes twice as
/// long on a virtual machine, where it goes through the hypervisor.
const INVALID: Trap = Trap { byte: 0xd6, signal: libc::SIGILL, advance: 0 };

static INSTALLED: OnceLock<Installed> = OnceLock::new();
static READ_HANDLER: OnceLock<fn(usize, Lock) -> bool> = OnceLock::new();

struct Installed {
    found: Found,
    trap: Trap,
    handler: fn(usize, bool),
}

impl Installed {
    fn jump_at(&self, site: usize) -> Option<&Jump> {
        let jumps = &self.found.jumps;
        jumps.binary_search_by_key(&site, |jump| jump.at).ok().map(|found| &jumps[found])
    }

    fn read_at(&self, site: usize) -> Option<&(Jump, ReadSite)> {
        let reads = &self.found.reads;
        reads.binary_search_by_key(&site, |(jump, _)| jump.at).ok().map(|found| &reads[found])
    }

    fn set(&self, jump: &Jump, armed: bool) {
        let (old, new) = if armed { (jump.first, self.trap.byte) } else { (self.trap.byte, jump.first) };
        // SAFETY: `find` made the page writable. The processor sees either the old or the new byte, and both
        // lead to the same jump.
        let byte = unsafe { AtomicU8::from_ptr(jump.at as *mut u8) };
        // Changing code is slow. And any third value is the breakpoint of a debugger, which must stay.
        if byte.load(Ordering::Relaxed) == old {
            byte.store(new, Ordering::Relaxed);
        }
    }
}

/// The result of the search in this program's code.
struct Found {
    /// The jumps that follow a release, in the order of their addresses.
    jumps: Vec<Jump>,
    /// The jumps that follow the taking of a read lock, in the same order.
    reads: Vec<(Jump, ReadSite)>,
    /// Why some or all releases have no breakpoints.
    problem: Option<&'static str>,
}

impl Found {
    fn nothing(problem: &'static str) -> Found {
        Found { jumps: Vec::new(), reads: Vec::new(), problem: Some(problem) }
    }
}

/// The kind of lock that some instructions release.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Released {
    ParkingLotMutex,
    StdMutex,
    ParkingLotRwLock,
    StdRwLock,
}

/// The processor's zero flag. A compare-and-swap sets it if it succeeds.
const ZERO: i64 = 1 << 6;

/// A conditional jump.
#[derive(Debug, PartialEq, Eq)]
struct Jump {
    at: usize,
    first: u8,
    /// The processor's code for the condition. An odd one is the opposite of the one before it.
    condition: u8,
    next: usize,
    target: usize,
    /// Whether many places of the program share it.
    shared: bool,
}

impl Jump {
    /// Decodes the jump at the start of `code`, which is at address `at`.
    fn decode(code: &[u8], at: usize) -> Option<Jump> {
        let (length, opcode, distance) = match *code {
            [opcode @ 0x70..=0x77, near, ..] => (2, opcode, isize::from(near as i8)),
            [0x0f, opcode @ 0x80..=0x87, a, b, c, d, ..] => {
                (6, opcode, i32::from_le_bytes([a, b, c, d]) as isize)
            }
            _ => return None,
        };
        let next = at + length;
        let target = next.wrapping_add_signed(distance);
        Some(Jump { at, first: code[0], condition: opcode & 7, next, target, shared: false })
    }

    /// The address at which a thread with these flags continues.
    fn leads_to(&self, flags: i64) -> usize {
        const CARRY: i64 = 1;
        const OVERFLOW: i64 = 1 << 11;
        let tested = [OVERFLOW, CARRY, ZERO, CARRY | ZERO][usize::from(self.condition >> 1)];
        if (flags & tested != 0) == (self.condition & 1 == 0) { self.target } else { self.next }
    }
}

/// The number of bytes that an instruction uses for its operand in memory. `None` if the operand is a
/// register.
fn operand(code: &[u8]) -> Option<usize> {
    let (mode, mut base) = (code.first()? >> 6, code.first()? & 7);
    let mut length = 1;
    if base == 4 {
        base = code.get(1)? & 7;
        length = 2;
    }
    match mode {
        0 if base == 5 => Some(length + 4),
        0 => Some(length),
        1 => Some(length + 1),
        2 => Some(length + 4),
        _ => None,
    }
}

/// The length of the instruction at the start of `code`, if it is a move or simple arithmetic.
fn simple_instruction(code: &[u8]) -> Option<usize> {
    let prefix = usize::from(code.first()? & 0xf0 == 0x40);
    let rest = match *code.get(prefix..)? {
        // pop
        [0x58..=0x5f, ..] => 1,
        // add, and, cmp with eax and a constant
        [0x05 | 0x25 | 0x3d, ..] => 5,
        // cmp, test with al and a constant; dec; neg
        [0x3c | 0xa8, ..] | [0xff, 0xc8..=0xcf, ..] | [0xf7, 0xd8..=0xdf, ..] => 2,
        // arithmetic with a register and a constant
        [0x81, 0xc0..=0xff, ..] => 6,
        [0x80 | 0x83, 0xc0..=0xff, ..] => 3,
        // cmp, test, mov, lea
        [0x38..=0x3b | 0x84 | 0x85 | 0x88..=0x8b | 0x8d, ..] => 1 + operand(&code[prefix + 1..]).unwrap_or(1),
        // movzx
        [0x0f, 0xb6, ..] => 2 + operand(&code[prefix + 2..]).unwrap_or(1),
        _ => return None,
    };
    Some(prefix + rest)
}

/// Skips a few simple instructions from `start` on. The compiler may put them between an atomic instruction and
/// the next jump.
fn skip_simple(code: &[u8], start: usize) -> usize {
    (0..8).fold(start, |at, _| at + code.get(at..).and_then(simple_instruction).unwrap_or(0))
}

/// The position of the jump after `lock xadd`, which ends at `start`, if they release a reader-writer lock.
/// The constants in between show that.
fn after_addition(code: &[u8], start: usize) -> Option<(usize, Released)> {
    let end = skip_simple(code, start);
    let released = |bytes: &[u8]| match bytes {
        // The mask after a read, and the negated value of a write.
        [0xff, 0xff, 0xff, 0xbf] | [0x01, 0, 0, 0xc0] => Some(Released::StdRwLock),
        // After a read: and <register>, -14
        [0x48 | 0x49, 0x83, 0xe0..=0xe7, 0xf2] => Some(Released::ParkingLotRwLock),
        _ => None,
    };
    Some((end, code.get(start..end)?.windows(4).find_map(released)?))
}

/// The position of the jump after the `xchg` at `code[at]`, if they release a mutex of `std`:
/// xor <register>, <register>; xchg [mutex], <register>; ...; cmp <register>, 2; ...
fn after_exchange(code: &[u8], at: usize, register: u8) -> Option<usize> {
    let next = |&at: &usize| match *code.get(at..)? {
        // mov <register>, <constant>
        [0xb0..=0xb7, ..] => Some(at + 2),
        [0x40 | 0x41, 0xb0..=0xb7, ..] => Some(at + 3),
        [0xb8..=0xbf, ..] => Some(at + 5),
        [0x41, 0xb8..=0xbf, ..] => Some(at + 6),
        _ => Some(at + simple_instruction(&code[at..])?),
    };
    // Without the `xor`, a pattern with gaps would also match the operands of other instructions.
    let is_cleared =
        matches!(code[..at], [.., 0x31, both] | [.., 0x31, both, 0x40..=0x47] if both == 0xc0 + 9 * register);
    let from = |start| iter::successors(Some(start), next).take(if is_cleared { 5 } else { 1 });
    let compared = from(at + 1 + operand(&code[at + 1..])?).find_map(|at| {
        let start = at + usize::from(code.get(at) == Some(&0x41));
        code.get(start..)?.starts_with(&[0x83, 0xf8 | register, 2]).then_some(start + 3)
    })?;
    from(compared).last()
}

/// The position of the jump after the release at `code[at]`, if there is one.
///
/// This search cannot distinguish instructions from their operands. But each pattern has at least 36 fixed
/// bits, so that three megabytes of operands contain none by chance.
fn release(code: &[u8], at: usize) -> Option<(usize, Released)> {
    let operand_at = |start: usize| Some(start + operand(code.get(start..)?)?);
    let follows = |bytes: &[u8]| code[at.saturating_sub(24)..at].windows(bytes.len()).any(|it| it == bytes);
    match *code.get(at..at + 4)? {
        // mov al, 1; ...; lock cmpxchg [mutex], <byte register>
        [0xf0, 0x0f, 0xb0, _] | [0xf0, 0x40..=0x4f, 0x0f, 0xb0] if follows(&[0xb0, 1]) => {
            let end = operand_at(if code[at + 1] == 0x0f { at + 3 } else { at + 4 })?;
            Some((skip_simple(code, end), Released::ParkingLotMutex))
        }
        [0x87, form, ..] => Some((after_exchange(code, at, (form >> 3) & 7)?, Released::StdMutex)),
        // `parking_lot`, after a write: mov eax, 8; ...; lock cmpxchg [lock], <register>
        [0xf0, 0x48..=0x4f, 0x0f, 0xb1] if follows(&[0xb8, 8, 0, 0, 0]) => {
            Some((skip_simple(code, operand_at(at + 4)?), Released::ParkingLotRwLock))
        }
        // lock xadd [lock], <register>
        [0xf0, 0x0f, 0xc1, _] => after_addition(code, operand_at(at + 3)?),
        [0xf0, 0x40..=0x4f, 0x0f, 0xc1] => after_addition(code, operand_at(at + 4)?),
        _ => None,
    }
}

/// Whether `code` begins with a compare-and-swap as it is compiled without optimisation: lock cmpxchg; mov <register>,
/// <accumulator>; sete. All locks then share it, and no jump follows.
fn is_unoptimised(code: &[u8]) -> bool {
    matches!(
        code,
        // One byte, as in a mutex of `parking_lot`.
        [0xf0, 0x0f, 0xb0, _, 0x88, 0xc0..=0xc7, 0x0f, 0x94, ..]
        // Four bytes, as in the locks of `std`.
        | [0xf0, 0x0f, 0xb1, _, 0x89, 0xc0..=0xc7, 0x0f, 0x94, ..]
        // Eight bytes, as in an `RwLock` of `parking_lot`.
        | [0xf0, 0x48, 0x0f, 0xb1, _, 0x48, 0x89, 0xc0..=0xc7, 0x0f, 0x94, ..]
    )
}

/// The positions of a byte in `code`. Each run with stalls searches megabytes, which `memchr` does fastest.
fn positions(code: &[u8], byte: u8) -> impl Iterator<Item = usize> {
    let first_from = move |start: usize| {
        let rest = &code[start..];
        // SAFETY: reads only the bytes of `rest`.
        let found = unsafe { libc::memchr(rest.as_ptr().cast(), byte.into(), rest.len()) };
        (!found.is_null()).then(|| found.addr() - code.as_ptr().addr())
    };
    iter::successors(first_from(0), move |at| first_from(at + 1))
}

/// Searches `code`, which begins at address `start`.
fn search(code: &[u8], start: usize) -> Found {
    /// Unoptimised code has a compare-and-swap for each pair of orderings.
    const ORDERINGS: usize = 15;
    let (mut jumps, mut reads, mut unoptimised) = (Vec::new(), Vec::new(), 0);
    let (mut of_parking_lot, mut of_std) = (false, false);
    // Each release begins with the prefix `lock` or with `xchg`.
    for at in positions(code, 0xf0).chain(positions(code, 0x87)) {
        unoptimised += usize::from(is_unoptimised(&code[at..]));
        let Some((at, released)) = release(code, at) else {
            let with_jump = |(read, end)| Some((Jump::decode(&code[end..], start + end)?, read));
            reads.extend(ReadSite::decode(code, at).and_then(with_jump));
            continue;
        };
        if let Some(jump) = Jump::decode(code.get(at..).unwrap_or_default(), start + at) {
            jumps.push(Jump { shared: released == Released::StdRwLock, ..jump });
            of_parking_lot |= released == Released::ParkingLotMutex;
            of_std |= released == Released::StdMutex;
        }
    }
    jumps.sort_unstable_by_key(|jump| jump.at);
    jumps.dedup();
    let problem = match (of_parking_lot, of_std) {
        _ if unoptimised >= ORDERINGS => Some("a part of the program is compiled with opt-level 0"),
        (true, true) => None,
        (false, true) => Some("no unlock of a parking_lot mutex was recognised in the machine code"),
        (true, false) => Some("no unlock of a std mutex was recognised in the machine code"),
        (false, false) => Some("no unlock was recognised in the machine code"),
    };
    Found { jumps, reads, problem }
}

/// Reads a part of the executable's file.
fn from_file(offset: u64, length: usize) -> Option<Vec<u8>> {
    let mut bytes = vec![0; length];
    File::open("/proc/self/exe").ok()?.read_exact_at(&mut bytes, offset).ok()?;
    Some(bytes)
}

/// Finds the jumps, and prepares the process for breakpoints.
fn find(trap: Trap, debugged: bool) -> Found {
    let Some((code, offset)) = text() else {
        return Found::nothing("the program's machine code was not found");
    };
    let start = code.as_ptr() as usize;
    // In both cases, the code in memory has other breakpoints.
    let original =
        (debugged || line_breakpoints::are_installed()).then(|| from_file(offset, code.len())).flatten();
    let found = search(original.as_deref().unwrap_or(code), start);
    if !machine_code::make_writable(code) {
        return Found::nothing(machine_code::READ_ONLY);
    }
    machine_code::on_trap(trap.signal, at_trap);
    found
}

/// The addresses in `code` that may get a breakpoint of this module.
pub(super) fn sites_in(code: &[u8]) -> Vec<usize> {
    let Found { jumps, reads, .. } = search(code, code.as_ptr().addr());
    jumps.iter().chain(reads.iter().map(|(jump, _)| jump)).map(|jump| jump.at).collect()
}

/// Executes the jump in place of the breakpoint that has interrupted the thread, and calls the handler.
extern "C" fn at_trap(signal: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes the context of this thread, which continues from it.
    let context = unsafe { &mut *context.cast::<libc::ucontext_t>() };
    // A signal has only one handler, and this one is installed later.
    if signal == libc::SIGTRAP && line_breakpoints::handle(context) {
        return;
    }
    let registers = &mut context.uc_mcontext.gregs;
    let counter = registers[libc::REG_RIP as usize] as usize;
    let read = INSTALLED.get().and_then(|it| Some((it, it.read_at(counter - it.trap.advance)?)));
    if let (Some((installed, (jump, read))), Some(handler)) = (read, READ_HANDLER.get()) {
        let flags = registers[libc::REG_EFL as usize];
        // The address of a static is relative to this place, and a backtrace must begin here.
        registers[libc::REG_RIP as usize] = jump.at as i64;
        if flags & ZERO != 0 && !handler(jump.at, read.lock(registers)) {
            installed.set(jump, false);
        }
        registers[libc::REG_RIP as usize] = jump.leads_to(flags) as i64;
        return;
    }
    let found = INSTALLED.get().and_then(|it| Some((it.jump_at(counter - it.trap.advance)?, it.handler)));
    let Some((jump, handler)) = found else {
        return machine_code::pass_on(signal);
    };
    registers[libc::REG_RIP as usize] = jump.leads_to(registers[libc::REG_EFL as usize]) as i64;
    handler(jump.at, jump.shared);
}

/// From now on, breakpoints call `handler`. Returns the reason if some releases cannot have one.
pub(super) fn install(handler: fn(usize, bool), debugged: bool) -> Option<&'static str> {
    let trap = if debugged { INVALID } else { BREAKPOINT };
    INSTALLED.get_or_init(|| Installed { found: find(trap, debugged), trap, handler }).found.problem
}

/// Sets or removes the breakpoint of a site.
pub(super) fn set(site: usize, armed: bool) {
    if let Some((installed, jump)) = INSTALLED.get().and_then(|it| Some((it, it.jump_at(site)?))) {
        installed.set(jump, armed);
    }
}

/// Sets or removes the breakpoints of all sites.
pub(super) fn set_all(armed: impl Fn(usize) -> bool) {
    if let Some(installed) = INSTALLED.get() {
        installed.found.jumps.iter().for_each(|jump| installed.set(jump, armed(jump.at)));
    }
}

/// Sets the breakpoints after reads, or removes them for `None`. A process has only one handler.
pub(super) fn set_reads(handler: Option<fn(usize, Lock) -> bool>) {
    let armed = handler.map(|handler| READ_HANDLER.get_or_init(|| handler)).is_some();
    if let Some(installed) = INSTALLED.get() {
        installed.found.reads.iter().for_each(|(jump, _)| installed.set(jump, armed));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_are_found_by_their_instructions() {
        let found = |code: &[u8]| {
            let code = [code, &[0x90; 16]].concat();
            search(&code, 0x1000)
                .jumps
                .iter()
                .map(|jump| (jump.at, jump.condition == 4, jump.next, jump.target))
                .collect::<Vec<_>>()
        };
        // xor ecx, ecx; mov al, 1; lock cmpxchg [rbx], cl; jne +16
        let near = [0x31, 0xc9, 0xb0, 1, 0xf0, 0x0f, 0xb0, 0x0b, 0x75, 0x10];
        assert_eq!(found(&near), [(0x1008, false, 0x100a, 0x101a)]);
        // mov al, 1; lock cmpxchg [r13 + 0x2a8], r12b; je -256
        let far = [0xb0, 1, 0xf0, 0x45, 0x0f, 0xb0, 0xa5, 0xa8, 2, 0, 0, 0x0f, 0x84, 0, 0xff, 0xff, 0xff];
        assert_eq!(found(&far), [(0x100b, true, 0x1011, 0xf11)]);
        // xchg [r8 + 0x10], r9d; cmp r9d, 2; je +5
        assert_eq!(
            found(&[0x45, 0x87, 0x48, 0x10, 0x41, 0x83, 0xf9, 2, 0x74, 5]),
            [(0x1008, true, 0x100a, 0x100f)]
        );
        // mov al, 1; lock cmpxchg [rbx], cl; mov rax, [rsp + 8]; jne +16
        let moves = [0xb0, 1, 0xf0, 0x0f, 0xb0, 0x0b, 0x48, 0x8b, 0x44, 0x24, 8, 0x75, 0x10];
        assert_eq!(found(&moves), [(0x100b, false, 0x100d, 0x101d)]);
        // The mutex is taken: xor eax, eax; lock cmpxchg [rbx], cl; jne +16
        assert_eq!(found(&[0x31, 0xc0, 0xf0, 0x0f, 0xb0, 0x0b, 0x75, 0x10]), []);
        // Regression test: xor eax, eax; xchg [rdi], eax; mov r12b, 1; cmp eax, 2; pop rbx; je +5
        let gaps = [0x31, 0xc0, 0x87, 0x07, 0x41, 0xb4, 1, 0x83, 0xf8, 2, 0x5b, 0x74, 5];
        assert_eq!((found(&gaps), found(&gaps[2..])), (vec![(0x100b, true, 0x100d, 0x1012)], vec![]));
        // Another register is compared.
        assert_eq!(found(&[0x87, 0x03, 0x83, 0xf9, 2, 0x74, 5]), []);
    }

    #[test]
    fn a_library_without_any_release_is_named() {
        let parking_lot = [0xb0, 1, 0xf0, 0x0f, 0xb0, 0x0b, 0x75, 0x10];
        let std = [0x87, 0x03, 0x83, 0xf8, 2, 0x74, 5];
        let problem = |code: &[u8]| search(code, 0x1000).problem;
        assert_eq!(problem(&[&parking_lot[..], &std].concat()), None);
        assert!(problem(&std).is_some_and(|problem| problem.contains("a parking_lot mutex")));
        assert!(problem(&parking_lot).is_some_and(|problem| problem.contains("a std mutex")));
        assert!(problem(&[0x90; 64]).is_some_and(|problem| problem.starts_with("no unlock was")));
    }

    #[test]
    fn releases_of_reader_writer_locks_are_found() {
        let is_found = |before: &[u8]| {
            let jumps = search(&[before, &[0x74, 5, 0x90, 0x90]].concat(), 0).jumps;
            jumps.iter().map(|jump| jump.at).eq([before.len()])
        };
        let (add, add_wide) = (&[0xf0, 0x0f, 0xc1, 0x37][..], &[0xf0, 0x48, 0x0f, 0xc1, 0x0b][..]);
        // dec esi; mov eax, esi; and eax, 0xbfffffff; neg eax
        assert!(is_found(
            &[add, &[0xff, 0xce, 0x89, 0xf0, 0x25, 0xff, 0xff, 0xff, 0xbf, 0xf7, 0xd8]].concat()
        ));
        // add esi, 0xc0000001; add rsp, 24; cmp esi, 0x40000000
        let write = [0x81, 0xc6, 1, 0, 0, 0xc0, 0x48, 0x83, 0xc4, 24, 0x81, 0xfe, 0, 0, 0, 0x40];
        assert!(is_found(&[add, &write].concat()));
        // and rcx, -14; cmp rcx, 18
        assert!(is_found(&[add_wide, &[0x48, 0x83, 0xe1, 0xf2, 0x48, 0x83, 0xf9, 18]].concat()));
        // The program's own condition may come first: and rax, -14; cmp cl, 2
        assert!(is_found(&[add_wide, &[0x48, 0x83, 0xe0, 0xf2, 0x80, 0xf9, 2]].concat()));
        // mov eax, 8; lock cmpxchg [rbx], rcx
        assert!(is_found(&[0xb8, 8, 0, 0, 0, 0xf0, 0x48, 0x0f, 0xb1, 0x0b]));
        // The lock is taken: mov ecx, 8; xor eax, eax; lock cmpxchg [rbx], rcx
        assert!(!is_found(&[0xb9, 8, 0, 0, 0, 0x31, 0xc0, 0xf0, 0x48, 0x0f, 0xb1, 0x0b]));
        // A counter: cmp rcx, 1
        assert!(!is_found(&[add_wide, &[0x48, 0x83, 0xf9, 1]].concat()));
    }

    #[test]
    fn a_jump_follows_the_flags() {
        let (carry, zero, overflow) = (1, 1 << 6, 1 << 11);
        let taken = |opcode| {
            let jump = Jump::decode(&[opcode, 5], 0).expect("a jump");
            [0, carry, zero, overflow].map(|flags| u8::from(jump.leads_to(flags) == jump.target))
        };
        // jo, jae, je, jne, ja
        let expected = [[0, 0, 0, 1], [1, 0, 1, 1], [0, 0, 1, 0], [1, 1, 0, 1], [1, 0, 0, 1]];
        assert_eq!([0x70, 0x73, 0x74, 0x75, 0x77].map(taken), expected);
    }

    #[test]
    fn unoptimised_code_is_named() {
        for swap in [
            &[0xf0, 0x0f, 0xb0, 0x11, 0x88, 0xc1][..],
            &[0xf0, 0x0f, 0xb1, 0x11, 0x89, 0xc1],
            &[0xf0, 0x48, 0x0f, 0xb1, 0x11, 0x48, 0x89, 0xc1],
        ] {
            let code = [swap, &[0x0f, 0x94, 0xc0]].concat().repeat(15);
            assert!(search(&code, 0).problem.is_some_and(|problem| problem.contains("opt-level 0")));
        }
    }

    #[test]
    fn this_program_releases_mutexes() {
        let (code, offset) = text().expect("a program has code");
        let original = from_file(offset, code.len()).expect("a program has a file");
        let range = code.as_ptr_range();
        let inside = |address: usize| (range.start as usize..range.end as usize).contains(&address);
        let Found { jumps: found, problem, .. } = search(&original, range.start as usize);
        assert_eq!(problem, None);
        assert!(found.len() > 20, "{}", found.len());
        assert!(found.iter().all(|jump| inside(jump.next) && inside(jump.target)));
    }
}
