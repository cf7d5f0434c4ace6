//! Divides the details of a step into pages that fit the screen.

use lab_core::course::steps::Language;
use lab_core::terminal::text::counted;

use super::view::{Line, Style};

/// A block that follows the details, after an empty line or on a page of its own.
pub(super) struct Block {
    pub(super) topic: Topic,
    pub(super) lines: Vec<Line>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Topic {
    Hint,
    Task,
    Threads,
}

/// The page that the user wants to see.
#[derive(Clone, Copy)]
pub(super) struct Position {
    /// How often the user has pressed space.
    pub(super) turns: usize,
    /// Whether the turns count from the last hint, and not from the top.
    pub(super) is_from_hint: bool,
}

/// The lines that the screen shows at one time.
struct Page {
    lines: Vec<Line>,
    /// The topic of the block that begins with its first line.
    begins: Option<Topic>,
    /// Whether a hint begins anywhere on it.
    has_hint: bool,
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

/// Puts `detail` and then the `blocks` on pages of at most `height` lines. A block that does not fit below the text
/// before it begins a new page, so that the user sees as much of it as possible at once.
fn divide(detail: &[Line], blocks: &[Block], height: usize) -> Vec<Page> {
    let page = |lines, begins| Page { lines, begins, has_hint: begins == Some(Topic::Hint) };
    let mut pages = Vec::from_iter(split(detail, height).map(|lines| page(lines, None)));
    for Block { topic, lines } in blocks {
        match pages.last_mut().filter(|page| page.lines.len() + 1 + lines.len() <= height) {
            Some(page) => {
                page.lines.push(Line { style: Style::Plain, text: String::new() });
                page.lines.extend_from_slice(lines);
                page.has_hint |= *topic == Topic::Hint;
            }
            None => {
                let parts = split(lines, height).enumerate();
                pages.extend(parts.map(|(number, lines)| page(lines, (number == 0).then_some(*topic))));
            }
        }
    }
    pages
}

/// The lines to show at a position. If there are other pages, a sentence on what follows comes with them. Together they
/// take at most `height` lines.
pub(super) fn turn_to(
    detail: &[Line],
    blocks: &[Block],
    height: usize,
    position: Position,
    language: Language,
) -> (Vec<Line>, Option<String>) {
    let whole = divide(detail, blocks, height);
    if whole.len() <= 1 {
        return (whole.into_iter().flat_map(|page| page.lines).collect(), None);
    }
    let mut pages = divide(detail, blocks, height.saturating_sub(1));
    let first = pages.iter().rposition(|page| position.is_from_hint && page.has_hint).unwrap_or_default();
    let number = (first + position.turns) % pages.len();
    let later = &pages[number + 1..];
    let next = match later.first().map(|page| page.begins) {
        None => language.pick("back to the top", "回到开头").to_owned(),
        Some(Some(Topic::Hint)) => language.pick("your hints", "你看过的提示").to_owned(),
        Some(Some(Topic::Task)) => language.pick("what to write", "要写什么").to_owned(),
        Some(Some(Topic::Threads)) => language.pick("threads that hang", "卡住的线程").to_owned(),
        Some(None) => {
            let lines: usize = later.iter().map(|page| page.lines.len()).sum();
            language.pick(counted(lines, "more line"), format!("还有 {lines} 行"))
        }
    };
    let mut page = pages.swap_remove(number);
    // The headline of a failure stands above every page.
    if page.begins == Some(Topic::Hint) && page.lines.len() + 1 < height {
        page.lines.insert(0, Line { style: Style::Plain, text: String::new() });
    }
    (page.lines, Some(language.pick(format!("... {next}: press space"), format!("……{next}：按空格键"))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<Line> {
        text.split(',').map(|text| Line { style: Style::Plain, text: text.into() }).collect()
    }

    #[test]
    fn a_long_task_begins_a_page_and_breaks_between_its_lists() {
        let (failure, tasks) = (lines("wrong"), [Block { topic: Topic::Task, lines: lines("a,b,,c,d,e") }]);
        let turned = |height, turns| {
            turn_to(&failure, &tasks, height, Position { turns, is_from_hint: false }, Language::English)
        };
        let page = |text, more: &str| (lines(text), Some(format!("... {more}: press space")));
        assert_eq!(turned(8, 1), (lines("wrong,,a,b,,c,d,e"), None));
        assert_eq!(turned(5, 0), page("wrong", "what to write"));
        assert_eq!(turned(5, 1), page("a,b", "3 more lines"));
        assert_eq!(turned(5, 2), page("c,d,e", "back to the top"));
        assert_eq!(turned(5, 3).0, failure);
        assert_eq!(turned(0, 0).0, failure);
    }
}
