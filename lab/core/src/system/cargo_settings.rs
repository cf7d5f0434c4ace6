//! Reads the user's settings of Cargo, for a build that must not see the user's tokens.

use std::path::{Path, PathBuf};
use std::{env, io};

use toml::Table;

use super::files::{naming, read_text};

/// The keys with which a user logs in to a registry.
const SECRETS: [&str; 2] = ["token", "secret-key"];

/// Cargo's home directory, unless the user has none.
pub fn home() -> Option<PathBuf> {
    let user = env::var_os(if cfg!(windows) { "USERPROFILE" } else { "HOME" });
    env::var_os("CARGO_HOME").map(PathBuf::from).or(user.map(|user| Path::new(&user).join(".cargo")))
}

/// The file with the settings in Cargo's `home`, if there is one.
pub fn file_in(home: &Path) -> Option<PathBuf> {
    // Cargo prefers the older name.
    ["config", "config.toml"].into_iter().map(|name| home.join(name)).find(|file| file.is_file())
}

/// These `tables` of the settings in `file`, without tokens. Returns an error if the file cannot be read as TOML.
pub fn without_secrets(file: &Path, tables: &[&str]) -> io::Result<Table> {
    let settings = read_text(file).and_then(|text| toml::from_str(&text).map_err(io::Error::other));
    let mut settings: Table = settings.map_err(naming(file))?;
    settings.retain(|name, _| tables.contains(&name));
    remove_secrets(&mut settings);
    Ok(settings)
}

fn remove_secrets(table: &mut Table) {
    table.retain(|key, value| value.is_table() || !SECRETS.contains(&key));
    table.iter_mut().filter_map(|(_, value)| value.as_table_mut()).for_each(remove_secrets);
}
