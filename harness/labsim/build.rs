//! Sets `cfg(simulated)` if threads can be simulated on the target, and passes on the version of the compiler.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let asked = Command::new(env::var_os("RUSTC").unwrap_or("rustc".into())).arg("--version").output();
    let version = asked.map(|it| it.stdout).unwrap_or_default();
    println!("cargo::rustc-env=LABSIM_COMPILER={}", String::from_utf8_lossy(&version).trim());
    let is = |name: &str, value: &str| env::var(name).is_ok_and(|v| v == value);
    let has = |name: &str, value: &str| env::var(name).is_ok_and(|v| v.split(',').any(|x| x == value));
    // The executable's own `clock_gettime` hides libc's only if libc is a shared object. RTLD_NEXT, which
    // finds the real one, needs that too. Miri and the sanitizers replace the same functions.
    let simulated = is("CARGO_CFG_TARGET_OS", "linux")
        && is("CARGO_CFG_TARGET_ENV", "gnu")
        && (is("CARGO_CFG_TARGET_ARCH", "x86_64") || is("CARGO_CFG_TARGET_ARCH", "aarch64"))
        && !has("CARGO_CFG_TARGET_FEATURE", "crt-static")
        && env::var_os("CARGO_CFG_MIRI").is_none()
        && env::var_os("CARGO_CFG_SANITIZE").is_none();
    if simulated {
        println!("cargo::rustc-cfg=simulated");
        // Cargo refuses this in students' trees, which have no examples.
        let example = "examples/non_pie.rs";
        if Path::new(example).exists() {
            println!("cargo::rerun-if-changed={example}");
            println!("cargo::rustc-link-arg-examples=-no-pie");
        }
    }
}
