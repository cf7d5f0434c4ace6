//! Searches a submission for forbidden code, token by token, as the compiler reads it.
//!
//! The compiler refuses most of it anyway, because the labs' crates forbid unsafe code, and the sandboxs stop
//! the rest. This check comes first because it says in plain words what is wrong and where, before anything
//! is compiled. It looks at tokens, so comments and strings may contain anything, and a macro cannot hide a
//! forbidden word. It is strict where that only costs the student a renamed variable, and the message says
//! so.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use proc_macro2::{Delimiter, Ident, LineColumn, Literal, TokenStream, TokenTree};

use crate::starter::Files;

/// A location in the code for which a submission is refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ForbiddenUse {
    file: String,
    at: LineColumn,
    what: String,
    why: &'static str,
}

/// The reason for refusing a submission with these violations. The first line is complete by itself, for tables.
pub(crate) fn refusal(violations: &[ForbiddenUse]) -> String {
    let (broken, forbidden): (Vec<_>, Vec<_>) =
        violations.iter().partition(|violation| violation.why == NOT_RUST);
    let broken = broken.iter().map(|ForbiddenUse { file, at, what, .. }| {
        format!("The code cannot be read as Rust from {file}:{}:{} on: `{what}`", at.line, at.column + 1)
    });
    let heading =
        (!forbidden.is_empty()).then(|| "It contains code that is not allowed in a submission:".to_owned());
    let lines = broken.chain(heading).chain(forbidden.iter().map(ToString::to_string));
    lines.collect::<Vec<_>>().join("\n")
}

impl fmt::Display for ForbiddenUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ForbiddenUse { file, at, what, why } = self;
        write!(f, "{file}:{}:{}: `{what}`: {why}", at.line, at.column + 1)
    }
}

/// For example because a brace is missing.
const NOT_RUST: &str = "from here on the file cannot be read as Rust";
const UNSAFE: &str =
    "the labs are written in safe Rust; there is no unsafe code, and no call into C, in a submission";
const SYMBOL: &str =
    "a submission must not define symbols for the linker; if this is a name of yours, choose another";
const INCLUDE: &str =
    "a submission must not read files into itself; if this is a name of yours, choose another";
const ENVIRONMENT: &str = "a submission must not read the grader's environment while it is compiled";
const PATH: &str = "a module lies where its name says; move the file instead of naming a path";
/// The maximum number of violations in a message.
const VIOLATIONS_MAX: usize = 20;

/// Words that are forbidden everywhere, because no submission needs them, after the reasons.
const WORDS: [(&str, &[&str]); 4] = [
    (UNSAFE, &["unsafe", "global_asm", "naked_asm"]),
    (
        SYMBOL,
        &[
            "no_mangle",
            "export_name",
            "link_section",
            "link_name",
            "global_allocator",
            "panic_handler",
            "no_main",
        ],
    ),
    (INCLUDE, &["include_str", "include_bytes"]),
    (ENVIRONMENT, &["option_env", "CARGO_MANIFEST_DIR", "RUSTC_BOOTSTRAP"]),
];

/// Words that are only forbidden before `!`, or before `as`, which could give the macro another name.
const MACROS: [(&str, &[&str]); 3] = [(INCLUDE, &["include"]), (ENVIRONMENT, &["env"]), (UNSAFE, &["asm"])];

/// Returns all forbidden code in the files, in order, including text that is not valid Rust.
///
/// Cargo does not compile a file that no `mod` names, so such a file may contain anything, for example an
/// older version or an unfinished one. If it contains forbidden code, this function replaces it by a
/// `compile_error!`, in case a macro generates the `mod`.
pub(crate) fn check(files: &mut Files) -> Vec<ForbiddenUse> {
    let mut violations = Vec::new();
    let mut modules = BTreeMap::new();
    for (file, bytes) in files.iter() {
        let text = String::from_utf8_lossy(bytes);
        let mut look = Search { file, within: None, violations: Vec::new(), modules: BTreeSet::new() };
        match text.parse::<TokenStream>() {
            Ok(tokens) => look.at(tokens),
            Err(error) => {
                let what = text.lines().nth(error.span().start().line.max(1) - 1).unwrap_or_default().trim();
                let what = what.chars().take(60).collect();
                look.violations.push(ForbiddenUse {
                    file: file.clone(),
                    at: error.span().start(),
                    what,
                    why: NOT_RUST,
                });
            }
        }
        modules.insert(file.clone(), look.modules);
        violations.extend(look.violations);
    }
    let used = used(&modules);
    for violation in violations.iter().filter(|violation| !used.contains(&violation.file)) {
        let text = format!("compile_error!({:?});\n", violation.to_string());
        files.insert(violation.file.clone(), text.into_bytes().into());
    }
    violations.retain(|violation| used.contains(&violation.file));
    violations.truncate(VIOLATIONS_MAX);
    violations
}

/// The files that are compiled. `modules` contains the modules that each file names. In doubt, a file counts
/// as compiled.
fn used(modules: &BTreeMap<String, BTreeSet<String>>) -> BTreeSet<String> {
    let mut used = BTreeSet::new();
    loop {
        let named: BTreeSet<&str> = used.iter().flat_map(|file| &modules[file]).map(String::as_str).collect();
        let is_used = |file: &&String| {
            let within = file.split_once("/src/").map_or(file.as_str(), |(_, within)| within);
            // Cargo finds these files without a `mod`.
            matches!(within, "lib.rs" | "main.rs")
                || within.starts_with("bin/")
                || within
                    .trim_end_matches(".rs")
                    .trim_end_matches("/mod")
                    .split('/')
                    .all(|module| named.contains(module))
        };
        let now: BTreeSet<String> = modules.keys().filter(is_used).cloned().collect();
        if now == used {
            return used;
        }
        used = now;
    }
}

struct Search<'a> {
    file: &'a str,
    /// The location of the string that is being searched.
    within: Option<LineColumn>,
    violations: Vec<ForbiddenUse>,
    /// The names that follow `mod`.
    modules: BTreeSet<String>,
}

impl Search<'_> {
    /// Searches a token stream and all groups in it. Does not use recursion, because a submission could nest
    /// groups too deeply.
    fn at(&mut self, tokens: TokenStream) {
        let mut waiting = vec![tokens];
        while let Some(tokens) = waiting.pop() {
            let tokens: Vec<_> = tokens.into_iter().collect();
            for (place, token) in tokens.iter().enumerate() {
                let next = tokens.get(place + 1);
                match token {
                    TokenTree::Ident(word) => self.at_word(word, next, tokens.get(place + 2)),
                    TokenTree::Group(group) => {
                        let before = place.checked_sub(1).map(|before| &tokens[before]);
                        let attribute = is_punct(before, '#') || is_punct(before, '!');
                        if attribute && group.delimiter() == Delimiter::Bracket {
                            self.at_attribute(group.stream());
                        }
                        waiting.push(group.stream());
                    }
                    TokenTree::Punct(_) | TokenTree::Literal(_) => {}
                }
            }
        }
    }

    fn at_word(&mut self, word: &Ident, next: Option<&TokenTree>, after: Option<&TokenTree>) {
        let text = word.to_string();
        if let ("mod", Some(TokenTree::Ident(module))) = (text.as_str(), next) {
            self.modules.insert(module.to_string().trim_start_matches("r#").to_owned());
        }
        let known = |table: &[(&'static str, &[&str])]| {
            table.iter().find(|(_, words)| words.contains(&text.as_str())).map(|(why, _)| *why)
        };
        let renamed = matches!(next, Some(TokenTree::Ident(word)) if word == "as");
        let named_path = text == "path"
            && is_punct(next, '=')
            && matches!(after, Some(TokenTree::Literal(literal)) if string(literal).is_some());
        let why = known(&WORDS)
            .or_else(|| known(&MACROS).filter(|_| is_punct(next, '!') || renamed))
            .or(named_path.then_some(PATH));
        if let Some(why) = why {
            let at = self.within.unwrap_or(word.span().start());
            self.violations.push(ForbiddenUse { file: self.file.to_owned(), at, what: text, why });
        }
    }

    /// Searches strings in serde attributes, because they may contain code.
    fn at_attribute(&mut self, tokens: TokenStream) {
        let mut waiting = vec![tokens];
        let mut of_serde = false;
        while let Some(tokens) = waiting.pop() {
            for token in tokens {
                match token {
                    TokenTree::Ident(word) => of_serde |= word == "serde",
                    TokenTree::Group(group) => waiting.push(group.stream()),
                    TokenTree::Literal(literal) if of_serde && self.within.is_none() => {
                        let code = string(&literal).and_then(|text| text.parse::<TokenStream>().ok());
                        if let Some(code) = code {
                            self.within = Some(literal.span().start());
                            self.at(code);
                            self.within = None;
                        }
                    }
                    TokenTree::Literal(_) | TokenTree::Punct(_) => {}
                }
            }
        }
    }
}

fn is_punct(token: Option<&TokenTree>, sign: char) -> bool {
    matches!(token, Some(TokenTree::Punct(punct)) if punct.as_char() == sign)
}

/// The value of a string literal, without quotes and escapes.
fn string(literal: &Literal) -> Option<String> {
    syn::parse_str::<syn::LitStr>(&literal.to_string()).ok().map(|text| text.value())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::starter::student_files::student_dirs;

    fn violations(text: &str) -> Vec<String> {
        let mut files = Files::from([("raft/src/lib.rs".to_owned(), text.as_bytes().into())]);
        check(&mut files).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn forbidden_code_is_found() {
        for (text, what) in [
            ("fn f() { unsafe { g() } }", "unsafe"),
            ("unsafe extern \"C\" { safe fn _exit(code: i32) -> !; }", "unsafe"),
            ("#[unsafe(no_mangle)] pub extern \"C\" fn nanosleep() {}", "unsafe"),
            ("#[cfg_attr(all(), export_name = \"write\")] fn f() {}", "export_name"),
            ("#[link_section = \".init_array\"] static F: fn() = f;", "link_section"),
            ("core::arch::global_asm!(\"nop\");", "global_asm"),
            ("use core::arch::asm as x;", "asm"),
            ("fn f() { core::arch::asm!(\"nop\") }", "asm"),
            ("const T: &str = include_str!(\"../../tests/hidden.rs\");", "include_str"),
            ("use std::include_bytes as bytes;", "include_bytes"),
            ("include!(\"/etc/passwd\");", "include"),
            ("use std::{include as x, env};", "include"),
            ("const S: &str = env!(\"SECRET\");", "env"),
            ("const S: Option<&str> = option_env!(\"SECRET\");", "option_env"),
            ("#[path = \"../../tests/suite.rs\"] mod x;", "path"),
            ("#[cfg_attr(all(), path = r#\"/x.rs\"#)] mod x;", "path"),
            ("macro_rules! m { ($a:tt) => { { { unsafe { $a } } } } }", "unsafe"),
            ("#[serde(bound = \"[(); { include_str!(\\\"/x\\\"); 0 }]:\")] struct S;", "include_str"),
            ("#[serde(bound = \"\\x75nsafe\")] struct S;", "unsafe"),
            ("#[serde(with = \"r#unsafe_code\", bound = \"unsafe\")] struct S;", "unsafe"),
            ("#[global_allocator] static A: A = A;", "global_allocator"),
        ] {
            let found = violations(text);
            assert!(found.iter().any(|line| line.contains(&format!("`{what}`"))), "{text}: {found:?}");
        }
    }

    #[test]
    fn permitted_code_is_accepted() {
        let text = r##"
            #![forbid(unsafe_code)]
            //! unsafe include_str!("x") in a comment
            /// #[path = "x"], and `unsafe`
            #[derive(Debug, thiserror::Error)]
            #[error("it is unsafe to include {0}")]
            pub struct S(String);
            fn process(path: &str, env: &str) -> String {
                let include = "unsafe { asm!() }";
                let path = path.replace("a", env);
                std::env::var("LAB_LOG").unwrap_or_default();
                if !env.is_empty() && path != "x" { log::info!("unsafe {include}"); }
                r#"include_str!("x")"#.to_owned() + &path
            }
        "##;
        assert_eq!(violations(text), [""; 0]);
    }

    /// Correct solutions and the starter files must not be refused.
    #[test]
    fn the_solution_and_the_starter_are_accepted() {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let dirs = student_dirs().flat_map(|dir| [(*dir).to_owned(), format!("staff/handout/{dir}")]);
        for dir in dirs.chain(["staff/handout/examples".to_owned()]) {
            let mut found = Vec::new();
            crate::tracking::saved_results::collect(&root.join(&dir), &mut found);
            let mut files: Files =
                found.into_iter().map(|(name, text)| (name.replace("/../", "/"), text.into())).collect();
            assert!(!files.is_empty());
            let before = files.clone();
            assert_eq!(check(&mut files), [], "{dir}");
            assert_eq!(files, before, "{dir}");
        }
    }

    #[test]
    fn violations_have_a_location() {
        let found = violations("fn f() {\n    unsafe {}\n}\n");
        assert_eq!(found, [format!("raft/src/lib.rs:2:5: `unsafe`: {UNSAFE}")]);
        let broken = violations("fn f() {\n    \"no end\n}\n");
        assert!(broken.len() == 1 && broken[0].contains("cannot be read as Rust"), "{broken:?}");
    }

    /// Regression test: the class's table described a missing brace as forbidden code.
    #[test]
    fn the_first_line_of_a_refusal_tells_syntax_errors_from_forbidden_code() {
        let refusal = |text: &str| {
            let mut files = Files::from([("raft/src/lib.rs".to_owned(), text.as_bytes().into())]);
            super::refusal(&check(&mut files))
        };
        let broken = refusal("fn f() {\n    if true {\n}\n");
        assert_eq!(broken, "The code cannot be read as Rust from raft/src/lib.rs:1:8 on: `fn f() {`");
        let forbidden = refusal("fn f() { unsafe {} }");
        assert!(forbidden.starts_with(
            "It contains code that is not allowed in a submission:\nraft/src/lib.rs:1:10: `unsafe`"
        ));
    }

    /// Regression test: a half-written file that was not compiled caused the whole submission to be refused.
    #[test]
    fn files_that_are_not_compiled_may_contain_anything() {
        let mut files = Files::new();
        for (name, text) in [
            ("raft/src/lib.rs", "mod a { mod b; } m!(hidden);"),
            ("raft/src/a/b.rs", "mod c;"),
            ("raft/src/a/b/c/mod.rs", "unsafe"),
            ("raft/src/old_raft.rs", "fn half_written( {"),
            ("raft/src/old/a.rs", "mod old; unsafe"),
            ("raft/src/hidden.rs", "unsafe"),
        ] {
            files.insert(name.to_owned(), text.as_bytes().into());
        }
        let violations = check(&mut files);
        assert!(violations.len() == 1 && violations[0].file == "raft/src/a/b/c/mod.rs", "{violations:?}");
        for name in ["old_raft", "old/a", "hidden"] {
            let text = String::from_utf8_lossy(&files[&format!("raft/src/{name}.rs")]).into_owned();
            assert!(text.starts_with(&format!("compile_error!(\"raft/src/{name}.rs:1:")), "{text}");
        }
    }

    #[test]
    fn deep_nesting_and_many_violations_are_handled() {
        let deep = format!("fn f() {{ {}1{} }}", "(".repeat(50_000), ")".repeat(50_000));
        assert_eq!(violations(&deep), [""; 0]);
        assert_eq!(violations(&"unsafe ".repeat(1000)).len(), VIOLATIONS_MAX);
    }
}
