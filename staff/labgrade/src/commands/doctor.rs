//! `labgrade doctor`: the students' `doctor`, with an additional check of the jail for submissions.

use std::env;
use std::io;
use std::process::ExitCode;

use lab::commands::doctor::{Finding, State};

use crate::sandbox::jail::Strength;

const NETWORK: &str =
    "only for staff: code that you grade can reach the network, if this machine or container has one";
const FILES: &str =
    "only for staff: code that you grade can read your files, so `grade` refuses a policy with a secret";
const NOTHING: &str = "only for staff: nothing can be graded";

pub(crate) fn run() -> io::Result<ExitCode> {
    // The grader's container image names its course here, and starts in another directory.
    if let Some(course) = env::var_os("LABGRADE_COURSE") {
        env::set_current_dir(course)?;
    }
    lab::commands::doctor::run(&[&jail])
}

fn jail() -> Finding {
    let (found, state) = match Strength::find(false) {
        Ok((strength, why)) => {
            let why = why.unwrap_or_default();
            match strength {
                Strength::Namespaces => ("user, mount, pid and network namespaces".to_owned(), State::Good),
                Strength::Chroot => (format!("own files and limits only: {why}"), State::Costs(NETWORK)),
                Strength::Limits => (format!("limits only: {why}"), State::Costs(FILES)),
            }
        }
        Err(error) => (error.to_string(), State::Costs(NOTHING)),
    };
    Finding { what: "jail", found, state }
}
