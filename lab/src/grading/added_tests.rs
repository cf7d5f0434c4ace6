//! The tests that were added to a lab after its release.
//!
//! With points for each test, a new test would change the grades of a running course. So a policy grades
//! these tests only if it names them, or gives points for each lab.

use crate::engine::workspace::short_name;

/// With their modules, because a course may have a hidden test of the same name.
const ADDED: &[&str] = &[
    "lab_2a::steady_leader_2A",
    "lab_2c::backtracking_2C",
    "lab_mr1::free_worker_MR1",
    "scenarios::rejection_keeps_log_2B",
    "targeted::outages_5A",
    "scenarios::lost_heartbeat_2A",
    "real_cluster::longest_command_2B",
    "scenarios::earlier_snapshot_reply_2D",
    "recovery::truncated_after_restart_2E",
    "removal::slow_first_replies_2E",
    "transfer::transfer_after_rejection_2E",
    "lock::lock_longest_name_KV2",
    "targeted::longest_keys_5A",
    "mixed_faults::mixed_faults_2A",
    "mixed_faults::mixed_faults_2B",
    "mixed_faults::mixed_faults_2C",
    "mixed_faults::mixed_faults_2D",
    "mixed_faults::mixed_faults_3A",
    "mixed_faults::mixed_faults_3B",
    "mixed_faults::mixed_faults_4A",
    "mixed_faults::mixed_faults_4C",
    "mixed_faults::mixed_faults_5A",
    "mixed_faults::mixed_faults_5B",
    "mixed_faults::mixed_faults_KV2",
    "mixed_faults::mixed_faults_KV4",
    "mixed_faults::mixed_faults_RSM4",
];

/// Added tests for demands beyond the paper's rules. They count only if a policy names them.
const ADVICE: &[&str] = &[
    "advice::advice_2A",
    "advice::advice_2B",
    "advice::advice_2C",
    "advice::advice_2D",
    "advice::advice_5A",
    "advice::advice_5C",
    "advice::advice_RSM4",
    "advice::advice_on_calls_2E",
    "advice::advice_on_transfers_2E",
    "lab_0::stalled_handlers_L0",
    "lock::advice_KV2",
    "stragglers::late_reader_MR1",
];

fn is_among(tests: &[&str], test: &str) -> bool {
    tests.iter().any(|added| *added == test || short_name(added) == test)
}

/// Whether a test, by its full or its short name, counts only if a policy names it.
pub fn is_advice(test: &str) -> bool {
    is_among(ADVICE, test)
}

/// Whether a test, by its full or its short name, was added after the release of its lab.
pub fn is_added(test: &str) -> bool {
    is_among(ADDED, test) || is_advice(test)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::course::labs::Lab;
    use crate::course::test_names;
    use crate::grading::policy::Policy;

    /// The points of each lab at its release. Courses rely on them: add new labs, but change no number.
    const RELEASED: &str = "L0=5 2A=26 2B=57 2C=26 2D=36 2E=34 3A=42 3B=15 4A=10 4B=48 \
                            MR1=19 KV2=16 RSM4=13 KV4=19 4C=9 5A=25 5B=3 5C=12";

    fn tests_of(lab: Lab) -> impl Iterator<Item = String> {
        test_names::tests(Path::new(".."), lab.package()).into_iter().filter(move |test| lab.has(test))
    }

    #[test]
    fn a_new_test_does_not_change_the_total_of_an_existing_policy() {
        let policy = Policy::default();
        for (lab, released) in RELEASED.split(' ').map(|pair| pair.split_once('=').unwrap()) {
            let graded = tests_of(lab.parse().unwrap()).filter(|test| policy.grades(test));
            let points: f64 = graded.map(|test| policy.points_of(&test)).sum();
            assert_eq!(points.to_string(), released, "lab {lab}: name each new test in `ADDED`");
        }
    }

    #[test]
    fn points_for_each_lab_do_not_make_advice_count() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "labs = [\"2A\"]\nseeds.derived = 0\nlab_points.2A = 10\n").unwrap();
        let policy = Policy::read(file.path()).unwrap();
        assert_eq!(["mixed_faults_2A", "advice_2A"].map(|test| policy.grades(test)), [true, false]);
    }

    #[test]
    fn each_added_test_exists() {
        for added in ADDED.iter().chain(ADVICE) {
            assert!(tests_of(Lab::of_test(added).unwrap()).any(|test| test == *added), "{added}");
        }
    }
}
