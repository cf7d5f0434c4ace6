use crate::commands::watch::view;

use super::news::BUILD_LINE_EVERY;
use super::*;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use lab_core::outcome::run::FinishedRun;
use lab_core::outcome::tally::FirstFailure;
use lab_core::system::files::read_text;
use lab_core::system::files::write_whole;
use lab_core::terminal::markdown::lay_out;

/// A course with two labs of one step each.
fn app() -> (tempfile::TempDir, App) {
    let place = tempfile::tempdir().unwrap();
    let put = |name: &str, text: &str| write_whole(&place.path().join(name), text).unwrap();
    put("raft/tests/suite.rs", "");
    put("raft/src/raft.rs", "one();\n");
    put("docs/rules/no-harm.md", "# no-harm\n\n**A server does\nno harm.**\n");
    let words = "title = 'It begins'\ntask = 'Do it'\nmistakes = []\nhints = ['first', 'second', 'third']\n";
    for (lab, test) in [("2a", "a_2A"), ("2b", "b_2B")] {
        let step = format!("[[step]]\nwrite = []\ntests = ['{test}']\n[step.en]\n{words}[step.zh]\n{words}");
        let check = "[check]\nen = ['Why does [it](it.md) work?']\nzh = []\n";
        put(&format!("raft/steps/{lab}.toml"), &format!("title = {{ en = 'x', zh = 'x' }}\n{step}{check}"));
    }
    let course = Arc::new(StepOrder::read(place.path(), None).unwrap());
    (place, App::new(course, Language::English).unwrap())
}

/// Stores a result of a test with the current sources and reports it as a job does.
fn tried(app: &mut App, test: &str, first: Option<FirstFailure>) -> Option<String> {
    let failure = first.as_ref().map(|first| first.failure.clone());
    let sources = Sources::read(app.root()).of(Package::named("raft").unwrap());
    Progress::update(app.root(), |progress| progress.note(test, sources, 3, failure)).unwrap();
    let Some(first) = first else {
        return app.receive((0, News::Noted(vec![test.into()]))).unwrap();
    };
    app.receive((0, News::Noted(Vec::new()))).unwrap();
    app.receive((0, News::Failed(Box::new(FailedTest { test: test.into(), first, recorded: None })))).unwrap()
}

fn failure() -> Option<FirstFailure> {
    let mut run = FinishedRun::unknown("it harms");
    run.violation.rule = Some("no-harm".into());
    Some(FirstFailure::of(7, run))
}

fn press(app: &mut App, key: char) {
    assert_eq!(app.key(KeyEvent::new(KeyCode::Char(key), KeyModifiers::NONE)), None);
}

fn screen(app: &App) -> String {
    view::lines(app, 80, 24).into_iter().map(|line| line.text + "\n").collect()
}

#[test]
fn a_failure_on_the_screen_ends_the_wait() {
    let (_place, mut app) = app();
    let trying = || News::Trying { test: "a_2A".into(), over: 1, of: 20 };
    app.receive((0, trying())).unwrap();
    let before = screen(&app);
    assert!(before.contains("a_2A: 1 of 20 runs") && !before.contains("You can go on"), "{before}");
    tried(&mut app, "a_2A", failure());
    app.receive((0, trying())).unwrap();
    let after = screen(&app);
    assert!(after.lines().next().unwrap().ends_with("; waits for a change"), "{after}");
    assert!(after.contains("\nYou can go on. In the background: earlier tests: 1 of 20 runs\n"), "{after}");
    app.receive((0, News::Done)).unwrap();
    assert!(!screen(&app).contains("You can go on"));
}

#[test]
fn the_failure_on_the_screen_is_debugged_and_explained() {
    let (_place, mut app) = app();
    let key = KeyEvent::new(KeyCode::Char('d'), KeyModifiers::NONE);
    assert_eq!(app.key(key), None);
    assert!(screen(&app).contains("there is nothing to debug"));
    tried(&mut app, "a_2A", failure());
    assert!(matches!(app.key(key), Some(Action::Debug(test, _)) if test == "a_2A"));
}

/// Presses space through all pages. Checks that each has the headline, and that one has `last`.
#[track_caller]
fn assert_headline_stays(app: &mut App, last: &str) {
    let mut pages = String::new();
    for _ in 0..12 {
        let page = screen(app);
        assert!(page.contains("\na_2A failed with seed 7\nit hangs\n"), "{page}");
        assert_eq!(page.matches("it hangs").count(), 1, "{page}");
        pages += &page;
        press(app, ' ');
    }
    assert!(pages.contains(last), "{pages}");
}

#[test]
fn the_headline_stays_above_a_long_failure_its_explanation_and_its_hints() {
    let (_place, mut app) = app();
    let threads = String::from_iter((1..=100).map(|number| format!("\nthread {number}")));
    tried(&mut app, "a_2A", Some(FirstFailure::of(7, FinishedRun::unknown(&format!("it hangs{threads}")))));
    assert_headline_stays(&mut app, "\nthread 100\n");

    let mut recorded = Recorded::invented(Default::default());
    recorded.located.diagnosis.details = (1..=100).map(|number| format!("line {number}")).collect();
    app.reports.get_mut("a_2A").unwrap().recorded = Some(recorded);
    press(&mut app, 'e');
    assert_headline_stays(&mut app, " line 100\n");
    press(&mut app, 'e');
    assert!(screen(&app).contains("\nthread 1\n"), "the same key leads back");

    "hhh".chars().for_each(|key| press(&mut app, key));
    assert_headline_stays(&mut app, "hint 3: third");
}

#[test]
fn the_result_of_the_last_counterexample_is_shown_while_it_fails_and_when_it_changes() {
    let (_place, mut app) = app();
    let mut is_shown = |verdict: CounterexampleVerdict| {
        let line = app.receive((0, News::Counterexample(verdict.clone()))).unwrap();
        assert_eq!(line.is_some(), screen(&app).contains(&verdict.sentence()));
        line.is_some()
    };
    let results = [
        CounterexampleVerdict::Fails,
        CounterexampleVerdict::Fails,
        CounterexampleVerdict::Passes,
        CounterexampleVerdict::Passes,
    ];
    assert_eq!(results.map(&mut is_shown), [true, true, true, false]);
    press(&mut app, 's');
    assert!(screen(&app).contains("no failure with a counterexample"));
}

#[test]
fn the_notices_about_a_failure_do_not_stand_in_another_one() {
    let (place, mut app) = app();
    let after_edit = |app: &mut App, text: &str, verdict, failure| {
        write_whole(&place.path().join("raft/src/raft.rs"), text).unwrap();
        assert!(app.sources_changed());
        app.took = None;
        app.receive((0, News::Counterexample(verdict))).unwrap();
        app.say("the timeline is old.html", "");
        assert!(screen(app).contains("the last counterexample") && screen(app).contains("old.html"));
        tried(app, "a_2A", failure);
        screen(app)
    };
    tried(&mut app, "a_2A", failure());
    let same = after_edit(&mut app, "two();", CounterexampleVerdict::Fails, failure());
    assert!(same.contains("still fails") && !same.contains("old.html"), "{same}");
    let other = after_edit(&mut app, "three();", CounterexampleVerdict::Passes, violation_of("commit-rule"));
    assert!(!other.contains("passes now") && !other.contains("old.html"), "{other}");
    app.receive((0, News::Counterexample(CounterexampleVerdict::Fails))).unwrap();
    assert!(!screen(&app).contains("still fails"), "the job has gone on to another lab");
}

#[test]
fn the_answer_to_a_key_stands_above_the_failure() {
    let (_place, mut app) = app();
    tried(&mut app, "a_2A", failure());
    press(&mut app, 'w');
    assert!(screen(&app).contains("about your files\n\na_2A failed with seed 7"), "{}", screen(&app));
}

#[test]
fn a_hint_follows_the_whole_failure_and_is_shown_at_once() {
    for lines in [1, 100] {
        let (_place, mut app) = app();
        let text = format!("it hangs{}", "\ndetail".repeat(lines));
        tried(&mut app, "a_2A", Some(FirstFailure::of(7, FinishedRun::unknown(&text))));
        press(&mut app, 'h');
        let screen = screen(&app);
        let (_, after) = screen.split_once("\n\nhint 1: first\n\n").expect(&screen);
        assert!(!after.contains("detail"), "{screen}");
    }
}

#[test]
fn the_goal_comes_before_the_threads_that_hang() {
    let (_place, mut app) = app();
    let mut recorded = lab_core::engine::recorded_run::Recorded::invented(Default::default());
    recorded.stuck = vec!["a thread waits".into(); 100];
    tried(&mut app, "a_2A", failure());
    app.reports.get_mut("a_2A").unwrap().recorded = Some(recorded);
    assert!(screen(&app).contains("\nDo it\n... threads that hang: press space\n"), "{}", screen(&app));
    press(&mut app, ' ');
    assert!(screen(&app).contains("a thread waits"));
}

#[test]
fn an_edit_leaves_the_steps_passed_but_unchecked() {
    let (place, mut app) = app();
    tried(&mut app, "a_2A", None);
    assert!(!screen(&app).contains("not checked"));
    write_whole(&place.path().join("raft/src/raft.rs"), "// A comment.\n").unwrap();
    assert!(app.sources_changed());
    assert_eq!(app.shown(), At { lab: 1, step: 0 });
    press(&mut app, 'p');
    let expected = "> ok ? 1. It begins\n  1 of 1 steps, not checked since your edit (ok ?)\n";
    assert!(screen(&app).contains(expected), "{}", screen(&app));
    tried(&mut app, "a_2A", failure());
    write_whole(&place.path().join("raft/src/raft.rs"), "// Another.\n").unwrap();
    assert!(app.sources_changed());
    for part in ["> ?    1. It begins\n", "1 failed before it (?)\n"] {
        assert!(screen(&app).contains(part), "{}", screen(&app));
    }
}

#[test]
fn the_bookmark_returns_to_the_failure_on_the_screen_while_a_job_runs() {
    let (place, mut app) = app();
    let path = place.path().join("target/lab-reports").join(suite_protocol::LAST_FAILURE);
    let after_other_run = |app: &mut App| {
        write_whole(&path, "other 1\n").unwrap();
        app.keep_bookmarks();
        read_text(&path).unwrap()
    };
    tried(&mut app, "a_2A", failure());
    tried(&mut app, "b_2B", failure());
    assert_eq!([after_other_run(&mut app), after_other_run(&mut app)], ["a_2A 7\n"; 2]);
    app.receive((0, News::Done)).unwrap();
    assert_eq!(after_other_run(&mut app), "other 1\n", "another command has reported it");
    press(&mut app, 'n');
    assert_eq!(after_other_run(&mut app), "b_2B 7\n");
}

#[test]
fn the_frame_and_the_rule_are_chinese_and_fit_the_screen() {
    let (place, mut app) = app();
    write_whole(&place.path().join("docs/zh/rules/no-harm.md"), "**服务器不做坏事。**").unwrap();
    app.language = Language::Chinese;
    tried(&mut app, "a_2A", failure());
    "hw".chars().for_each(|key| press(&mut app, key));
    let text = screen(&app);
    assert!(text.contains("规则：服务器不做坏事。") && text.contains("q 退出"), "{text}");
    let words = text.split(|letter: char| !letter.is_ascii_alphabetic()).filter(|word| word.len() > 2);
    let of_course_and_run = "begins harms docs rules harm cargo lab replay first gdb";
    assert_eq!(Vec::from_iter(words.filter(|word| !of_course_and_run.contains(word))), [""; 0], "{text}");
    for width in [20, 51, 80] {
        let lines = view::lines(&app, width, 24);
        assert!(lines.iter().all(|line| unicode_width::UnicodeWidthStr::width(&*line.text) <= width));
    }
}

#[test]
fn a_first_build_says_how_long_it_takes() {
    let (place, mut app) = app();
    let head = |app: &mut App| {
        let message = app.receive((0, News::Building(Package::named("raft").unwrap()))).unwrap();
        assert_eq!(message.as_deref(), Some("building raft"));
        screen(app).lines().next().unwrap().to_owned()
    };
    assert!(head(&mut app).contains("first build of raft: a few minutes"));
    tried(&mut app, "a_2A", failure());
    write_whole(&place.path().join("raft/src/raft.rs"), "two();\n").unwrap();
    assert!(app.sources_changed());
    app.took = None;
    assert!(head(&mut app).contains("  building raft ... "));
}

#[test]
fn a_long_build_says_how_many_crates_are_done() {
    let (_place, mut app) = app();
    let progress = || (0, News::Compiled { package: Package::named("raft").unwrap(), done: 12, of: 85 });
    app.build_line_at -= BUILD_LINE_EVERY;
    assert_eq!(app.receive(progress()).unwrap().unwrap(), "first build of raft: 12 of 85 crates");
    assert!(screen(&app).contains("  first build of raft: 12 of 85 crates ... "), "{}", screen(&app));
}

#[test]
fn the_compilers_warnings_come_before_the_failure() {
    let (_place, mut app) = app();
    press(&mut app, 'w');
    assert!(screen(&app).contains("no warning"));
    press(&mut app, 'x');
    // The build of another lab repeats the first warning.
    for line in [1, 1, 2, 3, 4, 5] {
        let warning = CompilerWarning { summary: format!("a.rs:{line}: unused"), rendered: String::new() };
        app.receive((0, News::Warned(warning))).unwrap();
    }
    tried(&mut app, "a_2A", failure());
    let expected =
        "\na.rs:1: unused\na.rs:2: unused\n5 warnings of the compiler: press w\n\na_2A failed with";
    assert!(screen(&app).contains(expected), "{}", screen(&app));
    assert_eq!(app.key(KeyEvent::new(KeyCode::Char('w'), KeyModifiers::NONE)), Some(Action::ReadWarnings));
}

/// If an error does not fit on the screen, space shows its rest, and `l` all errors.
#[test]
fn a_long_error_names_the_key_that_shows_the_rest() {
    let (_place, mut app) = app();
    let error = "error: wrong\n".repeat(30);
    app.receive((0, News::NotBuilt(vec![error, "error: worse".into()]))).unwrap();
    assert!(screen(&app).contains(" more lines: press space\n"), "{}", screen(&app));
    assert_eq!(app.key(KeyEvent::new(KeyCode::Char('l'), KeyModifiers::NONE)), Some(Action::ReadErrors));
}

#[test]
fn a_finished_lab_stays_on_the_screen_until_the_user_continues() {
    let (_place, mut app) = app();
    assert_eq!(tried(&mut app, "a_2A", None).unwrap(), "ok      a_2A\ndone    2A x");
    tried(&mut app, "b_2B", failure());
    let closing =
        "Lab 2A is done. Check your work:\n- Why does it (docs/it.md) work?\nPress n to begin lab 2B.\n";
    assert!(screen(&app).contains(closing), "{}", screen(&app));
    press(&mut app, 'n');
    assert!(screen(&app).contains("it harms"), "{}", screen(&app));
    press(&mut app, 'p');
    assert!(screen(&app).contains(closing), "it can be read again");
    assert!(!screen(&app).contains("solution"), "it would solve lab 2B too");
}

fn violation_of(rule: &str) -> Option<FirstFailure> {
    let mut run = FinishedRun::unknown("it is wrong");
    run.violation.rule = Some(rule.into());
    Some(FirstFailure::of(7, run))
}

/// The real steps of 2A and 2B, with the last one on the screen. Also returns its tests.
fn app_at_end_of_2b() -> (tempfile::TempDir, App, Vec<String>) {
    let place = tempfile::tempdir().unwrap();
    write_whole(&place.path().join("raft/tests/suite.rs"), "").unwrap();
    for file in ["raft/steps/2a.toml", "raft/steps/2b.toml"] {
        write_whole(&place.path().join(file), read_text(&Path::new("..").join(file)).unwrap()).unwrap();
    }
    let course = Arc::new(StepOrder::read(place.path(), None).unwrap());
    let last = course.all().next_back().unwrap();
    let tests = course.step(last).tests.clone();
    (place, App { chosen: Some(last), ..App::new(course, Language::English).unwrap() }, tests)
}

/// A step stops at its first failure, so a repaired test may never be reported as passed.
#[test]
fn a_failure_of_earlier_code_gives_way_to_the_next_result() {
    let (place, mut app, tests) = app_at_end_of_2b();
    tried(&mut app, &tests[0], failure());
    tried(&mut app, &tests[1], None);
    assert!(app.report(app.shown()).is_some(), "the code is the same");
    write_whole(&place.path().join("raft/src/raft.rs"), "two();\n").unwrap();
    assert!(app.sources_changed());
    let meanwhile = screen(&app);
    tried(&mut app, &tests[1], violation_of("commit-rule"));
    let after = screen(&app);
    assert!(after.contains("it is wrong") && !after.contains("it harms"), "{after}");
    let key = KeyEvent::new(KeyCode::Char('d'), KeyModifiers::NONE);
    assert_eq!(app.key(key), Some(Action::Debug(tests[1].clone(), 7)));
    assert_eq!([meanwhile, after].map(|text| text.contains("before your last change")), [true, false]);
}

#[test]
fn only_a_failure_on_the_screen_is_called_the_failure() {
    let (_place, mut app) = app();
    tried(&mut app, "a_2A", None);
    tried(&mut app, "b_2B", failure());
    let done = screen(&app);
    assert!(done.contains("a run of step 2B.1") && !done.contains("failure"), "{done}");
    press(&mut app, 'n');
    tried(&mut app, "b_2B", failure());
    assert!(screen(&app).contains("recording the failure"));
}

fn shows_task(app: &App, at: At) -> bool {
    let screen = view::lines(app, 1000, 80);
    let task = lay_out(&app.course.step(at).words(app.language).task, 1000);
    task.iter().all(|text| screen.iter().any(|line| line.text == *text))
}

#[test]
fn space_leads_from_a_failure_through_the_whole_task_on_a_small_screen() {
    let (_place, mut app, tests) = app_at_end_of_2b();
    tried(&mut app, &tests[0], failure());
    for (language, width, height) in [(Language::English, 80, 24), (Language::Chinese, 50, 14)] {
        app.language = language;
        let text =
            |app: &App| Vec::from_iter(view::lines(app, width, height).into_iter().map(|line| line.text));
        let mut unseen = lay_out(&app.course.step(app.shown()).words(language).task, width);
        for _ in 0..8 {
            let screen = text(&app);
            unseen.retain(|line| !screen.contains(line));
            press(&mut app, ' ');
        }
        assert_eq!(unseen, [""; 0]);
        press(&mut app, 'x');
        assert!(text(&app).concat().contains("cargo lab replay"), "another key leads back to the failure");
    }
}

#[test]
fn advice_comes_from_the_step_that_teaches_the_broken_rule() {
    let (_place, mut app, tests) = app_at_end_of_2b();
    tried(&mut app, &tests[0], None);
    for (rule, lab, step) in [("commit-rule", 1, 3), ("one-vote-per-term", 0, 2)] {
        tried(&mut app, &tests[1], violation_of(rule));
        press(&mut app, 'h');
        let lines = view::lines(&app, 1000, 40);
        let has_task = |at: At| shows_task(&app, at);
        let teaching = At { lab, step };
        assert!(has_task(teaching) && !has_task(app.shown()), "{lines:#?}");
        let hints = &app.course.step(teaching).words(Language::English).hints;
        assert_eq!(app.hints(app.shown()), &hints[..1]);
    }
}

#[test]
fn a_rule_leads_neither_ahead_nor_to_a_step_of_a_mere_symptom() {
    let (_place, app, _) = app_at_end_of_2b();
    for (rule, reached) in [("commit-rule", At { lab: 1, step: 0 }), ("no-agreement", app.shown())] {
        let failure = violation_of(rule).unwrap().failure;
        assert_eq!(app.course.advising(&failure, reached), reached);
    }
}

#[test]
fn the_rule_of_the_finding_comes_before_the_broken_rule() {
    let (_place, mut app, tests) = app_at_end_of_2b();
    let mut run =
        FinishedRun { taught_rule: Some("commit-rule".into()), ..FinishedRun::unknown("it is wrong") };
    run.violation.rule = Some("log-matching".into());
    tried(&mut app, &tests[0], Some(FirstFailure::of(7, run)));
    assert_eq!(app.advising(app.shown()), At { lab: 1, step: 3 });
}

/// Before a step is written, its tests may break any rule.
#[test]
fn a_step_that_may_be_unwritten_keeps_its_task() {
    let (_place, mut app, tests) = app_at_end_of_2b();
    tried(&mut app, &tests[0], violation_of("commit-rule"));
    let text = String::from_iter(view::lines(&app, 1000, 40).into_iter().map(|line| line.text));
    let own = app.course.step(app.shown()).words(Language::English).clone();
    assert!(text.contains("step 2B.4") && shows_task(&app, app.shown()), "{text}");
    "hhhh".chars().for_each(|key| press(&mut app, key));
    assert_eq!(app.hints(app.shown())[3], own.hints[0]);
}

#[test]
fn the_recipe_is_shown_only_as_the_last_hint() {
    let (place, _) = app();
    let recipe = "[[recipe]]\nstep = 'It begins'\nen = '1. Copy this.'\nzh = ''\n";
    write_whole(&place.path().join("raft/steps/recipes/2a.toml"), recipe).unwrap();
    let course = Arc::new(StepOrder::read(place.path(), None).unwrap());
    let mut app = App::new(course, Language::English).unwrap();
    "hhh".chars().for_each(|key| press(&mut app, key));
    assert!(screen(&app).contains("third") && !screen(&app).contains("Copy"), "{}", screen(&app));
    press(&mut app, 'h');
    let text = screen(&app);
    assert!(text.contains("hint 4: the recipe") && text.contains("1. Copy this."), "{text}");
}

#[test]
fn a_course_without_recipes_has_two_hints() {
    let (place, _) = app();
    let steps = place.path().join("raft/steps/2a.toml");
    write_whole(&steps, read_text(&steps).unwrap().replace("third", "")).unwrap();
    let course = Arc::new(StepOrder::read(place.path(), None).unwrap());
    let mut app = App::new(course, Language::English).unwrap();
    "hhhh".chars().for_each(|key| press(&mut app, key));
    assert_eq!(app.hints(app.shown()), ["first", "second"]);
}

/// The step's own hints are about writing the code, which is done.
#[test]
fn a_regression_has_hints_about_the_change() {
    let (place, mut app) = app();
    tried(&mut app, "a_2A", failure());
    press(&mut app, 'h');
    assert_eq!(app.hints(app.shown()), ["first"]);
    let save = |app: &mut App, text: &str| {
        write_whole(&place.path().join("raft/src/raft.rs"), text).unwrap();
        assert!(app.sources_changed() && !app.sources_changed());
    };
    save(&mut app, "one(1);\n");
    tried(&mut app, "a_2A", None);
    save(&mut app, "one(1);\ntwo();\n");
    tried(&mut app, "a_2A", failure());
    assert!(screen(&app).contains("press h"), "{}", screen(&app));
    "hhhhhh".chars().for_each(|key| press(&mut app, key));
    let [change, rule, rest @ ..] = app.hints(app.shown()) else { panic!("{:?}", app.hints(app.shown())) };
    assert!(change.ends_with("\n  raft/src/raft.rs:2: two();\n"), "{change}");
    assert!(rule.ends_with(": A server does no harm. Its usual causes: docs/rules/no-harm.md"), "{rule}");
    assert_eq!(rest, ["first", "second", "third"]);
}

#[test]
fn warnings_and_the_graders_remarks_are_on_the_screen() {
    use lab_core::outcome::{run::RunResult, tally::Tally, warnings::WarningKind};
    let (place, mut app) = app();
    let mut tally = Tally::new(&[7]);
    let warnings = vec![suite_protocol::Warning { kind: WarningKind::Suspicious, text: "it is odd".into() }];
    tally.count(7, FinishedRun { result: RunResult::Passed, warnings, ..FinishedRun::unknown("") });
    let sources = Sources::read(app.root()).of(Package::named("raft").unwrap());
    Progress::update(app.root(), |progress| progress.note_tally("a_2A", sources, &tally)).unwrap();
    app.receive((0, News::Noted(vec!["a_2A".into()]))).unwrap();
    app.receive((
        0,
        News::Checked(Preview { refusal: Some("it is forbidden".into()), ..Preview::default() }),
    ))
    .unwrap();
    for part in [
        "> ok ! 1. It begins\n  ok !: passed with warnings\n",
        "\nwarning: a_2A: it is odd (in 1 of 1 runs",
        "\n  it is forbidden\n",
    ] {
        assert!(screen(&app).contains(part), "{part:?} is missing in:\n{}", screen(&app));
    }
    write_whole(&place.path().join("raft/Cargo.toml"), "").unwrap();
    assert!(app.sources_changed() && !app.sources_changed());
}
