//! The build of the test binary. A seed replays only with the same build.

use std::io;
use std::path::PathBuf;
use std::sync::OnceLock;

use labsim_protocol::Platform;

/// The executable of this process, to run or read. On Linux this is not its path: if the user rebuilds while
/// tests run, the path names another binary, in which a seed gives a different run.
pub(crate) fn executable() -> io::Result<PathBuf> {
    if cfg!(target_os = "linux") { Ok("/proc/self/exe".into()) } else { std::env::current_exe() }
}

/// A hash of the executable as eight hex digits, or zeros if it cannot be read. The first call takes about 10
/// ms, so it is used only to report a failure or to check a given build.
pub fn build_id() -> &'static str {
    static ID: OnceLock<String> = OnceLock::new();
    ID.get_or_init(|| {
        let bytes = executable().and_then(std::fs::read).unwrap_or_default();
        let hash = bytes.chunks(8).fold(bytes.len() as u64, |hash, chunk| {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            (hash ^ u64::from_le_bytes(word)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(27)
        });
        format!("{:08x}", (hash ^ (hash >> 32)) as u32)
    })
}

fn platform() -> Platform {
    Platform::of(env!("LABSIM_COMPILER"), std::env::consts::ARCH)
}

/// The text that follows a seed and `@` in a command. It is the [`build_id`], except in a graded run. The reader of a
/// grade builds the code again at another path, which changes the binary but not its runs. So a graded run names its
/// compiler and processor.
pub fn seed_origin() -> String {
    if crate::is_reviewed() { platform().to_string() } else { build_id().to_owned() }
}

/// The note for the user if a seed with this origin may give another run here.
pub(crate) fn difference(seed: u64, origin: &str) -> Option<String> {
    if let Some(theirs) = Platform::parse(origin) {
        return theirs.difference(seed, &platform());
    }
    let this = build_id();
    (origin != this).then(|| {
        format!("note: seed {seed} was found with build {origin}; this is build {this}: the run may differ")
    })
}
