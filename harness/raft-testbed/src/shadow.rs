//! Questions to a shadow: a server that was started from another server's disk, as it was when that server
//! made a promise.
//!
//! A question is a request that the server received, with some fields changed. It therefore carries any
//! fields that a student has added. Such a field, a checksum for example, may make the server reject a changed
//! AppendEntries. So a rejection counts only if a control experiment shows that the missing entry is its cause.
//! A panic at a changed AppendEntries says nothing about the disk either.

use test_runner::events::Promised;
use test_runner::{ServiceSnapshot, Shadow};

use crate::server::Server;
use crate::solution::solution;

/// Returns an error if the server has forgotten its promise. The error says what it has forgotten.
pub fn question(shadow: &Shadow<Server>) -> Result<(), String> {
    let (Promised::Vote { term, .. } | Promised::Entries { term, .. } | Promised::Snapshot { term, .. }) =
        shadow.promise.what;
    let now = shadow.node.raft.state().term;
    if now < term {
        return Err(format!("it is in term {now}."));
    }
    if now > term {
        // The server was in a later term before its reply left, so its promise no longer binds it.
        return Ok(());
    }
    let request = &shadow.request[..];
    match shadow.promise.what {
        Promised::Vote { candidate, .. } => votes_again(shadow, request, term, candidate, (0, 0)),
        Promised::Entries { index, entry_term, .. } => {
            holds(shadow, request, index, entry_term)?;
            // The vote that the server gave earlier in the same term must still be there, whatever it has
            // saved since.
            match &shadow.vote {
                Some((Promised::Vote { term: voted, candidate }, request)) if *voted == term => {
                    votes_again(shadow, request, term, *candidate, (entry_term, index))
                }
                _ => Ok(()),
            }
        }
        // A follower need not install a snapshot of entries that it already has. Only its log could show
        // whether it has them.
        Promised::Snapshot { .. } => Ok(()),
    }
}

/// Repeats the request as another candidate of the same term, whose log extends at least to `last`, a term
/// and an index.
fn votes_again(
    shadow: &Shadow<Server>,
    request: &[u8],
    term: u64,
    candidate: usize,
    last: (u64, u64),
) -> Result<(), String> {
    let me = shadow.promise.life.server;
    let Some(rival) = (0..3).find(|server| *server != me && *server != candidate) else { return Ok(()) };
    let is_granted = solution().resend_vote(&shadow.client, request, &|args| {
        *args.candidate_id = rival;
        (*args.last_log_term, *args.last_log_index) = last.max((*args.last_log_term, *args.last_log_index));
    });
    if is_granted == Some(true) && !shadow.is_vote_spare(term) {
        Err(format!("it also votes for server {rival} in term {term}."))
    } else {
        Ok(())
    }
}

/// Sends a heartbeat of the same leader, directly after the last entry that was acknowledged.
fn holds(shadow: &Shadow<Server>, request: &[u8], index: u64, entry_term: u64) -> Result<(), String> {
    let covered = ServiceSnapshot::decode(&shadow.snapshot).map_or(0, |snapshot| snapshot.index());
    if index <= covered {
        return Ok(());
    }
    let has = |index, term| {
        solution().resend_append(&shadow.client, request, &|args| {
            (*args.prev_log_index, *args.prev_log_term, *args.leader_commit) = (index, term, 0);
            (args.clear_entries)();
        })
    };
    let lost = || Err(format!("it has no entry of term {entry_term} at index {index}."));
    let refuses = || has(index, entry_term) == Some(false);
    shadow.experiment(|| {
        // Ask twice, because a server may reject the first request after a restart.
        if !(0..2).all(|_| refuses()) {
            return Some(Ok(()));
        }
        if solution().has_plain_append() {
            return Some(lost());
        }
        // The control asks for an entry that the server certainly has: the same one, after the original request has
        // brought it again, or else the start of the log.
        let is_accepted = solution().resend_append(&shadow.client, request, &|_| ())?;
        let control = if is_accepted { has(index, entry_term) } else { has(0, 0) };
        control?.then(lost)
    })
}
