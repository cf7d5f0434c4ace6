//! [`Seed`]: a seed in the notation of reports, `41@155f6068`. After `@` follows the build that found the seed. In the
//! grader's results, the compiler and the processor replace the build.

use std::path::Path;
use std::str::FromStr;
use std::{env, fmt};

use suite_protocol::Platform;

use crate::course::compiler;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seed {
    pub number: u64,
    /// The build that found the seed.
    pub build: Option<String>,
}

impl Seed {
    /// Removes a compiler and a processor from the seed. Returns a note if the tree at `root` is built with others.
    pub fn check_platform(&mut self, root: &Path) -> Option<String> {
        let theirs = Platform::parse(self.build.as_ref()?)?;
        self.build = None;
        theirs.difference(self.number, &Platform::of(&compiler::installed(root), env::consts::ARCH))
    }
}

impl From<u64> for Seed {
    fn from(number: u64) -> Seed {
        Seed { number, build: None }
    }
}

impl FromStr for Seed {
    type Err = String;

    fn from_str(text: &str) -> Result<Seed, String> {
        let (seed, build) = text.split_once('@').map_or((text, None), |(seed, build)| (seed, Some(build)));
        let number =
            seed.parse().map_err(|_| "a seed is a whole number, as in 7 or 7@155f6068".to_owned())?;
        Ok(Seed { number, build: build.map(str::to_owned) })
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Seed { number, build } = self;
        write!(f, "{number}")?;
        build.iter().try_for_each(|build| write!(f, "@{build}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_is_parsed_with_its_build() {
        for text in ["7", "7@ab"] {
            assert_eq!(text.parse::<Seed>().unwrap().to_string(), text);
        }
        let why = |text: &str| text.parse::<Seed>().unwrap_err();
        assert!(
            why("x").contains("whole number") && why("-1").contains("whole") && why("@ab").contains("whole")
        );
    }
}
