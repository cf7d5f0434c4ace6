use std::fs;

use super::*;
use std::io;

fn read(text: &str) -> io::Result<Policy> {
    let place = tempfile::tempdir().unwrap();
    let path = place.path().join("policy.toml");
    fs::write(&path, text).unwrap();
    fs::write(place.path().join("key"), "a key of the course\n").unwrap();
    fs::create_dir(place.path().join("unseen")).unwrap();
    Policy::read(&path)
}

const SECRET: &str = "secret = \"sixteen bytes or more\"\n";
const DEADLINE: &str = "[deadline]\ndue = 2026-12-01T23:59:00+01:00\n";

#[test]
fn mistakes_are_named() {
    for (text, what) in [
        ("labs = []", "nothing would be graded"),
        ("labs = [\"2z\"]", "`2z` is not a lab; labs are L0, 2A"),
        ("course = 2062", "`2062` is not a course; courses are 2023, 2026"),
        ("assigment = \"x\"", "unknown field `assigment`"),
        ("assignment =\u{a0}\"Lab 2\"", "a no-break space"),
        ("scoring = 'by\u{2011}rule'", "a typographic dash"),
        ("points = -1.0", "points are 0 or more"),
        ("scoring = 'by_rule'", "expected `by-test` or `by-rule`"),
        ("deduction.percent_max = 20", "need `scoring = \"by-rule\"`"),
        ("scoring = 'by-rule'\ndeduction.percent_per_rule = 101", "from 0 to 100"),
        ("scoring = 'by-rule'\ntest.a_2A.rules = ['comit-rule']", "comit-rule (perhaps commit-rule)"),
        ("cap.percent = 50", "`cap` needs `scoring"),
        ("scoring = 'by-rule'\ncap.percent = 101", "`cap.percent` is 101"),
        ("scoring = 'by-rule'\ncap = { percent = 50, rules = [] }", "`cap.rules` is empty"),
        ("scoring = 'by-rule'\ncap = { percent = 50, rules = ['comit-rule'] }", "perhaps commit-rule"),
        ("scoring = 'by-rule'\ncap = { percent = 50, rules = ['heartbeats'] }", "not of safety"),
        (&format!("{DEADLINE}deducted_by = 'canvas'"), "expected one of `grader`, `course-system`"),
        ("grace_minutes = 1", "needs a `deadline`"),
        ("[gradescope]\ndeduct_late = true", "`gradescope.deduct_late` needs a `deadline`"),
        ("[gradescope]\nattempts_max = 0", "`gradescope.attempts_max` is 0"),
        (&format!("grace_minutes = -1\n{DEADLINE}"), "grace_minutes"),
        (&format!("{DEADLINE}grace_minutes = 1"), "write it above the first table"),
        ("points = nan", "points are 0 or more"),
        ("lab_points.2A = -1", "`points` of 2A is -1"),
        ("lab_points = { 2 = 1, 2A = 1 }", "2A is given twice"),
        ("lab_points.2Z = 1", "`2Z` is not a lab"),
        ("labs = ['2A', '2B']\nlab_points.2A = 1", "`lab_points` lacks lab 2B"),
        (&format!("{DEADLINE}percent_per_day = 101"), "from 0 to 100"),
        (&format!("{DEADLINE}percent_per_day = 10\npoints_per_day = 1"), "give one of them"),
        ("", "there is no `secret`"),
        ("secret = \"short\"", "5 bytes"),
        (&format!("{SECRET}secret_file = \"key\""), "both `secret` and `secret_file`"),
        ("secret_file = \"nowhere\"", "nowhere"),
        (&format!("{SECRET}hidden = \"nowhere\""), "is no directory"),
        (&format!("{SECRET}visibility = \"secret\""), "unknown variant `secret`"),
        ("[seeds]\nderived = 0\npublished = { first = 1, count = 0 }", "0 seeds"),
        (&format!("{SECRET}[seeds]\nderived = 100000"), "100010 seeds"),
        (&format!("{SECRET}[limits]\nmemory_mib = 0"), "`limits.memory_mib` is 0"),
        (&format!("{SECRET}[limits]\nrun_s = 60\ntest_s = 50"), "more than `limits.test_s`"),
        (&format!("{SECRET}[test.a_2B]\npoints = -2.0"), "`points` of a_2B is -2"),
        (&format!("{SECRET}[deadline]\ndue = 2026-12-01T23:59:00"), "needs date, time and offset"),
        (&format!("{SECRET}[deadline]\ndue = 2026-12-01"), "needs date, time and offset"),
        (&format!("{SECRET}[deadline]\npoints_per_day = 1.0"), "missing field `due`"),
        (&format!("{SECRET}{DEADLINE}points_per_day = -1.0"), "`points` of each late day is -1"),
        (&format!("{SECRET}{DEADLINE}points_per_days = 1.0"), "unknown field `points_per_days`"),
    ] {
        let error = read(text).expect_err(text).to_string();
        assert!(error.contains(what) && error.starts_with('/'), "{text}: {error}");
    }
    let policy = read("secret_file = \"key\"\nhidden = \"unseen\"").unwrap();
    assert_eq!(policy.secret.as_deref(), Some("a key of the course"));
    let secret: Vec<_> = policy.secret_paths.iter().map(|path| path.file_name().unwrap()).collect();
    assert_eq!(secret, ["key", "unseen"]);
    assert!(read(SECRET).unwrap().secret_paths[0].ends_with("policy.toml"));
}

#[test]
fn the_course_decides_the_default_labs() {
    let present: Syllabus = "2026".parse().unwrap();
    for (text, syllabus) in
        [("", Syllabus::DEFAULT), ("course = 2026", present), ("course = '2026'", present)]
    {
        let policy = read(&format!("{SECRET}{text}")).unwrap();
        let theirs = read(&toml::to_string(&policy.for_students(|_| false).unwrap()).unwrap()).unwrap();
        assert_eq!((theirs.syllabus(), theirs.labs), (syllabus, syllabus.graded().collect()));
    }
}

/// Regression test: an invisible byte order mark in the file with the secret changed all seeds.
#[test]
fn secrets_are_read_in_any_encoding() {
    let place = tempfile::tempdir().unwrap();
    let path = place.path().join("policy.toml");
    fs::write(&path, "\u{feff}secret_file = \"key\"\r\n").unwrap();
    let utf16 = "\u{feff}a key of the course\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    for key in ["a key of the course".into(), "\u{feff}a key of the course\r\n".into(), utf16] {
        let key: Vec<u8> = key;
        fs::write(place.path().join("key"), key).unwrap();
        assert_eq!(Policy::read(&path).unwrap().secret.as_deref(), Some("a key of the course"));
    }
}

#[test]
fn points_do_not_affect_runs() {
    let runs = |text: &str| toml::to_string(&read(&format!("{SECRET}{text}")).unwrap().of_runs(&[])).unwrap();
    let same = runs("points = 3.0\nvisibility = \"hidden\"\nhidden = \"unseen\"\n[test.a_2B]\npoints = 0.0");
    assert_eq!(runs(""), same);
    assert_eq!(runs(""), runs(&format!("grace_minutes = 1\n{DEADLINE}")));
    assert_eq!(runs(""), runs("[gradescope]\nattempts_max = 3"));
    assert_eq!(runs("scoring = 'by-rule'"), runs("scoring = 'by-rule'\ncap.percent = 50"));
    assert_eq!(runs(""), runs("labs = ['2B']\nlab_points.2B = 40"));
    for other in ["assignment = \"x\"", "only = [\"a_2B\"]", "[seeds]\nderived = 1", "[limits]\nrun_s = 59"] {
        assert_ne!(runs(""), runs(other), "{other}");
    }
}

#[test]
fn a_lab_keeps_its_points_with_any_number_of_tests() {
    let text = format!("{SECRET}labs = ['2B']\nlab_points.2b = 40\ntest.t0_2B.points = 3");
    for count in 1..100 {
        let tests = Vec::from_iter((0..count).map(|number| format!("lab::t{number}_2B")));
        let mut policy = read(&text).unwrap();
        policy.share_points(tests.iter().map(String::as_str));
        assert_eq!(tests.iter().rev().map(|test| policy.points_of(test)).sum::<f64>(), 40.0);
        assert!((policy.points_of("t0_2B") - 40.0 * 3.0 / f64::from(count + 2)).abs() < 1e-9);
    }
    let text = format!("{SECRET}labs = ['2A', '2B']\nonly = ['a_2A']\n[lab_points]\n2A = 1\n2B = 1");
    let error = read(&text).unwrap().check_tests(["a_2A", "b_2B"].into_iter()).unwrap_err();
    assert!(error.starts_with("nobody can earn the `lab_points` of 2B"), "{error}");
}

#[test]
fn labs_and_tests_may_have_mits_or_the_staffs_names() {
    let labs = |policy: &Policy| Vec::from_iter(policy.labs.iter().map(|lab| lab.name())).join(" ");
    let text = "course = 2026\nlabs = ['1', '3']\nlab_points = { 1 = 10, 3 = 100 }\n[test.TestWc]";
    let policy = read(&format!("{SECRET}{text}")).unwrap();
    let mut policy = read(&toml::to_string(&policy.for_students(|_| false).unwrap()).unwrap()).unwrap();
    assert_eq!(labs(&policy), "MR1 2A 2B 2C 2D");
    assert!(policy.named_tests().first().unwrap().ends_with("_MR1"));
    policy.keep_labs(&["3b".into()], None).unwrap();
    assert_eq!((labs(&policy).as_str(), policy.lab_points[&policy.labs[0]]), ("2B", 25.0));
    let of_staff = Names::new(policy.syllabus(), &[("pa2".into(), policy.labs)]).ok();
    assert_eq!(labs(&Policy::parse("labs = ['3A', 'pa2']", of_staff).unwrap()), "2A 2B");
    assert_eq!(labs(&Policy::parse("labs = ['3A', 'KV2']", None).unwrap()), "3A KV2");
}

/// Regression test: half of these points went to a lab that was not graded, and `TestSnapshot4C` was
/// dropped in silence.
#[test]
fn mits_names_mean_tests_of_the_graded_labs() {
    let parse = |text: &str| Policy::parse(text, None);
    let policy = parse("course = 2026\nlabs = [1, '4B']\ntest.TestBasic.points = 10").unwrap();
    assert_eq!(policy.points_of("basic_KV4"), 10.0);
    assert_eq!(parse("labs = ['MR1']\nonly = ['TestWc']").unwrap().only, ["word_count_MR1"]);
    let error = parse("labs = ['4C']\nonly = ['TestSnapshot4C']").unwrap_err();
    assert!(error.contains("is snapshot_RSM4 here, whose lab is not in `labs`"), "{error}");
}

#[test]
fn every_test_counts_but_advice_only_by_name() {
    let policy = |text: &str| read(&format!("{SECRET}labs = ['3A']\n{text}")).unwrap();
    let counts =
        |text| ["mixed_faults::mixed_faults_3A", "advice::advice_3A"].map(|test| policy(text).grades(test));
    assert_eq!([counts(""), counts("lab_points.3A = 10")], [[true, false]; 2]);
    assert_eq!(counts("[test.advice_3A]"), [true, true]);
    assert_eq!(counts("only = ['advice_3A']"), [false, true]);
    // Stored classes have this digest, and `merge` compares it with that of new parts.
    assert_eq!(policy("").points_digest().unwrap(), "0ce2d7c34537182eb06757e0ecfcf3be");
    assert_ne!(policy("").points_digest().unwrap(), policy("lab_points.3A = 10").points_digest().unwrap());
}

#[test]
fn unknown_tests_are_named() {
    let tests = || ["lab_2b::count_2B", "lab_2b::basic_2B"].into_iter();
    let check = |text: &str| read(&format!("{SECRET}labs = [\"2B\"]\n{text}")).unwrap().check_tests(tests());
    assert!(check("[test.count_2B]\npoints = 0.0").is_ok());
    assert!(check("[test.other_2A]").is_ok(), "of a lab that is not graded");
    let error = check("[test.cuont_2B]").unwrap_err();
    assert_eq!(error, "there is no such test in labs 2B: cuont_2B (perhaps count_2B)");
    // The error lists all unknown tests, even if the first one belongs to another lab.
    let error = check("only = [\"bsaic_2B\"]\n[test.all_2A]\n[test.cuont_2B]\n[test.count]").unwrap_err();
    let all = "bsaic_2B (perhaps basic_2B), count (perhaps count_2B), cuont_2B (perhaps count_2B)";
    assert!(error.ends_with(all), "{error}");
    assert!(check("only = [\"basic_2B\"]").is_ok());
    assert!(check("only = [\"bsaic_2B\"]").is_err());
    assert!(check("points = 0.0").unwrap_err().starts_with("all tests have 0 points"));
}

#[test]
fn seeds_depend_on_secret_assignment_and_test() {
    let policy = read(&format!("{SECRET}assignment = \"a\"")).unwrap();
    let seeds = policy.seeds_of("lab_2b::count_2B");
    assert_eq!(seeds.len(), 30);
    assert_eq!(seeds[..10], [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    assert_eq!(seeds.iter().collect::<BTreeSet<_>>().len(), 30);
    assert!(seeds.iter().all(|seed| *seed < 1 << 33));
    assert_eq!(policy.seeds_of("count_2B"), seeds, "the same whatever the module");
    let others = [
        policy.seeds_of("lab_2b::basic_2B"),
        read(&format!("{SECRET}assignment = \"b\"")).unwrap().seeds_of("count_2B"),
        read("secret = \"another secret of the course\"\nassignment = \"a\"").unwrap().seeds_of("count_2B"),
    ];
    for other in others {
        assert!(other[10..].iter().all(|seed| !seeds.contains(seed)), "{other:?}");
    }
}

/// The expected seed comes from another implementation of HMAC. This test fails if a change would give
/// all courses other seeds.
#[test]
fn derived_seeds_never_change() {
    let policy = read(&format!("{SECRET}assignment = \"a\"")).unwrap();
    assert_eq!(policy.seeds_of("count_2B")[10], 2_557_338_329);
}

#[test]
fn the_policy_for_students_has_no_secrets() {
    let text = format!(
        "{SECRET}hidden = \"unseen\"\n[test.count_2B]\nvisibility = \"hidden\"\n[test.basic_2B]\npoints = 3.0"
    );
    let theirs = toml::to_string(&read(&text).unwrap().for_students(|_| false).unwrap()).unwrap();
    assert!(
        !theirs.contains("sixteen") && !theirs.contains("unseen") && !theirs.contains("count_2B"),
        "{theirs}"
    );
    let again = read(&theirs).unwrap();
    assert_eq!((again.points_of("basic_2B"), again.seeds_of("basic_2B").len()), (3.0, 10));
}

/// Regression test: the copy had an empty `only`, which means all tests, and it named hidden tests.
#[test]
fn the_policy_for_students_has_only_tests_that_they_can_see() {
    let copy = |text: &str| read(&format!("{SECRET}{text}")).unwrap().for_students(|test| test == "h_2B");
    let theirs = copy("only = [\"a_2B\", \"h_2B\"]\n[test.h_2B]\npoints = 3.0").unwrap();
    assert_eq!(Vec::from_iter(theirs.named_tests()), ["a_2B"]);
    for text in [
        "only = [\"h_2B\"]",
        "only = [\"a_2B\"]\nvisibility = \"after_due_date\"",
        "only = [\"a_2B\"]\n[test.a_2B]\nvisibility = \"hidden\"",
    ] {
        assert!(copy(text).unwrap_err().contains("none of the tests in `only`"), "{text}");
    }
}

/// Regression test: the copy lacked the settings of tests whose results are shown later, so they had other points.
#[test]
fn the_policy_for_students_scores_their_tests_like_the_grader() {
    let tests = ["lab::a_2B", "lab::b_2B", "advice::advice_2B"];
    let scores = |mut policy: Policy| {
        policy.share_points(tests.into_iter());
        tests.map(|test| (policy.grades(test), policy.points_of(test), policy.batches_of(test).own_rules))
    };
    for text in [
        "visibility = 'after_due_date'\ntest.a_2B = { points = 5, rules = ['heartbeats'] }",
        "lab_points.2B = 60\ntest.a_2B = { points = 5, visibility = 'after_published' }",
        "test.a_2B = { points = 0, visibility = 'hidden' }",
        "test.advice_2B.visibility = 'hidden'",
    ] {
        let ours = read(&format!("{SECRET}labs = ['2B']\nscoring = 'by-rule'\n{text}")).unwrap();
        let theirs = read(&toml::to_string(&ours.for_students(|_| false).unwrap()).unwrap()).unwrap();
        assert_eq!(scores(theirs), scores(ours), "{text}");
    }
}

#[test]
fn the_policy_for_students_says_why_the_graders_points_differ() {
    let reasons = |text: &str| {
        let ours = read(&format!("{SECRET}labs = ['2B']\n{text}")).unwrap();
        let theirs = toml::to_string(&ours.for_students(|test| test == "h_2B").unwrap()).unwrap();
        assert!(!theirs.contains("h_2B") && !theirs.contains("later_3A"), "{theirs}");
        read(&theirs).unwrap().differences_at_home().join(" ")
    };
    assert_eq!(reasons("visibility = 'after_due_date'\ntest.later_3A.points = 2"), "");
    assert_eq!(reasons("hidden = 'unseen'\nonly = ['a_2B']"), "");
    assert!(reasons(DEADLINE).ends_with("late work."));
    for text in [
        "hidden = 'unseen'\ntest.h_2B.points = 3",
        "only = ['a_2B', 'b_2B']\ntest.b_2B = { points = 3, visibility = 'after_due_date' }",
    ] {
        assert!(reasons(text).ends_with("its total will differ."), "{text}");
        assert!(reasons(&format!("{text}\nlab_points.2B = 60")).ends_with("worth less than here."), "{text}");
    }
}

#[test]
fn points_are_shown_without_needless_digits() {
    assert_eq!([2.0, 2.5, 0.333, 10.0, -0.0].map(points_text), ["2", "2.5", "0.33", "10", "0"]);
}
