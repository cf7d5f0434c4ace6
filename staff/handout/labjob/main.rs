fn main() -> std::process::ExitCode {
    eprintln!("error: your `cargo lab` is older than this project. Install it again, as README.md says");
    std::process::ExitCode::from(2)
}
