//! [`Search`]: reads the tokens of a submission's files, and notes each forbidden use.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

use proc_macro2::{Delimiter, Group, Ident, LineColumn, TokenStream, TokenTree};

use super::{ForbiddenUse, Reason, conditions};

/// The macros that make the compiler read a file.
const INCLUDES: [&str; 3] = ["include", "include_bytes", "include_str"];
/// The attributes that concern the linker.
const SYMBOLS: [&str; 7] =
    ["export_name", "global_allocator", "link_name", "link_section", "no_main", "no_mangle", "panic_handler"];
/// The beginnings of the variables that Cargo sets for each package.
const CARGO_VARIABLES: [&str; 3] = ["CARGO_CRATE_NAME", "CARGO_MANIFEST_", "CARGO_PKG_"];
/// The longest path of an inline module that is followed, in bytes. No file can have a longer one.
const PATH_MAX: usize = 4096;

#[derive(Default)]
pub(super) struct Search {
    /// The modules that each file names, as paths without `.rs` or `/mod.rs`.
    pub(super) modules: BTreeMap<String, Vec<String>>,
    /// The files and the bytes of each `include_str!(..)` that only provides documentation.
    pub(super) included_docs: Vec<(String, Range<usize>)>,
    suspects: Vec<(ForbiddenUse, Condition)>,
    own_macros: BTreeMap<Rc<str>, OwnMacro>,
    /// The words that were seen where a macro could use them to read a file.
    risky_words: BTreeSet<&'static str>,
    /// The file that is being read.
    file: String,
    /// The number of bytes at its beginning that are no code.
    skipped: usize,
    /// A submission could nest groups too deeply for recursion.
    waiting: Vec<(TokenStream, Context)>,
}

/// What the body of one of the student's macros does with its arguments.
#[derive(Default)]
struct OwnMacro {
    /// As in `$name!(..)`.
    calls_argument: bool,
    /// As in `#[$attribute]`.
    makes_attribute: bool,
    declares_module: bool,
}

/// The condition under which a word is forbidden. It is decided when all macros are known.
enum Condition {
    Always,
    /// Unless the student has a macro of the same name.
    IsStandardMacro,
    /// If this macro, which gets the word as an argument, calls its argument.
    IsCalledBy(Rc<str>),
    /// If this macro makes its argument the attribute of a module.
    IsAttributeIn(Rc<str>),
}

/// What surrounds some tokens.
#[derive(Clone, Default)]
struct Context {
    /// The folder of the modules that are declared here.
    folder: Rc<str>,
    /// The macro that is being defined, and the innermost one that is being called.
    defined: Option<Rc<str>>,
    called: Option<Rc<str>>,
    /// Whether this is a `use` of another crate's items.
    is_import: bool,
    /// The location of the string, if the tokens come from one.
    string: Option<LineColumn>,
}

impl Context {
    fn is_in_macro(&self) -> bool {
        self.defined.is_some() || self.called.is_some()
    }
}

impl Search {
    pub(super) fn read(&mut self, file: &str, text: &str) {
        file.clone_into(&mut self.file);
        self.modules.insert(file.to_owned(), Vec::new());
        let folder = match file.rsplit_once('/') {
            Some((folder, "mod.rs" | "lib.rs")) => folder,
            _ => file.trim_end_matches(".rs"),
        };
        let code = without_shebang(text.trim_start_matches('\u{feff}'));
        self.skipped = text.len() - code.len();
        match code.parse() {
            Ok(tokens) => {
                self.waiting.push((tokens, Context { folder: folder.into(), ..Context::default() }))
            }
            Err(error) => {
                let at = error.span().start();
                let line = text.lines().nth(at.line.max(1) - 1).unwrap_or_default();
                let what = line.trim().chars().take(60).collect();
                let found = ForbiddenUse { file: file.to_owned(), at, what, reason: Reason::NotRust };
                self.suspects.push((found, Condition::Always));
            }
        }
        while let Some((tokens, context)) = self.waiting.pop() {
            self.read_tokens(&Vec::from_iter(tokens), context);
        }
    }

    pub(super) fn may_read_files(&self) -> bool {
        let has = |word| self.risky_words.contains(word);
        has("include") || has("path") && has("mod")
    }

    /// The forbidden uses in all files, in their order.
    pub(super) fn into_uses(self) -> Vec<ForbiddenUse> {
        let own = |name: &str| self.own_macros.get(name);
        let is_forbidden = |(found, condition): &(ForbiddenUse, Condition)| match condition {
            Condition::Always => true,
            Condition::IsStandardMacro => own(&found.what).is_none(),
            Condition::IsCalledBy(name) => own(name).is_some_and(|own| own.calls_argument),
            Condition::IsAttributeIn(name) => {
                own(name).is_some_and(|own| own.makes_attribute && own.declares_module)
            }
        };
        let mut uses = Vec::from_iter(self.suspects.into_iter().filter(is_forbidden).map(|(found, _)| found));
        uses.sort_by(|one, other| (&one.file, one.at).cmp(&(&other.file, other.at)));
        uses
    }

    fn read_tokens(&mut self, tokens: &[TokenTree], mut context: Context) {
        let mut position = 0;
        while let Some(token) = tokens.get(position) {
            let (before, after) = (&tokens[..position], &tokens[position + 1..]);
            position += 1;
            match token {
                TokenTree::Ident(word) if word == "use" => {
                    context.is_import =
                        !["crate", "self", "super"].iter().any(|own| is_word(after.first(), own));
                }
                TokenTree::Ident(word) => self.read_word(word, before, after, &context),
                TokenTree::Punct(sign) if sign.as_char() == ';' => context.is_import = false,
                // A macro could drop the condition.
                TokenTree::Group(group) if is_left_out(group, before) && !context.is_in_macro() => {
                    let is_inner = is_sign(before.last(), '!');
                    position += if is_inner { after.len() } else { length_of_item(after) };
                }
                TokenTree::Group(group) if is_attribute(group, before) => {
                    self.read_attribute(group, &context)
                }
                TokenTree::Group(group) => {
                    let inner = inside(before, &context);
                    if let Some(name) = &inner.defined {
                        self.own_macros.entry(name.clone()).or_default();
                    }
                    self.waiting.push((group.stream(), inner));
                }
                TokenTree::Literal(_) if context.is_in_macro() => self.read_string_in_macro(token),
                TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
        }
    }

    fn read_word(&mut self, word: &Ident, before: &[TokenTree], after: &[TokenTree], context: &Context) {
        let arguments = match after {
            [TokenTree::Punct(sign), TokenTree::Group(arguments), ..] if sign.as_char() == '!' => {
                Some(arguments)
            }
            _ => None,
        };
        if is_sign(before.last(), '$') {
            self.note_in_macro(context, |own| own.calls_argument |= arguments.is_some());
        }
        let suspect = match name(word).as_str() {
            // Any macro could put the keyword in front of a block, and the compiler's lint skips other crates' macros.
            "unsafe" if word == "unsafe" && !is_pointer_type(after) => {
                Some((Reason::Unsafe, Condition::Always))
            }
            "global_asm" => Some((Reason::Unsafe, Condition::Always)),
            "env" => arguments.and_then(first_string).and_then(|variable| {
                let is_set = CARGO_VARIABLES.iter().any(|beginning| variable.starts_with(beginning));
                (!is_set).then_some((Reason::Variable, Condition::IsStandardMacro))
            }),
            "path" if context.is_in_macro() => {
                self.risky_words.insert("path");
                context.called.clone().map(|called| (Reason::Path, Condition::IsAttributeIn(called)))
            }
            "mod" if word == "mod" => {
                self.read_module(after, context);
                None
            }
            name if INCLUDES.contains(&name) => {
                self.read_include(arguments, after, context).map(|condition| (Reason::Include, condition))
            }
            _ => None,
        };
        if let Some((reason, condition)) = suspect {
            self.suspect(word, reason, condition, context);
        }
    }

    fn read_module(&mut self, after: &[TokenTree], context: &Context) {
        if context.is_in_macro() {
            self.risky_words.insert("mod");
            self.note_in_macro(context, |own| own.declares_module = true);
        } else if let [TokenTree::Ident(module), TokenTree::Punct(_), ..] = after {
            let path = format!("{}/{}", context.folder, name(module));
            self.modules.entry(self.file.clone()).or_default().push(path);
        }
    }

    /// Reads the name of one of the [`INCLUDES`], which has `arguments` if it is a call.
    fn read_include(
        &mut self,
        arguments: Option<&Group>,
        after: &[TokenTree],
        context: &Context,
    ) -> Option<Condition> {
        if arguments.is_some() || context.is_import || context.is_in_macro() {
            self.risky_words.insert("include");
        }
        match arguments.map(first_string) {
            Some(Some(path)) if path.ends_with(".rs") && self.is_in_sources(&path) => None,
            Some(_) => Some(Condition::IsStandardMacro),
            None if context.is_import => is_word(after.first(), "as").then_some(Condition::Always),
            None => context.called.clone().map(Condition::IsCalledBy),
        }
    }

    /// Reads the brackets of an attribute.
    fn read_attribute(&mut self, brackets: &Group, context: &Context) {
        let mut attributes = vec![Vec::from_iter(brackets.stream())];
        while let Some(attribute) = attributes.pop() {
            match &attribute[..] {
                [TokenTree::Punct(_), ..] => self.note_in_macro(context, |own| own.makes_attribute = true),
                [TokenTree::Ident(word), TokenTree::Group(arguments)] if name(word) == "cfg_attr" => {
                    if context.is_in_macro() || !conditions::is_false(arguments.stream()) {
                        attributes.extend(conditions::list(arguments.stream()));
                    }
                    continue;
                }
                [TokenTree::Ident(word), _, TokenTree::Ident(value), _, TokenTree::Group(file)]
                    if word == "doc"
                        && value == "include_str"
                        && !context.is_in_macro()
                        && context.string.is_none() =>
                {
                    let (start, end) = (value.span().byte_range().start, file.span().byte_range().end);
                    self.included_docs.push((self.file.clone(), self.skipped + start..self.skipped + end));
                    continue;
                }
                [TokenTree::Ident(word), rest @ ..] if name(word) == "path" => {
                    self.risky_words.extend(["path", "mod"]);
                    if !rest.get(1).and_then(string).is_some_and(|path| self.is_in_sources(&path)) {
                        self.suspect(word, Reason::Path, Condition::Always, context);
                    }
                }
                [TokenTree::Ident(word), TokenTree::Group(arguments)] if name(word) == "serde" => {
                    self.read_code_in_strings(arguments, context);
                }
                [TokenTree::Ident(word), ..] if SYMBOLS.contains(&name(word).as_str()) => {
                    self.suspect(word, Reason::Symbol, Condition::Always, context);
                }
                _ => {}
            }
            self.waiting.push((attribute.into_iter().collect(), context.clone()));
        }
    }

    /// Serde compiles the strings in its attributes, except those that are only names or messages.
    fn read_code_in_strings(&mut self, arguments: &Group, context: &Context) {
        const TEXTS: [&str; 5] = ["alias", "content", "expecting", "rename", "tag"];
        let mut settings = conditions::list(arguments.stream());
        while let Some(setting) = settings.pop() {
            match setting.last() {
                _ if TEXTS.iter().any(|key| is_word(setting.first(), key)) => {}
                Some(TokenTree::Group(inner)) => settings.extend(conditions::list(inner.stream())),
                Some(value) => {
                    let at = context.string.or(Some(value.span().start()));
                    let code = string(value).and_then(|text| text.parse().ok());
                    self.waiting.extend(code.map(|code| (code, Context { string: at, ..context.clone() })));
                }
                None => {}
            }
        }
    }

    /// A macro could make any string the value of one of serde's attributes, and so code.
    fn read_string_in_macro(&mut self, literal: &TokenTree) {
        let text = string(literal).unwrap_or_default();
        let has = |parts: &[&str]| parts.iter().all(|part| text.contains(part));
        if has(&["include", "!"]) || has(&["#", "path", "mod"]) {
            self.risky_words.insert("include");
        }
    }

    /// Whether a path that begins at the current file stays in its `src`.
    fn is_in_sources(&self, path: &str) -> bool {
        let mut depth = self.file.split_once("/src/").map_or(0, |(_, within)| within.matches('/').count());
        for part in path.split('/') {
            match (part, depth) {
                ("..", 0) => return false,
                ("..", _) => depth -= 1,
                ("." | "", _) => {}
                _ => depth += 1,
            }
        }
        !path.starts_with('/')
    }

    /// Changes what is known of the macro that is being defined, if there is one.
    fn note_in_macro(&mut self, context: &Context, change: impl FnOnce(&mut OwnMacro)) {
        if let Some(name) = &context.defined {
            change(self.own_macros.entry(name.clone()).or_default());
        }
    }

    fn suspect(&mut self, word: &Ident, reason: Reason, condition: Condition, context: &Context) {
        let at = context.string.unwrap_or(word.span().start());
        self.suspects
            .push((ForbiddenUse { file: self.file.clone(), at, what: name(word), reason }, condition));
    }
}

/// The context in a group that follows the tokens `before`.
fn inside(before: &[TokenTree], outer: &Context) -> Context {
    let mut inner = outer.clone();
    match before {
        [.., rules, TokenTree::Punct(_), TokenTree::Ident(word)] if is_word(Some(rules), "macro_rules") => {
            inner.defined = Some(name(word).into());
        }
        [.., TokenTree::Ident(word), TokenTree::Punct(sign)]
            if sign.as_char() == '!' && !is_keyword(word) =>
        {
            inner.called = Some(name(word).into());
        }
        [.., keyword, TokenTree::Ident(word)]
            if is_word(Some(keyword), "mod") && outer.folder.len() < PATH_MAX =>
        {
            inner.folder = format!("{}/{}", outer.folder, name(word)).into();
        }
        _ => {}
    }
    inner
}

/// Whether a `!` after this word negates what follows.
fn is_keyword(word: &Ident) -> bool {
    ["break", "if", "in", "match", "return", "while"].iter().any(|keyword| word == keyword)
}

fn is_attribute(group: &Group, before: &[TokenTree]) -> bool {
    let before = if is_sign(before.last(), '!') { &before[..before.len() - 1] } else { before };
    group.delimiter() == Delimiter::Bracket && is_sign(before.last(), '#')
}

/// Whether this is an attribute that removes its item in the grader.
fn is_left_out(group: &Group, before: &[TokenTree]) -> bool {
    is_attribute(group, before)
        && match &Vec::from_iter(group.stream())[..] {
            [TokenTree::Ident(word), TokenTree::Group(condition)] if word == "cfg" => {
                conditions::is_false(condition.stream())
            }
            // Also `tokio::test`.
            [TokenTree::Ident(word)] | [_, _, TokenTree::Punct(_), TokenTree::Ident(word), ..] => {
                word == "test"
            }
            _ => false,
        }
}

/// The number of tokens that surely belong to the first item, statement or field.
fn length_of_item(tokens: &[TokenTree]) -> usize {
    let mut is_function = false;
    for (position, token) in tokens.iter().enumerate() {
        match token {
            TokenTree::Ident(word) if word == "fn" => {
                is_function |= matches!(tokens.get(position + 1), Some(TokenTree::Ident(_)));
            }
            TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => return position + 1,
            // In the head of a function, a comma separates generic parameters.
            TokenTree::Punct(sign) if sign.as_char() == ';' || sign.as_char() == ',' && !is_function => {
                return position + 1;
            }
            _ => {}
        }
    }
    tokens.len()
}

/// Whether the tokens after `unsafe` make it the type of a pointer to a function, which safe code may hold.
fn is_pointer_type(after: &[TokenTree]) -> bool {
    let after = match after {
        [word, TokenTree::Literal(_), rest @ ..] | [word, rest @ ..] if is_word(Some(word), "extern") => rest,
        _ => after,
    };
    is_word(after.first(), "fn") && matches!(after.get(1), Some(TokenTree::Group(_)))
}

/// The compiler skips a first line such as `#!/usr/bin/env cargo`.
fn without_shebang(text: &str) -> &str {
    match text.strip_prefix("#!/") {
        Some(rest) if !rest.starts_with(['*', '/']) => rest.trim_start_matches(|character| character != '\n'),
        _ => text,
    }
}

/// The name of an identifier. `r#include` is `include`.
fn name(word: &Ident) -> String {
    word.to_string().trim_start_matches("r#").to_owned()
}

fn is_word(token: Option<&TokenTree>, text: &str) -> bool {
    matches!(token, Some(TokenTree::Ident(word)) if word == text)
}

fn is_sign(token: Option<&TokenTree>, sign: char) -> bool {
    matches!(token, Some(TokenTree::Punct(punct)) if punct.as_char() == sign)
}

/// The value of a string literal, without quotes and escapes.
fn string(token: &TokenTree) -> Option<String> {
    let TokenTree::Literal(literal) = token else { return None };
    syn::parse_str::<syn::LitStr>(&literal.to_string()).ok().map(|text| text.value())
}

fn first_string(arguments: &Group) -> Option<String> {
    string(&arguments.stream().into_iter().next()?)
}
