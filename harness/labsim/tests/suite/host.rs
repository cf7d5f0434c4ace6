//! An isolated run sees nothing of its host, so its seed repeats it on every machine.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Read;
use std::{env, process, thread};

use labsim::{Options, Test};

use crate::common::{again, trace};

/// Reads everything that differs between hosts, and adds it to the trace.
fn look_around(name: &str, isolated: bool) {
    Test::new(name).options(Options { isolated, ..Options::new(0) }).run(|_| {
        let mut random = [0; 8];
        File::open("/dev/urandom").unwrap().read_exact(&mut random).unwrap();
        let appended = File::options().read(true).append(true).open("Cargo.toml");
        let is_read_by_appending = appended.is_ok_and(|mut file| file.read_exact(&mut [0]).is_ok());
        let seen = (
            (env::var("COLOUR").ok(), env::vars().count(), process::id(), random),
            (env::current_dir().ok(), env::current_exe().ok(), fs::read_dir("/").is_ok()),
            (fs::read("/proc/self/stat").ok(), is_read_by_appending || fs::read("Cargo.toml").is_ok()),
        );
        let mut hasher = DefaultHasher::new();
        seen.hash(&mut hasher);
        labsim::trace_event(hasher.finish());
        let (colour, processors) = (seen.0.0.unwrap_or_default(), thread::available_parallelism().unwrap());
        format!("colour={colour} processors={processors} directories={} files={}", seen.1.2, seen.2.1)
    });
}

#[test]
fn isolated() {
    look_around("host::isolated", true);
}

#[test]
fn open() {
    look_around("host::open", false);
}

#[test]
fn only_an_isolated_run_is_the_same_in_another_environment() {
    let other = [("COLOUR", "red"), ("RUST_MIN_STACK", "5000000")];
    assert_eq!(trace("host::isolated", 1, &[]), trace("host::isolated", 1, &other));
    assert_ne!(trace("host::isolated", 1, &[]), trace("host::isolated", 2, &[]));
    assert_ne!(trace("host::open", 1, &[]), trace("host::open", 1, &other));
}

#[test]
fn the_user_learns_what_is_hidden_and_can_show_a_variable() {
    let text = again("host::isolated", &[("COLOUR", "red")]).text;
    for part in
        ["colour= processors=4 directories=false files=false", "LAB_ENV=COLOUR shows it", "file Cargo.toml"]
    {
        assert!(text.contains(part), "{part:?} is missing in: {text}");
    }
    assert_eq!(
        again("host::isolated", &[("COLOUR", "red"), ("LAB_ENV", "A, COLOUR")]).value("colour"),
        "red"
    );
}

#[test]
fn an_isolated_run_can_keep_a_log_file() {
    let directory = concat!(env!("CARGO_TARGET_TMPDIR"), "/host");
    let options = Options { isolated: true, ..Options::new(0) };
    Test::new("host::an_isolated_run_can_keep_a_log_file").options(options).run(move |run| {
        fs::create_dir_all(directory).unwrap();
        let file = format!("{directory}/log-{}", run.seed);
        fs::write(&file, "a line").unwrap();
        assert_eq!(fs::read_to_string(&file).unwrap(), "a line");
        // Regression test: the run took its renamed file for one of the host.
        let renamed = format!("{file}.old");
        fs::rename(&file, &renamed).unwrap();
        assert_eq!(fs::read_to_string(&renamed).unwrap(), "a line");
        fs::remove_file(renamed).unwrap();
        String::new()
    });
}
