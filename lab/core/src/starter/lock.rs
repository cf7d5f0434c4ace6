//! Removes workspace packages from `Cargo.lock`, together with the dependencies that only they need. Cargo
//! with `--locked` accepts no superfluous packages.

use std::collections::BTreeSet;

use serde::Deserialize;
use toml_edit::{DocumentMut, Item, Value};

#[derive(Deserialize)]
struct Lock {
    package: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    name: String,
    version: String,
    /// `None` for a package of the workspace.
    source: Option<String>,
    #[serde(default)]
    dependencies: Vec<String>,
}

/// The name of a dependency, and its version if the lock file has several packages of that name.
fn name_and_version(dependency: &str) -> (&str, Option<&str>) {
    let mut words = dependency.split(' ');
    (words.next().unwrap_or_default(), words.next())
}

/// Whether `package` loses this dependency without the workspace packages `left_out`.
fn loses(package: &str, dependency: &str, left_out: &[&str]) -> bool {
    // A lock file does not say who turns a feature on. Only the grader's `zip` asks for this one, for WebAssembly.
    let is_for_grader = package == "getrandom" && matches!(dependency, "js-sys" | "wasm-bindgen");
    left_out.contains(&dependency) || is_for_grader && left_out.contains(&"labgrade")
}

/// The places of the workspace's packages other than `left_out`, and of everything that they need.
fn needed(packages: &[Package], left_out: &[&str]) -> Result<BTreeSet<usize>, String> {
    let places = |is_it: &dyn Fn(&Package) -> bool| -> Vec<usize> {
        (0..packages.len()).filter(|&place| is_it(&packages[place])).collect()
    };
    let mut needed = BTreeSet::new();
    let mut waiting = places(&|it| it.source.is_none() && !left_out.contains(&&*it.name));
    while let Some(place) = waiting.pop() {
        if !needed.insert(place) {
            continue;
        }
        let dependencies = packages[place].dependencies.iter().map(|it| name_and_version(it));
        for (name, version) in dependencies.filter(|(name, _)| !loses(&packages[place].name, name, left_out))
        {
            let found = places(&|it| it.name == name && version.is_none_or(|version| it.version == version));
            if found.is_empty() {
                return Err(format!("there is no package {name}"));
            }
            waiting.extend(found);
        }
    }
    Ok(needed)
}

/// Removes the workspace packages `left_out`, also from the dependencies of other packages, and everything
/// that only they need. Leaves the rest of the text as it is. The error says what cannot be parsed.
pub(crate) fn without(lock: &str, left_out: &[&str]) -> Result<String, String> {
    let Lock { package: packages } = toml::from_str(lock).map_err(|error| error.to_string())?;
    let needed = needed(&packages, left_out)?;
    let is_alone = |name: &str| needed.iter().filter(|&&place| packages[place].name == name).count() == 1;

    let mut document: DocumentMut = lock.parse().map_err(|error| format!("{error}"))?;
    let tables = document["package"].as_array_of_tables_mut().ok_or("there is no [[package]]")?;
    for place in (0..packages.len()).rev().filter(|place| !needed.contains(place)) {
        tables.remove(place);
    }
    for (table, place) in tables.iter_mut().zip(&needed) {
        let Some(dependencies) = table.get_mut("dependencies").and_then(Item::as_array_mut) else { continue };
        dependencies
            .retain(|it| it.as_str().is_none_or(|name| !loses(&packages[*place].name, name, left_out)));
        for dependency in dependencies.iter_mut() {
            let (name, _) = name_and_version(dependency.as_str().unwrap_or_default());
            if is_alone(name) {
                let mut short = Value::from(name);
                *short.decor_mut() = dependency.decor().clone();
                *dependency = short;
            }
        }
    }
    Ok(document.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn package(name: &str, version: &str, source: bool, needs: &[&str]) -> String {
        let source = if source { "source = \"registry\"\nchecksum = \"00\"\n" } else { "" };
        let needs: String = needs.iter().map(|need| format!(" \"{need}\",\n")).collect();
        let needs = if needs.is_empty() { needs } else { format!("dependencies = [\n{needs}]\n") };
        format!("[[package]]\nname = \"{name}\"\nversion = \"{version}\"\n{source}{needs}\n")
    }

    #[test]
    fn dependencies_of_removed_packages_are_removed() {
        let head = "# by cargo\nversion = 4\n\n";
        let [shared, old, new, below] = [("shared", "1"), ("twice", "1"), ("twice", "2"), ("below", "1")]
            .map(|(name, version)| {
                package(name, version, true, if version == "2" { &["below"] } else { &[] })
            });
        let kept = package("kept", "0", false, &["shared", "twice 1"]);
        let gone = package("gone", "0", false, &["kept", "shared", "twice 2"]);
        let all = format!("{head}{below}{gone}{kept}{shared}{old}{new}").trim_end().to_owned() + "\n";
        let alone = package("kept", "0", false, &["shared", "twice"]);
        let left = format!("{head}{alone}{shared}{old}").trim_end().to_owned() + "\n";
        assert_eq!(without(&all, &["gone"]), Ok(left));
        assert_eq!(without(&all, &[]), Ok(all));
    }

    #[test]
    fn removed_packages_are_removed_from_dependencies() {
        let [kept, gone] = [("kept", &["gone", "other"][..]), ("gone", &[])]
            .map(|(name, needs)| package(name, "0", false, needs));
        let other = package("other", "1", true, &[]);
        let left = package("kept", "0", false, &["other"]);
        let [all, left] = [format!("{gone}{kept}{other}"), format!("{left}{other}")]
            .map(|packages| format!("# by cargo\nversion = 4\n\n{}\n", packages.trim_end()));
        assert_eq!(without(&all, &["gone"]), Ok(left));
    }

    #[test]
    fn an_invalid_lock_file_is_an_error() {
        assert!(without("[[package]]\nversion = \"1\"\n", &[]).unwrap_err().contains("missing field `name`"));
        let dangling = package("a", "1", false, &["nowhere"]);
        assert!(without(&dangling, &[]).unwrap_err().contains("no package nowhere"));
    }
}
