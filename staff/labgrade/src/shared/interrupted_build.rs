//! Detects when the compiler's incremental data must not be used.
//!
//! Builds are incremental, because most of a suite does not depend on the student's code. A compiler that was
//! stopped in the middle of its work may leave wrong data without noticing it (rust-lang/rust#81280). A later
//! build then fails to link, because a symbol is missing that is in no source file. So a file, the [`Mark`],
//! exists until a build is known to have ended by itself, even if this program is killed. If it exists, the
//! next build first deletes the incremental data.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;

/// Part of cargo's message when a signal has ended a compiler.
const BY_SIGNAL: &str = "(signal: ";

/// How a build ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// With success, or with an error in the code.
    ByItself,
    /// At its limit of time.
    AtLimit,
    /// For any other reason.
    Disturbed,
}

/// The mark file of a build directory.
#[derive(Debug)]
pub struct Mark {
    /// The path of the mark. It is outside the build directory, which may be shared with others.
    pub at: PathBuf,
    /// The build directory.
    pub target: PathBuf,
}

impl Mark {
    /// Runs a build with this mark set. If it does not end by itself, it probably ran out of memory or met the
    /// remains of an earlier build. A second attempt may avoid both, and is made unless a limit ended the first.
    pub fn guard<T>(&self, mut build: impl FnMut() -> io::Result<(T, Ending)>) -> io::Result<T> {
        let mut attempt = || -> io::Result<(T, Ending)> {
            self.set()?;
            let (built, ending) = build()?;
            if ending == Ending::ByItself {
                self.remove()?;
            }
            Ok((built, ending))
        };
        match attempt()? {
            (_, Ending::Disturbed) => Ok(attempt()?.0),
            (built, Ending::ByItself | Ending::AtLimit) => Ok(built),
        }
    }

    /// Call this before each build. If the last build was stopped, it deletes the compiler's incremental
    /// data. Finished build results stay, because cargo knows which of them are complete.
    fn set(&self) -> io::Result<()> {
        if self.at.exists() && self.target.is_dir() {
            for profile in fs::read_dir(&self.target)? {
                let kept = profile?.path().join("incremental");
                if kept.is_dir() {
                    fs::remove_dir_all(kept)?;
                }
            }
        }
        File::create(&self.at).map(drop)
    }

    /// Call this after a build that ended by itself.
    fn remove(&self) -> io::Result<()> {
        fs::remove_file(&self.at)
    }
}

/// Parts of error messages that are not about the code, even if they contain a source location.
const NOT_OF_CODE: [&str; 3] = ["(os error ", "internal compiler error", "error[E0786]"];

/// Whether every compiler ended by itself and, if the build failed, reported an error in the code. All other
/// failures come from the machine: a full disk, too little memory, a linker that cannot write, a missing
/// crate. If a compiler only reports that its own files do not match, an earlier build may be the cause.
pub fn ended_by_itself(success: bool, stderr: &str) -> bool {
    success || (!stderr.contains(BY_SIGNAL) && messages(stderr).iter().any(|message| is_of_code(message)))
}

fn messages(stderr: &str) -> Vec<Vec<&str>> {
    let mut messages: Vec<Vec<&str>> = Vec::new();
    let mut in_error = false;
    for line in stderr.lines() {
        if line.starts_with("error") {
            messages.push(Vec::new());
            in_error = true;
        } else if line.starts_with("warning") || line.starts_with("note") {
            in_error = false;
        }
        if let (true, Some(message)) = (in_error, messages.last_mut()) {
            message.push(line);
        }
    }
    messages
}

/// Whether an error is about the source location that it names.
fn is_of_code(message: &[&str]) -> bool {
    let place = message.iter().position(|line| line.trim_start().starts_with("--> "));
    // The code below the location may contain any words.
    place.is_some_and(|place| {
        !message[..place].iter().any(|line| NOT_OF_CODE.iter().any(|other| line.contains(other)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_in_the_code_count_as_the_end_of_a_build() {
        assert!(ended_by_itself(true, ""));
        for stderr in [
            "warning: w\nerror[E0425]: e\n --> raft/src/lib.rs:1:2\n  |\n",
            "error: of\n\n       several lines\n --> raft/src/lib.rs:1:2\n  |\n1 | panic!(\"(os error 28)\")\n",
            "error: some artifacts are kept\n\nerror[E1]: e\n  --> raft/src/lib.rs:1:2\n",
        ] {
            assert!(ended_by_itself(false, stderr), "{stderr}");
        }
        for stderr in [
            "",
            "error: failed to write to `/w/x.rmeta`: No space left on device (os error 28)\n\nerror: could not compile `raft`\n",
            "error: couldn't read `raft/src/a.rs`: Cannot allocate memory (os error 12)\n --> raft/src/lib.rs:1:1\n",
            "error: internal compiler error: unexpected\n --> raft/src/lib.rs:1:1\n",
            "error: linking with `cc` failed: exit status: 1\n  |\n  = note: ld: final link failed: No space left on device\n\nwarning: w\n --> a:1:1\n",
            "error: no matching package named `serde` found\nlocation searched: registry\n",
            "warning: w\n --> raft/src/lib.rs:1:2\nerror: linking with `cc` failed: exit status: 1\n  |\n",
            "error[E1]: e\n --> a\nerror: could not compile `x`\n  process didn't exit successfully: `rustc` (signal: 9, SIGKILL: kill)\n",
        ] {
            assert!(!ended_by_itself(false, stderr), "{stderr}");
        }
    }

    #[test]
    fn a_stopped_build_loses_only_incremental_data() {
        let place = tempfile::tempdir().unwrap();
        let mark = Mark { at: place.path().join("unclean"), target: place.path().join("target") };
        // The build directory may not exist yet.
        mark.set().unwrap();
        mark.set().unwrap();
        mark.remove().unwrap();
        let [kept, made] = ["incremental/x", "deps/x"].map(|it| mark.target.join("debug").join(it));
        for file in [&kept, &made] {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        mark.set().unwrap();
        assert!(kept.exists() && mark.at.exists());
        mark.set().unwrap();
        assert!(!kept.exists() && made.exists() && mark.at.exists());
        mark.remove().unwrap();
        assert!(!mark.at.exists());
    }
}
