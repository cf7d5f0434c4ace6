//! [`Zone`]: a time zone with its changes of the clocks.

use std::sync::LazyLock;

use chrono::{DateTime, FixedOffset, NaiveDateTime};
use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, TimeZone, TimeZoneDatabase};
use serde::{Deserialize, Serialize};

static NAMES: LazyLock<Vec<String>> =
    LazyLock::new(|| TimeZoneDatabase::bundled().available().map(|name| name.as_str().to_owned()).collect());

/// A deadline with the zone of the course's clocks. Without a zone, they always have the deadline's offset.
#[derive(Clone, Copy)]
pub(crate) struct ZonedDue {
    pub(crate) time: DateTime<FixedOffset>,
    pub(crate) zone: Option<Zone>,
}

impl ZonedDue {
    /// This moment with the offset that the course's clocks then have.
    pub(crate) fn local(self, moment: DateTime<FixedOffset>) -> DateTime<FixedOffset> {
        let offset = self.zone.map_or(*self.time.offset(), |zone| zone.offset_at(moment));
        moment.with_timezone(&offset)
    }

    /// The first and the last moment at which the course's clocks show this time. They differ only in the hour that
    /// repeats. A time in the hour that is skipped counts as if the clocks had not changed yet.
    pub(crate) fn moments(self, time: NaiveDateTime) -> [DateTime<FixedOffset>; 2] {
        let offsets = self.zone.and_then(|zone| zone.offsets_of(time)).unwrap_or([*self.time.offset(); 2]);
        offsets.map(|offset| DateTime::from_naive_utc_and_offset(time - offset, offset))
    }
}

/// A zone of the IANA database, as an index into [`NAMES`]. It is stored by its name.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Zone(usize);

impl Zone {
    pub(crate) fn all() -> impl Iterator<Item = Zone> {
        (0..NAMES.len()).map(Zone)
    }

    /// The offset from UTC at this time. A time beyond the year 9999, which a commit may claim, keeps its own.
    pub(crate) fn offset_at(self, time: DateTime<FixedOffset>) -> FixedOffset {
        let offset = Timestamp::from_second(time.timestamp()).map(|moment| self.rules().to_offset(moment));
        offset.ok().and_then(|offset| FixedOffset::east_opt(offset.seconds())).unwrap_or(*time.offset())
    }

    /// The offsets for [`ZonedDue::moments`]. `None` beyond the year 9999.
    fn offsets_of(self, time: NaiveDateTime) -> Option<[FixedOffset; 2]> {
        let time = TimeZone::UTC.to_datetime(Timestamp::from_second(time.and_utc().timestamp()).ok()?);
        let (first, last) = match self.rules().to_ambiguous_timestamp(time).offset() {
            AmbiguousOffset::Unambiguous { offset } | AmbiguousOffset::Gap { before: offset, .. } => {
                (offset, offset)
            }
            AmbiguousOffset::Fold { before, after } => (before, after),
        };
        Some([FixedOffset::east_opt(first.seconds())?, FixedOffset::east_opt(last.seconds())?])
    }

    fn rules(self) -> TimeZone {
        TimeZoneDatabase::bundled().get(&NAMES[self.0]).expect("the database lists this name")
    }
}

impl TryFrom<String> for Zone {
    type Error = String;

    fn try_from(name: String) -> Result<Zone, String> {
        NAMES.iter().position(|known| known.eq_ignore_ascii_case(&name)).map(Zone).ok_or_else(|| {
            format!("`time_zone` is {name:?}: it needs the name of a zone, such as \"Europe/Berlin\"")
        })
    }
}

impl From<Zone> for String {
    fn from(zone: Zone) -> String {
        NAMES[zone.0].clone()
    }
}
