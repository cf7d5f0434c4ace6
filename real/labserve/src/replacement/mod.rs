//! Replaces a server whose disk is lost, by the membership changes of lab 2E.
//!
//! A server keeps its position in the list of peers, and so its address. But it has forgotten its votes and
//! entries, so Raft must take it for another server: each generation of a position has its own id.
//!
//! 1. The *newcomer* asks the others for an id. They grant one by a write to the store, so that no two journals
//!    get the same, and only if the old server is gone and a majority of the members is left.
//! 2. It writes a journal with this id, and starts. Each server that it meets records the new generation, and
//!    refuses the earlier ones from then on.
//! 3. The leader sees that the members differ from the journals that it knows. It removes the old id, and then adds
//!    the new one. In this order, no majority needs the newcomer before it has caught up.
//!
//! Step 3 depends only on what is on the disks, so any leader continues it after a crash.

pub(crate) mod contract;
pub(crate) mod newcomer;
mod register;

use std::io;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use labnode::membership::{MemberChange, Members};
use parking_lot::Mutex;
use raft::Raft;
use serde::{Deserialize, Serialize};

use crate::adapter::Clerk;
use crate::disk::identity::{GENERATIONS, Label, ids};
use crate::job::Connector;
use crate::peers::{Peers, Reception, decode, encode};
use crate::threads::spawn;
pub(crate) use register::REGISTER_KEY;
use register::{Entry, Register};

/// The pause before the next attempt at a step.
const PAUSE: Duration = Duration::from_millis(100);

/// A newcomer's request for an id. A repeated request gets the same id.
#[derive(Debug, Serialize, Deserialize)]
struct Request {
    /// The number of its new journal.
    number: u64,
    /// The journal that it has now. The request is refused if a member can go on with this one.
    found: Option<Label>,
}

/// Why a server refuses to grant an id. For the first three reasons, the newcomer asks again.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
enum Refusal {
    #[error("a running server has this position. Check --me, or stop that server first")]
    Running,
    #[error("it does not reach a majority of the members")]
    NoMajority,
    #[error("it waits for a leader")]
    Busy,
    #[error(
        "its journal is intact and belongs to a member, so start it without --replace. If the journal is an older \
         copy, delete it and repeat this command"
    )]
    Intact,
    #[error(
        "it has used all its {GENERATIONS} ids. \"Replace a journal\" in real/labserve/README.md has \
         a way that needs none"
    )]
    NoId,
    #[error("another server runs a solution that cannot change its members: run the same on all")]
    Unable,
}

/// A running server's side of a replacement: it grants ids and changes the members.
struct Host {
    raft: Raft,
    peers: Arc<Peers>,
    connector: Connector,
    /// Created at its first use. It blocks until a leader answers, so threads only try this lock.
    clerk: Mutex<Option<Box<dyn Clerk>>>,
}

/// Starts the thread that changes the members while this server leads. Returns the handler for newcomers.
pub(crate) fn start(
    raft: Option<Raft>,
    peers: Arc<Peers>,
    connector: Connector,
) -> io::Result<Arc<Reception>> {
    let Some(raft) = raft.filter(|_| contract::check(connector.adapter, peers.servers()).is_ok()) else {
        return Ok(Arc::new(|_, _: &[u8]| Ok(encode(&Err::<usize, _>(Refusal::Unable)))));
    };
    let host = Arc::new(Host { raft, peers, connector, clerk: Mutex::new(None) });
    let watching = Arc::clone(&host);
    spawn("members", move || watching.watch())?;
    Ok(Arc::new(move |server, request: &[u8]| Ok(encode(&host.grant(server, &decode(request)?)))))
}

impl Host {
    /// Returns `None` if another thread uses the clerk.
    fn with_register<T>(&self, work: impl FnOnce(&mut Register<'_>) -> T) -> Option<T> {
        let mut clerk = self.clerk.try_lock()?;
        Some(work(&mut Register::read(&mut **clerk.get_or_insert_with(|| self.connector.clerk()))))
    }

    /// Step 1. Blocks until the store has answered.
    fn grant(&self, server: usize, request: &Request) -> Result<usize, Refusal> {
        let journals = self.peers.disk.journals();
        let (latest, members) = (ids(&journals), contract::members(&self.raft));
        let (servers, known) = (journals.len(), latest[server]);
        // A newcomer that has not been added yet has no vote.
        let can_vote = |other: &usize| {
            *other != server && self.peers.reaches(*other) && members.contains(&latest[*other])
        };
        if request.found == Some(journals[server]) && members.contains(&known) {
            return Err(Refusal::Intact);
        } else if self.peers.reaches(server) {
            return Err(Refusal::Running);
        } else if (0..servers).filter(can_vote).count() <= members.len() / 2 {
            return Err(Refusal::NoMajority);
        }
        let grant = |register: &mut Register<'_>| loop {
            if let Some(id) = register.id_of(request.number) {
                return Ok(id);
            }
            let id = register.ids().filter(|id| id % servers == server).fold(known, usize::max) + servers;
            if id >= servers * GENERATIONS {
                return Err(Refusal::NoId);
            }
            register.add(id, Entry::Granted(request.number));
        };
        self.with_register(grant).unwrap_or(Err(Refusal::Busy))
    }

    fn watch(&self) {
        let Peers { me, id, .. } = *self.peers;
        let mut was_member = contract::members(&self.raft).contains(&id);
        loop {
            if !was_member && contract::members(&self.raft).contains(&id) {
                was_member = true;
                labchannel::complain!(
                    "note: the replacement is complete: server {me} is a member, with the id {id}"
                );
            }
            if self.raft.state().is_leader && self.next_change(|_| false).is_some() {
                self.with_register(|register| self.change(register));
            }
            thread::sleep(PAUSE);
        }
    }

    /// Step 3. Starts the next change of the members.
    fn change(&self, register: &mut Register<'_>) {
        let Some(change) = self.next_change(|id| register.is_retired(id)) else { return };
        match change {
            MemberChange::Remove(id) if !register.is_retired(id) => register.add(id, Entry::Retired),
            // A new leader refuses changes until it has committed an entry.
            _ => register.touch(),
        }
        // The write may have waited for long. After a refusal, the next round tries again.
        if self.next_change(|id| register.is_retired(id)) == Some(change) {
            let _ = contract::change(&self.raft, change);
        }
    }

    fn next_change(&self, is_retired: impl Fn(usize) -> bool) -> Option<MemberChange> {
        next_change(&contract::members(&self.raft), &ids(&self.peers.disk.journals()), is_retired)
    }
}

/// The next change from `members` towards `latest`, the latest known id of each server.
fn next_change(
    members: &Members,
    latest: &[usize],
    is_retired: impl Fn(usize) -> bool,
) -> Option<MemberChange> {
    let servers = latest.len();
    let is_vacant = |id: usize| members.iter().all(|member| member % servers != id % servers);
    // An earlier leader may have removed an id for a successor that this one has not met. That id must not return.
    if let Some(id) = latest.iter().copied().find(|id| is_vacant(*id) && !is_retired(*id)) {
        return Some(MemberChange::Add(id));
    }
    let outdated = members.iter().copied().find(|member| *member < latest[member % servers]);
    // A single member would commit without waiting for any disk: see `Peers::committed`.
    outdated.filter(|_| members.len() > 2).map(MemberChange::Remove)
}

#[cfg(test)]
mod tests {
    use labnode::membership::MemberChange::{Add, Remove};

    use super::*;

    #[test]
    fn the_old_id_leaves_before_the_new_one_joins_and_never_returns() {
        for (members, latest, expected) in [
            (&[0, 1, 2][..], &[0, 1, 2][..], None),
            (&[0, 1, 2], &[0, 4, 2], Some(Remove(1))),
            (&[0, 2], &[0, 4, 2], Some(Add(4))),
            (&[0, 2], &[3, 1, 2], None),
            (&[0, 2, 3, 4], &[5, 6, 2, 3, 4], Some(Add(6))),
            // This leader has not met the newcomer yet.
            (&[0, 2], &[0, 1, 2], None),
            (&[0, 2, 7], &[0, 4, 2], None),
        ] {
            let change = next_change(&members.iter().copied().collect(), latest, |id| id == 1);
            assert_eq!(change, expected, "{members:?} {latest:?}");
        }
    }
}
