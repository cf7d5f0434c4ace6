//! [`Zone`]: a time zone with its changes of the clocks.

use std::sync::LazyLock;

use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};
use serde::{Deserialize, Serialize};

use crate::support::moment::Moment;

static NAMES: LazyLock<Vec<String>> =
    LazyLock::new(|| TimeZoneDatabase::bundled().available().map(|name| name.as_str().to_owned()).collect());

/// A deadline with the zone of the course's clocks. Without a zone, they always have the deadline's offset.
#[derive(Clone, Copy)]
pub(crate) struct ZonedDue {
    pub(crate) time: Moment,
    pub(crate) zone: Option<Zone>,
}

impl ZonedDue {
    /// This moment with the offset that the course's clocks then have.
    pub(crate) fn local(self, moment: Moment) -> Moment {
        Moment { offset: self.zone.map_or(self.time.offset, |zone| zone.offset_at(moment)), ..moment }
    }

    /// The first and the last moment at which the course's clocks show this time. They differ only in the hour that
    /// repeats. A time in the hour that is skipped counts as if the clocks had not changed yet.
    pub(crate) fn moments(self, time: DateTime) -> [Moment; 2] {
        let rules = self.zone.map_or(TimeZone::fixed(self.time.offset), Zone::rules);
        let offsets = match rules.to_ambiguous_timestamp(time).offset() {
            AmbiguousOffset::Unambiguous { offset } | AmbiguousOffset::Gap { before: offset, .. } => {
                [offset; 2]
            }
            AmbiguousOffset::Fold { before, after } => [before, after],
        };
        offsets.map(|offset| Moment::new(time, offset))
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

    pub(crate) fn offset_at(self, time: Moment) -> Offset {
        self.rules().to_offset(time.instant)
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
