//! The server.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::Persister;
use crate::messages::{PingArgs, PingReply, PingService, TallyArgs, TallyReply};

/// A handle to a server. Clones refer to the same server.
#[derive(Clone)]
pub struct PingServer {
    // One lock for both counts, because they must always agree.
    counts: Arc<Mutex<Counts>>,
    disk: Persister,
}

/// Everything that the server knows and saves.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Counts {
    total: u64,
    by_client: BTreeMap<String, u64>,
}

impl PingServer {
    /// Starts a server with the counts saved on `disk`, which is empty at the first start.
    pub fn new(disk: Persister) -> PingServer {
        let saved = disk.state();
        let counts = if saved.is_empty() {
            Counts::default()
        } else {
            labcodec::decode(&saved).expect("the disk holds what this server saved")
        };
        PingServer { counts: Arc::new(Mutex::new(counts)), disk }
    }
}

/// The network calls these handlers on its own threads, several at a time.
impl PingService for PingServer {
    fn ping(&self, args: PingArgs) -> labrpc::Result<PingReply> {
        let mut counts = self.counts.lock();
        // Count in a copy, so that a ping changes nothing if its name no longer fits on the disk.
        let mut next = counts.clone();
        next.total += 1;
        log::debug!("ping {} is from {}", next.total, args.from);
        *next.by_client.entry(args.from).or_default() += 1;
        // Save before the reply leaves: a number that a client was given must survive a crash.
        self.disk.save(labcodec::encode(&next)?, None);
        *counts = next;
        Ok(PingReply { number: counts.total })
    }

    fn tally(&self, _: TallyArgs) -> labrpc::Result<TallyReply> {
        let counts = self.counts.lock();
        Ok(TallyReply { total: counts.total, by_client: counts.by_client.clone() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Such a name made this ping and all later ones panic.
    #[test]
    fn a_name_that_cannot_be_saved_is_refused() {
        let server = PingServer::new(Persister::new());
        assert!(server.ping(PingArgs { from: "x".repeat(64 << 20) }).is_err());
        assert_eq!(server.ping(PingArgs { from: "x".to_owned() }).unwrap().number, 1);
    }
}
