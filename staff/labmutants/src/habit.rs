//! [`Habit`]: a small, harmless change in `staff/habits`, written for one or several designs.
//!
//! A design is the reference solution, or a variant with sources of its own. A habit is a record in which
//! `In: FILE@DESIGN` names the design of a change. Without `@`, the change is for the reference solution.

use std::path::Path;
use std::{fs, io};

use labgrade_shared::header::{Header, text_of};
use labgrade_shared::records;
use labgrade_shared::tree::Tree;
use labgrade_shared::variant::{entries, stem};

use super::solution::REFERENCE;

pub(super) struct Habit {
    pub(super) name: String,
    /// The designs that it has changes for, in the order of the file. Never empty.
    pub(super) designs: Vec<String>,
    record: String,
}

fn file_and_design(place: &str) -> (&str, &str) {
    place.split_once('@').unwrap_or((place, REFERENCE))
}

impl Habit {
    /// Reads the habits in `directory`, which need not exist.
    pub(super) fn read_all(directory: &Path) -> io::Result<Vec<Habit>> {
        let paths = if directory.is_dir() { entries(directory)? } else { Vec::new() };
        let mut habits = Vec::new();
        for path in paths.iter().filter(|path| path.extension() == Some("txt".as_ref())) {
            let habit = Habit::parse(stem(path), fs::read_to_string(path)?);
            habits.push(habit.map_err(|mistake| io::Error::other(format!("{}{mistake}", path.display())))?);
        }
        Ok(habits)
    }

    fn parse(name: String, text: String) -> Result<Habit, String> {
        let record = records::parse_one(&text)?;
        let fields = ["Why it is right", "Differs in"];
        let mut header = Header::read(&record.header, 1, &fields)?;
        for field in fields {
            header.take(field, text_of)?;
        }
        let mut designs: Vec<String> = Vec::new();
        for (_, design) in record.files().map(file_and_design) {
            if !designs.iter().any(|known| known == design) {
                designs.push(design.to_owned());
            }
        }
        if designs.is_empty() {
            return Err(": it has no `In:`".to_owned());
        }
        Ok(Habit { name, designs, record: text })
    }

    /// Makes the changes for the designs in `tree`. `design_of` returns the design that a file comes from.
    /// Returns an error if there is no such change, or if its lines are gone.
    pub(super) fn apply<'a>(
        &self,
        tree: &mut Tree,
        design_of: impl Fn(&str) -> &'a str,
    ) -> Result<(), String> {
        let record = records::parse_one(&self.record)?.filter_map_files(|place| {
            let (file, design) = file_and_design(place);
            (design_of(file) == design).then_some(file)
        });
        if record.files().next().is_none() {
            return Err(format!("it is written only for {}", self.designs.join(", ")));
        }
        let diff = record.diff(tree).map_err(|mistake| format!("{}.txt{mistake}", self.name))?;
        tree.apply(&diff)
    }
}
