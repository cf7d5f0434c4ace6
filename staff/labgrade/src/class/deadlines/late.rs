//! Late work: the deadline, and the points that the policy deducts after it.

use std::{fmt, io};

use jiff::SignedDuration;
use jiff::civil::DateTime;
use serde::{Deserialize, Serialize};

use crate::class::roster::dates::zone::{Zone, ZonedDue};
use crate::class::roster::lengths::Length;
use crate::intake::policy::{DeadlinePolicy, Policy};
use crate::runs::results::{LateWork, number};
use crate::support::moment::Moment;

/// The policy's deadline, or that of a student with an extension. Late days end by the course's clocks.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Deadline {
    /// With the offset that the course's clocks then have.
    pub(crate) due: Moment,
    /// Without it, the clocks always have the offset of `due`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    zone: Option<Zone>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    grace_minutes: Option<u32>,
    points_per_day: f64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    percent_per_day: Option<f64>,
    days_max: Option<u32>,
}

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

impl TryFrom<&DeadlinePolicy> for Deadline {
    type Error = io::Error;

    fn try_from(policy: &DeadlinePolicy) -> io::Result<Deadline> {
        let DeadlinePolicy { due, points_per_day, percent_per_day, days_max, .. } = *policy;
        let due =
            due.to_string().parse().map_err(|why| io::Error::other(format!("`deadline.due`: {why}")))?;
        Ok(Deadline { due, zone: None, grace_minutes: None, points_per_day, percent_per_day, days_max })
    }
}

impl Deadline {
    /// The deadline of a policy. Returns an error if its time zone is unknown, or contradicts the offset of `due`.
    pub(crate) fn of(policy: &Policy) -> io::Result<Option<Deadline>> {
        let zone = policy.time_zone.clone().map(Zone::try_from).transpose().map_err(io::Error::other)?;
        let Some(rules) = &policy.deadline else { return Ok(None) };
        let grace_minutes = policy.grace_minutes.filter(|minutes| *minutes > 0);
        let deadline = Deadline { zone, grace_minutes, ..Deadline::try_from(rules)? };
        let local = deadline.local(deadline.due);
        if local.offset != deadline.due.offset {
            let (due, zone, offset) = (rules.due, deadline.zone_name(), local.offset_text());
            let why =
                format!("`deadline.due` is {due}, but {zone} is then at {offset}: write it with that offset");
            return Err(io::Error::other(why));
        }
        Ok(Some(deadline))
    }

    /// The end of an extension of this length.
    pub(crate) fn after(&self, length: Length) -> Moment {
        match length {
            Length::Elapsed(time) => self.local(self.due.plus(time)),
            Length::ByClock(time) if time.is_zero() => self.due,
            Length::ByClock(time) => self.end_at(self.due.local().saturating_add(time)),
        }
    }

    /// The deadline of a student with an extension until this moment. An extension never shortens it.
    pub(crate) fn extended(&self, until: Option<Moment>) -> Deadline {
        let until = until.filter(|until| *until > self.due);
        Deadline { due: until.map_or(self.due, |until| self.local(until)), ..*self }
    }

    /// Whether both are the same. Earlier releases stored the local time of an extension with the policy's offset,
    /// even after a change of the clocks.
    pub(crate) fn is_stored_as(&self, stored: &Deadline) -> bool {
        let is_local = stored.local(stored.due).offset == stored.due.offset;
        let due = if is_local { stored.due } else { stored.end_at(stored.due.local()) };
        *self == Deadline { due, ..*stored }
    }

    /// The name of the time zone, or else the offset from UTC.
    pub(crate) fn zone_name(&self) -> String {
        self.zone.map_or_else(|| self.due.offset_text(), String::from)
    }

    pub(super) fn zoned_due(&self) -> ZonedDue {
        ZonedDue { time: self.due, zone: self.zone }
    }

    /// Whether the policy names no time zone, and one that fits its deadline would change the deduction. The work was
    /// handed in at `time`, by a student whose deadline `own` is a time on the course's clocks.
    pub(crate) fn needs_zone(&self, own: &Deadline, time: Moment) -> bool {
        self.differs_in_a_zone(own, time, |zoned| {
            zoned.extended(Some(zoned.end_at(own.due.local()))).days_late(time)
        })
    }

    /// Like [`needs_zone`](Deadline::needs_zone), if `own` lies a number of hours after the policy's deadline, and
    /// `time` may have been read from the course's clocks.
    pub(crate) fn hours_need_zone(&self, own: &Deadline, time: Moment) -> bool {
        self.differs_in_a_zone(own, time, |zoned| {
            zoned.extended(Some(own.due)).days_late(zoned.handed_in_at(time.local()))
        })
    }

    /// Like [`needs_zone`](Deadline::needs_zone), if a host has given `own` and `time` with their offsets from UTC.
    pub(crate) fn moments_need_zone(&self, own: &Deadline, time: Moment) -> bool {
        self.differs_in_a_zone(own, time, |zoned| zoned.extended(Some(own.due)).days_late(time))
    }

    /// `days_in` gives the late days, from the policy's deadline with a zone.
    fn differs_in_a_zone(&self, own: &Deadline, time: Moment, days_in: impl Fn(Deadline) -> u32) -> bool {
        let days = own.days_late(time);
        let costs_differ = |other: u32| own.costs_less(days.min(other), days.max(other));
        // Reading all zones takes time, and clocks change by an hour.
        let shifted = [-1, 1].map(|hours| time.plus(SignedDuration::from_hours(hours)));
        if self.zone.is_some() || !shifted.into_iter().any(|time| costs_differ(own.days_late(time))) {
            return false;
        }
        Zone::all()
            .filter(|zone| zone.offset_at(self.due) == self.due.offset)
            .any(|zone| costs_differ(days_in(Deadline { zone: Some(zone), ..*self })))
    }

    /// This moment with the offset that the course's clocks then have.
    pub(crate) fn local(&self, time: Moment) -> Moment {
        self.zoned_due().local(time)
    }

    /// The moment of work that was handed in at this local time. If the clocks show it twice, the first counts.
    pub(crate) fn handed_in_at(&self, time: DateTime) -> Moment {
        self.zoned_due().moments(time)[0]
    }

    /// The moment of a deadline at this local time. If the clocks show it twice, the last counts.
    pub(super) fn end_at(&self, time: DateTime) -> Moment {
        self.zoned_due().moments(time)[1]
    }

    /// The number of days begun between the deadline and this moment. The grace period follows the deadline, and the
    /// end of each late day. Each end includes its minute, so 23:59:30 is in time for 23:59:00.
    pub(crate) fn days_late(&self, handed_in: Moment) -> u32 {
        let grace = SignedDuration::from_mins(self.grace_minutes.unwrap_or(0).into());
        let is_within = |days: &u32| {
            let end = self.after(Length::ByClock(SignedDuration::from_hours(24 * i64::from(*days))));
            handed_in.minute() <= end.plus(grace).minute()
        };
        // A change of the clocks moves the end of a day by less than a day.
        let late = handed_in.instant.duration_since(self.due.instant) - grace;
        let at_least = u32::try_from(late.as_hours() / 24 - 1).unwrap_or(0);
        (at_least..u32::MAX).find(is_within).unwrap_or(u32::MAX)
    }

    pub(crate) fn lateness(&self, handed_in: Moment) -> Lateness {
        match self.days_late(handed_in) {
            0 => Lateness::OnTime,
            days => Lateness::Days(days),
        }
    }

    /// The deduction from an assignment of `points_max`, with its reason. `None` if the work is on time.
    pub(crate) fn late_work(&self, handed_in: Moment, points_max: f64) -> Option<LateWork> {
        let late @ Lateness::Days(days) = self.lateness(handed_in) else { return None };
        let [due, time] = [self.due, self.local(handed_in)].map(Moment::local_text);
        let grace =
            self.grace_minutes.map_or(String::new(), |minutes| format!(" plus {minutes} min of grace"));
        let reason =
            format!("{late} late (due {due}{grace}, handed in {time}); {}", self.rule(points_max, days));
        Some(LateWork { cost: self.cost(points_max, days), reason })
    }

    /// The reason if the work is later than the last day that gets points.
    pub(crate) fn too_late(&self, handed_in: Moment) -> Option<String> {
        self.days_max.filter(|max| self.days_late(handed_in) > *max)?;
        Some(self.late_work(handed_in, 0.0)?.reason)
    }

    /// Whether work that is late by `days` is on time, or loses fewer points than after `later` days.
    pub(crate) fn costs_less(&self, days: u32, later: u32) -> bool {
        let is_accepted = |days| self.days_max.is_none_or(|max| days <= max);
        let days_cost = self.cost_of_day(1.0) > 0.0;
        days < later && (days == 0 || is_accepted(days) && (days_cost || !is_accepted(later)))
    }

    /// Whether any late work loses points.
    pub(crate) fn has_cost(&self) -> bool {
        self.cost_of_day(1.0) > 0.0 || self.days_max.is_some()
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
            grace_minutes: None,
            points_per_day,
            percent_per_day: None,
            days_max,
        }
    }

    impl Deadline {
        /// The deadline with an extension until this local time, unless that is empty.
        pub(crate) fn until(&self, time: &str) -> Deadline {
            self.extended(time.parse().ok().map(|time| self.end_at(time)))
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
                let own = deadline.until(extension);
                (own.days_late(committed), deadline.needs_zone(&own, committed))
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
    fn a_zone_is_stored_by_name_and_changes_no_run() {
        let earlier = format!(r#"{{"due":"{AUTUMN}","points_per_day":1.0,"days_max":null}}"#);
        assert_eq!(serde_json::to_string(&deadline_in("", AUTUMN)).unwrap(), earlier);
        let zoned = earlier.replace('}', r#","zone":"Europe/Berlin"}"#);
        assert_eq!(serde_json::from_str::<Deadline>(&zoned).unwrap(), deadline_in(BERLIN, AUTUMN));
        let policy = policy(BERLIN, AUTUMN);
        assert_eq!(policy.of_runs(&[]).time_zone, None);
        // Classroom 50 grades with the students' copy.
        assert_eq!(policy.for_students(|_| false).unwrap().time_zone, policy.time_zone);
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
            let late = rule.days_late(rule.handed_in_at(time.parse().unwrap()));
            assert_eq!((late, rule.reduced(4.0, 8.0, late)), (days, points), "{time}");
        }
        // Points do not go below 0, and without `days_max` there is no last day.
        assert_eq!(deadline(1.5, None).reduced(4.0, 8.0, 3), 0.0);
        assert_eq!(deadline(0.0, None).reduced(4.0, 8.0, 300), 4.0);
    }

    #[test]
    fn a_deadline_a_late_day_and_an_extension_include_their_minute() {
        let deadline = deadline_in("", "2026-12-01T23:59:00Z");
        let times = ["01T23:59:59.999", "02T00:00:00", "02T23:59:59", "03T00:00:00"];
        let times = times.map(|time| format!("2026-12-{time}Z").parse().unwrap());
        assert_eq!(times.map(|time| deadline.days_late(time)), [0, 1, 1, 2]);
        assert_eq!(times.map(|time| deadline.until("2026-12-02T23:59:00").days_late(time)), [0, 0, 0, 1]);
        let last_second = deadline_in("", "2026-12-01T23:59:59Z");
        assert_eq!(times.map(|time| last_second.days_late(time)), [0, 1, 1, 2]);
    }

    #[test]
    fn the_grace_period_follows_the_deadline_each_late_day_and_an_extension() {
        let deadline = deadline_in("grace_minutes = 1", "2026-12-01T23:59:00Z");
        let times = ["01T23:59:30", "02T00:00:59", "02T00:01:00", "03T00:00:59", "03T00:01:00"];
        let times = times.map(|time| format!("2026-12-{time}Z").parse().unwrap());
        assert_eq!(times.map(|time| deadline.days_late(time)), [0, 0, 1, 1, 2]);
        assert_eq!(times.map(|time| deadline.until("2026-12-02T23:59:00").days_late(time)), [0, 0, 0, 0, 1]);
        assert_eq!(
            times.map(|time| deadline_in("", "2026-12-01T23:59:00Z").days_late(time)),
            [0, 1, 1, 2, 2]
        );
        let reason = deadline.late_work(times[2], 8.0).unwrap().reason;
        assert!(
            reason.starts_with("1 day late (due 2026-12-01 23:59:00 plus 1 min of grace, handed"),
            "{reason}"
        );
    }

    /// The deadlines lie before both changes of the clocks, so some lengths end in the hour that repeats or is skipped.
    #[test]
    fn hours_and_the_grace_period_are_elapsed_time() {
        for due in ["2026-10-24T23:59:00+02:00", "2027-03-27T23:59:00+01:00"] {
            for minutes in (30..3000).step_by(30) {
                let (plain, time) = (deadline_in(BERLIN, due), SignedDuration::from_mins(minutes));
                let extended = plain.extended(Some(plain.after(Length::Elapsed(time))));
                for own in [extended, deadline_in(&format!("{BERLIN}\ngrace_minutes = {minutes}"), due)] {
                    let days = [-1200, 59, 60, 1200].map(|seconds| {
                        own.days_late(plain.due.plus(time + SignedDuration::from_secs(seconds)))
                    });
                    assert_eq!(days, [0, 0, 1, 1], "{due} and {minutes} minutes");
                }
            }
        }
    }

    #[test]
    fn an_extension_that_an_earlier_release_stored_is_recognised() {
        let own = deadline_in(BERLIN, AUTUMN).until("2026-10-27T23:59:00");
        let stored = |due: &str| Deadline { due: due.to_owned().try_into().unwrap(), ..own };
        let dues = ["2026-10-27T23:59:00+02:00", "2026-10-27T23:59:00+01:00", "2026-10-27T22:59:00+01:00"];
        assert_eq!(dues.map(|due| own.is_stored_as(&stored(due))), [true, true, false]);
    }

    #[test]
    fn the_end_of_the_calendar_is_a_late_time_and_an_endless_extension() {
        let (deadline, last) = (deadline_in(BERLIN, AUTUMN), "9999-12-31T23:59:59-12:00".parse().unwrap());
        assert!(deadline.days_late(last) > 2_000_000);
        assert_eq!(deadline.until("9999-12-31T23:59:00").days_late(deadline.due), 0);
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
        let due = |until: &str| deadline(1.0, None).until(until).due.to_rfc3339();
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
