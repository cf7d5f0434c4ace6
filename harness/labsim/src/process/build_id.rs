//! The build of the test binary. A seed replays only with the same build.

use std::fs::File;
use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::OnceLock;

/// The output of `rustc --version` for this build.
pub const COMPILER: &str = env!("LABSIM_COMPILER");

/// The executable of this process, to run or read. On Linux this is not its path: if the user rebuilds while
/// tests run, the path names another binary, in which a seed gives a different run.
pub(crate) fn executable() -> io::Result<PathBuf> {
    if cfg!(target_os = "linux") { Ok("/proc/self/exe".into()) } else { std::env::current_exe() }
}

/// A hash of the executable as eight hex digits, or zeros if it cannot be read. The first call takes about 10
/// ms, so it is used only to report a failure or to check a given build.
pub fn build_id() -> &'static str {
    static ID: OnceLock<String> = OnceLock::new();
    ID.get_or_init(|| format!("{:08x}", executable().and_then(hash_of_file).unwrap_or(0)))
}

/// Reads the file in parts. A suite has tens of megabytes, and fresh memory for all of them would delay each report.
fn hash_of_file(path: PathBuf) -> io::Result<u32> {
    const PART_BYTES: u64 = 64 << 10;
    let mix = |hash: u64, word: [u8; 8]| {
        (hash ^ u64::from_le_bytes(word)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(27)
    };
    let mut file = File::open(path)?;
    let mut hash = file.metadata()?.len();
    let mut part = Vec::with_capacity(PART_BYTES as usize);
    while file.by_ref().take(PART_BYTES).read_to_end(&mut part)? > 0 {
        part.resize(part.len().next_multiple_of(8), 0);
        let mut rest = &part[..];
        while let Some((word, later)) = rest.split_first_chunk() {
            (hash, rest) = (mix(hash, *word), later);
        }
        part.clear();
    }
    Ok((hash ^ (hash >> 32)) as u32)
}

/// The note for the user if a seed of the build `origin` may give another run here.
pub fn build_difference(seed: u64, origin: &str) -> Option<String> {
    let this = build_id();
    (origin != this).then(|| {
        format!("note: seed {seed} was found with build {origin}; this is build {this}: the run may differ")
    })
}

#[cfg(test)]
mod tests {
    use std::{env, fs, process};

    use super::*;

    #[test]
    fn every_byte_and_the_length_count() {
        let path = env::temp_dir().join(format!("labsim-build-id-{}", process::id()));
        let hash = |bytes: &[u8]| {
            fs::write(&path, bytes).unwrap();
            hash_of_file(path.clone()).unwrap()
        };
        // Two whole parts, and a last word that is not complete.
        let zeros = vec![0; (128 << 10) + 3];
        let of_zeros = hash(&zeros);
        for position in [0, (64 << 10) - 1, 64 << 10, zeros.len() - 1] {
            let mut changed = zeros.clone();
            changed[position] = 1;
            assert_ne!(hash(&changed), of_zeros, "byte {position}");
        }
        assert_ne!(hash(&zeros[1..]), of_zeros);
        assert_eq!(hash(&zeros), of_zeros);
        fs::remove_file(path).unwrap();
    }
}
