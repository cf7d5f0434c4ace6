//! Chooses the files from which the website is built.
//!
//! With a `course.toml`, they come from the students' project. So the site shows no lab or recipe that the course
//! withholds.

use std::error::Error;
use std::fs;
use std::path::Path;

use lab_core::course::staff_file;
use lab_core::starter::{self, Files};

use crate::site_map::site_path;
use crate::workspace::files;

/// The pages, pictures and settings of the site, by their paths in the repository at `root`.
///
/// # Errors
/// Returns an error if a file cannot be read, or `course.toml` has a mistake.
pub fn read(root: &Path) -> Result<Files, Box<dyn Error>> {
    following(root, repository(root)?)
}

/// The files that git knows, and any new ones in `docs`.
fn repository(root: &Path) -> Result<Files, Box<dyn Error>> {
    let mut paths = Vec::from_iter(lab_core::sources::names(root)?.iter().map(|name| root.join(name)));
    paths.extend(
        ["md", "html", "png", "svg", "toml"].into_iter().flat_map(|kind| files(&root.join("docs"), kind)),
    );
    let mut all = Files::new();
    for path in paths {
        all.insert(path.strip_prefix(root)?.display().to_string(), fs::read(&path)?.into());
    }
    Ok(all)
}

/// The site's part of `all` files, as the `course.toml` in `root` wants them.
fn following(root: &Path, mut all: Files) -> Result<Files, Box<dyn Error>> {
    if let Some(release) = staff_file::release(root)? {
        staff_file::load(root, &mut all)?;
        all = starter::tree(&all, release.course, None)?;
    }
    starter::test_tables::fill(&mut all)?;
    all.retain(|name, _| site_path(name).is_some());
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workspace::root;

    #[test]
    fn the_site_has_no_recipe_and_no_lab_that_the_course_withholds() {
        let (all, clone) = (repository(&root()).unwrap(), tempfile::tempdir().unwrap());
        fs::create_dir(clone.path().join("staff")).unwrap();
        let shown = |all: &Files| {
            let site = following(clone.path(), all.clone()).unwrap();
            let text = |page: &str| String::from_utf8_lossy(&site[page]).into_owned();
            [
                text("docs/lab-2a.md").contains(lab_core::course::steps::RECIPE_FOLD[0]),
                text("docs/SUMMARY.md").contains("lab-3a.md"),
                site.contains_key("docs/zh/lab-3a.md"),
            ]
        };
        assert_eq!(shown(&all), [true; 3]);
        fs::write(clone.path().join("course.toml"), "course = 2023\nreleased = 2\nrecipes = false\n")
            .unwrap();
        // The project's checks hide every `course.toml` by this variable.
        let is_hidden = std::env::var_os("NO_COURSE_FILE").is_some_and(|value| value == "1");
        assert_eq!(shown(&all), [is_hidden; 3]);
    }
}
