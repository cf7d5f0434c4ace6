"""Describes the present interface of a workspace: the facts about its public items, and which parts are internal."""

import re
from collections import defaultdict
from dataclasses import dataclass, field, replace

from crates import Crates, Export, Item, Json, Unreadable, tagged
from listing import REQUIRES, SAME_AS, Listing, only, part_name
from marks import InternalModules, Marks, has_mark
from signatures import Signatures, outside_name

# The compiler implements these, but a stable program cannot name them.
UNSTABLE_TRAITS = ("Freeze", "UnsafeUnpin", "TrivialClone")
# A release may add a rule, so the lengths of the tables of rules are not promised.
NUMBER_OF_RULES = re.compile(r"(?<=^\[&labrecord::rules::Rule; )\d+")
COMMON_MODULES = ("clone", "cmp", "default", "fmt", "hash", "marker", "panic")
# The kinds of items that have an identity. A function may be replaced by another with its signature.
TYPES = ("struct", "enum", "trait")
PATH = re.compile(r"\w+(?:::\w+)+")


@dataclass(frozen=True)
class Part:
    location: str
    is_internal: bool
    is_impl: bool = False


@dataclass
class Interface:
    # Includes the internal items.
    listing: Listing = field(default_factory=lambda: defaultdict(set))
    parts: dict[str, Part] = field(default_factory=dict)
    # The names of the internal types and traits.
    internal_types: set[str] = field(default_factory=set)
    # The members that a user of an item must name: those of an exhaustive type, and the required ones of a trait.
    required: dict[str, list[str]] = field(default_factory=dict)

    def internal_types_in(self, text: str) -> set[str]:
        return self.internal_types.intersection(PATH.findall(text))

    def internal_needs(self, part: str) -> list[str]:
        """The internal items without which a program cannot use this part."""
        facts = " ".join(fact for facts in only(self.listing, {part}).values() for fact in facts)
        members = {member for member in self.required.get(part, []) if self.parts[member].is_internal}
        return sorted(self.internal_types_in(facts) | members)

    def without_internal(self) -> Listing:
        return only(self.listing, {name for name, part in self.parts.items() if not part.is_internal})


def interface_of(crates: Crates, modules: InternalModules, earlier: Listing) -> Interface:
    """An item with several paths is listed under the one that it has in `earlier`, so it may move or be renamed."""
    try:
        return Lister(crates, Marks(crates, modules), earlier).interface
    except (Unreadable, KeyError, TypeError, ValueError, AttributeError) as error:
        version = max(crate.format for crate in crates.by_name.values())
        raise Unreadable(f"staff/interface cannot read this in rustdoc's format {version}: {error!r}") from error


def is_exhaustive(item: Item) -> bool:
    return "non_exhaustive" not in item.json["attrs"]


class Lister:
    def __init__(self, crates: Crates, marks: Marks, earlier: Listing) -> None:
        self.marks = marks
        self.interface = Interface()
        self.names: dict[Item, str] = {}
        exports = list(crates.exports())
        internal = self.internal_exports(exports)
        was_listed = {name for name, facts in earlier.items() if any(not fact.startswith(SAME_AS) for fact in facts)}

        def rank(export: Export) -> tuple[bool, bool, bool, bool, int, str]:
            path, item = export.path, export.item
            parts = path.split("::")
            is_renamed = item.is_described and parts[-1] != item.json["name"]
            return path not in was_listed, export in internal, parts[0] != item.crate.name, is_renamed, len(parts), path

        exports.sort(key=rank)
        for export in exports:
            if export.item.is_described:
                self.names.setdefault(export.item, export.path)
            elif export.item.definition[0] in crates.by_name:
                raise Unreadable(f"the definition of {export.path} is missing")
        self.find_internal_types(crates, {export.path for export in internal})
        for export in exports:
            self.add_export(export, export in internal, Signatures(crates, self.names, export.item.crate))
        for crate in crates.by_name.values():
            for item in crate.root.parts(list(map(int, crate.index))):
                if item.is_described and item.kind == "impl" and item.inner["blanket_impl"] is None:
                    self.add_impl(item, Signatures(crates, self.names, crate))

    def internal_exports(self, exports: list[Export]) -> set[Export]:
        """The paths that lead through a mark, and all paths of an item that its own crate exports only in that way."""
        marked = {export for export in exports if any(map(self.marks.cover, export.route))}
        at_home = {export for export in exports if export.route[0].crate is export.item.crate}
        items = {export.item for export in at_home & marked} - {export.item for export in at_home - marked}
        return marked | {export for export in exports if export.item in items}

    def find_internal_types(self, crates: Crates, internal_paths: set[str]) -> None:
        for item in crates.definitions.values():
            # A signature can also mention a type that has no public path.
            name = self.names.get(item) or outside_name(item)
            if item.kind in TYPES and (name in internal_paths or self.marks.cover(item)):
                self.interface.internal_types.add(name)

    def declare(self, name: str, part: Part) -> None:
        """Items in different namespaces or `impl` blocks can share a name. It is internal only if all of them are."""
        if name not in self.interface.parts or not part.is_internal:
            self.interface.parts[name] = part

    def add_export(self, export: Export, is_internal: bool, write: Signatures) -> None:
        path, item = export.path, export.item
        if not item.is_described or (item.kind in TYPES and self.names[item] != path):
            self.interface.listing[path].add(SAME_AS + (self.names.get(item) or outside_name(item)))
            declaration = next((step for step in export.route if step.kind == "use"), item)
            self.declare(path, Part(declaration.location, is_internal))
        else:
            self.add_item(path, item, is_internal, write)

    def add_item(self, name: str, item: Item, is_internal: bool, write: Signatures, condition: str = "") -> None:
        self.declare(name, Part(item.location, is_internal))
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
                facts = [f"struct{generics}", *self.of_fields(name, item, is_internal, write)]
            case "variant":
                value = [f"= {inner['discriminant']['value']}"] if inner["discriminant"] else []
                facts = ["variant", *value, *self.of_fields(name, item, is_internal, write)]
            case "enum":
                facts = [f"enum{generics}"]
                variants = self.add_members(name, item.parts(inner["variants"]), is_internal, write)
                if is_exhaustive(item):
                    facts.append(f"only the variants {', '.join(variants)}")
                    self.interface.required[name] = [f"{name}::{variant}" for variant in variants]
            case "trait":
                members = self.add_members(name, item.parts(inner["items"]), is_internal, write)
                required = sorted(member for member in members if is_required(members[member]))
                self.interface.required[name] = [f"{name}::{member}" for member in required]
                facts = [
                    f"{'unsafe ' * inner['is_unsafe']}trait{generics}: [{write.bounds(inner['bounds'])}]",
                    " ".join([REQUIRES, *required]),
                    *["dyn compatible"] * inner["is_dyn_compatible"],
                ]
            case kind:
                raise Unreadable(f"{name} is of the unknown kind `{kind}`")
        self.interface.listing[name].update(fact + condition for fact in facts)

    def add_members(
        self, owner: str, items: list[Item], is_internal: bool, write: Signatures, condition: str = ""
    ) -> dict[str, Item]:
        members = {item.json["name"]: item for item in items}
        for name, member in members.items():
            self.add_item(f"{owner}::{name}", member, is_internal or has_mark(member), write, condition)
        return members

    def of_fields(self, owner: str, item: Item, is_internal: bool, write: Signatures) -> list[str]:
        """The facts about the fields of a struct or a variant. Also declares the fields."""
        shape, content = tagged(item.inner["kind"])
        if content is None:
            return ["no fields"] * is_exhaustive(item)
        numbers: list[Json] = content if shape == "tuple" else content["fields"]
        has_private = None in numbers if shape == "tuple" else content["has_stripped_fields"]
        public = item.parts([number for number in numbers if number is not None])
        fields = {member.json["name"]: member for member in public}
        facts = [f".{name}: {write.type(member.inner)}" for name, member in fields.items()]
        for name, member in fields.items():
            self.declare(f"{owner}.{name}", Part(member.location, is_internal or has_mark(member)))
        if is_exhaustive(item) and not has_private:
            self.interface.required[owner] = [f"{owner}.{name}" for name in fields]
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
            is_internal = self.marks.cover(item) or bool(self.interface.internal_types_in(target))
            self.add_members(owner, members, is_internal, write, condition)
            return
        trait = write.path(inner["trait"])
        for module in COMMON_MODULES:
            trait = trait.removeprefix(f"std::{module}::")
        if not inner["is_negative"] and trait not in UNSTABLE_TRAITS:
            types = [member for member in members if member.kind == "assoc_type"]
            values = sorted(f", {member.json['name']} = {write.type(member.inner['type'])}" for member in types)
            fact = f"impl {trait}{condition}{''.join(values)}"
            self.interface.listing[owner].add(fact)
            # A trait's implementation applies everywhere, so its module does not matter.
            is_internal = has_mark(item) or bool(self.interface.internal_types_in(f"{owner} {fact}"))
            self.declare(part_name(owner, fact), Part(item.location, is_internal, is_impl=True))


def is_required(member: Item) -> bool:
    """Whether each implementation of a trait must define this member."""
    return not member.inner[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[member.kind]]
