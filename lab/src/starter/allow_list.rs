//! Decides which of the course's files are for students. `build.rs` includes this module too, so it uses only
//! the standard library, and is told the directories of the labs.

/// The directory with the sources of `cargo lab`. The package of the command contains them, a student's tree
/// does not.
pub(crate) const COMMAND: &str = "lab/";

/// The starter files that replace the solution. In the package of the command, they are already in their
/// final places, and this directory does not exist.
pub(crate) const HANDOUT: &str = "staff/handout/";

/// The file that says what the staff have released. Earlier versions of `cargo lab` would ignore it and add
/// all labs, but they update no tree that has a directory `handout`.
pub(crate) const RELEASE: &str = "handout/release.toml";

/// Where a package keeps the `lab.toml` of each lab that it lacks. With them, a command that was installed in
/// the first week can run the labs of the last.
pub(crate) const DECLARATIONS: &str = "lab/declarations";

/// Files for students besides the labs: whole directories and single files. Other files of a course, such as
/// its policies or notes, stay with the staff.
const GIVEN: &[&str] = &[
    ".cargo/",
    ".devcontainer/",
    ".vscode/",
    "docs/",
    "labchannel/",
    "labcodec/",
    "labjob/",
    "labnode/",
    "labrpc/",
    "labserve/",
    "labsim/",
    "labtest/",
    "linearizability/",
    ".gitignore",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    "clippy.toml",
    "rustfmt.toml",
    RELEASE,
];
/// Exceptions: a benchmark that only the solution passes, the staff's documents, and the tests
/// of the course's own crates.
const KEPT_BACK: &[&str] = &[
    "docs/kill-matrix.csv",
    "docs/kill-matrix.md",
    "docs/staff/",
    "kvraft/benches/",
    "labcodec/tests/",
    "labjob/tests/",
    "labrpc/tests/",
    "labserve/tests/",
    "labsim/examples/",
    "labsim/tests/",
    "labtest/cluster/tests/",
    "labtest/kit/tests/",
    "labtest/swarm/tests/",
    "labtest/tests/",
    "linearizability/tests/",
];

/// Whether a file is below a directory.
pub(crate) fn is_in(name: &str, directory: &str) -> bool {
    name.strip_prefix(directory).is_some_and(|rest| rest.starts_with('/'))
}

/// Whether these are the files of the course's own repository, which has the solution in the students'
/// directories.
pub(crate) fn has_solution<'a>(mut names: impl Iterator<Item = &'a str>) -> bool {
    names.any(|name| name.starts_with(HANDOUT))
}

/// The files that `cargo lab` embeds: its own sources, and those from which it makes a student's tree.
pub(crate) fn embedded_files(mut names: Vec<String>, labs: &[&str]) -> Vec<String> {
    let has_solution = has_solution(names.iter().map(String::as_str));
    names.retain(|name| name.starts_with(COMMAND) || place(name, has_solution, labs).is_some());
    names
}

/// The path of a file in a student's tree, or `None` if the file is not for students. Not meant for the
/// command's own sources.
pub(crate) fn place<'a>(name: &'a str, has_solution: bool, labs: &[&str]) -> Option<&'a str> {
    let of = |rule: &&str| name == *rule || rule.ends_with('/') && name.starts_with(*rule);
    let is_theirs = |name: &str| {
        labs.iter().any(|lab| is_in(name, &format!("{lab}/src"))) || matches!(name, "README.md" | "Makefile")
    };
    let is_given = GIVEN.iter().any(of) || labs.iter().any(|lab| is_in(name, lab));
    match name.strip_prefix(HANDOUT) {
        Some(theirs) => is_theirs(theirs).then_some(theirs),
        None if is_theirs(name) => (!has_solution).then_some(name),
        None => (is_given && !KEPT_BACK.iter().any(of)).then_some(name),
    }
}
