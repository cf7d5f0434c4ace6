//! [`Controller`]: all configurations, and the effect of a request on them.

use std::collections::BTreeMap;

use kvraft::MAX_OP_BYTES;
use serde::{Deserialize, Serialize};

use crate::config::{Config, Refused};
use crate::messages::{Op, Request};
use crate::replica::{Machine, encode};

/// The replicated state of the controller.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Controller {
    /// All configurations, by number. Invariant: never empty.
    configs: Vec<Config>,
    /// The number and result of each clerk's latest request. A repeated request gets the same result.
    latest: BTreeMap<u64, (u64, Result<(), Refused>)>,
}

impl Default for Controller {
    fn default() -> Controller {
        Controller { configs: vec![Config::default()], latest: BTreeMap::new() }
    }
}

impl Controller {
    /// The configuration with this number, or the latest one if the number is missing or too high.
    pub(crate) fn query(&self, number: Option<u64>) -> &Config {
        let asked = number.and_then(|number| self.configs.get(usize::try_from(number).ok()?));
        asked.unwrap_or(&self.configs[self.configs.len() - 1])
    }

    fn change(&mut self, op: &Op) -> Result<(), Refused> {
        let latest = self.query(None);
        let next = match op {
            Op::Join(groups) => latest.join(groups)?,
            Op::Leave(ids) => latest.leave(ids)?,
            Op::Move { shard, id } => latest.move_shard(*shard, *id)?,
        };
        self.configs.push(next);
        Ok(())
    }
}

impl Machine for Controller {
    type Command = Request;
    type Answer = Result<(), Refused>;

    /// Makes a new configuration, unless the request has been executed before.
    fn apply(&mut self, request: Request) -> Result<(), Refused> {
        let Request { id, op } = request;
        match self.latest.get(&id.client) {
            Some((seq, result)) if *seq >= id.seq => return result.clone(),
            _ => {}
        }
        let result = self.change(&op);
        self.latest.insert(id.client, (id.seq, result.clone()));
        result
    }

    /// A configuration must fit into one command of a group. Only a join makes it longer.
    fn has_room_for(&self, request: &Request) -> bool {
        let Op::Join(groups) = &request.op else { return true };
        let is_repeated = self.latest.get(&request.id.client).is_some_and(|last| last.0 >= request.id.seq);
        is_repeated || !self.query(None).join(groups).is_ok_and(|next| encode(&next).len() > MAX_OP_BYTES)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use kvraft::RequestId;

    use super::*;

    fn request(client: u64, seq: u64, op: Op) -> Request {
        Request { id: RequestId { client, seq }, op }
    }

    fn join(id: u64) -> Op {
        Op::Join(BTreeMap::from([(id, vec!["a".to_owned()])]))
    }

    #[test]
    fn a_request_is_executed_once_and_answered_alike() {
        let mut controller = Controller::default();
        assert_eq!(controller.apply(request(7, 1, join(1))), Ok(()));
        assert_eq!(controller.apply(request(7, 1, join(1))), Ok(()));
        let taken = Err(Refused::IdTaken(1));
        assert_eq!(controller.apply(request(8, 1, join(1))), taken);
        assert_eq!(controller.apply(request(7, 2, Op::Leave(BTreeSet::from([1])))), Ok(()));
        // The change would be possible now, but a repeated request gets its old result.
        assert_eq!(controller.apply(request(8, 1, join(1))), taken);
        assert_eq!(controller.query(None).number, 2);
    }

    #[test]
    fn a_refused_request_makes_no_configuration() {
        let mut controller = Controller::default();
        let refused = controller.apply(request(7, 1, Op::Move { shard: 0, id: 3 }));
        assert_eq!(refused, Err(Refused::NoSuchGroup(3)));
        assert_eq!(controller.query(None), &Config::default());
    }

    #[test]
    fn a_query_gives_the_configuration_of_the_number_or_the_latest() {
        let mut controller = Controller::default();
        for id in 1..=3 {
            controller.apply(request(7, id, join(id))).unwrap();
        }
        let number = |asked| controller.query(asked).number;
        assert_eq!((number(None), number(Some(0)), number(Some(2))), (3, 0, 2));
        assert_eq!((number(Some(4)), number(Some(u64::MAX))), (3, 3));
    }

    /// Two legal joins made a configuration that no group could put into its log.
    #[test]
    fn a_configuration_does_not_outgrow_a_command() {
        let long = |id| request(7, id, Op::Join([(id, vec!["a".repeat(600_000)])].into()));
        let mut controller = Controller::default();
        assert!(controller.has_room_for(&long(1)));
        controller.apply(long(1)).unwrap();
        let requests = [long(1), long(2), request(7, 2, join(2))];
        assert_eq!(requests.map(|request| controller.has_room_for(&request)), [true, false, true]);
    }
}
