//! [`Listed`]: the pairs that `staff/habits/pairs.toml` names. They are planted whether a test lapses or not.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use lab_core::system::files::naming;
use serde::Deserialize;

/// The file's path in the workspace.
pub(super) const FILE: &str = "staff/habits/pairs.toml";

/// Each name is `MUTANT@SOLUTION`.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Listed {
    /// The pairs on which earlier tests lapsed.
    pub(super) regressions: Vec<String>,
    /// The pairs that must survive, each with the reason why the mutant does no harm in that solution.
    pub(super) harmless: BTreeMap<String, String>,
}

impl Listed {
    /// Reads the file, which need not exist.
    pub(super) fn read(root: &Path) -> io::Result<Listed> {
        let path = root.join(FILE);
        let listed: io::Result<Listed> = match fs::read_to_string(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Listed::default()),
            text => text.and_then(|text| toml::from_str(&text).map_err(io::Error::other)),
        };
        let listed = listed.map_err(naming(&path))?;
        match listed.harmless.iter().find(|(_, reason)| reason.trim().is_empty()) {
            Some((name, _)) => Err(naming(&path)(io::Error::other(format!("{name} has no reason")))),
            None => Ok(listed),
        }
    }
}
