//! [`Platform`]: the compiler and the processor. Beside the code and the seed, a run depends on nothing else.

use std::fmt;

/// A compiler and a processor. After a seed it is written as in `7@rust-1.85.0-x86_64`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Platform {
    /// The version of Rust, such as `1.85.0`.
    pub rust: String,
    /// The name of the architecture, as in [`std::env::consts::ARCH`].
    pub processor: String,
}

impl Platform {
    /// `compiler` is the output of `rustc --version`.
    pub fn of(compiler: &str, processor: &str) -> Platform {
        let rust = compiler.split_whitespace().nth(1).unwrap_or("unknown");
        Platform { rust: rust.to_owned(), processor: processor.to_owned() }
    }

    /// Reads the text after `@` in a seed. Returns `None` if that names a build instead.
    pub fn parse(text: &str) -> Option<Platform> {
        let (rust, processor) = text.strip_prefix("rust-")?.rsplit_once('-')?;
        Some(Platform { rust: rust.to_owned(), processor: processor.to_owned() })
    }

    /// The note for a user who gives a seed of this platform to another one.
    pub fn difference(&self, seed: u64, here: &Platform) -> Option<String> {
        let remedy = if self.processor != here.processor {
            "Only the timeline that came with the failure shows it here".to_owned()
        } else if self.rust != here.rust {
            format!(
                "For the same run: rustup toolchain install {0}, and write `cargo +{0}` for `cargo`",
                self.rust
            )
        } else {
            return None;
        };
        Some(format!(
            "note: seed {seed} was found with Rust {} on {}. This is Rust {} on {}, where it gives another run, which \
             may pass. {remedy}",
            self.rust, self.processor, here.rust, here.processor
        ))
    }
}

impl fmt::Display for Platform {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "rust-{}-{}", self.rust, self.processor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_compiler_or_processor_gets_a_note() {
        let here = Platform::of("rustc 1.99.0-beta.2 (0a1b2c3d4 2026-11-01)", "x86_64");
        let note = |origin| Platform::parse(origin).unwrap().difference(7, &here).unwrap_or_default();
        assert_eq!(here.to_string(), "rust-1.99.0-beta.2-x86_64");
        assert_eq!(note("rust-1.99.0-beta.2-x86_64"), "");
        assert!(note("rust-1.85.0-x86_64").ends_with("write `cargo +1.85.0` for `cargo`"));
        assert!(
            note("rust-1.85.0-aarch64").ends_with("the timeline that came with the failure shows it here")
        );
        assert_eq!(Platform::parse("155f6068"), None);
    }
}
