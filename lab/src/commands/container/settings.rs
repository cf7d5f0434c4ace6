//! The user's settings that a container gets: variables, and the sources of crates.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use lab_core::course::steps::Language;
use lab_core::sources::NO_STAFF_FILE;
use lab_core::system::cargo_settings;
use lab_core::system::container::{self, Engine};
use suite_protocol::SHOWN;
use toml::{Table, Value};

use super::mounts::Mounts;
use super::proxies::local_proxy;

/// The variable that replaces the official image, for example by that of a mirror.
pub(super) const IMAGE: &str = "LAB_IMAGE";
/// The user's values of these variables would break the container.
const KEPT_OUT: [&str; 8] =
    [container::VARIABLE, IMAGE, "PATH", "HOME", "TMPDIR", "CARGO_HOME", "RUSTUP_HOME", "RUSTUP_TOOLCHAIN"];
const PASSED_ON: [&str; 7] = [
    "CARGO_NET_OFFLINE",
    "CLICOLOR_FORCE",
    "COLUMNS",
    "NO_COLOR",
    "RUSTUP_DIST_SERVER",
    "SOURCE_DATE_EPOCH",
    NO_STAFF_FILE,
];
/// The variables whose values are paths.
const PATHS: [&str; 2] = ["CARGO_HTTP_CAINFO", "LABGRADE_COURSE"];
/// The tables of Cargo's settings that say where crates come from. Others may name programs that the image lacks.
const TABLES: [&str; 4] = ["source", "registries", "http", "net"];

/// The values for `--env`. With a name alone, the engine passes on its own value, which other users cannot see.
pub(super) fn variables(mounts: &mut Mounts) -> io::Result<Vec<String>> {
    let shown = env::var(SHOWN).unwrap_or_default();
    let is_passed_on = |name: &str| {
        let is_ours =
            name.starts_with("LAB_") || Language::VARIABLES.contains(&name) || PASSED_ON.contains(&name);
        (is_ours || shown.split(',').any(|listed| listed.trim() == name)) && !KEPT_OUT.contains(&name)
    };
    let mut variables = Vec::new();
    for (name, value) in environment() {
        if PATHS.contains(&&*name) && !value.is_empty() {
            variables.push(format!("{name}={}", mounts.share(Path::new(&value))?));
        } else if is_passed_on(&name) {
            variables.push(name);
        }
    }
    Ok(variables)
}

fn environment() -> impl Iterator<Item = (String, String)> {
    env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
}

/// Writes Cargo's settings for the container to a file in `directory`, if the user has any that it needs. Call this
/// after all other paths are shared.
pub(super) fn of_cargo(engine: Engine, mounts: &mut Mounts, directory: &Path) -> io::Result<Option<PathBuf>> {
    let Some(home) = cargo_settings::home() else { return Ok(None) };
    let Some(file) = cargo_settings::file_in(&home) else { return Ok(None) };
    let mut settings = cargo_settings::without_secrets(&file, &TABLES)?;
    adapt(&mut settings, home.parent().unwrap_or(&home), engine, mounts)?;
    let [adapted, empty] = ["config.toml", "empty.toml"].map(|name| directory.join(name));
    fs::write(&adapted, settings.to_string())?;
    fs::write(&empty, "")?;
    // If the home directory is shared, Cargo would find the original above the tree, and prefer it.
    mounts.hide(&file, &empty)?;
    Ok((!settings.is_empty()).then_some(adapted))
}

/// Makes paths and proxies work in the container. Paths are relative to `base`.
fn adapt(table: &mut Table, base: &Path, engine: Engine, mounts: &mut Mounts) -> io::Result<()> {
    for (key, value) in table.iter_mut() {
        match (key.as_str(), value) {
            (_, Value::Table(inner)) => adapt(inner, base, engine, mounts)?,
            ("directory" | "local-registry" | "cainfo", Value::String(path)) => {
                *path = mounts.share(&base.join(&*path))?;
            }
            ("proxy", Value::String(proxy)) => *proxy = local_proxy(proxy, engine).unwrap_or(proxy.clone()),
            _ => {}
        }
    }
    Ok(())
}
