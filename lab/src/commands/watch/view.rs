//! Renders the state as lines of text, for a screen of any size. The steps of a lab are at the top, details
//! of the selected step in the middle, and the keys at the bottom.

use crate::commands::play::CounterexampleVerdict;
use crate::commands::replay::listing;
use crate::tracking::step_order::{At, StepState};
use lab_core::course::steps::Language;
use lab_core::engine::time::Time;
use lab_core::outcome::tally::FirstFailure;
use lab_core::terminal::markdown::lay_out;
use lab_core::terminal::text::{counted, cut, padded, wrap};
use unicode_width::UnicodeWidthStr as _;

use super::app::{App, rule_statement};
use super::inspect_advice;
use super::job::FailedTest;
use super::pages::{Block, Position, Topic, turn_to};
use super::wrap_errors::fold;

/// The style of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Style {
    Plain,
    Strong,
    Faint,
    Good,
    Bad,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    pub(crate) style: Style,
    pub(crate) text: String,
}

const KEYS: &str = "h hint  e explain  r rerun  a all  o timeline  l log  d gdb  n/p steps  q quit";
const KEYS_CHINESE: &str = "h 提示  e 解释  r 重跑  a 全部  o 时间线  l 日志  d gdb  n/p 步骤  q 退出";
/// For narrow screens.
const KEYS_SHORT: &str = "h e r a o l d n p q";

/// The lines of the whole screen: exactly `height` lines, each at most `width` columns wide.
pub(crate) fn lines(app: &App, width: usize, height: usize) -> Vec<Line> {
    let (at, language) = (app.shown(), app.language);
    // The title, one step, the legend and the two lines at the bottom are always there.
    let left = height.saturating_sub(5);
    // The remark, the warnings and the headline stay on every page. An overlong headline continues in the details.
    let mut headline = headline(app, at, width);
    let rest = headline.split_off(headline.len().min(left / 2));
    let fixed = [remark(app, width, left / 3), compiler_warnings(app, width, left / 6), headline].concat();
    let detail = [rest, with_cautions(app, at, width, detail(app, at, width))].concat();
    let position = Position { turns: app.turns(), is_from_hint: app.is_at_hint };
    let (page, more) = turn_to(&detail, &blocks(app, at, width), left - fixed.len(), position, language);
    let mut detail = [fixed, page].concat();
    let is_cut = more.is_some() && app.report(at).is_some();
    detail.extend(more.map(|more| Line { style: Style::Strong, text: cut(&more, width) }));
    // If there is not enough room, show only the selected step, because the details matter more.
    let steps = Vec::from_iter(app.course.all().filter(|step| step.lab == at.lab));
    let room = !is_cut && height.saturating_sub(steps.len() + 4) >= detail.len().max(8);
    let steps = if room { steps } else { vec![at] };
    let mut screen = vec![Line { style: Style::Strong, text: head(app, at, width) }];
    let list = steps.iter().map(|step| step_line(app, *step, at)).chain([legend(app, &steps, at)]);
    screen.extend(list.map(|line| Line { text: cut(&line.text, width), ..line }));
    screen.extend(detail);
    let meanwhile = app.doing.as_ref().filter(|_| app.took.is_some());
    let go_on = language.pick("You can go on. In the background: ", "你可以继续。后台：");
    let meanwhile = meanwhile.map(|doing| format!("{go_on}{doing}"));
    screen.resize(height.saturating_sub(2).max(1), Line { style: Style::Plain, text: String::new() });
    screen.push(Line { style: Style::Faint, text: cut(&meanwhile.unwrap_or_default(), width) });
    let keys =
        Some(language.pick(KEYS, KEYS_CHINESE)).filter(|keys| keys.width() <= width).unwrap_or(KEYS_SHORT);
    screen.push(Line { style: Style::Faint, text: cut(keys, width) });
    screen.truncate(height);
    screen
}

/// The answer to the last key and an empty line, in at most `height` lines. It stands above a failure, so that nobody
/// takes it for a part of the failure's text.
fn remark(app: &App, width: usize, height: usize) -> Vec<Line> {
    let texts = app.remark.iter().flat_map(|remark| wrap(remark, width).into_iter().chain([String::new()]));
    texts.take(height).map(|text| Line { style: Style::Strong, text }).collect()
}

/// The compiler's warnings in at most `height` lines, and an empty line. They come before the details, because they
/// often name the faulty line itself.
fn compiler_warnings(app: &App, width: usize, height: usize) -> Vec<Line> {
    let warnings = &app.compiler_warnings;
    if warnings.is_empty() || !app.errors.is_empty() || height == 0 {
        return Vec::new();
    }
    let mut texts =
        Vec::from_iter(warnings.iter().take(height - 1).flat_map(|warning| wrap(&warning.summary, width)));
    texts.truncate(height - 1);
    let mut lines = Vec::from_iter(texts.into_iter().map(|text| Line { style: Style::Strong, text }));
    let count = app.language.pick(
        format!("{} of the compiler: press w", counted(warnings.len(), "warning")),
        format!("编译器有 {} 条警告：按 w", warnings.len()),
    );
    lines.push(Line { style: Style::Faint, text: cut(&count, width) });
    lines.push(Line { style: Style::Plain, text: String::new() });
    lines
}

/// The failed test of a step, the advice on `inspect`, and the first line of the failure. Empty without a failure.
fn headline(app: &App, at: At, width: usize) -> Vec<Line> {
    let Some(report) = app.report(at).filter(|_| app.errors.is_empty()) else { return Vec::new() };
    let known = if app.outdated.contains(&report.test) {
        app.language.pick(", before your last change", "，这是你上次修改之前的结果")
    } else if app.had_passed(report) {
        app.language.pick(", and had passed before: press h", "，以前是通过的：按 h")
    } else {
        ""
    };
    let test = failed_with(&report.test, report.first.failure.seed, app.language) + known;
    let is_explained = app.explanation_of(at).is_some();
    let first_line = (is_explained || report.first_screen().is_none()).then(|| split_headline(report).0);
    let styled = |style, text| wrap(text, width).into_iter().map(move |text| Line { style, text });
    let advice = report.inspect_advice().filter(|_| !is_explained);
    let advice = advice.map(|advice| inspect_advice::for_screen(advice, app.language, width));
    let advice = advice.iter().flat_map(|text| {
        styled(Style::Strong, text).chain([Line { style: Style::Plain, text: String::new() }])
    });
    styled(Style::Bad, &test)
        .chain(advice)
        .chain(first_line.into_iter().flat_map(|line| styled(Style::Plain, line)))
        .collect()
}

fn failed_with(test: &str, seed: u64, language: Language) -> String {
    language.pick(format!("{test} failed with seed {seed}"), format!("{test} 失败，种子 {seed}"))
}

/// The first line of a failure's text, and the others.
fn split_headline(report: &FailedTest) -> (&str, &str) {
    let text = report.first.text.trim();
    text.split_once('\n').unwrap_or((text, ""))
}

/// The blocks after the details: the hints, the task, and the threads that hang, whose list can fill several pages.
/// Without an error or a failure, the task is a part of the details.
fn blocks(app: &App, at: At, width: usize) -> Vec<Block> {
    let block = |topic, style, lines: Vec<String>| Block {
        topic,
        lines: lines.into_iter().map(|text| Line { style, text }).collect(),
    };
    let (mut blocks, is_explained) = (Vec::new(), app.explanation_of(at).is_some());
    for (number, hint) in (1..).zip(app.hints(at)).filter(|_| !is_explained) {
        let text = app.language.pick(format!("hint {number}: {hint}"), format!("提示 {number}：{hint}"));
        blocks.push(block(Topic::Hint, Style::Good, lay_out(&text, width)));
    }
    if !app.errors.is_empty() || app.report(at).is_some() {
        blocks.extend(
            advice(app, at).iter().map(|task| block(Topic::Task, Style::Plain, lay_out(task, width))),
        );
    }
    let recorded = app.report(at).and_then(|report| report.recorded.as_ref());
    if let Some(recorded) =
        recorded.filter(|recorded| !recorded.stuck.is_empty() && app.errors.is_empty() && !is_explained)
    {
        let heading = app.language.pick("threads that hang:", "卡住的线程：");
        let lines = [heading].into_iter().chain(recorded.stuck.iter().flat_map(|thread| thread.lines()));
        blocks.push(block(Topic::Threads, Style::Plain, lines.flat_map(|line| wrap(line, width)).collect()));
    }
    blocks
}

/// The title of the lab on the left, and the current activity on the right.
fn head(app: &App, at: At, width: usize) -> String {
    let time = if Time::choose(None) == Time::Real {
        app.language.pick(" (real time)", "（真实时间）")
    } else {
        ""
    };
    let left = app.course.lab_title(at, app.language) + time;
    let right = match (app.took, &app.doing) {
        (None, Some(doing)) => {
            let seconds = app.begun.elapsed().as_secs();
            app.language.pick(format!("{doing} ... {seconds} s"), format!("{doing}……{seconds} 秒"))
        }
        (took, _) => {
            let seconds = took.unwrap_or_default().as_secs_f64();
            app.language
                .pick(format!("{seconds:.1} s; waits for a change"), format!("{seconds:.1} 秒；等待修改"))
        }
    };
    let right = cut(&right, width.saturating_sub(left.width() + 2));
    let gap = width.saturating_sub(left.width() + right.width());
    cut(&format!("{left}{}{right}", " ".repeat(gap)), width)
}

/// A step in the list, with a pointer if it is the one that is `shown`.
fn step_line(app: &App, step: At, shown: At) -> Line {
    let language = app.language;
    let (mark, style) = match app.done(step) {
        StepState::Done if has_warnings(app, step) => (language.pick("ok !", "通过!"), Style::Strong),
        StepState::Done => (language.pick("ok", "通过"), Style::Good),
        StepState::Stale if app.has_skipped_test(step) => (language.pick("skip", "跳过"), Style::Strong),
        StepState::Stale => (language.pick("ok ?", "通过?"), Style::Faint),
        StepState::Failed => (language.pick("FAIL", "失败"), Style::Bad),
        StepState::Open if app.is_unchecked(step) => ("?", Style::Plain),
        StepState::Open => ("", Style::Plain),
    };
    let mark = padded(mark, language.pick(4, 5));
    let pointer = if step == shown { '>' } else { ' ' };
    Line { style, text: format!("{pointer} {mark} {}. {}", step.step + 1, app.title(step)) }
}

fn has_warnings(app: &App, step: At) -> bool {
    app.done(step) == StepState::Done && !app.warnings([step]).is_empty()
}

/// The line below these `steps`. It is empty unless one of their marks needs an explanation.
fn legend(app: &App, steps: &[At], shown: At) -> Line {
    let (mut text, language) = (String::new(), app.language);
    if steps.iter().any(|step| app.is_unchecked(*step)) {
        let marks = language.pick([" (ok ?)", " (?)"], ["（通过?）", "（?）"]);
        text += &format!("  {}", app.step_count(shown).text(language, marks));
    }
    if steps.iter().any(|step| has_warnings(app, *step)) {
        text += language.pick("  ok !: passed with warnings", "  通过!：有警告");
    }
    Line { style: Style::Faint, text }
}

/// Adds the remarks on the project, the simulator's limitations and the warnings of the whole lab, because the screen
/// leaves a step once it has passed. They come first, unless there is a failure or an answer to a key.
fn with_cautions(app: &App, at: At, width: usize, detail: Vec<Line>) -> Vec<Line> {
    const WARNINGS_MAX: usize = 2;
    if !app.errors.is_empty() {
        return detail;
    }
    let others = app.course.all().filter(|it| it.lab == at.lab && *it != at);
    let mut texts = app.warnings([at].into_iter().chain(others));
    if texts.len() > WARNINGS_MAX {
        let more = texts.split_off(WARNINGS_MAX).len();
        let command = format!("cargo lab status {}", app.course.lab(at));
        texts.push(
            app.language.pick(format!("and {more} more: {command}"), format!("还有 {more} 条：{command}")),
        );
    }
    let limitations = super::app::limitation_notes(&app.limitations);
    let of_project = app.preview.text().into_iter().chain(app.unbuilt.iter().cloned());
    let texts = of_project.chain(limitations).chain(texts).collect::<Vec<_>>().join("\n");
    let cautions =
        texts.lines().flat_map(|line| wrap(line, width)).map(|text| Line { style: Style::Strong, text });
    if app.report(at).is_some() || app.trouble.is_some() {
        detail.into_iter().chain(cautions).collect()
    } else {
        cautions.chain(detail).collect()
    }
}

/// The details of a step: a message, and then the errors, the failure or the task.
fn detail(app: &App, at: At, width: usize) -> Vec<Line> {
    let (mut lines, language) = (Vec::new(), app.language);
    let mut add = |style: Style, text: &str| {
        lines.extend(text.lines().flat_map(|line| wrap(line, width)).map(|text| Line { style, text }));
    };
    if let Some(trouble) = &app.trouble {
        add(Style::Strong, trouble);
    }
    if let Some(recorded) = app.explanation_of(at) {
        let read = |file: &str| std::fs::read_to_string(app.root().join(file)).ok();
        add(Style::Plain, &listing::of(&recorded.located, "", read));
        add(Style::Faint, language.pick("Press e to go back to the report.", "按 e 回到报告。"));
        return lines;
    }
    if let Some(verdict) = &app.counterexample_news {
        let (style, chinese) = match verdict {
            CounterexampleVerdict::Passes => (Style::Good, "上一个反例现在通过了".to_owned()),
            CounterexampleVerdict::Fails => (Style::Strong, "上一个反例仍然失败".to_owned()),
            CounterexampleVerdict::None(why) => {
                (Style::Strong, format!("上一个反例不再适用，说明不了问题：{why}"))
            }
        };
        add(style, &language.pick(verdict.sentence(), chinese));
    }
    if let Some(text) = app.scenario.as_ref().map(|result| &result.text) {
        add(Style::Bad, text);
    }
    if app.present().is_none() && app.errors.is_empty() {
        match app.left_over(language) {
            None => add(Style::Good, language.pick("All steps are done.", "所有步骤都完成了。")),
            Some(sentence) => add(Style::Strong, &sentence),
        }
    }
    if app.is_lab_done(at) && app.course.is_last(at) {
        add(Style::Good, &closing(app, at));
        return lines;
    }
    if let Some(first) = app.errors.first() {
        lines.extend(fold(first, width).into_iter().map(|text| Line { style: Style::Plain, text }));
        if app.errors.len() > 1 {
            let more = app.errors.len() - 1;
            let text = language
                .pick(format!("and {more} more errors: press l"), format!("还有 {more} 个错误：按 l"));
            lines.push(Line { style: Style::Faint, text: cut(&text, width) });
        }
        return lines;
    }
    if let Some(report) = app.report(at) {
        match report.first_screen() {
            Some(screen) => add(Style::Plain, &screen),
            None => add(Style::Plain, split_headline(report).1),
        }
        if report.recorded.as_ref().is_some_and(|recorded| recorded.counterexample.is_some()) {
            add(
                Style::Strong,
                language.pick("Press s to step through the counterexample.", "按 s 逐步查看这个反例。"),
            );
        }
        add(Style::Faint, &about(app, report));
        return lines;
    }
    if let Some((test, failure)) = app.earlier_failure(at) {
        add(
            Style::Bad,
            &(failed_with(test, failure.seed, language) + language.pick(": ", "：") + &failure.headline),
        );
    }
    let step = app.course.step(at);
    add(Style::Plain, &(lay_out(&advice(app, at).join("\n"), width).join("\n") + "\n\n"));
    if let Some((sentence, place)) = &step.paper {
        add(Style::Faint, &format!("\"{sentence}\" ({place})"));
    }
    let tests = language.pick("Tests: ", "测试：");
    add(Style::Faint, &format!("{tests}{}", step.tests.join(" ")));
    lines
}

/// The task of a step, in paragraphs. If its failure breaks a rule of an earlier step, it is the task of that step.
fn advice(app: &App, at: At) -> Vec<String> {
    let task = |step: At| app.course.step(step).words(app.language).task.clone();
    // An error of the compiler is newer than the failure.
    let advising = if app.errors.is_empty() { app.advising(at) } else { at };
    if advising == at {
        return vec![task(at)];
    }
    let (see, unwritten) = match app.language {
        Language::English => ("For the broken rule, see ", "If you have not written the current step yet:"),
        Language::Chinese => ("违反的规则见 ", "如果当前这一步还没有写："),
    };
    let mut paragraphs =
        vec![format!("{see}{}\n{}", app.course.citation(advising, app.language), task(advising))];
    // Missing code breaks earlier rules too: a server that saves nothing votes with an empty log after a restart.
    if app.may_be_unwritten(at) {
        paragraphs.push(format!("{unwritten}\n{}", task(at)));
    }
    paragraphs
}

/// The text at the end of a lab: questions to check the work, the next lab, and the way to a solution.
fn closing(app: &App, at: At) -> String {
    let (lab, steps) = &app.course.labs[at.lab];
    let next = app.course.all().find(|it| *it > at).map(|next| app.course.names.label(app.course.lab(next)));
    let offer = app.language.pick("To compare your code with a solution: ", "想和一份实现对照，请运行 ");
    let model = app.has_model_code(at).then(|| format!("\n\n{offer}cargo lab status {lab}"));
    // Lab `L0` is called lab 0 in texts.
    let lab = app.course.names.label(*lab);
    let lab = lab.trim_start_matches('L');
    let (title, check, way) = match app.language {
        Language::English => (
            format!("Lab {lab} is done."),
            " Check your work:",
            next.map(|next| format!("Press n to begin lab {next}.")),
        ),
        Language::Chinese => {
            (format!("实验 {lab} 完成了。"), "检查一下：", next.map(|next| format!("按 n 开始实验 {next}。")))
        }
    };
    let points = steps
        .check(app.language)
        .iter()
        .map(|point| format!("- {}\n", without_links(point, app.language.manual())));
    let points: String = points.collect();
    let check = if points.is_empty() { "" } else { check };
    format!("{title}{check}\n{points}{}{}", way.unwrap_or_default(), model.unwrap_or_default())
}

/// Turns links into paths: `[Debugging](debugging.md)` becomes `Debugging (docs/debugging.md)`.
fn without_links(text: &str, guides: &str) -> String {
    let mut parts = text.split("](");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        if let Some(bracket) = plain.rfind('[') {
            plain.remove(bracket);
        }
        plain += &format!(" ({guides}/{part}");
    }
    plain
}

/// Where to continue after a failure: the rule, its lesson, the location in the code, and the replay command.
fn about(app: &App, report: &FailedTest) -> String {
    let language = app.language;
    let FirstFailure { failure, place, .. } = &report.first;
    // The failure itself is in English, so a Chinese reader gets the rule's sentence too.
    let rule = failure.rule.as_ref().map(|rule| rule_statement(app.root(), rule, language));
    let rule = rule.map(|(statement, page)| {
        language.pick(format!("rule: {page}\n"), format!("规则：{statement}见 {page}\n"))
    });
    let lesson = report.recorded.as_ref().and_then(|recorded| recorded.located.lesson());
    let why = language.pick("why the rule exists: ", "为什么要有这条规则：");
    let lesson = lesson.map(|name| format!("{why}{}/lessons/{name}.md\n", language.manual()));
    let place = place.as_ref().filter(|place| !suite_protocol::is_in_harness(place));
    let place = place.map(|place| format!("{}{place}\n", language.pick("at ", "位置：")));
    let replay = format!("cargo lab replay {} {}", report.test, failure.seed);
    String::from_iter([rule, lesson, place].into_iter().flatten()) + &replay
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use lab_core::engine::recorded_run::Recorded;
    use lab_core::outcome::locations::LogLine;
    use lab_core::outcome::run::FinishedRun;
    use lab_core::outcome::verdict::TestVerdict;

    use super::*;
    use crate::tracking::step_order::StepOrder;

    #[test]
    fn a_failure_is_shown_with_the_task_if_there_is_room() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let mut app = App::new(Arc::new(StepOrder::read(&root, None).unwrap()), Language::English).unwrap();
        let step = app.course.step(app.shown());
        let (test, task) = (step.tests[0].clone(), step.words(Language::English).task.clone());
        let first = FirstFailure::of(7, FinishedRun::unknown("it hangs"));
        let report = FailedTest { test: test.clone(), first, recorded: None };
        app.reports.insert(test, report);
        let shown = |height| {
            let lines = lines(&app, 1000, height);
            let has = |text: &str| lines.iter().any(|line| line.text == text);
            (has("it hangs"), lay_out(&task, 1000).iter().all(|line| has(line)))
        };
        assert_eq!([shown(40), shown(9)], [(true, true), (true, false)]);
    }

    #[test]
    fn the_advice_on_inspect_stands_above_the_failure() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let mut app = App::new(Arc::new(StepOrder::read(&root, None).unwrap()), Language::English).unwrap();
        let test = app.course.step(app.shown()).tests[0].clone();
        let log = "{\"kind\":\"diagnosis\",\"advice\":{\"kind\":\"absent\",\"text\":\"write it\"}}\n\
                   {\"kind\":\"failure\"}";
        let located = LogLine::failure(log).unwrap().located;
        let recorded = Recorded::invented(located);
        let first = FirstFailure::of(7, FinishedRun::unknown("it hangs"));
        app.reports.insert(test.clone(), FailedTest { test, first, recorded: Some(recorded) });
        let screen = Vec::from_iter(lines(&app, 80, 16).into_iter().map(|line| line.text)).join("\n");
        assert!(screen.contains("seed 7\nnote: write it\n\nit hangs\n"), "{screen}");
    }

    #[test]
    fn a_failure_is_shown_with_its_first_screen_and_its_lesson() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let mut app = App::new(Arc::new(StepOrder::read(&root, None).unwrap()), Language::English).unwrap();
        let test = app.course.step(app.shown()).tests[0].clone();
        let line = r#"{"kind":"failure","lesson":"player.html?lesson=saved-vote"}"#;
        let first = FirstFailure::of(7, FinishedRun::unknown("it votes twice"));
        let recorded = Some(Recorded {
            verdict: TestVerdict::Failed(first.failure.clone()),
            shown:
                "a line of the log\nit failed in phase one:\n\nit votes twice\n\nit has not saved its vote"
                    .into(),
            output_lines: 1,
            ..Recorded::invented(LogLine::failure(line).unwrap().located)
        });
        app.reports.insert(test.clone(), FailedTest { test, first, recorded });
        let screen = Vec::from_iter(lines(&app, 80, 24).into_iter().map(|line| line.text)).join("\n");
        let expected = "seed 7\nit failed in phase one:\nit votes twice\nit has not saved its vote\n\
                        why the rule exists: docs/lessons/saved-vote.md\n";
        assert!(screen.contains(expected), "{screen}");
    }

    #[test]
    fn links_are_paths_on_the_screen() {
        let text = "Read [Debugging](debugging.md) once, and [Raft](a.md#b).";
        let plain = "Read Debugging (docs/debugging.md) once, and Raft (docs/a.md#b).";
        assert_eq!(without_links(text, "docs"), plain);
        assert_eq!(without_links("`log[N].term`", "docs"), "`log[N].term`");
    }
}
