//! Checks that the sample files quoted on a page are equal to the real ones.

use std::fs;

use labdocs::markdown::blocks;
use labdocs::workspace::{files, root};

#[test]
fn the_sample_course_is_shown_as_it_is() {
    let page = fs::read_to_string(root().join("docs/staff/course-in-an-hour.md")).unwrap();
    for (language, extension) in [("toml", "toml"), ("csv", "csv"), ("scenario", "txt")] {
        let paths = files(&root().join("staff/sample-course"), extension);
        let mut real = Vec::from_iter(paths.iter().map(|path| fs::read_to_string(path).unwrap()));
        let mut shown = blocks(&page, language);
        real.sort();
        shown.sort_unstable();
        assert_eq!(
            shown, real,
            "the page's `{language}` blocks differ from the files in staff/sample-course"
        );
    }
}
