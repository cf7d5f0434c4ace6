"""Tries the check on two releases of a small workspace, with the installed rustdoc. Each case is a module."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from crates import Crates, Unreadable
from listing import listing_of, read

# Each case has a source, and the text that the second release replaces in it.
BREAKING = {
    "new_field": ("pub struct S { pub a: u8 }", "u8", "u8, pub b: u8"),
    "new_private_field": ("pub struct S { pub a: u8 }", "u8", "u8, b: u8"),
    "new_hidden_field": ("pub struct S { pub a: u8 }", "u8", "u8, #[doc(hidden)] pub b: u8"),
    "new_tuple_field": ("pub struct S(pub u8);", "u8", "u8, u8"),
    "moved_tuple_field": ("pub struct S(pub u8, u8);", "pub u8, u8", "u8, pub u8"),
    "no_unit": ("pub struct S;", ";", "{}"),
    "field_type": ("pub struct S { pub a: Vec<u8>, b: u8 }", "<u8>", "<u16>"),
    "non_exhaustive": ("pub struct S { pub a: u8 }", "pub struct", "#[non_exhaustive] pub struct"),
    "new_variant": ("pub enum E { A }", "A", "A, B"),
    "variant_field": ("#[non_exhaustive] pub enum E { A { a: u8 } }", "u8", "u8, b: u8"),
    "required_method": ("pub trait T {}", "{}", "{ fn f(&self); }"),
    "required_type": ("pub trait T {}", "{}", "{ type A; }"),
    "lost_default": ("pub trait T { fn f(&self) {} }", "{}", ";"),
    "supertrait": ("pub trait T {}", "T", "T: Send"),
    "no_dyn": ("pub trait T {}", "{}", "{ fn f<A>(&self) {} }"),
    "argument": ("pub fn f(_: &str) {}", "&", "&'static "),
    "result": ("pub fn f() -> Option<std::io::Error> { None }", "::io", "::fmt"),
    "bound": ("pub fn f<A: Clone>(_: A) {}", "Clone", "Clone + Send"),
    "closure": ("pub fn f(_: impl Fn(u8)) {}", "u8", "u16"),
    "no_const": ("pub const fn f() {}", "const", ""),
    "receiver": ("pub struct S; impl S { pub fn f(&self) {} }", "&", "&mut "),
    "private_method": ("pub struct S; impl S { pub fn f() {} }", "pub fn", "pub(crate) fn"),
    "impl_bound": ("pub struct S<A>(A); impl<A> S<A> { pub fn f() {} }", "impl<A>", "impl<A: Copy>"),
    "lost_derive": ("#[derive(Clone, Debug)] pub struct S;", "Clone,", ""),
    "no_send": ("pub struct S(std::sync::Arc<u8>);", "sync::Arc", "rc::Rc"),
    "array": ("pub const A: [u8; 1] = [0; 1];", "1", "2"),
    "alias": ("type A = u8; pub fn f(_: A) {}", "u8", "u16"),
    "hidden_name": ("pub struct S; #[doc(hidden)] pub use S as Old;", "Old", "Other"),
    "glob": ("mod inner { pub fn f() {} } pub use inner::*;", "f()", "g()"),
    "shadowed_glob": ("pub use base::*;", ";", "; pub struct One;"),
    "other_export": ("pub use base::One as S;", "One", "Two"),
    "other_module": ("pub use base::full as m;", "full", "empty"),
    "macro_rule": ("#[macro_export] macro_rules! macro_rule { ($a:expr) => {}; }", ":expr", ":ident"),
}
HARMLESS = {
    "new_item": ("pub struct S;", "pub struct S;", "#[derive(Clone)] pub struct S; impl S { pub fn f() {} }"),
    "open_struct": ("#[non_exhaustive] pub struct S { pub a: u8 }", "u8", "u8, pub b: u8"),
    "private_struct": ("pub struct S { a: u8 }", "u8", "u16, pub b: u8"),
    "open_enum": ("#[non_exhaustive] pub enum E { A }", "A", "A, B"),
    "provided_method": ("pub trait T { fn f(&self); }", ";", "{} fn g(&self) {}"),
    "argument_name": ("pub fn f(old: u8) {}", "old", "new"),
    "where_clause": ("pub fn f<A: Send + Clone>() {}", ": Send + Clone>()", ">() where A: Clone + Send"),
    "self_type": ("pub struct S; impl S { pub fn f() -> S { S } }", "-> S", "-> Self"),
    "used_alias": ("pub type A<T> = Vec<T>; pub fn f(_: Vec<u8>) {}", "Vec<u8>", "A<u8>"),
    "moved": ("mod old { pub struct S; } pub use old::S; pub fn f(_: S) {}", "old", "new"),
    "renamed": ("pub struct S; pub fn f(_: S) {}", "struct S;", "struct New; #[doc(hidden)] pub use New as S;"),
    "moved_to_base": ("pub struct Moved; pub fn f(_: Moved) {}", "struct ", "use base::"),
    "cycle": ("pub mod a { pub use super::*; } pub use a::*; pub fn f() {}", "{}", "{} pub fn g() {}"),
}
BASE = "mod inner { pub struct One; pub struct Two; } pub use inner::*; pub mod full { pub fn f() {} } pub mod empty {}"


class Check(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.tree = Path(directory.name)
        self.listing = self.tree / "listing.tsv"

    def check(self, source: str, *options: str, base: str = BASE) -> subprocess.CompletedProcess[str]:
        (self.tree / "Cargo.toml").write_text('[workspace]\nresolver = "3"\nmembers = ["base", "top"]')
        for name, text, dependencies in [("base", base, ""), ("top", source, 'base.path = "../base"')]:
            (self.tree / name / "src").mkdir(parents=True, exist_ok=True)
            (self.tree / name / "src/lib.rs").write_text(f"#![allow(unused)]\n{text}")
            manifest = f'[package]\nname = "{name}"\nedition = "2024"\n[dependencies]\n{dependencies}'
            (self.tree / name / "Cargo.toml").write_text(manifest)
        script = Path(__file__).with_name("check_interface")
        command = [str(script), f"--tree={self.tree}", f"--listing={self.listing}", *options]
        variables = os.environ | {"CARGO_TARGET_DIR": str(self.tree / "target")}
        return subprocess.run(command, env=variables, capture_output=True, text=True, check=False)

    def test_exactly_the_breaking_changes_are_named(self) -> None:
        def release(changed: set[str]) -> str:
            modules = []
            for name, (source, old, new) in (BREAKING | HARMLESS).items():
                self.assertIn(old, source)
                modules.append(f"pub mod {name} {{ {source.replace(old, new) if name in changed else source} }}")
            return "\n".join(modules)

        written = self.check(release(set()), "--write")
        self.assertEqual(written.returncode, 0, written.stderr)
        base = BASE + "pub struct Moved;"
        kept = self.check(release(set(HARMLESS)), base=base)
        self.assertEqual(kept.returncode, 0, kept.stdout + kept.stderr)
        broken = self.check(release({*HARMLESS, *BREAKING}), base=base)
        self.assertEqual(broken.returncode, 1, broken.stderr)
        named = {line.split("::")[1] for line in broken.stdout.splitlines() if line.startswith("top::")}
        self.assertEqual(named, set(BREAKING))

    def test_code_that_cannot_be_listed_is_refused(self) -> None:
        for source, reason in [
            ("/// [`Missing`]\npub fn f() {}", "unresolved link"),
            ("pub use std::fmt::*;", "exports unknown items"),
            ("pub union U { pub a: u8 }", "top::U is of the unknown kind `union`"),
        ]:
            ended = self.check(source, "--write")
            self.assertIn(reason, ended.stderr)
            self.assertEqual((ended.returncode, self.listing.exists()), (2, False))

    def test_unknown_json_is_refused(self) -> None:
        self.check("pub struct S { pub a: u8 }", "--write")
        file = self.tree / "target/doc/top.json"
        text = file.read_text()
        for wrong, reason in [
            (text[:-9], "cannot be read"),
            ("[]", "cannot be read"),
            ('{"format_version": 39}', "use Rust 1.95"),
            (text.replace('{"primitive":', '{"novel":'), "unknown kind of type `novel`"),
            (text.replace("has_stripped_fields", "renamed"), "format .*has_stripped_fields"),
        ]:
            file.write_text(wrong)
            with self.assertRaisesRegex(Unreadable, reason):
                listing_of(Crates([file]), {})

    def test_the_library_may_move_its_shared_pointers(self) -> None:
        types = "std::sync::Arc<u8>, std::sync::Weak<u8>, std::rc::Rc<u8>, std::rc::Weak<u8>"
        self.check(f"pub fn f(_: ({types})) {{}}", "--write")
        file = self.tree / "target/doc/top.json"
        for arc, rc in [('"sync"', '"rc"'), ('"rcs","arc"', '"rcs","rc"')]:
            text = re.sub(r'\["alloc",("sync"|"rcs","arc"),', f'["alloc",{arc},', file.read_text())
            file.write_text(re.sub(r'\["alloc",("rc"|"rcs","rc"),', f'["alloc",{rc},', text))
            self.assertIn(f'["alloc",{arc},"Arc"]', file.read_text())
            self.assertIn(types, str(listing_of(Crates([file]), {})))

    def test_a_damaged_listing_is_refused(self) -> None:
        self.assertRaises(Unreadable, read, self.listing)
        for wrong in [b"", b"0 items\n", b"a\tmod\nb\tmod\n", b"a\tmod\n2 items\n", b"a mod\n1 items\n", b"\xff"]:
            self.listing.write_bytes(wrong)
            self.assertRaises(Unreadable, read, self.listing)


if __name__ == "__main__":
    unittest.main()
