//! The page of a run: a single file that shows event logs in a browser, without any network access.
//!
//! The page is built from `harness/timeline-page/src` (`make page`). The built page is checked in, so that only Cargo
//! is needed to write one. A log in it is *packed*: compressed by zlib, and then written in base64. So nothing that
//! the code under test has logged can close the HTML element around it.

use crate::narration::Bilingual;

const TEMPLATE: &str = include_str!("../../timeline-page/dist/page.html");

/// The page of a counterexample stays below this number of bytes, so that a student can send it.
const COUNTEREXAMPLE_PAGE_MAX: usize = 400_000;
/// The room for the title, and for the elements around the logs, in bytes.
const FRAME_MAX: usize = 2_000;

/// The log of a failed test, on the page of its counterexample.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum FailedTest<'a> {
    /// The packed log.
    Log(&'a str),
    /// The name of a page in the same directory, for a log that does not [fit](fit_together).
    File(&'a str),
}

/// Makes the page for a packed event log. `title` is the title of the browser's tab.
///
/// A hostile process may have sent both. So characters that base64 does not have are left out.
pub fn with_log(title: &str, packed: &str) -> String {
    filled(title, &part("data", "", packed))
}

/// Whether the packed log of a failed test fits on the page of its counterexample.
pub fn fit_together(counterexample: &str, test: &str) -> bool {
    TEMPLATE.len() + FRAME_MAX + counterexample.len() + test.len() < COUNTEREXAMPLE_PAGE_MAX
}

/// Like [`with_log`], for a page that opens on the packed log of a counterexample. `is_same` says whether that shows
/// the bug of the failed test, or another one.
pub fn with_counterexample(title: &str, packed: &str, is_same: bool, test: FailedTest<'_>) -> String {
    let counterexample = part("counterexample", if is_same { "" } else { " data-other" }, packed);
    let test = match test {
        FailedTest::Log(packed) => part("data", "", packed),
        FailedTest::File(name) => part("data", &format!(" data-file=\"{}\"", escaped(name)), ""),
    };
    filled(title, &(counterexample + &test))
}

/// Makes a page with lessons. Each has its name, its title, and its packed JSON, which
/// `harness/timeline-page/src/lesson/contents.ts` defines.
pub fn with_lessons(title: &str, lessons: &[(&str, Bilingual, String)]) -> String {
    let lesson = |(name, title, packed): &(&str, Bilingual, String)| {
        let [name, english, chinese] = [name, &*title.english, &*title.chinese].map(escaped);
        let attributes = format!(" data-lesson=\"{name}\" data-title=\"{english}\" data-zh=\"{chinese}\"");
        part(&format!("lesson-{name}"), &attributes, packed) + "\n"
    };
    filled(title, &String::from_iter(lessons.iter().map(lesson)))
}

/// An element with a packed text, which the page's script finds by its `id`.
fn part(id: &str, attributes: &str, packed: &str) -> String {
    let is_base64 = |letter: &char| letter.is_ascii_alphanumeric() || "+/=".contains(*letter);
    let packed = String::from_iter(packed.chars().filter(is_base64));
    format!("<script type=\"text/plain\" id=\"{id}\"{attributes}>{packed}</script>")
}

fn filled(title: &str, parts: &str) -> String {
    let (head, rest) = TEMPLATE.split_once("{{title}}").expect("the page has a place for its title");
    let (middle, tail) = rest.split_once("{{data}}").expect("the page has a place for the log");
    format!("{head}{}{middle}{parts}{tail}", escaped(title))
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::counterexample::LOG_MAX;

    #[test]
    fn nothing_from_a_log_becomes_markup() {
        let evil = "\"></script><script>alert(1)</script><!-- {{data}} {{title}} &lt;";
        let makers: [fn(&str) -> String; 3] = [
            |text| with_log(text, text),
            |text| with_counterexample(text, text, true, FailedTest::Log(text)),
            |text| with_counterexample(text, text, false, FailedTest::File(text)),
        ];
        for make in makers {
            let (page, plain) = (make(evil), make(""));
            for mark in ["<script", "</script", "<!--", "alert(1)</", "\""] {
                assert_eq!(page.matches(mark).count(), plain.matches(mark).count(), "{mark}");
            }
            assert!(page.contains("&lt;/script>"), "the title is escaped");
        }
    }

    #[test]
    fn the_page_of_a_counterexample_stays_below_its_limit() {
        let (title, largest) = ("a".repeat(200), "A".repeat(LOG_MAX));
        let size = |test| with_counterexample(&title, &largest, false, test).len();
        assert!(size(FailedTest::File(&title)) < COUNTEREXAMPLE_PAGE_MAX);
        let tests = Vec::from_iter((0..400).map(|kilobytes| "A".repeat(kilobytes * 1000)));
        let longest = tests.iter().rfind(|test| fit_together(&largest, test)).unwrap();
        assert!(size(FailedTest::Log(longest)) < COUNTEREXAMPLE_PAGE_MAX);
    }

    /// Checks that the built page allows only its own script to run and refers to no other file.
    #[test]
    fn the_page_loads_nothing_from_elsewhere() {
        let policy = TEMPLATE.split_once("Content-Security-Policy\" content=\"").unwrap().1;
        let policy = policy.split_once('"').unwrap().0;
        assert!(policy.starts_with("default-src 'none'; style-src 'sha256-"), "{policy}");
        assert!(!policy.contains("unsafe"), "{policy}");
        // The head of an arrow is a part of the page itself.
        let template = TEMPLATE.replace("url(#", "");
        for word in ["http:", "https:", " src=", "@import", "url(", "innerHTML", "eval("] {
            assert!(!template.contains(word), "{word}");
        }
    }
}
