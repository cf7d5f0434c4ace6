//! [`Report`]: the runs of all solutions, summed up by test, by limit and by solution.

use std::collections::BTreeMap;
use std::{fmt, io};

use lab_core::course::labs::Package;
use labgrade_shared::variant::Variant;

use super::ledger::{Ending, MeasuredRun, RunsBySeed};

/// The share of a limit that correct solutions should stay within, in percent.
const WANTED_PERCENT: f64 = 70.0;

/// One test on one solution.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair {
    pub(super) package: Package,
    /// The full name, because two modules may have tests of the same name.
    pub(super) test: String,
    pub(super) solution: String,
}

#[derive(Default)]
pub(super) struct Report {
    runs: BTreeMap<Pair, RunsBySeed>,
    /// The suites that could not be built, with the reasons.
    broken: Vec<String>,
}

/// The share of a limit that one run used.
#[derive(Clone, Copy)]
struct Share<'a> {
    percent: f64,
    limit: &'a str,
    pair: &'a Pair,
    seed: u64,
}

/// The sum of some runs.
#[derive(Default)]
struct Sum<'a> {
    runs: usize,
    passed: usize,
    exercised: usize,
    worst: Option<Share<'a>>,
}

fn shares<'a>(pair: &'a Pair, seed: u64, run: &'a MeasuredRun) -> impl Iterator<Item = Share<'a>> {
    run.shares.iter().map(move |(limit, &percent)| Share { percent, limit, pair, seed })
}

impl<'a> Sum<'a> {
    fn add(&mut self, run: &MeasuredRun, shares: impl IntoIterator<Item = Share<'a>>) {
        self.runs += 1;
        self.passed += usize::from(run.has_passed());
        self.exercised += usize::from(run.ending == Ending::Exercised);
        for share in shares {
            if self.worst.is_none_or(|worst| share.percent > worst.percent) {
                self.worst = Some(share);
            }
        }
    }

    fn percent(&self) -> f64 {
        self.worst.map_or(0.0, |share| share.percent)
    }

    fn is_missed(&self) -> bool {
        self.passed > 0 && self.exercised == 0
    }
}

fn worst_first<K>(sums: BTreeMap<K, Sum<'_>>) -> Vec<(K, Sum<'_>)> {
    let mut sums = Vec::from_iter(sums);
    sums.sort_by(|(_, one), (_, other)| other.percent().total_cmp(&one.percent()));
    sums
}

impl fmt::Display for Pair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", self.test, self.solution)
    }
}

impl Report {
    pub(super) fn add(&mut self, pair: Pair, runs: RunsBySeed) {
        self.runs.entry(pair).or_default().extend(runs);
    }

    pub(super) fn add_broken(&mut self, why: String) {
        self.broken.push(why);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.runs.is_empty() && self.broken.is_empty()
    }

    /// Whether every suite was built, and every run has passed.
    pub(super) fn is_good(&self) -> bool {
        self.broken.is_empty() && self.all().all(|(_, _, run)| run.has_passed())
    }

    /// The `count` tests with the highest shares, each on the solution that had that share.
    pub(super) fn tightest(&self, count: usize) -> Vec<Pair> {
        let tests = worst_first(self.sums(|pair| &pair.test)).into_iter();
        tests.filter_map(|(_, sum)| Some(sum.worst?.pair.clone())).take(count).collect()
    }

    pub(super) fn runs(&self) -> &BTreeMap<Pair, RunsBySeed> {
        &self.runs
    }

    fn all(&self) -> impl Iterator<Item = (&Pair, u64, &MeasuredRun)> {
        self.runs.iter().flat_map(|(pair, runs)| runs.iter().map(move |(seed, run)| (pair, *seed, run)))
    }

    fn sums<'a, K: Ord>(&'a self, key: impl Fn(&'a Pair) -> K) -> BTreeMap<K, Sum<'a>> {
        let mut sums: BTreeMap<K, Sum<'_>> = BTreeMap::new();
        for (pair, seed, run) in self.all() {
            sums.entry(key(pair)).or_default().add(run, shares(pair, seed, run));
        }
        sums
    }

    pub(super) fn text(&self, solutions: &[Variant]) -> String {
        let sections = [
            (
                "Tests: the worst share of a limit, and the passed runs that met the precondition",
                self.by_test(),
            ),
            ("Limits: the worst share", self.by_limit()),
            ("Solutions", self.by_solution(solutions)),
            ("Preconditions that no seed met", self.missed()),
            ("Failures", self.failures()),
        ];
        let mut text = String::new();
        for (title, lines) in sections.iter().filter(|(_, lines)| !lines.is_empty()) {
            text += &format!("{title}\n{}\n\n", lines.join("\n"));
        }
        text + &self.summary()
    }

    fn by_test(&self) -> Vec<String> {
        let line = |(test, sum): (&String, Sum<'_>)| {
            let reached = format!("{}/{}", sum.exercised, sum.passed);
            match sum.worst {
                Some(Share { percent, limit, pair, seed }) => {
                    format!("{percent:5.1} % {reached:>9}  {pair}, seed {seed}: {limit}")
                }
                None => format!("      - {reached:>9}  {test}"),
            }
        };
        worst_first(self.sums(|pair| &pair.test)).into_iter().map(line).collect()
    }

    fn by_limit(&self) -> Vec<String> {
        let mut limits: BTreeMap<(Package, &str), Sum<'_>> = BTreeMap::new();
        for (pair, seed, run) in self.all() {
            for share in shares(pair, seed, run) {
                limits.entry((pair.package, share.limit)).or_default().add(run, [share]);
            }
        }
        let worst = worst_first(limits).into_iter().filter_map(|(_, sum)| sum.worst);
        worst
            .map(|Share { percent, limit, pair, seed }| {
                format!("{percent:5.1} %  {limit}: {pair}, seed {seed}")
            })
            .collect()
    }

    fn by_solution(&self, solutions: &[Variant]) -> Vec<String> {
        let (sums, pairs) = (self.sums(|pair| &pair.solution), self.sums(|pair| pair));
        let mut lines = Vec::new();
        for Variant { name, differs_in, .. } in solutions {
            let Some(sum) = sums.get(name) else { continue };
            let tests = pairs.iter().filter(|(pair, sum)| pair.solution == *name && sum.passed > 0);
            let reached = tests.clone().filter(|(_, sum)| !sum.is_missed()).count();
            let (percent, tests, Sum { exercised, passed, .. }) = (sum.percent(), tests.count(), sum);
            let counts = format!("{reached} of {tests} tests and {exercised} of {passed} runs");
            lines.push(format!("{percent:5.1} %  {name}: {counts} met their precondition"));
            if differs_in != name {
                lines.push(format!("         = {differs_in}"));
            }
        }
        lines
    }

    fn missed(&self) -> Vec<String> {
        let line = |(pair, sum): (&Pair, Sum<'_>)| {
            self.runs[pair].values().find_map(|run| match &run.ending {
                Ending::NotExercised(why) => Some(format!("MISSED    {pair}, {} seeds: {why}", sum.passed)),
                _ => None,
            })
        };
        self.sums(|pair| pair).into_iter().filter(|(_, sum)| sum.is_missed()).filter_map(line).collect()
    }

    pub(super) fn failures(&self) -> Vec<String> {
        let runs = self.all().filter_map(|(pair, seed, run)| match &run.ending {
            Ending::FalsePositive(why) => Some(format!("FALSE POSITIVE {pair}, seed {seed}: {why}")),
            Ending::Inconclusive(why) => Some(format!("UNKNOWN   {pair}, seed {seed}: {why}")),
            Ending::Exercised | Ending::NotExercised(_) => None,
        });
        runs.chain(self.broken.iter().map(|why| format!("BROKEN    {why}"))).collect()
    }

    fn summary(&self) -> String {
        let tests = self.sums(|pair| &pair.test);
        let tight = tests.values().filter(|sum| sum.percent() > WANTED_PERCENT).count();
        let failed = self.all().filter(|(_, _, run)| matches!(run.ending, Ending::FalsePositive(_))).count();
        let earlier = self.all().filter(|(_, _, run)| run.is_earlier).count();
        let (runs, tests) = (self.all().count(), tests.len());
        let mut text = format!("{failed} of {runs} runs were false positives; ");
        text += &format!("{tight} of {tests} tests used more than {WANTED_PERCENT} % of a limit\n");
        if earlier > 0 {
            text += &format!("{earlier} of the runs are from earlier sources\n");
        }
        text
    }

    /// A row for each test on each solution.
    pub(super) fn csv(&self) -> io::Result<Vec<u8>> {
        let mut csv = csv::Writer::from_writer(Vec::new());
        csv.write_record(["test", "solution", "runs", "passed", "exercised", "percent", "limit", "seed"])?;
        for (pair, Sum { runs, passed, exercised, worst }) in self.sums(|pair| pair) {
            let worst = (
                worst.map(|share| share.percent),
                worst.map(|share| share.limit),
                worst.map(|share| share.seed),
            );
            csv.serialize((&pair.test, &pair.solution, runs, passed, exercised, worst))?;
        }
        csv.into_inner().map_err(|error| io::Error::other(error.to_string()))
    }
}
