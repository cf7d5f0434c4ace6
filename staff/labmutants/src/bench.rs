//! [`Bench`]: the output directory, and the builds of solutions in it.
//!
//! Everything is built in one scratch copy, so that cargo only compiles what a patch changes. This takes some
//! seconds for each solution.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use lab_core::course::labs::Package;
use lab_core::engine::suite::{RunOptions, Suite};
use lab_core::system::files::naming;
use labgrade_shared::progress::ProgressLine;
use labgrade_shared::tree::{Scratch, Tree, fingerprint};
use suite_protocol::{WATCHED, is_watched};

use super::args::Args;
use super::solution::Solution;
use super::trial::WITHOUT;
use super::trusted_build::{self, BuildError, build_suite};

/// The default number of seeds within which a pair or a generated mutant must be killed. A grade without a policy has
/// as many.
pub(super) const GRADE_SEEDS: u32 = 10;

pub(super) struct Bench<'a> {
    pub(super) args: &'a Args,
    /// The workspace's directory.
    pub(super) root: PathBuf,
    /// The directory for scratch files and results.
    pub(super) out: PathBuf,
    /// The directory with the result of each solution. The files about all of them have the same name with an
    /// extension. A matrix without a rule has its own name, so that it does not replace the complete one.
    pub(super) results: PathBuf,
    /// The sources of the workspace, without the mutants, variants and habits.
    pub(super) reference: Tree,
    pub(super) compiler: String,
    pub(super) options: RunOptions,
    /// Keeps other commands out of the directory, because they would build each other's mutants.
    _lock: File,
}

impl<'a> Bench<'a> {
    pub(super) fn set_up(args: &'a Args, root: PathBuf, reference: Tree) -> io::Result<Bench<'a>> {
        let out = args.out.clone().unwrap_or_else(|| root.join("target/mutants"));
        fs::create_dir_all(&out)?;
        let out = out.canonicalize()?;
        let lock = File::create(out.join("lock"))?;
        rustix::fs::flock(&lock, rustix::fs::FlockOperation::NonBlockingLockExclusive)
            .map_err(|_| io::Error::other(format!("another run is at work in {}", out.display())))?;
        // Remove what an interrupted run has left.
        fs::create_dir_all(out.join("binaries"))?;
        fs::remove_dir_all(out.join("binaries"))?;
        fs::create_dir(out.join("binaries"))?;
        if let Some(rule) = args.without.as_ref().filter(|rule| *rule != "all" && !is_watched(rule)) {
            let known = WATCHED.join(", ");
            return Err(io::Error::other(format!(
                "{rule:?} is neither `all` nor a rule that an oracle watches over; these are {known}"
            )));
        }
        let variables = args.without.iter().map(|rule| (WITHOUT, rule.clone())).collect();
        let options = RunOptions { limit: Duration::from_secs(args.limit), variables };
        let compiler = Command::new("rustc").arg("--version").output();
        let compiler = compiler.map_err(naming(Path::new("rustc")))?;
        let compiler = String::from_utf8_lossy(&compiler.stdout).trim().to_owned();
        let name = match &args.without {
            Some(rule) => format!("without-{rule}"),
            None if args.pairs => "pairs".to_owned(),
            None if args.generated => "generated".to_owned(),
            None if args.sample.is_some() => "sample".to_owned(),
            None => "matrix".to_owned(),
        };
        let results = out.join(name);
        Ok(Bench { args, root, out, results, reference, compiler, options, _lock: lock })
    }

    /// Compiles all solutions without running tests. Returns whether all of them compile.
    pub(super) fn check(&self, solutions: &[Solution]) -> io::Result<bool> {
        let mut scratch = self.scratch()?;
        let progress = ProgressLine::new(solutions.len());
        let mut wrong = 0;
        for solution in solutions {
            progress.doing(&solution.name);
            // A mutant only changes code inside the crates. A correct variant may have changed something that
            // the suites use, so compile them too.
            let suites = solution.mutant.is_none();
            let check =
                |root: &Path, target: &Path, package| trusted_build::check(root, target, package, suites);
            match self.compile(solution, &mut scratch, check)? {
                Ok(_) => progress.done(&format!("ok        {}", solution.name)),
                Err(why) => {
                    wrong += 1;
                    progress.done(&format!("BROKEN    {}: {why}", solution.name));
                }
            }
        }
        drop(progress);
        println!("{} of {} apply and compile", solutions.len() - wrong, solutions.len());
        Ok(wrong == 0)
    }

    pub(super) fn scratch(&self) -> io::Result<Scratch> {
        Scratch::open(&self.out.join("tree"))
    }

    /// Calls `compile` for each crate of a solution, with the scratch copy and the build directory. The inner
    /// error is caused by the solution.
    ///
    /// The build directory is not the workspace's own, because cargo cannot distinguish the crates of two
    /// copies of a workspace. It would use the build results of the scratch copy for the workspace, regardless
    /// of changes.
    fn compile<T>(
        &self,
        solution: &Solution,
        scratch: &mut Scratch,
        compile: impl Fn(&Path, &Path, Package) -> Result<T, BuildError>,
    ) -> io::Result<Result<Vec<T>, String>> {
        let tree = match &solution.tree {
            Ok(tree) => tree,
            Err(why) => return Ok(Err(why.clone())),
        };
        scratch.hold(tree)?;
        let target = self.out.join("build");
        let packages = solution.packages().into_iter();
        match packages.map(|package| compile(scratch.directory(), &target, package)).collect() {
            Ok(built) => Ok(Ok(built)),
            Err(BuildError::Failed(messages)) => Ok(Err(format!("it does not compile:\n{messages}"))),
            Err(other) => Err(io::Error::other(other)),
        }
    }

    /// Builds the suites of a solution. The inner error is caused by the solution.
    pub(super) fn build(
        &self,
        solution: &Solution,
        scratch: &mut Scratch,
    ) -> io::Result<Result<Vec<Suite>, String>> {
        let binaries = match self.compile(solution, scratch, build_suite)? {
            Ok(binaries) => binaries,
            Err(why) => return Ok(Err(why)),
        };
        let suites = solution.packages().into_iter().zip(binaries).map(|(package, binary)| {
            // Make room for the next build. Rename the binary instead of copying it, because a file that was
            // just written cannot be run while another process, started at that moment, still has it open.
            let own = self.out.join("binaries").join(format!("{}-{}", solution.name, package.name()));
            fs::rename(binary, &own)?;
            Suite::open(own, package, scratch.directory())
        });
        suites.collect::<io::Result<_>>().map(Ok)
    }

    /// A fingerprint of everything that a result depends on: the fingerprint of its `sources`, the compiler, the
    /// options of every run, and the `settings` of one kind of result.
    pub(super) fn key(&self, sources: u64, settings: &str) -> u64 {
        let Args { limit, without, .. } = self.args;
        fingerprint([format!("{sources} {} {limit} {without:?} {settings}", self.compiler).as_bytes()])
    }
}
