//! [`Zone`]: a time zone with its changes of the clocks.

use std::sync::LazyLock;

use chrono::{DateTime, FixedOffset, NaiveDateTime};
use jiff::Timestamp;
use jiff::tz::TimeZoneDatabase;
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
    /// The time that the course's clocks show at this moment.
    pub(crate) fn local(self, moment: DateTime<FixedOffset>) -> NaiveDateTime {
        let offset = self.zone.map_or(*self.time.offset(), |zone| zone.offset_at(moment));
        moment.with_timezone(&offset).naive_local()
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
        let rules = TimeZoneDatabase::bundled().get(&NAMES[self.0]).expect("the database lists this name");
        let offset = Timestamp::from_second(time.timestamp()).map(|moment| rules.to_offset(moment));
        offset.ok().and_then(|offset| FixedOffset::east_opt(offset.seconds())).unwrap_or(*time.offset())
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
