//! The program behind `cargo lab mapreduce`: runs the coordinator and the workers of lab MR1, unchanged, as
//! processes of one machine.
//!
//! ```text
//!         this process                             each worker's process
//!   supervisor ──► Coordinator ◄── calls (TCP) ── worker ──► apps
//!       │                                           │
//!    output ◄──────── scratch directory ◄──────── files ◄── inputs
//! ```
#![forbid(unsafe_code)]
#![warn(clippy::print_stdout, clippy::print_stderr)]

mod apps;
mod calls;
mod files;
mod inputs;
mod options;
mod output;
mod report;
mod sequential;
mod supervisor;
mod worker;

use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use clap::Parser as _;
use mapreduce::FileSystem as _;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;

use files::{Files, output_name};
use options::Args;
use report::JobError;

fn main() -> ExitCode {
    let Err(error) = run(&Args::parse()) else { return ExitCode::SUCCESS };
    labchannel::complain!("error: {error}");
    ExitCode::from(error.exit_code())
}

fn run(args: &Args) -> Result<(), JobError> {
    worker::run_if_asked(args)?;
    let (app, inputs) = (args.app.find()?, inputs::named(&args.inputs)?);
    inputs.values().try_for_each(|path| inputs::read(path).map(drop))?;
    output::check_is_free(&args.out)?;

    let began = Instant::now();
    let whole_output = args.sequential.then(|| sequential::run(app, &inputs)).transpose()?;
    deferring_signals(|is_interrupted| {
        let scratch = output::scratch(&args.out)?;
        let files = Files { inputs: inputs.clone(), scratch: scratch.path().to_owned() };
        let tasks = match whole_output {
            Some(text) => files.write(&output_name(0), text.as_bytes()).map(|()| 1)?,
            None => supervisor::run(args, &files, is_interrupted).map(|()| args.reduces)?,
        };
        Ok(output::publish(&files, tasks, &args.out)?)
    })?;
    labchannel::say!("done after {:.1?}: the output is in {:?}", began.elapsed(), args.out);

    if args.compare {
        let began = Instant::now();
        let (expected, took) = (sequential::run(app, &inputs)?, began.elapsed());
        if let Some(how) = sequential::difference(&expected, &output::read(args.reduces, &args.out)?) {
            return Err(JobError::Solution(format!("the output differs from the sequential one: it {how}")));
        }
        labchannel::say!("the output equals that of a sequential run, which took {took:.1?}");
    }
    Ok(())
}

/// While `work` runs, Ctrl-C only sets its flag, so that it can remove its processes and files.
fn deferring_signals(work: impl FnOnce(&AtomicBool) -> Result<(), JobError>) -> Result<(), JobError> {
    let [is_interrupted, is_over] = <[Arc<AtomicBool>; 2]>::default();
    for signal in [SIGINT, SIGTERM] {
        flag::register(signal, Arc::clone(&is_interrupted))?;
        flag::register_conditional_default(signal, Arc::clone(&is_over))?;
    }
    work(&is_interrupted).inspect(|()| is_over.store(true, Ordering::Relaxed))
}
