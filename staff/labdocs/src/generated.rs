//! Generates the parts of pages that follow from other files.

use std::fs;
use std::path::PathBuf;

use lab_core::course::labs::Lab;
use lab_core::course::steps::Language::{Chinese, English};
use lab_core::course::syllabus::Syllabus;

use crate::counts::Counts;
use crate::workspace::{files, root};
use crate::{courses, lessons, rules, steps, test_tables};

/// The pages whose generated parts are out of date, each with its right text.
///
/// # Errors
/// Returns an error with the location if a page or the source of a part cannot be read.
pub fn stale() -> Result<Vec<(PathBuf, String)>, String> {
    let counts = Counts::take()?;
    let readmes = ["README.md", "README.zh-CN.md", "staff/handout/README.md"].map(|name| root().join(name));
    let mut stale = lessons::generated()?;
    stale.retain(|(path, text)| fs::read_to_string(path).ok().as_ref() != Some(text));
    for path in files(&root().join("docs"), "md").into_iter().chain(readmes) {
        let at = |error: String| format!("{}: {error}", path.display());
        let old = fs::read_to_string(&path).map_err(|error| at(error.to_string()))?;
        let mut text = counts.renewed(&old).map_err(at)?;
        for language in [English, Chinese] {
            if let Some(lab) = Lab::all().find(|lab| steps::guide(*lab, language) == path) {
                text = steps::renewed(&path, &text, lab, language)?.unwrap_or(text);
            } else if path == rules::path(language) {
                text = rules::renewed(&text, language).map_err(at)?;
            } else if path == test_tables::path(language) {
                text = test_tables::renewed(&text, language).map_err(at)?;
            }
        }
        for syllabus in Syllabus::all() {
            text = courses::renewed(&path, &text, syllabus).map_err(at)?;
        }
        if text != old {
            stale.push((path, text));
        }
    }
    Ok(stale)
}
