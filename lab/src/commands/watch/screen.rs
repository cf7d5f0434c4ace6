//! [`Screen`]: controls the terminal while this program uses it. The terminal is restored after `q`, a
//! signal, an error, a panic or Ctrl-Z.

use std::env;
use std::ffi::OsStr;
use std::io::{self, IsTerminal as _, Write as _};
use std::panic;
use std::path::Path;
use std::process::{self, Command};
use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::event::{Event, KeyEvent, poll, read};
use crossterm::style::{Attribute, Color, Print, ResetColor, SetAttribute, SetForegroundColor};
use crossterm::terminal::{
    BeginSynchronizedUpdate, Clear, ClearType, EndSynchronizedUpdate, EnterAlternateScreen,
    LeaveAlternateScreen, disable_raw_mode, enable_raw_mode, size,
};
use crossterm::{execute, queue};
use lab_core::system::exit;
use lab_core::system::signals::run_in_foreground;

use super::view::{Line, Style};

/// Ends this process when its terminal has closed. crossterm reads keys from a closed terminal in an endless loop, so
/// the main thread would never notice, and would keep one core busy.
fn exit_with_terminal() {
    while io::stdin().is_terminal() {
        thread::sleep(Duration::from_secs(1));
    }
    process::exit(exit::INTERRUPTED.into());
}

pub(crate) struct Screen {
    /// The lines on the screen. Empty if they are not known.
    drawn: Vec<Line>,
}

impl Screen {
    /// Takes the terminal. Dropping the screen gives it back.
    pub(crate) fn enter() -> io::Result<Screen> {
        static HOOK: Once = Once::new();
        HOOK.call_once(|| {
            let previous_hook = panic::take_hook();
            panic::set_hook(Box::new(move |panic| {
                // Leave the screen first, so that the panic message stays visible.
                leave();
                previous_hook(panic);
            }));
        });
        thread::Builder::new().name("terminal".into()).spawn(exit_with_terminal)?;
        let screen = Screen { drawn: Vec::new() };
        take()?;
        Ok(screen)
    }

    /// Whether this program still controls the terminal. A panic on any thread restores it.
    pub(crate) fn is_ours(&self) -> bool {
        TAKEN.load(Ordering::Relaxed)
    }

    /// Whether the screen is new, was resized, or was used by another program.
    pub(crate) fn needs_drawing(&self) -> bool {
        self.drawn.is_empty()
    }

    /// The next key, if the user presses one within `limit`.
    pub(crate) fn key(&mut self, limit: Duration) -> io::Result<Option<KeyEvent>> {
        if !poll(limit)? {
            return Ok(None);
        }
        match read()? {
            Event::Key(key) => Ok(Some(key)),
            _ => {
                self.drawn.clear();
                Ok(None)
            }
        }
    }

    /// Draws the lines that `lines` returns for the current width and height.
    pub(crate) fn draw(&mut self, lines: impl FnOnce(usize, usize) -> Vec<Line>) -> io::Result<()> {
        let (width, height) = size()?;
        let lines = lines(width.into(), height.into());
        if lines == self.drawn {
            return Ok(());
        }
        let mut out = io::stdout().lock();
        queue!(out, BeginSynchronizedUpdate)?;
        for (row, line) in (0..).zip(&lines) {
            queue!(out, MoveTo(0, row))?;
            match line.style {
                Style::Plain => {}
                Style::Strong => queue!(out, SetAttribute(Attribute::Bold))?,
                Style::Faint => queue!(out, SetAttribute(Attribute::Dim))?,
                Style::Good => queue!(out, SetForegroundColor(Color::Green))?,
                Style::Bad => queue!(out, SetForegroundColor(Color::Red))?,
            }
            // Clear the line first. After a full line, the cursor is still on the last character, and
            // clearing would delete it.
            queue!(
                out,
                Clear(ClearType::CurrentLine),
                Print(&line.text),
                SetAttribute(Attribute::Reset),
                ResetColor
            )?;
        }
        queue!(out, Clear(ClearType::FromCursorDown), EndSynchronizedUpdate)?;
        out.flush()?;
        self.drawn = lines;
        Ok(())
    }

    /// Suspends this program like Ctrl-Z in a shell. Returns when the shell resumes it.
    pub(crate) fn suspend(&mut self) -> io::Result<()> {
        #[cfg(unix)]
        {
            leave();
            // Stop the whole process group, because the shell treats it as one job. This call returns when
            // the job is resumed.
            rustix::process::kill_current_process_group(rustix::process::Signal::TSTP)?;
            take()?;
            self.drawn.clear();
        }
        Ok(())
    }

    /// Shows a file in the user's pager. `at_end` only works with `less`.
    pub(crate) fn page(&mut self, file: &Path, at_end: bool) -> io::Result<()> {
        let pager = env::var("PAGER").ok().filter(|pager| !pager.trim().is_empty());
        let pager = pager.unwrap_or_else(|| if cfg!(windows) { "more".into() } else { "less".into() });
        // The variable may contain options.
        let mut words = pager.split_whitespace();
        let mut command = Command::new(words.next().unwrap_or("less"));
        command.args(words).args((at_end && pager == "less").then_some("+G")).arg(file);
        leave();
        // Older images have only `more`, which does not wait at the end of the file.
        let done = command
            .status()
            .map(drop)
            .or_else(|_| Command::new("more").arg(file).status().and_then(|_| await_enter()));
        take()?;
        self.drawn.clear();
        done
    }

    /// Gives the terminal to another command of this program until it ends. After an error, its output stays until the
    /// user goes on.
    pub(crate) fn hand_over(&mut self, arguments: impl IntoIterator<Item: AsRef<OsStr>>) -> io::Result<()> {
        let mut command = own_command(arguments)?;
        leave();
        if !run_in_foreground(&mut command)?.success() {
            await_enter()?;
        }
        self.drawn.clear();
        take()
    }
}

/// Another command of this program.
fn own_command(arguments: impl IntoIterator<Item: AsRef<OsStr>>) -> io::Result<Command> {
    // The path of this program is no longer valid if it was installed again in the meantime.
    let own = if cfg!(target_os = "linux") { "/proc/self/exe".into() } else { env::current_exe()? };
    let mut command = Command::new(own);
    command.args(arguments);
    Ok(command)
}

/// Lets the user read the output of another program before the screen hides it.
fn await_enter() -> io::Result<()> {
    println!("Press Enter to go on.");
    io::stdin().read_line(&mut String::new()).map(drop)
}

impl Drop for Screen {
    fn drop(&mut self) {
        leave();
    }
}

/// Whether this program controls the terminal. Restoring it twice would move the shell's cursor.
static TAKEN: AtomicBool = AtomicBool::new(false);

fn take() -> io::Result<()> {
    TAKEN.store(true, Ordering::Relaxed);
    enable_raw_mode()?;
    execute!(io::stdout(), EnterAlternateScreen, Hide)
}

fn leave() {
    if TAKEN.swap(false, Ordering::Relaxed) {
        // If the terminal is gone, there is nothing to restore.
        let _ = execute!(io::stdout(), LeaveAlternateScreen, Show);
        let _ = disable_raw_mode();
    }
}
