//! Reads the times in a scenario.

use std::time::Duration;

/// The longest `sleep`. A run must end within 120 s.
const SLEEP_MAX_MS: u64 = 60_000;

/// Reads a time such as `300ms`. The error says what was expected.
pub fn duration(text: &str) -> Result<Duration, String> {
    let lower = text.to_lowercase();
    let in_unit = |unit, ms: u64| Some(lower.strip_suffix(unit)?.parse::<u64>().ok()?.saturating_mul(ms));
    match in_unit("ms", 1).or_else(|| in_unit("s", 1000)) {
        Some(ms @ ..=SLEEP_MAX_MS) => Ok(Duration::from_millis(ms)),
        Some(_) => Err(format!("expected at most {SLEEP_MAX_MS}ms, found `{text}`")),
        None => Err(format!("expected a time such as `300ms` or `2s`, found `{text}`")),
    }
}
