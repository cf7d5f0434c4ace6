//! Shared parts of the formats in JSON.

/// JSON in a readable layout.
pub(super) fn pretty(value: &serde_json::Value) -> String {
    // Formatting a value in memory cannot fail.
    format!("{value:#}\n")
}
