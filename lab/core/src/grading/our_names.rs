//! Translates the labs and tests in a policy's file from MIT's or the staff's names into ours.

use toml::{Table, Value};

use crate::course::labs::Lab;
use crate::course::names::Names;
use crate::course::syllabus::Syllabus;

/// The labs that a word means in a course. Without a course, our names for the labs of all courses work.
pub(super) fn labs(names: Option<&Names>, word: &str) -> Result<Vec<Lab>, String> {
    match (names, word.parse()) {
        (Some(names), _) => names.labs(word),
        (None, Ok(lab)) => Ok(vec![lab]),
        (None, Err(why)) => Names::of(Syllabus::DEFAULT).labs(word).map_err(|_| why),
    }
}

/// The first course that has all these labs, or else the default.
pub(super) fn course_with(labs: &[Lab]) -> Syllabus {
    let has_all = |syllabus: &Syllabus| labs.iter().all(|lab| syllabus.has(lab.package()));
    Syllabus::all().find(has_all).unwrap_or(Syllabus::DEFAULT)
}

/// The tests that a word means. One of MIT's names must mean a test of the `graded` labs: it may fit tests of
/// several labs, and our test may be in another lab than MIT's.
fn tests(names: &Names, graded: &[Lab], word: &str) -> Result<Vec<String>, String> {
    let ours = names.tests(word);
    // A hidden test may resemble one of MIT's.
    if ours.is_empty() || test_index::lab_of(word).is_some() {
        return Ok(vec![word.to_owned()]);
    }
    let is_graded = |test: &&str| graded.iter().any(|lab| lab.has(test));
    if !ours.iter().any(is_graded) {
        return Err(format!("`{word}` is {} here, whose lab is not in `labs`", ours.join(" or ")));
    }
    Ok(ours.into_iter().filter(is_graded).map(String::from).collect())
}

/// Leaves values of a wrong type as they are, for the parser to report.
pub(super) fn translate(policy: &mut Table, names: Option<&Names>) -> Result<(), String> {
    let our_labs = |word: &str| Ok(labs(names, word)?.into_iter().map(String::from).collect());
    let mut graded: Vec<Lab> = names.map_or(Syllabus::DEFAULT, Names::syllabus).graded().collect();
    if let Some(Value::Array(list)) = policy.get_mut("labs") {
        translate_list(list, &our_labs).map_err(|why| format!("`labs`: {why}"))?;
        graded = list.iter().filter_map(|lab| lab.as_str()?.parse().ok()).collect();
    }
    let of_labs = Names::of(course_with(&graded));
    let our_tests = |word: &str| tests(names.unwrap_or(&of_labs), &graded, word);
    for (key, value) in policy {
        let done = match (key.as_str(), value) {
            ("only", Value::Array(list)) => translate_list(list, &our_tests),
            ("lab_points", Value::Table(table)) => translate_keys(table, &our_labs),
            ("test", Value::Table(table)) => translate_keys(table, &our_tests),
            _ => Ok(()),
        };
        done.map_err(|why| format!("`{key}`: {why}"))?;
    }
    Ok(())
}

type Lookup<'a> = &'a dyn Fn(&str) -> Result<Vec<String>, String>;

fn translate_list(list: &mut Vec<Value>, ours: Lookup<'_>) -> Result<(), String> {
    for value in std::mem::take(list) {
        match value {
            Value::String(word) => list.extend(ours(&word)?.into_iter().map(Value::from)),
            Value::Integer(number) => list.extend(ours(&number.to_string())?.into_iter().map(Value::from)),
            _ => list.push(value),
        }
    }
    Ok(())
}

/// If a key means several labs or tests, they share its points equally.
fn translate_keys(table: &mut Table, ours: Lookup<'_>) -> Result<(), String> {
    for (word, mut value) in std::mem::take(table) {
        let names = ours(&word)?;
        let points = if value.is_table() { value.get_mut("points") } else { Some(&mut value) };
        if let Some(points) = points.filter(|_| names.len() > 1) {
            let whole: f64 = points.clone().try_into().map_err(|error| format!("{word}: {error}"))?;
            *points = Value::Float(whole / names.len() as f64);
        }
        for name in names {
            if table.insert(name.clone(), value.clone()).is_some() {
                return Err(format!("{name} is given twice, once as `{word}`"));
            }
        }
    }
    Ok(())
}
