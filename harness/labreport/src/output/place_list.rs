//! The part of a report that names the places in the student's code, with the lead and its evidence.

use super::style::Style;
use crate::places::{Place, Places};

/// How much the part says about the run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    /// Only the paper's demand follows the places, because a story has simpler messages and values.
    BesideStory,
    Evidence,
    /// The evidence, and the code of the first place.
    Code,
}

pub(crate) fn text(places: &Places, detail: Detail, style: Style) -> String {
    let title = places.headline().or((!places.all.is_empty()).then(|| "in your code:".to_owned()));
    let mut lines = Vec::from_iter(title);
    for (position, Place { at, function, code, did, call }) in places.all.iter().enumerate() {
        let occasion = call.as_ref().map(|call| format!(" ({})", call.occasion)).unwrap_or_default();
        lines.push(format!("  {at}: `{function}` {did}{occasion}"));
        if detail == Detail::Code && position == 0 {
            lines.extend(listing(code));
        }
    }
    if let Some(lead) = places.findings.lead.as_ref().filter(|_| !lines.is_empty()) {
        match detail {
            Detail::BesideStory => lines.extend(lead.step.iter().map(|step| format!("  {}", step.paper))),
            Detail::Evidence | Detail::Code => {
                lines.extend(lead.evidence.iter().map(|line| format!("  {line}")))
            }
        }
    }
    lines.extend(places.fault.iter().chain(&places.lack).map(|note| format!("note: {note}")));
    lines.iter().map(|line| style.wrap(line, 6) + "\n").collect()
}

/// Lines of code without their common indentation. The last one is marked.
fn listing(code: &[(u32, String)]) -> impl Iterator<Item = String> {
    let indents = code.iter().filter_map(|(_, text)| text.find(|letter| letter != ' '));
    let indent = indents.min().unwrap_or(0);
    code.iter().enumerate().map(move |(position, (number, text))| {
        let mark = if position + 1 == code.len() { "=>" } else { "" };
        format!("  {mark:2}{number:>5}  {}", text.get(indent..).unwrap_or_default()).trim_end().to_owned()
    })
}
