//! Fails `cargo test -p raft 3A`, which would succeed without running a test.
//!
//! At the root, `harness/root-tests` reports such a filter. A suite cannot tell from its own arguments whether Cargo
//! runs other crates too, so it reads Cargo's command line. It does so before `main`, because libtest calls
//! nothing of ours if no test matches. Windows does not show a parent's command line, and has no such check.

use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::{env, fs};

use test_index::{Request, Sources};

use super::filter::FAILED;

labsim::before_main!(refuse_if_no_test_matches);

fn refuse_if_no_test_matches() {
    if let Some(why) = problem() {
        eprintln!("\nerror: {why}");
        process::exit(FAILED);
    }
}

fn problem() -> Option<String> {
    let arguments = Vec::from_iter(env::args_os().skip(1).map(|it| it.to_string_lossy().into_owned()));
    let request = Request::new(&arguments);
    if request.is_question || request.filters.is_empty() || env::var_os(test_index::FROM_ROOT).is_some() {
        return None;
    }
    let (package, directory) =
        (env::var("CARGO_PKG_NAME").ok()?, PathBuf::from(env::var_os("CARGO_MANIFEST_DIR")?));
    let parent = std::os::unix::process::parent_id();
    let is_inside = fs::read_link(format!("/proc/{parent}/cwd")).is_ok_and(|it| it.starts_with(&directory));
    if !selects_only(&command_line(parent)?, &package, is_inside) || !is_suite(&directory) {
        return None;
    }
    let listed = Command::new(env::current_exe().ok()?).arg("--list").args(&arguments).output().ok()?;
    let sources = Sources::of_student(&directory);
    let matches = String::from_utf8_lossy(&listed.stdout).lines().any(|line| line.ends_with(": test"))
        || request.filters.iter().any(|filter| sources.has_test(filter));
    let filters = request.filters.join(" ");
    (listed.status.success() && !matches).then(|| {
        format!(
            "no test of the crate {package} matches `{filters}`. Run `cargo test {filters}` at the top of the \
             project, without -p: it finds the tests of every lab"
        )
    })
}

/// Whether this program is the suite of the lab in this directory, and not its unit tests or a benchmark.
fn is_suite(directory: &Path) -> bool {
    let is_named =
        |path: PathBuf| path.file_name().is_some_and(|it| it.to_string_lossy().starts_with("suite"));
    directory.join("lab.toml").is_file() && env::current_exe().is_ok_and(is_named)
}

fn command_line(process: u32) -> Option<String> {
    let by_ps =
        || Some(Command::new("ps").args(["-o", "args=", "-p", &process.to_string()]).output().ok()?.stdout);
    let line = fs::read(format!("/proc/{process}/cmdline")).ok().or_else(by_ps)?;
    Some(String::from_utf8_lossy(&line).replace('\0', " "))
}

/// Whether a command is `cargo test` for this package alone. `is_inside` if it runs in the package's directory.
fn selects_only(command: &str, package: &str, is_inside: bool) -> bool {
    let words = command.split_whitespace().take_while(|word| *word != "--");
    let mut words =
        words.skip_while(|word| !word.ends_with("cargo")).skip_while(|it| !["test", "t"].contains(it));
    let (is_test, mut packages) = (words.next().is_some(), Vec::new());
    while let Some(word) = words.next() {
        match word.split('=').next() {
            Some("--workspace" | "--all" | "--manifest-path") => return false,
            _ if word == "-p" || word == "--package" => packages.extend(words.next()),
            _ => packages.extend(word.strip_prefix("--package=").or(word.strip_prefix("-p"))),
        }
    }
    is_test && (packages == [package] || packages.is_empty() && is_inside)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_command_for_this_crate_alone_is_refused() {
        for (command, is_inside, is_alone) in [
            ("/my tools/cargo test -p raft 3A", false, true),
            ("cargo t --package=raft -- -p 3A", false, true),
            ("cargo test 3A", true, true),
            ("cargo test 3A", false, false),
            ("cargo test -p raft -pkvraft 3A", true, false),
            ("cargo test --workspace 3A", true, false),
            ("cargo-lab run test", true, false),
        ] {
            assert_eq!(selects_only(command, "raft", is_inside), is_alone, "{command}");
        }
    }
}
