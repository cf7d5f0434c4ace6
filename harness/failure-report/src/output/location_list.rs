//! The part of a full report that has the diagnosis, all locations, and the lines at which threads wait.

use test_cluster::style::Style;

use crate::locations::Locations;

pub(crate) fn text(locations: &Locations, style: Style) -> String {
    let diagnosis = locations.diagnosis();
    let mut lines = Vec::from_iter(diagnosis.statement);
    lines.extend(diagnosis.evidence.iter().chain(&diagnosis.demand).map(|line| format!("  {line}")));
    for (position, location) in locations.all.iter().enumerate() {
        let occasion = location.call.as_ref().map(|call| format!(" ({})", call.occasion)).unwrap_or_default();
        lines.push(format!("{location}{occasion}"));
        if position == 0 {
            lines.extend(listing(&location.code));
        }
    }
    lines.extend(locations.interleaving.iter().flat_map(|interleaving| interleaving.lines()));
    if !locations.waits.is_empty() {
        lines.push("threads wait at:".to_owned());
        lines.extend(locations.waits.iter().map(|row| format!("  {row}")));
    }
    lines.extend(locations.lack.iter().map(|note| format!("note: {note}")));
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
