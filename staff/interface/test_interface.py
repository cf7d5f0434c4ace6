"""Tries the check on two releases of a small workspace, with the installed rustdoc. Each case is a module."""

import hashlib
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from crates import Crates, Unreadable
from interface import interface_of
from listing import Listing, read
from marks import InternalModules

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

# `@` stands for a mark. Each case has a source, the text that the second release replaces, and the parts that fail.
MARK = '#[doc(hidden)] #[doc = "Text."] #[doc = " Internal: may change."]'
UNDECIDED = {
    "function": ("", "", "pub fn f() {}", "f"),
    "only_hidden": ("", "", "#[doc(hidden)] pub fn f() {}", "f"),
    "only_notice": ("", "", "/** Internal: may change. */ pub fn f() {}", "f"),
    "notice_within_line": ("", "", "/** Not Internal: no. */ #[doc(hidden)] pub fn f() {}", "f"),
    "new_type": ("", "", "pub struct S { pub a: u8 } impl S { pub fn f() {} }", "S S.a S::f"),
    "new_module": ("", "", "pub mod m { @ pub fn f() {} }", "m"),
    "method": ("pub struct S; impl S {}", "{}", "{ pub fn f() {} @ pub fn g() {} }", "S::f"),
    "other_impl": ("pub struct S;", ";", "; @ impl S { pub fn g() {} } impl S { pub fn f() {} }", "S::f"),
    "field": ("#[non_exhaustive] pub struct S { pub a: u8 }", "u8", "u8, pub b: u8", "S.b"),
    "beside_private_field": ("pub struct S { a: u8 }", "u8", "u8, pub b: u8", "S.b"),
    "variant": ("#[non_exhaustive] pub enum E { A }", "A", "A, B(u8)", "E::B E::B.0"),
    "variant_field": ("pub enum E { #[non_exhaustive] A { a: u8 } }", "u8", "u8, b: u8", "E::A.b"),
    "provided_method": ("pub trait T {}", "{}", "{ fn f(&self) {} }", "T::f"),
    "new_path": ("pub struct S;", ";", "; pub use S as Other;", "Other"),
    "foreign_path": ("", "", "pub use std::fmt::Debug;", "Debug"),
    "one_path_of_two": ("", "", "pub struct S; @ pub use S as Other;", "S"),
}
INTERNAL = {
    "marked_function": ("", "", "@ pub fn f() {}", ""),
    "marked_module": ("", "", "@ pub mod m { pub mod n { pub struct S(pub u8); impl S { pub fn f() {} } } }", ""),
    "private_module": ("", "", "@ mod m { pub mod n { pub struct S; } } pub use m::n::S;", ""),
    "marked_type": ("", "", "@ #[derive(Clone)] pub struct S { pub a: u8 } impl S { pub fn f() {} }", ""),
    "marked_enum": ("", "", "@ pub enum E { A { a: u8 } } pub use E::A;", ""),
    "marked_trait": ("pub struct S;", ";", "; @ pub trait T { fn f(&self); } impl T for S { fn f(&self) {} }", ""),
    "marked_impl": ("pub struct S;", ";", "; @ impl S { pub fn f() {} pub const C: u8 = 0; }", ""),
    "marked_field": ("#[non_exhaustive] pub struct S { pub a: u8 }", "u8", "u8, @ pub b: u8", ""),
    "marked_variant": ("#[non_exhaustive] pub enum E { A }", "A", "A, @ B { b: u8 }", ""),
    "marked_method": ("pub trait T {}", "{}", "{ @ fn f(&self) {} }", ""),
    "marked_use": ("", "", "mod m { pub struct S; impl S { pub fn f() {} } } @ pub use m::S;", ""),
    "marked_glob": ("", "", "mod m { pub fn f() {} } @ pub use m::*;", ""),
    "used": ("", "", "@ pub mod m { pub fn f() {} pub fn g() {} } pub use m::f as h; pub use m::*;", ""),
    "used_from_base": ("", "", "pub use base::{Marked, MarkedAtUse};", ""),
    "second_path": ("pub struct S; pub fn f(_: S) {}", ";", "; @ pub mod a { pub use super::S; }", ""),
    "without_path": ("", "", "mod m { @ pub struct U; impl U { pub fn f() {} } } @ pub fn f(_: m::U) {}", ""),
    "new_impls": ("pub struct S;", "pub struct S;", "#[derive(Clone)] pub struct S; impl Copy for S {}", ""),
}
ESCAPING = {
    "old_function": ("pub fn f() {}", "pub", "@ pub", "f"),
    "old_module": ("pub mod m { pub fn f() {} }", "pub mod", "@ pub mod", "m m::f"),
    "old_field": ("#[non_exhaustive] pub struct S { pub a: u8 }", "pub a", "@ pub a", "S.a"),
    "old_method": ("pub struct S; impl S { pub fn f() {} }", "impl", "@ impl", "S::f"),
    "old_path": ("pub use base::One;", "pub", "@ pub", "One"),
    "moved_inside": ("pub fn f() {}", "pub fn f() {}", "@ mod m { pub fn f() {} } pub use m::f;", "f"),
}
# Each case has a new source, the parts that are listed, and those among them that fail.
EXPOSING = {
    "argument": ("@ pub struct I; pub fn f(_: Option<&I>) {}", "f", "f"),
    "alias": ("@ pub struct I; type A = I; pub fn f(_: A) {}", "f", "f"),
    "bound": ("@ pub trait I {} pub fn f<A: I>() {}", "f", "f"),
    "field": ("@ pub struct I; pub struct S { pub a: I }", "S S.a", "S.a"),
    "no_path": ("@ mod m { pub struct Unnamed; } pub fn f(_: m::Unnamed) {}", "f", "f"),
    "exhaustive_enum": ("pub enum E { A, @ B }", "E E::A", "E"),
    "exhaustive_struct": ("pub struct S { @ pub a: u8 }", "S", "S"),
    "required_method": ("pub trait T { @ fn f(&self); }", "T", "T"),
    "open_enum": ("#[non_exhaustive] pub enum E { A, @ B }", "E E::A", ""),
    "similar_name": ("@ pub struct I; pub struct It; pub fn f(_: It) {}", "It f", ""),
}


def listing_of(file: Path) -> Listing:
    return interface_of(Crates([file]), InternalModules([]), {}).listing


def modules(sources: dict[str, str]) -> str:
    return "\n".join(f"pub mod {name} {{ {source} }}" for name, source in sources.items())


def paths(case: str, names: str) -> set[str]:
    return {f"top::{case}::{name}" for name in names.split()}


class InWorkspace(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.tree = Path(directory.name)
        self.listing = self.tree / "listing.tsv"

    def run_on(self, source: str, *options: str, base: str = BASE) -> subprocess.CompletedProcess[str]:
        (self.tree / "Cargo.toml").write_text('[workspace]\nresolver = "3"\nmembers = ["base", "top"]')
        for name, text, dependencies in [("base", base, ""), ("top", source, 'base.path = "../base"')]:
            (self.tree / name / "src").mkdir(parents=True, exist_ok=True)
            (self.tree / name / "src/lib.rs").write_text(f"#![allow(unused)]\n{text.replace('@', MARK)}")
            manifest = f'[package]\nname = "{name}"\nedition = "2024"\n[dependencies]\n{dependencies}'
            (self.tree / name / "Cargo.toml").write_text(manifest)
        script = Path(__file__).with_name("check_interface")
        command = [str(script), f"--tree={self.tree}", *options]
        variables = os.environ | {"CARGO_TARGET_DIR": str(self.tree / "target")}
        return subprocess.run(command, env=variables, capture_output=True, text=True, check=False)


class Comparison(InWorkspace):
    def check(self, source: str, *options: str, base: str = BASE) -> subprocess.CompletedProcess[str]:
        return self.run_on(source, f"--listing={self.listing}", *options, base=base)

    def test_exactly_the_breaking_changes_are_named(self) -> None:
        def release(changed: set[str]) -> str:
            sources = {}
            for name, (source, old, new) in (BREAKING | HARMLESS).items():
                self.assertIn(old, source)
                sources[name] = source.replace(old, new) if name in changed else source
            return modules(sources)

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
                listing_of(file)

    def test_the_library_may_move_its_shared_pointers(self) -> None:
        types = "std::sync::Arc<u8>, std::sync::Weak<u8>, std::rc::Rc<u8>, std::rc::Weak<u8>"
        self.check(f"pub fn f(_: ({types})) {{}}", "--write")
        file = self.tree / "target/doc/top.json"
        for arc, rc in [('"sync"', '"rc"'), ('"rcs","arc"', '"rcs","rc"')]:
            text = re.sub(r'\["alloc",("sync"|"rcs","arc"),', f'["alloc",{arc},', file.read_text())
            file.write_text(re.sub(r'\["alloc",("rc"|"rcs","rc"),', f'["alloc",{rc},', text))
            self.assertIn(f'["alloc",{arc},"Arc"]', file.read_text())
            self.assertIn(types, str(listing_of(file)))

    def test_a_damaged_listing_is_refused(self) -> None:
        self.assertRaises(Unreadable, read, self.listing)
        for wrong in [b"", b"0 items\n", b"a\tmod\nb\tmod\n", b"a\tmod\n2 items\n", b"a mod\n1 items\n", b"\xff"]:
            self.listing.write_bytes(wrong)
            self.assertRaises(Unreadable, read, self.listing)


class Promise(InWorkspace):
    def release(self, source: str) -> None:
        """Makes this source the baseline, with an empty list."""
        written = self.run_on(source, f"--listing={self.tree / 'released.tsv'}", "--write")
        self.assertEqual(written.returncode, 0, written.stderr)
        (self.tree / "promised.tsv").write_text("0 items\n")
        self.set_list()

    def set_list(self, *names: str) -> None:
        (self.tree / "promised.txt").write_text("\n".join(["# For hidden tests.", "", *names]))

    def expect(self, failures: dict[str, set[str]], source: str, *options: str, base: str = BASE) -> str:
        """Each key of `failures` is a part of the advice for these names. Nothing else may fail."""
        ended = self.run_on(source, f"--promise={self.tree}", *options, base=base)
        self.assertEqual(ended.returncode, 1 if failures else 0, ended.stdout + ended.stderr)
        sections = [section.split("FAILED: ") for section in ended.stdout.split("\n\n") if "FAILED: " in section]
        self.assertEqual(len(sections), len(failures), ended.stdout)
        for (items, advice), (words, names) in zip(sections, failures.items(), strict=True):
            self.assertIn(words, advice)
            self.assertEqual({line for line in items.splitlines() if not line.startswith(" ")}, names)
        return ended.stdout

    def test_a_new_item_must_be_marked_and_an_old_one_must_not(self) -> None:
        cases = UNDECIDED | INTERNAL | ESCAPING

        def source(*changed: str) -> str:
            edits = {name: (text, old, new if name in changed else old) for name, (text, old, new, _) in cases.items()}
            return modules({name: text.replace(old, new, 1) for name, (text, old, new) in edits.items()})

        def failing(table: dict[str, tuple[str, str, str, str]]) -> set[str]:
            return {path for name, (*_, names) in table.items() for path in paths(name, names)}

        self.release(source())
        base = BASE + "@ pub struct Marked; mod m { pub struct MarkedAtUse; } @ pub use m::MarkedAtUse;"
        self.expect({}, source(*INTERNAL), base=base)
        failures = {"Remove the mark": failing(ESCAPING), "neither internal nor listed": failing(UNDECIDED)}
        said = self.expect(failures, source(*cases), base=base)
        for advice in ["top::function::f\n    at top/src/lib.rs:2\n", "pub(crate)", "#[doc(hidden)]", "promised.txt"]:
            self.assertIn(advice, said)

    def test_the_file_of_a_marked_module_may_extend_an_old_type(self) -> None:
        self.release("pub struct S;")
        text = "//! Internal: may change.\nimpl crate::S { pub fn f() {} } #[macro_export] macro_rules! m { () => {} }"
        (self.tree / "top/src/more.rs").write_text(text)
        self.expect({}, "pub struct S; #[doc(hidden)] mod more;")
        self.expect({"neither internal nor listed": {"top::S::f", "top::m"}}, "pub struct S; mod more;")

    def test_a_listed_item_is_recorded_and_then_protected(self) -> None:
        self.release("pub struct Old;")
        baseline = (self.tree / "released.tsv").read_text()
        source = "#[derive(Debug, Default)] pub struct Old; #[derive(Clone)] pub struct S { pub a: u8 } @ pub fn f() {}"
        names = {"top::S", "top::S.a", "top::Old impl Debug"}
        self.expect({"neither internal nor listed": {"top::S", "top::S.a"}}, source, "--write")
        self.set_list(*names)
        self.expect({"not recorded": names}, source)
        self.expect({}, source, "--write")
        record = (self.tree / "promised.tsv").read_text()
        # What nobody has listed may change, and stays out of the record.
        free = source.replace(", Default", "").replace("f()", "g()").replace("Clone", "Clone, Copy")
        self.expect({}, free, "--write")
        broken = source.replace("Debug, ", "").replace("Clone", "").replace("u8", "u16")
        said = self.expect({"have changed": {"top::Old", "top::S"}}, broken, "--write")
        self.assertEqual(re.findall("was: (.*)", said), ["impl Debug", ".a: u8", "impl Clone"])
        self.set_list("top::S", "top::f", "top::typo")
        failures = {"Remove the mark": {"top::f"}, "name no public item": {"top::typo"}, "lines back": {"top::S.a"}}
        self.expect(failures, source, "--write")
        files = [(self.tree / name).read_text() for name in ("released.tsv", "promised.tsv")]
        self.assertEqual(files, [baseline, record])

    def test_a_listed_item_must_not_depend_on_an_internal_one(self) -> None:
        self.release(modules(dict.fromkeys(EXPOSING, "")))
        self.set_list(*(path for name, (_, listed, _) in EXPOSING.items() for path in paths(name, listed)))
        failing = {path for name, (*_, names) in EXPOSING.items() for path in paths(name, names)}
        source = modules({name: text for name, (text, *_) in EXPOSING.items()})
        self.assertIn("internal: top::argument::I\n", self.expect({"depend on internal": failing}, source, "--write"))

    def test_a_listed_type_does_not_bring_its_internal_implementations(self) -> None:
        self.release("")
        self.set_list("top::S")
        source = "pub struct S; @ pub trait T {} impl T for S {} @ impl Drop for S { fn drop(&mut self) {} }"
        self.expect({}, source, "--write")
        self.expect({}, "pub struct S;")

    def test_the_baseline_is_closed(self) -> None:
        self.release("")
        baseline = self.tree / "released.tsv"
        before = baseline.read_text()
        ended = self.run_on("pub fn f() {}", f"--promise={self.tree}", f"--listing={baseline}", "--write")
        self.assertEqual((ended.returncode, baseline.read_text()), (2, before))
        self.assertIn("is closed", ended.stderr)

    def test_our_baseline_is_that_of_its_release(self) -> None:
        text = Path(__file__).with_name("released.tsv").read_text(encoding="utf-8")
        digest = hashlib.sha256(text.encode()).hexdigest()[:16]
        self.assertEqual(digest, "252f64516af5b924", "released.tsv never changes: add an item to promised.txt instead")


if __name__ == "__main__":
    unittest.main()
