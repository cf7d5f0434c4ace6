//! [`Moment`]: a time with the offset from UTC in which it was given.

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use jiff::civil::DateTime;
use jiff::fmt::temporal::Pieces;
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

/// Two moments are equal if they are the same instant, whatever their offsets are. Stored in the form of RFC 3339.
///
/// A roster may write 31 December 9999 for "never", which is just beyond jiff's range. Such times become its last one.
#[derive(Clone, Copy, Debug, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Moment {
    pub(crate) instant: Timestamp,
    pub(crate) offset: Offset,
}

impl Moment {
    /// The moment at which a clock with this offset shows `local`.
    pub(crate) fn new(local: DateTime, offset: Offset) -> Moment {
        let nearest = if local.year() < 0 { Timestamp::MIN } else { Timestamp::MAX };
        Moment { instant: offset.to_timestamp(local).unwrap_or(nearest), offset }
    }

    /// The time on a clock with its offset.
    pub(crate) fn local(self) -> DateTime {
        self.offset.to_datetime(self.instant)
    }

    pub(crate) fn plus(self, time: SignedDuration) -> Moment {
        let nearest = if time.is_negative() { Timestamp::MIN } else { Timestamp::MAX };
        Moment { instant: self.instant.checked_add(time).unwrap_or(nearest), ..self }
    }

    /// The minute that it lies in, counted from 1970.
    pub(crate) fn minute(self) -> i64 {
        self.instant.as_second().div_euclid(60)
    }

    /// Without the fraction of its second, because reports show whole seconds.
    pub(crate) fn in_seconds(self) -> Moment {
        self.plus(SignedDuration::from_nanos(-i64::from(self.instant.subsec_nanosecond())))
    }

    /// The local time, such as `2026-12-01 23:59:00`.
    pub(crate) fn local_text(self) -> String {
        self.local().strftime("%F %T%.f").to_string()
    }

    /// The offset, such as `+01:00`.
    pub(crate) fn offset_text(self) -> String {
        self.instant.to_zoned_datetime(TimeZone::fixed(self.offset)).strftime("%:z").to_string()
    }

    pub(crate) fn to_rfc3339(self) -> String {
        self.instant.display_with_offset(self.offset).to_string()
    }
}

impl FromStr for Moment {
    type Err = String;

    /// Reads RFC 3339. The seconds may be missing, as in TOML.
    fn from_str(text: &str) -> Result<Moment, String> {
        let read = || {
            let pieces = Pieces::parse(text).ok()?;
            Some(Moment::new(pieces.date().to_datetime(pieces.time()?), pieces.to_numeric_offset()?))
        };
        read().ok_or_else(|| format!("{text:?} is not a time such as 2026-12-01T23:59:00+01:00"))
    }
}

impl TryFrom<String> for Moment {
    type Error = String;

    fn try_from(text: String) -> Result<Moment, String> {
        text.parse()
    }
}

impl From<Moment> for String {
    fn from(moment: Moment) -> String {
        moment.to_rfc3339()
    }
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.local_text(), self.offset_text())
    }
}

impl PartialEq for Moment {
    fn eq(&self, other: &Moment) -> bool {
        self.instant == other.instant
    }
}

impl Ord for Moment {
    fn cmp(&self, other: &Moment) -> Ordering {
        self.instant.cmp(&other.instant)
    }
}

impl PartialOrd for Moment {
    fn partial_cmp(&self, other: &Moment) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moment(text: &str) -> Moment {
        text.parse().unwrap()
    }

    #[test]
    fn a_time_keeps_its_offset_and_needs_one() {
        let time = moment("2026-12-01T23:59:07.999999-03:30").in_seconds();
        assert_eq!(time.to_string(), "2026-12-01 23:59:07 -03:30");
        assert_eq!(time, moment("2026-12-02T03:29:07Z"));
        assert_eq!(moment("2026-12-02T03:29:07Z").to_rfc3339(), "2026-12-02T03:29:07+00:00");
        for text in ["2026-12-01T23:59:00", "2026-12-01", "soon"] {
            assert!(text.parse::<Moment>().is_err(), "{text}");
        }
    }

    #[test]
    fn the_last_day_of_the_calendar_is_a_time_that_can_be_stored() {
        let never = moment("9999-12-31T23:59:00+14:00").plus(SignedDuration::from_hours(24));
        assert!(never > moment("9999-01-01T00:00:00Z"));
        assert_eq!(moment(&never.to_rfc3339()), never);
    }
}
