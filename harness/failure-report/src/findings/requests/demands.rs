//! [`Demand`]: the rule of one stage in the life of a request.

use test_cluster::events::Number;
use test_cluster::oracles::rules;
use test_cluster::rule::Rule;

use super::owners::Owner;
use crate::facts::requests::life::RequestTrace;
use crate::findings::finding::{Finding, Kind};

pub(super) struct Demand {
    /// Failures that break the same demand at the same location have one cause.
    name: &'static str,
    /// The demand in the words of the guides.
    says: &'static str,
    /// The report cites the step of the guide that teaches this rule.
    taught_by: &'static Rule,
    /// Whether the messages show the wrong action itself. Otherwise they show only a wrong result.
    is_of_action: bool,
}

pub(super) const SAME_REQUEST: Demand = Demand {
    name: "same request",
    says: "An operation keeps its clerk's id and its serial number in every attempt.",
    taught_by: &rules::EXECUTED_ONCE,
    is_of_action: true,
};

pub(super) const OWN_ID: Demand = Demand {
    name: "own id",
    says: "Each clerk has a random id, and each of its operations has the next serial number.",
    taught_by: &rules::EXECUTED_ONCE,
    is_of_action: true,
};

pub(super) const OWN_COMMAND: Demand = Demand {
    name: "own command",
    says: "A handler gives a result only when its own command has been applied, and not another one at that index.",
    taught_by: &rules::ANSWER_AFTER_COMMIT,
    is_of_action: true,
};

pub(super) const AWAITS_RESULT: Demand = Demand {
    name: "awaits a result",
    says: "A clerk returns only with a server's result. After a refusal or silence it asks again, and never gives up.",
    taught_by: &rules::ANSWER_AFTER_COMMIT,
    is_of_action: true,
};

pub(super) const KNOWS_DOUBT: Demand = Demand {
    name: "knows its doubt",
    says: "An attempt without a result may have been executed. If a later one is refused, the put returns `Maybe`.",
    taught_by: &rules::UNCERTAIN_PUT,
    is_of_action: true,
};

pub(super) const PASSES_RESULT: Demand = Demand {
    name: "passes the result on",
    says: "A clerk returns the server's result. Only `Version` after an attempt without a result becomes `Maybe`.",
    taught_by: &rules::UNCERTAIN_PUT,
    is_of_action: true,
};

pub(super) const CONFIRMED_READ: Demand = Demand {
    name: "confirmed read",
    says: "A read goes through the log, or waits until a majority has confirmed its leader and all that is committed \
           is applied.",
    taught_by: &rules::LINEARIZABLE,
    is_of_action: true,
};

pub(super) const CURRENT_VALUE: Demand = Demand {
    name: "current value",
    says: "A read returns the value with all writes that were answered before it began, also if it is repeated.",
    taught_by: &rules::LINEARIZABLE,
    is_of_action: false,
};

pub(super) const FIRST_COPY: Demand = Demand {
    name: "first copy",
    says: "Every server executes each committed write that it has not executed before.",
    taught_by: &rules::LINEARIZABLE,
    is_of_action: false,
};

pub(super) const SECOND_COPY: Demand = Demand {
    name: "second copy",
    says: "A second copy of a request in the log has no effect.",
    taught_by: &rules::EXECUTED_ONCE,
    is_of_action: false,
};

pub(super) const TABLE_KEPT: Demand = Demand {
    name: "table kept",
    says: "The table of executed requests is part of the state: it is in each snapshot, and moves with each shard.",
    taught_by: &rules::EXECUTED_ONCE,
    is_of_action: false,
};

/// The table of requests must also move with a shard. That case has a lesson of its own.
pub(super) const TABLE_MOVES: Demand = Demand { name: "table moves", ..TABLE_KEPT };

pub(super) const WHOLE_SNAPSHOT: Demand = Demand {
    name: "whole snapshot",
    says: "A snapshot has exactly the commands up to its index, and replaces the state of a server that loads it.",
    taught_by: &rules::SNAPSHOT_BOUNDARY,
    is_of_action: false,
};

pub(super) const OWN_SHARD: Demand = Demand {
    name: "own shard",
    says: "A group executes a request only if it has the shard at that place in its log.",
    taught_by: &rules::ONE_OWNER,
    is_of_action: false,
};

pub(super) const WHOLE_SHARD: Demand = Demand {
    name: "whole shard",
    says: "A shard moves with all its writes, and is installed once for each move.",
    taught_by: &rules::SHARDS_WHOLE,
    is_of_action: false,
};

impl Demand {
    /// The finding that this demand was broken at an event. `text` says how.
    pub(super) fn broken(&self, event: Number, text: String, owner: Owner, life: RequestTrace) -> Finding {
        let finding = Finding::new(Kind::WrongStep, self.name, owner.server, text, owner.origin);
        let finding = finding.with_note(&format!("rule: {}", self.says)).taught_by(self.taught_by);
        let evidence = life.lines();
        Finding {
            event: event + 1,
            has_right_inputs: self.is_of_action,
            evidence,
            life: Some(life),
            ..finding
        }
    }
}
