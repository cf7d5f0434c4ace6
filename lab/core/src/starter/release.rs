//! [`Release`]: what the staff of a course have handed out so far. It is stored in their package, in their container
//! image, and in each student's tree.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::allow_list::RELEASE;
use super::files::{Files, StarterError};
use crate::course::labs::{Lab, Package};
use crate::course::names::Names;
use crate::course::syllabus::Syllabus;

const HEAD: &str =
    "# What your course's staff have released. `cargo lab update` reads it: leave it as it is.\n";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Release {
    pub course: Syllabus,
    /// The released labs, in the order of the course.
    pub labs: Vec<Lab>,
    /// The git repository with the package.
    pub address: Option<String>,
    /// The pages that the staff wrote, which are not fitted to the tree.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) own_pages: Vec<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) names: BTreeMap<String, Vec<Lab>>,
}

impl Release {
    /// The path of the file that holds a release.
    pub const FILE: &str = RELEASE;

    /// The release that these files belong to. `None` if no staff own them.
    pub fn of(files: &Files) -> Result<Option<Release>, StarterError> {
        files.get(RELEASE).map(|text| Release::parse(&String::from_utf8_lossy(text))).transpose()
    }

    pub fn parse(text: &str) -> Result<Release, StarterError> {
        toml::from_str(text).map_err(|error| unreadable(error.message().to_owned()))
    }

    pub(crate) fn write(&self, files: &mut Files) {
        let text = toml::to_string(self).expect("a release consists of texts and lists");
        files.insert(RELEASE.into(), format!("{HEAD}{text}").into_bytes().into());
    }

    pub fn has(&self, package: Package) -> bool {
        self.labs.iter().any(|lab| lab.package() == package)
    }

    /// The labs to grade without a policy. Lab 0 counts only if it is the only released lab.
    pub fn graded(&self) -> Vec<Lab> {
        let graded: Vec<Lab> = self.labs.iter().copied().filter(|lab| lab.is_graded()).collect();
        if graded.is_empty() { self.labs.clone() } else { graded }
    }

    /// Returns an error for the staff if one of the `labs` to grade is not released.
    pub fn check_labs(&self, labs: &[Lab]) -> Result<(), String> {
        let Some(lab) = labs.iter().find(|lab| !self.labs.contains(lab)) else { return Ok(()) };
        Err(format!(
            "lab {lab} is not released, only {}. Choose among these with `labs` or --labs, or \
             change `released` in course.toml. An image must then be built again",
            listed(self.labs.clone())
        ))
    }

    /// The names of the labs, with those of the staff's syllabus.
    pub fn names(&self) -> Result<Names, StarterError> {
        Names::new(self.course, &Vec::from_iter(self.names.clone())).map_err(unreadable)
    }

    /// The command that installs the staff's `cargo lab`, if they have published it.
    pub fn install_command(&self) -> Option<String> {
        self.address.as_ref().map(|address| format!("cargo install --locked --git {address} raft-labs"))
    }

    /// Returns an error if `asked` is another course.
    pub fn check_course(&self, asked: Syllabus) -> Result<(), StarterError> {
        if asked == self.course { Ok(()) } else { Err(StarterError::OtherCourse(self.course.name())) }
    }
}

fn unreadable(why: String) -> StarterError {
    StarterError::Manifest(RELEASE.into(), why)
}

/// Labs as a list for a message.
pub fn listed(labs: impl IntoIterator<Item = Lab>) -> String {
    Vec::from_iter(labs.into_iter().map(Lab::name)).join(", ")
}
