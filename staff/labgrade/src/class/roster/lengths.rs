//! Reads the length of an extension, with the unit in its cell or in the title of its column.

use std::sync::LazyLock;

use jiff::SignedDuration;
use regex_lite::Regex;

use super::columns::{EXTENSION_WORDS, terms, title};

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Unit {
    Minutes,
    Hours,
    Days,
    Weeks,
}

/// A length of time. The two kinds differ across a change of the clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Length {
    /// Minutes or hours.
    Elapsed(SignedDuration),
    /// Days or weeks. Whole ones end at the time of day at which they began.
    ByClock(SignedDuration),
}

/// The words for each unit. Days come first, because they are the unit of a title that names none.
const UNITS: [(Unit, &str); 4] = [
    (Unit::Days, "d day days tage tagen jours dias giorni dagen dagar dni дни днеи 天"),
    (Unit::Minutes, "min mins minute minutes"),
    (Unit::Hours, "h hr hrs hour hours"),
    (Unit::Weeks, "wk wks week weeks"),
];
/// Words in a title that do not change its unit, besides those for an extension.
const NEUTRAL_WORDS: &str = "ext extra slip grace late deadline due date until time length number calendar \
     granted approved allowed used in of for by 数";

impl Unit {
    /// The unit of the bare numbers in a column. `None` unless we understand the whole title, because any
    /// other word or number may change the unit: `Extension tuntia`, `half days`, `12 h blocks`.
    pub(crate) fn of_title(header: &str) -> Option<Unit> {
        let words = terms(title(header)).join(" ") + " ";
        let fits = |(_, of_unit): &&(Unit, &str)| {
            let known = [of_unit, EXTENSION_WORDS, NEUTRAL_WORDS].join(" ").replace(' ', "|");
            // Words need no space between them, as in `ExtraHours`.
            let pattern = format!(r"^(?:{known}|lab \d+ (?:[a-e] )?| )*$");
            Regex::new(&pattern).expect("a pattern of constant words").is_match(&words)
        };
        UNITS.iter().find(fits).filter(|_| !header.contains('%')).map(|(unit, _)| *unit)
    }

    fn minutes(self) -> f64 {
        match self {
            Unit::Minutes => 1.0,
            Unit::Hours => 60.0,
            Unit::Days => 24.0 * 60.0,
            Unit::Weeks => 7.0 * 24.0 * 60.0,
        }
    }
}

/// Reads `2`, `+2 days`, `1.5 days`, `36 h` or `1 week`. A bare number other than 0 needs the column's unit.
pub(crate) fn length(cell: &str, of_column: Option<Unit>) -> Option<Length> {
    static LENGTH: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"^\+?\s*(\d{1,4}(?:[.,]\d+)?)(\D*)$").expect("a constant pattern"));
    let parts = LENGTH.captures(cell.trim())?;
    let number: f64 = parts[1].replace(',', ".").parse().ok()?;
    let unit = match parts[2].trim().to_lowercase().as_str() {
        "" if number == 0.0 => Unit::Days,
        // 28.12 may be a date, and 1,500 has two meanings.
        "" if of_column == Some(Unit::Days) && number.fract() != 0.0 => {
            matches!(parts[1].rsplit(['.', ',']).next()?, "25" | "5" | "50" | "75").then_some(Unit::Days)?
        }
        "" => of_column?,
        word => UNITS.iter().find(|(_, words)| words.split(' ').any(|known| known == word))?.0,
    };
    // Minutes are whole, so that `1,440` is not read as 1.44. Elsewhere, four digits are a year or an ID.
    let is_plausible = if unit == Unit::Minutes { !parts[1].contains(['.', ',']) } else { number < 1000.0 };
    let time = is_plausible.then(|| SignedDuration::from_mins((number * unit.minutes()).round() as i64))?;
    Some(match unit {
        Unit::Minutes | Unit::Hours => Length::Elapsed(time),
        Unit::Days | Unit::Weeks => Length::ByClock(time),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: 24 in a column `Extension (Stunden)` counted as 24 days.
    #[test]
    fn a_title_with_an_unknown_unit_does_not_mean_days() {
        for (unit, titles) in [
            (Some(Unit::Days), "Extension|Slip days|Extra|Verlängerung (Tage)|Extension (lab 2)|延期（天）"),
            (Some(Unit::Hours), "Extension [h]|extra_hours|ExtensionHours|Extension in hrs"),
            (Some(Unit::Minutes), "Extension (min)"),
            (None, "Extension (Stunden)|Extrastunden|Extension (tuntia)|Extension in fortnights|延期小时数"),
            (None, "Extension (working days)|Days or hours|Extension %"),
            (None, "Extension tuntia|Extension, sec|Extension (s)|Extension (lab 2, godz.)|Lisätunnit"),
            (None, "Extension (half days)|Extension (12 h)"),
            (Some(Unit::Days), "Late days used (78)|Lab 2B extension|延期天数|Extended until"),
        ] {
            titles.split('|').for_each(|title| assert_eq!(Unit::of_title(title), unit, "{title}"));
        }
    }

    #[test]
    fn a_cell_may_have_its_own_unit() {
        let hours =
            |cell| length(cell, None).map(|(Length::Elapsed(time) | Length::ByClock(time))| time.as_hours());
        assert_eq!(["0", "24\u{a0}h", "1440 min", "1 Week"].map(hours), [0, 24, 24, 168].map(Some));
        assert_eq!(["24", "2 working days", "1,440 min", "3,000 min", "3 Dec"].map(hours), [None; 5]);
    }
}
