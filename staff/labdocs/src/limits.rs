//! Generates the part "Limits" of the guides from the `tests/config/limits.rs` of each lab.
//!
//! A limit that such a file leaves out of its tables is dead code here, so `make lint` rejects it.

use lab_core::course::labs::Lab;
use lab_core::course::steps::Language;

include!(concat!(env!("OUT_DIR"), "/limits.rs"));

/// The part for the guide of `lab`. It is empty if the lab declares no table.
pub(crate) fn section(lab: Lab, language: Language) -> String {
    let Some(table) = TABLES.iter().copied().flatten().find(|table| table.lab == lab.name()) else {
        return String::new();
    };
    let (edition, heading, header) = match language {
        Language::English => (0, "## Limits", "what | [at most](limits.md)"),
        Language::Chinese => (1, "## 限制", "项目 | [上限](limits.md)"),
    };
    let mut section = format!("{heading}\n\n");
    if !table.limits.is_empty() {
        let rows = table.limits.iter().map(|limit| format!("| {} | {limit} |\n", limit.subject()[edition]));
        section += &format!("| {header} |\n|---|---|\n{}\n", String::from_iter(rows));
    }
    match table.note[edition] {
        "" => section,
        note => format!("{section}{note}\n\n"),
    }
}
