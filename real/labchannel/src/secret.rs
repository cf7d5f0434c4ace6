//! [`Secret`]: what the servers of a cluster share, and the keys that are derived from it.

use std::fs;
use std::io::{self, Write as _};
use std::path::Path;

use hmac::{Hmac, Mac as _};
use sha2::{Digest as _, Sha256};
use tempfile::NamedTempFile;

/// Minimum length of a secret, in characters. An attacker who reads the messages could guess a shorter one.
const MIN_SECRET_CHARS: usize = 32;

/// A key for HMAC-SHA-256.
#[derive(Clone)]
pub struct Secret(Hmac<Sha256>);

impl Secret {
    pub fn new(text: &[u8]) -> Secret {
        Secret(Hmac::new_from_slice(&Sha256::digest(text)).expect("HMAC takes a key of any length"))
    }

    /// Reads a secret, which is printable ASCII. All other bytes come from the program that saved the file: a
    /// byte order mark, line ends, and the zeros of UTF-16, which PowerShell writes.
    pub fn read(file: &Path) -> io::Result<Secret> {
        let mut secret = fs::read(file).map_err(|error| {
            io::Error::new(error.kind(), format!("cannot read {}: {error}", file.display()))
        })?;
        secret.retain(|byte| (b' '..=b'~').contains(byte));
        let secret = secret.trim_ascii();
        if secret.len() < MIN_SECRET_CHARS {
            return Err(io::Error::other(format!(
                "the secret in {} has {} characters of printable ASCII, fewer than {MIN_SECRET_CHARS}: make \
                 one by `openssl rand -hex 32`",
                file.display(),
                secret.len()
            )));
        }
        Ok(Secret::new(secret))
    }

    /// Writes a new secret to a file that only this user can read.
    pub fn create(file: &Path) -> io::Result<()> {
        let (high, low): (u128, u128) = (rand::random(), rand::random());
        let mut draft = NamedTempFile::new_in(file.parent().unwrap_or(file))?;
        writeln!(draft, "{high:032x}{low:032x}")?;
        draft.as_file().sync_all()?;
        draft.persist(file)?;
        Ok(())
    }

    fn mac(&self, parts: &[&[u8]]) -> Hmac<Sha256> {
        parts.iter().fold(self.0.clone(), |mac, part| mac.chain_update(part))
    }

    /// Bytes that only an owner of the secret can compute from `parts`.
    pub(crate) fn prove(&self, parts: &[&[u8]]) -> [u8; 32] {
        self.mac(parts).finalize().into_bytes().into()
    }

    /// Checks a proof, in a time that does not depend on where it differs.
    pub(crate) fn verify(&self, parts: &[&[u8]], proof: &[u8]) -> bool {
        self.mac(parts).verify_slice(proof).is_ok()
    }

    /// A number that tells secrets apart without revealing them.
    pub fn fingerprint(&self) -> u64 {
        self.prove(&[b"fingerprint"])[..8].iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: a secret saved by PowerShell was refused, and one with a byte order mark was another
    /// secret.
    #[test]
    fn a_secret_is_the_same_in_every_encoding() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("secret");
        let read = |bytes: Vec<u8>| {
            fs::write(&file, bytes).unwrap();
            Secret::read(&file).map(|secret| secret.fingerprint())
        };
        let secret = "0123456789abcdef 0123456789ABCDEF";
        let utf16 = |bytes: fn(u16) -> [u8; 2]| {
            format!("\u{feff}{secret}\r\n").encode_utf16().flat_map(bytes).collect()
        };
        let expected = Secret::new(secret.as_bytes()).fingerprint();
        for bytes in [
            format!("{secret}\n").into(),
            format!("\u{feff}{secret}\r\n").into(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ] {
            assert_eq!(read(bytes).unwrap(), expected);
        }
        assert_ne!(read(secret.to_uppercase().into()).unwrap(), expected);
        let error = read("密码".repeat(32).into()).unwrap_err().to_string();
        assert!(error.contains("has 0 characters of printable ASCII"), "{error}");
    }
}
