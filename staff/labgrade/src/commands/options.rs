//! The options that several commands share: the course, the policy and the working directory.

use std::env;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use fs_err as fs;
use lab_core::course::labs::Lab;
use lab_core::course::staff_file;
use lab_core::grading::policy::names_of_staff;
use lab_core::system::container;
use lab_core::system::signals;

use crate::intake::course;
use crate::intake::policy::Policy;
use crate::runs::session::GradingSession;
use crate::sandbox::isolation::{self, Strength};
use crate::support::private;

/// The exit code if some tests were not judged.
pub(super) const INCOMPLETE: u8 = 3;

/// The rules for grading a submission or a class.
#[derive(Debug, clap::Args)]
pub(crate) struct GradingArgs {
    /// Grade only these labs of the policy; without a policy, any labs
    #[arg(long, value_name = "LABS", value_delimiter = ',')]
    labs: Vec<String>,
    /// The grading policy [default: all labs of the default course, with published seeds only]
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Limit of real time for each submission; for `grade`, from the start of the command. Secret seeds that do not fit
    /// are left out; a test whose published seeds do not fit is not judged. Choose less than the platform's own limit,
    /// after which it kills the grader
    #[arg(long, value_name = "SECONDS")]
    within: Option<u64>,
    #[command(flatten)]
    directories: Directories,
}

/// The course and the working directory of the grader.
#[derive(Debug, clap::Args)]
pub(crate) struct Directories {
    /// The course's workspace [default: the one around the current directory]
    #[arg(long, value_name = "DIR", env = "LABGRADE_COURSE")]
    course: Option<PathBuf>,
    /// The directory where suites are built; parts that submissions share stay there [default: target/grade
    /// in the course]
    #[arg(long, value_name = "DIR")]
    work: Option<PathBuf>,
    /// Use no namespaces, and grade even if the system has no other way to confine the code. The code may then read
    /// your files and the policy's secret, and reach the network
    #[arg(long)]
    without_namespaces: bool,
}

impl Directories {
    pub(super) fn course(&self) -> io::Result<PathBuf> {
        find_course(self.course.as_deref())
    }

    pub(super) fn read_policy(&self, file: &Path) -> io::Result<Policy> {
        Policy::read_with(file, names_of_staff(&self.course()?)?)
    }

    pub(super) fn open(&self, policy: Policy) -> io::Result<GradingSession> {
        // Without namespaces, processes in a sandbox do not die with this one.
        signals::end_at_once(isolation::end_all)?;
        let course = self.course()?;
        if let Some(release) = staff_file::release(&course)? {
            release.check_labs(&policy.labs).map_err(io::Error::other)?;
        }
        if container::is_inside() && !self.without_namespaces {
            require_namespaces(Strength::find(false)?.1)?;
        }
        for path in policy.secret_paths.iter().filter(|path| private::hide_from_others(path)) {
            eprintln!(
                "note: {} is secret, so the other users of this machine can no longer read it",
                path.display()
            );
        }
        let work = self.work.clone().unwrap_or_else(|| course.join("target/grade"));
        GradingSession::open(policy, &course, &work, self.without_namespaces)
    }
}

/// Returns an error if the system has given a reason for refusing namespaces. The container of `cargo lab` needs them:
/// it has the network and the staff's own files, whose permissions mean nothing in a shared directory.
fn require_namespaces(refusal: Option<String>) -> io::Result<()> {
    let Some(why) = refusal else { return Ok(()) };
    Err(io::Error::other(format!(
        "this container refuses namespaces ({why}), so submissions would not be isolated. Grade in the image of \
         docs/staff/hosts.md. If you trust the code, add --without-namespaces"
    )))
}

/// The policy in `file`, or the default one, for the `labs` that the staff have named.
pub(super) fn read_policy(course: &Path, file: Option<&Path>, labs: &[String]) -> io::Result<Policy> {
    let names = names_of_staff(course)?;
    let mut policy =
        file.map_or(Ok(Policy::without_secret()), |path| Policy::read_with(path, names.clone()))?;
    if file.is_none() && !labs.is_empty() {
        policy.labs = Lab::all().collect();
    } else if file.is_none() {
        policy.labs = staff_file::release(course)?.map_or(policy.labs, |release| release.graded());
    }
    policy.keep_labs(labs, names.as_ref()).map_err(io::Error::other)?;
    Ok(policy)
}

/// The course's workspace: the one that the staff have named, or the one around the current directory.
pub(super) fn find_course(named: Option<&Path>) -> io::Result<PathBuf> {
    let course =
        named.map_or_else(|| course::around(&env::current_dir()?), |course| Ok(course.to_owned()))?;
    see(&course)?;
    course.canonicalize()
}

impl GradingArgs {
    pub(super) fn has_policy(&self) -> bool {
        self.policy.is_some()
    }

    /// Prepares grading. Returns an error if a correct solution fails with this policy.
    pub(super) fn open(&self) -> io::Result<GradingSession> {
        let policy = read_policy(&self.directories.course()?, self.policy.as_deref(), &self.labs)?;
        let mut session = self.directories.open(policy)?;
        self.policy.iter().try_for_each(|file| session.apply_check(file))?;
        session.within = self.within.map(Duration::from_secs);
        Ok(session)
    }

    /// Like [`open`](GradingArgs::open), for code that may be hostile. Returns an error if the system cannot confine it,
    /// unless the user accepts that with `--without-namespaces`.
    pub(super) fn open_for_submissions(&self) -> io::Result<GradingSession> {
        if !self.directories.without_namespaces
            && let (Strength::Limits, why) = Strength::find(false)?
        {
            return Err(io::Error::other(format!(
                "this system cannot keep a submission from your files and the network ({}). Allow namespaces, \
                 or grade in the container of docs/staff/hosts.md. If you trust the code, add --without-namespaces",
                why.unwrap_or_default()
            )));
        }
        self.open()
    }
}

/// Returns an error if a file or directory does not exist. Checking this early saves minutes.
pub(super) fn see(path: &Path) -> io::Result<()> {
    fs::metadata(path).map(drop)
}
