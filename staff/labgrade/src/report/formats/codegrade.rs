//! The format of CodeGrade, AutoTest V2, *Custom Test*: lines of JSON for file descriptor 3, where `points`
//! is the share of points won. CodeGrade silently drops a message above 250 kB, so we write only one short
//! line. For the tests themselves, use JUnit's XML in CodeGrade's unit test block.
//!
//! The line has no place for text, so the grader's output must say why a result that is not final has 0 points.

use serde_json::json;

use crate::report::view::StudentView;
use crate::runs::results::number;

pub(super) fn render(view: &StudentView) -> String {
    let (points, max) = (view.sum.points.min(view.sum.points_max), view.sum.points_max);
    // 0 of 0 points is not a valid share.
    let share = if max > 0.0 { format!("{}/{}", number(points), number(max)) } else { "0/1".to_owned() };
    let share = if view.state.is_final() { share } else { "0/1".to_owned() };
    format!("{}\n", json!({ "tag": "points", "points": share }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::tests::example;
    use crate::runs::results::{GradeState, Results};

    #[test]
    fn the_output_is_one_line_with_a_share() {
        let graded = Results { state: GradeState::Graded, ..example() };
        assert_eq!(render(&StudentView::of(&graded)), "{\"points\":\"2/8\",\"tag\":\"points\"}\n");
        for not_final in [example(), Results::unfinished("a", "b")] {
            assert_eq!(render(&StudentView::of(&not_final)), "{\"points\":\"0/1\",\"tag\":\"points\"}\n");
        }
    }
}
