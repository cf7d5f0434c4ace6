//! A missed precondition fails no run. A demand fails after its limit, but the test's own faults and stalls do not
//! count.

use std::thread;
use std::time::Duration;

use labsim::node::Node;
use labtest::{Incarnation, Limit, Run, TestName, rules};
use suite_protocol::{Status, WarningKind};

use crate::review::judged;

const SECOND: Duration = Duration::from_secs(1);
const WORK: Limit = Limit::time("work", Duration::from_secs(10), ["the work", "工作"]);

/// Demands something that happens `seconds` after the start of the run.
fn demand_at(run: &Run, seconds: u32) {
    let is_done = || (run.elapsed() >= seconds * SECOND).then_some(());
    run.must(WORK, is_done, || format!("overdue at {} s", run.elapsed().as_secs()).into());
}

#[track_caller]
fn report_of<F: FnOnce(&Run) + Send + 'static>(body: F) -> String {
    labtest::failure_report(TestName::of::<F>(), None, body).expect("the test passed")
}

#[track_caller]
fn assert_fails<F: FnOnce(&Run) + Send + 'static>(text: &str, body: F) {
    let report = report_of(body);
    assert!(report.contains(text), "{report}");
}

/// Takes no time, or minutes on a node that stalls: a thread may stall whenever it starts another.
fn compute() {
    (0..500).for_each(|_| thread::spawn(labsim::preemption_point).join().unwrap());
}

#[test]
fn a_demand_fails_at_its_limit() {
    assert_fails("overdue at 10 s", |run| demand_at(run, 11));
}

#[test]
fn a_demand_that_runs_out_names_its_rule_of_progress() {
    assert_fails("rule heartbeats", |run| {
        run.must(WORK, || None, || rules::HEARTBEATS.broken("late".into()))
    });
}

#[test]
fn a_demand_that_runs_out_names_no_rule_of_safety() {
    let report = report_of(|run| run.must(WORK, || None, || rules::COMMIT.broken("overdue".into())));
    assert!(report.contains("overdue") && !report.contains("commit-rule"), "{report}");
}

#[test]
fn a_demand_with_a_premise_names_no_rule_of_safety_either() {
    let violation = || rules::COMMIT.broken("overdue".into());
    let report = report_of(move |run| _ = run.must_while(WORK, || true, || None::<()>, violation));
    assert!(report.contains("overdue") && !report.contains("commit-rule"), "{report}");
}

#[test]
fn a_demand_counts_from_the_last_fault() {
    assert_fails("overdue at 18 s", |run| {
        let other = run.clone();
        let _fault = run.spawn("fault", move || {
            other.sleep(8 * SECOND);
            other.note_fault();
        });
        demand_at(run, 19);
    });
}

#[test]
fn stalls_do_not_use_up_a_demand_and_go_on_after_it() {
    labtest::run(|run| {
        let node = Node::new("slow");
        node.set_stalls(1, SECOND);
        for _ in 0..2 {
            let (begun, work) = (run.elapsed(), node.spawn("work".into(), compute).unwrap());
            run.must(WORK, || work.is_finished().then_some(()), || "overdue".into());
            assert!(run.last_stall_end() > begun + 4 * SECOND, "the work did not stall");
        }
    });
}

#[test]
fn endless_stalls_do_not_put_off_a_demand_for_ever() {
    assert_fails("overdue at 15 s", |run| {
        let node = Node::new("slow");
        node.set_stalls(1, SECOND);
        node.spawn("work".into(), compute).unwrap();
        demand_at(run, 100);
    });
}

#[test]
fn stalls_do_not_use_up_the_limit_of_a_call() {
    labtest::run(|run| {
        let server = Incarnation::new(run, 0);
        server.node().set_stalls(1, SECOND);
        run.calling(&server, "start()", compute);
        assert!(run.last_stall_end() > 4 * SECOND, "the call did not stall");
    });
}

#[test]
fn a_demand_lapses_only_with_its_premise() {
    assert_fails("the second", |run| {
        let never = || None::<()>;
        assert_eq!(run.must_while(WORK, || run.elapsed() < 9 * SECOND, never, || "the first".into()), None);
        let _ = run.must_while(WORK, || true, never, || "the second".into());
    });
}

#[test]
fn comes_close_and_misses_its_precondition() {
    if labtest::order().is_for_program {
        labtest::run(|run| {
            demand_at(run, 9);
            demand_at(run, 18);
            assert_eq!(run.prepare(SECOND, "wrong", || Some(1)), Some(1));
            assert_eq!(run.prepare(SECOND, "nothing came", || None::<()>), None);
        });
    }
}

#[test]
fn a_close_demand_and_a_missed_preparation_each_give_one_warning() {
    let result = judged("demands::comes_close_and_misses_its_precondition", &[]);
    assert_eq!(result.status, Status::Passed, "{}", result.text);
    let notes = result.notes;
    let [missed, close] = &notes.warnings[..] else { panic!("{notes:?}") };
    assert!(
        missed.kind == WarningKind::NotExercised && missed.text.starts_with("nothing came"),
        "{missed:?}"
    );
    assert!(close.kind == WarningKind::Suspicious && close.text.contains("limit for the work"), "{close:?}");
    assert_eq!(notes.measurements, [], "the table of costs would show them");
}
