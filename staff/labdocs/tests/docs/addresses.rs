//! Checks that the addresses of earlier releases still lead somewhere: courses and grades link to them.
//!
//! `addresses.txt` has a line for each page below `docs`: its path, then its anchors. If a heading moves or changes,
//! leave `<a id="old-anchor"></a>` beside the link to its new place.

use labdocs::markdown::Page;
use labdocs::workspace::root;

use crate::check;

fn lost(addresses: &str) -> Vec<String> {
    let mut problems = Vec::new();
    for line in addresses.lines() {
        let mut words = line.split(' ');
        let page = words.next().unwrap_or_default();
        let path = root().join("docs").join(page);
        if !path.is_file() {
            problems.push(format!("docs/{page} is gone"));
            continue;
        }
        let anchors = Page::read(&path).anchors();
        let missing = words.filter(|old| !anchors.iter().any(|anchor| anchor == old));
        problems.extend(missing.map(|old| format!("docs/{page}#{old} is gone")));
    }
    problems
}

#[test]
fn addresses_of_earlier_releases_still_work() {
    check(lost(include_str!("addresses.txt")));
}

#[test]
fn a_lost_page_or_anchor_is_named() {
    let addresses = "running.md commands seeds no-such-heading\nno-such-page.md\n";
    assert_eq!(lost(addresses), ["docs/running.md#no-such-heading is gone", "docs/no-such-page.md is gone"]);
}
