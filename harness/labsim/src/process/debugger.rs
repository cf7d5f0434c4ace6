//! Lets a debugger repeat a run exactly, and stop it at numbered marks.
//!
//! A program sets `LABSIM_DEBUG` to a directory and runs one seed as usual. The child process leaves a shell
//! script there, `start`. Given the test binary as its argument, the script becomes the same child process again,
//! so it serves as gdb's `exec-wrapper`.

use std::path::PathBuf;

use crate::platform;

const VARIABLE: &str = "LABSIM_DEBUG";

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
    crate::observe(|| std::env::var_os(VARIABLE).is_some())
}

/// The directory in which a run that prepares for a debugger leaves its files. `None` in all other runs,
/// including the one under the debugger.
pub fn directory() -> Option<PathBuf> {
    std::env::var_os(VARIABLE).filter(|_| !platform::debugged()).map(PathBuf::from)
}

/// Sets the next mark: a place at which a debugger can stop. Marks are numbered from 0, and do not affect the
/// run. Call this from a thread of the run, or when the run is over. Returns `None` in real time.
pub fn mark() -> Option<Mark> {
    platform::mark().map(|(trace, thread)| Mark { trace, thread })
}

/// Writes the script `start`, if it is wanted. `child` is the variable with the child's task.
#[cfg(target_os = "linux")]
pub(super) fn leave_script(child: (&str, String), arguments: &[&str]) -> std::io::Result<()> {
    use labsim_protocol::variable::JUDGE;

    use super::briefing::{self, Briefing};

    let Some(directory) = directory() else { return Ok(()) };
    let quoted = |text: &str| format!("'{}'", text.replace('\'', r"'\''"));
    let mut script =
        format!("cd {} || exit\nunset TERM\n", quoted(&std::env::current_dir()?.to_string_lossy()));
    let is_ours = |name: &str| {
        let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        // A judged process cannot be traced.
        is_word
            && ![JUDGE, briefing::VARIABLE].contains(&name)
            && ["LAB_", "LABSIM_", "LABTEST_"].iter().any(|ours| name.starts_with(ours))
    };
    let set =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    // The breakpoints of a repeated run would disturb a debugger's.
    let briefing = Briefing { repetition: None, ..Briefing::received().clone() };
    let last = [child, briefing.variable(), ("LAB_TIMELINE", "never".to_owned())]
        .map(|(name, value)| (name.to_owned(), value));
    for (name, value) in set.filter(|(name, _)| is_ours(name)).chain(last) {
        script += &format!("export {name}={}\n", quoted(&value));
    }
    let arguments: Vec<String> = arguments.iter().map(|argument| quoted(argument)).collect();
    script += &format!("exec \"$1\" {} <>/dev/null >/dev/null 2>&1\n", arguments.join(" "));
    std::fs::write(directory.join("start"), script)
}
