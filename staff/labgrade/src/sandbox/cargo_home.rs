//! Gives builds access to crates, without the rest of the staff's personal cargo configuration.
//!
//! A personal `config.toml` may name a compiler wrapper, another build directory, flags or profiles. None of
//! these belongs to the course, and most do not exist in a sandbox. So builds get a cargo home of their own,
//! which takes only the sources of crates from the person who grades. Builds are offline, so they need no token.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use lab_core::system::cargo_settings;
use lab_core::system::files::write_whole;
use toml::{Table, Value};

/// The sources of crates for a build.
pub(crate) struct CargoHome {
    /// The directory for `CARGO_HOME`.
    pub(super) home: PathBuf,
    /// The paths that `home` refers to. They must be readable in the sandbox.
    pub(crate) places: Vec<PathBuf>,
}

/// The tables of a cargo configuration that define the sources of crates.
const SOURCES: [&str; 3] = ["source", "registries", "registry"];

impl CargoHome {
    /// Creates the cargo home `home`, which uses the same sources of crates as `theirs`.
    pub(super) fn lend(theirs: &Path, home: &Path) -> io::Result<CargoHome> {
        let registry = theirs.join("registry");
        let link = home.join("registry");
        if fs::read_link(&link).ok().as_ref() != Some(&registry) {
            // The link may point elsewhere or not exist.
            let _ = fs::remove_file(&link);
            symlink(&registry, &link)?;
        }
        let mut config = match cargo_settings::file_in(theirs) {
            Some(file) => cargo_settings::without_secrets(&file, &SOURCES)?,
            None => Table::new(),
        };
        let mut places = vec![registry];
        if let Some(Value::Table(sources)) = config.get_mut("source") {
            for source in sources.iter_mut().filter_map(|(_, source)| source.as_table_mut()) {
                for kind in ["directory", "local-registry"] {
                    if let Some(Value::String(path)) = source.get_mut(kind) {
                        // Cargo resolves relative paths from the parent of the directory that contains the
                        // configuration file.
                        let place = theirs.parent().unwrap_or(theirs).join(&*path);
                        *path = place.to_string_lossy().into_owned();
                        places.push(place);
                    }
                }
            }
        }
        write_whole(&home.join("config.toml"), config.to_string())?;
        Ok(CargoHome { home: home.to_owned(), places })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_crate_sources_are_taken_from_a_personal_configuration() {
        let place = tempfile::tempdir().unwrap();
        let (theirs, home) = (place.path().join(".cargo"), place.path().join("work"));
        fs::create_dir_all(&theirs).unwrap();
        fs::create_dir_all(&home).unwrap();
        let config = "[build]\nrustc-wrapper = \"sccache\"\nbuild-dir = \"/big/disk\"\n[profile.dev]\nopt-level = 3\n\
                      [source.crates-io]\nreplace-with = \"near\"\n[source.near]\ndirectory = \"crates\"\n";
        fs::write(theirs.join("config.toml"), config).unwrap();
        for _ in 0..2 {
            let crates = CargoHome::lend(&theirs, &home).unwrap();
            let near = place.path().join("crates");
            assert_eq!(crates.places, [theirs.join("registry"), near.clone()]);
            let taken: Table =
                toml::from_str(&fs::read_to_string(home.join("config.toml")).unwrap()).unwrap();
            assert_eq!(taken.keys().collect::<Vec<_>>(), ["source"]);
            assert_eq!(taken["source"]["near"]["directory"].as_str(), near.to_str());
            assert_eq!(taken["source"]["crates-io"]["replace-with"].as_str(), Some("near"));
            assert_eq!(fs::read_link(home.join("registry")).unwrap(), theirs.join("registry"));
        }
        fs::write(theirs.join("config.toml"), "[build").unwrap();
        let error = CargoHome::lend(&theirs, &home).err().unwrap().to_string();
        assert!(error.contains(".cargo/config.toml"), "{error}");
    }
}
