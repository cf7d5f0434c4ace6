//! Reads a column of times, as course systems, spreadsheets and people write them.
//!
//! A cell such as `01/02/2027` has two meanings. All cells of a column have the same order of day and month,
//! so the other cells usually decide.

mod cell;
mod languages;
pub(crate) mod zone;

use jiff::civil::{Date, DateTime, Time};

use crate::support::moment::Moment;
use zone::ZonedDue;

/// The greatest distance of a date from the deadline, in days, if the cell does not have the whole year. A
/// date that is misread, such as `26/12/27` or a day number counted from 1904, is off by a year or more.
const DISTANCE_MAX_DAYS: i64 = 300;

/// The order of the numbers in a date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
#[allow(clippy::enum_variant_names)] // The names are the values of `--date-order`.
pub(crate) enum DateOrder {
    /// 27/12/2026
    DayFirst,
    /// 12/27/2026
    MonthFirst,
    /// 26/12/27; a year of four digits needs no option
    YearFirst,
}

const ORDERS: [DateOrder; 3] = [DateOrder::DayFirst, DateOrder::MonthFirst, DateOrder::YearFirst];

/// The contents of a cell, in the time zone of the deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CellTime {
    pub(crate) date: Date,
    /// The time of day, if the cell has one.
    pub(crate) clock: Option<Time>,
    /// The same with its offset from UTC, if the cell has one.
    pub(crate) moment: Option<Moment>,
    /// Whether the cell has a year of four digits.
    has_year: bool,
}

/// Why a cell gives no time. Each message continues a sentence that begins with the cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum DateError {
    #[error(
        "is no date that the grader can read: write it as 2026-12-27 10:00, with +01:00 or the like for \
         another time zone, or leave the cell empty"
    )]
    Unreadable,
    #[error("may have the day or the month first: add --date-order day-first or --date-order month-first")]
    Ambiguous,
    #[error(
        "does not have the order of day and month that other cells or --date-order have: write it as \
         2026-12-27 10:00"
    )]
    OtherOrder,
    #[error("would be {0}, far from the deadline: write it as 2026-12-27 10:00, or add --date-order")]
    Distant(Date),
}

impl CellTime {
    fn at(time: DateTime, has_year: bool) -> CellTime {
        CellTime { date: time.date(), clock: Some(time.time()), moment: None, has_year }
    }
}

/// Whether a cell is a time in some order of day and month.
pub(crate) fn is_time(cell: &str, due: Option<ZonedDue>) -> bool {
    ORDERS.into_iter().any(|order| cell::read(cell, order, due).is_some())
}

/// Whether a cell is a date with a time of day.
pub(crate) fn has_time_of_day(cell: &str) -> bool {
    ORDERS.into_iter().any(|order| cell::read(cell, order, None).is_some_and(|time| time.clock.is_some()))
}

/// Reads the cells of a column, near the deadline `due`. An error comes with the index of its cell.
pub(crate) fn read(
    cells: &[&str],
    order: Option<DateOrder>,
    due: Option<ZonedDue>,
) -> Result<Vec<CellTime>, (usize, DateError)> {
    // The times up to the first cell that cannot be read in this order.
    let read = |order| cells.iter().map_while(|cell| cell::read(cell, order, due)).collect::<Vec<_>>();
    let mut times = read(order.unwrap_or(DateOrder::DayFirst));
    if order.is_none() {
        let month_first = read(DateOrder::MonthFirst);
        // No country writes a date with dots and the month first.
        let has_dots = |at: usize| cells[at].chars().find(|c| "./-".contains(*c)) == Some('.');
        let differs = |at: &usize| times[*at] != month_first[*at] && !has_dots(*at);
        if month_first.len() > times.len() {
            times = month_first;
        } else if month_first.len() == cells.len() {
            (0..cells.len()).find(differs).map_or(Ok(()), |at| Err((at, DateError::Ambiguous)))?;
        }
    }
    if let Some(cell) = cells.get(times.len()) {
        let error = if is_time(cell, due) { DateError::OtherOrder } else { DateError::Unreadable };
        return Err((times.len(), error));
    }
    let distance = |time: &CellTime| {
        due.map_or(0, |due| time.date.duration_since(due.time.local().date()).as_hours().abs() / 24)
    };
    match times.iter().position(|time| !time.has_year && distance(time) > DISTANCE_MAX_DAYS) {
        Some(at) => Err((at, DateError::Distant(times[at].date))),
        None => Ok(times),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dates(cells: &[&str], order: Option<DateOrder>) -> Result<String, (usize, DateError)> {
        let due = Some(ZonedDue { time: "2026-12-26T23:59:00+01:00".parse().unwrap(), zone: None });
        Ok(read(cells, order, due)?.iter().map(|time| time.date.to_string()).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn the_column_decides_the_order_of_day_and_month() {
        for cells in [["02/01/2027", "27/12/2026"], ["1/2/27", "12/27/26"], ["02.01.2027", "2026-12-27"]] {
            assert_eq!(dates(&cells, None).unwrap(), "2027-01-02 2026-12-27");
        }
        assert_eq!(dates(&["12/12/2026"], None).unwrap(), "2026-12-12");
        let unclear = ["12/12/2026", "02/01/2027"];
        assert_eq!(dates(&unclear, None), Err((1, DateError::Ambiguous)));
        assert_eq!(dates(&unclear, Some(DateOrder::MonthFirst)).unwrap(), "2026-12-12 2027-02-01");
        assert_eq!(dates(&["27/12/2026", "12/27/2026"], None), Err((1, DateError::OtherOrder)));
        assert_eq!(dates(&["27/12/2026"], Some(DateOrder::MonthFirst)), Err((0, DateError::OtherOrder)));
        assert_eq!(dates(&["12/27/2026", "soon"], None), Err((1, DateError::Unreadable)));
    }

    #[test]
    fn a_short_year_must_be_near_the_deadline() {
        // The second is 27 December 2026 in a spreadsheet that counts days from 1904.
        for cell in ["26/12/27", "44921.5"] {
            assert!(matches!(dates(&[cell], None), Err((0, DateError::Distant(_)))), "{cell}");
        }
        assert_eq!(dates(&["26/12/27"], Some(DateOrder::YearFirst)).unwrap(), "2026-12-27");
        assert_eq!(dates(&["2028-01-01"], None).unwrap(), "2028-01-01");
    }
}
