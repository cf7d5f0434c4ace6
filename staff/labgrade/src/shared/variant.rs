//! Reads the correct variants of the solution in `staff/solutions`.

use std::path::{Path, PathBuf};
use std::{fs, io};

use lab_core::course::labs::Lab;
use lab_core::starter::student_files::{is_shared_with_solution, is_student_file, student_dirs};
use lab_core::starter::tokio;
use lab_core::system::files::naming;

use crate::header::{Header, header_and_diff, labs_of, text_of};
use crate::records;
use crate::tree::Tree;

/// A correct solution.
#[derive(Clone, Debug)]
pub struct Variant {
    pub name: String,
    /// The difference from the reference solution.
    pub differs_in: String,
    /// The variant that this one extends.
    pub based_on: Option<String>,
    /// The labs that the variant solves.
    pub labs: Vec<Lab>,
    /// Whether to try Raft's safety mutants on this variant too.
    pub mutants: bool,
    /// The numbers of the mutants that are left out even if they fit.
    pub except: Vec<u32>,
    /// The patch for the reference solution. `None` if the variant has sources of its own.
    pub diff: Option<String>,
    pub tree: Tree,
}

impl Variant {
    /// Reads the variants of the course at `root`, which are based on `solution`. Also returns the mistake in each one
    /// that cannot be read.
    pub fn read_all(root: &Path, solution: &Tree) -> io::Result<(Vec<Variant>, Vec<String>)> {
        let (mut variants, mut mistakes) = (Vec::new(), Vec::new());
        for path in variant_paths(root)? {
            match Variant::read(root, &path, solution)? {
                Ok(variant) => variants.push(variant),
                Err(mistake) => mistakes.push(format!("{}{mistake}", path.display())),
            }
        }
        Ok((variants, mistakes))
    }

    /// Reads a variant. The inner error is a mistake in its files. There are three forms:
    ///
    /// - `NAME.txt`: a header, and the changes to `solution` as in a record.
    /// - `NAME.patch`: a header, and these changes as a diff.
    /// - A directory `NAME`, with the header in `variant.txt`, and its own `raft/src` or the sources of another
    ///   lab. A diff after that header changes the starter files that it names.
    ///
    /// With `Based on:`, a directory only adds files to a variant beside it, and its diff changes that variant.
    pub fn read(root: &Path, path: &Path, solution: &Tree) -> io::Result<Result<Variant, String>> {
        let is_directory = path.is_dir();
        let text = fs::read_to_string(if is_directory { path.join("variant.txt") } else { path.to_owned() })?;
        let text = match as_patch(path, text, solution) {
            Ok(text) => text,
            Err(mistake) => return Ok(Err(mistake)),
        };
        let (header, diff) = header_and_diff(&text);
        let mut tree = solution.clone();
        let theirs = if is_directory { Tree::of_directory(path)? } else { Tree::default() };
        for dir in student_dirs() {
            if theirs.files.keys().any(|name| name.starts_with(&format!("{dir}/"))) {
                tree.replace(dir, &theirs);
            }
        }
        Ok(Variant::parse(root, path, header, tree).and_then(|mut variant| {
            if let Some(name) = &variant.based_on {
                // The rule for the name also prevents a cycle.
                if !is_directory || !variant.name.starts_with(&format!("{name}-")) {
                    return Err(format!(": `Based on:` needs a directory whose name begins with {name}-"));
                }
                let base =
                    Variant::read(root, &path.with_file_name(name), solution).ok().and_then(Result::ok);
                variant.tree = base.ok_or(format!(": there is no correct variant {name}"))?.tree;
                variant.tree.files.extend(theirs.files.into_iter().filter(|(name, _)| is_student_file(name)));
            }
            if is_directory && variant.tree == *solution {
                return Err(": it has no sources of any lab, such as raft/src".to_owned());
            }
            if !is_directory || !diff.is_empty() {
                variant.tree.apply(diff).map_err(|error| format!(": {error}"))?;
            }
            variant.diff = (!is_directory).then(|| diff.to_owned());
            tokio::add_where_used(&mut variant.tree.files).map_err(|error| format!(": {error}"))?;
            Ok(variant)
        }))
    }

    fn parse(root: &Path, path: &Path, header: &str, mut tree: Tree) -> Result<Variant, String> {
        let names = [
            "Variant",
            "Based on",
            "Why it is right",
            "Differs in",
            "Labs",
            "Mutants",
            "Except",
            "Starter files",
        ];
        let name = stem(path);
        let mut header = Header::read(header, 1, &names)?;
        let (line, value) = header.fields.get("Variant").cloned().unwrap_or_default();
        if header.take("Variant", text_of)? != name {
            return Err(format!(":{line}: the file's name says that this is {name}, and not {value}"));
        }
        header.take("Why it is right", text_of)?;
        let unchanged = header.optional("Starter files", text_of)?.unwrap_or_default();
        for file in unchanged.split_terminator(',').map(str::trim) {
            let text = starter_file(root, file).ok_or(format!(": there is no starter file {file}"))?;
            if tree.files.insert(file.to_owned(), text.into()).is_some() {
                return Err(format!(": `Starter files:` names {file}, which the variant has already"));
            }
        }
        let yes = |value: &str| match value {
            "yes" => Ok(true),
            other => Err(format!("`Mutants:` may say yes, and not {other:?}")),
        };
        Ok(Variant {
            name,
            differs_in: header.take("Differs in", text_of)?,
            based_on: header.optional("Based on", text_of)?,
            labs: header.optional("Labs", labs_of)?.unwrap_or_else(|| all_graded(&tree)),
            mutants: header.optional("Mutants", yes)?.unwrap_or(false),
            except: header.optional("Except", numbers_of)?.unwrap_or_default(),
            diff: None,
            tree,
        })
    }
}

/// Converts the `text` of a variant into a header and a diff, if the file at `path` is a record.
fn as_patch(path: &Path, text: String, solution: &Tree) -> Result<String, String> {
    if path.extension() != Some("txt".as_ref()) {
        return Ok(text);
    }
    let record = records::parse_one(&text)?;
    Ok(format!("{}{}", record.header, record.diff(solution)?))
}

/// Reads a starter file of the course at `root` for a variant. It comes from the disk, because the
/// variant may not compile with the starter files that a `course.toml` lays over ours.
fn starter_file(root: &Path, name: &str) -> Option<Vec<u8>> {
    if !is_student_file(name) {
        return None;
    }
    let directory = if is_shared_with_solution(name) { "" } else { "staff/handout" };
    fs::read(root.join(directory).join(name)).ok()
}

/// The name of a file without its extension.
pub fn stem(path: &Path) -> String {
    path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}

/// The paths in a directory, sorted.
pub fn entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = fs::read_dir(directory).map_err(naming(directory))?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

fn numbers_of(value: &str) -> Result<Vec<u32>, String> {
    let number = |word: &str| word.parse().map_err(|_| format!("{word:?} is not the number of a mutant"));
    value.split(',').map(str::trim).map(number).collect()
}

/// The labs of all courses that `tree` has, without exercises and optional labs.
pub fn all_graded(tree: &Tree) -> Vec<Lab> {
    let has = |lab: &Lab| tree.files.keys().any(|name| Path::new(name).starts_with(lab.package().sources()));
    Lab::all().filter(|lab| lab.is_graded()).filter(has).collect()
}

/// The files and directories of the correct variants. A course may still keep its own in
/// `staff/mutants/correct`.
fn variant_paths(root: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for directory in [root.join("staff/solutions"), root.join("staff/mutants/correct")] {
        if directory.is_dir() {
            paths.extend(entries(&directory)?);
        }
    }
    paths.retain(|path| !path.ends_with("README.md"));
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variant_extends_the_one_that_it_is_based_on() {
        let root = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| {
            let path = root.path().join("staff/solutions").join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        let about = "Why it is right: it is\nDiffers in: little\nLabs: 2A\n";
        let diff = "--- a/raft/src/a.rs\n+++ b/raft/src/a.rs\n@@ -1 +1 @@\n-old\n+new\n";
        put("a/variant.txt", &format!("Variant: a\n{about}"));
        put("a/raft/src/a.rs", "old\n");
        put("a-b/variant.txt", &format!("Variant: a-b\nBased on: a\n{about}{diff}"));
        put("a-b/raft/src/b.rs", "added\n");
        put("c/variant.txt", &format!("Variant: c\nBased on: c\n{about}"));
        let (variants, mistakes) = Variant::read_all(root.path(), &Tree::default()).unwrap();
        let files = &variants[1].tree.files;
        assert!(files.keys().eq(["raft/src/a.rs", "raft/src/b.rs"]));
        assert_eq!(files["raft/src/a.rs"].to_vec(), b"new\n");
        assert!(mistakes.len() == 1 && mistakes[0].contains("`Based on:` needs"), "{mistakes:?}");
    }

    #[test]
    fn a_variant_takes_the_starter_files_that_it_names() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let taking = |files: &str| {
            let header = format!("Variant: a\nWhy it is right: b\nDiffers in: c\nStarter files: {files}\n");
            Variant::parse(&root, Path::new("a"), &header, Tree::default())
        };
        let files = taking("ping/src/messages.rs, ping/src/server.rs").unwrap().tree.files;
        let sources = ["ping/src/messages.rs", "staff/handout/ping/src/server.rs"];
        assert!(files.values().map(|it| it.to_vec()).eq(sources.map(|it| fs::read(root.join(it)).unwrap())));
        assert!(taking("raft/src/election.rs").unwrap_err().contains("no starter file"));
        assert!(taking("ping/src/lib.rs, ping/src/lib.rs").unwrap_err().contains("has already"));
    }
}
