//! Adds text and links for the website to the guides, and checks the links of the finished site.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use crate::workspace::files;

/// The text of a page for the website. A comment `<!-- site: TEXT -->` becomes TEXT there, because TEXT may
/// link to pages that only the website has.
pub fn with_site_text(text: &str) -> String {
    let mut parts = text.split("<!-- site: ");
    let mut shown = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let (inner, rest) = part.split_once(" -->").expect("a comment for the site ends");
        shown.push_str(inner);
        shown.push_str(rest);
    }
    shown
}

/// Adds a link to the other language's edition of the page below its title.
pub fn with_link_below_title(text: &str, words: &str, target: &str) -> String {
    let (title, rest) = text.split_once('\n').unwrap_or((text, ""));
    format!("{title}\n\n[{words}]({target})\n{rest}")
}

/// The links in an HTML page, and the anchors that links to it may use after a `#`.
#[derive(Debug, Default)]
struct Html {
    links: BTreeSet<String>,
    anchors: BTreeSet<String>,
}

impl Html {
    fn parse(text: &str) -> Html {
        let mut html = Html::default();
        let mut rest = text;
        while let Some(start) = rest.find('<') {
            rest = &rest[start..];
            // The contents of these elements are not HTML.
            let end = match rest {
                _ if rest.starts_with("<!--") => "-->",
                _ if rest.starts_with("<script") => "</script>",
                _ if rest.starts_with("<style") => "</style>",
                _ => ">",
            };
            let (element, after) = rest.split_once(end).unwrap_or((rest, ""));
            let tag = element.split('>').next().unwrap_or_default();
            if end != "-->" {
                html.links.extend([" href=\"", " src=\""].iter().filter_map(|name| attribute(tag, name)));
                html.anchors.extend(attribute(tag, " id=\""));
            }
            rest = after;
        }
        html
    }
}

fn attribute(tag: &str, name: &str) -> Option<String> {
    let (value, _) = tag.split_once(name)?.1.split_once('"')?;
    Some(value.to_string())
}

/// The broken links of a website, each with the path of its page. Links to other sites are not checked.
pub fn broken_links(site: &Path) -> Vec<String> {
    let site = site.canonicalize().expect("a site that was built");
    let pages: BTreeMap<PathBuf, Html> = files(&site, "html")
        .into_iter()
        .map(|path| {
            let text =
                fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
            (path, Html::parse(&text))
        })
        .collect();
    let mut broken = Vec::new();
    for (path, page) in &pages {
        for link in page.links.iter().filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let file = file.split('?').next().unwrap_or_default();
            let target = if file.is_empty() { path.clone() } else { path.with_file_name(file) };
            let target = target.canonicalize().ok();
            let leads_somewhere = target.is_some_and(|target| {
                // An anchor with `=` is a position on a timeline page.
                let is_there = || pages.get(&target).is_some_and(|it| it.anchors.contains(anchor));
                target.is_file() && (anchor.is_empty() || anchor.contains('=') || is_there())
            });
            if !leads_somewhere {
                broken.push(format!("{}: {link}", path.strip_prefix(&site).unwrap_or(path).display()));
            }
        }
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn site_comments_become_text() {
        let text = "# A\n\n<!-- Made. -->\n<!-- site: [See\nit](runs/a.html). -->\n\nb\n";
        assert_eq!(with_site_text(text), "# A\n\n<!-- Made. -->\n[See\nit](runs/a.html).\n\nb\n");
        assert_eq!(with_link_below_title("# A\n\nb\n", "中文", "zh/a.md"), "# A\n\n[中文](zh/a.md)\n\nb\n");
    }

    #[test]
    fn broken_links_are_listed() {
        let site = tempfile::tempdir().unwrap();
        fs::create_dir(site.path().join("zh")).unwrap();
        fs::write(
            site.path().join("zh/b.html"),
            "<h1 class=\"a\" id=\"甲\">b</h1><a href=\"../a.html\">a</a>",
        )
        .unwrap();
        let a = r##"<!-- <a href="comment.html"> --><script>"<a href='x' href=\"script.html\">"</script>
            <a href="zh/b.html#甲">1</a> <a class="x" href="https://example.org/">2</a> <a href="#here">3</a> <p id="here">
            <a href="zh/b.html#乙">4</a> <a href="c.html">5</a> <a href="zh/b.html?lesson=a">7</a>
            <img alt="" src="d.png"> <a href="zh">6</a>
            <script src="e.js"></script>"##;
        fs::write(site.path().join("a.html"), a).unwrap();
        let broken = broken_links(site.path());
        assert_eq!(
            broken,
            ["c.html", "d.png", "e.js", "zh", "zh/b.html#乙"].map(|link| format!("a.html: {link}"))
        );
    }
}
