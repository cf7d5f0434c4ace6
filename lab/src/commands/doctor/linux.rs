//! The checks for Linux.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use rustix::process::{Resource, getrlimit};

use super::State::{Costs, Good};
use super::{Finding, said_by, said_in_full};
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
const FEW_STALLS: &str = "threads do not stall after an unlock, so a race may pass here and fail in the \
    grader: build without this setting";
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

/// Checks the variables that change how unlocks are compiled. Other causes show only in a run, which prints a note.
pub(super) fn stalls() -> Finding {
    let flags = env::var("RUSTFLAGS").unwrap_or_default();
    let target = said_in_full(Command::new("rustc").args(flags.split_whitespace()).args(["--print", "cfg"]));
    let level = env::var("CARGO_PROFILE_DEV_OPT_LEVEL").unwrap_or_default();
    let (found, state) = match hides_unlocks(&target.unwrap_or_default(), &flags, &level) {
        Some(setting) => (format!("not after unlocks: {setting}"), Costs(FEW_STALLS)),
        None => ("also after unlocks, unless a run prints a note".into(), Good),
    };
    Finding { what: "stalls", found, state }
}

/// The setting that keeps `labsim` from seeing unlocks. `target` is the output of `rustc --print cfg`.
fn hides_unlocks(target: &str, flags: &str, level: &str) -> Option<&'static str> {
    if target.contains(r#"target_arch="aarch64""#) {
        return target
            .contains(r#"target_feature="lse""#)
            .then_some("the compiler uses atomic instructions (lse)");
    }
    let of_flags = flags.rsplit_once("opt-level=").map(|(_, rest)| rest);
    of_flags.unwrap_or(level).starts_with('0').then_some("opt-level is 0")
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

#[cfg(test)]
mod tests {
    use super::hides_unlocks;

    #[test]
    fn each_processor_has_a_setting_that_hides_unlocks() {
        let (x86, arm) = ("target_arch=\"x86_64\"\n", "target_arch=\"aarch64\"\n");
        assert_eq!(hides_unlocks(x86, "", ""), None);
        assert_eq!(hides_unlocks(x86, "", "0"), Some("opt-level is 0"));
        assert_eq!(hides_unlocks(x86, "-C opt-level=0", "1"), Some("opt-level is 0"));
        assert_eq!(hides_unlocks(x86, "-Copt-level=2", "0"), None);
        assert_eq!(hides_unlocks(arm, "", "0"), None);
        assert!(hides_unlocks(&format!("{arm}target_feature=\"lse\"\n"), "", "").is_some());
    }
}
