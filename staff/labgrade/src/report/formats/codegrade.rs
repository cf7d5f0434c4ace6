//! The format of CodeGrade, AutoTest V2, *Custom Test*: lines of JSON for file descriptor 3, where `points`
//! is the share of points won. CodeGrade silently drops a message above 250 kB, so we write only one short
//! line. For the tests themselves, use JUnit's XML in CodeGrade's unit test block.

use serde_json::json;

use crate::report::view::StudentView;
use crate::runs::results::{State, number};

pub(super) fn render(view: &StudentView) -> String {
    let (points, max) = (view.sum.points.min(view.sum.points_max), view.sum.points_max);
    // 0 of 0 points is not a valid share.
    let share = if max > 0.0 { format!("{}/{}", number(points), number(max)) } else { "0/1".to_owned() };
    let share = if view.state == State::Unfinished { "0/1".to_owned() } else { share };
    format!("{}\n", json!({ "tag": "points", "points": share }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runs::results::Results;
    use crate::runs::results::tests::example;

    #[test]
    fn the_output_is_one_line_with_a_share() {
        assert_eq!(render(&StudentView::of(&example())), "{\"points\":\"2/8\",\"tag\":\"points\"}\n");
        assert_eq!(
            render(&StudentView::of(&Results::unfinished("a", "b"))),
            "{\"points\":\"0/1\",\"tag\":\"points\"}\n"
        );
    }
}
