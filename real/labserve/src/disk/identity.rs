//! [`Identity`]: the server and the cluster that a journal belongs to.
//!
//! Raft is safe only if a server never forgets its votes and entries. So each new journal gets a random
//! number, and servers tell each other the numbers that they know when they connect. A journal that was
//! deleted, or that comes from another cluster, has another number than the peers remember. A server that is
//! [replaced](crate::replacement) gets a journal of a later *generation*, and its peers forget the earlier one.

use serde::{Deserialize, Serialize};

use crate::layout::Lab;

/// The placeholder for a peer's journal number until this server has learnt it.
pub(crate) const NOT_MET: u64 = 0;
/// The number of generations of each server. Raft must know all possible ids from its start, and may have a
/// thread for each.
pub(crate) const GENERATIONS: usize = 8;
/// Set in the first word of an identity that has generations. It has none until a server is replaced.
const HAS_GENERATIONS: u64 = 1 << 63;
/// The position of the byte with the lab in that word. The server's position is below it.
const LAB_SHIFT: u32 = 48;

/// Tells one journal of a server from another.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Label {
    /// 0 for the server's first journal.
    pub generation: usize,
    pub number: u64,
}

impl Label {
    /// Whether both can be the same journal.
    pub(crate) fn matches(self, other: Label) -> bool {
        let is_unknown = self.number == NOT_MET || other.number == NOT_MET;
        self.generation == other.generation && (is_unknown || self.number == other.number)
    }

    /// Whether a server that remembers `known` may work with this journal.
    pub(crate) fn continues(self, known: Label) -> bool {
        self.generation > known.generation || self.matches(known)
    }
}

/// The id of each server in Raft. Of three servers, server 1 has the ids 1, 4, 7 and so on.
pub(crate) fn ids(journals: &[Label]) -> Vec<usize> {
    journals.iter().enumerate().map(|(server, label)| server + journals.len() * label.generation).collect()
}

pub(crate) fn new_number() -> u64 {
    rand::random_range(NOT_MET + 1..=u64::MAX)
}

/// The owner of a journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    pub lab: Lab,
    /// The server's position in the list of peers.
    pub me: usize,
    /// A fingerprint of the cluster's secret.
    pub cluster: u64,
    /// The latest journal of each server.
    pub journals: Vec<Label>,
}

/// The server that wants to use a journal.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Owner {
    pub(crate) lab: Lab,
    pub(crate) me: usize,
    pub(crate) servers: usize,
    pub(crate) cluster: u64,
    /// The operator wants this server to take over a journal with another position or secret.
    pub(crate) adopts: bool,
}

/// Why a journal is not this server's.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Foreign {
    #[error("belongs to the store of lab {0}, not to that of lab {1}: choose another --directory")]
    Lab(Lab, Lab),
    #[error("belongs to a cluster of {0} servers, not of {1}: give the same --peers as at its first start")]
    Size(usize, usize),
    #[error("belongs to server {0}, not to server {1}: give each server its own directory")]
    Server(usize, usize),
    #[error(
        "belongs to another cluster, which has another secret. If you have only changed the secret, start \
         once with --adopt"
    )]
    Cluster,
}

/// Returns an error if an existing journal is from another lab's store. Only lab 3 has written journals of format 1,
/// which have no identity.
pub(crate) fn check_lab(found: Option<&Identity>, lab: Lab) -> Result<(), Foreign> {
    let found = found.map_or(Lab::Lab3, |identity| identity.lab);
    if found == lab { Ok(()) } else { Err(Foreign::Lab(found, lab)) }
}

impl Owner {
    /// The identity with which this server continues a journal. `found` is `None` if the journal is new or
    /// has format 1.
    pub(crate) fn claim(self, found: Option<Identity>) -> Result<Identity, Foreign> {
        let Owner { lab, me, servers, cluster, adopts } = self;
        let mut journals = match found {
            None => vec![Label::default(); servers],
            Some(found) if found.journals.len() != servers => {
                return Err(Foreign::Size(found.journals.len(), servers));
            }
            Some(found) if found.cluster != cluster && !adopts => return Err(Foreign::Cluster),
            Some(found) if found.me != me && !adopts => return Err(Foreign::Server(found.me, me)),
            Some(found) => found.journals,
        };
        if journals[me].number == NOT_MET {
            journals[me].number = new_number();
        }
        Ok(Identity { lab, me, cluster, journals })
    }
}

impl Identity {
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut words = vec![(self.lab as u64) << LAB_SHIFT | self.me as u64, self.cluster];
        words.extend(self.journals.iter().map(|label| label.number));
        if self.journals.iter().any(|label| label.generation > 0) {
            words[0] |= HAS_GENERATIONS;
            words.extend(self.journals.iter().map(|label| label.generation as u64));
        }
        words.into_iter().flat_map(u64::to_le_bytes).collect()
    }

    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Identity> {
        let numbers = bytes.chunks(8).map(|number| number.try_into().ok().map(u64::from_le_bytes));
        let numbers: Vec<u64> = numbers.collect::<Option<_>>()?;
        let ([me, cluster], rest) = numbers.split_first_chunk()?;
        let servers = if me & HAS_GENERATIONS == 0 { rest.len() } else { rest.len() / 2 };
        let below = |word: u64, end: usize| usize::try_from(word).ok().filter(|word| *word < end);
        let label = |server: usize| {
            let generation = below(rest.get(servers + server).copied().unwrap_or(0), GENERATIONS)?;
            Some(Label { generation, number: rest[server] })
        };
        let journals = (0..servers).map(label).collect::<Option<_>>()?;
        let lab = Lab::ALL.into_iter().find(|lab| *lab as u64 == (me & !HAS_GENERATIONS) >> LAB_SHIFT)?;
        Some(Identity { lab, me: below(me % (1 << LAB_SHIFT), servers)?, cluster: *cluster, journals })
    }
}
