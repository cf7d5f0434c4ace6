//! Output for a terminal.

pub mod markdown;
pub mod outline;
pub mod progress_display;
pub mod text;
