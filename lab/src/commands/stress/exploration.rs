//! Lets the search for stories look for any fault in a Raft that passes its tests.

use std::ops::Range;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use crossbeam_channel::Receiver;
use labrecord::play::TEST;
use labrecord::story::{Exploration, LABS, LAST_STORY, Story};

use crate::engine::recorded_run::KEPT;
use crate::engine::suite::Suite;
use crate::engine::workspace::{Selection, Test};
use crate::system::files::write_whole;
use crate::system::signals::is_closed;
use crate::terminal::text::counted;

/// The exploration gets one part in this many of the command's time.
pub(super) const SHARE_ONE_IN: u32 = 5;
/// The number of walks for one process. They take about a second.
const WALKS_EACH: u32 = 40;

/// The selected test of the latest lab that has stories.
pub(super) fn latest_test(selection: &Selection) -> Option<&Test> {
    let position = |test: &Test| LABS.iter().position(|lab| *lab == test.lab.to_string());
    let has_stories = |test: &&Test| position(test).is_some() && selection.suite(test).has(TEST);
    selection.tests.iter().filter(has_stories).max_by_key(|test| position(test))
}

/// Makes walks from the number `first_walk` on, on all processors, for about this time. Prints the result.
pub(super) fn explore(
    suite: &Suite,
    test: &Test,
    first_walk: u32,
    time: Duration,
    interrupts: &Receiver<()>,
) -> io::Result<()> {
    let (until, next, has_story) =
        (Instant::now() + time, AtomicU32::new(first_walk), AtomicBool::new(false));
    let work = || -> io::Result<Option<String>> {
        loop {
            let first = next.fetch_add(WALKS_EACH, Ordering::Relaxed);
            let story = walks(suite, test, first..first + WALKS_EACH)?;
            has_story.fetch_or(story.is_some(), Ordering::Relaxed);
            if has_story.load(Ordering::Relaxed) || Instant::now() >= until || is_closed(interrupts) {
                return Ok(story);
            }
        }
    };
    let results = thread::scope(|scope| {
        let processors = thread::available_parallelism().map_or(1, usize::from);
        let workers = Vec::from_iter((0..processors).map(|_| scope.spawn(work)));
        Vec::from_iter(workers.into_iter().filter_map(|worker| worker.join().ok()))
    });
    if is_closed(interrupts) {
        return Ok(());
    }
    let stories = results.into_iter().collect::<io::Result<Vec<_>>>()?;
    let Some(file) = stories.into_iter().flatten().min_by_key(|file| file.lines().count()) else {
        let walks = counted(next.into_inner() - first_walk, "walk");
        println!("{walks} of random moves on a paused cluster found no story of a fault");
        return Ok(());
    };
    write_whole(&suite.reports().join(LAST_STORY), &file)?;
    print!("\nwarning: {}", Story::text_in(&file));
    println!("This costs no point. To step through it: cargo lab play --story\n");
    Ok(())
}

/// Makes these walks in a process of the suite. Returns the file of their first story.
fn walks(suite: &Suite, test: &Test, numbers: Range<u32>) -> io::Result<Option<String>> {
    let directory = tempfile::tempdir()?;
    let order = Exploration {
        lab: test.lab.to_string(),
        first_walk: numbers.start,
        walks: numbers.end - numbers.start,
        file: directory.path().join(LAST_STORY),
    };
    let mut command = suite.command(TEST, |name| KEPT.contains(&name));
    command
        .envs(order.variables())
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()?;
    let no_answer =
        |_| io::Error::other("one of them has met a busy loop or a deadlock, or the tests are too old");
    Ok(Some(fs::read_to_string(&order.file).map_err(no_answer)?).filter(|file| !file.is_empty()))
}
