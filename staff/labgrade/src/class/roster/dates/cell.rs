//! Reads the time in one cell. Every word and number of the cell must have a meaning, so that no `p. m.` or
//! time zone is overlooked.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use jiff::SignedDuration;
use jiff::civil::{Date, Time, date};
use jiff::tz::Offset;
use regex_lite::{Captures, Regex};

use super::languages::{LANGUAGES, Language, folded, words};
use super::zone::ZonedDue;
use super::{CellTime, DateOrder};
use crate::support::moment::Moment;

/// Words for parts of the day, in the form of [`folded`], with the hours that each can mean. Hour 24 begins at the
/// midnight that ends the day.
const PARTS_OF_DAY: [(&[&str], RangeInclusive<i8>); 6] = [
    (&["am", "ap", "πμ", "上午", "午前", "오전"], 0..=11),
    (&["pm", "ip", "μμ", "下午", "午後", "오후"], 12..=23),
    (&["凌晨"], 0..=6),
    (&["早上"], 4..=11),
    (&["中午"], 11..=14),
    (&["晚上"], 17..=24),
];
/// Words that only connect the parts of a time: `at`, `of`, `year`, `o'clock` and the endings of ordinals.
const FILLERS: &str = "a alle as at d de del den er feira gada godz h hrs kell kl klo la las les nd o ob of om \
     ore pukul r rd st t th u uhr um uur v в г о року р ч στις";

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("a constant pattern")
}

/// The ways to write the time of day: `10:11:12.5` or `10h11`, the Finnish `10.11`, and `10 pm`. The groups
/// are the whole time, the hour, the minute and the second.
static CLOCKS: LazyLock<[Regex; 3]> = LazyLock::new(|| {
    [
        r"(?:^|\D)((\d{1,2}) ?[:h] ?(\d{2})(?::(\d{2})(?:[.,]\d+)?)?)(?:\D|$)",
        r"\s((\d{1,2})\.(\d{2})(?:\.(\d{2}))?)[^\d.]*$",
        r"\s((\d{1,2})) ?[ap]m$",
    ]
    .map(regex)
});

/// Reads a cell whose day and month, if both are numbers, have this order. Converts a time with a time zone
/// to that of the deadline `due`, and adds the year nearest to the deadline if the cell has none.
pub(super) fn read(cell: &str, order: DateOrder, due: Option<ZonedDue>) -> Option<CellTime> {
    let text = normalized(cell);
    if let Some(time) = day_number(&text) {
        return Some(time);
    }
    let with_clock =
        CLOCKS.iter().find_map(|pattern| with_clock(&text, &pattern.captures(&text)?, order, due));
    with_clock.or_else(|| {
        let (date, has_year) = DateText { text: &text, order, due, has_clock: false }.read()?;
        Some(CellTime { date, clock: None, moment: None, has_year })
    })
}

/// Folds a cell, and rewrites `p. m.` as `pm` and `2026年12月1日 10时11分` as `2026-12-1 10:11`.
fn normalized(cell: &str) -> String {
    static REWRITES: LazyLock<[(Regex, &str); 6]> = LazyLock::new(|| {
        [
            (r"(^|[\s\d])([apπμ])\. ?([mμ])\.?", "$1 $2$3 "),
            (r"(\d) ?[年月년월]", "$1-"),
            (r"(\d) ?[时時点點시]", "$1:"),
            (r"(\d) ?[分분] ?(\d)", "$1:$2"),
            (r"(\d) ?[日일分분秒초]|[周週]", "$1 "),
            (r"\s+", " "),
        ]
        .map(|(pattern, by)| (regex(pattern), by))
    });
    let mut text = folded(cell).replace('−', "-");
    // Chinese, Japanese and Korean put no spaces around these words.
    for word in PARTS_OF_DAY.iter().flat_map(|(words, _)| *words).filter(|word| !word.is_ascii()) {
        text = text.replace(word, &format!(" {word} "));
    }
    let text = REWRITES.iter().fold(text, |text, (pattern, by)| pattern.replace_all(&text, *by).into_owned());
    text.trim().to_owned()
}

/// Reads a spreadsheet's number of days since 30 December 1899, such as `46382.4167`.
fn day_number(text: &str) -> Option<CellTime> {
    static NUMBER: LazyLock<Regex> = LazyLock::new(|| regex(r"^(\d{5})(?:[.,](\d+))?$"));
    let number = NUMBER.captures(text)?;
    let date = date(1899, 12, 30) + SignedDuration::from_hours(24 * number[1].parse::<i64>().ok()?);
    let Some(digits) = number.get(2).map(|it| it.as_str()) else {
        return Some(CellTime { date, clock: None, moment: None, has_year: false });
    };
    let seconds = format!("0.{digits}").parse::<f64>().ok()? * 86_400.0;
    // 10:00 is saved as .4167, which is 10:00:03. Rounding must not make work late.
    let rounding = 43_200.0 / 10_f64.powi(digits.len().try_into().ok()?);
    let minute = (seconds / 60.0).round() * 60.0;
    let seconds = if (seconds - minute).abs() <= rounding { minute } else { seconds.round() };
    Some(CellTime::at(date.at(0, 0, 0, 0) + SignedDuration::from_secs(seconds as i64), false))
}

/// Reads a text in which `clock`, a match of one of [`CLOCKS`], is the time of day.
fn with_clock(text: &str, clock: &Captures<'_>, order: DateOrder, due: Option<ZonedDue>) -> Option<CellTime> {
    let whole = clock.get(1)?;
    let (before, after) = (&text[..whole.start()], &text[whole.end()..]);
    let is_after_date = before.contains(|c: char| c.is_ascii_digit());
    let (after, zone) = if is_after_date { without_zone(after)? } else { (after.to_owned(), None) };
    let is_half = |word: &&str| hours_of(word).is_some();
    // Another word after the time of day may be a time zone such as CET, even if it is a weekday in some
    // language. And `a` may be short for `am` there.
    if is_after_date && !words(&after).all(|word| is_half(&word) || is_filler(word) && word != "a") {
        return None;
    }
    let mut rest = format!("{before} {after}");
    let number = |group| clock.get(group).map_or(Some(0), |it| it.as_str().parse::<i8>().ok());
    let half = words(&rest).find(is_half).map(str::to_owned);
    let written = number(2)?;
    let hour = match half.as_deref().and_then(hours_of) {
        Some(hours) => hour_among(hours, written)?,
        None => (written < 24).then_some(written)?,
    };
    if let Some(half) = half {
        let at = rest.rfind(&half)?;
        rest.replace_range(at..at + half.len(), " ");
    }
    let (date, has_year) = DateText { text: &rest, order, due, has_clock: true }.read()?;
    let within_hour = date.to_datetime(Time::new(0, number(3)?, number(4)?, 0).ok()?);
    let time = within_hour.checked_add(SignedDuration::from_hours(hour.into())).ok()?;
    let Some((zone, due)) = zone.zip(due) else { return Some(CellTime::at(time, has_year)) };
    let moment = due.local(Moment::new(time, zone));
    Some(CellTime { moment: Some(moment), ..CellTime::at(moment.local(), has_year) })
}

/// The hours that a word for a part of the day can mean.
fn hours_of(word: &str) -> Option<RangeInclusive<i8>> {
    PARTS_OF_DAY.into_iter().find(|(words, _)| words.contains(&word)).map(|(_, hours)| hours)
}

/// The one of these `hours` that a clock shows as `written`. `None` for a time such as 晚上1:00, whose day is unclear.
fn hour_among(hours: RangeInclusive<i8>, written: i8) -> Option<i8> {
    let meanings = match written {
        0..12 => vec![written, written + 12],
        12 => vec![0, 12, 24],
        _ => vec![written],
    };
    meanings.into_iter().find(|hour| hours.contains(hour))
}

/// Takes an offset from UTC, such as `Z`, `+01:00` or `GMT-5`, out of the text after the time of day.
fn without_zone(text: &str) -> Option<(String, Option<Offset>)> {
    static ZONE: LazyLock<Regex> =
        LazyLock::new(|| regex(r"(?:utc|gmt)? ?([+-])(\d{1,2})(?::?(\d{2}))?$|\b(?:utc|gmt|z)\b"));
    let Some(zone) = ZONE.captures(text) else { return Some((text.to_owned(), None)) };
    let number = |group| zone.get(group).map_or(Some(0), |it| it.as_str().parse::<i32>().ok());
    let sign = if zone.get(1).is_some_and(|sign| sign.as_str() == "-") { -1 } else { 1 };
    let seconds = number(2)? * 3600 + number(3)? * 60;
    let offset = Offset::from_seconds(sign * seconds).ok().filter(|_| seconds < 86_400)?;
    Some((ZONE.replace(text, " ").into_owned(), Some(offset)))
}

fn is_filler(word: &str) -> bool {
    FILLERS.split(' ').any(|filler| filler == word)
}

/// The text of a date, with what is necessary to read it.
struct DateText<'a> {
    text: &'a str,
    order: DateOrder,
    due: Option<ZonedDue>,
    has_clock: bool,
}

impl DateText<'_> {
    /// The date, and whether its year has four digits. `None` unless all languages that know its words agree.
    fn read(&self) -> Option<(Date, bool)> {
        let words: Vec<&str> = words(self.text).filter(|word| !is_filler(word)).collect();
        let languages = if words.is_empty() { &LANGUAGES[..1] } else { &LANGUAGES[..] };
        let readings = |exactly| -> BTreeSet<_> {
            languages.iter().flat_map(|language| self.readings(language, &words, exactly)).collect()
        };
        // `Mar` is March, although the Finnish November begins with it too.
        let readings = Some(readings(true)).filter(|it| !it.is_empty()).unwrap_or_else(|| readings(false));
        // `listopad` is November in Czech and October in Croatian. The weekday may decide between them.
        let has_right_weekday = readings.iter().any(|(is_right, _)| *is_right);
        let mut dates = readings.into_iter().filter(|(is_right, _)| *is_right == has_right_weekday);
        dates.next().filter(|_| dates.next().is_none()).map(|(_, date)| date)
    }

    /// The dates that the text may mean in a language, each with whether it falls on the weekday in the text.
    fn readings(&self, language: &Language, words: &[&str], exactly: bool) -> Vec<(bool, (Date, bool))> {
        // The Spanish `mar` is a month and a weekday, so try each word as each.
        let roles = match *words {
            [] => vec![(None, None)],
            [one] => vec![(Some(one), None), (None, Some(one))],
            [one, other] => vec![(Some(one), Some(other)), (Some(other), Some(one))],
            _ => Vec::new(),
        };
        let mut readings = Vec::new();
        for (month, weekday) in roles {
            let weekdays = weekday.map(|word| language.weekdays.numbers(word, exactly));
            if weekdays.as_ref().is_some_and(Vec::is_empty) {
                continue;
            }
            let months = month.map_or(vec![None], |it| {
                language.months.numbers(it, exactly).into_iter().map(Some).collect()
            });
            for date in months.into_iter().filter_map(|month| self.with_month(month)) {
                let weekday = date.0.weekday().to_sunday_one_offset();
                readings.push((weekdays.as_ref().is_none_or(|named| named.contains(&weekday)), date));
            }
        }
        readings
    }

    /// The date from the numbers in the text, and from the month if that is written as a word.
    fn with_month(&self, month: Option<i8>) -> Option<(Date, bool)> {
        let mut numbers: Vec<&str> =
            self.text.split(|c: char| !c.is_ascii_digit()).filter(|it| !it.is_empty()).collect();
        let is_year_first = numbers.first()?.len() == 4 || self.order == DateOrder::YearFirst;
        let year = match numbers.len() + usize::from(month.is_some()) {
            3 if is_year_first => Some(numbers.remove(0)),
            3 => numbers.pop(),
            // Two numbers alone may be anything, such as 1.5 points.
            2 if month.is_some() || self.has_clock => None,
            _ => return None,
        };
        let numbers = numbers.iter().map(|it| it.parse().ok()).collect::<Option<Vec<i8>>>()?;
        let (month, day) = match (month, &numbers[..]) {
            (Some(month), [day]) => (month, *day),
            (None, [day, month]) if self.order == DateOrder::DayFirst && !is_year_first => (*month, *day),
            (None, [month, day]) => (*month, *day),
            _ => return None,
        };
        let date = |year| Date::new(year, month, day).ok();
        match year {
            Some(year) if year.len() == 4 => Some((date(year.parse().ok()?)?, true)),
            Some(year) if year.len() == 2 => Some((date(2000 + year.parse::<i16>().ok()?)?, false)),
            Some(_) => None,
            None => {
                let due = self.due?.time.local().date();
                let dates = (due.year() - 1..=due.year() + 1).filter_map(date);
                Some((dates.min_by_key(|date| date.duration_since(due).abs())?, false))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(cell: &str, order: DateOrder) -> Option<String> {
        let due = Some(ZonedDue { time: "2026-12-26T23:59:00+01:00".parse().unwrap(), zone: None });
        let time = read(cell, order, due)?;
        Some(time.clock.map_or(time.date.to_string(), |clock| format!("{} {clock}", time.date)))
    }

    /// Regression test: `maanantai` was taken for March, `p. m.` was overlooked, and most others were not read.
    #[test]
    fn every_spelling_of_a_time_gives_the_same() {
        for cell in include_str!("spellings.txt").lines() {
            let readings = [DateOrder::DayFirst, DateOrder::MonthFirst].map(|order| shown(cell, order));
            let readings: BTreeSet<_> = readings.iter().flatten().map(String::as_str).collect();
            assert_eq!(readings, ["2026-12-28 22:00:00"].into(), "{cell}");
        }
    }

    #[test]
    fn each_part_of_a_time_counts() {
        for (cell, time) in [
            ("mardi 2 juin 2026, 12:05 AM", "2026-06-02 00:05:00"),
            ("2 Sept 2026 12:05:07 p.m.", "2026-09-02 12:05:07"),
            ("2026/12/28 午後0:30", "2026-12-28 12:30:00"),
            ("mar, 3 mar 2026 10:00", "2026-03-03 10:00:00"),
            ("pátek, 27. listopadu 2026, 10.00", "2026-11-27 10:00:00"),
            ("utorak, 27. listopada 2026., 10:00", "2026-10-27 10:00:00"),
            ("2026-12-26T23:30:00Z", "2026-12-27 00:30:00"),
            ("Mar 15, 2027, 12:05:00 AM", "2027-03-15 00:05:00"),
            ("2-Jan 10:00", "2027-01-02 10:00:00"),
            ("46382.4167", "2026-12-26 10:00:00"),
            ("46382.416725", "2026-12-26 10:00:05"),
            ("46383", "2026-12-27"),
            ("27.12.26", "2026-12-27"),
            ("Sun 27.12.26", "2026-12-27"),
            ("27-Dec", "2026-12-27"),
        ] {
            assert_eq!(shown(cell, DateOrder::DayFirst).as_deref(), Some(time), "{cell}");
        }
        assert_eq!(shown("26/12/27 10:00", DateOrder::YearFirst).unwrap(), "2026-12-27 10:00:00");
    }

    #[test]
    fn a_part_of_the_day_allows_only_its_own_hours() {
        let time = |clock: &str| shown(&format!("2026年12月28日 {clock}"), DateOrder::DayFirst);
        for (clocks, expected) in [
            ("凌晨12:30|凌晨0:30|上午12:30|午前0:30|午前12:30|오전 12:30", "28 00:30"),
            ("中午11:30|早上11:30|上午11:30", "28 11:30"),
            ("中午12:30|下午12:30|午後12:30|오후 12:30", "28 12:30"),
            ("中午1:00|中午13:00|下午1:00", "28 13:00"),
            ("晚上11:59|晚上23:59", "28 23:59"),
            ("晚上12:00|晚上24:00", "29 00:00"),
        ] {
            for clock in clocks.split('|') {
                assert_eq!(time(clock), Some(format!("2026-12-{expected}:00")), "{clock}");
            }
        }
        for clock in ["晚上1:00", "晚上0:30", "凌晨11:00", "早上12:30", "中午6:00", "午前13:00", "24:00"]
        {
            assert_eq!(time(clock), None, "{clock}");
        }
    }

    #[test]
    fn a_cell_with_an_unknown_or_impossible_part_is_not_read() {
        for cell in [
            "on time",
            "December 2026",
            "8.00",
            "10:00",
            "########",
            "31 February 2026, 10:11",
            "27.12.2026 25:00",
            "27.12.2026 14:00 AM",
            "27.12.2026 10:00 AM PM",
            "27.12.2026 12:05a",
            "24.12.2026 10:00 CET",
            "27 Dec 2026 10:00 PST",
            "27.12.2026 10:00 in the evening",
            "before 27.12.2026 10:00",
            "27.12.2026 10:00 - 28.12.2026 10:00",
            "27 listopad 2026 10:00",
            "27.12.99999999999 10:00",
        ] {
            assert_eq!(shown(cell, DateOrder::DayFirst), None, "{cell}");
        }
    }
}
