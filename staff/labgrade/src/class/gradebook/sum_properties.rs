//! A grade is one sum. For random submissions, the terms in each file add up to the grade in the gradebook.

use std::collections::BTreeMap;
use std::fs;

use clap::ValueEnum as _;
use lab_core::grading::scoring::{DeductionPolicy, Scoring};
use lab_core::outcome::violation_summary::ViolationSummary;
use serde_json::{Value, json};

use super::adjustments::Adjustments;
use super::{Class, Member};
use crate::class::deadlines::late::tests::deadline;
use crate::class::roster::tests::roster_with;
use crate::intake::policy::{Policy, Published, Visibility};
use crate::report::formats::{self, Format};
use crate::runs::results::{GradeState, GradedTest, Results, TestStatus, number, total};

const RULES: [&str; 4] = ["commit-rule", "heartbeats", "log-matching", "step-down"];

/// The contents of files, by name.
type Files = BTreeMap<String, String>;

/// Knuth's linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }
}

fn random_test(random: &mut Random, name: &str, lab: &str, points: f64) -> GradedTest {
    let later = random.pick(&[Visibility::Hidden, Visibility::AfterDueDate]);
    let visibility = if random.below(6) == 0 { later } else { Visibility::Visible };
    let mut test = GradedTest::waiting(name, lab.parse().unwrap(), visibility, points, 1);
    for rule in RULES.into_iter().filter(|_| random.below(3) == 0) {
        let violation =
            json!({ "key": rule, "seed": 1, "rule": rule, "headline": "wrong", "is_deducted": true });
        test.violations.push(serde_json::from_value::<ViolationSummary>(violation).unwrap());
    }
    test.headline.clear();
    (test.status, test.points) = (TestStatus::Passed, points);
    if random.below(4) == 0 {
        // Without a violation, it fails like a test that has used up its time.
        test.cause = test.violations.last().map(|violation| violation.key.clone());
        (test.status, test.points) = (TestStatus::Failed, 0.0);
    }
    test
}

fn random_results(random: &mut Random) -> Results {
    let mut results = Results { state: GradeState::Graded, ..Results::unfinished("lab", "amy") };
    results.published = Some(Published { first: 1, count: 1 });
    for lab in ["2A", "2B"] {
        // With 8 or 16 tests, many sums lie exactly between two hundredths.
        let (count, points) = (random.pick(&[1, 3, 7, 8, 16]), random.pick(&[1.0, 7.0, 40.0]));
        for nth in 0..count {
            results.tests.push(random_test(random, &format!("t{nth}_{lab}"), lab, points / f64::from(count)));
        }
    }
    results.scoring = random.pick(&[Scoring::ByTest, Scoring::ByRule, Scoring::ByRule]);
    results.deduct((results.scoring == Scoring::ByRule).then(DeductionPolicy::default));
    if results.scoring == Scoring::ByRule && random.below(2) == 0 {
        let safety_tests = "test = { t0_2A.rules = ['step-down'], t0_2B.rules = ['step-down'] }";
        let points = results.tests.iter().map(|test| (test.lab, test.points_max));
        let [of_2a, of_2b] = ["2A", "2B"].map(|name| {
            total(points.clone().filter(|(lab, _)| lab.name() == name).map(|(_, points)| points))
        });
        let settings = format!("cap.percent = 33.3\nlab_points = {{ 2A = {of_2a}, 2B = {of_2b} }}");
        let mut policy: Policy =
            toml::from_str(&format!("scoring = 'by-rule'\n{settings}\n{safety_tests}")).unwrap();
        policy.share_points(results.tests.iter().map(|test| test.name.as_str()));
        results.cap(&policy);
    }
    results.renew_causes();
    results
}

/// All files about one random submission, and its grade by the formula of the documentation.
fn random_grade(seed: u64) -> (Files, f64) {
    let random = &mut Random(seed);
    let results = random_results(random);
    let (days, per_day) = (random.pick(&[0, 0, 1, 2, 3]), random.pick(&[0.0, 0.25, 0.333, 10.0]));
    let added = Vec::from_iter((0..random.below(3)).map(|_| random.pick(&[-200.0, -2.0, 0.0125, 0.01, 7.5])));
    let scale = random.pick(&[None, None, Some(50.0), Some(12.5), Some(1000.0)]);

    let left = if days > 2 { 0.0 } else { (results.points() - per_day * f64::from(days)).max(0.0) };
    let adjusted = (left + added.iter().sum::<f64>()).max(0.0);
    let expected = scale.map_or(adjusted, |scale| adjusted / results.points_max() * scale);

    let rows = ["Login|Last modified (submission)", &format!("amy|2026-12-0{} 10:00", days + 1)];
    let roster = roster_with(&rows, |options| options.scale_to = scale).unwrap();
    let members = vec![Member::new("amy", Some(results.clone()))];
    let mut class = Class::new(members, Some(roster), Some(deadline(per_day, Some(2)))).unwrap();
    let table = tempfile::NamedTempFile::new().unwrap();
    let rows = added.iter().enumerate().map(|(nth, points)| format!("amy,{points},reason {nth}\n"));
    fs::write(&table, format!("student,points,reason\n{}", String::from_iter(rows))).unwrap();
    class.adjust(&mut Adjustments::read(table.path()).unwrap(), |_| None).unwrap();

    let results = class.members[0].adjusted(results);
    let mut files = Files::from_iter(formats::files(&results, Format::value_variants(), "").unwrap());
    files.insert("class.md".into(), class.markdown());
    files.insert("class.csv".into(), class.csv().unwrap());
    files.insert("gradebook.csv".into(), class.gradebook().unwrap().unwrap().table);
    (files, expected)
}

/// The number with which a text begins.
fn first_number(text: &str) -> f64 {
    let word = text.split_whitespace().next().unwrap_or("0");
    word.parse().unwrap_or_else(|_| panic!("{text:?} does not begin with a number"))
}

fn after<'a>(text: &'a str, mark: &str) -> &'a str {
    text.split_once(mark).unwrap_or_else(|| panic!("{mark:?} is missing in {text}")).1
}

/// Returns an error unless the `terms` add up to the `total`.
fn adds_up(what: &str, terms: impl IntoIterator<Item = f64>, total: f64) -> Result<(), String> {
    let terms = Vec::from_iter(terms);
    let is_right = (terms.iter().sum::<f64>() - total).abs() < 1e-9;
    if is_right { Ok(()) } else { Err(format!("{what}: {terms:?} is not {total}")) }
}

/// Checks a summary for a student: its first line, and the terms below it.
fn check_summary(name: &str, summary: &str, grade: f64) -> Result<(), String> {
    adds_up(&format!("the first line of {name}"), [first_number(summary)], grade)?;
    let terms =
        Vec::from_iter(summary.lines().skip(1).take_while(|line| line.starts_with(' ')).map(first_number));
    if terms.is_empty() { Ok(()) } else { adds_up(&format!("the terms of {name}"), terms, grade) }
}

/// The terms of a text like `89.83 tests - 10 lateness`.
fn terms_of(formula: &str) -> Vec<f64> {
    formula.replace("+ ", "+").replace("- ", "-").split(' ').step_by(2).map(first_number).collect()
}

fn check_reports(files: &Files, grade: f64) -> Result<(), String> {
    let report = &files["grade.md"];
    check_summary("grade.md", after(report, "```text\n"), grade)?;
    let top = after(&files["grade.html"], "<h1>").replacen("</h1>\n<pre>", "\n", 1);
    check_summary("grade.html", &top, grade)?;
    check_summary("junit.xml", after(&files["junit.xml"], "<system-out>").split('<').next().unwrap(), grade)?;
    check_summary("autolab.txt", &files["autolab.txt"].replace("# ", ""), grade)?;
    let rows = after(report, "|---|\n").lines().take_while(|line| line.starts_with('|'));
    adds_up("the rows of grade.md", rows.map(|row| first_number(row.split('|').nth(3).unwrap())), grade)?;

    let record: Value = serde_json::from_str(&files["grade.json"]).unwrap();
    let results: Results = serde_json::from_value(record).unwrap();
    if results.scoring == Scoring::ByTest {
        return Ok(());
    }
    let causes = report.lines().filter(|line| !line.starts_with('|')).filter_map(|line| {
        let (_, cost) = line.split_once(": costs ").or(line.split_once(": cost "))?;
        cost.split(' ').next()?.parse().ok()
    });
    let before_caps = total(results.caps.iter().map(|cap| cap.lost).chain([results.points()]));
    let [earned, max] = [before_caps, results.points_max()].map(|points| first_number(&number(points)));
    adds_up("the causes of grade.md", causes, max - earned)
}

fn check_hosts(files: &Files, grade: f64) -> Result<(), String> {
    let json = |name: &str| serde_json::from_str::<Value>(&files[name]).unwrap();
    let column = |name: &str, list: &str, key: &str| {
        Vec::from_iter(json(name)[list].as_array().unwrap().iter().map(|row| row[key].as_f64().unwrap()))
    };
    let field = |name: &str, key: &str| json(name)[key].as_f64().unwrap();
    let max = field("grade.json", "points_max");
    adds_up("grade.json", [field("grade.json", "points")], grade)?;
    adds_up("the terms of grade.json", column("grade.json", "terms", "points"), grade)?;
    adds_up("results.json", [field("results.json", "score")], grade)?;
    adds_up("the rows of results.json", column("results.json", "tests", "score"), grade)?;
    // Gradescope gets no negative maximum, which a smaller scale would need.
    let results: Results = serde_json::from_value(json("grade.json")).unwrap();
    let maxima = column("results.json", "tests", "max_score");
    adds_up("the maxima of results.json", maxima, max.max(results.points_max()))?;
    adds_up("the rows of classroom.json", column("classroom.json", "tests", "score"), grade)?;
    adds_up("the rows of prairielearn.json", column("prairielearn.json", "tests", "points"), grade)?;
    adds_up("the maxima of prairielearn.json", column("prairielearn.json", "tests", "max_points"), max)?;
    let scores: Value = serde_json::from_str(files["autolab.txt"].lines().last().unwrap()).unwrap();
    adds_up("autolab.txt", ["2A", "2B"].map(|lab| scores["scores"][lab].as_f64().unwrap()), grade)?;

    // These hosts take at most full marks, and Classroom 50 only whole numbers of its unit.
    let capped = grade.min(max);
    adds_up("prairielearn.json", [field("prairielearn.json", "score") * max], capped)?;
    let share = json("codegrade.jsonl")["points"].as_str().unwrap().replace('/', " ");
    adds_up("codegrade.jsonl", [first_number(&share)], capped)?;
    let unit = field("result.json", "max-score") / max;
    adds_up("result.json", [field("result.json", "score")], (capped * unit.round()).round())
}

/// Returns the first contradiction between the gradebook and another file.
fn check(files: &Files) -> Result<(), String> {
    let grade = first_number(files["gradebook.csv"].rsplit(',').next().unwrap());
    check_reports(files, grade)?;
    check_hosts(files, grade)?;
    let cells = Vec::from_iter(files["class.csv"].lines().nth(1).unwrap().split(','));
    adds_up("class.csv", [first_number(cells[cells.len() - 3])], grade)?;
    adds_up("the terms of class.csv", terms_of(cells.last().unwrap()), grade)?;
    let cell = after(&files["class.md"], "| amy | graded | ").split(" |").next().unwrap();
    adds_up("class.md", [first_number(cell)], grade)?;
    let formula = cell.split_once('(').map(|(_, formula)| terms_of(formula));
    formula.map_or(Ok(()), |terms| adds_up("the terms of class.md", terms, grade))
}

#[test]
fn the_printed_terms_add_up_to_the_grade_in_the_gradebook() {
    let mut records = String::new();
    for seed in 0..100 {
        let (files, expected) = random_grade(seed);
        assert!(files["gradebook.csv"].ends_with(&format!(",{}\n", number(expected))), "seed {seed}");
        assert_eq!(check(&files), Ok(()), "seed {seed}: {}", files["grade.md"]);
        records += &files["grade.json"];
    }
    for kind in ["rules", "cap", "lateness", "adjustment", "floor", "rounding", "scale"] {
        assert!(records.contains(&format!("\"kind\": \"{kind}\"")), "no grade had a term for {kind}");
    }
}

#[test]
fn the_check_objects_to_a_wrong_term_and_to_another_total() {
    let is_suitable =
        |files: &Files| ["+7.50", ": costs 1"].iter().all(|part| files["grade.md"].contains(part));
    let files = (0..200).map(|seed| random_grade(seed).0).find(is_suitable).unwrap();
    for (name, right, wrong, error_start) in [
        ("grade.md", "+7.50", "+7.51", "the terms of grade.md"),
        ("grade.md", ": costs 1", ": costs 2", "the causes of grade.md"),
        ("grade.html", "<h1>", "<h1>1", "the first line of grade.html"),
        ("class.csv", " tests", " tests + 0.01 rules", "the terms of class.csv"),
        ("gradebook.csv", "10:00,", "10:00,1", "the first line of grade.md"),
    ] {
        let mut files = files.clone();
        files.insert(name.to_owned(), files[name].replacen(right, wrong, 1));
        let error = check(&files).expect_err(error_start);
        assert!(error.starts_with(error_start), "{error}");
    }
}
