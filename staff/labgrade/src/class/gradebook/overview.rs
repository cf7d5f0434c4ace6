//! The staff's tables of a class: class.csv for programs, class.md for people. Both show hidden tests.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use lab_core::course::labs::Lab;
use lab_core::engine::workspace::unique_name;

use super::import_warnings::IMPORT;
use super::warnings::{DOUBTFUL, MISREAD, UNGRADED};
use super::{Class, Member};
use crate::class::deadlines::late::Lateness;
use crate::class::roster::lists::{listed, part};
use crate::class::roster::table;
use crate::report::formats::markdown::plain;
use crate::runs::results::{TestStatus, labs_of, number};
use crate::support::text::printable;

impl Class {
    /// The numbers of submissions by state, and the median of the final grades.
    pub(crate) fn summary(&self) -> String {
        let states = ["graded", "refused", "incomplete", "unfinished", "missing"];
        let counts =
            states.map(|state| (self.members.iter().filter(|it| it.state() == state).count(), state));
        let counts = counts.iter().filter(|(count, _)| *count > 0);
        let counts: Vec<_> = counts.map(|(count, state)| format!("{count} {state}")).collect();
        let all = self.members.len();
        let states = format!("{all} submissions: {}.", counts.join(", "));
        let graded = self.members.iter().filter(|member| member.is_judged() && !member.is_excluded);
        let mut points = Vec::from_iter(graded.map(|member| member.sum(None).points));
        points.sort_by(f64::total_cmp);
        let count = points.len();
        if count == 0 {
            return states;
        }
        let median = number((points[(count - 1) / 2] + points[count / 2]) / 2.0);
        let of = if count == all { String::new() } else { format!(" of the {count} with a grade") };
        format!("{states} Median{of}: {median} points.")
    }

    fn labs(&self) -> Vec<Lab> {
        labs_of(self.members.iter().flat_map(|it| &it.results).flat_map(|it| &it.tests))
    }

    /// The tests by lab, in the order in which they are graded.
    fn tests(&self) -> Vec<(Lab, String)> {
        let mut tests: Vec<(Lab, String)> = Vec::new();
        for test in self.members.iter().flat_map(|it| &it.results).flat_map(|it| &it.tests) {
            let test = (test.lab, test.name.clone());
            if !tests.contains(&test) {
                tests.push(test);
            }
        }
        let labs = self.labs();
        tests.sort_by_key(|(lab, _)| labs.iter().position(|it| it == lab));
        tests
    }

    /// A table with a line for each submission: the total points, the points of each lab, the number of
    /// passed runs of each test, and the reason if there are no points. If any time is known, three more
    /// columns describe late work. Two more follow if there are adjustments.
    ///
    /// If a grade may differ from `points`, it follows with its maximum and its terms. New columns go to the end,
    /// because programs may read the others by position.
    pub(crate) fn csv(&self) -> io::Result<String> {
        let has_times = self.deadline.is_some()
            || self.members.iter().any(|it| it.handed_in().is_some() || it.lateness() != Lateness::Unknown);
        let (labs, tests) = (self.labs(), self.tests());
        let is_adjusted = self.members.iter().any(|member| !member.adjustments.is_empty());
        let has_grades = has_times || is_adjusted || self.members.iter().any(|member| member.scale.is_some());
        let mut header =
            Vec::from(["submission", "state", "points", "points_max", "seconds"].map(str::to_owned));
        header.extend(labs.iter().map(ToString::to_string));
        let names = tests.iter().map(|(_, test)| test.as_str());
        header.extend(names.clone().map(|test| unique_name(test, names.clone()).to_owned()));
        header.push("why".to_owned());
        let more = ["handed_in", "late", "counts"].map(str::to_owned);
        header.extend(more.into_iter().filter(|_| has_times));
        header.extend(["adjusted", "adjustments"].into_iter().filter(|_| is_adjusted).map(str::to_owned));
        header.extend(["grade", "grade_max", "sum"].into_iter().filter(|_| has_grades).map(str::to_owned));
        let mut lines = vec![header];
        for member in &self.members {
            let sum = member.sum(None);
            let cell = |points: f64| if member.has_points() { number(points) } else { String::new() };
            let mut line = vec![member.name.clone(), member.state().to_owned(), cell(member.points())];
            let Some(results) = &member.results else {
                line.resize(lines[0].len(), String::new());
                lines.push(line);
                continue;
            };
            line.extend([number(results.points_max()), number(results.seconds)]);
            line.extend(labs.iter().map(|lab| member.of_lab(*lab)));
            for (_, name) in &tests {
                let test = results.tests.iter().find(|test| test.name == *name);
                line.push(test.map_or(String::new(), |test| match test.status {
                    TestStatus::Passed => format!("{0} of {0}", test.passed),
                    TestStatus::Failed => format!("{} of {}", test.passed, test.wanted),
                    TestStatus::NotJudged => "not judged".to_owned(),
                    TestStatus::NotRun => "not run".to_owned(),
                }));
            }
            line.push(member.reason().unwrap_or_default().to_owned());
            if has_times {
                line.extend([member.time(), member.lateness().to_string(), cell(sum.after_lateness)]);
            }
            if is_adjusted {
                line.push(cell(sum.before_scale));
                line.push(Vec::from_iter(member.adjustment_lines()).join("; "));
            }
            if has_grades {
                let formula = if member.has_points() { sum.formula() } else { String::new() };
                line.extend([cell(sum.points), number(sum.points_max), formula]);
            }
            lines.push(line);
        }
        table::to_look_at(&lines)
    }

    /// The overview in Markdown: the table, the common failures, and the submissions that fail alike.
    pub(crate) fn markdown(&self) -> String {
        let labs = self.labs();
        let mut text = format!("# The class\n\nFor the staff only.\n\n{}\n\n", self.summary());
        let names: Vec<_> = labs.iter().map(ToString::to_string).collect();
        let warnings: Vec<_> = self.warnings().iter().map(|warning| format!("- {warning}\n")).collect();
        if !warnings.is_empty() {
            text += &format!("**{MISREAD}**\n\n{}\n", warnings.concat());
        }
        let lists = [
            (DOUBTFUL, self.doubtful_grades()),
            (IMPORT, self.import_warnings()),
            (UNGRADED, self.ungraded()),
        ];
        for (headline, lines) in lists {
            let list = String::from_iter(lines.iter().map(|line| format!("- {}\n", plain(line))));
            if !list.is_empty() {
                text += &format!("**{headline}**\n\n{list}\n");
            }
        }
        text += &format!("| submission | state | points | {} |\n", names.join(" | "));
        text += &format!("|---|---|---|{}\n", "---|".repeat(labs.len()));
        for member in &self.members {
            let of_labs: Vec<_> = labs.iter().map(|lab| member.of_lab(*lab)).collect();
            let sum = member.sum(None);
            let mut points = member.total_text();
            if member.has_points() && !sum.has_only_tests() {
                points += &format!(" ({})", sum.formula());
            }
            let state = match member.reason() {
                Some(why) if member.is_judged() => format!("refused: {why}"),
                Some(why) => format!("could not be read: {why}"),
                None => member.state().to_owned(),
            };
            let [name, state] = [&member.name, &state].map(|text| plain(text));
            text += &format!("| {name} | {state} | {points} | {} |\n", of_labs.join(" | "));
        }
        text += &self.by_student().map_or(String::new(), |students| students.markdown());
        for (heading, lines) in self.account() {
            text += &format!("\n## {heading}\n\n");
            text.extend(lines.iter().map(|line| format!("- {}\n", plain(line))));
        }
        text += &self.late_work();
        text += &self.extensions();
        text += &self.notes();
        text += &self.same();
        text += &self.relaxed_checks();
        text += &self.common_causes();
        text += &self.pairs();
        text += &self.statics();
        text.lines().map(|line| printable(line) + "\n").collect()
    }

    fn late_work(&self) -> String {
        let late =
            self.members.iter().filter(|it| matches!(it.lateness(), Lateness::Days(_) | Lateness::Late));
        let lines = late.map(|member| {
            let (name, time, late) = (plain(&member.name), member.time(), member.lateness());
            let lost = if member.has_points() { member.sum(None).lateness_text() } else { String::new() };
            let points = member.total_text();
            format!("| {name} | {time} | {late} | {points} | {lost} |\n")
        });
        let titles =
            "| submission | handed in | late | points that count | deducted |\n|---|---|---|---|---|\n";
        part("Late work", titles, lines)
    }

    fn relaxed_checks(&self) -> String {
        let mut of: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        for member in &self.members {
            let tests = member.results.iter().flat_map(|it| &it.tests);
            for check in tests.flat_map(|test| &test.relaxed_checks) {
                of.entry(check).or_default().insert(&member.name);
            }
        }
        let lines = of.iter().map(|(check, names)| {
            format!(
                "| {} | {} | {} |\n",
                plain(&check.rule),
                plain(&check.why),
                listed(names.iter().copied())
            )
        });
        part("Rules that were not fully checked", "| rule | why | submissions |\n|---|---|---|\n", lines)
    }

    fn extensions(&self) -> String {
        let lines = self.members.iter().filter(|it| it.deadline != self.deadline).filter_map(|member| {
            Some(format!("| {} | {} |\n", plain(&member.name), member.deadline?.due.local_text()))
        });
        part("Extensions", "| submission | deadline |\n|---|---|\n", lines)
    }

    /// Unlike the other lists, this one is never cut, because any line may be the one that matters.
    fn statics(&self) -> String {
        let mut rows = String::new();
        for member in &self.members {
            for place in member.results.iter().flat_map(|results| &results.statics) {
                rows += &format!("| {} | {} |\n", plain(&member.name), plain(place));
            }
        }
        let text = "All machines of a test share these. A counter for ids or a logger is harmless.\n\n\
                    | submission | location |\n|---|---|\n";
        part("Mutable statics", text, [rows].into_iter())
    }

    fn notes(&self) -> String {
        let mut of: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for member in &self.members {
            for note in member.results.iter().flat_map(|it| &it.staff_notes) {
                of.entry(note).or_default().push(&member.name);
            }
        }
        let lines = of
            .iter()
            .map(|(note, names)| format!("- {}: {}\n", listed(names.iter().copied()), plain(note.trim())));
        part("To look at", "", lines)
    }
}

impl Member {
    fn time(&self) -> String {
        self.handed_in().map_or(String::new(), |time| time.local_text())
    }

    /// Whether it has final or provisional points. The others' cells stay empty, because a 0 looks like a grade.
    fn has_points(&self) -> bool {
        self.is_judged() || self.state() == "incomplete"
    }

    fn total_text(&self) -> String {
        match (self.is_judged(), self.has_points()) {
            (true, _) => self.sum(None).total_text(),
            (false, true) => format!("{} so far", self.sum(None).total_text()),
            (false, false) => "no grade".to_owned(),
        }
    }

    fn of_lab(&self, lab: Lab) -> String {
        let results = self.results.as_ref().filter(|_| self.has_points());
        results.map_or(String::new(), |results| number(results.points_of(lab)))
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{class, member};
    use super::*;
    use crate::runs::results::GradeState;

    #[test]
    fn the_table_has_a_line_for_each_submission() {
        let missing = Member::new("carl, \"jr\"", None);
        let class = class([member("=alice()", |_| {}), missing], None);
        let csv = class.csv().unwrap();
        let lines: Vec<_> = csv.lines().collect();
        assert_eq!(
            lines[0],
            "\u{feff}submission,state,points,points_max,seconds,2B,basic_agree_2B,backup_2B,count_2B,secret_2B,why"
        );
        assert_eq!(lines[1], "'=alice(),incomplete,2,8,61.25,2,30 of 30,29 of 30,not judged,0 of 30,");
        assert_eq!(lines[2], "\"carl, \"\"jr\"\"\",missing,,,,,,,,,");
        assert_eq!(lines.len(), 3);
        assert!(!class.is_complete());
        assert_eq!(class.ungraded()[1], "carl, \"jr\": it was not graded yet");
        assert_eq!(class.summary(), "2 submissions: 1 incomplete, 1 missing.");
    }

    #[test]
    fn a_submission_that_was_not_read_has_no_zero_in_any_table_or_in_the_median() {
        let unread = |name| {
            let mut unread = member(name, |results| results.state = GradeState::Unread("damaged".into()));
            unread
                .results
                .iter_mut()
                .flat_map(|results| &mut results.tests)
                .for_each(|test| test.points = 0.0);
            unread.entry.is_late = true;
            unread
        };
        let class = class(
            [member("amy", |results| results.state = GradeState::Graded), unread("bo"), unread("cy")],
            None,
        );
        assert_eq!(
            class.summary(),
            "3 submissions: 1 graded, 2 unfinished. Median of the 1 with a grade: 2 points."
        );
        let (csv, markdown) = (class.csv().unwrap(), class.markdown());
        assert!(
            csv.contains("\nbo,unfinished,,8,61.25,,") && csv.ends_with(",damaged,,late,,,8,\n"),
            "{csv}"
        );
        assert!(markdown.contains("| bo | could not be read: damaged | no grade |  |"), "{markdown}");
        assert!(markdown.contains("| bo |  | late | no grade |  |"), "{markdown}");
    }

    /// Regression test: of the two tests called `figure8_2C`, only the first had a column.
    #[test]
    fn tests_with_one_short_name_have_a_column_each() {
        let csv = class([member("amy", |it| it.tests[0].name = "a::backup_2B".into())], None).csv().unwrap();
        assert!(
            csv.contains(",a::backup_2B,lab_2b::backup_2B,") && csv.contains("30 of 30,29 of 30"),
            "{csv}"
        );
    }

    #[test]
    fn mutable_statics_are_listed_by_submission() {
        let place = "raft/src/lib.rs:3: static A: Lazy<B> = Lazy::new(|| b());";
        let text = class([member("amy", |results| results.statics = vec![place.into()])], None).markdown();
        assert!(
            text.contains("| amy | raft/src/lib.rs:3: static A: Lazy&lt;B> = Lazy::new(\\|\\| b()); |"),
            "{text}"
        );
        assert!(!class([member("bob", |_| {})], None).markdown().contains("statics"));
    }

    #[test]
    fn a_check_that_was_relaxed_in_many_tests_has_one_line() {
        let mut amy = member("amy", |_| {});
        for test in &mut amy.results.as_mut().unwrap().tests {
            test.relaxed_checks
                .push(lab_core::outcome::warnings::RelaxedCheck { rule: "a".into(), why: "b".into() });
        }
        let text = class([amy, member("bob", |_| {})], None).markdown();
        assert_eq!(text.matches("| a | b | amy |").count(), 1, "{text}");
    }

    #[test]
    fn hostile_names_and_causes_stay_text() {
        let class = class([member("<b>|alice\u{1b}[2J\u{202e}", |_| {})], None);
        let text = class.markdown();
        assert!(text.contains("&lt;b>\\|alice") && !text.contains("<b>"), "{text}");
        for text in [&text, &class.csv().unwrap()] {
            assert!(text.contains("alice\u{fffd}") && !text.contains(['\u{1b}', '\u{202e}']), "{text}");
        }
        assert!(text.contains("## To look at") && text.contains("for staff only"), "{text}");
        assert!(text.contains("| 1 | server N applied \\`..\\` at index N | backup_2B | "), "{text}");
    }
}
