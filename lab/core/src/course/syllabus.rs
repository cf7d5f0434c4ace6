//! [`Syllabus`]: the labs of one course, in its order. The courses are those that the labs' `lab.toml` files name.

use std::collections::BTreeSet;
use std::path::Path;
use std::str::FromStr;
use std::sync::LazyLock;
use std::{fmt, io};

use clap::builder::PossibleValue;
use serde::{Deserialize, Deserializer, Serialize};
use test_index::{COURSE_FILE, CourseFile};

use super::labs::{DEFAULT_COURSE, Lab, Package};
use super::names::Names;
use crate::system::files::naming;

/// The labs of a course. Users name it by a year, as in `--course 2026`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Syllabus(&'static str);

/// The default course comes first.
static ALL: LazyLock<Vec<Syllabus>> = LazyLock::new(|| {
    let others: BTreeSet<&str> =
        Package::all().flat_map(Package::courses).filter(|name| *name != DEFAULT_COURSE).collect();
    [DEFAULT_COURSE].into_iter().chain(others).map(Syllabus).collect()
});

impl Syllabus {
    /// The course of a tree or a policy that names none.
    pub const DEFAULT: Syllabus = Syllabus(DEFAULT_COURSE);

    pub fn all() -> impl Iterator<Item = Syllabus> {
        ALL.iter().copied()
    }

    /// The course of the tree at `root`. Returns an error if the tree names one that this program does not know.
    pub fn of_tree(root: &Path) -> io::Result<Syllabus> {
        let file = CourseFile::read(root).map_err(naming(&root.join(COURSE_FILE)))?;
        let Some(file) = file else { return Ok(Syllabus::DEFAULT) };
        file.name.parse().map_err(|why| {
            let remedy = "Install a newer `cargo lab`, or choose a course with `cargo lab update --course`";
            io::Error::other(format!("{}: {why}. {remedy}", root.join(COURSE_FILE).display()))
        })
    }

    /// The file that records in a tree which course it belongs to. A tree of the default course has none.
    pub fn file(self) -> Option<CourseFile> {
        Names::of(self).file()
    }

    pub fn name(self) -> &'static str {
        self.0
    }

    /// The number of a package's labs in this course, if it has them.
    pub fn number(self, package: Package) -> Option<u32> {
        package.numbering_in(self.0).map(|place| place.number)
    }

    pub fn has(self, package: Package) -> bool {
        self.number(package).is_some()
    }

    /// The labs, in the order in which students do them.
    pub fn labs(self) -> impl Iterator<Item = Lab> {
        let mut labs: Vec<Lab> = Lab::all().filter(|lab| self.has(lab.package())).collect();
        let name = |lab: Lab| self.mit_name(lab).unwrap_or(lab.name());
        labs.sort_by_key(|lab| (self.number(lab.package()), lab.is_optional(), name(*lab)));
        labs.into_iter()
    }

    /// The labs that a policy of this course grades by default: all except exercises and optional labs.
    pub fn graded(self) -> impl Iterator<Item = Lab> {
        self.labs().filter(|lab| lab.is_graded())
    }

    /// The labs of all courses, those of this one first and in its order. The staff's tree has them all.
    pub fn labs_then_others(self) -> impl Iterator<Item = Lab> {
        self.labs().chain(Lab::all().filter(move |lab| !self.has(lab.package())))
    }

    /// MIT's name for a lab in this course, unless it is the same as ours.
    pub fn mit_name(self, lab: Lab) -> Option<&'static str> {
        let part = Lab::all().filter(|it| it.package() == lab.package()).position(|it| it == lab)?;
        let name = lab.package().numbering_in(self.0)?.mit.get(part)?;
        (name != lab.name()).then_some(name)
    }

    /// A lab's name with MIT's beside it, such as `2A (MIT's 3A)`.
    pub fn label(self, lab: Lab) -> String {
        self.mit_name(lab).map_or(lab.to_string(), |mit| format!("{lab} (MIT's {mit})"))
    }

    /// If `typed` is MIT's name for a lab of this course and not ours, a sentence that gives ours.
    pub fn translation(self, typed: &str) -> Option<String> {
        let names = self.labs().filter_map(|lab| Some((self.mit_name(lab)?.to_owned(), lab.to_string())));
        CourseFile { name: self.0.to_owned(), names: names.collect() }.translation(typed)
    }

    /// The one lab of this course that has this name, ours or MIT's. The error says which labs there are.
    pub fn lab(self, name: &str) -> Result<Lab, String> {
        let names = Names::of(self);
        match &names.labs(name)?[..] {
            [lab] => Ok(*lab),
            labs => Err(format!("`{name}` stands for several labs: {}", names.list(labs.iter().copied()))),
        }
    }
}

impl fmt::Display for Syllabus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

impl FromStr for Syllabus {
    type Err = String;

    fn from_str(name: &str) -> Result<Syllabus, String> {
        Syllabus::all().find(|it| it.0 == name).ok_or_else(|| {
            let known = Vec::from_iter(Syllabus::all().map(Syllabus::name)).join(", ");
            format!("`{name}` is not a course; courses are {known}")
        })
    }
}

/// A year may be written with or without quotes.
impl<'de> Deserialize<'de> for Syllabus {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Syllabus, D::Error> {
        let value = toml::Value::deserialize(from)?;
        value.as_str().map_or(value.to_string(), str::to_owned).parse().map_err(serde::de::Error::custom)
    }
}

impl clap::ValueEnum for Syllabus {
    fn value_variants<'a>() -> &'a [Syllabus] {
        &ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let labs = Vec::from_iter(self.labs().map(Lab::name)).join(", ");
        Some(PossibleValue::new(self.0).help(format!("labs {labs}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_course_has_the_labs_of_the_first_release() {
        let labs: Vec<String> = Syllabus::DEFAULT.labs().map(|lab| Syllabus::DEFAULT.label(lab)).collect();
        assert_eq!(labs.join(" "), "L0 2A 2B 2C 2D 2E 3A 3B 4A 4B");
        assert_eq!(Vec::from_iter(Lab::graded().map(Lab::name)).join(" "), "2A 2B 2C 2D 3A 3B 4A 4B");
        assert!(Lab::graded().eq(Syllabus::DEFAULT.graded()));
    }

    #[test]
    fn mits_names_are_translated_and_labs_of_other_courses_refused() {
        let present: Syllabus = "2026".parse().unwrap();
        assert_eq!(present.label(present.lab("2b").unwrap()), "2B (MIT's 3B)");
        assert_eq!(present.lab("3a"), "2A".parse());
        assert!(present.lab("3").unwrap_err().contains("several labs"));
        assert!(present.lab("2z").unwrap_err().starts_with("`2z` is not a lab; labs are L0, "));
        assert!(Syllabus::DEFAULT.lab("3a").is_ok());
        assert!("2062".parse::<Syllabus>().unwrap_err().contains("courses are 2023, 2026"));
    }

    #[test]
    fn a_lab_comes_after_those_that_it_builds_on() {
        for syllabus in Syllabus::all() {
            let packages: Vec<Package> = syllabus.labs().map(Lab::package).collect();
            for (place, package) in packages.iter().enumerate() {
                let missing = package.builds_on().find(|it| !packages[..place].contains(it));
                assert_eq!(missing, None, "before {} in course {syllabus}", package.name());
            }
        }
    }

    #[test]
    fn a_tree_names_its_course_in_a_file() {
        let place = tempfile::tempdir().unwrap();
        let with = |text: &str| {
            std::fs::write(place.path().join(COURSE_FILE), text).unwrap();
            Syllabus::of_tree(place.path()).map(Syllabus::name).map_err(|error| error.to_string())
        };
        assert_eq!(Syllabus::of_tree(place.path()).unwrap(), Syllabus::DEFAULT);
        let text = "2026".parse::<Syllabus>().unwrap().file().unwrap().to_string();
        assert_eq!(with(&format!("\u{feff}{}", text.replace('\n', "\r\n"))), Ok("2026"));
        assert!(with("course = 2062").unwrap_err().contains(".course: `2062` is not a course"));
        assert!(with("").unwrap_err().contains("names no course"));
    }
}
