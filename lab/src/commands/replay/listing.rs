//! The diagnosis of a failure, and its locations as source code.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use lab_core::engine::recorded_run::without_colours;
use lab_core::outcome::locations::{Call, Located, ReportedLocation, Save};
use lab_core::terminal::text::{counted, folded, one_line};
use suite_protocol::SourceLocation;

/// How many lines of source the first location gets, and each of the others.
const LINES: [u32; 2] = [17, 3];
const NO_LOCATION: &str = "\nThe run gives no location in your code.\n";

/// The text that follows the first `screen`. `read` returns the text of a file of the tree.
pub(crate) fn of(located: &Located, screen: &str, read: impl Fn(&str) -> Option<String>) -> String {
    let mut text = String::new();
    // A screen has only the last events, and none if it has moves.
    let (details, screen) = (&located.diagnosis.details, without_spaces(&without_colours(screen)));
    if details.iter().any(|line| !screen.contains(&without_spaces(line))) {
        text += "\nin this run:\n";
        text.extend(details.iter().map(|line| format!("  {}\n", folded(line, 6))));
    }
    for (rank, location) in located.locations.iter().enumerate() {
        text += &format!("\n{}\n  --> {}\n", folded(&location.sentence(), 2), location.at);
        let Ok(SourceLocation { file, line, .. }) = location.at.parse() else { continue };
        let Some(source) = read(&file) else { continue };
        let source = Vec::from_iter(source.lines());
        let shown = window(location, line, LINES[rank.min(1)], source.len() as u32);
        text += &excerpt(&source, shown, line, location.call.as_ref());
    }
    if located.locations.is_empty() {
        text += NO_LOCATION;
    }
    if located.locations.iter().any(|location| location.call.is_some()) {
        text += "\n=> the location   + ran in this call   (no mark: not known)\n";
    }
    text + &disk(&located.saves)
}

/// The harness folds its lines at other places than we do.
fn without_spaces(text: &str) -> String {
    text.split_whitespace().collect()
}

/// At most `most` lines of the function around `line`. Most of them come before it, because they led there. If the
/// location is a whole function, it gets twice as many.
fn window(location: &ReportedLocation, line: u32, most: u32, end: u32) -> RangeInclusive<u32> {
    let [first, last] =
        location.call.as_ref().map_or([line.saturating_sub(4).max(1), line + 2], |call| call.extent);
    let most = if line == first { 2 * most } else { most };
    let (last, after) = (last.min(end), (most - 1) / 3 + u32::from(most < 4));
    let from = (line + after).min(last).saturating_sub(most - 1).max(first);
    from..=(from + most - 1).min(last)
}

fn excerpt(source: &[&str], shown: RangeInclusive<u32>, marked: u32, call: Option<&Call>) -> String {
    let text = |number: u32| source.get(number as usize - 1).map_or("", |it| it.trim_end());
    let indents = shown.clone().map(text).filter(|it| !it.is_empty());
    let indent = indents.map(|it| it.len() - it.trim_start_matches([' ', '\t']).len()).min().unwrap_or(0);
    let mut out = String::new();
    for number in shown {
        let sign = if call.is_some_and(|call| call.has_run(number)) { '+' } else { ' ' };
        let arrow = if number == marked { "=>" } else { "" };
        let code = text(number).get(indent..).unwrap_or_default();
        let _ = writeln!(out, "{}", one_line(format!("{arrow:2}{number:>5} {sign} {code}").trim_end()));
    }
    out
}

/// The saves, each with its bytes. Those that differ from the save before are in brackets.
fn disk(saves: &[Save]) -> String {
    let Some(Save { server, .. }) = saves.first() else { return String::new() };
    let mut out = format!("\nthe disk of server {server} after its last saves ([..] has changed):\n");
    for (position, save) in saves.iter().enumerate() {
        let Save { t, at, state, state_bytes, snapshot_bytes, .. } = save;
        let sizes = format!("{} of state, {snapshot_bytes} of snapshot", counted(state_bytes, "byte"));
        let _ = writeln!(out, "  {:.3} s, {at}: {sizes}", *t as f64 / 1e6);
        let before = position.checked_sub(1).map(|previous| &saves[previous].state);
        let byte = |(at, byte): (usize, &u8)| {
            let gap = if at == state.len() / 2 && state.len() < *state_bytes { ".. " } else { "" };
            let is_new = before.is_some_and(|before| before.get(at) != Some(byte));
            if is_new { format!("{gap}[{byte:02x}]") } else { format!("{gap}{byte:02x}") }
        };
        let bytes = Vec::from_iter(state.iter().enumerate().map(byte)).join(" ").replace("] [", " ");
        let _ = writeln!(out, "    {}", folded(&bytes, 4));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "impl A {\r\n\tfn vote(&self) {\r\n\t\tif 新 {\r\n\t\t\tset();\r\n\t\t\tsave();\r\n\
        \t\t}\r\n\t\tgrant();\r\n\t}\r\n}";

    fn listing(failure: &str) -> String {
        of(&serde_json::from_str(failure).unwrap(), "", |file| {
            (file == "src/a.rs").then(|| SOURCE.to_owned())
        })
    }

    #[test]
    fn the_events_are_told_unless_the_screen_has_them_all() {
        let mut located = Located::default();
        located.diagnosis.details = vec!["it gets a put".into(), "it answers".into()];
        assert_eq!(of(&located, "it gets\n    a put\nit answers", |_| None), NO_LOCATION);
        assert!(
            of(&located, "it answers", |_| None)
                .starts_with("\nin this run:\n  it gets a put\n  it answers\n")
        );
    }

    #[test]
    fn a_call_shows_its_lines_and_the_disk() {
        let text = listing(
            r#"{"clear":true,"places":[{"at":"src/a.rs:7:3","function":"vote","did":"granted","call":{
                "occasion":"server 1","extent":[2,8],"others":4,"lines":[[3,1,4],[4,0,3],[5,0,3],[7,1,2]],
                "stop":{"event":9,"thread":2,"line":7}}}],
              "saves":[{"t":1000,"server":1,"at":"src/a.rs:5:4","state":[1,0],"state_bytes":2,"snapshot_bytes":0},
                {"t":2000,"server":1,"at":"src/a.rs:5:4","state":[1,7,0,9],"state_bytes":90,"snapshot_bytes":0}]}"#,
        );
        let expected = "
`vote` granted (server 1)
  --> src/a.rs:7:3
      2   fn vote(&self) {
      3 +     if 新 {
      4           set();
      5           save();
      6       }
=>    7 +     grant();
      8   }

=> the location   + ran in this call   (no mark: not known)

the disk of server 1 after its last saves ([..] has changed):
  0.001 s, src/a.rs:5:4: 2 bytes of state, 0 of snapshot
    01 00
  0.002 s, src/a.rs:5:4: 90 bytes of state, 0 of snapshot
    01 [07] .. [00 09]
";
        assert_eq!(text, expected);
    }

    #[test]
    fn a_location_without_its_code_is_still_named() {
        // One file is gone, and the other has become shorter.
        let locations = concat!(
            r#"[{"at":"src/b.rs:1:1","function":"f","did":"ran"},"#,
            r#"{"at":"src/a.rs:90:1","function":"g","did":"ran"}]"#
        );
        let text = listing(&format!(r#"{{"places":{locations}}}"#));
        assert!(text.ends_with("--> src/a.rs:90:1\n"), "{text}");
    }
}
