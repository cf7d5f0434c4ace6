//! The [`Order`] of this process: that of a run from its parent, or that of a test from the program that started it.

use std::env;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use labsim::process::{self, Assignment, Host, summary};
use suite_protocol::channel::{MISMATCH, Request, VARIABLE, VERSION};
use suite_protocol::{Order, Platform, Purpose};

/// Whether the run must write its files although it was ordered as a draft.
static IS_FINAL: AtomicBool = AtomicBool::new(false);

/// The order of this process. Under `cargo test`, it is the default.
#[inline(never)]
pub fn order() -> &'static Order {
    &request().order
}

/// The order with the seeds that a program has asked for. Ends the process if it cannot be read, because a process
/// that ignored its order would do other work, and report success.
pub fn request() -> &'static Request {
    static REQUEST: OnceLock<Request> = OnceLock::new();
    let receive = || {
        receive().unwrap_or_else(|why| {
            // The program shows the last line of this output to its user.
            labsim::eprint(&format!("{why}\n"));
            std::process::exit(process::NOT_JUDGED)
        })
    };
    REQUEST.get().unwrap_or_else(|| labsim::observe(|| REQUEST.get_or_init(receive)))
}

fn receive() -> Result<Request, String> {
    if let Some(Assignment { task, .. }) = Assignment::received() {
        // The children of a plain `labsim::Test` have none.
        let order =
            if task.payload.is_empty() { Some(Order::default()) } else { Order::decode(&task.payload) };
        return Ok(Request { order: order.ok_or("the order of this run is damaged")?, ..Request::default() });
    }
    let Some(version) = env::var_os(VARIABLE) else { return Ok(Request::default()) };
    if version != *VERSION.to_string() {
        return Err(MISMATCH.to_owned());
    }
    let read = process::standard_input().and_then(|input| Request::read(&mut std::io::BufReader::new(input)));
    let mut request = read.map_err(|error| format!("{VARIABLE} is set, but there is no order: {error}"))?;
    let order = &mut request.order;
    order.is_for_program = !request.seeds.is_empty();
    let host = Host {
        slots: order.slots,
        shares_processors: order.shares_processors,
        cpu_max: order.cpu_max,
        cache: order.cache.clone(),
        debugger_directory: order.debugger_directory.clone(),
        hides_memory: order.is_for_program,
    };
    host.install();
    process::known_loops(order.known_loops.as_deref().unwrap_or_default());
    Ok(request)
}

/// Whether the run of this process will be repeated before its report is shown, so that it need not write files.
#[inline(never)]
pub fn is_draft() -> bool {
    order().purpose == Purpose::Draft && !IS_FINAL.load(Ordering::Relaxed)
}

/// Declares that the run of this process cannot be repeated, and is therefore no [draft](is_draft).
pub fn make_final() {
    IS_FINAL.store(true, Ordering::Relaxed);
}

/// The compiler and the processor of this build.
pub fn platform() -> Platform {
    Platform::of(process::COMPILER, env::consts::ARCH)
}

/// The text that follows a seed and `@` in a command. It is the build, except in a graded run. The reader of a grade
/// builds the code again at another path, which changes the binary but not its runs. So a graded run names its
/// compiler and processor.
pub fn seed_origin() -> String {
    if order().is_reviewed { platform().to_string() } else { labsim::build_id().to_owned() }
}

/// The command `cargo lab` with these arguments, and with the user's variables that this run depends on.
///
/// This form suits every shell, also that of a user outside our container. PowerShell needs a comma quoted.
pub fn lab_command(arguments: &str) -> String {
    let words = summary::settings().map(|(name, value)| match value.contains(',') {
        true => format!("\"{name}={value}\" "),
        false => format!("{name}={value} "),
    });
    format!("cargo lab {}{arguments}", String::from_iter(words))
}
