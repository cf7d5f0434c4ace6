//! The newcomer's part of a replacement: it asks the other servers for an id.

use std::collections::BTreeMap;
use std::io;
use std::thread;
use std::time::{Duration, Instant};

use super::{PAUSE, Refusal, Request};
use crate::disk::identity::{Label, new_number};
use crate::options::Args;
use crate::peers::greeting::Ends;
use crate::peers::{self, decode, encode};
use crate::secret::Secret;

/// How long a newcomer waits for servers that are a majority, but have no leader.
const LEADER_TIME: Duration = Duration::from_secs(60);

/// Blocks until server `me` has a new id. Returns the journals that it must remember, among them its own. `found`
/// is the journal that it has now.
pub(crate) fn ask_for_id(
    me: usize,
    found: Option<Label>,
    secret: &Secret,
    args: &Args,
) -> io::Result<Vec<Label>> {
    let request = Request { number: new_number(), found: found.filter(|_| !args.discard) };
    // A supervisor has seen a majority, and a torture may take it away for a while.
    let patience = if args.discard { LEADER_TIME } else { Duration::from_secs(args.timeout) };
    let (servers, start) = (args.peers.len(), Instant::now());
    let (mut had_majority, mut reasons) = (start, BTreeMap::new());
    while had_majority.elapsed() < patience && start.elapsed() < patience.max(LEADER_TIME) {
        for (to, address) in args.peers.iter().enumerate().filter(|(to, _)| *to != me) {
            let answer = peers::ask(address, secret, Ends { from: me, to, servers }, encode(&request));
            let why = match answer
                .and_then(|(journals, answer)| Ok((journals, decode::<Result<usize, _>>(&answer)?)))
            {
                Ok((mut journals, Ok(id))) => {
                    journals[me] = Label { generation: id / servers, number: request.number };
                    return Ok(journals);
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
    Err(io::Error::other(format!(
        "that needs a majority of the servers, without this one. Start them, and repeat the command. If their \
         journals are lost too, see \"Replace a journal\" in docs/show-it.md{}",
        reasons.into_values().collect::<String>()
    )))
}
