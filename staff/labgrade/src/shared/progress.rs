//! The progress display of long commands: a line for each finished step and, in a terminal, a live line below
//! them.

use std::io::{self, IsTerminal};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// Progress towards a known number of steps, on standard error.
pub struct ProgressLine {
    /// `None` if standard error is not a terminal.
    bar: Option<ProgressBar>,
}

impl ProgressLine {
    pub fn new(steps: usize) -> ProgressLine {
        let bar = io::stderr().is_terminal().then(|| {
            let style = ProgressStyle::with_template(
                "{bar:24} {pos}/{len}  {elapsed} (about {eta} left)  {wide_msg}",
            );
            let bar = ProgressBar::with_draw_target(Some(steps as u64), ProgressDrawTarget::stderr());
            bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
            bar.enable_steady_tick(Duration::from_millis(250));
            bar
        });
        ProgressLine { bar }
    }

    /// Shows the current activity, only in a terminal.
    pub fn doing(&self, what: &str) {
        if let Some(bar) = &self.bar {
            bar.set_message(what.to_owned());
        }
    }

    /// Prints a line about a finished step.
    pub fn done(&self, line: &str) {
        self.print(line);
        if let Some(bar) = &self.bar {
            bar.inc(1);
        }
    }

    /// Prints a line before the step is finished.
    pub fn print(&self, line: &str) {
        match &self.bar {
            Some(bar) => bar.println(line),
            None => eprintln!("{line}"),
        }
    }
}

impl Drop for ProgressLine {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
