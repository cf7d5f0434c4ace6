//! The limits of lab 4A. `make generate` copies them into the guide.

use labtest::{Limit, LimitTable};
use service_testbed::limits::{LEADER, OPERATION};

#[allow(dead_code, reason = "the guides are generated from it")]
pub(crate) const TABLES: &[LimitTable] = &[LimitTable::new(
    "4A",
    &[OPERATION, LEADER, Limit::OUTAGE, Limit::TEST],
    [
        "The timeouts and pauses of [lab 3A](lab-3a.md#limits) are sure to pass.",
        "采用[实验 3A](lab-3a.md#限制) 给出的超时和暂停，就一定不会超限。",
    ],
)];
