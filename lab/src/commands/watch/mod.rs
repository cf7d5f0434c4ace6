//! `cargo lab watch`: waits for a save, builds, and runs the tests that matter now. These are the tests of
//! the first step that is not done, followed by those that passed before.
//!
//! | module | purpose |
//! |---|---|
//! | [`job`] | the tests that run after a save, in a thread that can be stopped |
//! | [`changes`] | reports changes of the source files |
//! | [`app`] | the state, which events and keys change |
//! | [`bookmarks`] | points `replay`, `debug` and `play` to the failure on the screen |
//! | [`snapshot`] | a copy of the labs' files, to find the changes since a test passed |
//! | [`view`] | the state as lines of text, for a screen of any size |
//! | [`wrap_errors`] | fits the compiler's errors to the width of the screen |
//! | [`screen`] | the terminal, which is always restored at the end |

mod app;
mod bookmarks;
mod changes;
mod inspect_advice;
mod job;
mod pages;
mod screen;
mod snapshot;
mod view;
mod wrap_errors;

use std::io::{self, IsTerminal as _};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{RecvTimeoutError, unbounded};
use lab_core::course::labs::Lab;
use lab_core::course::steps::Language;
use lab_core::engine::workspace::Workspace;
use lab_core::system::container::is_inside;
use lab_core::system::exit;
use lab_core::system::files::write_whole;
use lab_core::system::signals::{interrupts, is_closed};

use crate::commands::container::browser;
use crate::commands::env_vars;
use crate::tracking::step_order::StepOrder;
use app::{Action, App};
use changes::Changes;
use job::News;
use screen::Screen;

/// The interval between checks for keys and signals.
const TICK: Duration = Duration::from_millis(100);
/// The interval between two drawings that only show the progress of a job. Laying out the screen takes
/// milliseconds, so a drawing after each run would take a processor's time from the tests.
const PROGRESS_EVERY: Duration = Duration::from_millis(500);

/// Runs the tests of your step whenever you save, and gives hints
///
/// First runs the tests of the first step that is not done, then those that passed before. Shows the
/// compiler's first error, or else its warnings and a short form of the first failure. Without a terminal, it
/// prints lines.
///
/// Keys: `h` a hint, up to three for each step; `e` the lines of your code that led to the failure;
/// `s` step through the failure's counterexample; `r` run again; `a` run everything up to this step with all
/// seeds; `o` open the timeline of the failure in a browser; `l` its log and report, or all compiler errors; `w`
/// the compiler's warnings in full; `d` debug the failure in gdb; `n` and `p` look at other steps; space shows the
/// rest of a long text; `q` quit.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo lab watch         begins with the first step that is not done
  cargo lab watch 2C      begins with a lab
  cargo lab watch --once  runs once, prints what came of it, and ends")]
pub(crate) struct Args {
    /// The lab to begin with. An optional lab is left out unless you name it here
    #[arg(value_parser = crate::commands::status::lab)]
    pub lab: Option<Lab>,
    /// Run once, without waiting for changes
    #[arg(long)]
    pub once: bool,
}

/// Runs `cargo lab watch`.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    env_vars::look(env_vars::Command::Watch)?;
    let workspace = Workspace::find()?;
    let course = Arc::new(StepOrder::read(workspace.root(), args.lab)?);
    let app = App::new(course, Language::of_user())?;
    if args.once || !io::stdout().is_terminal() || !io::stdin().is_terminal() {
        return in_lines(app, args.once);
    }
    on_screen(app)
}

/// Runs the command on a full screen, which is redrawn only after a change.
fn on_screen(mut app: App) -> io::Result<ExitCode> {
    let (interrupts, changes) = (interrupts()?, Changes::of(app.root())?);
    let (sender, news) = unbounded();
    let mut screen = Screen::enter()?;
    app.begin(&sender, false)?;
    let mut drawn_at = Instant::now();
    let mut timelines = browser::Timelines::default();
    while !is_closed(&interrupts) {
        if !screen.is_ours() {
            return Err(io::Error::other("`cargo lab watch` itself has failed; see above"));
        }
        let key = screen.key(TICK)?;
        let mut is_outdated = key.is_some() || screen.needs_drawing();
        match key.and_then(|key| app.key(key)) {
            None => {}
            Some(Action::Quit) => break,
            Some(Action::Run { all }) => app.begin(&sender, all)?,
            // A container has no shell that could continue this program.
            Some(Action::Suspend) if is_inside() => {
                app.say(
                    "Ctrl-Z does not work in a container: press q to quit",
                    "Ctrl-Z 在容器里不起作用：按 q 退出",
                );
            }
            Some(Action::Suspend) => screen.suspend()?,
            Some(Action::Browse(page)) => {
                // A browser that has started may still be invisible to the user, for example on a remote
                // machine. So show the path too.
                let path = page.display();
                match timelines.open(&page) {
                    Ok(browser::Shown::File) => {
                        app.say(format!("a browser opens {path}"), format!("正在用浏览器打开 {path}"))
                    }
                    Ok(browser::Shown::Served(address)) => {
                        app.say(format!("a browser opens {address}"), format!("正在用浏览器打开 {address}"));
                    }
                    Ok(browser::Shown::OnlyServed(address)) => app.say(
                        format!("no browser here; open {address} or {path}"),
                        format!("这里没有浏览器；请打开 {address} 或 {path}"),
                    ),
                    Err(_) => app.say(
                        format!("no browser can be started here; the timeline is {path}"),
                        format!("这里无法启动浏览器；时间线在 {path}"),
                    ),
                }
            }
            Some(Action::Read(log)) => read(&mut screen, &mut app, &log, true),
            Some(Action::Debug(test, seed)) => screen.hand_over(["debug", &test, &seed.to_string()])?,
            Some(Action::Play(counterexample)) => screen.hand_over([Path::new("play"), &counterexample])?,
            Some(Action::ReadErrors) => {
                let errors = app.errors.clone();
                read_messages(&mut screen, &mut app, "errors.txt", &errors)?;
            }
            Some(Action::ReadWarnings) => {
                let warnings =
                    Vec::from_iter(app.compiler_warnings.iter().map(|warning| warning.rendered.clone()));
                read_messages(&mut screen, &mut app, "warnings.txt", &warnings)?;
            }
        }
        if changes.have_come() && app.sources_changed() {
            app.begin(&sender, false)?;
        }
        for (job, event) in news.try_iter() {
            is_outdated |= !event.is_progress();
            app.receive((job, event))?;
        }
        app.keep_bookmarks();
        if is_outdated || app.doing.is_some() && drawn_at.elapsed() >= PROGRESS_EVERY {
            screen.draw(|width, height| view::lines(&app, width, height))?;
            drawn_at = Instant::now();
        }
    }
    drop(screen);
    app.end();
    Ok(ExitCode::SUCCESS)
}

/// Shows a file in a pager, from its beginning or its end.
fn read(screen: &mut Screen, app: &mut App, file: &Path, at_end: bool) {
    if let Err(error) = screen.page(file, at_end) {
        let path = file.display();
        app.say(
            format!("no pager can be started ({error}); the text is {path}"),
            format!("无法启动分页程序（{error}）；文本在 {path}"),
        );
    }
}

/// Writes the compiler's messages to a file beside the reports, and shows it.
fn read_messages(screen: &mut Screen, app: &mut App, name: &str, messages: &[String]) -> io::Result<()> {
    let file = app.root().join("target/lab-reports").join(name);
    write_whole(&file, messages.join("\n\n") + "\n")?;
    read(screen, app, &file, false);
    Ok(())
}

/// Runs the command without a terminal, and prints a line for each event.
fn in_lines(mut app: App, once: bool) -> io::Result<ExitCode> {
    let interrupts = interrupts()?;
    let changes = if once { None } else { Some(Changes::of(app.root())?) };
    let (sender, news) = unbounded();
    app.begin(&sender, false)?;
    while !is_closed(&interrupts) {
        match news.recv_timeout(TICK) {
            Ok(news) => {
                let is_end = matches!(news.1, News::Done);
                let line = app.receive(news)?;
                app.keep_bookmarks();
                line.into_iter().for_each(|line| println!("{line}"));
                if is_end && once {
                    return Ok(ExitCode::from(if app.is_content() { 0 } else { exit::FAILED }));
                }
            }
            Err(RecvTimeoutError::Timeout) => app.keep_bookmarks(),
            Err(RecvTimeoutError::Disconnected) => break,
        }
        if changes.as_ref().is_some_and(Changes::have_come) && app.sources_changed() {
            app.begin(&sender, false)?;
        }
    }
    app.end();
    Ok(ExitCode::SUCCESS)
}
