//! `course.toml`, in which the staff decide what their students get. `docs/staff/course-in-an-hour.md` has
//! its keys.
//!
//! Only the staff's clone has this file. [`load`] turns it into a [`Release`] and puts the staff's own files
//! in their places. Everything that is handed out follows from that.

mod choices;
mod own_files;
mod recipes;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::{compiler, image};
use crate::sources::{self, STAFF_FILE};
use crate::starter::allow_list::{AGENTS, FOR_ASSISTANTS, HANDOUT};
use crate::starter::{Files, Release};
use crate::system::files::{naming, read_text, write_whole};
use choices::Choices;

fn wrong(why: impl std::fmt::Display) -> io::Error {
    io::Error::other(format!("{STAFF_FILE}: {}", why.to_string().trim_end()))
}

/// The text of the staff's file in the clone at `root`, if there is one to follow.
fn text(root: &Path) -> io::Result<Option<String>> {
    sources::has_staff_file(root).then(|| read_text(&root.join(STAFF_FILE)).map_err(wrong)).transpose()
}

fn choices(root: &Path) -> io::Result<Option<Choices>> {
    text(root)?.map(|text| Choices::parse(&text).map_err(wrong)).transpose()
}

/// Makes the `files` of the clone at `root` follow its staff's file, if it has one. Git need not know that
/// file or the folder that it names: a forgotten `git add` must not hand out every lab.
pub fn load(root: &Path, files: &mut Files) -> io::Result<()> {
    let Some(choices) = choices(root)? else { return Ok(()) };
    let mut own = Files::new();
    if let Some(folder) = &choices.files {
        for name in sources::own_files(root, folder).map_err(wrong)? {
            let path = root.join(folder).join(&name);
            own.insert(name, fs::read(&path).map_err(naming(&path))?.into());
        }
    }
    follow(&choices, own, files).map_err(wrong)
}

/// Like [`load`], for the files that `build.rs` has embedded from the staff's clone.
pub(super) fn load_embedded(files: &mut Files) -> io::Result<()> {
    let Some(text) = files.remove(STAFF_FILE) else { return Ok(()) };
    let choices = Choices::parse(&String::from_utf8_lossy(&text)).map_err(wrong)?;
    let own = files.iter().filter_map(|(name, contents)| {
        Some((name.strip_prefix(sources::EMBEDDED_OWN_FILES)?.to_owned(), contents.clone()))
    });
    follow(&choices, own.collect(), files).map_err(wrong)
}

fn follow(choices: &Choices, own: Files, files: &mut Files) -> Result<(), String> {
    let mut release = choices.release()?;
    if choices.agents_md == Some(false) {
        if own.contains_key(AGENTS) {
            return Err(format!(
                "`agents_md` is false, but the folder of `files` has an {AGENTS}: remove one of them"
            ));
        }
        for name in FOR_ASSISTANTS {
            files.remove(&format!("{HANDOUT}{name}"));
        }
    }
    if let Some(folder) = &choices.files {
        release.own_pages = own.keys().filter(|name| name.ends_with(".md")).cloned().collect();
        own_files::lay_over(files, folder, own)?;
    }
    if choices.recipes == Some(false) {
        recipes::leave_out(files)?;
    }
    if let Some(version) = &choices.rust {
        compiler::pin(files, version);
    }
    if let Some(name) = &choices.image {
        image::choose(files, name)?;
    }
    release.write(files);
    Ok(())
}

/// Whether the clone, image or tree at `root` follows a staff's file. If not, its user learns alone.
pub fn has_staff(root: &Path) -> bool {
    sources::has_staff_file(root) || root.join(Release::FILE).is_file()
}

/// The release of the clone, image or tree at `root`. `None` if no staff own it.
pub fn release(root: &Path) -> io::Result<Option<Release>> {
    if let Some(choices) = choices(root)? {
        return choices.release().map(Some).map_err(wrong);
    }
    let path = root.join(Release::FILE);
    if !path.is_file() {
        return Ok(None);
    }
    Release::parse(&read_text(&path).map_err(naming(&path))?).map(Some).map_err(io::Error::other)
}

/// The version of Rust that the staff have chosen for the clone, image or tree at `root`, such as `1.95.0`.
pub fn rust(root: &Path) -> io::Result<Option<String>> {
    Ok(match choices(root)? {
        Some(choices) => choices.rust,
        None => compiler::of_tree(root).filter(|_| root.join(Release::FILE).is_file()),
    })
}

/// The folder with the staff's own files in the clone at `root`. [`load`] reports mistakes.
pub fn folder(root: &Path) -> Option<PathBuf> {
    Some(root.join(choices(root).ok()??.files?))
}

/// Adds a lab to `released`, and keeps the rest of the file as it is. After an error, the file is unchanged.
pub fn add_to_released(root: &Path, lab: &str) -> io::Result<()> {
    let text = text(root)?.ok_or_else(|| wrong("there is no such file"))?;
    write_whole(&root.join(STAFF_FILE), choices::with_released(&text, lab).map_err(wrong)?)
}

/// The address to which `handout --release` pushes, with `lab` added to the released ones. Returns an error
/// if the file has a mistake, or the repository cannot take the release. Changes nothing.
pub fn check_release(root: &Path, lab: Option<&str>) -> io::Result<String> {
    let no_address = || {
        io::Error::other(
            "--release needs a course.toml with an `address`: see docs/staff/course-in-an-hour.md",
        )
    };
    let text = text(root)?.ok_or_else(no_address)?;
    let text = lab.map_or(Ok(text.clone()), |lab| choices::with_released(&text, lab)).map_err(wrong)?;
    let choices = Choices::parse(&text).map_err(wrong)?;
    let release = choices.release().map_err(wrong)?;
    let address = release.address.clone().ok_or_else(no_address)?;
    choices.files.iter().try_for_each(|folder| sources::own_files(root, folder).map(drop).map_err(wrong))?;
    super::published::check(&release, &address).map_err(|error| {
        io::Error::other(format!("nothing was changed, and nothing reached {address}: {error}"))
    })?;
    Ok(address)
}
