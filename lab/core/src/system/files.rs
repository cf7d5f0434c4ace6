//! Reading and writing files: atomic writes, stored results, texts in any common encoding, and fingerprints.

use std::io::Write as _;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use serde::de::DeserializeOwned;
pub use suite_protocol::play::read_text;

/// Adds the path of a file to its error.
pub fn naming(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

/// An absolute path without `..`, which would make the directories before it seem to be above its end.
pub fn resolved(path: &Path) -> PathBuf {
    path.components().fold(PathBuf::new(), |mut above, part| {
        if part == Component::ParentDir {
            // After a link, `..` is the directory above the link's target.
            above = above.canonicalize().unwrap_or(above);
            above.pop();
        } else {
            above.push(part);
        }
        above
    })
}

/// Writes a temporary file beside `path` and then renames it, so that readers never see half a file.
pub fn write_whole(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    write_with_mode(path, contents.as_ref(), 0o666)
}

/// Like [`write_whole`]. On Unix, the file gets the permissions `mode`, less those that the umask takes away.
#[cfg_attr(not(unix), allow(unused_variables, unused_mut))]
pub fn write_with_mode(path: &Path, contents: &[u8], mode: u32) -> io::Result<()> {
    let write = || {
        let directory = path.parent().unwrap_or(path);
        fs::create_dir_all(directory)?;
        let mut builder = tempfile::Builder::new();
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(mode));
        let mut file = builder.tempfile_in(directory)?;
        file.as_file_mut().write_all(contents)?;
        file.persist(path).map(drop).map_err(io::Error::from)
    };
    write().map_err(naming(path))
}

/// Writes a source file, and creates its directory if necessary. Scripts, the only programs among the
/// sources, become executable.
pub fn write_source(path: &Path, contents: &[u8]) -> io::Result<()> {
    let write = || {
        fs::create_dir_all(path.parent().unwrap_or(path))?;
        fs::write(path, contents)?;
        #[cfg(unix)]
        if contents.starts_with(b"#!/") {
            fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o755))?;
        }
        Ok(())
    };
    write().map_err(naming(path))
}

/// Reads stored results. There are none if the file does not exist.
pub fn read_results<T: DeserializeOwned + Default>(path: &Path) -> io::Result<T> {
    let text = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(T::default()),
        text => text.map_err(naming(path))?,
    };
    let wrong = |error| io::Error::other(format!("{}: {error}; delete it, and begin anew", path.display()));
    serde_json::from_slice(&text).map_err(wrong)
}

/// The FNV-1a hash of the parts and their lengths. It does not depend on the compiler or the machine.
pub fn fingerprint<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> u64 {
    parts
        .into_iter()
        .fold(0xcbf2_9ce4_8422_2325, |hash, part| mix(mix(hash, &(part.len() as u64).to_le_bytes()), part))
}

/// Adds bytes to an FNV-1a hash. In this unoptimised crate, an iterator would make a call for each byte.
fn mix(mut hash: u64, mut bytes: &[u8]) -> u64 {
    while let [byte, rest @ ..] = bytes {
        hash = (hash ^ *byte as u64).wrapping_mul(0x0100_0000_01b3);
        bytes = rest;
    }
    hash
}

/// The first half of the SHA-256 hash of the parts and their lengths.
pub fn digest<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> String {
    let mut sha = hmac_sha256::Hash::new();
    for part in parts {
        sha.update((part.len() as u64).to_le_bytes());
        sha.update(part);
    }
    sha.finalize().iter().take(16).map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_read_in_every_encoding() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("x");
        let utf16 =
            |bytes: fn(u16) -> [u8; 2]| "\u{feff}Zoë;\r\n李雷".encode_utf16().flat_map(bytes).collect();
        let files: [Vec<u8>; 4] = [
            "Zoë;\n李雷".into(),
            "\u{feff}Zoë;\r李雷".into(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ];
        for bytes in files {
            fs::write(&path, bytes).unwrap();
            assert_eq!(read_text(&path).unwrap(), "Zoë;\n李雷");
        }
        fs::write(&path, b"Zo\xeb").unwrap();
        assert!(read_text(&path).unwrap_err().to_string().contains("save it in UTF-8"));
    }

    #[test]
    fn a_file_is_replaced_without_leaving_a_temporary_file() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("deep/file.json");
        for contents in ["longer than the next", "short"] {
            write_whole(&path, contents).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), contents);
        }
        assert_eq!(fs::read_dir(path.parent().unwrap()).unwrap().count(), 1);
    }

    /// Stored results contain both. The expected values come from other implementations.
    #[test]
    fn digests_and_fingerprints_never_change() {
        assert_eq!(fingerprint([&b"a"[..], b"bc"]), 0xba1e_1f0e_0704_d8ea);
        assert_eq!(digest([&b"a"[..], b"bc"]), "9a8acca1b6c6c0befd3fbc756aed625d");
    }
}
