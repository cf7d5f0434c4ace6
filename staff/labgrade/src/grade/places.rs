//! Adds the places in the student's code to the reports of failed tests.
//!
//! A suite finds them by repeating the failed run with its sources at hand. That happens after all verdicts, and changes
//! none of them.

use std::fs;
use std::io;
use std::time::{Duration, Instant};

use lab::outcome::run::RunResult;
use labsim_protocol::variable::SHOWS;

use super::build::BuiltSuite;
use super::jail;
use super::results::{GradedTest, Status};
use super::score;
use super::session::Session;
use crate::protocol::PASSED_PREFLIGHT;
use crate::tree::Tree;

/// No further test is repeated after this time.
const BUDGET: Duration = Duration::from_secs(60);
/// A test whose runs took more CPU time, in seconds, is not repeated.
const SLOW_S: f64 = 20.0;

/// `suites` has each suite with the positions of its tests in `tests`.
pub(super) fn add(
    session: &Session,
    handed_in: &Tree,
    suites: &[(BuiltSuite, Vec<usize>)],
    tests: &mut [GradedTest],
) -> io::Result<()> {
    let begun = Instant::now();
    for (suite, places) in suites {
        let sources = suite.binary.with_extension("sources");
        jail::write_for(suite.user, &sources, &with_course_files(handed_in, session, suite))?;
        for &place in places {
            let test = &mut tests[place];
            let seed = test.seed.filter(|_| test.status == Status::Failed && test.cpu_s < SLOW_S);
            let Some(seed) = seed.filter(|_| begun.elapsed() < BUDGET && !session.is_over()) else {
                continue;
            };
            let variables = [(SHOWS, "all"), PASSED_PREFLIGHT];
            let (mut answer, _) = session.run(suite, &test.name, &[seed], &variables, Some(&sources))?;
            let again = answer.runs.remove(&seed).filter(|run| run.became == RunResult::Failed);
            if let Some(run) = again.filter(|run| score::headline(run.objection.headline()) == test.headline)
            {
                test.report = score::report(&run.text);
            }
        }
        fs::remove_dir_all(&sources)?;
    }
    Ok(())
}

/// The student's files, and those by which a suite recognises its tree and its lab. None of them is a secret.
fn with_course_files(handed_in: &Tree, session: &Session, suite: &BuiltSuite) -> Tree {
    let mut tree = Tree::default();
    for (name, contents) in &handed_in.files {
        if let Some((package, _)) = name.split_once("/src/") {
            tree.files.extend([(name.clone(), contents.clone()), (format!("{package}/lab.toml"), [].into())]);
        }
    }
    let steps = format!("{}/steps", suite.package.directory());
    let files = Tree::of_directory(&session.course.root.join(&steps)).unwrap_or_default().files;
    tree.files.extend(files.into_iter().map(|(name, contents)| (format!("{steps}/{name}"), contents)));
    tree.files.insert("Cargo.lock".to_owned(), [].into());
    tree
}
