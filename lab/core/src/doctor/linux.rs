//! The checks for Linux.

use std::fs;
use std::path::Path;
use std::process::Command;

use rustix::process::{Resource, getrlimit};

use super::State::{Costs, Good};
use super::{Finding, said_by};
use crate::system::container::is_inside;

const GIB: u64 = 1 << 30;
/// Enough for several parallel runs with hundreds of threads each.
const PROCESSES_MIN: u64 = 4096;
const LITTLE_MEMORY: &str =
    "the system may kill builds: `cargo test -j 1` needs less. A run may use LAB_MEMORY MiB, by default 512";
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
const FEW_IN_GROUP: &str =
    "runs with many threads may fail: raise the container's --pids-limit, or TasksMax of systemd";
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

pub(super) fn limits() -> Finding {
    let soft = |resource| getrlimit(resource).current.unwrap_or(u64::MAX);
    let (processes, files) = (soft(Resource::Nproc), soft(Resource::Nofile));
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let of_group = processes_of_group(Path::new("/sys/fs/cgroup"), &groups).unwrap_or(u64::MAX);
    let state = match (processes >= PROCESSES_MIN, of_group >= PROCESSES_MIN, files >= 256) {
        (true, true, true) => Good,
        (false, ..) => Costs(FEW_PROCESSES),
        (_, false, _) => Costs(FEW_IN_GROUP),
        (.., false) => Costs(FEW_FILES),
    };
    let processes = processes.min(of_group);
    let number = |n: u64| if n == u64::MAX { "any number of".to_owned() } else { n.to_string() };
    let found = format!("{} processes and threads, {} open files", number(processes), number(files));
    Finding { what: "limits", found, state }
}

/// The lowest limit on processes of this process's control group and of those above it. `groups` is the text of
/// `/proc/self/cgroup`, and `mounted` the directory of all groups.
fn processes_of_group(mounted: &Path, groups: &str) -> Option<u64> {
    let mut limits = Vec::new();
    for line in groups.lines() {
        // Version 2 has one tree of groups, without a name. Version 1 has one for each kind of limit.
        let [_, tree @ ("" | "pids"), group] = Vec::from_iter(line.splitn(3, ':'))[..] else { continue };
        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            let text =
                fs::read_to_string(mounted.join(tree).join(group).join("pids.max")).unwrap_or_default();
            // Without a limit, the text is `max`.
            limits.extend(text.trim().parse::<u64>());
        }
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::processes_of_group;
    use crate::stand_in::put;

    #[test]
    fn the_lowest_limit_of_a_group_and_its_parents_counts() {
        let place = tempfile::tempdir().unwrap();
        for (file, limit) in [("a/b/pids.max", "max\n"), ("a/pids.max", "900\n"), ("pids/pids.max", "2048\n")]
        {
            put(place.path(), file, limit);
        }
        let limit = |groups| processes_of_group(place.path(), groups);
        assert_eq!([limit("0::/a/b\n"), limit("0::/\n")], [Some(900), None]);
        assert_eq!(limit("5:memory:/a\n4:pids:/container\n"), Some(2048));
    }
}
