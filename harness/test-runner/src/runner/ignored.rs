//! Shows the tests that cannot run here as ignored: those that need virtual time, and those of an optional lab that is
//! not begun.
//!
//! A test that libtest has started ends as `ok` or `FAILED`, and both would be false. So before `main`, the program
//! starts a *survey*: a second process in which each selected test only says whether it would be skipped. The program
//! then starts again with `--skip` for those tests. Nextest gets them in its list of ignored tests.

use std::cell::Cell;
use std::env;
use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::{self, Command, Stdio};

use labsim::process::NOT_JUDGED;
use suite_protocol::{Order, Purpose, SELF_TEST, channel};
use test_cluster::order::order;
use test_index::Request;

use super::filter::FAILED;
use crate::name::TestName;

/// Begins a survey's line about a skipped test. The full name, a space and the reason follow.
const SKIPS: &str = "labtest skips ";

thread_local! {
    /// Why the test that this thread starts next is skipped.
    static REASON: Cell<Option<String>> = const { Cell::new(None) };
}

labsim::before_main!(leave_out_skipped_tests);

/// Declares that the test which this function starts next needs virtual time, and `why`. In real time, the test is
/// then shown as ignored. Its name must end in its lab.
pub fn needs_virtual_time(why: &str) {
    if labsim::uses_real_time() {
        REASON.set(Some(format!("skipped in real time: {why}")));
    }
}

/// Whether a test of an optional lab must return at once: the solution has not begun the lab, and no filter on the
/// command line has the lab's name. The test is then shown as ignored. Call it before the run.
///
/// `cargo lab` and the grader always run the test.
pub fn skips_optional(name: TestName, is_begun: bool) -> bool {
    let lab = name.short().rsplit('_').next().unwrap_or_default();
    let names_lab = |filter: &String| filter.to_ascii_uppercase().contains(lab);
    let skips = !is_begun && survey_filters().is_some_and(|filters| !filters.iter().any(names_lab));
    if skips {
        answer_survey(name, &format!("the optional lab {lab} is not begun; `cargo test {lab}` runs it"));
    }
    skips
}

/// The reason from [`needs_virtual_time`] for the test that begins now.
pub(super) fn take_reason() -> Option<String> {
    REASON.take()
}

/// The user's filters, if this process only finds out which tests are skipped.
pub(super) fn survey_filters() -> Option<&'static [String]> {
    if let Purpose::Survey(filters) = &order().purpose { Some(filters) } else { None }
}

/// Tells the process that has started this survey that a test is skipped.
pub(super) fn answer_survey(name: TestName, why: &str) {
    // `eprintln` is not shown for a test that passes. If the line is lost, the test runs and says that it is skipped.
    let _ = io::stderr().write_all(format!("{SKIPS}{} {why}\n", name.full()).as_bytes());
}

struct Skipped {
    name: String,
    why: String,
}

fn leave_out_skipped_tests() {
    // A program that runs a test gets its warning `Skipped` instead.
    let has_order = env::var_os(channel::VARIABLE).is_some() || labsim::is_child();
    if has_order || !(labsim::uses_real_time() || is_optional_lab()) {
        return;
    }
    let arguments = Vec::from_iter(env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()));
    match run_without_skipped(&arguments) {
        Ok(None) => {}
        Ok(Some(code)) => process::exit(code),
        Err(error) => {
            eprintln!("error: the tests could not be started: {error}");
            process::exit(NOT_JUDGED);
        }
    }
}

fn is_optional_lab() -> bool {
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default());
    test_index::declared(&package, "extends").is_some()
}

/// Returns the exit code, or `None` if this process is to go on by itself.
fn run_without_skipped(arguments: &[String]) -> io::Result<Option<i32>> {
    let request = Request::new(arguments);
    if request.is_question {
        if request.options.contains(&"--ignored") {
            survey(&request)?.iter().for_each(|test| println!("{}: test", test.name));
        }
        return Ok(None);
    }
    let skipped = survey(&request)?;
    if skipped.is_empty() {
        return Ok(None);
    }
    skipped.iter().for_each(|Skipped { name, why }| eprintln!("test {name} ... ignored, {why}"));
    let skips = skipped.iter().flat_map(|test| ["--skip", &test.name]);
    let status = Command::new(env::current_exe()?).args(skips).args(arguments).status()?;
    let named =
        skipped.iter().find(|test| request.filters.iter().any(|filter| is_name_of(&test.name, filter)));
    Ok(Some(match named {
        Some(Skipped { name, why }) if status.success() => {
            eprintln!("{name}: NOT RUN: {why}");
            NOT_JUDGED
        }
        _ => status.code().unwrap_or(FAILED),
    }))
}

/// The selected tests that would be skipped. It starts only the tests of labs, because they return before their run.
fn survey(request: &Request<'_>) -> io::Result<Vec<Skipped>> {
    let options = request.options.iter().filter(|option| **option != "--ignored");
    let listed =
        Command::new(env::current_exe()?).arg("--list").args(options).args(&request.filters).output()?;
    let listed = String::from_utf8_lossy(&listed.stdout);
    let selected = listed.lines().filter_map(|line| line.strip_suffix(": test"));
    let mut skipped = Vec::new();
    if labsim::uses_real_time() && selected.clone().any(|test| test == SELF_TEST) {
        let why = "skipped in real time: no thread stalls".to_owned();
        skipped.push(Skipped { name: SELF_TEST.to_owned(), why });
    }
    let of_labs = Vec::from_iter(selected.filter(|test| test_index::lab_of(test).is_some()));
    if of_labs.is_empty() {
        return Ok(skipped);
    }
    // A request for ignored tests means those that no filter has asked for.
    let filters = request.filters.iter().filter(|_| !request.options.contains(&"--ignored"));
    let order =
        Order { purpose: Purpose::Survey(filters.map(ToString::to_string).collect()), ..Order::default() };
    let mut suite = Command::new(env::current_exe()?);
    suite.arg("--exact").args(of_labs).stdout(Stdio::null()).stderr(Stdio::piped());
    let answers = channel::spawn_with(&mut suite, order)?.wait_with_output()?;
    for line in String::from_utf8_lossy(&answers.stderr).lines() {
        if let Some((name, why)) = line.strip_prefix(SKIPS).and_then(|answer| answer.split_once(' ')) {
            skipped.push(Skipped { name: name.to_owned(), why: why.to_owned() });
        }
    }
    skipped.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(skipped)
}

/// Whether a filter is the name of this test, with or without its modules and its lab.
fn is_name_of(test: &str, filter: &str) -> bool {
    let [test, filter] = [test, filter].map(|name| name.rsplit("::").next().unwrap_or(name));
    let without_lab = test_index::lab_of(test).and_then(|lab| test.strip_suffix(lab)?.strip_suffix('_'));
    filter == test || Some(filter) == without_lab
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lab_or_a_part_of_a_name_does_not_name_a_test() {
        let names = |filter| is_name_of("slow::slow_disk_2C", filter);
        assert_eq!(["slow::slow_disk_2C", "slow_disk_2C", "slow_disk"].map(names), [true; 3]);
        assert_eq!(["2C", "slow", "slow::", "disk_2C"].map(names), [false; 4]);
    }
}
