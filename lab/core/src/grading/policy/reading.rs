//! Reads a policy, and the files that it names.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use serde::Deserialize;

use super::Policy;
use crate::course::names::Names;
use crate::course::syllabus::Syllabus;
use crate::course::{staff_file, test_names};
use crate::grading::our_names;
use crate::system::files::{naming, read_text};
use crate::system::typed_toml;

impl Policy {
    /// Reads and checks a policy and the files that it names. Each error names the file.
    pub fn read(path: &Path) -> io::Result<Policy> {
        Policy::read_with(path, None)
    }

    /// Like [`read`](Policy::read), with the course and the names that its staff have chosen.
    pub fn read_with(path: &Path, of_staff: Option<Names>) -> io::Result<Policy> {
        let policy = Policy::read_without_hidden_tests(path, of_staff)?;
        match policy.hidden.as_ref().filter(|hidden| !hidden.is_dir()) {
            Some(hidden) => {
                Err(naming(path)(io::Error::other(format!("`hidden`: {} is no directory", hidden.display()))))
            }
            None => Ok(policy),
        }
    }

    /// Reads a policy for the tests of the student's tree at `root`. It needs no directory of hidden tests.
    pub fn read_for_tree(path: &Path, root: &Path) -> io::Result<Policy> {
        let mut policy = Policy::read_without_hidden_tests(path, names_of_staff(root)?)?;
        policy.check_names(root).map_err(|why| {
            let remedy = "If the test is new, run `cargo lab update`; if it is hidden, ask for a new policy";
            naming(path)(io::Error::other(format!("{why}. {remedy}")))
        })?;
        let packages: BTreeSet<_> = policy.labs.iter().map(|lab| lab.package()).collect();
        let tests = Vec::from_iter(packages.into_iter().flat_map(|package| test_names::tests(root, package)));
        policy.share_points(tests.iter().map(String::as_str));
        Ok(policy)
    }

    fn read_without_hidden_tests(path: &Path, of_staff: Option<Names>) -> io::Result<Policy> {
        let wrong = |what: String| naming(path)(io::Error::other(what));
        let text = read_text(path).map_err(naming(path))?;
        let mut policy = Policy::parse(&text, of_staff).map_err(wrong)?;
        let beside = |name: &Path| path.parent().unwrap_or(Path::new(".")).join(name);
        policy.secret_paths.extend(policy.secret.is_some().then(|| path.to_owned()));
        if let Some(file) = policy.secret_file.take() {
            if policy.secret.is_some() {
                return Err(wrong("there is both `secret` and `secret_file`: give one of them".into()));
            }
            let file = beside(&file);
            policy.secret = Some(read_text(&file).map_err(naming(&file))?.trim().to_owned());
            policy.secret_paths.push(file);
        }
        policy.hidden = policy.hidden.as_deref().map(beside);
        policy.secret_paths.extend(policy.hidden.clone());
        policy.check().map_err(wrong)?;
        Ok(policy)
    }

    pub(super) fn parse(text: &str, of_staff: Option<Names>) -> Result<Policy, String> {
        /// The key that gives the others their meaning.
        #[derive(Deserialize)]
        struct Choice {
            course: Option<Syllabus>,
        }
        let Choice { course } = typed_toml::parse(text)?;
        let names = of_staff.filter(|names| course.is_none_or(|course| course == names.syllabus()));
        let names = names.or(course.map(Names::of));
        let written: toml::Table = typed_toml::parse(text)?;
        let is_misplaced = |key: &&str| written.get("deadline").is_some_and(|table| table.get(key).is_some());
        if let Some(key) = ["grace_minutes", "time_zone"].into_iter().find(is_misplaced) {
            return Err(format!("`{key}` is in the table `deadline`: write it above the first table"));
        }
        let mut table = written.clone();
        our_names::translate(&mut table, names.as_ref())?;
        // Only errors from the text have the number of their line.
        let mut policy: Policy = match table == written {
            true => typed_toml::parse(text)?,
            false => table.try_into().map_err(|error| error.to_string())?,
        };
        policy.course = names.as_ref().map(Names::syllabus);
        if let Some(course) = policy.course.filter(|_| !written.contains_key("labs")) {
            policy.labs = course.graded().collect();
        }
        Ok(Policy { names, ..policy })
    }
}

/// The course and the names that the staff have chosen for the clone, image or tree at `root`, if any.
pub fn names_of_staff(root: &Path) -> io::Result<Option<Names>> {
    staff_file::release(root)?.map(|release| release.names().map_err(io::Error::other)).transpose()
}
