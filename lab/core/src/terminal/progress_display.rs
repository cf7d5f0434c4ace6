//! The progress display of commands that try many runs, on standard error. A terminal gets a live line for
//! each running test and one for the total. Other outputs get plain lines only.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};

/// Interval between plain lines about the total, when standard error is not a terminal.
const PLAIN_EVERY: Duration = Duration::from_secs(10);

/// The message while a command waits for a processor.
pub const WAITING: &str = "waiting for other test runs, which use all processors";

pub struct Board {
    /// `None` if standard error is not a terminal.
    live: Option<Live>,
    /// When the last plain line was printed.
    last_printed: Instant,
    /// Whether the plain output has already mentioned that other test runs use all processors.
    has_waited: bool,
}

struct Live {
    lines: MultiProgress,
    tests: BTreeMap<String, ProgressBar>,
    whole: ProgressBar,
}

impl Default for Board {
    fn default() -> Board {
        let live = io::stderr().is_terminal().then(|| {
            let lines = MultiProgress::with_draw_target(ProgressDrawTarget::stderr());
            let whole = lines.add(ProgressBar::new_spinner());
            whole.set_style(style("{spinner} {wide_msg}"));
            whole.enable_steady_tick(Duration::from_millis(120));
            Live { lines, tests: BTreeMap::new(), whole }
        });
        Board { live, last_printed: Instant::now(), has_waited: false }
    }
}

impl Board {
    /// Shows the progress of a test on a live line of its own.
    pub(crate) fn doing(&mut self, test: &str, how: String) {
        let Some(live) = &mut self.live else { return };
        let bar = live.tests.entry(test.to_owned()).or_insert_with(|| {
            let bar = live.lines.insert_before(&live.whole, ProgressBar::new_spinner());
            bar.set_style(style("  {wide_msg}"));
            bar
        });
        bar.set_message(how);
    }

    /// Removes the live line of a test.
    pub(crate) fn idle(&mut self, test: &str) {
        if let Some(bar) = self.live.as_mut().and_then(|live| live.tests.remove(test)) {
            bar.finish_and_clear();
        }
    }

    /// Shows the progress of all tests together. Without a terminal, prints it every `PLAIN_EVERY`.
    pub fn whole(&mut self, how: impl FnOnce() -> String) {
        match &self.live {
            Some(live) => live.whole.set_message(how()),
            None if self.last_printed.elapsed() >= PLAIN_EVERY => {
                self.last_printed = Instant::now();
                eprintln!("{}", how());
            }
            None => {}
        }
    }

    /// Shows that the command waits, because other test runs use all processors.
    pub fn wait(&mut self) {
        match &self.live {
            // Put the message first, so that a narrow terminal shows it too.
            Some(live) if !live.whole.message().starts_with(WAITING) => {
                live.whole.set_message(format!("{WAITING}; {}", live.whole.message()));
            }
            None if !self.has_waited || self.last_printed.elapsed() >= PLAIN_EVERY => {
                self.has_waited = true;
                self.print(WAITING);
            }
            _ => {}
        }
    }

    /// Prints a permanent line.
    pub(crate) fn print(&mut self, line: &str) {
        match &self.live {
            // Nothing useful can be done if printing to standard error fails.
            Some(live) => drop(live.lines.println(line)),
            None => eprintln!("{line}"),
        }
        self.last_printed = Instant::now();
    }
}

impl Drop for Board {
    fn drop(&mut self) {
        if let Some(live) = &self.live {
            live.tests.values().for_each(ProgressBar::finish_and_clear);
            live.whole.finish_and_clear();
        }
    }
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_spinner())
}
