//! Writes the crate's manifest from those of the workspace.

use std::collections::BTreeMap;
use std::io;

use lab_core::starter::{Files, Release};
use toml::{Table, Value, toml};

use super::{COMMAND, PACKAGE, text};

/// The crates of which the command consists.
pub(super) struct Crates {
    /// The directory of each library of the workspace that the command needs, by its name in Rust.
    pub(super) libraries: BTreeMap<String, String>,
    /// Their dependencies from a registry, by platform. `None` stands for all platforms.
    dependencies: BTreeMap<Option<String>, Table>,
    workspace: Table,
}

impl Crates {
    pub(super) fn of(package: &Files) -> io::Result<Crates> {
        let workspace = read(package, "Cargo.toml")?;
        let mut crates = Crates { libraries: BTreeMap::new(), dependencies: BTreeMap::new(), workspace };
        crates.add(package, COMMAND)?;
        Ok(crates)
    }

    /// Adds what the crate in `directory` depends on.
    fn add(&mut self, package: &Files, directory: &str) -> io::Result<()> {
        let manifest = read(package, &format!("{directory}/Cargo.toml"))?;
        let mut sections = vec![(None, table_at(&manifest, &["dependencies"]))];
        for platform in table_at(&manifest, &["target"]).keys() {
            sections
                .push((Some(platform.clone()), table_at(&manifest, &["target", platform, "dependencies"])));
        }
        for (platform, section) in sections {
            for (name, dependency) in self.inherit(section, "dependencies")? {
                if let Some(path) = dependency.get("path").and_then(Value::as_str) {
                    self.libraries.insert(name.replace('-', "_"), path.to_owned());
                    self.add(package, path)?;
                    continue;
                }
                let known = self.dependencies.entry(platform.clone()).or_default();
                if *known.entry(&name).or_insert(dependency.clone()) != dependency {
                    return Err(io::Error::other(format!(
                        "the command's crates ask for {name} in two ways: declare it once, in the workspace"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Replaces each `workspace = true` by the entry in this `section` of the workspace.
    fn inherit(&self, mut entries: Table, section: &str) -> io::Result<Table> {
        let shared = table_at(&self.workspace, &["workspace", section]);
        for (key, value) in entries.iter_mut().filter(|(_, value)| value.get("workspace").is_some()) {
            let adds_nothing = value.as_table().is_some_and(|keys| keys.len() == 1);
            *value = shared.get(key).filter(|_| adds_nothing).cloned().ok_or_else(|| {
                io::Error::other(format!(
                    "the command's crates must take {key} from the workspace as it is there"
                ))
            })?;
        }
        Ok(entries)
    }

    pub(super) fn manifest(&self, package: &Files, repository: Option<&str>) -> io::Result<String> {
        let sources = format!("{PACKAGE}/{COMMAND}/merged");
        let mut manifest = toml! {
            // The crate may be unpacked below another workspace.
            [workspace]

            [lib]
            name = "lab"
            path = (format!("{sources}/lib.rs"))
            test = false
            doctest = false
            doc = false

            [[bin]]
            name = "cargo-lab"
            path = (format!("{sources}/main.rs"))

            [[bin]]
            name = "lab"
            path = (format!("{sources}/bin/lab.rs"))

            [profile]
            release = (self.profile())
        };
        manifest.insert("package".into(), self.package(package, repository)?.into());
        let mut platforms = Table::new();
        for (platform, dependencies) in self.dependencies.clone() {
            let section = toml! { dependencies = (dependencies) };
            match platform {
                None => manifest.extend(section),
                Some(platform) => drop(platforms.insert(platform, section.into())),
            }
        }
        manifest.insert("target".into(), platforms.into());
        Ok(manifest.to_string())
    }

    /// The table `[package]`.
    fn package(&self, package: &Files, repository: Option<&str>) -> io::Result<Table> {
        let own = table_at(&read(package, &format!("{COMMAND}/Cargo.toml"))?, &["package"]);
        let mut table = self.inherit(own, "package")?;
        let release = lab_core::version::name(package.get(lab_core::version::FILE)).unwrap_or_default();
        table.extend(toml! {
            version = (version(&release)?)
            // A course's crate has its own tests and address. The name in the public registry is not for that.
            publish = (!package.contains_key(Release::FILE))
            // Without a list, Cargo would leave out hidden files, and those that the package's .gitignore names.
            include = ["/package", "/tables", "/build.rs", "/LICENSE-*", "/README.md"]
        });
        if let Some(repository) = repository {
            // `staff/publish/prebuild` makes this archive, and the workflow `release` puts it there.
            let archive = format!("{{ repo }}/releases/download/{release}/{{ name }}-{{ target }}.tgz");
            // The archive for Linux is built with the C library of Debian 12. With an older one, `cargo binstall` gets an
            // address without a file, and compiles instead. It takes the first condition that holds.
            let no_archive = format!("{archive}-needs-a-newer-glibc");
            table.extend(toml! {
                repository = (repository)

                [metadata.binstall]
                pkg-url = (archive.clone())
                bin-dir = "{ bin }{ binary-ext }"
                pkg-fmt = "tgz"

                [metadata.binstall.overrides."cfg(all(binstall_host_glibc_has = \"2.36\"))"]
                pkg-url = (archive)

                [metadata.binstall.overrides."cfg(all(binstall_version_at_least = \"1.32\", target_os = \"linux\"))"]
                pkg-url = (no_archive)
            });
        }
        Ok(table)
    }

    /// The workspace's profile, which keeps the installation short, without the libraries that are modules now.
    fn profile(&self) -> Table {
        let mut packages = table_at(&self.workspace, &["profile", "release", "package"]);
        packages.retain(|name, _| !self.libraries.contains_key(&name.replace('-', "_")));
        toml! { package = (packages) }
    }
}

/// The version for a release's name, such as 2027.1.0 for 2027.01. A registry takes each version once.
fn version(release: &str) -> io::Result<String> {
    let numbers: Result<Vec<u32>, _> = release.split('.').map(str::parse).collect();
    match numbers.as_deref() {
        Ok([year, month]) => Ok(format!("{year}.{month}.0")),
        Ok([year, month, count]) => Ok(format!("{year}.{month}.{count}")),
        _ => Err(io::Error::other(format!(
            "{} has {release:?}, but a crate needs a name such as 2027.01 or 2027.01.2",
            lab_core::version::FILE
        ))),
    }
}

fn read(package: &Files, name: &str) -> io::Result<Table> {
    text(package, name)?.parse().map_err(|error| io::Error::other(format!("{name}: {error}")))
}

/// The table below these keys, or an empty one.
fn table_at(top: &Table, keys: &[&str]) -> Table {
    keys.iter().try_fold(top, |table, key| table.get(*key)?.as_table()).cloned().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_release_has_a_version_of_its_own() {
        assert_eq!(version("2027.01").unwrap(), "2027.1.0");
        assert_eq!(version("2027.10.2").unwrap(), "2027.10.2");
        for name in ["", "2027", "spring-2027", "2027.01.2.1"] {
            assert!(version(name).unwrap_err().to_string().contains("such as 2027.01"), "{name}");
        }
    }

    fn crates(command: &str, library: &str) -> io::Result<Crates> {
        let workspace = "[workspace.dependencies]\nour-library.path = 'a/b'\nserde = '1'";
        let manifests = [("Cargo.toml", workspace), ("lab/Cargo.toml", command), ("a/b/Cargo.toml", library)];
        Crates::of(&manifests.map(|(name, text)| (name.to_owned(), text.as_bytes().into())).into())
    }

    #[test]
    fn the_dependencies_of_a_library_become_the_crates_own() {
        let library = "dependencies.serde.workspace = true\ndev-dependencies.rand = '1'\n\
                       target.'cfg(unix)'.dependencies.nix = '2'";
        let crates = crates("dependencies.our-library.workspace = true", library).unwrap();
        assert_eq!(crates.libraries, [("our_library".into(), "a/b".into())].into());
        let expected = [(None, toml! { serde = "1" }), (Some("cfg(unix)".into()), toml! { nix = "2" })];
        assert_eq!(crates.dependencies, expected.into());
    }

    #[test]
    fn a_dependency_that_cannot_be_merged_is_refused() {
        let command = "[dependencies]\nour-library.workspace = true\nserde.workspace = true";
        let error = |library| crates(command, library).err().unwrap().to_string();
        assert!(error("dependencies.serde = '2'").contains("serde in two ways"));
        assert!(
            error("dependencies.serde = { workspace = true, features = ['rc'] }").contains("as it is there")
        );
    }
}
