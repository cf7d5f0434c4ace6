//! The snapshot of a test's service: all commands applied so far, in a format that reveals any damage.

use labcodec::Limits;
use serde_bytes::{ByteBuf, Bytes};

/// The first bytes of each snapshot. They distinguish an empty snapshot from bytes that are not a snapshot.
const MAGIC: &[u8; 8] = b"snapshot";

/// The limits are off, because the test itself decides how much it applies.
const LIMITS: Limits = Limits::new().max_bytes(usize::MAX).max_memory(usize::MAX);

/// The state of a service that remembers every command: after applying index `n`, the commands 1 to `n`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServiceSnapshot {
    /// The command at index `i` is `commands[i - 1]`.
    pub commands: Vec<Vec<u8>>,
}

impl ServiceSnapshot {
    /// The last index the snapshot covers.
    pub fn index(&self) -> u64 {
        self.commands.len() as u64
    }

    /// Encodes the snapshot, for the server's `snapshot` function.
    pub fn encode(&self) -> Vec<u8> {
        let commands: Vec<&Bytes> = self.commands.iter().map(|command| Bytes::new(command)).collect();
        let mut bytes = MAGIC.to_vec();
        LIMITS.encode_into(&mut bytes, &commands).expect("there is no limit");
        bytes
    }

    /// Decodes the bytes that [`encode`](ServiceSnapshot::encode) returned. The error says how the bytes differ from a
    /// snapshot.
    pub fn decode(bytes: &[u8]) -> Result<ServiceSnapshot, String> {
        if bytes.is_empty() {
            return Err("it is empty".to_string());
        }
        let rest = bytes.strip_prefix(MAGIC).ok_or("it is not a snapshot that the service made")?;
        let commands: Vec<ByteBuf> =
            LIMITS.decode(rest).map_err(|damage| format!("it is damaged: {damage}"))?;
        Ok(ServiceSnapshot { commands: commands.into_iter().map(ByteBuf::into_vec).collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample() -> ServiceSnapshot {
        ServiceSnapshot { commands: vec![b"100".to_vec(), b"".to_vec(), b"300".to_vec()] }
    }

    #[test]
    fn a_snapshot_survives_encoding() {
        for snapshot in [sample(), ServiceSnapshot::default()] {
            assert_eq!(ServiceSnapshot::decode(&snapshot.encode()), Ok(snapshot));
        }
        assert_eq!(sample().index(), 3);
    }

    #[test]
    fn an_invalid_snapshot_is_refused() {
        let bytes = sample().encode();
        for len in 0..bytes.len() {
            assert!(ServiceSnapshot::decode(&bytes[..len]).is_err(), "{len} bytes of {}", bytes.len());
        }
        let mut longer = bytes.clone();
        longer.push(0);
        assert!(ServiceSnapshot::decode(&longer).unwrap_err().contains("1 bytes before the input does"));
        let mut absurd = bytes;
        absurd[8..16].copy_from_slice(&u64::MAX.to_le_bytes());
        assert!(ServiceSnapshot::decode(&absurd).unwrap_err().starts_with("it is damaged: "));
        assert_eq!(ServiceSnapshot::decode(b""), Err("it is empty".to_string()));
    }
}
