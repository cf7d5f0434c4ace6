//! Runs the program with the solution, as a user does.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

/// A working directory with some inputs.
struct JobDir(TempDir);

impl JobDir {
    fn with(files: &[(&str, &[u8])]) -> JobDir {
        let directory = tempfile::tempdir().unwrap();
        files.iter().for_each(|(name, bytes)| fs::write(directory.path().join(name), bytes).unwrap());
        JobDir(directory)
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_labjob"));
        command.args(args).current_dir(&self.0);
        command
    }

    #[track_caller]
    fn run(&self, args: &[&str], code: i32, expected: &str) {
        let ended = self.command(args).output().unwrap();
        let said = String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap();
        assert!(ended.status.code() == Some(code) && said.contains(expected), "{}: {said}", ended.status);
    }

    /// The sorted lines of all files in a directory.
    fn lines(&self, directory: &str) -> Vec<String> {
        let files = fs::read_dir(self.0.path().join(directory)).unwrap();
        let text: String = files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap()).collect();
        let mut lines: Vec<String> = text.lines().map(String::from).collect();
        lines.sort();
        lines
    }

    fn entries(&self) -> usize {
        fs::read_dir(&self.0).unwrap().count()
    }
}

#[test]
fn each_application_gives_its_output() {
    let job_dir =
        JobDir::with(&[("书 1", "\u{feff}to be,\r\nto".as_bytes()), ("mr-out-0", b"be"), ("-e", b"")]);
    for (app, expected) in [
        ("wc", ["be 2", "to 2"]),
        ("indexer", ["be 2 ./mr-out-0,书 1", "to 1 书 1"]),
        ("own", ["./mr-out-0 be", "书 1 to be,"]),
    ] {
        for (mode, said) in [("--compare", "the output equals"), ("--sequential", "done after")] {
            let out = format!("results/{app}{mode}");
            job_dir.run(&[mode, "--app", app, "--out", &out, "--", "书 1", "mr-out-0", "-e"], 0, said);
            assert_eq!(job_dir.lines(&out), expected);
        }
    }
}

#[test]
fn bad_inputs_are_refused_and_output_is_never_overwritten() {
    let job_dir = JobDir::with(&[("a", b"one"), ("b", b"two"), ("zeros", b"a\0b\0"), ("latin", b"caf\xe9")]);
    for (input, expected) in [
        ("absent", "cannot read the input \"absent\""),
        ("zeros", "\"zeros\": it is binary"),
        ("latin", "not saved as UTF-8"),
        (".", "it is a directory"),
        ("a", "named twice"),
    ] {
        job_dir.run(&["a", input], 2, expected);
    }
    job_dir.run(&["a"], 0, "maps \"a\"");
    job_dir.run(&["b"], 2, "\"mr-out\" exists already");
    assert_eq!(job_dir.lines("mr-out"), ["one 1"]);
    assert_eq!(job_dir.entries(), 5);
}

#[cfg(unix)]
mod signals {
    use std::io::{BufRead as _, BufReader};
    use std::process::Stdio;

    use rustix::process::{Pid, Signal, kill_process};

    use super::*;

    const INPUTS: [&str; 8] = ["a", "b", "c", "d", "e", "f", "g", "h"];

    /// Runs a slow job, and calls `disturb` with its process and its worker's during the first task.
    /// Returns the exit code and the later progress. The output ends only when all workers have ended.
    fn disturbed(disturb: impl FnOnce(&JobDir, Pid, Pid)) -> (JobDir, Option<i32>, String) {
        let job_dir = JobDir::with(&INPUTS.map(|name| (name, &b"word"[..])));
        let mut command = job_dir.command(&["--workers=1", "--slow=1"]);
        let mut job = command.args(INPUTS).stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(job.stdout.take().unwrap()).lines().map(Result::unwrap);
        let first_task = lines.find(|line| line.contains(" maps ")).unwrap();
        let worker = Pid::from_raw(first_task.split(' ').nth(1).unwrap().parse().unwrap()).unwrap();
        disturb(&job_dir, Pid::from_child(&job), worker);
        let said = lines.collect();
        (job_dir, job.wait().unwrap().code(), said)
    }

    #[test]
    fn a_job_survives_a_killed_worker() {
        let (job_dir, code, said) = disturbed(|_, _, worker| kill_process(worker, Signal::KILL).unwrap());
        assert!(code == Some(0) && said.contains("has died"), "{said}");
        assert_eq!(job_dir.lines("mr-out"), ["word 8"]);
    }

    #[test]
    fn an_interrupted_job_leaves_nothing() {
        let (job_dir, code, _) = disturbed(|_, job, _| kill_process(job, Signal::INT).unwrap());
        assert_eq!((code, job_dir.entries()), (Some(130), INPUTS.len()));
    }

    #[test]
    fn workers_end_with_a_killed_coordinator() {
        let (job_dir, code, _) = disturbed(|_, job, _| kill_process(job, Signal::KILL).unwrap());
        assert!(code.is_none() && !job_dir.0.path().join("mr-out").exists());
    }

    #[test]
    fn the_error_of_a_worker_ends_the_job() {
        let (job_dir, code, _) =
            disturbed(|job_dir, _, _| fs::write(job_dir.0.path().join("h"), [0]).unwrap());
        assert_eq!((code, job_dir.entries()), (Some(1), INPUTS.len()));
    }
}
