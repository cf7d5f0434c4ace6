//! [`Leaders`]: calls the leader of a group, for clerks and controllers.

use std::collections::BTreeMap;
use std::time::Duration;

use labrpc::RpcFuture;

use crate::MakeEnd;
use crate::config::{Config, Gid};
use crate::messages::{GroupClient, Reply};

/// How long a caller waits for one server. A leader that is cut off from its group never answers.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

/// The pause before a caller asks the same group again.
pub(crate) const PAUSE: Duration = Duration::from_millis(50);

/// Sends one of the five calls to a server.
pub(crate) type Call<'a> = &'a dyn Fn(&GroupClient) -> RpcFuture<Reply>;

/// Connections to the groups, with the probable leader of each.
pub(crate) struct Leaders {
    make_end: MakeEnd,
    /// For each group, the position of the server to ask first.
    first: BTreeMap<Gid, usize>,
}

/// The result of asking the servers of a group.
#[derive(Default)]
pub(crate) struct Round {
    /// The leader's answer. `None` if no server answered as the leader, or if the group does not serve the
    /// shard.
    pub(crate) reply: Option<Reply>,
    /// Whether a copy of the call may have taken effect without an answer that says so.
    pub(crate) uncertain: bool,
}

impl Leaders {
    pub(crate) fn new(make_end: MakeEnd) -> Leaders {
        Leaders { make_end, first: BTreeMap::new() }
    }

    /// Asks the group that has `shard` in `config`. It asks each server at most once, so that the caller can
    /// look for a newer configuration: a group that is silent may be gone for good.
    pub(crate) fn ask(&mut self, config: &Config, shard: usize, call: Call<'_>) -> Round {
        let (gid, mut round) = (config.shards[shard], Round::default());
        let Some(servers) = config.groups.get(&gid) else { return round };
        let first = self.first.entry(gid).or_default();
        for _ in servers {
            let server = GroupClient::new((self.make_end)(&servers[*first % servers.len()]));
            match call(&server).timeout(ANSWER_TIMEOUT).wait() {
                // This answer has come through the log, so the other servers would say the same.
                Ok(Reply::WrongGroup) => break,
                Ok(Reply::WrongLeader) | Err(_) => round.uncertain = true,
                Ok(reply) => return Round { reply: Some(reply), ..round },
            }
            *first += 1;
        }
        round
    }
}
