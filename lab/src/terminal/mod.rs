//! Output for a terminal.

pub(crate) mod markdown;
pub(crate) mod progress_display;
pub(crate) mod text;
