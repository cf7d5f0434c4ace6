//! The two clocks with which tests can run: virtual time and real time.

use std::env;
use std::fmt;
use std::time::Duration;

/// The value of `LAB_TIME`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Time {
    /// Virtual time: the clock jumps to the next timer, and a seed replays a run exactly
    Sim,
    /// The wall clock
    Real,
}

impl Time {
    /// The time that the user asked for by option or in the environment, or else the system's default. The
    /// suites choose in the same way, because the same compiler built them for the same system.
    pub fn choose(asked: Option<Time>) -> Time {
        let there_is_virtual = cfg!(all(
            target_os = "linux",
            any(target_arch = "x86_64", target_arch = "aarch64"),
            target_env = "gnu"
        ));
        let of_environment = || env::var("LAB_TIME").is_ok_and(|time| time == "real").then_some(Time::Real);
        match asked.or_else(of_environment) {
            Some(Time::Real) => Time::Real,
            _ if there_is_virtual => Time::Sim,
            Some(Time::Sim) => {
                eprintln!(
                    "note: tests run in real time, because this system has no virtual time; see `cargo lab doctor`"
                );
                Time::Real
            }
            None => Time::Real,
        }
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Time::Sim => "sim",
            Time::Real => "real",
        })
    }
}

/// Parses a duration from the command line.
pub fn duration(text: &str) -> Result<Duration, String> {
    let takes = || "a time is a whole number and a unit: 90s, 10m, 2h".to_owned();
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).ok_or_else(takes)?);
    let seconds = match unit {
        "s" => 1,
        "m" => 60,
        "h" => 3600,
        _ => return Err(takes()),
    };
    let number: u64 = number.parse().map_err(|_| takes())?;
    number.checked_mul(seconds).filter(|time| *time > 0).map(Duration::from_secs).ok_or_else(takes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_a_unit() {
        assert_eq!(duration("90s"), Ok(Duration::from_secs(90)));
        assert_eq!(duration("10m"), Ok(Duration::from_secs(600)));
        assert_eq!(duration("2h"), Ok(Duration::from_secs(7200)));
        for wrong in
            ["", "10", "m", "0s", "1.5h", "-1s", "10 m", "99999999999999999999s", "9999999999999999999h"]
        {
            assert!(duration(wrong).unwrap_err().contains("90s, 10m, 2h"), "{wrong}");
        }
    }
}
