//! The timeline page: a single file that shows an event log in a browser, without any network access.
//!
//! The page is built from `harness/timeline-page/src` (`make page`). The built page is checked in, so that only Cargo
//! is needed to write one. The log in it is *packed*: compressed by zlib, and then written in base64. So nothing that
//! the code under test has logged can close the HTML element around it.

const TEMPLATE: &str = include_str!("../../timeline-page/dist/page.html");

/// Makes the page for a packed event log (`docs/event-log.md`). `title` is the title of the browser's tab.
///
/// A hostile process may have sent both. So characters that base64 does not have are left out.
pub fn with_log(title: &str, packed: &str) -> String {
    let (head, rest) = TEMPLATE.split_once("{{title}}").expect("the page has a place for its title");
    let (middle, tail) = rest.split_once("{{data}}").expect("the page has a place for the log");
    let mut page = format!("{head}{}{middle}", title.replace('&', "&amp;").replace('<', "&lt;"));
    page.extend(packed.chars().filter(|c| c.is_ascii_alphanumeric() || "+/=".contains(*c)));
    page + tail
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_from_a_log_becomes_markup() {
        let evil = "</script><script>alert(1)</script><!-- {{data}} {{title}} &lt;";
        let (page, plain) = (with_log(evil, evil), with_log("", ""));
        for mark in ["<script", "</script", "<!--", "alert(1)</"] {
            assert_eq!(page.matches(mark).count(), plain.matches(mark).count(), "{mark}");
        }
        assert!(page.contains("&lt;/script>"), "the title is escaped");
    }

    /// Checks that the built page allows only its own script to run and refers to no other file.
    #[test]
    fn the_page_loads_nothing_from_elsewhere() {
        let policy = TEMPLATE.split_once("Content-Security-Policy\" content=\"").unwrap().1;
        let policy = policy.split_once('"').unwrap().0;
        assert!(policy.starts_with("default-src 'none'; style-src 'sha256-"), "{policy}");
        assert!(!policy.contains("unsafe"), "{policy}");
        for word in ["http:", "https:", " src=", "@import", "url(", "innerHTML", "eval("] {
            assert!(!TEMPLATE.contains(word), "{word}");
        }
    }
}
