//! [`LateRule`]: applies the policy's deadline to one submission, with the time that its host gives.

use std::path::Path;
use std::{env, io};

use serde::Deserialize;

use crate::class::deadlines::clones::Clone;
use crate::class::deadlines::late::Deadline;
use crate::intake::gradescope::Metadata;
use crate::intake::policy::{DeductedBy, Policy};
use crate::report::formats::Format;
use crate::runs::results::{GradebookTerms, Results};
use crate::support::moment::Moment;

/// The formats of the hosts that have late penalties of their own, and give a grader no time.
const DEDUCTING_HOSTS: [Format; 2] = [Format::Prairielearn, Format::Autolab];
/// The formats that people read. Every other one puts its score into a host's gradebook.
const REPORTS: [Format; 4] = [Format::Json, Format::Markdown, Format::Html, Format::Junit];

#[derive(Debug, Default, clap::Args)]
#[group(id = "late_work")]
pub(super) struct Args {
    /// The time of the submission, such as 2026-12-02T09:00:00+01:00, for the policy's deadline [default: the host's]
    #[arg(long, value_name = "TIME")]
    handed_in: Option<Moment>,
    /// Who deducts points for late work [default: the policy's `deadline.deducted_by`; or else the grader, which asks
    /// on PrairieLearn and Autolab]
    #[arg(long, value_name = "WHO")]
    deducted_by: Option<DeductedBy>,
}

/// The times that a host knows.
#[derive(Clone, Copy, Default)]
pub(super) struct HostTimes {
    handed_in: Option<Moment>,
    /// The student's due date on the host.
    due: Option<Moment>,
}

pub(super) enum LateRule {
    /// Late work loses nothing.
    Free,
    /// The points include no deduction. The report says so in these words.
    NotDeducted(&'static str),
    /// `own` is the student's deadline.
    Deducted { own: Deadline, handed_in: Moment, staff_note: Option<String> },
}

impl HostTimes {
    /// Asks the host that `metadata` or the `formats` stand for.
    pub(super) fn find(
        metadata: Option<&Metadata>,
        formats: &[Format],
        submission: &Path,
    ) -> io::Result<HostTimes> {
        if let Some(metadata) = metadata {
            return Ok(HostTimes { handed_in: Some(metadata.handed_in()), due: metadata.due()? });
        }
        if let Some(info) = env::var("CG_INFO").ok().filter(|_| formats.contains(&Format::Codegrade)) {
            return HostTimes::of_codegrade(&info);
        }
        // Classroom 50 itself takes the time of the commit for that of the submission.
        let is_classroom = formats.contains(&Format::Classroom50) || formats.contains(&Format::Classroom);
        let is_clone = is_classroom && submission.join(".git").exists();
        let clone = if is_clone { Clone::open(submission, None)? } else { None };
        Ok(HostTimes { handed_in: clone.map(|clone| clone.last.time), due: None })
    }

    /// Reads CodeGrade's variable `CG_INFO`.
    fn of_codegrade(info: &str) -> io::Result<HostTimes> {
        #[derive(Deserialize)]
        struct Info {
            submitted_at: Option<Moment>,
            deadline: Option<Moment>,
        }
        let Info { submitted_at, deadline } =
            serde_json::from_str(info).map_err(|error| io::Error::other(format!("CG_INFO: {error}")))?;
        Ok(HostTimes {
            handed_in: submitted_at.map(Moment::in_seconds),
            due: deadline.map(Moment::in_seconds),
        })
    }
}

/// Who deducts on Gradescope, if the policy says so.
pub(super) fn deducted_on_gradescope(policy: &Policy) -> Option<DeductedBy> {
    match policy.gradescope.and_then(|settings| settings.deduct_late) {
        Some(true) => Some(DeductedBy::Grader),
        Some(false) => Some(DeductedBy::CourseSystem),
        None => policy.deadline?.deducted_by,
    }
}

impl LateRule {
    /// The rule for results in these `formats`. Returns an error if a host would get a score that may lack its
    /// deduction, or have it twice. `times` is called only if the grader deducts.
    pub(super) fn of(
        args: &Args,
        policy: &Policy,
        formats: &[Format],
        times: impl FnOnce() -> io::Result<HostTimes>,
    ) -> io::Result<LateRule> {
        let Some(deadline) = Deadline::of(policy)?.filter(Deadline::has_cost) else {
            return Ok(LateRule::Free);
        };
        let of_policy = match formats.contains(&Format::Gradescope) {
            true => deducted_on_gradescope(policy),
            false => policy.deadline.and_then(|deadline| deadline.deducted_by),
        };
        match args.deducted_by.or(of_policy) {
            Some(DeductedBy::Nobody) => return Ok(LateRule::Free),
            Some(DeductedBy::CourseSystem) => {
                return Ok(LateRule::NotDeducted(
                    "If your work is late, the course system deducts from these points.",
                ));
            }
            None if formats.iter().any(|format| DEDUCTING_HOSTS.contains(format)) => {
                return Err(io::Error::other(
                    "the policy has a deadline, but this host has late penalties of its own, and gives the grader no \
                     time. Set the deadline there, and write deducted_by = \"course-system\" into the policy's table \
                     `deadline`",
                ));
            }
            Some(DeductedBy::Grader) | None => {}
        }
        let times = times()?;
        match args.handed_in.map(Moment::in_seconds).or(times.handed_in) {
            Some(handed_in) => LateRule::deducted(deadline, handed_in, times.due),
            None if formats.iter().all(|format| REPORTS.contains(format)) => Ok(LateRule::NotDeducted(
                "These points are before any deduction for late work, because the time of the submission is not known.",
            )),
            None => Err(io::Error::other(
                "the policy has a deadline, but the time of the submission is not known. Give it with --handed-in, \
                 --gradescope-metadata or CodeGrade's CG_INFO. If the host deducts for late work, write deducted_by = \
                 \"course-system\" into the policy's table `deadline`",
            )),
        }
    }

    fn deducted(deadline: Deadline, handed_in: Moment, due_on_host: Option<Moment>) -> io::Result<LateRule> {
        // As in a roster, the student's own date is an extension, and never shortens the time.
        let own = deadline.extended(due_on_host);
        if deadline.moments_need_zone(&own, handed_in) {
            return Err(io::Error::other(
                "the late days depend on whether your clocks have changed since the deadline. Name your zone at the \
                 top of the policy, as in time_zone = \"Europe/Berlin\", and grade again",
            ));
        }
        let staff_note = (own != deadline).then(|| {
            format!("The host's due date {} counts, and not the policy's {}", own.due, deadline.due)
        });
        Ok(LateRule::Deducted { own, handed_in, staff_note })
    }

    /// The reason if the work is later than the last day that gets points.
    pub(super) fn too_late(&self) -> Option<String> {
        let LateRule::Deducted { own, handed_in, .. } = self else { return None };
        own.too_late(*handed_in)
    }

    /// The results with the deduction, or with a note that they have none.
    pub(super) fn apply(&self, mut results: Results) -> Results {
        match self {
            LateRule::Free => {}
            LateRule::NotDeducted(note) => results.notes.push((*note).to_owned()),
            LateRule::Deducted { own, handed_in, staff_note } => {
                results.staff_notes.extend(staff_note.clone());
                if let Some(late) = own.late_work(*handed_in, results.points_max()) {
                    results.gradebook =
                        Some(GradebookTerms { late: Some(late), ..GradebookTerms::default() });
                }
            }
        }
        results
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::record::sum::Sum;
    use crate::runs::results::GradeState;
    use crate::runs::results::tests::example;

    const DEADLINE: &str = "[deadline]\ndue = 2026-12-01T23:59:00+01:00\npoints_per_day = 0.5\ndays_max = 2";
    const COURSE_SYSTEM: &str = "deducted_by = 'course-system'";

    fn rule(settings: &str, format: Format, times: HostTimes) -> Result<LateRule, String> {
        let policy = toml::from_str(&format!("{DEADLINE}\n{settings}")).unwrap();
        LateRule::of(&Args::default(), &policy, &[format], || Ok(times)).map_err(|error| error.to_string())
    }

    /// The rule for a group with these due dates. All times are days of December in California.
    fn on_gradescope(settings: &str, handed_in: &str, dues: &[&str]) -> LateRule {
        let time = |time: &str| format!("2026-12-{time}-08:00");
        let users = dues.iter().map(|due| json!({"assignment": {"due_date": time(due)}}));
        let metadata = json!({
            "created_at": time(handed_in),
            "assignment": {"due_date": time("01T10:00:00.000000"), "late_due_date": time("09T10:00:00.000000")},
            "users": Vec::from_iter(users.chain([json!({"id": 7})])),
            "previous_submissions": [],
        });
        let times =
            HostTimes::find(Some(&serde_json::from_value(metadata).unwrap()), &[], Path::new("")).unwrap();
        rule(settings, Format::Gradescope, times).unwrap()
    }

    /// A submission with 2 points, after the rule.
    fn graded(rule: &LateRule) -> Results {
        rule.apply(Results { state: GradeState::Graded, ..example() })
    }

    #[test]
    fn late_days_count_from_the_latest_due_date_of_the_policy_and_the_group() {
        for (handed_in, dues, points) in [
            ("01T14:59:59.999999", &[][..], 2.0),
            ("01T15:00:00.000000", &[], 1.5),
            ("02T15:00:01.000000", &["01T09:00:00"], 1.0),
            ("03T15:00:01.000000", &[], 0.0),
            ("03T15:00:01.000000", &["01T14:59:00", "04T12:00:00"], 2.0),
            ("04T13:00:00.000000", &["04T12:00:00"], 1.5),
        ] {
            let rule = on_gradescope("", handed_in, dues);
            let results = graded(&rule);
            assert_eq!(Sum::of(&results).points, points, "{handed_in}");
            assert_eq!(rule.too_late().is_some(), points == 0.0, "{handed_in}");
            let has_note =
                results.staff_notes.concat().contains("due date 2026-12-04 21:00:00 +01:00 counts");
            assert_eq!(has_note, dues.contains(&"04T12:00:00"), "{handed_in}");
        }
    }

    #[test]
    fn the_grader_deducts_on_gradescope_unless_the_policy_leaves_that_to_others() {
        for (settings, points) in [
            ("[gradescope]\ndeduct_late = true", 1.5),
            ("[gradescope]\nattempts_max = 3", 1.5),
            ("[gradescope]\ndeduct_late = false", 2.0),
            (COURSE_SYSTEM, 2.0),
            ("deducted_by = 'nobody'", 2.0),
        ] {
            assert_eq!(
                Sum::of(&graded(&on_gradescope(settings, "02T10:00:00", &[]))).points,
                points,
                "{settings}"
            );
        }
    }

    #[test]
    fn without_a_time_no_host_gets_a_score_and_a_report_says_what_it_lacks() {
        for &format in <Format as clap::ValueEnum>::value_variants() {
            let notes = |settings| {
                rule(settings, format, HostTimes::default()).map(|rule| graded(&rule).notes.concat())
            };
            match notes("") {
                Ok(notes) => {
                    assert!(REPORTS.contains(&format) && notes.contains("before any deduction"), "{format:?}")
                }
                Err(why) => assert!(!REPORTS.contains(&format) && why.contains("deducted_by"), "{format:?}"),
            }
            assert_eq!(notes("deducted_by = 'grader'").is_ok(), REPORTS.contains(&format), "{format:?}");
            assert!(notes(COURSE_SYSTEM).unwrap().contains("the course system deducts"), "{format:?}");
        }
    }

    #[test]
    fn codegrade_gives_the_time_and_the_extension() {
        let times = r#"{"submitted_at": "2026-12-04T10:00:00.5Z", "deadline": "2026-12-03T23:00:00+00:00"}"#;
        let times = HostTimes::of_codegrade(times).unwrap();
        assert_eq!(Sum::of(&graded(&rule("", Format::Codegrade, times).unwrap())).points, 1.5);
        assert!(rule("", Format::Autolab, times).is_err(), "Autolab may deduct too");
        assert!(HostTimes::of_codegrade(r#"{"submitted_at": "soon"}"#).is_err());
    }

    #[test]
    fn a_deduction_that_depends_on_the_zone_needs_one() {
        use crate::class::deadlines::late::tests::{AUTUMN, BERLIN, deadline_in};
        let is_known = |zone, time: &str| {
            LateRule::deducted(deadline_in(zone, AUTUMN), time.parse().unwrap(), None).is_ok()
        };
        assert!(!is_known("", "2026-10-25T23:30:00+01:00"));
        assert!(is_known(BERLIN, "2026-10-25T23:30:00+01:00") && is_known("", "2026-10-25T12:00:00+01:00"));
    }
}
