//! Printed lines are in the event log, with their time and server. Recording them does not change the run.
//!
//! The tests run other tests of this file, as a user would. Without virtual time they do nothing.

use std::hint::black_box;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs, process, thread};

use labtest::{Cluster, Run, TestName};
use parking_lot::Mutex;

use crate::reports::time_is_real;
use crate::virtual_time::{INNER, again};
use crate::voter::{Voter, cluster};

/// The environment variable that keeps the harness from recording prints.
const UNRECORDED: &str = "LABTEST_UNRECORDED";

/// A test that runs only if `INNER` is set. It is named after the function that contains the closure of type `F`.
fn inner<F: FnOnce(&Run, &Cluster<Voter>) + Send + 'static>(body: F) {
    if env::var_os(UNRECORDED).is_some() {
        // The first listener stays.
        labsim::on_print(|_, _| ());
    }
    if env::var_os(INNER).is_some() {
        labtest::run_named(TestName::of::<F>(), move |run| {
            body(run, &cluster(run, Cluster::<Voter>::clock(), true));
        });
    }
}

fn on_server(cluster: &Cluster<Voter>, server: usize, work: impl FnOnce() + Send + 'static) {
    let (_, incarnation) = cluster.node(server).expect("it is alive");
    incarnation.spawn("printer".to_string(), work);
}

fn sleep(millis: u64) {
    thread::sleep(Duration::from_millis(millis));
}

/// The output of a test of this file, and its event log.
struct Ran {
    output: String,
    log: String,
}

impl Ran {
    fn new(name: &str, arguments: &[&str], environment: &[(&str, &str)]) -> Ran {
        let caller = thread::current().id();
        let directory = env::temp_dir().join(format!("prints-{}-{caller:?}", process::id()));
        let files = format!("{}/", directory.display());
        let environment = [&[("LAB_TIMELINE", &*files)], environment].concat();
        let (_, output) = again(&format!("prints::{name}"), arguments, &environment);
        let paths = fs::read_dir(&directory).into_iter().flatten().map(|file| file.unwrap().path());
        let logs = paths.filter(|path| path.extension().is_some_and(|extension| extension == "ndjson"));
        let log: String = logs.map(|path| fs::read_to_string(path).unwrap()).collect();
        // If the directory does not exist, the next line says so.
        let _ = fs::remove_dir_all(directory);
        assert!(!log.is_empty(), "no event log: {}", &output[output.len().saturating_sub(2000)..]);
        Ran { output, log }
    }

    /// The log lines, each with its time in whole milliseconds and its fields from `server` on.
    fn lines(&self) -> Vec<(u64, &str)> {
        let lines = self.log.lines().filter_map(|line| line.strip_prefix(r#"{"kind":"line","t":"#));
        let fields = lines.map(|line| Vec::from_iter(line.splitn(3, ',')));
        fields.map(|fields| (fields[0].parse::<u64>().unwrap() / 1000, fields[2])).collect()
    }
}

/// The fields of a printed line of a server.
fn printed(server: usize, target: &str, text: &str) -> String {
    format!(
        r#""server":{server},"thread":"server {server}","level":"info","target":"{target}","text":"{text}"}}"#
    )
}

#[test]
fn printers() {
    inner(|run, cluster| {
        on_server(cluster, 1, || {
            sleep(10);
            println!("term {}\r\n\nof \"{}\"", black_box(3), black_box("one"));
            sleep(10);
            eprint!("begun by {}", black_box(1));
            sleep(20);
            eprintln!(", and ended");
            io::stderr().write_all(b"no UTF-8: \xff\n").unwrap();
            eprint!("never ended");
        });
        on_server(cluster, 2, || {
            sleep(30);
            // The harness does not know this thread.
            thread::spawn(|| eprintln!("{:?}", black_box([1, 2])));
            sleep(20);
            (0..1000).for_each(|_| eprint!("ab"));
            eprintln!();
        });
        run.sleep(Duration::from_millis(60));
        run.warn("the harness speaks");
        labtest::observe(|| println!("an observer speaks"));
        println!("the test speaks");
    });
}

#[test]
fn each_printed_line_is_one_line_of_the_event_log() {
    if time_is_real() {
        return;
    }
    let expected = [
        (10, printed(1, "stdout", "term 3")),
        (10, printed(1, "stdout", "")),
        (10, printed(1, "stdout", r#"of \"one\""#)),
        (20, printed(1, "stderr", "begun by 1, and ended")),
        (30, printed(2, "stderr", "[1, 2]")),
        (40, printed(1, "stderr", "no UTF-8: \u{fffd}")),
        (40, printed(1, "stderr", "never ended")),
        (50, printed(2, "stderr", &("ab".repeat(150) + "..."))),
        (60, r#""thread":"test","level":"info","target":"stdout","text":"the test speaks"}"#.to_string()),
    ];
    let expected = Vec::from_iter(expected.iter().map(|(at, fields)| (*at, fields.as_str())));
    let (captured, shown) = (Ran::new("printers", &[], &[]), Ran::new("printers", &["--nocapture"], &[]));
    assert_eq!(captured.lines(), expected);
    assert_eq!(shown.lines(), expected);
    assert!(!captured.output.contains("term 3"), "Cargo hides the output of a pass: {}", captured.output);
    for text in
        ["term 3\r\n\nof \"one\"\nbegun by 1[1, 2]\n, and ended\n", &"ab".repeat(1000), "an observer speaks"]
    {
        assert!(shown.output.contains(text), "{text}: {}", shown.output);
    }
}

/// Threads print while they race. The last line shows their order, and the state of the run's clock, heap and random
/// numbers.
#[test]
#[expect(clippy::dbg_macro, reason = "students print with it")]
fn racing_printers() {
    inner(|run, cluster| {
        let order = Arc::new(Mutex::new(String::new()));
        for server in 0..3 {
            let order = order.clone();
            on_server(cluster, server, move || {
                for round in 0..30 {
                    println!("{server} in round {round}");
                    dbg!(vec![server; round % 3]);
                    *order.lock() += &server.to_string();
                    sleep(rand::random_range(0..2));
                }
            });
        }
        run.sleep(Duration::from_millis(100));
        let state = (labsim::now(), labsim::heap_bytes(), &raw const *Box::new(0), rand::random::<u64>());
        println!("the end: {} {state:?}", order.lock());
    });
}

#[test]
fn recording_prints_does_not_change_the_run() {
    if time_is_real() {
        return;
    }
    let end_of = |seed: &str, environment: &[(&str, &str)]| {
        let ran =
            Ran::new("racing_printers", &["--nocapture"], &[&[("LAB_SEED", seed)], environment].concat());
        assert_eq!(ran.lines().is_empty(), !environment.is_empty());
        ran.output.lines().find(|line| line.starts_with("the end: ")).expect("it prints").to_owned()
    };
    let seeds = ["1", "2", "3", "4", "5", "6"];
    let recorded = seeds.map(|seed| end_of(seed, &[]));
    assert_eq!(recorded, seeds.map(|seed| end_of(seed, &[(UNRECORDED, "1")])));
    assert_ne!(recorded[0], recorded[1], "the last line tells runs apart");
}

#[test]
fn flood() {
    inner(|run, cluster| {
        on_server(cluster, 0, || (0..20_000).for_each(|number| println!("line {number}")));
        run.sleep(Duration::from_millis(10));
    });
}

#[test]
fn the_last_lines_of_a_flood_are_kept_and_the_others_are_counted() {
    if time_is_real() {
        return;
    }
    let ran = Ran::new("flood", &[], &[]);
    let lines = ran.lines();
    assert_eq!((lines.len(), lines[7999].1), (8000, &*printed(0, "stdout", "line 19999")));
    assert!(ran.log.ends_with("\"lines\":12000}}\n"), "{:?}", ran.log.lines().last());
}

#[test]
fn bad_printing_loop() {
    inner(|_, _| {
        loop {
            println!("again");
        }
    });
}

#[test]
fn bad_printing_recursion() {
    #[expect(unconditional_recursion, reason = "that is the point")]
    fn deeper(levels: &[u64; 64]) -> u64 {
        println!("again");
        deeper(&[levels[0] + 1; 64]) + black_box(levels)[1]
    }
    inner(|_, _| _ = deeper(&[0; 64]));
}

/// The report needs the locks that are held while a line is recorded.
#[test]
fn a_run_that_is_stopped_while_it_prints_keeps_its_event_log() {
    if time_is_real() {
        return;
    }
    for (name, why) in [("bad_printing_loop", "CPU limit"), ("bad_printing_recursion", "stack overflow")] {
        let ran = Ran::new(name, &[], &[("CPU_S", "1")]);
        let failure =
            ran.log.lines().find(|line| line.starts_with(r#"{"kind":"failure","#)).expect("a failure");
        assert!(failure.contains(why), "{failure}");
        let (_, report) = ran.output.split_once("after ").expect("a report");
        let is_in_recorder =
            ["test-cluster/src", "failure-report/src"].iter().any(|file| report.contains(file));
        assert!(!is_in_recorder, "the thread must stop in the program's own code: {report}");
        let lines = ran.lines();
        assert!(
            !lines.is_empty() && lines.iter().all(|(_, fields)| fields.ends_with(r#""again"}"#)),
            "{name}"
        );
    }
}
