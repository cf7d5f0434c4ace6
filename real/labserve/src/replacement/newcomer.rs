//! The newcomer's part of a replacement: it asks the other servers for an id.

use std::collections::BTreeMap;
use std::io;
use std::thread;
use std::time::{Duration, Instant};

use labchannel::Secret;
use labchannel::greeting::Ends;

use super::{PAUSE, Refusal, Request};
use crate::disk::identity::{Label, new_number};
use crate::options::{Args, REPLACE_TIMEOUT};
use crate::peers::{self, decode, encode};

/// How long a newcomer waits for servers that are a majority, but have no leader.
const LEADER_TIME: Duration = Duration::from_secs(60);

/// Returns an error if server `me` runs already. The others check that too, in case only they can reach it.
pub(crate) fn check_vacant(me: usize, secret: &Secret, args: &Args) -> io::Result<()> {
    let is_running = peers::answers(&args.peers[me], secret, me, args.peers.len());
    if is_running { Err(io::Error::other(Refusal::Running)) } else { Ok(()) }
}

/// Blocks until server `me` has a new id. Returns the journals that it must remember, among them its own. `found`
/// is the journal that it has now.
pub(crate) fn ask_for_id(
    me: usize,
    found: Option<Label>,
    secret: &Secret,
    args: &Args,
) -> io::Result<Vec<Label>> {
    let request = Request { number: new_number(), found: found.filter(|_| !args.discard) };
    // Wait longer under a supervisor: it has seen a majority, but `--torture` may take that away for a while.
    let patience = if args.discard { LEADER_TIME } else { args.timeout.unwrap_or(REPLACE_TIMEOUT) };
    let limit = patience.max(LEADER_TIME);
    if !args.discard {
        labchannel::complain!(
            "note: waiting for the other servers to grant a new id: up to {patience:?} for a majority \
             (--timeout), and {limit:?} for its leader"
        );
    }
    let (servers, start) = (args.peers.len(), Instant::now());
    let (mut had_majority, mut is_running, mut reasons) = (start, false, BTreeMap::new());
    while had_majority.elapsed() < patience && start.elapsed() < limit {
        is_running = false;
        for (to, address) in args.peers.iter().enumerate().filter(|(to, _)| *to != me) {
            let answer = peers::ask(address, secret, Ends { from: me, to, servers }, encode(&request));
            let why = match answer
                .and_then(|(journals, answer)| Ok((journals, decode::<Result<usize, _>>(&answer)?)))
            {
                Ok((mut journals, Ok(id))) => {
                    journals[me] = Label { generation: id / servers, number: request.number };
                    return Ok(journals);
                }
                // The connection to a server that has just died may not have ended yet.
                Ok((_, Err(Refusal::Running))) => {
                    is_running = true;
                    break;
                }
                Ok((_, Err(Refusal::NoMajority))) => Refusal::NoMajority.to_string(),
                Ok((_, Err(Refusal::Busy))) => {
                    had_majority = Instant::now();
                    Refusal::Busy.to_string()
                }
                Ok((_, Err(refusal))) => return Err(io::Error::other(refusal)),
                Err(error) => error.to_string(),
            };
            reasons.insert(to, format!("\n  server {to} at {address}: {why}"));
        }
        thread::sleep(PAUSE);
    }
    if is_running {
        return Err(io::Error::other(Refusal::Running));
    }
    let advice = if request.found.is_some() {
        "But its journal is intact, so start it without --replace, unless the journal is an older copy"
    } else {
        "Start them, and repeat the command. If their journals are lost too, see \"Replace a journal\" in \
         real/labserve/README.md"
    };
    Err(io::Error::other(format!(
        "that needs a majority of the servers, without this one. {advice}{}",
        reasons.into_values().collect::<String>()
    )))
}
