//! [`Seed`]: a seed in the notation of reports, `41~p.m@155f6068`. After `~` follows what the run leaves out, and after
//! `@` the build that found the seed. In the grader's results, the compiler and the processor replace the build.

use std::path::Path;
use std::process::Command;
use std::str::FromStr;
use std::{env, fmt};

use labrecord::Trim;
use labsim_protocol::Platform;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seed {
    pub number: u64,
    /// The random decisions that the run leaves out.
    pub trim: Option<Trim>,
    /// The build that found the seed.
    pub build: Option<String>,
}

impl Seed {
    /// Removes a compiler and a processor from the seed. Returns a note if the tree at `root` is built with others.
    pub(crate) fn check_platform(&mut self, root: &Path) -> Option<String> {
        let theirs = Platform::parse(self.build.as_ref()?)?;
        self.build = None;
        let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
        let version =
            rustc.arg("--version").current_dir(root).output().map(|it| it.stdout).unwrap_or_default();
        theirs.difference(self.number, &Platform::of(&String::from_utf8_lossy(&version), env::consts::ARCH))
    }
}

impl From<u64> for Seed {
    fn from(number: u64) -> Seed {
        Seed { number, ..Seed::default() }
    }
}

impl FromStr for Seed {
    type Err = String;

    fn from_str(text: &str) -> Result<Seed, String> {
        let (seed, build) = text.split_once('@').map_or((text, None), |(seed, build)| (seed, Some(build)));
        let (number, trim) = seed.split_once('~').map_or((seed, None), |(number, trim)| (number, Some(trim)));
        let number =
            number.parse().map_err(|_| "a seed is a whole number, as in 7 or 7@155f6068".to_owned())?;
        let trim = trim.map(str::parse).transpose().map_err(|takes| format!("a seed takes, {takes}"))?;
        Ok(Seed { number, trim, build: build.map(str::to_owned) })
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Seed { number, trim, build } = self;
        write!(f, "{number}")?;
        trim.iter().try_for_each(|trim| write!(f, "~{trim}"))?;
        build.iter().try_for_each(|build| write!(f, "@{build}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_is_parsed_with_its_build_and_trim() {
        for text in ["7", "7@ab", "7~p.m000a@ab", "7~"] {
            assert_eq!(text.parse::<Seed>().unwrap().to_string(), text);
        }
        let why = |text: &str| text.parse::<Seed>().unwrap_err();
        assert!(
            why("x").contains("whole number") && why("-1").contains("whole") && why("@ab").contains("whole")
        );
        assert!(why("7~zz").contains("cargo lab simplify"), "{}", why("7~zz"));
    }
}
