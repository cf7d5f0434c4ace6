//! [`StepCount`]: how many steps of a lab have passed. An edit does not take a step away, but leaves it unchecked.

use lab_core::course::steps::Language;

use crate::tracking::saved_results::{Progress, Sources};
use crate::tracking::step_order::{StepOrder, StepState};

#[derive(Clone, Debug, Default)]
pub(crate) struct StepCount {
    all: usize,
    /// The steps that have passed, with the present sources or with earlier ones.
    passed: usize,
    /// Those of them that have not run with the present sources.
    unchecked: usize,
    /// Those of the unchecked steps whose last run failed.
    failed_last: usize,
    /// Whether an update came after the last run of all unchecked steps.
    is_updated: bool,
}

impl StepCount {
    /// Counts the steps of the lab with this index.
    pub(crate) fn of(course: &StepOrder, lab: usize, progress: &Progress, sources: &Sources) -> StepCount {
        let mut count = StepCount { is_updated: true, ..StepCount::default() };
        for at in course.all().filter(|at| at.lab == lab) {
            let (done, is_unchecked) =
                (course.done(at, progress, sources), course.is_unchecked(at, progress, sources));
            count.all += 1;
            count.passed += usize::from(done == StepState::Done || is_unchecked);
            if is_unchecked {
                count.unchecked += 1;
                count.failed_last += usize::from(done == StepState::Open);
                count.is_updated &= course.step(at).tests.iter().any(|test| progress.awaits_run(test));
            }
        }
        count
    }

    /// Such as `6 of 6 steps, not checked since your edit`. The first mark follows the words on unchecked
    /// steps, and the second the words on those that failed last.
    pub(crate) fn text(&self, language: Language, [mark, failed_mark]: [&str; 2]) -> String {
        let StepCount { all, passed, unchecked, failed_last, is_updated } = *self;
        let mut text = language.pick(format!("{passed} of {all} steps"), format!("已通过 {passed}/{all} 步"));
        if unchecked > 0 {
            let some = language.pick(format!("{unchecked} "), format!("其中 {unchecked} 步"));
            let some = if unchecked < passed { &some } else { "" };
            let change = if is_updated {
                language.pick("the update", "更新")
            } else {
                language.pick("your edit", "修改")
            };
            text += &language.pick(
                format!(", {some}not checked since {change}{mark}"),
                format!("，{some}{change}后还没有检查{mark}"),
            );
        }
        if failed_last > 0 {
            text += &language.pick(
                format!(", {failed_last} failed before it{failed_mark}"),
                format!("，{failed_last} 步在此之前失败{failed_mark}"),
            );
        }
        text
    }
}
