//! Late work: the deadline, and the points that the policy deducts after it.

use std::{fmt, io};

use chrono::{DateTime, FixedOffset, NaiveDateTime, SecondsFormat, TimeDelta};
use serde::{Deserialize, Serialize};

use crate::class::roster::dates::zone::{Zone, ZonedDue};
use crate::intake::policy::{DeadlinePolicy, Policy};
use crate::runs::results::number;

const SECONDS_A_DAY: i64 = 24 * 3600;

/// The policy's deadline. Course systems show local times, so all times are compared as the course's clocks show them.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Deadline {
    /// An extension moves its local time, and keeps the policy's offset.
    due: Due,
    /// Without it, the clocks always have the offset of `due`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    zone: Option<Zone>,
    points_per_day: f64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    percent_per_day: Option<f64>,
    days_max: Option<u32>,
}

/// A time with its offset from UTC, stored as text.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
struct Due(DateTime<FixedOffset>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lateness {
    OnTime,
    /// The number of days begun since the deadline.
    Days(u32),
    /// Late by an unknown time, because the course system only marks the submission as late.
    Late,
    Unknown,
}

impl fmt::Display for Lateness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Lateness::OnTime => f.write_str("on time"),
            Lateness::Days(1) => f.write_str("1 day"),
            Lateness::Days(days) => write!(f, "{days} days"),
            Lateness::Late => f.write_str("late"),
            Lateness::Unknown => Ok(()),
        }
    }
}

impl TryFrom<String> for Due {
    type Error = String;

    fn try_from(text: String) -> Result<Due, String> {
        // TOML allows a time without seconds, and RFC 3339 does not.
        let time =
            DateTime::parse_from_rfc3339(&text).or_else(|_| DateTime::parse_from_str(&text, "%FT%R%#z"));
        time.map(Due).map_err(|error| format!("the deadline {text} cannot be read: {error}"))
    }
}

impl From<Due> for String {
    fn from(due: Due) -> String {
        due.0.to_rfc3339_opts(SecondsFormat::AutoSi, true)
    }
}

impl TryFrom<&DeadlinePolicy> for Deadline {
    type Error = io::Error;

    fn try_from(policy: &DeadlinePolicy) -> io::Result<Deadline> {
        let DeadlinePolicy { due, points_per_day, percent_per_day, days_max } = *policy;
        let due = Due::try_from(due.to_string()).map_err(io::Error::other)?;
        Ok(Deadline { due, zone: None, points_per_day, percent_per_day, days_max })
    }
}

impl Deadline {
    /// The deadline of a policy. Returns an error if its time zone is unknown, or contradicts the offset of `due`.
    pub(crate) fn of(policy: &Policy) -> io::Result<Option<Deadline>> {
        let zone = policy.time_zone.clone().map(Zone::try_from).transpose().map_err(io::Error::other)?;
        let Some(rules) = &policy.deadline else { return Ok(None) };
        let deadline = Deadline { zone, ..Deadline::try_from(rules)? };
        let offset = zone.map(|zone| zone.offset_at(deadline.due()));
        if let Some(offset) = offset.filter(|offset| offset != deadline.due().offset()) {
            let (due, zone) = (rules.due, deadline.zone_name());
            let why =
                format!("`deadline.due` is {due}, but {zone} is then at {offset}: write it with that offset");
            return Err(io::Error::other(why));
        }
        Ok(Some(deadline))
    }

    pub(crate) fn due(&self) -> DateTime<FixedOffset> {
        self.due.0
    }

    /// The deadline of a student with an extension until this local time. An extension never shortens it.
    pub(crate) fn extended(&self, until: Option<NaiveDateTime>) -> Deadline {
        let more = until.map(|until| until - self.due().naive_local()).unwrap_or_default();
        Deadline { due: Due(self.due().max(self.due() + more)), ..*self }
    }

    /// The name of the time zone, or else the offset from UTC.
    pub(crate) fn zone_name(&self) -> String {
        self.zone.map_or_else(|| self.due().offset().to_string(), String::from)
    }

    pub(super) fn zoned_due(&self) -> ZonedDue {
        ZonedDue { time: self.due(), zone: self.zone }
    }

    /// Whether the policy names no time zone, and one that fits its deadline would change the deduction. The work was
    /// handed in at the local `time`, by a student whose deadline is `own`.
    pub(crate) fn needs_zone(&self, own: &Deadline, time: NaiveDateTime) -> bool {
        let days = own.days_until(time);
        let costs_differ = |other: NaiveDateTime| {
            let other_days = own.days_until(other);
            own.costs_less(days.min(other_days), days.max(other_days))
        };
        // Reading all zones takes time, and clocks change by an hour.
        let shifted = [-1, 1].map(|hours| time.checked_add_signed(TimeDelta::hours(hours)));
        if self.zone.is_some() || !shifted.into_iter().flatten().any(costs_differ) {
            return false;
        }
        let offset = *self.due().offset();
        let Some(moment) = time.and_local_timezone(offset).single() else { return false };
        Zone::all()
            .filter(|zone| zone.offset_at(self.due()) == offset)
            .any(|zone| costs_differ(Deadline { zone: Some(zone), ..*self }.local(moment)))
    }

    /// The time that the course's clocks show.
    pub(crate) fn local(&self, time: DateTime<FixedOffset>) -> NaiveDateTime {
        self.zoned_due().local(time)
    }

    /// The number of days begun between the deadline and this local time.
    fn days_until(&self, time: NaiveDateTime) -> u32 {
        let seconds = (time - self.due().naive_local()).num_seconds().max(0);
        u32::try_from((seconds + SECONDS_A_DAY - 1) / SECONDS_A_DAY).unwrap_or(u32::MAX)
    }

    /// The number of days by which a commit is late.
    pub(crate) fn days_late(&self, committed: DateTime<FixedOffset>) -> u32 {
        self.days_until(self.local(committed))
    }

    pub(crate) fn lateness(&self, handed_in: NaiveDateTime) -> Lateness {
        match self.days_until(handed_in) {
            0 => Lateness::OnTime,
            days => Lateness::Days(days),
        }
    }

    /// Whether work that is late by `days` is on time, or loses fewer points than after `later` days.
    pub(crate) fn costs_less(&self, days: u32, later: u32) -> bool {
        let is_accepted = |days| self.days_max.is_none_or(|max| days <= max);
        let days_cost = self.cost_of_day(1.0) > 0.0;
        days < later && (days == 0 || is_accepted(days) && (days_cost || !is_accepted(later)))
    }

    /// The points that a late day costs in an assignment of `points_max`.
    fn cost_of_day(&self, points_max: f64) -> f64 {
        self.percent_per_day.map_or(self.points_per_day, |percent| points_max * percent / 100.0)
    }

    /// The rule of the policy for work that is late by `days`, in words.
    pub(crate) fn rule(&self, points_max: f64, days: u32) -> String {
        match (self.days_max, self.percent_per_day) {
            (Some(max), _) if days > max => format!("no points after {}", Lateness::Days(max)),
            (_, Some(percent)) => format!("a day costs {percent} % of {} points", number(points_max)),
            _ if self.points_per_day == 1.0 => "a day costs 1 point".to_owned(),
            _ => format!("a day costs {} points", self.points_per_day),
        }
    }

    /// The points that remain of `points`, out of `points_max`, for work that is late by `days`.
    pub(crate) fn reduced(&self, points: f64, points_max: f64, days: u32) -> f64 {
        (points - self.cost(points_max, days)).max(0.0)
    }

    /// The most points that work loses, out of `points_max`, if it is late by `days`.
    pub(crate) fn cost(&self, points_max: f64, days: u32) -> f64 {
        if self.days_max.is_some_and(|max| days > max) {
            return points_max;
        }
        self.cost_of_day(points_max) * f64::from(days)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A deadline on 1 December 2026 at 23:59, in the time zone +01:00.
    pub(crate) fn deadline(points_per_day: f64, days_max: Option<u32>) -> Deadline {
        Deadline {
            due: "2026-12-01T23:59:00+01:00".to_owned().try_into().unwrap(),
            zone: None,
            points_per_day,
            percent_per_day: None,
            days_max,
        }
    }

    /// Two days before Europe's clocks go back.
    pub(crate) const AUTUMN: &str = "2026-10-23T23:59:00+02:00";
    pub(crate) const BERLIN: &str = "time_zone = 'Europe/Berlin'";

    fn policy(zone: &str, due: &str) -> Policy {
        toml::from_str(&format!("{zone}\n[deadline]\ndue = {due}\npoints_per_day = 1")).unwrap()
    }

    /// The deadline of a policy with this line for its zone, in which a day costs a point.
    pub(crate) fn deadline_in(zone: &str, due: &str) -> Deadline {
        Deadline::of(&policy(zone, due)).unwrap().unwrap()
    }

    #[test]
    fn a_zone_follows_the_clocks_and_is_missed_only_where_it_matters() {
        let spring = "2027-03-26T23:59:00+01:00";
        // The late days without the zone, and with it.
        for (due, extension, committed, days) in [
            (AUTUMN, "2026-10-27T23:59:00", "2026-10-27T23:30:00+01:00", [1, 0]),
            (AUTUMN, "2026-10-27T23:59:00", "2026-10-28T00:00:00+01:00", [1, 1]),
            (AUTUMN, "", "2026-10-25T23:30:00+01:00", [3, 2]),
            (AUTUMN, "", "2026-10-24T00:10:00+02:00", [1, 1]),
            (spring, "2027-03-30T23:59:00", "2027-03-31T00:30:00+02:00", [0, 1]),
        ] {
            let committed = committed.parse().unwrap();
            let [fixed, zoned] = ["", BERLIN].map(|zone| {
                let deadline = deadline_in(zone, due);
                let own = deadline.extended(extension.parse().ok());
                (own.days_late(committed), deadline.needs_zone(&own, own.local(committed)))
            });
            assert_eq!([fixed, zoned], [(days[0], days[0] != days[1]), (days[1], false)], "{committed}");
        }
    }

    #[test]
    fn an_unknown_zone_and_one_with_another_offset_are_refused() {
        let error = |zone, due| Deadline::of(&policy(zone, due)).unwrap_err().to_string();
        assert!(error("time_zone = 'Berlin'", AUTUMN).contains("it needs the name of a zone"));
        assert!(error(BERLIN, "2026-12-01T23:59:00+02:00").contains("Europe/Berlin is then at +01:00"));
    }

    #[test]
    fn a_zone_is_stored_by_name_and_changes_neither_runs_nor_the_students_policy() {
        let earlier = format!(r#"{{"due":"{AUTUMN}","points_per_day":1.0,"days_max":null}}"#);
        assert_eq!(serde_json::to_string(&deadline_in("", AUTUMN)).unwrap(), earlier);
        let zoned = earlier.replace('}', r#","zone":"Europe/Berlin"}"#);
        assert_eq!(serde_json::from_str::<Deadline>(&zoned).unwrap(), deadline_in(BERLIN, AUTUMN));
        let policy = policy(BERLIN, AUTUMN);
        assert_eq!(policy.of_runs(&[]).time_zone, None);
        assert_eq!(policy.for_students(|_| false).unwrap().time_zone, None);
    }

    #[test]
    fn each_day_that_has_begun_costs_points() {
        let rule = deadline(1.5, Some(2));
        for (time, days, points) in [
            ("2026-11-01T10:00:00", 0, 4.0),
            ("2026-12-01T23:59:00", 0, 4.0),
            ("2026-12-02T00:00:00", 1, 2.5),
            ("2026-12-02T23:59:00", 1, 2.5),
            ("2026-12-03T00:00:00", 2, 1.0),
            ("2026-12-04T10:00:00", 3, 0.0),
        ] {
            let late = rule.days_until(time.parse().unwrap());
            assert_eq!((late, rule.reduced(4.0, 8.0, late)), (days, points), "{time}");
        }
        // Points do not go below 0, and without `days_max` there is no last day.
        assert_eq!(deadline(1.5, None).reduced(4.0, 8.0, 3), 0.0);
        assert_eq!(deadline(0.0, None).reduced(4.0, 8.0, 300), 4.0);
    }

    #[test]
    fn a_percentage_is_one_of_the_maximum() {
        let rule = Deadline { percent_per_day: Some(10.0), ..deadline(0.0, None) };
        assert_eq!([0, 1, 2, 7].map(|days| rule.reduced(30.0, 50.0, days)), [30.0, 25.0, 20.0, 0.0]);
        // Otherwise a clone's commit of the first late day would not be graded.
        assert!(rule.costs_less(1, 2) && !deadline(0.0, None).costs_less(1, 2));
    }

    #[test]
    fn a_commit_is_compared_in_the_deadlines_time_zone() {
        let late = |committed: &str| deadline(1.0, None).days_late(committed.parse().unwrap());
        assert_eq!([late("2026-12-01T17:58:00-05:00"), late("2026-12-01T18:00:00-05:00")], [0, 1]);
    }

    #[test]
    fn an_extension_never_shortens_the_time() {
        let due = |until: &str| deadline(1.0, None).extended(until.parse().ok()).due().to_rfc3339();
        assert_eq!(due("2026-12-03T12:00:00"), "2026-12-03T12:00:00+01:00");
        assert_eq!(due("2026-11-03T12:00:00"), "2026-12-01T23:59:00+01:00");
    }

    /// Regression test: with a deadline without seconds, no work was late.
    #[test]
    fn every_time_that_toml_allows_is_a_deadline() {
        for due in ["2026-12-01T23:59+01:00", "2026-12-01 22:59Z", "2026-12-01t23:59:00.0+01:00"] {
            let policy: DeadlinePolicy = toml::from_str(&format!("due = {due}")).unwrap();
            assert_eq!(Deadline::try_from(&policy).unwrap(), deadline(0.0, None), "{due}");
        }
    }
}
