//! Lets a debugger repeat a run exactly, and stop it at numbered marks.
//!
//! A harness names a [directory](Host::debugger_directory) and runs one seed as usual. The child process leaves a shell
//! script there, `start`. Given the test binary as its argument, the script becomes the same child process again,
//! so it serves as gdb's `exec-wrapper`.

use std::path::PathBuf;

use super::host::Host;
use crate::platform;

/// The state of a run at a mark.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mark {
    /// The [trace](crate::RunReport::trace) so far.
    pub trace: u64,
    /// The number of the thread that runs.
    pub thread: u32,
}

/// Whether this run is debugged, or prepares for that. Only then does a harness need to set marks.
pub fn is_wanted() -> bool {
    crate::observe(|| Host::get().debugger_directory.is_some())
}

/// The directory in which a run that prepares for a debugger leaves its files. `None` in all other runs,
/// including the one under the debugger.
pub fn directory() -> Option<PathBuf> {
    Host::get().debugger_directory.clone().filter(|_| !platform::debugged())
}

/// Sets the next mark: a place at which a debugger can stop. Marks are numbered from 0, and do not affect the
/// run. Call this from a thread of the run, or when the run is over. Returns `None` in real time.
pub fn mark() -> Option<Mark> {
    platform::mark().map(|(trace, thread)| Mark { trace, thread })
}

/// Writes the script `start` and the task that it passes on, if they are wanted.
#[cfg(target_os = "linux")]
pub(super) fn leave_script(task: &super::Task, arguments: &[&str]) -> std::io::Result<()> {
    // The breakpoints of a repeated run would disturb a debugger's.
    let Some(directory) = directory().filter(|_| !task.is_repetition) else { return Ok(()) };
    let quoted = |text: &str| format!("'{}'", text.replace('\'', r"'\''"));
    let mut script =
        format!("cd {} || exit\nunset TERM\n", quoted(&std::env::current_dir()?.to_string_lossy()));
    let is_ours = |name: &str| {
        let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        is_word && ["LAB_", "LABSIM_"].iter().any(|ours| name.starts_with(ours))
    };
    let set =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let last = [(super::CHILD, super::child::NO_PARENT.to_string()), ("LAB_TIMELINE", "never".to_owned())];
    for (name, value) in
        set.filter(|(name, _)| is_ours(name)).chain(last.map(|(name, value)| (name.into(), value)))
    {
        script += &format!("export {name}={}\n", quoted(&value));
    }
    // A process that hides its memory cannot be traced.
    let task = super::Task { host: Host { hides_memory: false, ..task.host.clone() }, ..task.clone() };
    std::fs::write(directory.join("task"), task.encode())?;
    let arguments: Vec<String> = arguments.iter().map(|argument| quoted(argument)).collect();
    // The script finds the task beside itself, because the directory is moved for an editor.
    script += &format!("exec \"$1\" {} <>\"${{0%/*}}/task\" >/dev/null 2>&1\n", arguments.join(" "));
    std::fs::write(directory.join("start"), script)
}
