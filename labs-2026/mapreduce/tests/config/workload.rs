//! [`Workload`]: the inputs and the program of a job, and the result of running it sequentially.

use std::collections::{BTreeMap, BTreeSet};

use labtest::count;
use rand::RngExt;
use rand::rngs::StdRng;

/// The number of inputs and of reduce tasks in a usual job, as in MIT's tests.
pub(crate) const INPUTS: usize = 8;
pub(crate) const N_REDUCE: usize = 10;

/// Number of words in an input. It is enough to give every reduce task some keys.
const WORDS: usize = 60;
const SYLLABLES: [&str; 10] = ["ba", "de", "fi", "go", "ku", "la", "me", "ni", "po", "Ra"];

type MapFn = fn(&str, &str) -> Vec<(String, String)>;
type ReduceFn = fn(&[String]) -> String;

pub(crate) struct Workload {
    /// The name and the contents of each input.
    pub(super) inputs: Vec<(String, String)>,
    pub(super) map: MapFn,
    pub(super) reduce: ReduceFn,
    /// For each reduce task, its keys with their values in sorted order.
    buckets: Vec<BTreeMap<String, Vec<String>>>,
}

impl Workload {
    /// Counts how often each word occurs.
    pub(crate) fn word_count(random: &mut StdRng) -> Workload {
        let map: MapFn = |_, text| text.split_whitespace().map(|word| (word.into(), "1".into())).collect();
        Workload::new(texts(random), N_REDUCE, map, |ones| ones.len().to_string())
    }

    /// Lists the inputs in which each word occurs.
    pub(crate) fn indexer(random: &mut StdRng) -> Workload {
        let map: MapFn = |name, text| {
            let words = BTreeSet::from_iter(text.split_whitespace());
            words.into_iter().map(|word| (word.into(), name.into())).collect()
        };
        Workload::new(texts(random), N_REDUCE, map, |names| {
            format!("{} {}", names.len(), sorted(names).join(","))
        })
    }

    /// Has keys and values that break a format with separators, an empty input, and more reduce tasks than keys.
    pub(crate) fn awkward(_: &mut StdRng) -> Workload {
        let inputs = [
            ("two words.txt", "a b=c d|=no key|no value=|a=line\nbreak|a=line\nbreak| a= b "),
            ("empty.txt", ""),
            ("键.txt", "键=值|a=\"quoted\", \\n|tab\t=\t\r\n\0|a b=c d"),
        ];
        let map: MapFn = |_, text| {
            let pairs = text.split('|').filter_map(|pair| pair.split_once('='));
            pairs.map(|(key, value)| (key.into(), value.into())).collect()
        };
        let inputs = inputs.map(|(name, text)| (name.into(), text.into())).into();
        Workload::new(inputs, 13, map, |values| format!("{:?}", sorted(values)))
    }

    /// Has no input at all.
    pub(crate) fn empty(_: &mut StdRng) -> Workload {
        Workload::new(Vec::new(), 1, |_, _| Vec::new(), |_| String::new())
    }

    fn new(inputs: Vec<(String, String)>, n_reduce: usize, map: MapFn, reduce: ReduceFn) -> Workload {
        let mut buckets = vec![BTreeMap::<_, Vec<_>>::new(); n_reduce];
        for (key, value) in inputs.iter().flat_map(|(name, text)| map(name, text)) {
            buckets[mapreduce::bucket(&key, n_reduce)].entry(key).or_default().push(value);
        }
        buckets.iter_mut().flat_map(BTreeMap::values_mut).for_each(|values| values.sort());
        Workload { inputs, map, reduce, buckets }
    }

    pub(super) fn n_reduce(&self) -> usize {
        self.buckets.len()
    }

    /// The number of the input with this name.
    pub(super) fn input(&self, name: &str) -> Option<usize> {
        self.inputs.iter().position(|(input, _)| input == name)
    }

    /// The reduce task whose smallest key this is. A call of `reduce` with that key stands for the whole task.
    pub(super) fn task_led_by(&self, key: &str) -> Option<usize> {
        self.buckets.iter().position(|keys| keys.keys().next().is_some_and(|first| first == key))
    }

    /// Checks the arguments of a call of `reduce`. The error completes a sentence about the caller.
    pub(super) fn check_values(&self, key: &str, values: &[String]) -> Result<(), String> {
        let Some(expected) = self.buckets.iter().find_map(|keys| keys.get(key)) else {
            return Err(format!("called reduce for the key {key:?}, which no map has produced"));
        };
        let (given, all) = (sorted(values), expected.len());
        match given.iter().zip(expected).find(|(given, expected)| **given != *expected) {
            _ if given.len() != all => Err(format!(
                "called reduce for the key {key:?} with {}, but the maps have produced {all}",
                count(given.len(), "value")
            )),
            Some((given, expected)) => Err(format!(
                "called reduce for the key {key:?} with the value {given:?} in place of {expected:?}"
            )),
            None => Ok(()),
        }
    }

    /// Checks the output of a reduce task, whose lines may be in any order. The error says what the file has or lacks.
    pub(super) fn check_output(&self, task: usize, bytes: &[u8]) -> Result<(), String> {
        if task >= self.n_reduce() {
            return Err(format!("belongs to no task: the last is reduce task {}", self.n_reduce() - 1));
        }
        check_lines(self.lines(task), bytes)
    }

    /// The lines of a reduce task's output.
    pub(super) fn lines(&self, task: usize) -> BTreeSet<String> {
        self.buckets[task].iter().map(|(key, values)| format!("{key} {}", (self.reduce)(values))).collect()
    }
}

/// Checks that a file has exactly these lines. The error says what it has or lacks.
pub(super) fn check_lines(mut missing: BTreeSet<String>, bytes: &[u8]) -> Result<(), String> {
    if let Some(wrong) = String::from_utf8_lossy(bytes).lines().find(|line| !missing.remove(*line)) {
        return Err(format!("has the line {wrong:?}, which is wrong, repeated or another task's"));
    }
    missing.first().map_or(Ok(()), |line| Err(format!("lacks the line {line:?}")))
}

fn sorted(values: &[String]) -> Vec<&str> {
    let mut values: Vec<&str> = values.iter().map(String::as_str).collect();
    values.sort_unstable();
    values
}

/// Inputs of invented words.
fn texts(random: &mut StdRng) -> Vec<(String, String)> {
    let mut syllable = || SYLLABLES[random.random_range(0..SYLLABLES.len())];
    let mut text = || {
        (0..WORDS).map(|at| [syllable(), syllable(), if at % 9 == 8 { "\n" } else { " " }].concat()).collect()
    };
    (0..INPUTS).map(|number| (format!("book-{number}.txt"), text())).collect()
}
