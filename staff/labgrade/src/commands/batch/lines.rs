//! The line that `batch` and `merge` print for a submission.

use crate::record::sum::Sum;
use crate::runs::results::{GradeState, Results, number};
use crate::support::text::first_line;

/// The points before and after, with the reasons. `None` if they are equal, unless the staff have forced the regrade.
pub(super) fn change(mut before: Results, after: &Results, is_forced: bool) -> Option<String> {
    // Earlier releases did not store lateness and scale, but their gradebook had both.
    before.gradebook = before.gradebook.or_else(|| after.gradebook.clone());
    let is_news = is_forced || points(&before) != points(after);
    is_news.then(|| format!("{} -> {} ({})", points(&before), line(after), why(&before, after, is_forced)))
}

/// The reasons why a grade may differ from the stored one.
fn why(before: &Results, after: &Results, is_forced: bool) -> String {
    let [old, new] = [before, after].map(|results| results.gradebook.clone().unwrap_or_default());
    let [old_cost, new_cost] = [old.late, new.late].map(|late| late.map_or(0.0, |late| late.cost));
    let reasons = [
        (is_forced, "graded again"),
        (
            before.has_earlier_formula() && before.points() != after.points(),
            "the formula for scoring by rule was corrected",
        ),
        (before.handed_in != after.handed_in, "the submission changed"),
        (before.graded_with != after.graded_with, "course, policy or compiler changed"),
        (before.points_max() != after.points_max(), "the maximum changed"),
        (before.adjustments != after.adjustments, "the adjustments changed"),
        (old_cost != new_cost, "the deduction for late work changed"),
        (old.scale != new.scale, "the scale changed"),
    ];
    let reasons = Vec::from_iter(reasons.into_iter().filter_map(|(holds, why)| holds.then_some(why)));
    if reasons.is_empty() { "the policy's points changed".to_owned() } else { reasons.join("; ") }
}

/// The points that count.
fn points(results: &Results) -> String {
    number(Sum::of(results).points)
}

pub(super) fn line(results: &Results) -> String {
    let sum = Sum::of(results);
    let points = format!("{} points", sum.total_text());
    match &results.state {
        GradeState::Graded => points,
        GradeState::Refused(why) if sum.points > 0.0 => format!("{points}; refused: {}", first_line(why)),
        GradeState::Refused(why) => format!("refused: {}", first_line(why)),
        GradeState::Unread(why) => format!("could not be read: {}", first_line(why)),
        GradeState::Incomplete => format!("{points}; some tests were not judged"),
        GradeState::Unfinished => "the grader did not finish".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::Adjustment;
    use crate::runs::results::tests::example;

    /// Regression test: the line counted an adjustment that the student's report left out.
    #[test]
    fn only_final_grades_are_adjusted() {
        let adjustments = vec![Adjustment { points: 3.0, reason: "one underflow".into() }];
        let results = |state| Results { state, adjustments: adjustments.clone(), ..example() };
        assert_eq!(
            [GradeState::Graded, GradeState::Incomplete].map(|state| points(&results(state))),
            ["5", "2"]
        );
    }
}
