//! `lab`, a shorter name for `cargo lab`. It starts that program, which contains the labs and is therefore large.
#![forbid(unsafe_code)]

use std::process::{Command, ExitCode};
use std::{env, io};

use lab::system::{become_program, exit};

fn main() -> ExitCode {
    start().unwrap_or_else(|error| {
        eprintln!("error: cannot start cargo-lab, which must be in the directory of this program: {error}");
        ExitCode::from(exit::NOT_BEGUN)
    })
}

fn start() -> io::Result<ExitCode> {
    let program = env::current_exe()?.with_file_name(format!("cargo-lab{}", env::consts::EXE_SUFFIX));
    become_program(Command::new(program).arg("lab").args(env::args_os().skip(1)))
}
