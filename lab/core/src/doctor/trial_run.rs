//! Starts a process in the way that the tests start a run. Sandboxes refuse single system calls, whatever
//! version of Linux they report.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::process::Stdio;
use std::{env, io, thread};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};

use super::Finding;
use super::State::{Good, Missing};
use crate::engine::launch::program;

const NO_RUNS: &str = "tests cannot run: allow this in your container or sandbox, or use another machine";

pub(super) fn processes() -> Finding {
    let (found, state) = match try_run() {
        Ok(()) => ("one was started, awaited and ended as in a test".to_owned(), Good),
        Err(why) => (why, Missing(NO_RUNS)),
    };
    Finding { what: "processes", found, state }
}

fn step<T>(what: &str, result: Result<T, impl Into<io::Error>>) -> Result<T, String> {
    result.map_err(|error| format!("cannot {what}: {}", error.into()))
}

fn try_run() -> Result<(), String> {
    step("start a thread", thread::Builder::new().spawn(|| ()))?;
    let (_ours, theirs) = step("create a pair of sockets", UnixStream::pair())?;
    let path = step("find this program in /proc", env::current_exe())?;
    let open = step("open this program", File::open(&path))?;
    let mut command = program(&open, &path);
    command.arg("--help").process_group(0).stdin(OwnedFd::from(theirs));
    command.stdout(Stdio::null()).stderr(Stdio::null());
    let mut child = step("start a process in its own group", command.spawn())?;
    let id = Pid::from_child(&child);
    let awaited = waitid(WaitId::Pid(id), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT);
    let killed = kill_process_group(id, Signal::KILL);
    step("collect a process", child.wait())?;
    step("wait for a process", awaited)?;
    step("end a group of processes", killed)
}
