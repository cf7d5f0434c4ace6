//! The times in a roster: when each student handed in, and the end of an extension.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use jiff::civil::Time;
use jiff::tz::Offset;

use super::late::Deadline;
use crate::class::roster::columns::{EXTENSION_WORDS, mentions};
use crate::class::roster::dates::{self, CellTime};
use crate::class::roster::lengths::{Length, Unit, length};
use crate::class::roster::lists::listed;
use crate::class::roster::{Roster, plain};
use crate::support::moment::Moment;

/// Times by student, as an index into the roster. They have the offset of the course's clocks, or 0 without a deadline.
pub(crate) type Times = BTreeMap<usize, Moment>;

/// One minute after midnight. The minute before still belongs to a deadline at 23:59 with a minute of grace.
const START_OF_DAY: Time = Time::constant(0, 1, 0, 0);
/// The last minute of a day.
const END_OF_DAY: Time = Time::constant(23, 59, 0, 0);

/// Reads the times of a roster. A cell that cannot be read is an error if its student has a submission.
pub(crate) struct TimeReader<'a> {
    pub(crate) roster: &'a Roster,
    pub(crate) deadline: Option<&'a Deadline>,
    /// The students who have a submission.
    pub(crate) graded: BTreeSet<usize>,
}

impl TimeReader<'_> {
    /// The ends of extensions by column: from Moodle's status, and from the column for them.
    pub(crate) fn extensions(&self) -> io::Result<BTreeMap<usize, Times>> {
        let mut columns = BTreeMap::new();
        let Some(deadline) = self.deadline else { return Ok(columns) };
        for column in self.statuses() {
            let cells = self.cells(column).filter_map(|(student, cell)| Some((student, in_status(cell)?)));
            columns.insert(column, self.ends(column, &cells.collect::<Vec<_>>(), deadline)?);
        }
        if let Some(column) = self.roster.extensions.filter(|column| !columns.contains_key(column)) {
            columns.insert(column, self.lengths_or_ends(column, deadline)?);
        }
        columns.values_mut().for_each(|ends| ends.retain(|_, end| *end != deadline.due));
        Ok(columns)
    }

    /// Reads new deadlines. A date alone has the time of day of the policy's.
    fn ends(&self, column: usize, cells: &[(usize, &str)], deadline: &Deadline) -> io::Result<Times> {
        let end = |CellTime { date, clock, moment, .. }| {
            moment.unwrap_or_else(|| {
                deadline.end_at(date.to_datetime(clock.unwrap_or(deadline.due.local().time())))
            })
        };
        Ok(self.read(column, cells)?.into_iter().map(|(student, time)| (student, end(time))).collect())
    }

    /// The unit of the bare numbers in a column of extensions.
    fn unit(&self, column: usize) -> Option<Unit> {
        self.roster.options.extension_unit.or(Unit::of_title(&self.roster.header()[column]))
    }

    /// Whether a student has an extension in hours or minutes.
    pub(crate) fn has_hours(&self, student: usize) -> bool {
        let length = |column| length(self.roster.cell(student, column), self.unit(column));
        matches!(self.roster.extensions.and_then(length), Some(Length::Elapsed(_)))
    }

    fn lengths_or_ends(&self, column: usize, deadline: &Deadline) -> io::Result<Times> {
        let unit = self.unit(column);
        // In spring, 1.5 may be the first of May.
        let may_be_date = |cell: &str| {
            let day = cell.strip_suffix(".5").and_then(|day| day.parse().ok());
            unit == Some(Unit::Days) && matches!((day, deadline.due.local().month()), (Some(1..=31), 3..=5))
        };
        let length = |cell, unit| length(cell, unit).filter(|_| !may_be_date(cell));
        let others: Vec<_> = self.cells(column).filter(|(_, cell)| length(cell, unit).is_none()).collect();
        let is_unknown = |(student, cell): &&(usize, &str)| {
            self.graded.contains(student) && !dates::is_time(cell, self.deadline.map(Deadline::zoned_due))
        };
        if let Some((student, cell)) = others.iter().find(is_unknown) {
            let why = if unit.is_none() && length(cell, Some(Unit::Hours)).is_some() {
                "has no unit, and the grader cannot tell it from the title: add --extension-unit with \
                 minutes, hours, days or weeks, or write each length as in 36 h"
            } else {
                "is not an extension: write a length such as 2 days or 36 h, or a date such as 2026-12-29"
            };
            return Err(self.roster.error_in(*student, column, why));
        }
        let mut ends = self.ends(column, &others, deadline)?;
        let lengths = self.cells(column).filter_map(|(student, cell)| Some((student, length(cell, unit)?)));
        ends.extend(lengths.map(|(student, length)| (student, deadline.after(length))));
        Ok(ends)
    }

    /// Says how a column was read, with its latest time as an example.
    pub(crate) fn describe(&self, column: usize, what: &str, times: &Times) -> String {
        let Some((student, time)) = times.iter().max_by_key(|(_, time)| **time) else {
            return format!("{what} (none)");
        };
        let (cell, time) = (self.roster.cell(*student, column), time.local_text());
        let zone = self.deadline.map_or(String::new(), |deadline| format!(" {}", deadline.zone_name()));
        format!("{what} ({}); {:?} means {time}{zone}", times.len(), in_status(cell).unwrap_or(cell))
    }

    /// The times of the submissions. `deadline_of` gives the deadline of a student.
    pub(crate) fn handed_in(&self, deadline_of: impl Fn(usize) -> Option<Deadline>) -> io::Result<Times> {
        let Some(column) = self.roster.times else { return Ok(Times::new()) };
        let time = |(student, time): (usize, CellTime)| {
            let at = |clock| {
                let time = time.date.to_datetime(clock);
                self.deadline.map_or(Moment::new(time, Offset::UTC), |deadline| deadline.handed_in_at(time))
            };
            // A date alone is enough if the whole day has the same deduction.
            let is_enough = |own: Deadline| {
                let due = own.due.local();
                let is_in_grace = own.days_late(at(START_OF_DAY)) != own.days_late(at(END_OF_DAY));
                time.date < due.date() || (due.hour(), due.minute()) == (23, 59) && !is_in_grace
            };
            match time.clock {
                Some(clock) => Ok((student, time.moment.unwrap_or_else(|| at(clock)))),
                None if deadline_of(student).is_none_or(is_enough) => Ok((student, at(END_OF_DAY))),
                None => Err(self.roster.error_in(
                    student,
                    column,
                    "needs the time of day, as in 2026-12-27 10:00",
                )),
            }
        };
        self.read(column, &self.cells(column).collect::<Vec<_>>())?.into_iter().map(time).collect()
    }

    /// The cells of a column by student, without those that are empty or, as in Moodle, only a dash.
    fn cells(&self, column: usize) -> impl Iterator<Item = (usize, &str)> {
        let cells = (0..self.roster.students.len()).map(move |it| (it, self.roster.cell(it, column)));
        cells.filter(|(_, cell)| !cell.chars().all(|c| c.is_whitespace() || "-–—".contains(c)))
    }

    fn read(&self, column: usize, cells: &[(usize, &str)]) -> io::Result<Vec<(usize, CellTime)>> {
        let due = self.deadline.map(Deadline::zoned_due);
        // The cells of other students help to find the order of day and month.
        let matters =
            |(student, cell): &&(usize, &str)| self.graded.contains(student) || dates::is_time(cell, due);
        let (students, cells): (Vec<usize>, Vec<&str>) = cells.iter().filter(matters).copied().unzip();
        let times = dates::read(&cells, self.roster.options.date_order, due)
            .map_err(|(at, why)| self.roster.error_in(students[at], column, &why.to_string()))?;
        let times = students.into_iter().zip(times).filter(|(student, _)| self.graded.contains(student));
        let times = Vec::from_iter(times);
        self.check_zone_in_title(column, &times)?;
        Ok(times)
    }

    /// Returns an error if the title of a column names UTC, and one of its times would be read in another zone.
    fn check_zone_in_title(&self, column: usize, times: &[(usize, CellTime)]) -> io::Result<()> {
        let title = &self.roster.header()[column];
        let Some(deadline) = self.deadline.filter(|_| mentions(title, "utc gmt")) else { return Ok(()) };
        let title_has_offset = title.contains(['+', '-', '−']);
        for (student, time) in times.iter().filter(|(_, time)| time.moment.is_none()) {
            let local = deadline.handed_in_at(time.date.to_datetime(time.clock.unwrap_or(END_OF_DAY)));
            if title_has_offset || local.offset != Offset::UTC {
                let why = format!(
                    "has no offset from UTC, but its title names one: end each time in its offset, such as Z. If \
                     the times are local ({}), take the zone out of the title",
                    deadline.zone_name()
                );
                return Err(self.roster.error_in(*student, column, &why));
            }
        }
        Ok(())
    }

    /// The columns that may hold Moodle's status. In a worksheet of any language, it lies between the name
    /// and the time of the submission. Students write the columns after that themselves.
    fn statuses(&self) -> Vec<usize> {
        let roster = self.roster;
        let is_participant = |(_, cell): (usize, &str)| {
            cell.starts_with(char::is_alphabetic) && cell.ends_with(|c: char| c.is_ascii_digit())
        };
        let is_worksheet = self.cells(0).all(is_participant);
        let is_status = |(column, header): &(usize, &String)| {
            let may_be = is_worksheet && *column > 1 && roster.times.is_some_and(|times| *column < times);
            plain(header) == "status" || may_be && self.cells(*column).any(|(_, it)| in_status(it).is_some())
        };
        roster.header().iter().enumerate().filter(is_status).map(|(column, _)| column).collect()
    }
}

/// The latest time of each student in any column.
pub(crate) fn latest_of(columns: BTreeMap<usize, Times>) -> Times {
    let sorted: BTreeSet<_> = columns.into_values().flatten().collect();
    sorted.into_iter().collect()
}

/// A warning about extensions that have no effect.
pub(crate) fn without_effect(roster: &Roster, deadline: Option<Deadline>, ends: &Times) -> Option<String> {
    let Some(deadline) = deadline else {
        let warning = "--extensions has no effect, because the grader deducts nothing for late work";
        return roster.options.extensions.is_some().then(|| warning.to_owned());
    };
    let early = ends.iter().filter(|(_, end)| **end < deadline.due);
    let names: Vec<&str> = early.map(|(student, _)| roster.students[*student].called.as_str()).collect();
    (!names.is_empty()).then(|| {
        let names = listed(names.into_iter());
        format!("the extension of {names} ends before the policy's deadline, which counts instead")
    })
}

/// The time in a status such as `Submitted for grading - Extension granted until: Tuesday, 1 December 2026,
/// 10:11 AM`. No other part of a status has a year (`col_status` in `mod/assign/gradingtable.php`).
///
/// Moodle's versions separate the parts by dashes or by line breaks, and some add empty parts. The result is
/// all that follows the label, so that an unknown form is refused and not overlooked.
fn in_status(status: &str) -> Option<&str> {
    let status = status.trim_end_matches(|c: char| c.is_whitespace() || "-–—".contains(c));
    let separators = [" - ", " – ", "\n"].into_iter().flat_map(|sign| status.match_indices(sign));
    let starts = separators.map(|(at, sign)| at + sign.len()).chain([0]);
    let has_extension = |start: &usize| {
        let rest = &status[*start..];
        let has_year = rest.split(|c: char| !c.is_ascii_digit()).any(|number| number.len() == 4);
        // Other rosters have a status too, such as `Enrolled 2026` or `Extension student`.
        let grants =
            mentions(rest, "granted until") || rest.contains(|c: char| c == ':' || c.is_ascii_digit());
        *start > 0 && has_year || grants && mentions(rest, EXTENSION_WORDS)
    };
    let rest = &status[starts.filter(has_extension).max()?..];
    let label =
        rest.split_once([':', '：']).filter(|(label, _)| !label.contains(|c: char| c.is_ascii_digit()));
    Some(label.map_or(rest, |(_, time)| time).trim())
}

#[cfg(test)]
mod tests {
    use super::super::late::tests::{AUTUMN, BERLIN, deadline, deadline_in};
    use super::*;
    use crate::class::roster::tests::{roster, roster_with};

    fn shown(times: io::Result<Times>) -> Result<String, String> {
        let times = times.map_err(|error| error.to_string())?;
        Ok(times
            .iter()
            .map(|(student, time)| format!("{student}: {}", time.local_text()))
            .collect::<Vec<_>>()
            .join(", "))
    }

    fn extensions(roster: &Roster) -> Result<String, String> {
        shown(
            TimeReader { roster, deadline: Some(&deadline(1.0, None)), graded: [0, 1].into() }
                .extensions()
                .map(latest_of),
        )
    }

    #[test]
    fn an_extension_is_a_length_a_day_or_a_time() {
        let of =
            |cell: &str| extensions(&roster(&["Name|Extension", &format!("Amy|{cell}"), "Bo|-", "Cy|?"]));
        for cell in ["2", "2.0", "+2 Days", "48h", "2026-12-03", "3.12.2026 23:59", "46359"] {
            assert_eq!(of(cell).unwrap(), "0: 2026-12-03 23:59:00", "{cell}");
        }
        for cell in ["1,5 days", "1.5", "1,50"] {
            assert_eq!(of(cell).unwrap(), "0: 2026-12-03 11:59:00", "{cell}");
        }
        let april = deadline(1.0, None).until("2027-04-28T23:59:00");
        let roster = &roster(&["Name|Extension", "Amy|1.5"]);
        assert!(TimeReader { roster, deadline: Some(&april), graded: [0].into() }.extensions().is_err());
        assert_eq!(of("0").unwrap(), "");
        let hours =
            roster_with(&["Name|Extra (hours)", "Amy|24"], |it| it.extensions = Some("Extra (hours)".into()));
        assert_eq!(extensions(&hours.unwrap()).unwrap(), "0: 2026-12-02 23:59:00");
        for cell in ["yes", "3.12", "1,500", "4711", "-1", "03/12/2026"] {
            let error = of(cell).unwrap_err();
            assert!(error.contains(&format!("row 2, column \"Extension\": {cell:?} ")), "{error}");
        }
    }

    #[test]
    fn hours_are_elapsed_time_and_days_follow_the_clock() {
        let spring = "2027-03-26T23:59:00+01:00";
        for (title, cell, ends) in [
            ("Extension", "48 h", ["2026-10-25 22:59", "2027-03-29 00:59"]),
            ("Extension", "2880 min", ["2026-10-25 22:59", "2027-03-29 00:59"]),
            ("Extension (hours)", "48", ["2026-10-25 22:59", "2027-03-29 00:59"]),
            ("Extension (hours)", "2 days", ["2026-10-25 23:59", "2027-03-28 23:59"]),
            ("Extension", "2", ["2026-10-25 23:59", "2027-03-28 23:59"]),
            ("Extension", "1 week", ["2026-10-30 23:59", "2027-04-02 23:59"]),
        ] {
            let rows = [format!("Name|{title}"), format!("Amy|{cell}")];
            let roster =
                &roster_with(&[&rows[0], &rows[1]], |options| options.extensions = Some(title.into()))
                    .unwrap();
            for (due, end) in [AUTUMN, spring].into_iter().zip(ends) {
                let deadline = deadline_in(BERLIN, due);
                let reader = TimeReader { roster, deadline: Some(&deadline), graded: [0].into() };
                assert_eq!(
                    shown(reader.extensions().map(latest_of)).unwrap(),
                    format!("0: {end}:00"),
                    "{cell}"
                );
            }
        }
    }

    #[test]
    fn a_date_alone_is_refused_if_a_grace_period_ends_on_it() {
        let handed_in = |cell: &str, minutes: u32| {
            let roster = &roster(&["Name|Last modified (submission)", &format!("Amy|{cell}")]);
            let deadline = deadline_in(&format!("grace_minutes = {minutes}"), "2026-12-01T23:59:00Z");
            TimeReader { roster, deadline: Some(&deadline), graded: [0].into() }.handed_in(|_| Some(deadline))
        };
        assert!(handed_in("2026-12-01", 60).is_ok() && handed_in("2026-12-02", 1).is_ok());
        assert!(shown(handed_in("2026-12-02", 60)).unwrap_err().contains("needs the time of day"));
    }

    #[test]
    fn a_time_under_a_title_with_utc_is_never_read_as_local() {
        let handed_in = |cell: &str, due: &str| {
            let rows = ["Name|Sent (UTC)", &format!("Amy|{cell}")];
            let roster = &roster_with(&rows, |options| options.times = Some("Sent (UTC)".into())).unwrap();
            let deadline = deadline_in("", due);
            shown(
                TimeReader { roster, deadline: Some(&deadline), graded: [0].into() }
                    .handed_in(|_| Some(deadline)),
            )
        };
        assert!(handed_in("2026-10-23 23:00", AUTUMN).unwrap_err().contains("has no offset from UTC"));
        assert_eq!(handed_in("2026-10-23 23:00Z", AUTUMN).unwrap(), "0: 2026-10-24 01:00:00");
        assert_eq!(handed_in("2026-10-23 23:00", "2026-10-23T23:59:00Z").unwrap(), "0: 2026-10-23 23:00:00");
    }

    #[test]
    fn moodles_extensions_and_overrides_are_read() {
        let english = roster(&[
            "Identifier|Full name|Status|Due date|Last modified (submission)|Online text",
            "Participant 1|Amy|Submitted for grading - 2 hours late - Extension granted until: Thursday, 3 \
             December 2026, 10:00 PM|Wednesday, 2 December 2026, 10:00 PM|-|",
            "Participant 2|Bo|Submitted for grading - 1 day 2 hours late|Friday, 4 December 2026, 9:00 AM|-|\
             Hello - Extension granted until: Friday, 1 January 2027, 10:00 PM",
        ]);
        assert_eq!(extensions(&english).unwrap(), "0: 2026-12-03 22:00:00, 1: 2026-12-04 09:00:00");
        let rows = [
            "序号|全名|状态|时间",
            "参与者1|李雷|已提交 - 延期至：2026年12月3日 星期四 22:00|-",
            "参与者2|韩梅梅|已提交|-",
        ];
        let chinese = roster_with(&rows, |options| options.times = Some("时间".into())).unwrap();
        assert_eq!(extensions(&chinese).unwrap(), "0: 2026-12-03 22:00:00");
    }

    /// Regression test: the empty parts at the end of Moodle's status hid every extension.
    #[test]
    fn an_extension_in_a_status_is_read_or_refused() {
        let of = |status: &str| extensions(&roster(&["Name|Status", &format!("Amy|{status}")]));
        let until = "Extension granted until: Thursday, 3 December 2026, 10:00 PM";
        for form in ["Submitted - Graded - X -  - ", "Submitted - X - -", "Submitted\nX\n", "X -  - "] {
            assert_eq!(of(&form.replace('X', until)).unwrap(), "0: 2026-12-03 22:00:00", "{form}");
        }
        for status in ["Submitted - 2 days 3 hours late -  - ", "Enrolled 2026", "Extension student"] {
            assert_eq!(of(status).unwrap(), "", "{status}");
        }
        for status in ["Submitted - Extension granted until: soon -  - ", &format!("{until} - Revoked")] {
            assert!(of(status).unwrap_err().contains("row 2, column \"Status\""), "{status}");
        }
    }

    #[test]
    fn a_date_alone_is_a_time_only_if_the_hour_makes_no_difference() {
        let handed_in = |cell: &str, due: &str| {
            let roster = &roster(&["Name|Last modified (submission)", &format!("Amy|{cell}")]);
            let deadline = deadline(1.0, None).until(due);
            shown(
                TimeReader { roster, deadline: Some(&deadline), graded: [0].into() }
                    .handed_in(|_| Some(deadline)),
            )
        };
        assert_eq!(handed_in("2026-12-02", "2026-12-01T23:59:00").unwrap(), "0: 2026-12-02 23:59:00");
        assert_eq!(handed_in("2026-12-01", "2026-12-02T12:00:00").unwrap(), "0: 2026-12-01 23:59:00");
        assert!(
            handed_in("2026-12-02", "2026-12-02T12:00:00").unwrap_err().contains("needs the time of day")
        );
        // A spreadsheet shows this if a column is too narrow.
        assert!(handed_in("######", "2026-12-02T12:00:00").unwrap_err().contains("is no date"));
    }
}
