//! [`Limit`]: the most time, RPCs or bytes that a solution may use for something.
//!
//! A limit is declared once, as a constant. Tests enforce that constant, and `make generate` copies it into the guides
//! from the [`LimitTable`]s in each lab's `tests/config/limits.rs`.

use std::fmt;
use std::time::Duration;

use crate::text::thousands;

/// A text for the guides, in English and in Chinese.
type Bilingual = [&'static str; 2];

/// The most that a solution may use for something. It is displayed as its amount, such as `5 s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    name: &'static str,
    amount: u64,
    is_time: bool,
    subject: Bilingual,
}

impl Limit {
    /// The time for a whole test.
    pub const TEST: Limit = Limit::time("test", Duration::from_secs(120), ["a whole test", "整个测试"]);

    /// The time for a call of the harness into a server. A thread that holds a lock for 10 s will never release it.
    pub const CALL: Limit = Limit::time(
        "call",
        Duration::from_secs(10),
        ["a test's call of your server", "测试对服务器的一次调用"],
    );

    /// The time for the threads of a killed server to end. An RPC to a server that cannot be reached takes up to 7 s.
    pub const KILL: Limit = Limit::time(
        "kill",
        Duration::from_secs(10),
        ["ending all threads after `kill`", "`kill` 之后结束所有线程"],
    );

    /// The longest time for which a test lets a caller's calls fail. The rest of [`Limit::TEST`] is for its recovery.
    pub const OUTAGE: Limit = Limit::time(
        "outage",
        Duration::from_secs(80),
        [
            "the longest outage in which your code must keep asking, while calls are lost or fail at once",
            "调用丢失或立即失败时，你的代码必须坚持重试的最长故障时间",
        ],
    );

    /// MIT's limit for an election among a connected majority, which may take several terms.
    pub const ELECTION: Limit =
        Limit::time("election", Duration::from_secs(5), ["electing a leader", "选出领导者"]);

    /// A limit of time. `name` is a word or two for the survey of margins. `subject` is a noun phrase for guides
    /// and warnings, in English and in Chinese, such as "electing a leader".
    pub const fn time(name: &'static str, time: Duration, subject: Bilingual) -> Limit {
        Limit { name, amount: time.as_nanos() as u64, is_time: true, subject }
    }

    /// A limit of RPCs, bytes or other things. `subject` names them, as in "RPCs for one election".
    pub const fn count(name: &'static str, amount: u64, subject: Bilingual) -> Limit {
        Limit { name, amount, is_time: false, subject }
    }

    /// The limit for `factor` things, if this is the limit for one.
    #[must_use]
    pub const fn times(self, factor: u64) -> Limit {
        Limit { amount: self.amount.saturating_mul(factor), ..self }
    }

    /// The limit with an allowance on top, in its own unit. Its subject must mention the allowance.
    #[must_use]
    pub const fn plus(self, allowance: u64) -> Limit {
        Limit { amount: self.amount.saturating_add(allowance), ..self }
    }

    /// The name by which `make survey WHAT=margins` lists it.
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// The thing that is limited, in English and in Chinese.
    pub const fn subject(&self) -> Bilingual {
        self.subject
    }

    /// The count, or the time in nanoseconds.
    pub const fn amount(&self) -> u64 {
        self.amount
    }

    /// The time. Panics if this is a count.
    pub const fn duration(&self) -> Duration {
        assert!(self.is_time, "this limit is a count");
        Duration::from_nanos(self.amount)
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.is_time {
            f.write_str(&thousands(self.amount))
        } else if self.duration() < Duration::from_secs(1) {
            write!(f, "{} ms", self.duration().as_millis())
        } else {
            write!(f, "{} s", self.duration().as_millis() as f64 / 1000.0)
        }
    }
}

/// The limits that the guide of one lab states.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct LimitTable {
    /// The lab, such as `2A`.
    pub lab: &'static str,
    /// The rows.
    pub limits: &'static [Limit],
    /// Markdown for below the table, in English and in Chinese: the timeouts that are sure to pass, and links to the
    /// tables of earlier labs that hold too.
    pub note: Bilingual,
}

impl LimitTable {
    /// A table with these fields.
    pub const fn new(lab: &'static str, limits: &'static [Limit], note: Bilingual) -> LimitTable {
        LimitTable { lab, limits, note }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_is_shown_as_its_amount() {
        let time = Limit::time("time", Duration::from_millis(500), ["", ""]);
        let count = Limit::count("count", 600, ["", ""]).times(2).plus(1);
        let shown = [time, time.times(3), time.times(4), count].map(|limit| limit.to_string());
        assert_eq!(shown, ["500 ms", "1.5 s", "2 s", "1,201"]);
    }
}
