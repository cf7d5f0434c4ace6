//! Compares the time that correct and broken submissions need with the time that a host gives to one submission.

use std::io;
use std::path::Path;

use lab_core::system::container;

use crate::intake::policy::Policy;
use crate::runs::policy_check::Checked;

/// A host that grades each submission within a limit of time. The defaults are Gradescope's.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct GradingHost {
    /// The processors that the host gives to one submission
    #[arg(long, value_name = "N", default_value_t = 0.5, value_parser = positive)]
    cpus: f64,
    /// Its limit of real time for one submission
    #[arg(long, value_name = "SECONDS", default_value_t = 570.0, value_parser = positive)]
    within: f64,
    /// How many times slower its processors are than these [default: 2 in the container of `cargo lab`, which
    /// usually runs on a fast laptop; otherwise 1]
    #[arg(long, value_name = "FACTOR", value_parser = positive)]
    slower: Option<f64>,
}

fn positive(text: &str) -> Result<f64, &'static str> {
    text.parse()
        .ok()
        .filter(|number: &f64| number.is_finite() && *number > 0.0)
        .ok_or("a number above 0 is needed")
}

impl GradingHost {
    /// Prints whether the policy in this file fits the host, by its last check.
    pub(crate) fn report(&self, file: &Path, policy: &Policy) -> io::Result<()> {
        let checked = Checked::read(file)?;
        match checked.cpu_s(policy) {
            Some(cpu_s) => eprintln!("{}", self.verdict(cpu_s)),
            None => eprintln!(
                "warning: it is not known whether grading fits the host's time; run: cargo lab policy check {}",
                file.display()
            ),
        }
        checked
            .broken_cpu_s(policy)
            .into_iter()
            .for_each(|cpu_s| eprintln!("{}", self.verdict_on_broken(cpu_s)));
        Ok(())
    }

    fn slower(&self) -> f64 {
        self.slower.unwrap_or(if container::is_inside() { 2.0 } else { 1.0 })
    }

    fn verdict_on_broken(&self, cpu_s: f64) -> String {
        // Such a submission makes one run at a time, so further processors do not help.
        let (seconds, within) = (cpu_s * self.slower() / self.cpus.min(1.0), self.within);
        let fact = format!(
            "a submission that loops, allocates without end, deadlocks or floods its output needs up to {seconds:.0} \
             of {within} s there"
        );
        if seconds <= within / 2.0 {
            return format!("note: {fact}");
        }
        format!(
            "warning: {fact}, and may get no final grade. Grade fewer labs at a time, or give the host more time"
        )
    }

    fn verdict(&self, cpu_s: f64) -> String {
        let (GradingHost { cpus, within, .. }, slower) = (self, self.slower());
        let seconds = cpu_s * slower / cpus;
        let speed =
            if slower == 1.0 { "like these".into() } else { format!("{slower} times as slow as these") };
        let fact = format!(
            "with the published seeds, a correct solution needs about {seconds:.0} of {within} s on a host with {cpus} \
             processors {speed}"
        );
        if seconds <= within / 2.0 {
            return format!("note: {fact}");
        }
        format!(
            "warning: {fact}. Students' code is often twice as slow, and would not be judged. Grade fewer labs at a \
             time, publish fewer seeds, or give the host more processors or time"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_than_half_of_the_time_gets_a_warning() {
        let host = GradingHost { cpus: 0.5, within: 570.0, slower: Some(1.0) };
        assert!(
            host.verdict(142.0)
                .starts_with("note: with the published seeds, a correct solution needs about 284 of")
        );
        assert!(host.verdict(143.0).starts_with("warning: "));
        assert!(GradingHost { slower: Some(2.0), ..host }.verdict(72.0).starts_with("warning: "));
        assert!(GradingHost { cpus: 1.0, ..host }.verdict(143.0).starts_with("note: "));
        assert!(host.verdict_on_broken(142.0).starts_with("note: "));
        assert!(host.verdict_on_broken(143.0).starts_with("warning: "));
        assert!(GradingHost { cpus: 8.0, ..host }.verdict_on_broken(286.0).starts_with("warning: "));
    }
}
