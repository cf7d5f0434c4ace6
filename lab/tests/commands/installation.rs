//! `cargo install` optimises no crate that only the command uses, and leaves the labs' crates optimised.

use std::collections::BTreeSet;
use std::process::Command;

/// The crates in the programs of the packages that these options select, with these kinds of dependencies.
fn crates(selection: &[&str], kinds: &str) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .args(["tree", "--locked", "--prefix=none", "--edges=no-proc-macro", "--edges", kinds])
        .args(selection);
    let output = cargo.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let tree = String::from_utf8(output.stdout).unwrap();
    tree.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
}

#[test]
fn the_release_profile_optimises_all_that_the_labs_use_and_nothing_that_only_the_command_uses() {
    let manifest: toml::Table = std::fs::read_to_string("../Cargo.toml").unwrap().parse().unwrap();
    let settings = manifest["profile"]["release"]["package"].as_table().unwrap();
    let unoptimised = settings.iter().filter(|(_, settings)| settings["opt-level"].as_integer() == Some(0));
    let unoptimised = BTreeSet::from_iter(unoptimised.map(|(name, _)| name.clone()));

    let others = [
        "--workspace",
        "--exclude=raft-labs",
        "--exclude=lab-core",
        "--exclude=labgrade",
        "--exclude=labmutants",
        "--exclude=labdocs",
    ];
    let only_of_command = &crates(&["--package=raft-labs"], "normal") - &crates(&others, "normal");
    assert_eq!(&only_of_command - &unoptimised, BTreeSet::new(), "add these to `profile.release.package`");

    let labs =
        Vec::from_iter(lab_core::course::labs::Package::all().map(|lab| format!("--package={}", lab.name())));
    let of_labs = crates(&Vec::from_iter(labs.iter().map(String::as_str)), "normal,dev");
    assert_eq!(&of_labs & &unoptimised, BTreeSet::new(), "remove these from `profile.release.package`");
}
