//! Printing for processes that must go on when the reader of their output is gone, as after `| head`.

/// Like `println!`, but does nothing if standard output is closed.
#[macro_export]
macro_rules! say {
    ($($text:tt)*) => { $crate::print::line(::std::io::stdout(), format!($($text)*)) };
}

/// Like `eprintln!`, but does nothing if standard error is closed.
#[macro_export]
macro_rules! complain {
    ($($text:tt)*) => { $crate::print::line(::std::io::stderr(), format!($($text)*)) };
}

/// Writes a line at once, so that the lines of several processes do not mix.
pub fn line(mut to: impl std::io::Write, text: String) {
    let _ = to.write_all((text + "\n").as_bytes());
}
