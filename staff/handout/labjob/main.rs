fn main() -> std::process::ExitCode {
    eprintln!("error: your `cargo lab` is older than this tree. Install it again, as README.md says");
    std::process::ExitCode::from(2)
}
