//! Chooses the container's compiler, and the image that has it.

use std::ffi::OsString;
use std::path::Path;
use std::process::Stdio;
use std::{env, fs, io};

use lab_core::course::{compiler, image, staff_file};
use lab_core::system::container::Engine;
use lab_core::system::files::fingerprint;
use suite_protocol::Platform;

use super::proxies::{Proxies, private_directory};
use super::settings;

const OFFICIAL: &str = "docker.io/library/rust";
/// This release of Debian has gdb 13. Version 15 cannot start programs in some virtual machines on Apple's M4.
const DEBIAN: &str = "bookworm";
const INSTALL: &str = "(command -v gdb && command -v less) || \
    (apt-get update && apt-get install --yes --no-install-recommends gdb less)";
/// The label of an image that `make image` has built.
const HAS_GDB: &str = "raft-labs.has-gdb";

/// How much a command needs gdb, which the official image lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Gdb {
    Unused,
    Useful,
    Necessary,
}

/// The version of Rust that this command line asks for, or else the course of the tree at `root`.
pub(super) fn requested_rust(root: &Path, arguments: &[OsString]) -> io::Result<Option<String>> {
    let words = arguments.iter().map(|word| word.to_string_lossy().into_owned()).chain(env::var("LAB_SEED"));
    match of_user(words, env::var("RUSTUP_TOOLCHAIN").ok()) {
        Some(rust) => Ok(Some(rust)),
        None => Ok(staff_file::rust(root)?.or_else(|| compiler::of_tree(root))),
    }
}

/// The version of Rust in a seed such as `7@rust-1.85.0-x86_64`, or else in `cargo +1.85.0`.
fn of_user(words: impl Iterator<Item = String>, toolchain: Option<String>) -> Option<String> {
    let platforms = words.filter_map(|word| Platform::parse(word.split_once('@')?.1));
    // On another processor, no compiler repeats the seed's run.
    let of_seed =
        platforms.filter(|platform| platform.processor == env::consts::ARCH).map(|platform| platform.rust);
    of_seed.chain(toolchain).find_map(|name| {
        let version = name.split('-').next()?;
        // There is no image of a beta or a nightly compiler.
        let is_stable = !name.contains("beta") && !name.contains("nightly");
        let is_number =
            version.contains('.') && version.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        (is_stable && is_number).then(|| version.to_owned())
    })
}

/// The image with this version of Rust, for x86_64 and aarch64. If a command can use gdb, the engine adds it and a
/// pager on this machine. From then on every command uses that image, so that all have the same libraries.
pub(super) fn prepare(engine: Engine, root: &Path, rust: &str, gdb: Gdb) -> io::Result<String> {
    let chosen = chosen_image(root, rust)?;
    let may_have_gdb = chosen.is_some();
    let (plain, with_gdb) = names(chosen, rust);
    // `image inspect` would not do: while Docker Desktop sleeps, it denies images that exist.
    if !engine.ask(&["image", "ls", "--quiet", &with_gdb])?.trim().is_empty() {
        return Ok(with_gdb);
    }
    if gdb == Gdb::Unused || may_have_gdb && has_gdb(engine, &plain)? {
        return Ok(plain);
    }
    eprintln!("Adding gdb to the container's image: this happens once, and needs the network.");
    let (context, secrets) = (tempfile::tempdir()?, private_directory(&env::temp_dir())?);
    let (options, with_proxies) = Proxies::of_user(engine).for_build(secrets.path())?;
    fs::write(context.path().join("Dockerfile"), format!("FROM {plain}\nRUN {with_proxies}{INSTALL}\n"))?;
    let mut build = engine.command();
    build.args(["build", "--tag", &with_gdb]).args(engine.option_for_host_name()).args(options);
    match build.arg(context.path()).stdin(Stdio::null()).stdout(io::stderr()).status()?.success() {
        true => Ok(with_gdb),
        false if gdb == Gdb::Useful => Ok(plain),
        false => Err(io::Error::other(format!("{engine} could not add gdb to the image; see above"))),
    }
}

/// Whether the image says that it has gdb. Downloads it if necessary.
fn has_gdb(engine: Engine, image: &str) -> io::Result<bool> {
    let inspect = || engine.ask(&["image", "inspect", image]);
    if inspect().is_err() {
        // After a failure, the engine has shown the reason, and its next command tries again.
        engine.command().args(["pull", image]).stdin(Stdio::null()).stdout(io::stderr()).status()?;
    }
    Ok(inspect().is_ok_and(|description| description.contains(HAS_GDB)))
}

/// The value of [`settings::IMAGE`], or else the course's image if that has this version of Rust.
pub(super) fn chosen_image(root: &Path, rust: &str) -> io::Result<Option<String>> {
    match env::var(settings::IMAGE).ok().filter(|name| !name.is_empty()) {
        Some(name) if !image::is_name(&name) => Err(io::Error::other(format!(
            "{}={name:?}: it takes the name of an image, such as mirror.example.edu/library/rust",
            settings::IMAGE
        ))),
        Some(name) => Ok(Some(name)),
        None if compiler::of_tree(root).as_deref() == Some(rust) => image::of_tree(root),
        None => Ok(None),
    }
}

/// The names of the plain image and of the local one with gdb. `chosen` replaces the official image.
fn names(chosen: Option<String>, rust: &str) -> (String, String) {
    let local = |tag: &str| format!("localhost/raft-labs-gdb:{tag}");
    let tag = format!("{rust}-{DEBIAN}");
    let Some(chosen) = chosen else { return (format!("{OFFICIAL}:{tag}"), local(&tag)) };
    let plain = if image::has_tag(&chosen) { chosen } else { format!("{chosen}:{tag}") };
    let with_gdb = local(&format!("{:016x}", fingerprint([plain.as_bytes()])));
    (plain, with_gdb)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_chooses_the_compiler_only_if_that_can_repeat_its_run() {
        let chosen = |seed: &str, toolchain: &str| {
            of_user([seed.replace("HERE", env::consts::ARCH)].into_iter(), Some(toolchain.into()))
        };
        assert_eq!(chosen("7", "1.85.0-aarch64-apple-darwin").unwrap(), "1.85.0");
        assert_eq!(chosen("7@rust-1.90.0-HERE", "1.85").unwrap(), "1.90.0");
        assert_eq!(chosen("7@rust-1.90.0-s390x", "stable"), None);
        assert_eq!(chosen("7@rust-1.99.0-beta.2-HERE", "stable-x86_64-pc-windows-msvc"), None);
    }

    #[test]
    fn a_chosen_image_gets_our_tag_unless_it_has_one() {
        let [mirror, own] = ["mirror.test:5000/rust", "own:7"].map(|name| names(Some(name.into()), "1.90.0"));
        assert_eq!([mirror.0, own.0], ["mirror.test:5000/rust:1.90.0-bookworm", "own:7"]);
        assert_ne!(mirror.1, own.1);
    }

    #[test]
    fn the_dev_container_has_the_default_image() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../.devcontainer/devcontainer.json");
        assert!(fs::read_to_string(path).unwrap().contains(&names(None, compiler::TESTED).0));
    }
}
