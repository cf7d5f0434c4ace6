"""A listing has the facts about each public item on which a program may rely. A later release may only add facts.

Some additions break a program, so a fact excludes them: "only the fields", "only the variants" and "requires only".
A line of the file is a name and its facts, with tabs between them.
"""

import re
from collections import defaultdict
from dataclasses import replace
from pathlib import Path

from crates import Crates, Item, Json, Unreadable, tagged
from signatures import Signatures, outside_name

Listing = dict[str, set[str]]

SAME_AS = "same as "
REQUIRES = "requires only:"
# The compiler implements these, but a stable program cannot name them.
UNSTABLE_TRAITS = ("Freeze", "UnsafeUnpin", "TrivialClone")
# A release may add a rule, so the lengths of the tables of rules are not promised.
NUMBER_OF_RULES = re.compile(r"(?<=^\[&labrecord::rules::Rule; )\d+")
COMMON_MODULES = ("clone", "cmp", "default", "fmt", "hash", "marker", "panic")


def text_of(listing: Listing) -> str:
    lines = ["\t".join([name, *sorted(facts)]) for name, facts in sorted(listing.items())]
    return "\n".join([*lines, f"{len(lines)} items", ""])


def read(file: Path) -> Listing:
    try:
        lines = file.read_text(encoding="utf-8").splitlines()
    except (OSError, ValueError) as error:
        raise Unreadable(f"{file}: {error}") from error
    listing: Listing = {}
    for number, line in enumerate(lines[:-1], 1):
        name, *facts = line.split("\t")
        if not facts:
            raise Unreadable(f"{file}:{number}: expected a name, a tab and a fact")
        listing[name] = set(facts)
    if not listing or lines[-1] != f"{len(listing)} items":
        raise Unreadable(f"{file} is incomplete: its last line must count its items")
    return listing


def breaks(earlier: Listing, present: Listing) -> dict[str, str]:
    """Describes each item that has lost a fact."""
    found = {}
    for name, facts in sorted(earlier.items()):
        now = present.get(name, set())
        if lost := sorted(fact for fact in facts if not holds(fact, now)):
            gained = sorted(now - facts) if now else ["gone"]
            found[name] = "".join([f"    was: {fact}\n" for fact in lost] + [f"    now: {fact}\n" for fact in gained])
    return found


def holds(fact: str, facts: set[str]) -> bool:
    if fact.startswith(REQUIRES):
        return any(other.startswith(REQUIRES) and set(other.split()) <= set(fact.split()) for other in facts)
    return fact in facts


def listing_of(crates: Crates, earlier: Listing) -> Listing:
    """An item with several paths is listed under the one that it has in `earlier`, so it may move or be renamed."""
    try:
        return Lister(crates, earlier).listing
    except (Unreadable, KeyError, TypeError, ValueError, AttributeError) as error:
        version = max(crate.format for crate in crates.by_name.values())
        raise Unreadable(f"staff/interface cannot read this in rustdoc's format {version}: {error!r}") from error


def is_exhaustive(item: Item) -> bool:
    return "non_exhaustive" not in item.json["attrs"]


class Lister:
    def __init__(self, crates: Crates, earlier: Listing) -> None:
        self.crates = crates
        self.listing: Listing = defaultdict(set)
        self.names: dict[Item, str] = {}
        was_listed = {name for name, facts in earlier.items() if any(not fact.startswith(SAME_AS) for fact in facts)}

        def rank(export: tuple[str, Item]) -> tuple[bool, bool, bool, int, str]:
            path, item = export
            parts = path.split("::")
            is_renamed = item.is_described and parts[-1] != item.json["name"]
            return path not in was_listed, parts[0] != item.crate.name, is_renamed, len(parts), path

        exports = sorted(crates.exports(), key=rank)
        for path, item in exports:
            if item.is_described:
                self.names.setdefault(item, path)
            elif item.definition[0] in crates.by_name:
                raise Unreadable(f"the definition of {path} is missing")
        for path, item in exports:
            # Only types and traits have an identity. A function may be replaced by another with its signature.
            if not item.is_described or (item.kind in ("struct", "enum", "trait") and self.names[item] != path):
                self.listing[path].add(SAME_AS + (self.names.get(item) or outside_name(item)))
            else:
                self.add_item(path, item, Signatures(crates, self.names, item.crate))
        for crate in crates.by_name.values():
            for item in crate.root.parts(list(map(int, crate.index))):
                if item.is_described and item.kind == "impl" and item.inner["blanket_impl"] is None:
                    self.add_impl(item, Signatures(crates, self.names, crate))

    def add_item(self, name: str, item: Item, write: Signatures, condition: str = "") -> None:
        inner = item.inner
        generics = "".join(write.generics(inner)) if isinstance(inner, dict) and "generics" in inner else ""
        match item.kind:
            case "module":
                facts = ["mod"]
            case "macro":
                # Rustdoc shows the pattern of each rule, without its body.
                rules = "".join(inner.split()).partition("{")[2].split("=>{...};")[:-1]
                facts = ["macro", *(f"takes {rule}" for rule in rules)]
            case "function":
                facts = [write.function(inner), *["const"] * inner["header"]["is_const"]]
            case "constant" | "assoc_const":
                facts = ["const " + NUMBER_OF_RULES.sub("_", write.type(inner["type"]))]
            case "static":
                facts = [f"static {'mut ' * inner['is_mutable']}{write.type(inner['type'])}"]
            case "type_alias":
                facts = [f"type{generics} = {write.type(inner['type'])}"]
            case "assoc_type":
                facts = [f"type{generics}: [{write.bounds(inner['bounds'])}]"]
            case "struct":
                facts = [f"struct{generics}", *self.of_fields(item, write)]
            case "variant":
                value = [f"= {inner['discriminant']['value']}"] if inner["discriminant"] else []
                facts = ["variant", *value, *self.of_fields(item, write)]
            case "enum":
                facts = [f"enum{generics}"]
                variants = self.add_members(name, item.parts(inner["variants"]), write)
                if is_exhaustive(item):
                    facts.append(f"only the variants {', '.join(variants)}")
            case "trait":
                members = self.add_members(name, item.parts(inner["items"]), write)
                facts = [
                    f"{'unsafe ' * inner['is_unsafe']}trait{generics}: [{write.bounds(inner['bounds'])}]",
                    " ".join([REQUIRES, *sorted(member for member in members if is_required(members[member]))]),
                    *["dyn compatible"] * inner["is_dyn_compatible"],
                ]
            case kind:
                raise Unreadable(f"{name} is of the unknown kind `{kind}`")
        self.listing[name].update(fact + condition for fact in facts)

    def add_members(self, owner: str, items: list[Item], write: Signatures, condition: str = "") -> dict[str, Item]:
        members = {item.json["name"]: item for item in items}
        for name, member in members.items():
            self.add_item(f"{owner}::{name}", member, write, condition)
        return members

    def of_fields(self, item: Item, write: Signatures) -> list[str]:
        """The facts about the fields of a struct or a variant."""
        shape, content = tagged(item.inner["kind"])
        if content is None:
            return ["no fields"] * is_exhaustive(item)
        numbers: list[Json] = content if shape == "tuple" else content["fields"]
        has_private = None in numbers if shape == "tuple" else content["has_stripped_fields"]
        public = item.parts([number for number in numbers if number is not None])
        fields = {field.json["name"]: write.type(field.inner) for field in public}
        facts = [f".{name}: {text}" for name, text in fields.items()]
        if is_exhaustive(item) and not has_private:
            names = ", ".join(sorted(fields))
            facts.append(f"only the fields ({names})" if shape == "tuple" else f"only the fields {{{names}}}")
        return facts

    def add_impl(self, item: Item, write: Signatures) -> None:
        inner = item.inner
        target = write.type(inner["for"])
        owner = target.partition("<")[0]
        write = replace(write, values={"Self": target})
        condition = (f" for {target.replace(owner, '_', 1)}" if target != owner else "") + write.generics(inner)[1]
        members = item.parts(inner["items"])
        if inner["trait"] is None:
            self.add_members(owner, members, write, condition)
            return
        trait = write.path(inner["trait"])
        for module in COMMON_MODULES:
            trait = trait.removeprefix(f"std::{module}::")
        if not inner["is_negative"] and trait not in UNSTABLE_TRAITS:
            types = [member for member in members if member.kind == "assoc_type"]
            values = sorted(f", {member.json['name']} = {write.type(member.inner['type'])}" for member in types)
            self.listing[owner].add(f"impl {trait}{condition}{''.join(values)}")


def is_required(member: Item) -> bool:
    """Whether each implementation of a trait must define this member."""
    return not member.inner[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[member.kind]]
