//! Decides where the website shows each page of the manual. All paths begin at the root of the repository.
//!
//! The site is one book for each edition. A book has the pages of its folder in `docs`, and those beside the crates.

use std::path::{Component, Path};

/// The English pages that lie beside the crate which they describe.
pub const BESIDE_CRATES: [&str; 5] = [
    "harness/failure-report/README.md",
    "harness/failure-report/event-log.md",
    "harness/raft-testbed/scenarios.md",
    "lab/status-json.md",
    "real/labserve/README.md",
];

/// The folder of the Chinese edition, in `docs` and on the site.
pub const CHINESE: &str = "zh/";

/// The Chinese edition of a page outside `docs`.
pub fn in_chinese(page: &str) -> String {
    page.replace(".md", ".zh-CN.md")
}

/// The path of a page on the site, still with the ending `.md`. `None` if the site does not show the file.
pub fn site_path(page: &str) -> Option<String> {
    let english = page.replace(".zh-CN.md", ".md");
    let path = match page.strip_prefix("docs/") {
        Some(path) => path.to_owned(),
        None if !BESIDE_CRATES.contains(&english.as_str()) => return None,
        None if english == page => english,
        None => format!("{CHINESE}{english}"),
    };
    // mdbook calls the first page of a folder `index.html`, but does not follow that in links.
    Some(path.replace("README.md", "index.md"))
}

/// The text of a page, with links that lead to the same pages on the site.
pub fn with_site_links(text: &str, page: &str) -> String {
    let Some(here) = site_path(page) else { return text.to_owned() };
    let mut parts = text.split("](");
    let mut linked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (file, rest) = part.split_at(part.find(['#', ')']).unwrap_or(0));
        let is_page = file.ends_with(".md") && !file.contains("://");
        let target = is_page.then(|| site_path(&follow(page, file))).flatten();
        linked += &format!("]({}{rest}", target.map_or(file.to_owned(), |target| link(&here, &target)));
    }
    linked
}

/// The text of a page, in which each link to a page that `is_there` denies is plain text.
pub fn without_links_to_missing(text: &str, page: &str, is_there: impl Fn(&str) -> bool) -> String {
    let mut parts = text.split("](");
    let mut kept = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let file = &part[..part.find(['#', ')']).unwrap_or(0)];
        let is_missing = file.ends_with(".md") && !file.contains("://") && !is_there(&follow(page, file));
        match (kept.rfind('['), part.split_once(')')) {
            (Some(start), Some((_, rest))) if is_missing => {
                kept.remove(start);
                kept += rest;
            }
            _ => kept.extend(["](", part]),
        }
    }
    kept
}

/// The path to which a relative link of a page leads.
fn follow(page: &str, link: &str) -> String {
    let path = Path::new(page).with_file_name(link);
    let mut parts = Vec::new();
    for part in path.components() {
        match part {
            Component::ParentDir => drop(parts.pop()),
            _ => parts.push(part.as_os_str().to_string_lossy()),
        }
    }
    parts.join("/")
}

/// The relative link from one page to another.
pub fn link(from: &str, to: &str) -> String {
    let (from, to) = (Vec::from_iter(from.split('/')), Vec::from_iter(to.split('/')));
    let (here, there) = (&from[..from.len() - 1], &to[..to.len() - 1]);
    let shared = here.iter().zip(there).take_while(|(one, other)| one == other).count();
    "../".repeat(here.len() - shared) + &to[shared..].join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_beside_a_crate_is_in_the_book_of_its_language() {
        assert_eq!(site_path("real/labserve/README.md").unwrap(), "real/labserve/index.md");
        assert_eq!(site_path("real/labserve/README.zh-CN.md").unwrap(), "zh/real/labserve/index.md");
        assert_eq!(site_path("docs/zh/play.md").unwrap(), "zh/play.md");
        assert_eq!(site_path("labrpc/README.md"), None);
    }

    #[test]
    fn a_link_to_a_missing_page_becomes_text() {
        let text = "[a](../a.md#x), [b](../b.md#x) and [c](#y)";
        let kept = without_links_to_missing(text, "docs/rules/r.md", |page| page == "docs/a.md");
        assert_eq!(kept, "[a](../a.md#x), b and [c](#y)");
    }

    #[test]
    fn links_follow_their_pages_to_the_site() {
        let text =
            "[a](../../real/labserve/README.zh-CN.md#x) [b](../README.md) [c](#y) ![d](../images/d.png)";
        let expected = "[a](real/labserve/index.md#x) [b](../index.md) [c](#y) ![d](../images/d.png)";
        assert_eq!(with_site_links(text, "docs/zh/play.md"), expected);
        let text = "[a](../../docs/play.md) [b](https://example.org/README.md)";
        let expected = "[a](../../play.md) [b](https://example.org/README.md)";
        assert_eq!(with_site_links(text, "real/labserve/README.md"), expected);
    }
}
