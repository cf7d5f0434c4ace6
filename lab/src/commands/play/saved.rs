//! The scenarios that the student has saved, which `cargo lab run` and `cargo lab watch` run.

use std::path::{Path, PathBuf};
use std::{fs, io};

use lab_core::course::labs::Package;
use lab_core::engine::seed::Seed;
use lab_core::engine::suite::Suite;
use lab_core::engine::time::Time;
use lab_core::system::exit;
use lab_core::system::files::write_whole;
use suite_protocol::play::{Beginning, OWN_SCENARIOS, ScenarioFile, read_scenario};

use super::replay::{End, Replayer};
use super::session::shown;

/// The result of a saved scenario that did not pass.
#[derive(Debug)]
pub(crate) struct NotPassed {
    /// [`exit::FAILED`], or [`exit::UNKNOWN`] if the result is inconclusive.
    pub(crate) code: u8,
    /// Whether it did not run, because it needs virtual time.
    pub(crate) is_skipped: bool,
    /// The file, the reason, and the command that shows more.
    pub(crate) text: String,
}

/// The files with the saved scenarios of a package, sorted by name.
pub(crate) fn files(root: &Path, package: Package) -> Vec<PathBuf> {
    let entries =
        fs::read_dir(root.join(package.directory()).join(OWN_SCENARIOS)).into_iter().flatten().flatten();
    let scenarios = entries.filter(|entry| {
        let name = entry.file_name().to_string_lossy().to_lowercase();
        name.ends_with(".txt") && !name.starts_with('.')
    });
    let mut files = Vec::from_iter(scenarios.map(|entry| entry.path()));
    files.sort();
    files
}

/// Saves a scenario. Returns an error if the suite cannot read it, or if `path` has another one.
pub(super) fn add(replayer: &Replayer, path: &Path, text: &str) -> io::Result<()> {
    let file = shown(path);
    if path.exists() && read_scenario(path, &file).as_deref() != Ok(text) {
        return Err(io::Error::other(format!("{file} exists already: choose another name")));
    }
    let order = ScenarioFile {
        file: "your moves".to_owned(),
        text: text.to_owned(),
        pauses: true,
        ..ScenarioFile::default()
    };
    match replayer.run(order, tempfile::tempdir()?.path())?.end {
        End::Refused(why) => Err(io::Error::other(why)),
        _ => write_whole(path, text),
    }
}

/// Runs a scenario as `cargo lab play FILE` does. Returns `None` if it passes. Usually blocks for milliseconds.
pub(crate) fn run(suite: &Suite, path: &Path, time: Time) -> io::Result<Option<NotPassed>> {
    let file = shown(path);
    let end = match prepare(suite, path, &file) {
        Err(why) => End::Refused(why),
        Ok(_) if time == Time::Real => {
            let remedy = "to run it: cargo lab run own_scenarios --time sim";
            let text = format!("skipped {file}: it needs virtual time\n  {remedy}");
            return Ok(Some(NotPassed { code: exit::UNKNOWN, is_skipped: true, text }));
        }
        Ok((replayer, order)) => replayer.run(order, tempfile::tempdir()?.path())?.end,
    };
    let (code, line) = match end {
        End::Reached(_) => return Ok(None),
        End::Failed { headline, .. } => (exit::FAILED, format!("FAILED  {file}: {headline}")),
        End::Refused(why) => (exit::FAILED, format!("FAILED  {why}")),
        End::DoesNotApply(line, why) => (exit::UNKNOWN, format!("{file}:{line}: no verdict: {why}")),
        End::Unknown(why) => (exit::UNKNOWN, format!("{file}: no verdict: {why}")),
    };
    Ok(Some(NotPassed {
        code,
        is_skipped: false,
        text: format!("{line}\n  to play it: cargo lab play {file}"),
    }))
}

fn prepare(suite: &Suite, path: &Path, file: &str) -> Result<(Replayer, ScenarioFile), String> {
    let text = read_scenario(path, file)?;
    let beginning = Beginning::of(file, &text)?;
    let seed: Seed =
        beginning.seed.as_deref().unwrap_or("1").parse().map_err(|why| format!("{file}: {why}"))?;
    if !suite.has(beginning.test()) {
        return Err(format!("{file}: there is no test {}", beginning.test()));
    }
    let replayer = Replayer::new(suite.clone(), beginning.test(), Seed { build: None, ..seed });
    Ok((replayer, ScenarioFile { file: file.to_owned(), text, ..ScenarioFile::default() }))
}
