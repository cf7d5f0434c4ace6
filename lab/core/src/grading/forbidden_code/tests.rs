use std::path::Path;

use super::*;
use crate::starter::student_files::student_dirs;

fn found(files: &[(&str, &str)]) -> (ForbiddenCode, Files) {
    let mut files =
        Files::from_iter(files.iter().map(|(name, text)| (name.to_string(), text.as_bytes().into())));
    (ForbiddenCode::find(&mut files), files)
}

fn in_library(text: &str) -> ForbiddenCode {
    found(&[("raft/src/lib.rs", text)]).0
}

#[test]
fn forbidden_code_is_found() {
    for (text, what) in [
        ("fn f() { unsafe { g() } }", "unsafe"),
        ("unsafe extern \"C\" { safe fn _exit(code: i32) -> !; }", "unsafe"),
        ("unsafe extern \"C\" fn f() {}", "unsafe"),
        ("#[unsafe(no_mangle)] pub extern \"C\" fn nanosleep() {}", "unsafe"),
        ("macro_rules! m { ($a:tt) => { { { unsafe { $a } } } } }", "unsafe"),
        ("#[cfg(not(test))] fn f() { unsafe {} }", "unsafe"),
        ("#[cfg(any(test, debug_assertions))] fn f() { unsafe {} }", "unsafe"),
        ("#[cfg(test)] fn f() {} fn g() { unsafe {} }", "unsafe"),
        ("drops_attributes! { #[cfg(test)] fn f() { unsafe {} } }", "unsafe"),
        ("#!/bin/sh /*\nfn f() { unsafe {} } // */", "unsafe"),
        ("#[serde(bound = \"\\x75nsafe\")] struct S;", "unsafe"),
        ("#[serde(bound(serialize = \"[(); unsafe { 0 }]:\"))] struct S;", "unsafe"),
        ("core::arch::global_asm!(\"nop\");", "global_asm"),
        ("#[cfg_attr(all(), export_name = \"write\")] fn f() {}", "export_name"),
        ("#[link_section = \".init_array\"] static F: fn() = f;", "link_section"),
        ("#[global_allocator] static A: A = A;", "global_allocator"),
        ("const T: &str = include_str!(\"../tests/hidden.rs\");", "include_str"),
        ("const T: &str = r#include_str ! { \"/etc/passwd\" };", "include_str"),
        ("const T: &str = include_str!(\"notes.txt\");", "include_str"),
        ("include!(concat!(\"/etc\", \"/x.rs\"));", "include"),
        ("use std::include_bytes as bytes;", "include_bytes"),
        ("use std::{r#include as x, env};", "include"),
        ("call!(include); macro_rules! call { ($name:ident) => { $name!(\"/x\"); } }", "include"),
        ("#[serde(bound = \"[(); { include_str!(\\\"/x\\\"); 0 }]:\")] struct S;", "include_str"),
        ("const S: &str = env!(\"SECRET\");", "env"),
        ("const S: &str = std::r#env!(\"USER\", \"who?\");", "env"),
        ("#[path = \"../tests/suite.rs\"] mod x;", "path"),
        ("#[r#path = \"a/../../tests/suite.rs\"] mod x;", "path"),
        ("mod a { #![path = \"/etc\"] mod x; }", "path"),
        ("#[cfg_attr(all(), cfg_attr(unix, path = r#\"/x.rs\"#))] mod x;", "path"),
        ("macro_rules! m { ($file:literal) => { #[path = $file] mod x; } }", "path"),
        ("macro_rules! m { ($a:meta) => { #[$a] mod x; } } m!(path = \"/x.rs\");", "path"),
    ] {
        let refusal = in_library(text).refusal().unwrap_or_default();
        assert!(refusal.contains(&format!("`{what}`")), "{text}: {refusal:?}");
    }
}

#[test]
fn harmless_code_is_accepted() {
    for text in [
        "#![forbid(unsafe_code)] //! unsafe include_str!(\"x\") in a comment",
        "#[error(\"it is unsafe to include {0}\")] pub struct S(String);",
        "fn f() { let path = \"raft-debug.txt\"; path = \"other\"; }",
        "fn f() { println!(\"{path}\", path = \"/x\"); }",
        "fn f(env: u8, include: u8, asm: u8) { if env != 1 && include != (2) && asm as u32 != 3 {} }",
        "fn f(include: u8) -> u32 { include as u32 }",
        "use std::env as environment; use crate::flags::include as wanted;",
        "struct S { link_name: u8, no_main: u8, include_str: u8, r#unsafe: u8, f: unsafe extern \"C\" fn() }",
        "#[serde(rename = \"unsafe\", alias = \"include!()\", with = \"r#unsafe\")] struct S;",
        "const NAME: &str = env!(\"CARGO_PKG_NAME\"); const ON: Option<&str> = option_env!(\"DEBUG\");",
        "macro_rules! say { ($($all:tt)*) => { println!($($all)*) } } fn f() { say!(\"{} {}\", include, path) }",
        "macro_rules! env { ($name:literal) => { $name } } const S: &str = env!(\"x\");",
        "include!(\"table.rs\"); #[path = \"impls/a.rs\"] mod a;",
        "#[cfg(test)] mod tests { const T: &str = include_str!(\"../data.txt\"); }",
        "#[cfg(all(windows, debug_assertions))] #[inline] fn f<A, B>() { unsafe {} }",
        "#![cfg_attr(doc, doc = include_str!(\"../README.md\"))]",
        "mod tests { #![cfg(not(unix))] fn f() {} fn g() { unsafe {} } }",
        "#[test] fn a() { include_bytes!(\"../data.bin\"); } #[tokio::test(start_paused = true)] async fn b() { env!(\"X\"); }",
        "\u{feff}fn f() {}\r\n",
    ] {
        assert_eq!(in_library(text).refusal(), None, "{text}");
    }
}

#[test]
fn code_that_could_hide_a_read_from_this_check_is_marked() {
    for (text, may_read_files) in [
        ("macro_rules! m { ($a:tt, $b:tt) => { $a $b (\"/x\"); } } m!(include, !);", true),
        ("macro_rules! m { ($($a:tt),*) => { $($a)* } } m!(#, [path = \"/x\"], mod, x, ;);", true),
        ("bound_of_serde!(\"[(); include!(\\\"/x\\\")]:\");", true),
        ("mod a; fn f(include: u8, path: u8) { if !(include > 0) { println!(\"{}\", path) } }", false),
    ] {
        let found = in_library(text);
        assert_eq!((found.refusal(), found.may_read_files), (None, may_read_files), "{text}");
    }
}

#[test]
fn documentation_from_another_file_is_left_out() {
    let text = "\u{feff}// 中文\n#![doc = include_str!(\n\"../README.md\")]\nfn f() {}";
    let (found, files) = found(&[("raft/src/lib.rs", text)]);
    assert_eq!((found.refusal(), found.may_read_files), (None, false));
    let expected = format!("\u{feff}// 中文\n#![doc = \"\"{:11}\n{:15}]\nfn f() {{}}", "", "");
    assert_eq!(String::from_utf8_lossy(&files["raft/src/lib.rs"]), expected);
}

#[test]
fn the_solution_and_the_starter_are_accepted() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    for top in [root.join("staff/handout"), root] {
        let names = student_dirs().flat_map(|dir| crate::sources::below(&top, dir).unwrap());
        let mut files =
            Files::from_iter(names.map(|name| (name.clone(), std::fs::read(top.join(name)).unwrap().into())));
        let before = files.clone();
        assert_eq!(ForbiddenCode::find(&mut files).refusal(), None);
        assert!(files.len() > 20 && files == before);
    }
}

#[test]
fn the_first_line_of_a_refusal_tells_syntax_errors_from_forbidden_code() {
    let broken = in_library("fn f() {\n    if true {\n}\n").refusal().unwrap();
    assert_eq!(broken, "The code cannot be read as Rust from raft/src/lib.rs:1:8 on: `fn f() {`");
    let forbidden = in_library("fn f() {\n    unsafe {}\n}").refusal().unwrap();
    let expected =
        "It contains code that is not allowed in a submission:\nraft/src/lib.rs:2:5: `unsafe`: the labs";
    assert!(forbidden.starts_with(expected), "{forbidden}");
}

#[test]
fn only_the_labs_that_build_a_crate_are_refused_for_it() {
    let refused = |file: &str| {
        let found = found(&[(file, "fn half_written( {")]).0;
        ["ping", "raft", "membership", "kvraft"]
            .map(|name| found.refusal_of(Package::named(name).unwrap()).is_some())
    };
    assert_eq!(refused("kvraft/src/lib.rs"), [false, false, false, true]);
    assert_eq!(refused("raft/src/lib.rs"), [false, true, true, true]);
}

#[test]
fn files_that_are_not_compiled_may_contain_anything() {
    let (found, files) = found(&[
        ("raft/src/lib.rs", "mod a { mod b; mod old {} } #[cfg(test)] mod tests; m!(hidden);"),
        ("raft/src/a/b.rs", "mod c;"),
        ("raft/src/a/b/c/mod.rs", "unsafe"),
        ("raft/src/b.rs", "fn half_written( {"),
        ("raft/src/old.rs", "unsafe"),
        ("raft/src/tests.rs", "unsafe"),
        ("raft/src/hidden.rs", "unsafe"),
        ("raft/src/main.rs", "fn main( {"),
        ("raft/src/bin/demo.rs", "no Rust"),
        ("kvraft/src/lib.rs", "mod old;"),
    ]);
    assert_eq!(Vec::from_iter(found.uses.iter().map(|found| &found.file)), ["raft/src/a/b/c/mod.rs"]);
    for name in ["b", "old", "tests", "hidden"] {
        let text = String::from_utf8_lossy(&files[&format!("raft/src/{name}.rs")]).into_owned();
        assert!(text.starts_with(&format!("compile_error!(\"raft/src/{name}.rs:1:")), "{text}");
    }
    assert!(!files.keys().any(|name| is_program(name)));
}

#[test]
fn deep_nesting_and_many_uses_are_handled() {
    for (open, close) in [("(", ")"), ("mod a {", "}"), ("#[cfg(not(", "))]")] {
        assert_eq!(in_library(&(open.repeat(20_000) + &close.repeat(20_000))).refusal(), None);
    }
    assert_eq!(in_library(&"unsafe ".repeat(1000)).refusal().unwrap().lines().count(), 1 + SHOWN_MAX);
}
