//! Tests a class of thirty as course systems export it, from the files to the gradebook. Only the labs' tests
//! do not run: the points of a submission are in its text.

use std::fs;
use std::path::Path;

use lab_core::course::labs::Package;

use super::exports::{DEADLINE, System, TESTS, export};
use super::questions::Assignment;
use super::{Class, Member};
use crate::class::deadlines::late::Deadline;
use crate::class::roster::submissions::submissions;
use crate::class::roster::{self, table};
use crate::intake::policy::Policy;
use crate::intake::submission::{Given, has_code, take};
use crate::intake::unpack::{self, SubmissionSource};
use crate::runs::results::{GradeState, GradedTest, Results, TestStatus};
use crate::support::tree::Tree;

/// The results that the labs' tests would give.
fn results(handed_in: &SubmissionSource) -> Results {
    let mut results = Results::unfinished("raft labs", &handed_in.name);
    let found = unpack::read(&handed_in.parts).unwrap();
    results.without_code = !has_code(&found);
    let taken = take(
        &found,
        Given { trees: &[], starter: &Tree::default(), graded: &[Package::named("raft").unwrap()] },
    );
    let text = |name: &str| {
        let text = taken.as_ref().ok()?.files.files.get(&format!("raft/src/{name}"))?;
        Some(String::from_utf8_lossy(text).into_owned())
    };
    let compiles = ["lib.rs", "messages.rs"].iter().all(|name| text(name).is_some());
    let raft = text("raft.rs").filter(|_| compiles).unwrap_or_default();
    results.state = match &taken {
        Ok(_) => GradeState::Graded,
        Err(why) => GradeState::Unread(why.to_string()),
    };
    for (name, points_max) in TESTS {
        let visible = crate::intake::policy::Visibility::Visible;
        let mut test = GradedTest::waiting(name, "2A".parse().unwrap(), visible, points_max, 1);
        let passes = raft.contains(&format!("{name:?}"));
        (test.status, test.points) =
            if passes { (TestStatus::Passed, points_max) } else { (TestStatus::Failed, 0.0) };
        test.known = u32::from(!raft.is_empty());
        results.tests.push(test);
    }
    results
}

/// The class in `place`, graded.
fn class(place: &Path, system: System) -> Class {
    fs::write(place.join("policy.toml"), format!("seeds.derived = 0\n{DEADLINE}")).unwrap();
    let policy = Policy::read(&place.join("policy.toml")).unwrap();
    let handed_in = submissions(&place.join("class"), &place.join("out"), |_| false).unwrap();
    let members = handed_in.values().map(|it| Member::new(&it.name, Some(results(it)))).collect();
    let table = table::read(&place.join("roster.csv")).unwrap();
    let options = roster::RosterArgs {
        times: (system == System::Gradescope).then(|| "Submission Time".to_owned()),
        teams: (system == System::Brightspace).then(|| "Team".to_owned()),
        ..roster::RosterArgs::default()
    };
    let roster = Some(roster::Roster::of(table, None, options).unwrap());
    let deadline = Deadline::of(&policy).unwrap();
    Class::new(members, roster, deadline).unwrap()
}

#[test]
fn every_student_of_an_exported_class_has_the_right_cell() {
    use System::{Blackboard, Brightspace, Canvas, Gradescope, Moodle, MoodleFlat};
    for system in [Canvas, Moodle, MoodleFlat, Blackboard, Brightspace, Gradescope] {
        let place = tempfile::tempdir().unwrap();
        let export = export(system, &place.path().join("class"));
        fs::write(place.path().join("roster.csv"), &export.roster).unwrap();
        let class = class(place.path(), system);
        let gradebook = class.gradebook().unwrap().unwrap().table;
        assert_eq!(export.mistakes(&gradebook), [""; 0], "{system:?}:\n{gradebook}");
        let expected = match system {
            Brightspace => &["submissions of no student in the roster: 2;"][..],
            _ => &[],
        };
        let warnings = class.warnings();
        assert!(warnings.iter().zip(expected).all(|(it, start)| it.starts_with(start)), "{warnings:?}");
        assert_eq!(warnings.len(), expected.len(), "{system:?}: {warnings:?}");
        let assignment = Assignment { title: "raft labs", points_max: 3.0, deducted_by: None };
        let questions = class.questions(&assignment);
        let expected = match system {
            // Canvas says which submissions are late, but not how late.
            Canvas => &["The policy has a deadline, but the time of"][..],
            Moodle | MoodleFlat => &["The grader would deduct"],
            _ => &[],
        };
        assert!(questions.iter().zip(expected).all(|(it, start)| it.starts_with(start)), "{questions:?}");
        assert_eq!(questions.len(), expected.len(), "{system:?}: {questions:?}");
        // The check must find a wrong cell.
        let wrong =
            gradebook.replacen(",2,", ",1,", 1).replacen(",2\n", ",1\n", 1).replacen("\"2\"", "\"1\"", 1);
        assert!(!export.mistakes(&wrong).is_empty(), "{system:?}:\n{wrong}");
        let late = class.markdown();
        assert!(late.contains("## Late work"), "{late}");
    }
}
