//! [`Explanation`]: the output of `cargo lab explain` for a failure, collected so that the screen can show it in pages.

use std::io;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use tempfile::NamedTempFile;

use crate::engine::recorded_run::without_colours;
use crate::system::{away_from_the_terminal, end_with_children};

/// Dropping it ends the command.
pub(crate) struct Explanation {
    /// The test and the seed of the failure.
    pub(crate) of: (String, u64),
    /// The output so far, followed by the command's last note while it runs, or by its error.
    pub(crate) text: String,
    /// `None` when the command has ended.
    running: Option<Running>,
}

struct Running {
    child: Child,
    output: NamedTempFile,
    notes: NamedTempFile,
}

impl Explanation {
    /// Starts `command`, which explains the failure `of` a test with a seed.
    pub(crate) fn start(mut command: Command, of: (String, u64)) -> io::Result<Explanation> {
        let (output, notes) = (NamedTempFile::new()?, NamedTempFile::new()?);
        command.stdin(Stdio::null()).stdout(output.reopen()?).stderr(notes.reopen()?);
        away_from_the_terminal(&mut command);
        let running = Running { child: command.spawn()?, output, notes };
        Ok(Explanation { of, text: String::new(), running: Some(running) })
    }

    /// Reads the command's output. Returns whether the text has changed.
    pub(crate) fn update(&mut self) -> io::Result<bool> {
        let Some(running) = &mut self.running else { return Ok(false) };
        let status = running.child.try_wait()?;
        let (output, notes) = (read(running.output.path())?, read(running.notes.path())?);
        let end = match status {
            None => format!("explaining ... {}", notes.lines().last().unwrap_or_default().trim()),
            Some(status) if status.success() => String::new(),
            Some(status) => format!("`cargo lab explain` has ended with {status}:\n{notes}"),
        };
        if status.is_some() {
            self.running = None;
        }
        let text = output + &end;
        Ok(std::mem::replace(&mut self.text, text) != self.text)
    }
}

impl Drop for Explanation {
    fn drop(&mut self) {
        if let Some(Running { child, .. }) = &mut self.running {
            end_with_children(child);
            // An error would mean that the process is gone already.
            let _ = child.wait();
        }
    }
}

fn read(file: &Path) -> io::Result<String> {
    Ok(without_colours(&String::from_utf8_lossy(&std::fs::read(file)?)))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// The explanation of `a_2A` with seed 7 by a shell script, after its end.
    pub(in crate::commands::watch) fn by_script(script: &str) -> Explanation {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        let mut explanation = Explanation::start(command, ("a_2A".into(), 7)).unwrap();
        explanation.running.as_mut().unwrap().child.wait().unwrap();
        explanation.update().unwrap();
        explanation
    }

    #[test]
    fn the_notes_of_the_command_stay_only_if_it_fails() {
        assert_eq!(by_script("echo lines; echo Compiling >&2").text, "lines\n");
        let text = &by_script("echo lines; echo no gdb >&2; exit 2").text;
        assert_eq!(text, "lines\n`cargo lab explain` has ended with exit status: 2:\nno gdb\n");
    }
}
