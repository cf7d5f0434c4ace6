//! The order in which two handlers of one server ran their lines.

use serde::Deserialize;

/// The lines of two handlers that ran at the same time.
#[derive(Clone, Debug, Deserialize)]
pub struct Interleaving {
    /// In the order in which they ran.
    pub turns: Vec<Turn>,
    /// The texts that the server logged or printed meanwhile.
    pub logged: Vec<String>,
}

/// The lines that one handler ran before the other one went on.
#[derive(Clone, Debug, Deserialize)]
pub struct Turn {
    /// 1 for the handler that ran first, and 2 for the other one.
    pub handler: u32,
    /// The lines with their numbers. In optimised code, others may have run too.
    pub lines: Vec<(u32, String)>,
}

impl Interleaving {
    /// The lines for a terminal. Only the first line of a turn has a label, so that each change of handler stands out.
    pub fn lines(&self) -> Vec<String> {
        let mut out = vec!["two handlers ran at the same time, in this order:".to_owned()];
        for Turn { handler, lines } in &self.turns {
            let mut label = format!("handler {handler}");
            for (number, text) in lines {
                out.push(format!("  {:9} {number:>4}  {}", std::mem::take(&mut label), text.trim()));
            }
        }
        out.extend(self.logged.iter().map(|text| format!("  logged: {text}")));
        out
    }
}
