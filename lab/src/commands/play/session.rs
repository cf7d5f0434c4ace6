//! [`Session`]: the moves so far, and the commands that change them. Page and prompt send the same lines.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io};

use crossbeam_channel::Receiver;
use lab_core::course::labs::Package;
use lab_core::engine::compile::{NotBuilt, build};
use lab_core::engine::recorded_run::without_colours;
use lab_core::engine::suite::Suite;
use lab_core::system::files::write_whole;
use serde::Serialize;
use suite_protocol::play::{OWN_SCENARIOS, Position, ScenarioFile, words};
use tempfile::TempDir;

use super::choice::exercises;
use super::lesson::{Lesson, Rule};
use super::replay::{End, Replay, Replayer};
use super::script::Script;

/// The file, beside the reports, that always has the latest moves.
const LAST_PLAY: &str = "last-play.txt";
/// The exercises, in the order of docs/play.md.
const EXERCISES: [&str; 7] =
    ["split-vote", "lost-entry", "figure-7", "figure-8", "figure-8d", "figure-8e", "append-twice"];

pub(super) struct Session {
    root: PathBuf,
    replayer: Replayer,
    script: Script,
    /// The number of moves that the user wants done. After a change to the code, fewer may apply.
    wanted: usize,
    /// The files that `save` may replace, if it is given their names.
    own_files: Vec<PathBuf>,
    last_play: PathBuf,
    /// The text of that file, once the user has made a move.
    kept: Option<String>,
    /// For the files of the runs. `None` once the session is closed.
    directory: Option<TempDir>,
    interrupts: Receiver<()>,
    /// Why the last build has failed. No move is made meanwhile, because it would run the old code.
    build_error: Option<String>,
    /// The rule of the lesson, as long as the script has the lesson's moves.
    rule: Option<Rule>,
    /// For each move, its line in the event log of the last run that has made it.
    move_lines: Vec<String>,
    pub(super) view: View,
}

/// Everything that page and prompt show.
#[derive(Default, Serialize)]
pub(super) struct View {
    pub(super) title: String,
    /// The lab of a service. `None` for Raft.
    pub(super) lab: Option<String>,
    /// The statements, including those that were undone.
    pub(super) moves: Vec<String>,
    pub(super) done: usize,
    /// The state after these moves. `None` if the code has failed.
    pub(super) position: Option<Position>,
    pub(super) report: Option<String>,
    /// The answer to the last command, if it needs one.
    pub(super) notice: String,
    /// Whether the last command was refused.
    pub(super) is_refused: bool,
    pub(super) output: String,
    pub(super) log: String,
    /// The event log's lines for the moves that were undone, which have their sentences.
    pub(super) undone: String,
    /// The number of moves that prepare an exercise.
    pub(super) setup: usize,
    /// The exercise after this one, if the project has its lab.
    pub(super) next_exercise: Option<&'static str>,
    /// The rule of a lesson, if the present code has passed all its moves.
    pub(super) kept_rule: Option<Rule>,
    /// How often the code was built again. A failure of an earlier build says nothing about this one.
    pub(super) builds: usize,
}

/// Locks a session. A panic on one connection leaves it usable.
pub(super) fn lock(session: &Mutex<Session>) -> MutexGuard<'_, Session> {
    session.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Session {
    /// Makes the moves of the script as far as they apply. Returns an error if the script is wrong.
    pub(super) fn open(
        root: &Path,
        replayer: Replayer,
        file: String,
        script: Script,
        interrupts: Receiver<()>,
    ) -> io::Result<Session> {
        let reports = replayer.suite.reports();
        fs::create_dir_all(&reports)?;
        let own = root.join(replayer.suite.package().directory()).join(OWN_SCENARIOS);
        let opened = fs::canonicalize(&file)
            .ok()
            .filter(|file| file.parent() == fs::canonicalize(&own).ok().as_deref());
        let mut session = Session {
            root: root.to_owned(),
            replayer,
            wanted: script.moves.len(),
            view: View { title: file, lab: script.lab(), ..View::default() },
            script,
            own_files: Vec::from_iter(opened.and_then(|file| Some(own.join(file.file_name()?)))),
            last_play: reports.join(LAST_PLAY),
            kept: None,
            directory: Some(tempfile::Builder::new().prefix("play-").tempdir_in(&reports)?),
            interrupts,
            build_error: None,
            rule: None,
            move_lines: Vec::new(),
        };
        session.view.notice = session.go_to(session.wanted)?;
        Ok(session)
    }

    /// Goes back to the decisive move of a lesson that has passed. A failure, or a move that does not apply, stays in
    /// view.
    pub(super) fn show_lesson(&mut self, lesson: &Lesson) -> io::Result<()> {
        self.rule = Some(lesson.rule.clone());
        self.judge_lesson();
        if self.view.report.is_some() {
            self.view.notice = lesson.failed();
        } else if let Some(decisive) =
            Lesson::decisive(&self.script).filter(|_| self.view.done == self.wanted)
        {
            self.go_to(decisive)?;
            self.view.notice = format!("{} The rule decides move {decisive}.", lesson.passed());
        }
        Ok(())
    }

    /// Notes that the code keeps the lesson's rule, if the run in view has passed all moves.
    fn judge_lesson(&mut self) {
        if self.view.done == self.script.moves.len() && self.view.position.is_some() {
            self.view.kept_rule.clone_from(&self.rule);
        }
    }

    /// Takes the moves so far as the setup of the exercise with this name.
    pub(super) fn show_exercise(&mut self, name: &str) {
        self.view.setup = self.script.moves.len();
        let mut from_this = EXERCISES.into_iter().skip_while(|other| !other.eq_ignore_ascii_case(name));
        self.view.next_exercise =
            from_this.nth(1).filter(|next| exercises(&self.root).iter().any(|(name, _)| name == next));
    }

    /// Removes the files of the runs. Returns a sentence that says where the moves are, if there are any.
    pub(super) fn close(&mut self) -> Option<String> {
        // Another session may replace the shared file, so this one leaves its own too.
        let own = self.directory.take()?.path().with_extension("txt");
        let kept = if write_whole(&own, self.kept.as_ref()?).is_ok() { &own } else { &self.last_play };
        Some(format!("To go on from here: cargo lab play {}", shown(kept)))
    }

    /// Executes a command or a statement, and updates the view.
    pub(super) fn execute(&mut self, line: &str) {
        let words = words(line.trim()).unwrap_or_default();
        let (done, all) = (self.view.done, self.script.moves.len());
        let answer = match Vec::from_iter(words.iter().map(String::as_str))[..] {
            ["build"] => self.build(),
            ["save"] => self.save(None),
            ["save", ..] => self.save(Some(&words[1..].join(" "))),
            _ if self.build_error.is_some() => Err(refusal(self.build_error.clone().unwrap_or_default())),
            [] => Ok(String::new()),
            ["undo"] => {
                done.checked_sub(1).map_or(Err(refusal("there is no move to undo")), |it| self.go_to(it))
            }
            ["redo"] if done == all => Err(refusal("there is no move to redo")),
            ["redo"] => self.go_to(done + 1),
            ["goto", count] => match count.parse().ok().filter(|count| *count <= all) {
                Some(count) => self.go_to(count),
                None => Err(refusal(format!("expected a number of moves from 0 to {all}"))),
            },
            [verb @ ("deliver" | "discard" | "duplicate" | "delay"), number] if self.view.lab.is_none() => {
                self.message(number).and_then(|words| self.make(format!("{verb} {words}")))
            }
            _ => self.make(words.join(" ")),
        };
        self.view.is_refused = answer.is_err();
        self.view.notice = answer.unwrap_or_else(|why| why.to_string());
    }

    /// The words for the waiting message with this number, from 1.
    fn message(&self, number: &str) -> io::Result<String> {
        let all = self.view.position.as_ref().map_or(&[][..], |position| &position.messages);
        let found = number.parse().ok().and_then(|number: usize| all.get(number.checked_sub(1)?));
        Ok(found.ok_or_else(|| refusal(format!("no message with the number {number} waits")))?.words.clone())
    }

    /// Adds a statement after the moves that are done. If it does not apply, nothing changes.
    fn make(&mut self, statement: String) -> io::Result<String> {
        let statement = if self.view.lab.is_none() { as_played(statement) } else { statement };
        let position = self.view.position.as_ref();
        let position = position.ok_or_else(|| {
            refusal("the run has failed. Change your code and `build`, or go back with `undo`")
        })?;
        let mut script = self.script.clone();
        script.moves.truncate(self.view.done);
        script.moves.extend((!position.is_paused).then(|| "pause\n".to_owned()));
        script.moves.push(format!("{statement}\n"));
        let count = script.moves.len();
        // The run may hang, and the user may then end the session.
        let earlier = self.kept.clone();
        let warning = self.keep(script.saved(count, &self.replayer.seed));
        let replay = self.run(&script, count)?;
        let place = format!("{}:{}: ", self.view.title, script.text(count).lines().count());
        let why = match &replay.end {
            End::DoesNotApply(_, why) => format!("{statement}: {why}"),
            End::Refused(why) => why.strip_prefix(&place).unwrap_or(why).to_owned(),
            End::Unknown(why) => return Err(refusal(why)),
            End::Reached(_) | End::Failed { .. } => {
                (self.script, self.wanted) = (script, count);
                (self.rule, self.view.kept_rule) = (None, None);
                self.view.setup = self.view.setup.min(self.view.done);
                self.move_lines.clear();
                self.show(count, replay);
                return Ok(warning);
            }
        };
        self.keep(self.script.saved(self.wanted, &self.replayer.seed));
        self.kept = earlier;
        Err(refusal(why))
    }

    /// Makes the first `count` moves, as far as they apply.
    fn go_to(&mut self, count: usize) -> io::Result<String> {
        self.wanted = count;
        let (mut count, mut notice) = (count, String::new());
        loop {
            let replay = self.run(&self.script, count)?;
            match &replay.end {
                End::DoesNotApply(line, why) if self.script.moves_up_to(*line) > 0 => {
                    count = self.script.moves_up_to(*line) - 1;
                    notice = format!(
                        "move {} does not apply: {}: {why}",
                        count + 1,
                        self.script.statements()[count]
                    );
                }
                End::DoesNotApply(_, why) | End::Refused(why) | End::Unknown(why) => {
                    return Err(refusal(why));
                }
                End::Reached(_) | End::Failed { .. } => {
                    if matches!(replay.end, End::Reached(_)) && self.script.is_whole_counterexample(count) {
                        notice += "The counterexample passes: with your present code, none of its moves goes wrong.";
                    }
                    self.show(count, replay);
                    let text =
                        self.kept.is_some().then(|| self.script.saved(self.wanted, &self.replayer.seed));
                    return Ok(notice + &text.map(|text| self.keep(text)).unwrap_or_default());
                }
            }
        }
    }

    fn run(&self, script: &Script, count: usize) -> io::Result<Replay> {
        let directory = self.directory.as_ref().ok_or_else(|| refusal("`cargo lab play` has ended"))?;
        let order = ScenarioFile {
            file: self.view.title.clone(),
            text: script.text(count),
            pauses: true,
            ..ScenarioFile::default()
        };
        self.replayer.run(order, directory.path())
    }

    fn show(&mut self, count: usize, Replay { end, log, output }: Replay) {
        let view = &mut self.view;
        (view.done, view.position, view.report) = match end {
            End::Reached(position) => (count, Some(position), None),
            End::Failed { line, report, .. } => {
                (self.script.moves_up_to(line).min(count), None, Some(report))
            }
            _ => return,
        };
        let is_move = |line: &&str| line.starts_with(r#"{"kind":"move","#);
        let made = Vec::from_iter(log.lines().filter(is_move).map(str::to_owned));
        let undone = self.move_lines.split_off(made.len().min(self.move_lines.len()));
        view.undone = undone.join("\n");
        self.move_lines = [made, undone].concat();
        (view.moves, view.log, view.output) = (self.script.statements(), log, output);
        self.judge_lesson();
    }

    /// Writes the moves to a file, from which a later session can go on. Returns a warning if that fails.
    fn keep(&mut self, text: String) -> String {
        let error = write_whole(&self.last_play, self.kept.insert(text)).err();
        error.map_or_else(String::new, |error| format!("\nThe moves are not kept: {error}"))
    }

    /// Builds the student's code again, and repeats the moves.
    fn build(&mut self) -> io::Result<String> {
        let package = self.replayer.suite.package();
        let binary = build(&self.root, package, &self.interrupts).map_err(|not_built| {
            let why = match not_built {
                NotBuilt::Errors(errors) => without_colours(&errors.join("\n\n")),
                NotBuilt::Stopped => "it was interrupted".to_owned(),
                NotBuilt::Trouble(error) => error.to_string(),
            };
            refusal(
                &*self
                    .build_error
                    .insert(format!("The build has failed. Moves wait for the next `build`.\n{why}")),
            )
        })?;
        self.build_error = None;
        self.replayer.suite = Suite::open(binary, package, &self.root)?;
        self.move_lines.clear();
        self.view.kept_rule = None;
        self.view.builds += 1;
        // The verdict on a lesson or a counterexample needs all its moves. If one of them fails, it stays in view.
        let (wanted, all) = (self.wanted, self.script.moves.len());
        let is_judged = self.rule.is_some() || self.script.is_whole_counterexample(all);
        let notice = self.go_to(if is_judged { all } else { wanted })?;
        if wanted < self.wanted && self.view.report.is_none() {
            self.go_to(wanted)?;
        }
        Ok(format!("Built again, and repeated {} of {} moves. {notice}", self.view.done, self.wanted))
    }

    /// Writes the moves that are done to the student's scenarios. It replaces only a file of this session.
    fn save(&mut self, name: Option<&str>) -> io::Result<String> {
        let file = |name: &str| own_scenario(&self.root, self.replayer.suite.package(), name);
        let path = match name {
            Some(name) => file(name)?,
            None => (1..)
                .flat_map(|number| file(&format!("play-{number}")))
                .find(|it| !it.exists())
                .unwrap_or_default(),
        };
        if path.exists() && !self.own_files.contains(&path) {
            return Err(refusal(format!("{} exists already: choose another name", shown(&path))));
        }
        let verb = if path.exists() { "Replaced" } else { "Saved as" };
        write_whole(&path, self.script.saved(self.view.done, &self.replayer.seed))?;
        self.own_files.push(path.clone());
        Ok(format!("{verb} {}. `cargo lab run own_scenarios` runs it.", shown(&path)))
    }
}

/// Adds the words with which a move of Raft is played. Without them, it keeps the meaning that saved files rely on.
fn as_played(statement: String) -> String {
    match statement.split_once(' ') {
        Some(("discard", message)) if !message.starts_with("now ") => format!("discard now {message}"),
        // If two replies arrive in one instant, a wrong action after the first leaves no trace in the variables.
        Some(("sleep", time)) if !time.contains(' ') => format!("{statement} one-by-one"),
        _ => statement,
    }
}

/// The path of the student's own scenario with this name. Returns an error unless the name is plain.
pub(crate) fn own_scenario(root: &Path, package: Package, name: &str) -> io::Result<PathBuf> {
    let name = name.strip_suffix(".txt").unwrap_or(name);
    if name.is_empty() || !name.chars().all(|letter| letter.is_alphanumeric() || "-_".contains(letter)) {
        return Err(refusal("a name can have letters, digits, `-` and `_`"));
    }
    Ok(root.join(package.directory()).join(OWN_SCENARIOS).join(format!("{name}.txt")))
}

/// A path as the user can type it.
pub(crate) fn shown(path: &Path) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    path.strip_prefix(here).unwrap_or(path).display().to_string()
}

fn refusal(why: impl Into<String>) -> io::Error {
    io::Error::other(why.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_gets_the_words_of_a_play_once() {
        for (typed, played) in [
            ("discard vote 0 -> 1", "discard now vote 0 -> 1"),
            ("sleep 50ms", "sleep 50ms one-by-one"),
            ("timeout 0", "timeout 0"),
        ] {
            assert_eq!([typed, played].map(|statement| as_played(statement.to_owned())), [played; 2]);
        }
    }

    #[test]
    fn the_exercises_follow_each_other_as_in_the_manual() {
        let manual = fs::read_to_string("../docs/play.md").unwrap();
        let name =
            |rest: &str| String::from_iter(rest.chars().take_while(|letter| !"` \n".contains(*letter)));
        assert_eq!(Vec::from_iter(manual.split("--exercise ").skip(1).map(name)), EXERCISES);
    }
}
