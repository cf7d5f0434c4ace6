//! Builds a suite in the background, and collects the compiler's errors and warnings.

use std::io::{BufRead as _, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::thread;

use crate::course::labs::Package;
use crate::engine::builder::{BuildError, Diagnostics, build_suite, cargo_for_suite};
use crate::engine::recorded_run::without_colours;
use crate::starter::student_files::{is_own_test_file, is_student_file};
use crate::system::{away_from_the_terminal, end_with_children};
use crossbeam_channel::{Receiver, Sender, select, unbounded};
use serde_json::Value;

/// Makes Cargo draw its progress bar into a pipe. Its messages in JSON do not say how many crates there are.
const PROGRESS_BAR: [(&str, &str); 2] =
    [("CARGO_TERM_PROGRESS_WHEN", "always"), ("CARGO_TERM_PROGRESS_WIDTH", "80")];

/// An event during a build.
#[derive(Debug, PartialEq, Eq)]
pub enum BuildEvent {
    /// Cargo's count of the crates. It includes their build scripts.
    Progress { done: usize, of: usize },
    /// Cargo repeats the warnings of crates that it need not compile again.
    Warning(CompilerWarning),
}

/// A warning of the compiler about one of the student's files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompilerWarning {
    /// The location and the message, in one line.
    pub summary: String,
    /// The whole text, with the lines of code.
    pub rendered: String,
}

/// A line from one of Cargo's two streams.
enum CargoLine {
    Json(String),
    Text(String),
}

/// The reason why there is no suite.
#[derive(Debug)]
pub enum NotBuilt {
    /// At least one error, formatted by the compiler.
    Errors(Vec<String>),
    Stopped,
    Trouble(BuildError),
}

impl<E: Into<BuildError>> From<E> for NotBuilt {
    fn from(error: E) -> NotBuilt {
        NotBuilt::Trouble(error.into())
    }
}

/// Builds the suite of a package. Stops if `stop` is closed.
pub fn build(root: &Path, package: Package, stop: &Receiver<()>) -> Result<PathBuf, NotBuilt> {
    build_reporting(root, package, stop, &drop)
}

/// Like [`build`], and passes each event to `report`.
pub fn build_reporting(
    root: &Path,
    package: Package,
    stop: &Receiver<()>,
    report: &dyn Fn(BuildEvent),
) -> Result<PathBuf, NotBuilt> {
    build_suite(package, Diagnostics::Json, |arguments| run_cargo(arguments, root, stop, report))
}

/// Returns the standard output of cargo.
fn run_cargo(
    arguments: &[&str],
    root: &Path,
    stop: &Receiver<()>,
    report: &dyn Fn(BuildEvent),
) -> Result<String, NotBuilt> {
    let mut command = cargo_for_suite();
    command
        .args(arguments)
        .envs(PROGRESS_BAR)
        .current_dir(root)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    away_from_the_terminal(&mut command);
    let mut child = command.spawn()?;
    let (sender, lines) = unbounded();
    forward(child.stdout.take(), b'\n', CargoLine::Json, sender.clone());
    // Each drawing of the progress bar ends with a carriage return.
    forward(child.stderr.take(), b'\r', CargoLine::Text, sender);
    let (mut messages, mut errors, mut said) = (Vec::new(), Vec::new(), Vec::new());
    loop {
        let line = select! {
            recv(lines) -> line => line,
            recv(stop) -> _ => {
                end_with_children(&mut child);
                child.wait()?;
                return Err(NotBuilt::Stopped);
            }
        };
        match line {
            Ok(CargoLine::Json(message)) => {
                if let Some(diagnostic) = diagnostic_in(&message) {
                    errors.extend(error_in(&diagnostic));
                    warning_in(&diagnostic).map(BuildEvent::Warning).into_iter().for_each(report);
                }
                messages.push(message);
            }
            Ok(CargoLine::Text(text)) => match progress_in(&text) {
                Some(progress) => report(progress),
                None => said.push(text),
            },
            Err(_) => break,
        }
    }
    if child.wait()?.success() {
        return Ok(messages.join("\n"));
    }
    if errors.is_empty() {
        // If the manifest is wrong or the disk is full, only cargo itself reports the reason.
        errors.push(last_lines(&without_colours(&said.join("\n"))));
    }
    Err(NotBuilt::Errors(errors))
}

/// Sends the lines of a stream from a thread of its own, each time that the byte `end` arrives.
fn forward(
    stream: Option<impl Read + Send + 'static>,
    end: u8,
    wrap: fn(String) -> CargoLine,
    sender: Sender<CargoLine>,
) {
    let Some(stream) = stream else { return };
    thread::spawn(move || {
        BufReader::new(stream).split(end).map_while(Result::ok).try_for_each(|part| {
            String::from_utf8_lossy(&part).lines().try_for_each(|line| sender.send(wrap(line.to_owned())))
        })
    });
}

/// Reads a progress bar such as `Building [==>   ] 12/85: syn, libc`.
fn progress_in(line: &str) -> Option<BuildEvent> {
    let (_, rest) = line.split_once("Building")?.1.split_once("] ")?;
    let (done, of) = rest.split([':', ' ']).next()?.split_once('/')?;
    Some(BuildEvent::Progress { done: done.parse().ok()?, of: of.parse().ok()? })
}

/// The compiler's diagnostic in a message of cargo, if there is one.
fn diagnostic_in(message: &str) -> Option<Value> {
    // Most messages only announce a finished crate, and parsing them all would take long.
    if !message.contains("\"compiler-message\"") {
        return None;
    }
    let mut message: Value = serde_json::from_str(message).ok()?;
    (message["reason"] == "compiler-message").then(|| message["message"].take())
}

/// The text of a diagnostic, if it is an error.
fn error_in(diagnostic: &Value) -> Option<String> {
    // Skip summaries such as "aborting due to 2 previous errors", which have no source location.
    let has_location = diagnostic["spans"].as_array().is_some_and(|spans| !spans.is_empty());
    let rendered = diagnostic["rendered"].as_str()?;
    (diagnostic["level"] == "error" && has_location).then(|| rendered.trim_end().to_owned())
}

fn warning_in(diagnostic: &Value) -> Option<CompilerWarning> {
    let span = diagnostic["spans"].as_array()?.iter().find(|span| span["is_primary"] == true)?;
    let file = span["file_name"].as_str()?.replace('\\', "/");
    if diagnostic["level"] != "warning" || !(is_student_file(&file) || is_own_test_file(&file)) {
        return None;
    }
    Some(CompilerWarning {
        summary: format!("warning: {file}:{}: {}", span["line_start"], diagnostic["message"].as_str()?),
        rendered: diagnostic["rendered"].as_str()?.trim_end().to_owned(),
    })
}

fn last_lines(said: &str) -> String {
    const MAX: usize = 12;
    let lines: Vec<&str> = said.lines().filter(|line| !line.trim().is_empty()).collect();
    lines[lines.len().saturating_sub(MAX)..].join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn diagnostic(level: &str, files: &[&str]) -> Value {
        let span = |file| serde_json::json!({ "file_name": file, "line_start": 7, "is_primary": true });
        let spans = Vec::from_iter(files.iter().map(span));
        let message = serde_json::json!({
            "reason": "compiler-message",
            "message": { "level": level, "message": "x", "spans": spans, "rendered": "x\n --> y\n\n" },
        });
        diagnostic_in(&message.to_string()).unwrap()
    }

    #[test]
    fn only_errors_with_a_location_are_collected() {
        assert_eq!(error_in(&diagnostic("error", &["a.rs"])).as_deref(), Some("x\n --> y"));
        assert_eq!(error_in(&diagnostic("error", &[])), None);
        assert_eq!(error_in(&diagnostic("warning", &["a.rs"])), None);
        assert_eq!(diagnostic_in("no json, but a \"compiler-message\""), None);
    }

    #[test]
    fn only_warnings_about_the_students_files_are_collected() {
        let summary = |level, file| warning_in(&diagnostic(level, &[file])).map(|warning| warning.summary);
        for file in ["raft/src/raft.rs", r"raft\src\raft.rs"] {
            assert_eq!(summary("warning", file).as_deref(), Some("warning: raft/src/raft.rs:7: x"));
        }
        assert_eq!(summary("warning", "raft/tests/suite.rs"), None);
        assert_eq!(summary("error", "raft/src/raft.rs"), None);
    }

    #[test]
    fn the_progress_bar_gives_the_number_of_crates() {
        for bar in ["    Building [==>  ] 12/85: syn, libc", "\x1b[1m Building\x1b[0m [==>  ] 12/85   "] {
            assert_eq!(progress_in(bar), Some(BuildEvent::Progress { done: 12, of: 85 }));
        }
        assert_eq!(progress_in("   Compiling raft v0.1.0 (/Building [x] a/b)"), None);
    }

    #[test]
    fn the_end_of_cargos_output_is_kept() {
        let said: String = (1..=20).map(|line| format!("{line}\n\n")).collect();
        assert!(last_lines(&said).starts_with("9\n10\n") && last_lines("").is_empty());
    }
}
