//! The program behind `cargo lab serve`.
#![forbid(unsafe_code)]

fn main() -> std::process::ExitCode {
    labserve::main()
}
