//! Code that uses the earlier public names still compiles.

use labsim::{Failure, KnobError, Knobs, Report, Run, Test};

#[test]
fn the_earlier_names_mean_the_same() {
    let _: Result<(Knobs, _), KnobError> = Knobs::read(&[]);
    let test = Test::new("compat::the_earlier_names_mean_the_same").tell("GREETING", "hello".into());
    let check = |report: &mut Report<String>| {
        if report.result.as_deref() != Ok("hello") {
            report.result = Err(Failure::Reported("the variable did not arrive".into()));
        }
    };
    test.after(check).run(|Run { .. }| std::env::var("GREETING").unwrap_or_default());
}
