//! Keeps log records for the run's event log, and shows those selected by `LAB_LOG`, with the run's time and the server
//! that wrote them. Printed lines are kept too.
//!
//! The program always makes its log records. Only this logger decides whether to show them. The work of making a
//! record, and any lock taken for it, is therefore part of every run, so more logging does not change a run.

mod filter;
mod live;
mod prints;

use std::env;
use std::sync::OnceLock;

use crate::run::log_buffer::{self, Line};
use crate::run::{self, threads};
use log::{LevelFilter, Log, Metadata, Record};

use crate::style::Style;
use filter::Filter;
pub use filter::VARIABLE;
use live::Live;

static SHOWN: OnceLock<(Filter, Style)> = OnceLock::new();

struct Logger;

/// Installs the logger, which shows the records that the environment selects. Returns an error that lists the valid
/// values if the selection is malformed.
pub fn install(style: Style) -> Result<(), String> {
    let value = env::var_os(VARIABLE).map(|value| value.to_string_lossy().into_owned());
    let filter = value.map_or(Ok(Filter::OFF), |value| Filter::parse(&value))?;
    SHOWN.get_or_init(|| (filter, style));
    // An error means that a logger is already installed: ours, by an earlier test, or the test's own.
    let _ = log::set_logger(&Logger);
    log::set_max_level(LevelFilter::Trace);
    labsim::on_print(prints::keep);
    Ok(())
}

impl Log for Logger {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        labsim::observe(|| {
            let run = run::active();
            let (level, target, server) = (record.level(), record.target(), threads::current_server());
            let is_ours = target.starts_with("labtest::");
            if let Some(run) = run.as_ref().filter(|_| !is_ours) {
                run.keep_line(|before, at| Line {
                    before,
                    at,
                    server,
                    who: threads::current(),
                    level,
                    target: labsim::text_limits::name(target),
                    text: log_buffer::cut(*record.args()),
                });
            }
            let Some((_, style)) = SHOWN.get().filter(|(filter, _)| filter.shows(level, target, server))
            else {
                return;
            };
            let (who, text) = (crate::wording::machine_name(&threads::current()), record.args().to_string());
            let at = run.as_ref().map(|run| run.elapsed());
            let servers = run.map_or(0, |run| run.servers_seen());
            labsim::eprint(&Live { at, server, who: &who, level, target, text: &text }.show(*style, servers));
        });
    }

    fn flush(&self) {}
}
