//! Divides the details of a step into pages that fit the screen.

use crate::terminal::text::counted;

use super::view::{Line, Style};

/// The lines that the screen shows at one time.
struct Page {
    lines: Vec<Line>,
    /// Whether its first line is the first of a task.
    begins_task: bool,
}

/// Splits a text into parts of at most `height` lines. A part ends at an empty line if its second half has one, so that
/// a list stays together.
fn split(mut lines: &[Line], height: usize) -> impl Iterator<Item = Vec<Line>> {
    let height = height.max(1);
    std::iter::from_fn(move || {
        let (end, next) = if lines.len() <= height {
            (lines.len(), lines.len())
        } else {
            let gap = (height.div_ceil(2)..=height).rfind(|&row| lines[row].text.is_empty());
            gap.map_or((height, height), |gap| (gap, gap + 1))
        };
        let part = lines[..end].to_vec();
        lines = &lines[next..];
        (!part.is_empty()).then_some(part)
    })
}

/// Puts `detail` and then the `tasks` on pages of at most `height` lines. A task that does not fit below the text
/// before it begins a new page, so that the user sees as much of it as possible at once.
fn divide(detail: &[Line], tasks: &[Vec<Line>], height: usize) -> Vec<Page> {
    let mut pages = Vec::from_iter(split(detail, height).map(|lines| Page { lines, begins_task: false }));
    for task in tasks {
        match pages.last_mut().filter(|page| page.lines.len() + 1 + task.len() <= height) {
            Some(page) => {
                page.lines.push(Line { style: Style::Plain, text: String::new() });
                page.lines.extend_from_slice(task);
            }
            None => {
                let parts = split(task, height).enumerate();
                pages.extend(parts.map(|(number, lines)| Page { lines, begins_task: number == 0 }));
            }
        }
    }
    pages
}

/// The lines to show after the user has pressed space `turns` times. If there are other pages, a sentence on what
/// follows comes with them. Together they take at most `height` lines.
pub(super) fn turn_to(
    detail: &[Line],
    tasks: &[Vec<Line>],
    height: usize,
    turns: usize,
) -> (Vec<Line>, Option<String>) {
    let whole = divide(detail, tasks, height);
    if whole.len() <= 1 {
        return (whole.into_iter().flat_map(|page| page.lines).collect(), None);
    }
    let mut pages = divide(detail, tasks, height.saturating_sub(1));
    let number = turns % pages.len();
    let sentence = match &pages[number + 1..] {
        [] => "... back to the top: press space".to_owned(),
        [next, ..] if next.begins_task => "... what to write: press space".to_owned(),
        later => {
            let lines: usize = later.iter().map(|page| page.lines.len()).sum();
            format!("... {}: press space", counted(lines, "more line"))
        }
    };
    (pages.swap_remove(number).lines, Some(sentence))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<Line> {
        text.split(',').map(|text| Line { style: Style::Plain, text: text.into() }).collect()
    }

    #[test]
    fn a_long_task_begins_a_page_and_breaks_between_its_lists() {
        let (failure, tasks) = (lines("wrong"), [lines("a,b,,c,d,e")]);
        let page = |text, more: &str| (lines(text), Some(format!("... {more}: press space")));
        assert_eq!(turn_to(&failure, &tasks, 8, 1), (lines("wrong,,a,b,,c,d,e"), None));
        assert_eq!(turn_to(&failure, &tasks, 5, 0), page("wrong", "what to write"));
        assert_eq!(turn_to(&failure, &tasks, 5, 1), page("a,b", "3 more lines"));
        assert_eq!(turn_to(&failure, &tasks, 5, 2), page("c,d,e", "back to the top"));
        assert_eq!(turn_to(&failure, &tasks, 5, 3).0, failure);
        assert_eq!(turn_to(&failure, &tasks, 0, 0).0, failure);
    }
}
