//! Settings from environment variables: `LAB_SEED` and others.
//!
//! A malformed value is an error that names the variable and the values it takes. An unknown `LAB_` name
//! causes one warning with the most similar known name, because a misspelt variable without any effect can
//! cost an afternoon.

use std::fmt;
use std::time::Duration;

use crate::sim::options::{Handover, SHOWN};

/// The variables this crate reads.
const OWN: [&str; 9] = [
    "LAB_SEED",
    "LAB_RUNS",
    "LAB_TIME",
    "LAB_TIMEOUT",
    "LAB_MEMORY",
    "LAB_INPROCESS",
    "LAB_HANDOVER",
    "LAB_CHECK",
    SHOWN,
];

/// The values of the variables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnvVars {
    /// `LAB_SEED=<number>[@<build>]`: replay this seed. The second value is the build that found it,
    /// if given.
    pub seed: Option<(u64, Option<String>)>,
    /// `LAB_RUNS=<number>`: seeds per test.
    pub runs: Option<u32>,
    /// `LAB_TIME=sim` or `real`.
    pub real_time: bool,
    /// `LAB_TIMEOUT=<seconds>` of real time for one run.
    pub timeout: Option<Duration>,
    /// `LAB_MEMORY=<MiB>` for one run, in bytes.
    pub memory_max: Option<usize>,
    /// `LAB_INPROCESS=1`: no child process.
    pub in_process: bool,
    /// `LAB_HANDOVER=fast` or `futex`.
    pub handover: Handover,
    /// `LAB_CHECK=1`: run every seed twice and compare.
    pub check: bool,
}

/// An environment variable with an invalid value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct EnvVarError {
    name: String,
    value: String,
    takes: &'static str,
}

impl fmt::Display for EnvVarError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={:?}: it takes {}", self.name, self.value, self.takes)
    }
}

impl std::error::Error for EnvVarError {}

impl EnvVars {
    /// Reads the environment. `known` are the names of variables that other crates read. The second result
    /// has a warning for each unknown name.
    pub(super) fn read(known: &[&str]) -> Result<(EnvVars, Vec<String>), EnvVarError> {
        let variables = std::env::vars_os()
            .map(|(name, value)| (name.to_string_lossy().into_owned(), value.to_string_lossy().into_owned()));
        Self::parse(variables, known)
    }

    fn parse(
        variables: impl Iterator<Item = (String, String)>,
        known: &[&str],
    ) -> Result<(EnvVars, Vec<String>), EnvVarError> {
        let mut vars = EnvVars {
            seed: None,
            runs: None,
            real_time: false,
            timeout: None,
            memory_max: None,
            in_process: false,
            handover: Handover::Auto,
            check: false,
        };
        let mut warnings = Vec::new();
        for (name, value) in variables.filter(|(name, _)| name.starts_with("LAB_")) {
            if let Err(takes) = vars.set(&name, &value) {
                return Err(EnvVarError { name, value, takes });
            }
            if !OWN.contains(&name.as_str()) && !known.contains(&name.as_str()) {
                let nearest = OWN.iter().chain(known).min_by_key(|other| strsim::levenshtein(&name, other));
                let hint = nearest.map(|n| format!("; did you mean {n}?")).unwrap_or_default();
                warnings.push(format!("warning: {name} is set, but nothing reads it{hint}"));
            }
        }
        Ok((vars, warnings))
    }

    /// Reads one variable. Ignores names that it does not know.
    fn set(&mut self, name: &str, value: &str) -> Result<(), &'static str> {
        match name {
            "LAB_SEED" => {
                let (seed, build) = value.split_once('@').map_or((value, None), |(n, b)| (n, Some(b)));
                let seed = seed.parse().map_err(|_| "a whole number from 0 to 2^64 - 1")?;
                self.seed = Some((seed, build.map(str::to_owned)));
            }
            "LAB_RUNS" => {
                let runs: u32 = value.parse().unwrap_or(0);
                self.runs = Some(Some(runs).filter(|n| *n > 0).ok_or("a whole number of at least 1")?);
            }
            "LAB_TIME" => self.real_time = choice(value, "sim", "real").ok_or("`sim` or `real`")?,
            "LAB_TIMEOUT" => {
                let seconds = value.parse().ok().and_then(|s| Duration::try_from_secs_f64(s).ok());
                self.timeout = Some(seconds.filter(|t| !t.is_zero()).ok_or("seconds, more than 0")?);
            }
            "LAB_MEMORY" => {
                let bytes = value.parse().ok().and_then(|mib: usize| mib.checked_mul(1 << 20));
                self.memory_max =
                    Some(bytes.filter(|bytes| *bytes > 0).ok_or("MiB, a whole number of at least 1")?);
            }
            "LAB_INPROCESS" => self.in_process = choice(value, "0", "1").ok_or("0 or 1")?,
            "LAB_HANDOVER" => {
                let futex = choice(value, "fast", "futex").ok_or("`fast` or `futex`")?;
                self.handover = if futex { Handover::Futex } else { Handover::Fast };
            }
            "LAB_CHECK" => self.check = choice(value, "0", "1").ok_or("0 or 1")?,
            _ => {}
        }
        Ok(())
    }
}

/// Whether `value` is the second of two words; `None` if it is neither.
fn choice(value: &str, no: &str, yes: &str) -> Option<bool> {
    (value == yes || value == no).then_some(value == yes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(variables: &[(&str, &str)]) -> Result<(EnvVars, Vec<String>), EnvVarError> {
        let owned = variables.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned()));
        EnvVars::parse(owned, &["LAB_LOG"])
    }

    #[test]
    fn good_values_are_taken() {
        let (vars, warnings) = parse(&[
            ("LAB_SEED", "17@ab12"),
            ("LAB_RUNS", "8"),
            ("LAB_TIME", "real"),
            ("LAB_TIMEOUT", "2.5"),
            ("LAB_MEMORY", "512"),
            ("LAB_INPROCESS", "1"),
            ("LAB_HANDOVER", "futex"),
            ("LAB_CHECK", "1"),
            ("LAB_LOG", "debug"),
            ("PATH", "/"),
        ])
        .expect("all good");
        assert_eq!(vars.seed, Some((17, Some("ab12".into()))));
        assert_eq!((vars.runs, vars.real_time, vars.in_process, vars.check), (Some(8), true, true, true));
        assert_eq!(vars.timeout, Some(Duration::from_millis(2500)));
        assert_eq!((vars.memory_max, vars.handover), (Some(512 << 20), Handover::Futex));
        assert_eq!(warnings, [""; 0]);
    }

    #[test]
    fn errors_about_bad_values_list_the_valid_ones() {
        for (name, value) in [
            ("LAB_SEED", "x"),
            ("LAB_SEED", "-1"),
            ("LAB_RUNS", "0"),
            ("LAB_TIME", "virtual"),
            ("LAB_TIMEOUT", "0"),
            ("LAB_TIMEOUT", "inf"),
            ("LAB_MEMORY", "0"),
            ("LAB_MEMORY", "1G"),
            ("LAB_INPROCESS", "yes"),
            ("LAB_HANDOVER", "slow"),
            ("LAB_CHECK", ""),
        ] {
            let error = parse(&[(name, value)]).expect_err(name).to_string();
            assert!(error.starts_with(&format!("{name}={value:?}: it takes ")), "{error}");
        }
    }

    #[test]
    fn unknown_names_are_warned_about_with_the_nearest() {
        let (_, warnings) = parse(&[("LAB_SEDE", "1"), ("LAB_LOGS", "x")]).expect("only warnings");
        assert!(warnings[0].contains("LAB_SEDE") && warnings[0].ends_with("LAB_SEED?"), "{warnings:?}");
        assert!(warnings[1].ends_with("LAB_LOG?"), "{warnings:?}");
    }
}
