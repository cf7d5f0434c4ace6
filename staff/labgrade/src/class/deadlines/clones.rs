//! Clones of repositories: their commits, and the files as they were at a commit.
//!
//! Git reads the commits without the configuration in the clone. A student may have written that file, and
//! git runs programs that it names.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use fs_err as fs;
use tempfile::TempDir;

use crate::intake::unpack::SubmissionSource;
use crate::support::moment::Moment;
use crate::support::text::error_in;

/// The submissions of a class that are clones.
pub(crate) struct Clones {
    by_name: BTreeMap<String, Clone>,
    /// Sentences for the staff, about the submissions that have no commit to grade.
    pub(crate) notes: Vec<String>,
}

/// A clone, read through an empty repository of ours instead of its `.git`.
pub(crate) struct Clone {
    repository: Repository,
    /// The last commit that may be graded.
    pub(crate) last: Commit,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Commit {
    pub(crate) hash: String,
    /// The time comes from the clock of the person who committed.
    pub(crate) time: Moment,
}

struct Repository {
    ours: TempDir,
    objects: PathBuf,
}

impl Clones {
    /// Gives each clone the time of its last commit. With `until`, replaces each clone by its files at that
    /// time, which exist as long as the result, and removes the clones without a commit until then.
    ///
    /// Returns an error if `until` is given and a clone cannot be read.
    pub(crate) fn open(
        submissions: &mut BTreeMap<String, SubmissionSource>,
        until: Option<Moment>,
    ) -> io::Result<Clones> {
        let mut by_name = BTreeMap::new();
        let (mut others, mut without, mut notes) = (Vec::new(), Vec::new(), Vec::new());
        for (name, source) in submissions.iter_mut() {
            let [part] = &source.parts[..] else {
                others.push(name.clone());
                continue;
            };
            match part.path.join(".git").exists().then(|| Clone::open(&part.path, until)) {
                None => others.push(name.clone()),
                Some(Ok(None)) => without.push(name.clone()),
                Some(Ok(Some(clone))) => {
                    source.committed = Some(clone.last.time.to_rfc3339());
                    if until.is_some() {
                        clone.rewind(source, &clone.last, &clone.repository.ours.path().join("files.tar"))?;
                    }
                    by_name.insert(name.clone(), clone);
                }
                Some(Err(error)) if until.is_some() => return Err(error_in(&part.path, error)),
                Some(Err(error)) => notes.push(format!("The time of {name} is not known: {error}")),
            }
        }
        if until.is_some() {
            if others.len() == submissions.len() {
                return Err(io::Error::other(
                    "--as-of needs clones of repositories, and there is none in the class",
                ));
            }
            submissions.retain(|name, _| !without.contains(name));
            let about = [
                ("Not graded, because there is no commit before --as-of", without),
                ("Graded as they are now, because they are no clones", others),
            ];
            let about = about.iter().filter(|(_, names)| !names.is_empty());
            notes.extend(about.map(|(what, names)| format!("{what}: {}", names.join(", "))));
        }
        Ok(Clones { by_name, notes })
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Clone> {
        self.by_name.get(name)
    }
}

impl Clone {
    /// Opens the repository in `directory`. Returns `None` if it has no commit until the end of this minute.
    pub(crate) fn open(directory: &Path, until: Option<Moment>) -> io::Result<Option<Clone>> {
        let theirs = directory.join(".git");
        if !theirs.is_dir()
            || theirs.join("reftable").exists()
            || theirs.join("objects/info/alternates").exists()
        {
            return Err(io::Error::other(
                "it borrows from another repository, or keeps its branches in a reftable: copy it with \
                 `git clone --no-local`",
            ));
        }
        let Some(head) = head(&theirs)? else { return Ok(None) };
        let repository =
            Repository { ours: tempfile::tempdir()?, objects: theirs.join("objects").canonicalize()? };
        let format = if head.len() == 64 { "--object-format=sha256" } else { "--object-format=sha1" };
        repository.git(&["init", "--quiet", "--bare", format])?;
        // The end of the history, if the clone was made with `--depth`.
        if theirs.join("shallow").exists() {
            fs::copy(theirs.join("shallow"), repository.ours.path().join("shallow"))?;
        }
        let is_in_time = |commit: &Commit| until.is_none_or(|until| commit.time.minute() <= until.minute());
        let last = repository.history(&head)?.into_iter().find(is_in_time);
        Ok(last.map(|last| Clone { repository, last }))
    }

    /// The last commit and those before it on its branch, the latest first.
    pub(crate) fn history(&self) -> io::Result<Vec<Commit>> {
        self.repository.history(&self.last.hash)
    }

    /// Replaces a submission by the files of a commit, which are written to the file `archive`.
    pub(crate) fn rewind(
        &self,
        source: &mut SubmissionSource,
        commit: &Commit,
        archive: &Path,
    ) -> io::Result<()> {
        self.repository.git(&[
            "archive",
            "--format=tar",
            &format!("--output={}", archive.display()),
            &commit.hash,
        ])?;
        source.parts[0].path = archive.to_owned();
        source.committed = Some(commit.time.to_rfc3339());
        Ok(())
    }
}

impl Repository {
    fn git(&self, arguments: &[&str]) -> io::Result<Vec<u8>> {
        let mut git = Command::new("git");
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("GIT_")) {
            git.env_remove(name);
        }
        git.env("GIT_DIR", self.ours.path()).env("GIT_OBJECT_DIRECTORY", &self.objects);
        git.env("GIT_CONFIG_NOSYSTEM", "1").env("GIT_CONFIG_GLOBAL", "/dev/null");
        let output = git.args(arguments).stdin(Stdio::null()).output();
        let output =
            output.map_err(|error| io::Error::other(format!("git does not run ({error}): install it")))?;
        match output.status.success() {
            true => Ok(output.stdout),
            false => Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned())),
        }
    }

    fn history(&self, from: &str) -> io::Result<Vec<Commit>> {
        let listed = self.git(&["log", "--first-parent", "--format=%H %cI", from])?;
        let commit = |line: &str| {
            let (hash, time) = line.split_once(' ').unwrap_or((line, ""));
            let time =
                time.parse().map_err(|_| io::Error::other(format!("commit {hash} has no valid time")))?;
            Ok(Commit { hash: hash.to_owned(), time })
        };
        String::from_utf8_lossy(&listed).lines().map(commit).collect()
    }
}

/// The commit that is checked out, read without git. `None` if the branch has no commit yet.
fn head(theirs: &Path) -> io::Result<Option<String>> {
    let read = |name: &str| match fs::read_to_string(theirs.join(name)) {
        Ok(text) => Ok(Some(text.trim().to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    };
    let head = read("HEAD")?.unwrap_or_default();
    let hash = match head.strip_prefix("ref: ").filter(|it| it.starts_with("refs/") && !it.contains("..")) {
        Some(branch) => {
            let packed = read("packed-refs")?.unwrap_or_default();
            let packed = packed.lines().find_map(|line| line.strip_suffix(branch)?.strip_suffix(' '));
            read(branch)?.or(packed.map(str::to_owned))
        }
        None => Some(head),
    };
    let is_hash =
        |text: &String| matches!(text.len(), 40 | 64) && text.bytes().all(|it| it.is_ascii_hexdigit());
    match hash.as_ref().is_none_or(is_hash) {
        true => Ok(hash),
        false => Err(io::Error::other("its .git/HEAD names no commit: clone it again")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn git(at: &Path, time: &str, arguments: &[&str]) {
        let mut git = Command::new("git");
        git.args(["-c", "user.name=x", "-c", "user.email=x@example.org"]).args(arguments).current_dir(at);
        let output = git.env("GIT_COMMITTER_DATE", time).env("GIT_AUTHOR_DATE", time).output().unwrap();
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    }

    #[test]
    fn a_clone_is_read_as_of_a_time_without_its_configuration() {
        let place = tempfile::tempdir().unwrap();
        let at = place.path();
        git(at, "", &["init", "--quiet", "--initial-branch=main"]);
        assert!(Clone::open(at, None).unwrap().is_none(), "there is no commit");
        for (time, text) in [("2026-12-01T10:00:30+01:00", "one"), ("2026-12-02T10:00:00+01:00", "two")] {
            fs::write(at.join("raft.rs"), text).unwrap();
            git(at, time, &["add", "-A"]);
            git(at, time, &["commit", "--quiet", "-m", text]);
        }
        fs::write(at.join(".git/config"), "[core]\nrepositoryformatversion = 99\n").unwrap();
        let clone = Clone::open(at, None).unwrap().unwrap();
        assert_eq!(clone.last.time.to_rfc3339(), "2026-12-02T10:00:00+01:00");
        let until = |time: &str| Clone::open(at, time.parse().ok()).unwrap();
        assert!(until("2026-12-01T08:59:59Z").is_none());
        let first = until("2026-12-01T09:00:00Z").unwrap().last;
        assert_eq!(first.time.to_rfc3339(), "2026-12-01T10:00:30+01:00");
        let archive = at.join("x.tar");
        clone.rewind(&mut SubmissionSource::at(at), &first, &archive).unwrap();
        let mut archive = tar::Archive::new(fs::File::open(archive).unwrap());
        let texts = archive.entries().unwrap().map(|entry| io::read_to_string(entry.unwrap()).unwrap());
        assert!(texts.collect::<Vec<_>>().contains(&"one".to_owned()));
        fs::write(at.join(".git/objects/info/alternates"), "/elsewhere").unwrap();
        let error = Clone::open(at, None).err().unwrap().to_string();
        assert!(error.contains("borrows from another repository"), "{error}");
    }

    /// Regression test: with `--as-of`, such a clone was graded as it is now, without a word.
    #[test]
    fn a_clone_that_cannot_be_read_is_reported() {
        let place = tempfile::tempdir().unwrap();
        fs::write(place.path().join(".git"), "gitdir: ../elsewhere").unwrap();
        let open =
            |until| Clones::open(&mut [("amy".to_owned(), SubmissionSource::at(place.path()))].into(), until);
        assert!(open(None).unwrap().notes[0].starts_with("The time of amy is not known: it borrows"));
        assert!(open("2026-12-01T23:59:00Z".parse().ok()).is_err());
    }

    #[test]
    fn packed_branches_and_detached_commits_are_found() {
        let place = tempfile::tempdir().unwrap();
        let hash = "0123456789abcdef0123456789abcdef01234567";
        let head = |head: &str| {
            fs::write(place.path().join("HEAD"), head).unwrap();
            super::head(place.path())
        };
        fs::write(place.path().join("packed-refs"), format!("# pack-refs\n{hash} refs/heads/main\n"))
            .unwrap();
        assert_eq!(head("ref: refs/heads/main\n").unwrap().as_deref(), Some(hash));
        assert_eq!(head(hash).unwrap().as_deref(), Some(hash));
        assert_eq!(head("ref: refs/heads/other").unwrap(), None);
        for wrong in ["ref: refs/../HEAD", "ref: /etc/passwd", "--output=x"] {
            assert!(head(wrong).is_err(), "{wrong}");
        }
    }
}
