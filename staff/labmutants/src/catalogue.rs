//! Reads the mutants in `staff/mutants`, with the correct variants that some of them change.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use lab_core::course::labs::Lab;
use labgrade_shared::header::{Header, header_and_diff, labs_of, text_of};
use labgrade_shared::records;
use labgrade_shared::tree::Tree;
use labgrade_shared::variant::{Variant, entries, stem};
use serde::{Deserialize, Serialize};

const MUTANTS: &str = "staff/mutants";

/// The kind of a solution: the kind of its bug, or `Correct`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum SolutionKind {
    /// Something wrong may become visible.
    Safety,
    /// Something necessary may never happen.
    Liveness,
    /// The code works, but at too high a cost.
    Efficiency,
    /// The change is not a bug in this solution.
    Equivalent,
    #[default]
    Correct,
}

/// A solution with one planted bug. Most fields come from the header of its record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Mutant {
    /// The name of the record, or that of a patch file without `.patch`.
    pub(crate) id: String,
    /// The bug's number in the catalogue.
    pub(crate) number: u32,
    /// The correct variant that the mutant changes. `None` for the reference solution.
    pub(crate) variant: Option<String>,
    pub(crate) bug: String,
    pub(crate) rule: String,
    paper: String,
    student_sees: String,
    pub(crate) kind: SolutionKind,
    /// The reason for the kind. Always present for an equivalent mutant.
    pub(super) argument: String,
    /// The labs whose suites must kill the mutant. Never empty. The mutant's own lab comes first.
    pub(crate) labs: Vec<Lab>,
    expect: Option<String>,
    /// Words of the warning that reports the bug, if no test fails for it.
    pub(crate) warning: Option<String>,
    #[serde(skip)]
    pub(crate) diff: String,
}

/// Parses a kind, such as `safety` or `equivalent: the reason`.
fn kind_of(value: &str) -> Result<(SolutionKind, String), String> {
    let end = value.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(value.len());
    let (word, rest) = value.split_at(end);
    let kind = match word {
        "safety" => SolutionKind::Safety,
        "liveness" => SolutionKind::Liveness,
        "efficiency" => SolutionKind::Efficiency,
        "equivalent" => SolutionKind::Equivalent,
        _ => {
            return Err(format!(
                "{word:?} is not a kind; the kinds are safety, liveness, efficiency, equivalent"
            ));
        }
    };
    let argument = rest.trim_matches(|c: char| c.is_whitespace() || ":;,-()".contains(c)).to_owned();
    if kind == SolutionKind::Equivalent && argument.is_empty() {
        return Err("the reason why the mutant is equivalent must follow the word".into());
    }
    Ok((kind, argument))
}

impl Mutant {
    /// Parses a mutant called `name`, whose header begins at line `first` of its file.
    fn parse(name: &str, first: usize, header: &str, diff: &str) -> Result<Mutant, String> {
        let (stem, variant) = name.split_once('@').map_or((name, None), |(stem, of)| (stem, Some(of.into())));
        let number = stem.split_once('-').and_then(|(number, _)| number.parse().ok());
        let number = number.ok_or(": the name is not NN-short-name.patch, NN a number")?;
        if diff.is_empty() {
            return Err(": there is no diff in it".to_owned());
        }
        let names = ["Bug", "Rule", "Paper", "Student sees", "Kind", "Labs", "Expect", "Warning"];
        let mut header = Header::read(header, first, &names)?;
        let (kind, argument) = header.take("Kind", kind_of)?;
        Ok(Mutant {
            id: name.to_owned(),
            number,
            variant,
            kind,
            argument,
            labs: header.take("Labs", labs_of)?,
            bug: header.take("Bug", text_of)?,
            rule: header.take("Rule", text_of)?,
            paper: header.take("Paper", text_of)?,
            student_sees: header.take("Student sees", text_of)?,
            expect: header.optional("Expect", text_of)?,
            warning: header.optional("Warning", text_of)?,
            diff: diff.to_owned(),
        })
    }

    /// The sources with the bug: those of the variant that the mutant is for, or of the reference solution.
    pub(crate) fn tree(&self, solution: &Tree, variants: &[Variant]) -> Result<Tree, String> {
        let of_variant = variants.iter().find(|variant| Some(&variant.name) == self.variant.as_ref());
        let mut tree = of_variant.map_or(solution, |variant| &variant.tree).clone();
        tree.apply(&self.diff)?;
        Ok(tree)
    }
}

/// All mutants and variants, sorted by number and name.
pub(crate) struct Catalogue {
    pub(crate) mutants: Vec<Mutant>,
    pub(crate) variants: Vec<Variant>,
}

impl Catalogue {
    /// Adds Raft's safety mutants to the variants that ask for them, if the patch fits and the variant has no
    /// such mutant of its own. Returns the mutants that do not fit, with the names of the variants.
    pub(crate) fn spread(&mut self) -> Vec<String> {
        let known: BTreeSet<String> = self.mutants.iter().map(|mutant| mutant.id.clone()).collect();
        let (mut fitting, mut others) = (Vec::new(), Vec::new());
        for variant in self.variants.iter().filter(|variant| variant.mutants) {
            for mutant in
                self.mutants.iter().filter(|it| it.variant.is_none() && it.kind == SolutionKind::Safety)
            {
                let id = format!("{}@{}", mutant.id, variant.name);
                if mutant.labs[0].package().name() != "raft" || known.contains(&id) {
                    continue;
                }
                if !variant.except.contains(&mutant.number)
                    && variant.tree.clone().apply(&mutant.diff).is_ok()
                {
                    let mut labs = mutant.labs.clone();
                    // An optional lab fails on a variant that lacks it, with or without the bug.
                    labs.retain(|lab| !lab.is_optional() || variant.labs.contains(lab));
                    fitting.push(Mutant { id, variant: Some(variant.name.clone()), labs, ..mutant.clone() });
                } else {
                    others.push(id);
                }
            }
        }
        self.mutants.extend(fitting);
        self.sort();
        others
    }

    /// The patch of the mutant with this name or number, or of the correct variant with this name.
    pub(super) fn diff_of(&self, asked: &str) -> Option<&str> {
        let is_asked = |mutant: &&Mutant| {
            mutant.id == asked || mutant.variant.is_none() && asked.parse() == Ok(mutant.number)
        };
        match self.mutants.iter().find(is_asked) {
            Some(mutant) => Some(&mutant.diff),
            None => self.variants.iter().find(|variant| variant.name == asked)?.diff.as_deref(),
        }
    }

    pub(super) fn sort(&mut self) {
        self.mutants.sort_by(|a, b| (a.number, &a.id).cmp(&(b.number, &b.id)));
    }

    /// Reads the course at `root`. `solution` is the reference solution, on which variants are based. If files
    /// contain mistakes, the error lists all of them.
    pub(crate) fn read(root: &Path, solution: &Tree) -> io::Result<Catalogue> {
        let (variants, mut mistakes) = Variant::read_all(root, solution)?;
        let mut catalogue = Catalogue { mutants: Vec::new(), variants };
        for path in mutant_paths(&root.join(MUTANTS))? {
            let read = match path.extension().and_then(|extension| extension.to_str()) {
                Some("patch") => {
                    let text = fs::read_to_string(&path)?;
                    let (header, diff) = header_and_diff(&text);
                    vec![Mutant::parse(&stem(&path), 1, header, diff)]
                }
                Some("records") => recorded(&fs::read_to_string(&path)?, solution, &catalogue.variants),
                _ => continue,
            };
            for mutant in read {
                let is_known = |name: &String| catalogue.variants.iter().any(|it| it.name == *name);
                let mistake = match mutant {
                    Ok(mutant) if mutant.variant.as_ref().is_none_or(is_known) => {
                        catalogue.mutants.push(mutant);
                        continue;
                    }
                    Ok(mutant) => {
                        format!(": there is no correct variant {:?}", mutant.variant.unwrap_or_default())
                    }
                    Err(mistake) => mistake,
                };
                mistakes.push(format!("{}{mistake}", path.display()));
            }
        }
        catalogue.sort();
        if mistakes.is_empty() { Ok(catalogue) } else { Err(io::Error::other(mistakes.join("\n"))) }
    }
}

/// The files in the folder of each lab, and those directly in `mutants`, where a course may keep its own. Other
/// folders, such as `fresh`, hold no mutants.
fn mutant_paths(mutants: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for path in entries(mutants)? {
        if !path.is_dir() {
            paths.push(path);
        } else if stem(&path).parse::<Lab>().is_ok() {
            paths.extend(entries(&path)?);
        }
    }
    Ok(paths)
}

/// The mutants in a file of records.
fn recorded(text: &str, solution: &Tree, variants: &[Variant]) -> Vec<Result<Mutant, String>> {
    let mutant = |record: &records::Record<'_>| {
        let of = record.name.split_once('@').map(|(_, variant)| variant);
        let variant = variants.iter().find(|variant| Some(variant.name.as_str()) == of);
        let diff = record.diff(variant.map_or(solution, |variant| &variant.tree))?;
        // The header begins after the line with the name.
        Mutant::parse(record.name, record.line + 1, &record.header, &diff)
    };
    records::parse(text).map_or_else(|mistake| vec![Err(mistake)], |all| all.iter().map(mutant).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use labgrade_shared::tree::tree;

    const HEADER: &str = "\
Bug: counts copies of old entries
Rule: commit-own-term
Paper: 5.4.2,
  figure 8
Student sees: different commands at one index
Kind: safety
Labs: 2B, 2C

";
    const DIFF: &str = "diff --git a/raft/src/a.rs b/raft/src/a.rs\n\
                        --- a/raft/src/a.rs\n+++ b/raft/src/a.rs\n@@ -1 +1 @@\n-a\n+b\n";

    #[test]
    fn a_good_patch_is_read() {
        let mutant = Mutant::parse("19-old-entry@lock-step", 1, HEADER, DIFF).unwrap();
        assert_eq!((mutant.number, mutant.variant.as_deref()), (19, Some("lock-step")));
        assert_eq!((mutant.id.as_str(), mutant.diff.as_str()), ("19-old-entry@lock-step", DIFF));
        assert_eq!((mutant.paper.as_str(), mutant.kind), ("5.4.2, figure 8", SolutionKind::Safety));
        assert_eq!(mutant.labs.iter().map(ToString::to_string).collect::<Vec<_>>(), ["2B", "2C"]);
    }

    #[test]
    fn an_equivalent_mutant_needs_a_reason() {
        assert_eq!(kind_of("liveness"), Ok((SolutionKind::Liveness, String::new())));
        assert_eq!(
            kind_of("equivalent (no one looks)"),
            Ok((SolutionKind::Equivalent, "no one looks".into()))
        );
        assert_eq!(kind_of("equivalent: x"), Ok((SolutionKind::Equivalent, "x".into())));
        assert!(kind_of("equivalent").is_err() && kind_of("deadly").unwrap_err().contains("efficiency"));
    }

    #[test]
    fn errors_name_the_file_and_the_line() {
        let place = tempfile::tempdir().unwrap();
        let mutants = place.path().join("staff/mutants");
        fs::create_dir_all(&mutants).unwrap();
        let complaint = |name: &str, text: String| {
            let file = mutants.join(name);
            fs::write(&file, text).unwrap();
            let error = Catalogue::read(place.path(), &Tree::default()).err().expect(name).to_string();
            fs::remove_file(&file).unwrap();
            error.strip_prefix(&format!("{}/", mutants.display())).expect(name).to_owned()
        };
        let with = |from: &str, to: &str| format!("{}{DIFF}", HEADER.replace(from, to));
        assert_eq!(
            complaint("1-a.patch", with("Rule:", "Rul:")),
            "1-a.patch:2: \"Rul\" is not a header; \
             the headers are Bug, Rule, Paper, Student sees, Kind, Labs, Expect, Warning"
        );
        assert!(
            complaint("1-a.patch", with("safety", "safe")).starts_with("1-a.patch:6: \"safe\" is not a kind")
        );
        assert!(
            complaint("1-a.patch", with("2B, 2C", "2B 2C")).starts_with("1-a.patch:7: `2B 2C` is not a lab")
        );
        assert!(
            complaint("1-a.patch", with("Kind: safety\n", ""))
                .contains(":8: the header ends, but there was no")
        );
        assert!(
            complaint("1-a.patch", with("5.4.2,\n  figure 8", "")).ends_with(":3: `Paper:` says nothing")
        );
        assert!(complaint("1-a.patch", with("Kind:", "Rule:")).ends_with(":6: a second `Rule:`"));
        assert!(
            complaint("1-a.patch", format!("\n  more\n{DIFF}"))
                .ends_with(":2: this continuation line has no header")
        );
        assert!(complaint("1-a.patch", format!("words\n{DIFF}")).contains(":1: neither `Name: value`"));
        assert!(complaint("1-a.patch", HEADER.into()).ends_with("there is no diff in it"));
        assert!(complaint("a-1.patch", with("", "")).contains("NN a number"));
        assert!(complaint("1-a@none.patch", with("", "")).contains("no correct variant \"none\""));
    }

    #[test]
    fn bugs_come_from_the_folders_of_labs_and_from_a_courses_own_files() {
        let place = tempfile::tempdir().unwrap();
        let put =
            |name: &str, text: &str| lab_core::stand_in::put(&place.path().join("staff/mutants"), name, text);
        let record = |name: &str| format!("Mutant: {name}\n{HEADER}In: raft/src/a.rs\n-a\n+b\n");
        put("2B/commit-rule.records", &record("1-in-a-folder"));
        put("2B/2-patch-in-a-folder.patch", &format!("{HEADER}{DIFF}"));
        put("ours.records", &record("3-own-record"));
        put("4-own-patch.patch", &format!("{HEADER}{DIFF}"));
        put("fresh/public.records", &record("5-fresh"));
        let solution = tree(&[("raft/src/a.rs", "a\n")]);
        let read = Catalogue::read(place.path(), &solution).unwrap();
        assert_eq!(read.mutants.iter().map(|mutant| mutant.number).collect::<Vec<_>>(), [1, 2, 3, 4]);
        for mutant in &read.mutants {
            assert_eq!(mutant.tree(&solution, &[]), Ok(tree(&[("raft/src/a.rs", "b\n")])));
        }
        assert_eq!((read.diff_of("4"), read.diff_of("5")), (Some(DIFF), None));
    }

    #[test]
    fn a_variant_may_be_a_record() {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| lab_core::stand_in::put(&place.path().join("staff"), name, text);
        let record = "Variant: small\nWhy it is right: it is\nDiffers in: b\nIn: raft/src/a.rs\n-a\n+b\n";
        put("mutants/README.md", "Mutants.\n");
        put("solutions/README.md", "Correct solutions.\n");
        put("solutions/small.txt", record);
        let mut solution = tree(&[("raft/src/a.rs", "a\n")]);
        let read = Catalogue::read(place.path(), &solution).unwrap();
        assert_eq!(read.variants[0].tree, tree(&[("raft/src/a.rs", "b\n")]));
        solution.apply(read.diff_of("small").unwrap()).unwrap();
        assert_eq!(solution, read.variants[0].tree);

        let error = Catalogue::read(place.path(), &solution).err().expect("the line is gone").to_string();
        assert!(error.ends_with("small.txt:4: raft/src/a.rs has these lines 0 times, not once"), "{error}");
    }

    #[test]
    fn a_variant_replaces_whole_directories_or_is_a_patch() {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| {
            lab_core::stand_in::put(&place.path().join("staff/mutants/correct"), name, text)
        };
        let about = |name: &str| format!("Variant: {name}\nWhy it is right: it is\nDiffers in: a,\n  b\n");
        let solution =
            tree(&[("raft/src/a.rs", "a\n"), ("raft/src/b.rs", "a\n"), ("raft/tests/t.rs", "a\n")]);
        put("patched.patch", &format!("{}Labs: 2A, 2B\n\n{DIFF}", about("patched")));
        put("whole/raft/src/lib.rs", "new\n");
        put("whole/variant.txt", &format!("{}Mutants: yes\n", about("whole")));
        let read = Catalogue::read(place.path(), &solution).unwrap();
        let [patched, whole] = &read.variants[..] else { panic!("{:?}", read.variants) };
        assert_eq!(*patched.tree.files["raft/src/a.rs"], *b"b\n");
        assert_eq!((patched.labs.len(), patched.mutants), (2, false));
        assert_eq!(whole.tree.files.keys().collect::<Vec<_>>(), ["raft/src/lib.rs", "raft/tests/t.rs"]);
        assert_eq!((whole.labs.len(), whole.mutants), (4, true), "the labs of the only crate");
        assert_eq!(whole.differs_in, "a, b");

        let mutant = |id: &str, labs: &str| {
            put(&format!("../{id}.patch"), &format!("{}{DIFF}", HEADER.replace("2B, 2C", labs)));
        };
        mutant("1-a", "2B, 2E");
        mutant("2-b", "3A");
        mutant("3-c", "2B");
        put("../3-c@fits.patch", &format!("{HEADER}{}", DIFF.replace("+b", "+c")));
        let makes_it_fit = DIFF.replace("-a", "-x").replace("+b", "+a");
        put("fits/variant.txt", &format!("{}Mutants: yes\n\n{makes_it_fit}", about("fits")));
        put("fits/raft/src/a.rs", "x\n");
        let mut read = Catalogue::read(place.path(), &solution).unwrap();
        assert_eq!(read.spread(), ["1-a@whole", "3-c@whole"]);
        let spread: Vec<_> = read.mutants.iter().map(|mutant| mutant.id.as_str()).collect();
        assert_eq!(spread, ["1-a", "1-a@fits", "2-b", "3-c", "3-c@fits"]);
        assert_eq!([0, 1].map(|place| read.mutants[place].labs.len()), [2, 1], "the variant lacks 2E");
        assert!(read.mutants[4].diff.contains("+c"), "the one that was made for it");

        put("fits/variant.txt", &format!("{}Mutants: yes\nExcept: 1, 9\n\n{makes_it_fit}", about("fits")));
        let mut read = Catalogue::read(place.path(), &solution).unwrap();
        assert_eq!(read.spread(), ["1-a@fits", "1-a@whole", "3-c@whole"]);

        put("broken.patch", &format!("{}\n{}", about("broken"), DIFF.replace("-a", "-x")));
        put("empty/variant.txt", &about("empty"));
        put("named.patch", &format!("{}\n{DIFF}", about("other")));
        put("some.patch", &format!("{}Mutants: some\n\n{DIFF}", about("some")));
        let error = Catalogue::read(place.path(), &solution).err().expect("four are wrong").to_string();
        for mistake in [
            "broken.patch: raft/src/a.rs: hunk 1 does not apply",
            "empty: it has no sources of any lab",
            "named.patch:1: the file's name says that this is named, and not other",
            "some.patch:5: `Mutants:` may say yes, and not \"some\"",
        ] {
            assert!(error.contains(mistake), "{mistake}: {error}");
        }
    }
}
