//! Runs one seed in a new process on macOS and Windows, in real time. The child's standard input is an
//! anonymous file for its task and its result, and its output goes into another one. The child enforces its own time
//! limit.

use std::env;
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::process::{self, Command};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::child_messages::{Ended, Finished, Task};
use super::host::standard_input;

/// The text that the test harness prints before a test whose output it does not capture.
const HEADER: &str = "\nrunning 1 test\n";

/// The task of this process, if it is a child.
#[derive(Debug)]
#[cfg_attr(target_os = "linux", expect(unreachable_pub, reason = "only its test is used there"))]
pub struct Assignment {
    /// The run to make.
    pub task: Task,
}

impl Assignment {
    /// The task that this process was started for; `None` if it is not a child.
    #[cfg_attr(target_os = "linux", expect(unreachable_pub, reason = "only its test is used there"))]
    pub fn received() -> Option<&'static Assignment> {
        static RECEIVED: OnceLock<Option<Assignment>> = OnceLock::new();
        let receive = || {
            env::var_os(super::CHILD).filter(|mark| !mark.is_empty())?;
            Some(Assignment { task: Task::receive(&mut standard_input().expect("a child has its input")) })
        };
        RECEIVED.get_or_init(receive).as_ref()
    }

    /// The output already goes to the parent. This function ends the run if the parent was killed, so that it
    /// does not disturb later runs. On Windows, such a run continues to its own end.
    pub(super) fn begin(&self) {
        #[cfg(unix)]
        std::thread::spawn(|| {
            let parent = std::os::unix::process::parent_id();
            while std::os::unix::process::parent_id() == parent {
                std::thread::sleep(Duration::from_secs(1));
            }
            process::exit(1);
        });
    }

    /// Reports the result and ends the process at once, because other threads may still be running.
    pub(super) fn answer(&self, finished: &Finished) -> ! {
        let written = standard_input().and_then(|mut file| file.write_all(&finished.encode()));
        process::exit(i32::from(written.is_err()))
    }
}

/// Runs `task` in a child and waits for it. `variables` are added to the child's environment.
pub(super) fn run(
    task: &Task,
    _wall_max: Duration,
    variables: &[(&'static str, String)],
) -> io::Result<Ended> {
    let (mut answer, mut output, sent) = (nameless_file()?, nameless_file()?, task.encode());
    answer.write_all(&sent)?;
    answer.rewind()?;
    let status = Command::new(env::current_exe()?)
        .args(["--exact", &task.test, "--nocapture", "--quiet", "--test-threads=1", "--include-ignored"])
        .env(super::CHILD, "yes")
        .envs(variables.iter().map(|(name, value)| (name, value)))
        .stdin(answer.try_clone()?)
        .stdout(output.try_clone()?)
        .stderr(output.try_clone()?)
        .status()?;
    let finished = content(&mut answer)?.get(sent.len()..).and_then(Finished::decode).unwrap_or_else(|| {
        Finished::failed(format!("the test's process ended before the test ({status}): see the output above"))
    });
    let output = String::from_utf8_lossy(&content(&mut output)?).replacen(HEADER, "", 1);
    Ok(Ended { finished, output })
}

fn content(file: &mut File) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// A file that is deleted once no process has it open.
fn nameless_file() -> io::Result<File> {
    static NUMBER: AtomicU64 = AtomicU64::new(0);
    let number = NUMBER.fetch_add(1, Ordering::Relaxed);
    let path = env::temp_dir().join(format!("labsim-{}-{number}", process::id()));
    // A killed process with the same number may have left a file.
    let _ = fs::remove_file(&path);
    let mut options = File::options();
    options.read(true).write(true).create_new(true);
    #[cfg(windows)]
    {
        const FILE_FLAG_DELETE_ON_CLOSE: u32 = 0x0400_0000;
        std::os::windows::fs::OpenOptionsExt::custom_flags(&mut options, FILE_FLAG_DELETE_ON_CLOSE);
    }
    let file = options.open(&path)?;
    #[cfg(unix)]
    fs::remove_file(&path)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::process::verdict::Verdict;

    fn task(seed: u64) -> Task {
        let test = "process::child_portable::tests::a_child_answers_and_its_output_is_its_own";
        Task { test: test.into(), seed, ..Task::default() }
    }

    #[test]
    fn a_child_answers_and_its_output_is_its_own() {
        if let Some(assignment) = Assignment::received() {
            assignment.begin();
            println!("to standard output");
            eprintln!("and to standard error");
            if assignment.task.seed == 1 {
                process::exit(7);
            }
            assignment.answer(&Finished {
                verdict: Verdict::Passed,
                text: "it passed".into(),
                ..Finished::default()
            });
        }
        let run = |seed| run(&task(seed), Duration::MAX, &[]).unwrap();
        let ended = run(5);
        assert_eq!((ended.finished.has_passed(), ended.finished.text.as_str()), (true, "it passed"));
        assert_eq!(ended.output, "to standard output\nand to standard error\n");
        let ended = run(1);
        assert!(ended.finished.has_failed() && ended.finished.text.contains("7"), "{ended:?}");
    }
}
