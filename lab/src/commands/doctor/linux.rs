//! The checks for Linux.

use std::fs;
use std::path::Path;
use std::process::Command;

use rustix::process::{Resource, getrlimit};

use super::State::{Costs, Good};
use super::{Finding, said_by};
use crate::commands::container::is_inside;
use crate::commands::debug::gdb;

const GIB: u64 = 1 << 30;
const LITTLE_MEMORY: &str =
    "the system may kill builds: `cargo test -j 1` needs less. A run may use LAB_MEMORY MiB, by default 4096";
const LITTLE_DISK: &str = "builds need some GiB: run `cargo clean`, or set CARGO_TARGET_DIR to another disk";
const LITTLE_MEMORY_INSIDE: &str =
    "the system may kill builds: give the virtual machine of Docker or Podman 4 GiB, as docs/install.md says";
const LITTLE_DISK_INSIDE: &str =
    "builds need some GiB: run `cargo lab container --clean-all`, or give the virtual machine a larger disk";
const SLOW_TURNS: &str =
    "runs take several times as long, because threads switch by futexes; their results are the same";
const RANDOM_ADDRESSES: &str =
    "a seed may not replay if threads contend for a lock in a static, whose address then changes";
const FEW_PROCESSES: &str = "runs with many threads may fail: raise the limit with `ulimit -u`";
const FEW_FILES: &str = "many parallel runs may fail: raise the limit with `ulimit -n`";

pub(super) fn memory() -> Finding {
    let text = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let available = text.lines().find_map(|line| line.strip_prefix("MemAvailable:"));
    let kib = available.and_then(|rest| rest.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    let bytes = kib.unwrap_or(0) << 10;
    let remedy = if is_inside() { LITTLE_MEMORY_INSIDE } else { LITTLE_MEMORY };
    let state = if bytes >= 2 * GIB { Good } else { Costs(remedy) };
    Finding { what: "memory", found: format!("{} MiB available", bytes >> 20), state }
}

pub(super) fn disk(root: &Path) -> Finding {
    // A container builds in a volume.
    let (place, remedy) =
        if is_inside() { (root.join("target"), LITTLE_DISK_INSIDE) } else { (root.to_owned(), LITTLE_DISK) };
    let free = rustix::fs::statvfs(place).map_or(0, |disk| disk.f_bavail * disk.f_frsize);
    let state = if free >= 4 * GIB { Good } else { Costs(remedy) };
    Finding { what: "disk", found: format!("{} MiB free here", free >> 20), state }
}

pub(super) fn turns() -> Finding {
    if cfg!(target_arch = "aarch64") {
        return Finding { what: "turns", found: "fast, as on every aarch64".into(), state: Good };
    }
    // As `labsim` does, ask the kernel: older ones do not enable the instructions that the processor has.
    const AT_HWCAP2: u64 = 26;
    const FSGSBASE: u8 = 1 << 1;
    let vector = fs::read("/proc/self/auxv").unwrap_or_default();
    let features = vector.chunks_exact(16).find_map(|entry| entry.strip_prefix(&AT_HWCAP2.to_le_bytes()));
    let fast = features.is_some_and(|bits| bits[0] & FSGSBASE != 0);
    let found = if fast { "fast: the processor has FSGSBASE" } else { "slow: no FSGSBASE" };
    Finding { what: "turns", found: found.into(), state: if fast { Good } else { Costs(SLOW_TURNS) } }
}

/// Checks in a child process whether address space randomisation can be switched off, because the setting
/// cannot be taken back.
pub(super) fn addresses() -> Finding {
    let fixed = said_by(Command::new("setarch").args(["--addr-no-randomize", "true"])).is_some();
    let found = if fixed { "can be fixed" } else { "`setarch --addr-no-randomize` does not work" };
    Finding {
        what: "addresses",
        found: found.into(),
        state: if fixed { Good } else { Costs(RANDOM_ADDRESSES) },
    }
}

pub(super) fn debugger() -> Finding {
    match gdb::check() {
        Ok(found) => Finding { what: "debugger", found, state: Good },
        Err(lack) => Finding { what: "debugger", found: lack.found, state: Costs(lack.remedy) },
    }
}

pub(super) fn limits() -> Finding {
    let soft = |resource| getrlimit(resource).current.unwrap_or(u64::MAX);
    let (processes, files) = (soft(Resource::Nproc), soft(Resource::Nofile));
    let state = match (processes >= 4096, files >= 256) {
        (true, true) => Good,
        (false, _) => Costs(FEW_PROCESSES),
        (true, false) => Costs(FEW_FILES),
    };
    let number = |n: u64| if n == u64::MAX { "any number of".to_owned() } else { n.to_string() };
    let found = format!("{} processes and threads, {} open files", number(processes), number(files));
    Finding { what: "limits", found, state }
}
