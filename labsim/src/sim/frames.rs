//! Reads the text of the standard library's backtraces, which offer no other way to their frames.

/// One function in a backtrace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// The name of the function.
    pub name: String,
    /// `file:line:column` as the backtrace has it; empty if unknown.
    pub place: String,
}

impl Frame {
    /// The frames of a printed [`Backtrace`](std::backtrace::Backtrace), the innermost first.
    pub fn parse_all(backtrace: &str) -> Vec<Frame> {
        let mut frames: Vec<Frame> = Vec::new();
        for line in backtrace.lines().map(str::trim) {
            if let (Some(place), Some(frame)) = (line.strip_prefix("at "), frames.last_mut()) {
                frame.place = place.to_owned();
                continue;
            }
            // An example is "12: core::panicking::panic_fmt". An inlined function may lack the number.
            let numbered = line.split_once(": ").filter(|(number, _)| number.parse::<u32>().is_ok());
            frames.push(Frame {
                name: numbered.map_or(line, |(_, name)| name).to_owned(),
                place: String::new(),
            });
        }
        frames
    }
}
