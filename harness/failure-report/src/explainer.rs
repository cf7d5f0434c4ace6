//! This crate as the [`Explainer`] of a test program.

use labsim::RunReport;
use suite_protocol::Outcome;
use test_cluster::events::Events;
use test_cluster::explainer::{Explainer, Length};
use test_cluster::out_of_line::{Acquire, Slot};
use test_cluster::run::{Failure, Run};
use test_cluster::style::Style;

use crate::facts::stuck::blocking_holds;
use crate::output::{post_run, report};
use crate::{findings, locations};

/// The part of a failed run's report that was made during the run. Only observers lock it.
static BEGUN: Slot = Slot::new(None);

struct Reports;

/// Lets this crate explain the failures of this process.
pub fn install() {
    test_cluster::explainer::install(&Reports);
}

impl Explainer for Reports {
    fn is_check(&self, name: &str) -> bool {
        findings::is_check(name)
    }

    fn begin(&self) {
        locations::begin();
    }

    fn attach(&self, run: &Run) {
        locations::attach(run);
    }

    fn uses_variables(&self, events: &Events, failure: Option<&Failure>) -> bool {
        findings::trusts_variables(events, failure, locations::demanded_check().as_deref())
    }

    fn report(&self, run: &Run, style: Style) -> String {
        findings::explain(run);
        locations::finish(run);
        let begun = report::failure(run, style);
        // The length of a report must not change the run.
        labsim::observe(|| {
            let text = begun.to_string();
            *BEGUN.acquire() = Some(begun);
            text
        })
    }

    fn complete(&self, run: &Run, style: Style, length: Length, report: &mut RunReport<String>) -> Outcome {
        let begun = BEGUN.acquire().take().and_then(|begun| begun.downcast().ok());
        blocking_holds::judge(run, report);
        post_run::complete(run, begun, style, length, report)
    }
}
