//! `cargo lab play`: the student drives their own cluster, move by move.
//!
//! The moves are a scenario. After each one, the suite runs that scenario again from the beginning, which takes
//! milliseconds. So no process lives between two moves, and an undo is a run with one line less.
//!
//! | module | purpose |
//! |---|---|
//! | [`choice`] | the first scenario, and the suite that runs it |
//! | [`script`] | a scenario as a list of moves |
//! | [`replay`] | one run of a scenario |
//! | [`session`] | the commands that page and prompt share |
//! | [`server`] | the HTTP server for the page |
//! | [`prompt`] | the same in a terminal |
//! | [`saved`] | adds and runs the student's saved scenarios |
//! | [`lesson`] | the moves of a lesson |
//! | [`counterexample`] | one run of the last counterexample, for `cargo lab watch` |

mod choice;
mod counterexample;
mod lesson;
mod prompt;
mod replay;
pub(crate) mod saved;
mod script;
pub(crate) mod server;
mod session;

use std::io::{self, IsTerminal as _};
use std::path::Path;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::thread;

use crossbeam_channel::{bounded, select};
use lab_core::engine::builder::build_shown;
use lab_core::engine::seed::Seed;
use lab_core::engine::suite::Suite;
use lab_core::engine::time::Time;
use lab_core::engine::workspace::Workspace;
use lab_core::system::{exit, signals};
use suite_protocol::play::{Beginning, ScenarioFile};

use crate::commands::container::browser;
use crate::commands::debug::NEEDS_VIRTUAL_TIME;
use crate::commands::env_vars;
use choice::{Choice, package_of};
pub(crate) use counterexample::{CounterexampleVerdict, try_last_counterexample};
use lesson::Lesson;
use replay::{End, Replayer};
use script::Script;
use session::{Session, lock};
pub(crate) use session::{own_scenario, shown};

/// The arguments that choose another scenario than `--moves`.
const OTHER_SCENARIOS: [&str; 6] = ["what", "exercise", "lesson", "counterexample", "servers", "snapshots"];

/// Opens your Raft or your service, paused, and lets you drive it
///
/// In Raft, you deliver, drop and copy messages, fire timers and crash servers. In a service, you give the clerks
/// operations, lose their messages, crash servers and move shards. You play in a browser or at a prompt. The moves
/// are a scenario, which you can save as a test. See docs/play.md.
///
/// Without a terminal, a FILE or a lesson is only run. Exit code: 0 if it passes, 1 if your code fails, 2 if the
/// file is wrong or nothing could run, 3 if a line does not apply to your code.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab play                            your Raft
  cargo lab play 3A                         the service of a lab
  cargo lab play --counterexample           the counterexample of the last failure
  cargo lab play --exercise split-vote
  cargo lab play --lesson figure-8          does your Raft keep this rule?
  cargo lab play raft/scenarios/play-1.txt
  cargo lab play backup_2B 7 --at 412       takes over a test at event 412")]
pub(crate) struct Args {
    /// A lab, a scenario, or with --at the name of a test of Raft
    #[arg(value_name = "LAB|FILE|TEST")]
    what: Option<String>,
    /// The seed [default: that of the file, or of the test's last failure, or 1]
    seed: Option<Seed>,
    /// Take over the test after this event; the timeline of a run shows the numbers
    #[arg(long, value_name = "EVENT", requires = "what", conflicts_with_all = ["servers", "snapshots"])]
    at: Option<u64>,
    /// Begin an exercise: split-vote, lost-entry, figure-7, figure-8, figure-8d, figure-8e or append-twice
    #[arg(long, value_name = "NAME", conflicts_with = "what")]
    exercise: Option<String>,
    /// Play the moves of a lesson on your code; docs/lessons/README.md lists the lessons
    #[arg(
        long,
        value_name = "NAME",
        conflicts_with_all = ["what", "exercise", "counterexample", "servers", "snapshots"]
    )]
    lesson: Option<String>,
    /// Open the last counterexample that a report has shown
    #[arg(long, conflicts_with_all = ["what", "exercise", "servers", "snapshots"])]
    counterexample: bool,
    /// A scenario in one line, with `;` between its statements. A grade prints its counterexample in this form
    #[arg(long, value_name = "TEXT", conflicts_with_all = OTHER_SCENARIOS)]
    moves: Option<String>,
    /// First save these moves as scenarios/NAME.txt in their lab's crate, where `run` and `watch` run them
    #[arg(long, value_name = "NAME", requires = "moves", conflicts_with_all = OTHER_SCENARIOS)]
    save: Option<String>,
    /// The number of servers in a new cluster of Raft [default: 5]
    #[arg(long, value_parser = clap::value_parser!(u8).range(2..=9), conflicts_with = "exercise")]
    servers: Option<u8>,
    /// Let the service of a new cluster make snapshots, as in the labs 2D and 3B
    #[arg(long, conflicts_with = "exercise")]
    snapshots: bool,
    /// The port for the page [default: a free one]
    #[arg(long)]
    port: Option<u16>,
    /// Only print the address of the page
    #[arg(long)]
    no_browser: bool,
}

/// Runs `cargo lab play`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    env_vars::look(env_vars::Command::Play)?;
    if Time::choose(None) == Time::Real {
        return Err(io::Error::other(NEEDS_VIRTUAL_TIME));
    }
    let workspace = Workspace::find()?;
    let root = workspace.root();
    let lesson = args.lesson.as_ref().map(|name| Lesson::read(root, name)).transpose()?;
    let Choice { mut file, text, is_complete } = match &lesson {
        Some(lesson) => Choice::complete(format!("lesson {}", lesson.name), lesson.scenario.clone()),
        None => Choice::of(args, &workspace)?,
    };
    let package = package_of(root, &text).map_err(io::Error::other)?;
    let beginning = Beginning::of(&file, &text).map_err(io::Error::other)?;
    let of_file = beginning.seed.as_deref().unwrap_or("1").parse();
    let seed =
        args.seed.clone().map_or(of_file, Ok).map_err(|why| io::Error::other(format!("{file}: {why}")))?;
    let seed = Seed { build: None, ..seed };
    let suite = Suite::open(build_shown(root, package).map_err(io::Error::other)?, package, root)?;
    if !suite.has(beginning.test()) {
        return Err(io::Error::other(format!("{file}: there is no test {}", beginning.test())));
    }
    let script = Script::new(&text, &seed);
    let replayer = Replayer::new(suite, beginning.test(), seed);
    if let Some(name) = &args.save {
        let path = own_scenario(root, package, name)?;
        saved::add(&replayer, &path, &text)?;
        file = shown(&path);
        println!("Saved as {file}. `cargo lab run own_scenarios` runs it.");
    }
    if is_complete && !(io::stdin().is_terminal() && io::stdout().is_terminal()) {
        return only_run(&replayer, ScenarioFile { file, text, ..ScenarioFile::default() }, lesson.as_ref());
    }
    interact(args, root, replayer, file, script, lesson.as_ref())
}

/// Runs a scenario to its end, as `cargo test` would.
fn only_run(replayer: &Replayer, order: ScenarioFile, lesson: Option<&Lesson>) -> io::Result<ExitCode> {
    let (file, running) = (order.file.clone(), replayer.running());
    signals::end_at_once(move || running.kill_all())?;
    let replay = replayer.run(order, &replayer.suite.reports())?;
    print!("{}", replay.output);
    let (text, code) = match replay.end {
        End::Reached(_) => (lesson.map_or(format!("{file} passes"), Lesson::passed), 0),
        End::Failed { report, .. } => {
            let verdict = lesson.map(Lesson::failed).unwrap_or_default();
            (format!("{}\n\n{verdict}", report.trim_end()), exit::FAILED)
        }
        End::DoesNotApply(line, why) => (format!("{file}:{line}: no verdict: {why}"), exit::UNKNOWN),
        End::Unknown(why) => (format!("{file}: no verdict: {why}"), exit::UNKNOWN),
        End::Refused(why) => return Err(io::Error::other(why)),
    };
    println!("{}", text.trim_end());
    Ok(ExitCode::from(code))
}

/// Serves the page and reads the prompt, until the user leaves.
fn interact(
    args: &Args,
    root: &Path,
    replayer: Replayer,
    file: String,
    script: Script,
    lesson: Option<&Lesson>,
) -> io::Result<ExitCode> {
    let (interrupts, running) = (signals::interrupts()?, replayer.running());
    let (ends_runs, signal) = (running.clone(), interrupts.clone());
    thread::spawn(move || signal.recv().inspect_err(|_| ends_runs.kill_all()));
    let mut session = Session::open(root, replayer, file, script, interrupts.clone())?;
    lesson.map_or(Ok(()), |lesson| session.show_lesson(lesson))?;
    if let Some(name) = &args.exercise {
        session.show_exercise(name);
    }
    let session = Arc::new(Mutex::new(session));
    let [address, one_time_address] = server::start(args.port, session.clone())?;
    let mut printed = String::new();
    print!("{}", prompt::opening(&lock(&session).view, &address, &mut printed));
    if !args.no_browser {
        // The address is on the screen in any case. Other users can read the arguments of the browser.
        let _ = browser::open_address(&one_time_address);
    }
    let ((quit, has_quit), its) = (bounded(1), session.clone());
    let _stays_open = quit.clone();
    thread::spawn(move || prompt::run(&its, printed).then(|| quit.send(())));
    let code = select! {
        recv(has_quit) -> _ => ExitCode::SUCCESS,
        recv(interrupts) -> _ => ExitCode::from(exit::INTERRUPTED),
    };
    running.kill_all();
    lock(&session).close().iter().for_each(|farewell| println!("\n{farewell}"));
    Ok(code)
}
