//! Recognises the machine code of x86_64 that takes the read lock of an `RwLock` without waiting.

use libc::{REG_RAX, REG_RBP, REG_RBX, REG_RCX, REG_RDI, REG_RDX, REG_RIP, REG_RSI, REG_RSP};

use super::lock_layout::{Lock, LockKind};

/// A compare-and-swap that adds a reader to a lock.
pub(super) struct ReadSite {
    kind: LockKind,
    /// The lock is at `base + (index << scale) + offset`. Registers are numbered as in a signal's context.
    base: i32,
    index_and_scale: Option<(i32, u8)>,
    offset: i32,
}

impl ReadSite {
    /// Decodes the instruction at `code[at]`. Also returns the position of the next one.
    pub(super) fn decode(code: &[u8], at: usize) -> Option<(ReadSite, usize)> {
        // lock cmpxchg [lock], <register>
        let (prefix, form, rest) = match code[at..] {
            [0xf0, 0x0f, 0xb1, form, ref rest @ ..] => (0, form, rest),
            [0xf0, prefix @ 0x40..=0x4f, 0x0f, 0xb1, form, ref rest @ ..] => (prefix, form, rest),
            _ => return None,
        };
        let follows = |bytes: [u8; 3]| code[at.saturating_sub(24)..at].windows(3).any(|it| it == bytes);
        // lea <register>, [rax + one reader]
        let adds = |reader| code[..at].ends_with(&[0x8d, 0x40 | (form & 0x38), reader]);
        let kind = match prefix & 8 {
            // `std` first compares with its maximum number of readers.
            0 if adds(1) && follows([0xff, 0xff, 0x3f]) => LockKind::StdRwLock,
            8 if adds(16) => LockKind::ParkingLotRwLock,
            _ => return None,
        };
        let register = |bits: u8, extension: u8| {
            let low = [REG_RAX, REG_RCX, REG_RDX, REG_RBX, REG_RSP, REG_RBP, REG_RSI, REG_RDI];
            if prefix & extension == 0 {
                low[usize::from(bits & 7)]
            } else {
                libc::REG_R8 + i32::from(bits & 7)
            }
        };
        let has_index = form & 7 == 4;
        let (&parts, rest) = if has_index { rest.split_first()? } else { (&form, rest) };
        let index = Some(register(parts >> 3, 2)).filter(|index| has_index && *index != REG_RSP);
        let long = i32::from_le_bytes(*rest.first_chunk()?);
        let (base, offset, length) = match form >> 6 {
            0 if parts & 7 != 5 => (register(parts, 1), 0, 0),
            0 if !has_index => (REG_RIP, long, 4),
            1 => (register(parts, 1), i32::from(long as i8), 1),
            2 => (register(parts, 1), long, 4),
            _ => return None,
        };
        let site = ReadSite { kind, base, index_and_scale: index.zip(Some(parts >> 6)), offset };
        Some((site, code.len() - rest.len() + length))
    }

    /// The lock, from the thread's registers directly after the instruction.
    pub(super) fn lock(&self, registers: &[i64]) -> Lock {
        let index = self.index_and_scale.map_or(0, |(index, scale)| registers[index as usize] << scale);
        let address = registers[self.base as usize].wrapping_add(index).wrapping_add(self.offset.into());
        Lock { address: address as usize, kind: self.kind }
    }
}
