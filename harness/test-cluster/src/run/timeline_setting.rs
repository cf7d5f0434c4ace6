//! [`TimelineSetting`]: whether and where event logs are written (`LAB_TIMELINE`).

use std::path::{Path, PathBuf, is_separator};
use std::process::Command;
use std::sync::OnceLock;
use std::{env, io};

pub const VARIABLE: &str = "LAB_TIMELINE";

/// The runs for which event logs are written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TimelineSetting {
    /// Only runs that fail, unless they will be repeated before their report is shown.
    OnFailure,
    /// All runs. The logs go to this directory if one is given.
    Always(Option<PathBuf>),
    Never,
}

impl TimelineSetting {
    /// Reads the environment. Returns an error that lists the valid values if the value is malformed.
    pub fn read() -> Result<TimelineSetting, String> {
        TimelineSetting::parse(env::var_os(VARIABLE).map(|value| value.to_string_lossy().into_owned()))
    }

    fn parse(value: Option<String>) -> Result<TimelineSetting, String> {
        Ok(match value.as_deref() {
            None => TimelineSetting::OnFailure,
            Some("always") => TimelineSetting::Always(None),
            Some("never") => TimelineSetting::Never,
            // A word without a slash is more likely a misspelt keyword than a directory.
            Some(path) if path.contains(is_separator) => TimelineSetting::Always(Some(path.into())),
            Some(other) => {
                let takes = "`always`, `never` or a directory, written with a slash: `./logs`";
                return Err(format!("{VARIABLE}={other:?}: it takes {takes}"));
            }
        })
    }

    /// The directory for the log of a run, if the log is to be written.
    pub fn directory(&self, failed: bool) -> Option<io::Result<PathBuf>> {
        match self {
            TimelineSetting::Never => None,
            TimelineSetting::OnFailure if !failed || crate::order::is_draft() => None,
            TimelineSetting::OnFailure | TimelineSetting::Always(None) => Some(directory()),
            TimelineSetting::Always(Some(path)) => Some(Ok(path.clone())),
        }
    }
}

/// `lab-reports` in the workspace's build directory. If the test program was copied elsewhere, `lab-reports` beside the
/// program.
fn directory() -> io::Result<PathBuf> {
    static FOUND: OnceLock<PathBuf> = OnceLock::new();
    let binary = env::current_exe()?;
    let package = env::var_os("CARGO_MANIFEST_DIR");
    Ok(FOUND.get_or_init(|| directory_for(&binary, package.as_deref().map(Path::new))).clone())
}

/// `package` is the directory of the test's package, which Cargo passes to the programs that it starts.
fn directory_for(binary: &Path, package: Option<&Path>) -> PathBuf {
    let beside = binary.parent().unwrap_or(Path::new("."));
    let target = BuildDirectories::ask(package.unwrap_or(beside)).and_then(|cargo| {
        if cargo.has(binary) {
            return Some(cargo.target);
        }
        // A relative path in an environment variable is relative to the folder where Cargo was started, which was
        // probably the top of the tree.
        let at_top = BuildDirectories::ask(&cargo.workspace).filter(|cargo| cargo.has(binary));
        at_top.or(package.map(|_| cargo)).map(|cargo| cargo.target)
    });
    target.as_deref().unwrap_or(beside).join("lab-reports")
}

/// Cargo's build directories for a workspace. We ask Cargo, because variables and configuration files can change them,
/// and the layout inside them is private to Cargo.
struct BuildDirectories {
    workspace: PathBuf,
    target: PathBuf,
    /// The directory for intermediate files, which include test programs. It is usually the same as `target`.
    build: Option<PathBuf>,
}

impl BuildDirectories {
    /// Asks Cargo about the workspace that contains `place`. Returns `None` if there is no workspace or no Cargo.
    fn ask(place: &Path) -> Option<BuildDirectories> {
        let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo.args(["metadata", "--no-deps", "--format-version=1"]).current_dir(place);
        let answer = String::from_utf8(cargo.output().ok()?.stdout).ok()?;
        let [workspace, target, build] =
            ["workspace_root", "target_directory", "build_directory"].map(|name| path_in(&answer, name));
        Some(BuildDirectories { workspace: workspace?, target: target?, build })
    }

    fn has(&self, binary: &Path) -> bool {
        // `target` may be a link to another disk, while the system reports the real path of the program.
        let lies_in = |part: &PathBuf| {
            binary.starts_with(part) || part.canonicalize().is_ok_and(|part| binary.starts_with(part))
        };
        [Some(&self.target), self.build.as_ref()].into_iter().flatten().any(lies_in)
    }
}

/// The path that follows `"name":` in a JSON text. The search cannot match inside a JSON string, where the quotes would
/// be escaped.
fn path_in(json: &str, name: &str) -> Option<PathBuf> {
    let (_, rest) = json.split_once(&format!("\"{name}\":\""))?;
    let mut path = String::new();
    let mut letters = rest.chars();
    loop {
        match letters.next()? {
            '"' => return Some(path.into()),
            '\\' => path.push(letters.next()?),
            letter => path.push(letter),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn reports_go_into_the_target_directory_or_beside_a_copied_program() {
        let place = env::temp_dir().join(format!("knob-{}", std::process::id()));
        let put = |name: &str, text: &str| {
            let path = place.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        put("Cargo.toml", "[workspace]\nmembers = [\"raft\"]\n");
        put("raft/Cargo.toml", "[package]\nname = \"raft\"\n");
        put("raft/src/lib.rs", "");
        put(".cargo/config.toml", "[build]\ntarget-dir = \"built\"\n");
        let target = place.join(env::var_os("CARGO_TARGET_DIR").unwrap_or("built".into()));
        let raft = place.join("raft");
        for program in ["debug/deps/suite-1", "debug/build/raft/1f/out/suite"] {
            let program = target.join(program);
            assert_eq!(directory_for(&program, Some(&raft)), target.join("lab-reports"));
            // A program that Cargo did not start finds its workspace only from within it.
            if target.starts_with(&place) {
                fs::create_dir_all(program.parent().unwrap()).unwrap();
                assert_eq!(directory_for(&program, None), target.join("lab-reports"));
            }
        }
        assert_eq!(directory_for(&raft.join("suite"), None), raft.join("lab-reports"));
        fs::remove_dir_all(&place).unwrap();
        assert_eq!(directory_for(&place.join("suite"), None), place.join("lab-reports"));
    }

    #[test]
    fn a_path_is_read_as_cargo_writes_it() {
        let answer = r#"{"packages":[],"target_directory":"C:\\a \"b\"\\é","version":1}"#;
        assert_eq!(path_in(answer, "target_directory"), Some(r#"C:\a "b"\é"#.into()));
        assert_eq!(path_in(answer, "build_directory"), None);
    }

    #[test]
    fn its_values_are_read_and_others_refused() {
        let parsed = |value: &str| TimelineSetting::parse(Some(value.to_string()));
        assert_eq!(TimelineSetting::parse(None), Ok(TimelineSetting::OnFailure));
        assert_eq!(
            (parsed("always"), parsed("never")),
            (Ok(TimelineSetting::Always(None)), Ok(TimelineSetting::Never))
        );
        assert_eq!(parsed("./logs"), Ok(TimelineSetting::Always(Some("./logs".into()))));
        // Regression test: this path was refused on Windows too.
        assert_eq!(parsed(r".\logs").is_ok(), cfg!(windows));
        for malformed in ["", "allways", "1"] {
            let error = parsed(malformed).unwrap_err();
            assert!(error.starts_with(&format!("LAB_TIMELINE={malformed:?}: it takes `always`")), "{error}");
        }
    }

    #[test]
    fn it_decides_whether_a_run_is_written() {
        let always = TimelineSetting::Always(Some("x/y".into()));
        let written =
            |setting: &TimelineSetting| [false, true].map(|failed| setting.directory(failed).is_some());
        assert_eq!(written(&TimelineSetting::OnFailure), [false, true]);
        assert_eq!((written(&always), written(&TimelineSetting::Never)), ([true, true], [false, false]));
        assert_eq!(always.directory(false).unwrap().unwrap(), PathBuf::from("x/y"));
    }
}
