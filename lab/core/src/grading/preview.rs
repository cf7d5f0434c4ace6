//! [`Preview`]: what the grader would say if a student handed in their tree as it is, by the grader's own checks.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::Path;

use super::forbidden_code::ForbiddenCode;
use super::submission::{Content, Handout, SKIPPED, Submission, leads_to_student_dir};
use crate::course::labs::Package;
use crate::course::staff_file;
use crate::starter::checksums::LIST;
use crate::starter::student_files::is_student_file;
use crate::system::files::naming;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Preview {
    /// The reason why the grader would not accept the tree.
    pub refusal: Option<String>,
    /// The code that it would not compile.
    pub forbidden: ForbiddenCode,
    /// The changes that it would ignore, or the reason why they are not known.
    pub notes: Vec<String>,
    /// Whether the student has added a dependency, which the grader does not have.
    pub adds_crates: bool,
}

impl Preview {
    /// Checks the tree at `root`.
    pub fn of(root: &Path) -> Preview {
        Preview::read(root).unwrap_or_else(|error| Preview {
            notes: vec![format!("(the project could not be checked: {error})")],
            ..Preview::default()
        })
    }

    /// Like [`Preview::of`], but empty for a learner without staff, who hands nothing in.
    pub fn in_course(root: &Path) -> Preview {
        if staff_file::has_staff(root) { Preview::of(root) } else { Preview::default() }
    }

    fn read(root: &Path) -> io::Result<Preview> {
        let sums = checksums(root)?;
        let has_list = sums.is_some();
        let handout = Handout::Checksums(sums.unwrap_or_default());
        let mut files = Vec::new();
        let is_wanted = |name: &str| {
            is_student_file(name) || leads_to_student_dir(name) || has_list && handout.concerns(name)
        };
        collect(root, "", &is_wanted, &mut files)?;
        files.sort_by(|one, other| one.0.cmp(&other.0));
        let taken = Submission::of_tree(files.iter().map(|(name, is)| (name.as_str(), is)), &handout);
        let mut preview = match taken {
            Ok(mut taken) => {
                let forbidden = taken.check_code();
                Preview { refusal: None, forbidden, notes: taken.notes, adds_crates: taken.adds_crates }
            }
            Err(refusal) => Preview { refusal: Some(refusal.to_string()), ..Preview::default() },
        };
        // The course's own repository has no list, and nobody hands it in.
        if !has_list && !root.join("staff").is_dir() {
            preview.notes.push(format!(
                "({LIST} is missing, so your changes to the course's files are not known here; `lab update` \
                 restores it)"
            ));
        }
        Ok(preview)
    }

    /// Whether the grader would give no points for the labs of this package.
    pub fn refuses(&self, package: Package) -> bool {
        self.refusal.is_some() || self.forbidden.refusal_of(package).is_some()
    }

    /// The text for the student. `None` if the grader has nothing to say.
    pub fn text(&self) -> Option<String> {
        let indented = |text: &str| text.lines().map(|line| format!("\n  {line}")).collect::<String>();
        let refusal =
            self.refusal.iter().map(|why| format!("The grader would refuse this project:{}", indented(why)));
        let forbidden = self
            .forbidden
            .refusal()
            .map(|why| format!("The grader would refuse the labs that need this code:{}", indented(&why)));
        let notes = (!self.notes.is_empty()).then(|| {
            format!(
                "If you handed in this project, the grader would say:{}",
                indented(&self.notes.join("\n"))
            )
        });
        Some(refusal.chain(forbidden).chain(notes).collect::<Vec<_>>().join("\n"))
            .filter(|text| !text.is_empty())
    }
}

/// The checksums of the files that the labs wrote into the tree at `root`, by name. `None` if it has no list.
pub fn checksums(root: &Path) -> io::Result<Option<BTreeMap<String, String>>> {
    let path = root.join(LIST);
    match fs::read_to_string(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        text => Ok(Some(parse_checksums(&text.map_err(naming(&path))?))),
    }
}

pub fn parse_checksums(list: &str) -> BTreeMap<String, String> {
    let line = |line: &str| {
        let (sum, name) = line.split_once(' ')?;
        (sum.len() == 8).then(|| (name.to_owned(), sum.to_owned()))
    };
    list.lines().filter_map(line).collect()
}

/// Reads the wanted files below the directory `at`, which is empty or ends with `/`. Follows no link.
fn collect(
    root: &Path,
    at: &str,
    is_wanted: &dyn Fn(&str) -> bool,
    files: &mut Vec<(String, Content)>,
) -> io::Result<()> {
    let directory = root.join(at);
    let entries = match fs::read_dir(&directory) {
        Ok(entries) => entries,
        // Another directory may belong to a container's user, and is no part of the labs.
        Err(_)
            if !at.is_empty() && !is_student_file(at) && !leads_to_student_dir(at.trim_end_matches('/')) =>
        {
            return Ok(());
        }
        Err(error) => return Err(naming(&directory)(error)),
    };
    for entry in entries {
        let entry = entry?;
        let last = entry.file_name().to_string_lossy().into_owned();
        let (name, kind) = (format!("{at}{last}"), entry.file_type()?);
        if kind.is_dir() {
            // A module may be called `target`.
            if is_student_file(&name) || !SKIPPED.contains(&&*last) {
                collect(root, &format!("{name}/"), is_wanted, files)?;
            }
        } else if is_wanted(&name) {
            match kind.is_file().then(|| File::open(entry.path())) {
                None => files.push((name, Content::NotAFile)),
                Some(Ok(mut file)) => files.push((name, Content::read(&mut file))),
                // Editors write temporary files and remove them again.
                Some(Err(error)) if error.kind() == io::ErrorKind::NotFound => {}
                Some(Err(error)) => files.push((name, Content::Unread(error.to_string()))),
            }
        }
    }
    Ok(())
}
