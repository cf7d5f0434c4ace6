//! Checks that gdb can debug here, and starts it with the scripts of a session.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use lab_core::starter::student_files::student_dirs;
use lab_core::system::exit;
use lab_core::system::signals::run_in_foreground;
use serde::Serialize;

/// The script that loads the others.
pub(super) const ENTRY: &str = "lab_commands.py";
const SCRIPTS: [(&str, &str); 9] = [
    (ENTRY, include_str!("scripts/lab_commands.py")),
    ("rust_values.py", include_str!("scripts/rust_values.py")),
    ("services.py", include_str!("scripts/services.py")),
    ("stacks.py", include_str!("scripts/stacks.py")),
    ("symbols.py", include_str!("scripts/symbols.py")),
    ("travel.py", include_str!("scripts/travel.py")),
    ("value_paths.py", include_str!("scripts/value_paths.py")),
    ("watched.py", include_str!("scripts/watched.py")),
    ("writes.py", include_str!("scripts/writes.py")),
];
/// The first version that can hide the stops on the way to an event.
const OLDEST: u32 = 12;

const INSTALL: &str = "showing your variables needs gdb 12 or later with Python: install it with `apt install gdb`, \
                       `dnf install gdb` or `pacman -S gdb`";
const PERMIT: &str = "showing your variables needs permission to trace a program (ptrace): set \
    kernel.yama.ptrace_scope to 0 or 1, or start the container with `--cap-add SYS_PTRACE --security-opt \
    seccomp=unconfined`";

/// The reason why gdb cannot debug here.
#[derive(Debug)]
pub(crate) struct Lack {
    pub(crate) found: String,
    pub(crate) remedy: &'static str,
}

/// Lets gdb run a trivial program. Returns its version.
pub(crate) fn check() -> Result<String, Lack> {
    let mut gdb = Command::new("gdb");
    gdb.args(["-nx", "-batch", "-ex", "python print('version', gdb.VERSION)", "-ex", "run", "/bin/true"]);
    let ended = gdb
        .env("LC_ALL", "C")
        .env("SHELL", "/bin/sh")
        .env_remove("DEBUGINFOD_URLS")
        .stdin(Stdio::null())
        .output();
    let ended =
        ended.map_err(|error| Lack { found: format!("gdb cannot be run ({error})"), remedy: INSTALL })?;
    let (said, complained) = (String::from_utf8_lossy(&ended.stdout), String::from_utf8_lossy(&ended.stderr));
    let Some(version) = said.lines().find_map(|line| line.strip_prefix("version ")) else {
        return Err(Lack { found: "this gdb has no Python".into(), remedy: INSTALL });
    };
    // Some distributions put their name before the number.
    let major = version.split(|c: char| !c.is_ascii_digit()).find_map(|digits| digits.parse::<u32>().ok());
    if major.is_none_or(|major| major < OLDEST) {
        return Err(Lack { found: format!("gdb {version} is too old"), remedy: INSTALL });
    }
    if !said.contains("exited normally") {
        let why = complained.lines().find(|line| line.contains("ptrace")).or(complained.lines().last());
        return Err(Lack {
            found: format!("gdb cannot start a program ({})", why.unwrap_or_default()),
            remedy: PERMIT,
        });
    }
    Ok(format!("gdb {version}"))
}

/// The directory with the pretty-printers of the Rust that builds the tree at `root`.
pub(super) fn printers(root: &Path) -> io::Result<PathBuf> {
    let asked = Command::new("rustc").args(["--print", "sysroot"]).current_dir(root).output()?;
    let directory = Path::new(String::from_utf8_lossy(&asked.stdout).trim_end()).join("lib/rustlib/etc");
    if !directory.join("gdb_lookup.py").is_file() {
        return Err(io::Error::other(format!(
            "Rust's pretty-printers for gdb are not in {}: install Rust with rustup, or your system's package rust-gdb",
            directory.display()
        )));
    }
    Ok(directory)
}

/// The task of the scripts.
#[derive(Clone, Copy, Serialize)]
#[serde(tag = "job", rename_all = "lowercase")]
pub(crate) enum Job<'a> {
    Print {
        variables: bool,
        writes: Option<&'a str>,
    },
    Interactive,
    /// An editor starts the run.
    Editor,
}

/// The settings that the scripts read from `session.json`.
#[derive(Serialize)]
pub(crate) struct Session<'a> {
    pub(crate) root: &'a Path,
    pub(crate) printers: &'a Path,
    /// The command that shows this run again.
    pub(crate) command: String,
    #[serde(flatten)]
    pub(crate) job: Job<'a>,
    pub(crate) at: Option<u64>,
    pub(crate) server: Option<usize>,
}

impl Session<'_> {
    /// Writes the scripts and their settings to `directory`. It gets the binary too, because every step back starts
    /// it again, and the student may rebuild in the meantime.
    pub(crate) fn write(&self, directory: &Path, binary: &Path) -> io::Result<()> {
        let own = directory.join("suite");
        fs::hard_link(binary, &own).or_else(|_| fs::copy(binary, &own).map(drop))?;
        let mut settings = serde_json::to_value(self)?;
        settings["sources"] = student_dirs().collect();
        fs::write(directory.join("session.json"), settings.to_string())?;
        SCRIPTS.iter().try_for_each(|(name, text)| fs::write(directory.join(name), text))
    }

    /// Runs gdb on the files in `directory`, until it ends.
    pub(crate) fn run(&self, directory: &Path) -> io::Result<ExitCode> {
        let mut gdb = Command::new("gdb");
        if let Job::Print { .. } = self.job {
            gdb.args(["-nx", "-batch"]).stdin(Stdio::null());
        }
        gdb.arg("-quiet").arg("-x").arg(directory.join(ENTRY)).current_dir(self.root);
        // The run's own variables are in its script.
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("LAB_")) {
            gdb.env_remove(name);
        }
        Ok(if run_in_foreground(&mut gdb)?.success() {
            ExitCode::SUCCESS
        } else {
            ExitCode::from(exit::NOT_BEGUN)
        })
    }
}
