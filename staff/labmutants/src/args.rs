//! The command line of `cargo lab mutants`.

use std::path::PathBuf;

use lab_core::course::labs::Lab;

use super::combiner::DRAWN;

/// Runs the suites on mutants, which have one planted bug each, and on correct solutions
///
/// Prints the kill matrix: for each mutant, the first test or rule that detects it, after how many seeds and
/// how much CPU time. Writes it to the output directory as matrix.json, matrix.csv and matrix.md. The results
/// are stored there, with the output of the first test that failed. They stay valid until the mutant or the
/// sources change. If you ask for more seeds, or after an interruption, a correct variant continues where it
/// stopped.
///
/// Exit code: 0 if all safety mutants were killed or got their expected warning, and there was no false
/// positive, 1 if not, 2 if the
/// command itself failed.
#[derive(Debug, clap::Parser)]
#[command(name = "labmutants", bin_name = "cargo lab mutants")]
#[command(group = clap::ArgGroup::new("survey").args(["margins", "pairs", "generated"]).conflicts_with_all([
    "correct", "print", "check", "sample", "without", "markdown", "changed_labs",
]))]
#[command(after_help = "Examples:
  cargo lab mutants                      the whole matrix
  cargo lab mutants 19 vote --fresh      those with 19 or vote in their names, tried again
  cargo lab mutants --sample 5           five safety mutants, drawn by a fixed seed
  cargo lab mutants @lock-step           mutants of a correct variant
  cargo lab mutants --correct            correct solutions, 1000 seeds each: no test may fail
  cargo lab mutants --without commit-rule   who else would have noticed?
  cargo lab mutants --print 24 | git apply   put a bug into the solution
  cargo lab mutants --margins --draw 30  how close do 30 combinations of habits come to failing?
  cargo lab mutants --pairs --lab 2C     does a habit hide a mutant of lab 2C?
  cargo lab mutants --generated --lab 4A   which of cargo-mutants' changes survive?
  cargo lab mutants --known              what is new, and the page of all")]
pub(crate) struct Args {
    /// Only mutants and variants whose names contain one of these texts. With --margins, whole names: of
    /// variants, habits, or combinations such as plain+copies-log and draw-7. With --pairs: MUTANT, @SOLUTION or
    /// MUTANT@SOLUTION, where MUTANT is a number or a whole name
    pub(super) filter: Vec<String>,
    /// Number of seeds for each test, after which a mutant counts as a survivor, or a correct variant as
    /// passed [default: 100, with --correct 1000, with --margins 3, with --pairs and --generated 10]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) seeds: Option<u32>,
    /// Maximum number of seeds for mutants without a safety bug, and in other labs that must find the bug too
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) others: u32,
    /// Run only the tests whose names contain this text; may be repeated
    #[arg(long, value_name = "TEXT")]
    pub(super) test: Vec<String>,
    /// The first seed
    #[arg(long, value_name = "SEED", default_value_t = 1)]
    pub(super) first_seed: u64,
    /// Number of seeds in later labs, to see whether they also detect the mutant
    #[arg(long, value_name = "N", default_value_t = 2)]
    pub(super) above: u32,
    /// Number of seeds for the correct variants in a run with mutants, in the labs that they change; 0 leaves
    /// them out. With --pairs: the number of seeds in the search for tests that lapse
    #[arg(long, value_name = "N", default_value_t = 3)]
    pub(super) control: u32,
    /// Number of seeds for the correct variants in labs 3 and 4, whose tests take many times as long [default:
    /// as in lab 2, but at most 5 without --margins]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) kv_seeds: Option<u32>,
    /// Continue after the first failure, until every test has failed or used up its seeds
    #[arg(long)]
    pub(super) every_test: bool,
    /// If only one test or one rule's oracle has detected a mutant, run this number of seeds without it, to
    /// see whether others would have detected the mutant; 0 skips this
    #[arg(long, value_name = "N", default_value_t = 3, conflicts_with = "without")]
    pub(super) turns: u32,
    /// Try only the correct variants
    #[arg(long)]
    pub(super) correct: bool,
    /// With --correct: try each variant only in the labs whose sources it changes
    #[arg(long, requires = "correct")]
    pub(super) changed_labs: bool,
    /// List how close correct solutions come to failing: each test's worst share of a limit, how often it meets
    /// its precondition, and every false positive. A solution runs in each of its labs that builds on a crate that it
    /// changes
    #[arg(long, conflicts_with = "jobs")]
    pub(super) margins: bool,
    /// Plant each mutant in the variants and habits on which the test that kills it lapses: it misses its
    /// precondition, or warns. Exits with 1 if a mutant survives there
    #[arg(long, conflicts_with_all = ["test", "kv_seeds", "above", "turns", "others", "every_test", "known"])]
    pub(super) pairs: bool,
    /// Try the mutants that cargo-mutants makes of the plainest solution of each lab. Exits with 1 if one survives
    /// without a reason in staff/mutants/harmless.tsv, or if a reason is stale
    #[arg(long, conflicts_with_all = ["test", "kv_seeds", "above", "turns", "every_test", "control", "jobs", "draw"])]
    pub(super) generated: bool,
    /// With --margins or --pairs: try this number of drawn combinations of variants and habits
    #[arg(long, value_name = "N", requires = "survey", value_parser = clap::value_parser!(u16).range(1..=1000))]
    draw: Option<u16>,
    /// The seed of the first drawn combination
    #[arg(long, value_name = "SEED", requires = "draw", default_value_t = 1)]
    first_draw: u32,
    /// With --margins or --pairs: run only this lab. With --generated: only its crate. May be repeated
    #[arg(long, value_name = "LAB", requires = "survey")]
    pub(super) lab: Vec<Lab>,
    /// With --margins: then run the ten tests with the least margin with this number of seeds, each on its worst
    /// solution
    #[arg(long, value_name = "N", requires = "margins", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) tightest: Option<u32>,
    /// Print the patch of this mutant (by name or number), of this correct variant, habit or combination, or of
    /// both, as in 29@plain+copies-log, for `git apply`, and run nothing
    #[arg(long, value_name = "MUTANT", conflicts_with_all = ["filter", "correct", "sample", "check"])]
    pub(super) print: Option<String>,
    /// Check that every patch applies and compiles, and run nothing
    #[arg(long, conflicts_with_all = ["correct", "sample"])]
    pub(super) check: bool,
    /// Try only this number of the solution's safety mutants, and of the correct solutions only the reference
    /// solution. A mutant begins with the test that killed it in the kill matrix, and stops at its first failure
    #[arg(long, value_name = "N")]
    #[arg(conflicts_with_all = ["correct", "markdown", "above", "turns", "others", "every_test"])]
    pub(super) sample: Option<usize>,
    /// The seed for the choice of the sample
    #[arg(long, value_name = "SEED", default_value_t = 0)]
    pub(super) sample_seed: u64,
    /// Switch off the oracle of one rule, or `all` oracles
    #[arg(long, value_name = "RULE")]
    pub(super) without: Option<String>,
    /// Ignore stored results and try everything again
    #[arg(long)]
    pub(super) fresh: bool,
    /// Accept results from earlier sources, and only try solutions without any result; the page marks the
    /// earlier results
    #[arg(long, conflicts_with = "fresh")]
    pub(super) known: bool,
    /// Number of mutants to try in parallel [default: one per processor]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) jobs: Option<u16>,
    /// Limit of real time for one run of a test, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    pub(super) limit: u64,
    /// The directory for scratch files and results [default: target/mutants]
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,
    /// Also write the page to this file, and its table beside it as CSV; solutions that are not tried now
    /// keep their lines
    #[arg(long, value_name = "FILE")]
    pub(super) markdown: Option<PathBuf>,
}

impl Args {
    /// Whether the filter admits this name.
    pub(super) fn asks_for(&self, name: &str) -> bool {
        self.filter.is_empty() || self.filter.iter().any(|part| name.contains(part))
    }

    /// Whether a mutant only has to be killed, so that no other test needs to run after its first failure.
    pub(super) fn stops_at_first_kill(&self) -> bool {
        self.pairs || self.sample.is_some()
    }

    /// Whether `--lab` admits this lab.
    pub(super) fn asks_for_lab(&self, lab: Lab) -> bool {
        self.lab.is_empty() || self.lab.contains(&lab)
    }

    /// The names of the drawn combinations.
    pub(super) fn drawn(&self) -> Vec<String> {
        let seeds = (u64::from(self.first_draw)..).take(self.draw.map_or(0, usize::from));
        seeds.map(|seed| format!("{DRAWN}{seed}")).collect()
    }
}
