//! Builds a suite in the background and collects the compiler's errors.

use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::thread;

use crate::course::labs::Package;
use crate::engine::builder::{BuildError, Diagnostics, build_suite, cargo_for_suite};
use crossbeam_channel::{Receiver, select, unbounded};

/// The reason why there is no suite.
#[derive(Debug)]
pub(crate) enum NotBuilt {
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
pub(crate) fn build(root: &Path, package: Package, stop: &Receiver<()>) -> Result<PathBuf, NotBuilt> {
    build_suite(package, Diagnostics::Json, |arguments| run_cargo(arguments, root, stop))
}

/// Returns the standard output of cargo.
fn run_cargo(arguments: &[&str], root: &Path, stop: &Receiver<()>) -> Result<String, NotBuilt> {
    let mut command = cargo_for_suite();
    command
        .args(arguments)
        .current_dir(root)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    // A process group of its own lets us end cargo together with all processes that it starts.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    let mut child = command.spawn()?;
    let (sender, lines) = unbounded();
    let (output, errors) = (child.stdout.take(), child.stderr.take());
    // Each thread ends when its stream does.
    thread::spawn(move || {
        let lines = output.into_iter().flat_map(|output| BufReader::new(output).lines());
        lines.map_while(Result::ok).try_for_each(|line| sender.send(line))
    });
    let said = thread::spawn(move || {
        let mut said = Vec::new();
        errors.map(|mut errors| errors.read_to_end(&mut said));
        String::from_utf8_lossy(&said).into_owned()
    });
    let mut messages = Vec::new();
    loop {
        select! {
            recv(lines) -> line => match line {
                Ok(line) => messages.push(line),
                Err(_) => break,
            },
            recv(stop) -> _ => {
                end(&mut child);
                child.wait()?;
                return Err(NotBuilt::Stopped);
            }
        }
    }
    if child.wait()?.success() {
        return Ok(messages.join("\n"));
    }
    let mut errors: Vec<String> = messages.iter().filter_map(|message| error_in(message)).collect();
    if errors.is_empty() {
        // If the manifest is wrong or the disk is full, only cargo itself reports the reason.
        errors.push(last_lines(&said.join().unwrap_or_default()));
    }
    Err(NotBuilt::Errors(errors))
}

/// The text of an error, if cargo's message contains one from the compiler.
fn error_in(message: &str) -> Option<String> {
    let message: serde_json::Value = serde_json::from_str(message).ok()?;
    let said = &message["message"];
    // Skip summaries such as "aborting due to 2 previous errors", which have no source location.
    let is_one = message["reason"] == "compiler-message"
        && said["level"] == "error"
        && said["spans"].as_array().is_some_and(|spans| !spans.is_empty());
    is_one.then(|| said["rendered"].as_str().map(|text| text.trim_end().to_owned()))?
}

fn last_lines(said: &str) -> String {
    const MAX: usize = 12;
    let lines: Vec<&str> = said.lines().filter(|line| !line.trim().is_empty()).collect();
    lines[lines.len().saturating_sub(MAX)..].join("\n")
}

#[cfg(unix)]
fn end(child: &mut Child) {
    let group = rustix::process::Pid::from_child(child);
    // The process may have ended by itself.
    let _ = rustix::process::kill_process_group(group, rustix::process::Signal::TERM);
}

#[cfg(not(unix))]
fn end(child: &mut Child) {
    let _ = child.kill();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_with_a_location_are_collected() {
        let message = |level: &str, spans: &str| {
            format!(
                "{{\"reason\":\"compiler-message\",\"message\":{{\"level\":\"{level}\",\"spans\":{spans},\
                 \"rendered\":\"error: x\\n --> y\\n\\n\"}}}}"
            )
        };
        assert_eq!(error_in(&message("error", "[{}]")).as_deref(), Some("error: x\n --> y"));
        assert_eq!(error_in(&message("error", "[]")), None);
        assert_eq!(error_in(&message("warning", "[{}]")), None);
        assert_eq!(error_in("no json"), None);
    }

    #[test]
    fn the_end_of_cargos_output_is_kept() {
        let said: String = (1..=20).map(|line| format!("{line}\n\n")).collect();
        assert!(last_lines(&said).starts_with("9\n10\n") && last_lines("").is_empty());
    }
}
