//! Translates the command line of a test program, which knows only parts of our tests' names.

use std::fs;
use std::path::{Path, PathBuf};

use crate::names::{Meaning, Resolver, not_released, parts};
use crate::request::WITH_VALUE;
use crate::{Sources, declared, is_lab, lab_of, members, respelled};

/// Replaces each name of a lab, or of one of MIT's or talent-plan's tests, by filters that select those tests
/// in the tree at `root`. A second translation changes nothing. Returns an error for the user if the tree
/// lacks what a filter names.
pub fn translate(root: &Path, arguments: &[String]) -> Result<Vec<String>, String> {
    let unreadable = |error| format!("the project's Cargo.toml or .course cannot be read: {error}");
    let crates = members(root).map_err(unreadable)?.into_iter().filter(|member| is_lab(root, member));
    let crates = crates.map(|member| root.join(member)).collect();
    let tree = Tree { resolver: Resolver::read(root).map_err(unreadable)?, crates };
    let (mut translated, mut words) = (Vec::new(), arguments.iter().map(String::as_str));
    while let Some(word) = words.next() {
        let value = if WITH_VALUE.contains(&word) { words.next() } else { None };
        if let Some(skipped) = value.filter(|_| word == "--skip") {
            let filters = tree.filters(skipped).unwrap_or_default();
            translated.extend(filters.into_iter().flat_map(|filter| [word.to_owned(), filter]));
        } else if let Some(skipped) = word.strip_prefix("--skip=") {
            translated
                .extend(tree.filters(skipped).iter().flatten().map(|filter| format!("--skip={filter}")));
        } else if word.starts_with('-') {
            translated.extend([word].into_iter().chain(value).map(str::to_owned));
        } else {
            translated.extend(tree.filters(word)?);
        }
    }
    Ok(translated)
}

struct Tree {
    resolver: Resolver,
    /// The directories of the labs' crates.
    crates: Vec<PathBuf>,
}

impl Tree {
    /// At least one filter, or an error.
    fn filters(&self, word: &str) -> Result<Vec<String>, String> {
        let (filters, lab): (Vec<String>, _) = match self.resolver.meaning(word) {
            Meaning::Part => return Ok(vec![self.respelled(word).unwrap_or_else(|| word.to_owned())]),
            Meaning::Labs(labs) => {
                let is_wanted =
                    |lab: &&&str| self.crate_of(lab).is_some_and(|it| labs.len() == 1 || self.is_due(it));
                (labs.iter().filter(is_wanted).map(|lab| (*lab).to_owned()).collect(), labs.first().copied())
            }
            Meaning::Tests(tests) => {
                (tests.iter().filter_map(|it| self.full_name(it)).collect(), lab_of(tests[0]))
            }
        };
        match lab {
            _ if !filters.is_empty() => Ok(filters),
            Some(lab) if self.crate_of(lab).is_some() => Err(format!("no test matches `{word}`")),
            Some(lab) => Err(not_released(word, lab)),
            None => {
                Err(format!("there is no lab `{word}` in this project; `cargo lab status` lists its labs"))
            }
        }
    }

    /// The full name of the test that `word` spells in another way.
    fn respelled(&self, word: &str) -> Option<String> {
        let (_, lab) = word.rsplit_once('_')?;
        let sources = Sources::read(self.crate_of(&lab.to_ascii_uppercase())?);
        // The word may be a part of our names, or the name of a student's own test.
        if sources.mentions(word) {
            return None;
        }
        respelled(word, &Vec::from_iter(sources.of_suite())).map(str::to_owned)
    }

    fn crate_of(&self, lab: &str) -> Option<&PathBuf> {
        let labs = |path: &Path| parts(&fs::read_to_string(path.join("lab.toml")).unwrap_or_default());
        self.crates.iter().find(|path| labs(path).iter().any(|it| it == lab))
    }

    /// Whether a crate is not optional, or the student has begun it.
    fn is_due(&self, path: &Path) -> bool {
        declared(path, "extends").zip(declared(path, "begun_by")).is_none_or(|(extended, function)| {
            self.crates.iter().any(|it| it.ends_with(&extended) && Sources::read(it).defines(&function))
        })
    }

    /// Without its modules, `concurrent_KV4` would also select `persist_concurrent_KV4`.
    fn full_name(&self, test: &str) -> Option<String> {
        Sources::read(self.crate_of(lab_of(test)?)?).of_suite().find(|it| crate::last(it) == test)
    }
}
