//! [`Combiner`]: makes one correct solution of several variants and habits, such as `plain+copies-log+clerk-3s`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use lab_core::course::labs::Lab;
use lab_core::starter::student_files::student_dirs;
use lab_core::starter::tokio;
use lab_core::system::files::digest;
use lab_core::system::files::naming;
use labgrade_shared::tree::Tree;
use labgrade_shared::variant::Variant;
use serde::Deserialize;

use super::habit::Habit;
use super::solution::REFERENCE;
use crate::variants;

/// `draw-7` is the name of the combination that seed 7 draws.
pub(super) const DRAWN: &str = "draw-";

pub(super) struct Combiner {
    /// The reference solution comes first.
    variants: Vec<Variant>,
    habits: Vec<Habit>,
    draw_file: PathBuf,
}

/// The contents of `draw.toml`.
#[derive(Deserialize)]
struct Draw {
    choices: Vec<Vec<String>>,
}

#[derive(Clone, Copy)]
enum Part<'a> {
    Variant(&'a Variant),
    Habit(&'a Habit),
}

/// The parts that have been applied so far.
#[derive(Clone)]
struct Combination<'a> {
    reference: &'a Tree,
    tree: Tree,
    names: Vec<&'a str>,
    variants: Vec<&'a Variant>,
    /// The design of each directory of sources that has been replaced.
    designs: BTreeMap<&'static str, &'a str>,
}

impl Combiner {
    /// Reads the habits of the course at `root`.
    pub(super) fn read(root: &Path, reference: &Tree, variants: &[Variant]) -> io::Result<Combiner> {
        let directory = root.join("staff/habits");
        Ok(Combiner {
            variants: [&[variants::reference(reference.clone())], variants].concat(),
            habits: Habit::read_all(&directory)?,
            draw_file: directory.join("draw.toml"),
        })
    }

    /// The names of the reference solution, the variants and the habits.
    pub(super) fn names(&self) -> Vec<String> {
        let variants = self.variants.iter().map(|variant| variant.name.clone());
        variants.chain(self.habits.iter().map(|habit| habit.name.clone())).collect()
    }

    /// The solution with this name. Its `differs_in` names all its parts.
    pub(super) fn named(&self, name: &str) -> io::Result<Variant> {
        if let Some(seed) = name.strip_prefix(DRAWN).and_then(|seed| seed.parse().ok()) {
            return self.draw(seed)?.finish(name);
        }
        let mut parts = self.parts(name)?;
        // A design replaces whole files, so the habits come last.
        parts.sort_by_key(|part| matches!(part, Part::Habit(_)));
        if let Part::Habit(habit) = parts[0] {
            parts.insert(0, self.part(&habit.designs[0])?);
        }
        self.empty().with(&parts).map_err(io::Error::other)?.finish(name)
    }

    /// Each variant but the reference solution, with the labs that it changes.
    pub(super) fn single_variants(&self) -> io::Result<Vec<Variant>> {
        let single = |variant: &Variant| {
            let mut variant = self.named(&variant.name)?;
            variants::keep_changed_labs(&mut variant, &self.variants[0].tree);
            Ok(variant)
        };
        self.variants[1..].iter().map(single).collect()
    }

    /// Each habit on each of its designs, with the labs that the habit changes. Sorted by design, which saves builds.
    pub(super) fn single_habits(&self) -> io::Result<Vec<Variant>> {
        let mut all = Vec::new();
        for habit in &self.habits {
            for design in &habit.designs {
                let mut variant = self.named(&format!("{design}+{}", habit.name))?;
                variants::keep_changed_labs(&mut variant, &self.named(design)?.tree);
                all.push(variant);
            }
        }
        all.sort_by_key(|variant| variant.name.clone());
        Ok(all)
    }

    fn draw(&self, seed: u64) -> io::Result<Combination<'_>> {
        let in_file = naming(&self.draw_file);
        let text = fs::read_to_string(&self.draw_file).map_err(&in_file)?;
        let draw: Draw = toml::from_str(&text).map_err(io::Error::other).map_err(&in_file)?;
        let mut combination = self.empty();
        for entries in &draw.choices {
            // The pick depends only on the seed and this list, so an edit of another list does not change it.
            let list = entries.join(" ");
            let rank = |place: &usize| digest([format!("{seed} {place} {list}").as_bytes()]);
            let picked = (0..entries.len()).min_by_key(rank);
            for (place, entry) in entries.iter().enumerate().filter(|(_, entry)| !entry.is_empty()) {
                // An unknown name is an error with every seed.
                let parts = self.parts(entry).map_err(&in_file)?;
                if Some(place) == picked {
                    combination = combination.clone().with(&parts).unwrap_or(combination);
                }
            }
        }
        Ok(combination)
    }

    fn parts(&self, names: &str) -> io::Result<Vec<Part<'_>>> {
        names.split('+').map(|name| self.part(name)).collect()
    }

    fn part(&self, name: &str) -> io::Result<Part<'_>> {
        let variant = self.variants.iter().find(|variant| variant.name == name).map(Part::Variant);
        let habit = self.habits.iter().find(|habit| habit.name == name).map(Part::Habit);
        variant.or(habit).ok_or_else(|| io::Error::other(format!("there is no variant or habit {name:?}")))
    }

    fn empty(&self) -> Combination<'_> {
        let reference = &self.variants[0].tree;
        Combination {
            reference,
            tree: reference.clone(),
            names: Vec::new(),
            variants: Vec::new(),
            designs: BTreeMap::new(),
        }
    }
}

impl<'a> Combination<'a> {
    fn with(mut self, parts: &[Part<'a>]) -> Result<Self, String> {
        for part in parts {
            let (name, applied) = match *part {
                Part::Variant(variant) => (&variant.name, self.add_variant(variant)),
                Part::Habit(habit) => (&habit.name, self.add_habit(habit)),
            };
            applied.map_err(|why| format!("{name} does not fit {}: {why}", self.names.join("+")))?;
            self.names.push(name);
        }
        Ok(self)
    }

    fn add_variant(&mut self, variant: &'a Variant) -> Result<(), String> {
        self.variants.push(variant);
        if let Some(diff) = &variant.diff {
            return self.tree.apply(diff);
        }
        for directory in student_dirs() {
            if !variant.tree.differs_under(directory, self.reference) {
                continue;
            }
            if self.tree.differs_under(directory, self.reference) {
                return Err(format!("both change {directory}"));
            }
            self.tree.replace(directory, &variant.tree);
            self.designs.insert(directory, variant.based_on.as_ref().unwrap_or(&variant.name));
        }
        Ok(())
    }

    fn add_habit(&mut self, habit: &Habit) -> Result<(), String> {
        habit.apply(&mut self.tree, |file| {
            let replaced = self.designs.iter().find(|(directory, _)| Path::new(file).starts_with(directory));
            replaced.map_or(REFERENCE, |(_, design)| *design)
        })
    }

    /// Whether one variant solves the lab, and so does each that has changed the lab's own crate.
    fn solves(&self, lab: Lab) -> bool {
        let (solving, others): (Vec<&Variant>, Vec<&Variant>) =
            self.variants.iter().partition(|variant| variant.labs.contains(&lab));
        let changes =
            |variant: &&Variant| variant.tree.differs_under(lab.package().sources(), self.reference);
        !solving.is_empty() && !others.iter().any(changes)
    }

    fn finish(mut self, name: &str) -> io::Result<Variant> {
        tokio::add_where_used(&mut self.tree.files).map_err(io::Error::other)?;
        let labs = Lab::all().filter(|lab| self.solves(*lab)).collect();
        let based_on = self.variants.iter().find_map(|variant| variant.based_on.clone());
        Ok(Variant { based_on, ..variants::new(name, self.names.join("+"), labs, self.tree) })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::catalogue::Catalogue;
    use super::*;
    use labgrade_shared::tree::tree;

    fn course(root: &Path) -> Combiner {
        let put = |name: &str, text: &str| lab_core::stand_in::put(&root.join("staff"), name, text);
        let about = "Why it is right: it is\nDiffers in: little\n";
        put("mutants/README.md", "");
        put("solutions/whole/variant.txt", &format!("Variant: whole\n{about}Labs: 2A\n"));
        put("solutions/whole/raft/src/a.rs", "x\ny\n");
        put("solutions/small.txt", &format!("Variant: small\n{about}In: raft/src/a.rs\n-b\n+B\n"));
        let changes =
            "In: raft/src/a.rs\n-a\n+A\nIn: raft/src/a.rs@whole\n-x\n+X\nIn: kvraft/src/k.rs\n-k\n+K\n";
        put("habits/both.txt", &format!("{about}{changes}"));
        put("habits/only.txt", &format!("{about}In: raft/src/a.rs@whole\n-y\n+Y\n"));
        put("habits/draw.toml", r#"choices = [["whole", "small"], ["", "both"], ["only"]]"#);
        let reference = tree(&[("raft/src/a.rs", "a\nb\n"), ("kvraft/src/k.rs", "k\n")]);
        Combiner::read(root, &reference, &Catalogue::read(root, &reference).unwrap().variants).unwrap()
    }

    #[test]
    fn a_habit_changes_each_crate_in_the_form_for_its_design() {
        let combiner = course(tempfile::tempdir().unwrap().path());
        for (name, raft, kvraft) in
            [("small+both", "A\nB\n", "K\n"), ("both+whole+only", "X\nY\n", "K\n"), ("only", "x\nY\n", "k\n")]
        {
            let expected = tree(&[("raft/src/a.rs", raft), ("kvraft/src/k.rs", kvraft)]);
            assert_eq!(combiner.named(name).unwrap().tree, expected, "{name}");
        }
        let singles = combiner.single_habits().unwrap().into_iter().map(|variant| variant.name);
        assert_eq!(Vec::from_iter(singles), ["reference+both", "whole+both", "whole+only"]);
    }

    #[test]
    fn parts_that_do_not_fit_are_errors() {
        let combiner = course(tempfile::tempdir().unwrap().path());
        let error = |name| combiner.named(name).unwrap_err().to_string();
        assert_eq!(error("small+only"), "only does not fit small: it is written only for whole");
        assert_eq!(error("small+whole"), "whole does not fit small: both change raft/src");
        assert!(error("both+both").ends_with("both.txt:3: raft/src/a.rs has these lines 0 times, not once"));
        assert_eq!(error("small+"), "there is no variant or habit \"\"");
    }

    #[test]
    fn a_combination_lacks_the_labs_that_the_design_of_their_crate_lacks() {
        let combiner = course(tempfile::tempdir().unwrap().path());
        let labs = |name| Vec::from_iter(combiner.named(name).unwrap().labs.into_iter().map(Lab::name));
        assert_eq!(labs("whole+both"), ["2A"]);
        assert_eq!(labs("reference+whole"), ["2A", "3A", "3B"]);
    }

    /// A draw skips what does not fit, so a habit that has gone stale would drop out in silence.
    #[test]
    fn our_habits_apply_and_each_entry_of_our_draw_comes_up() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let mut reference = Tree::default();
        for directory in student_dirs() {
            let files = Tree::of_directory(&root.join(directory)).unwrap().files;
            reference
                .files
                .extend(files.into_iter().map(|(name, text)| (format!("{directory}/{name}"), text)));
        }
        let variants = Catalogue::read(&root, &reference).unwrap().variants;
        let combiner = Combiner::read(&root, &reference, &variants).unwrap();
        combiner.single_habits().unwrap();
        let draw: Draw = toml::from_str(&fs::read_to_string(&combiner.draw_file).unwrap()).unwrap();
        let mut missing = BTreeSet::from_iter(draw.choices.concat());
        let is_complete = (1..1000).any(|seed| {
            let name = combiner.draw(seed).unwrap().names.join("+");
            missing.retain(|entry| !name.contains(entry));
            missing.is_empty()
        });
        assert!(is_complete, "never drawn: {missing:?}");
    }

    #[test]
    fn draws_cover_all_that_fit_and_their_names_repeat_them() {
        let place = tempfile::tempdir().unwrap();
        let combiner = course(place.path());
        let mut names = BTreeSet::new();
        for seed in 1..30 {
            let drawn = combiner.named(&format!("draw-{seed}")).unwrap();
            assert_eq!(combiner.named(&drawn.differs_in).unwrap().tree, drawn.tree);
            names.insert(drawn.differs_in);
        }
        assert_eq!(Vec::from_iter(names), ["small", "small+both", "whole+both+only", "whole+only"]);
        fs::write(&combiner.draw_file, r#"choices = [["whole", "smell"]]"#).unwrap();
        assert!(combiner.named("draw-1").unwrap_err().to_string().contains("\"smell\""));
    }
}
