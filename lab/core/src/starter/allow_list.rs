//! Decides which of the course's files are for students. `build.rs` includes this module too, so it uses only
//! the standard library, and is told the directories of the labs.

/// The sources of `cargo lab`. Students install it from a package that has them, but their trees do not.
pub(crate) const COMMAND: &str = "lab/";

/// The starter files that replace the solution. In the package of the command, they are already in their
/// final places, and this directory does not exist.
pub(crate) const HANDOUT: &str = "staff/handout/";

/// The files of the solution that are starter files too, unless [`HANDOUT`] has one of the same name.
/// Students get every line of them, and no other file of the solution.
pub(crate) const SHARED_WITH_SOLUTION: &[&str] = &[
    "labs-2026/kvsharded/src/config.rs",
    "labs-2026/kvsingle/src/store.rs",
    "labs-2026/mapreduce/src/job.rs",
    "labs-2026/rsm/src/machine.rs",
    "ping/src/messages.rs",
];

/// The file that names the release of this project.
pub(crate) const VERSION: &str = "VERSION";

/// The file that names a course's compiler for rustup.
pub const TOOLCHAIN: &str = "rust-toolchain.toml";

/// The file with requests to AI assistants. Many students have their own.
pub(crate) const AGENTS: &str = "AGENTS.md";

/// That file, and those that lead to it for assistants that look for another name.
pub const FOR_ASSISTANTS: &[&str] = &[AGENTS, "CLAUDE.md", "GEMINI.md", ".github/copilot-instructions.md"];

/// The file that says what the staff have released.
pub(crate) const RELEASE: &str = "handout/release.toml";

/// Where a package keeps the `lab.toml` of each lab that it lacks. With them, a command that was installed in
/// the first week can run the labs of the last.
pub(crate) const DECLARATIONS: &str = "lab/declarations";

/// The files that [`HANDOUT`] replaces or adds, besides the `src` of each lab and [`FOR_ASSISTANTS`].
const REPLACED: &[&str] = &["Makefile", "README.md", TOOLCHAIN];
/// Files for students besides the labs: whole directories and single files. Other files of a course, such as
/// its policies or notes, stay with the staff.
const GIVEN: &[&str] = &[
    ".cargo/",
    ".devcontainer/",
    ".vscode/",
    "docs/",
    "harness/",
    "labcodec/",
    "labnode/",
    "labrpc/",
    "linearizability/",
    "real/",
    ".gitignore",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    "clippy.toml",
    "rustfmt.toml",
    RELEASE,
    VERSION,
];
/// Exceptions: a benchmark that only the solution passes, the staff's documents and settings, and the tests
/// of the course's own crates.
const KEPT_BACK: &[&str] = &[
    ".cargo/audit.toml",
    "docs/kill-matrix.csv",
    "docs/kill-matrix.md",
    "docs/staff/",
    "kvraft/benches/",
    "labcodec/tests/",
    "real/labjob/tests/",
    "labrpc/tests/",
    "real/labserve/tests/",
    "harness/labsim/examples/",
    "harness/labsim/tests/",
    "harness/test-cluster/tests/",
    "harness/service-testbed/tests/",
    "harness/raft-testbed/tests/",
    "harness/failure-report/tests/",
    "harness/test-runner/tests/",
    "harness/labtest/tests/",
    "linearizability/tests/",
];

/// Whether a file is below a directory.
pub fn is_in(name: &str, directory: &str) -> bool {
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
    if let Some(starter) = name.strip_prefix(HANDOUT) {
        return is_replaced_by_starter(starter, labs).then_some(starter);
    }
    if has_solution && is_replaced_by_starter(name, labs) {
        return SHARED_WITH_SOLUTION.contains(&name).then_some(name);
    }
    let is_in_lab = labs.iter().any(|lab| is_in(name, lab));
    let is_given = is_in_lab || is_listed(name, GIVEN) || is_replaced_by_starter(name, labs);
    (is_given && !is_listed(name, KEPT_BACK)).then_some(name)
}

/// Whether the starter files decide what students have at this path.
fn is_replaced_by_starter(name: &str, labs: &[&str]) -> bool {
    is_listed(name, REPLACED)
        || is_listed(name, FOR_ASSISTANTS)
        || labs.iter().any(|lab| is_in(name, &format!("{lab}/src")))
}

/// Whether a list has this file, or a directory above it.
fn is_listed(name: &str, list: &[&str]) -> bool {
    list.iter().any(|entry| if entry.ends_with('/') { name.starts_with(entry) } else { name == *entry })
}
