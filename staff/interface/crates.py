"""Reads rustdoc's JSON of a workspace's libraries, and finds every path by which a program can name their items."""

import json
import os
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = Any

# The format of Rust 1.95. Later ones are read as long as they have the same fields and no unknown kinds.
FORMAT_MIN = 57
# The former names of renamed items are hidden, and must stay too.
FLAGS = "-Z unstable-options --output-format json --document-hidden-items"
NAMESPACES = {"function": "value", "constant": "value", "static": "value", "macro": "macro"}


class Unreadable(Exception):
    """The input allows no verdict."""


def tagged(value: Json) -> tuple[str, Json]:
    """The name and the content of a variant of one of rustdoc's enums."""
    if isinstance(value, str):
        return value, None
    ((tag, content),) = value.items()
    return tag, content


@dataclass(frozen=True)
class Item:
    """An item, by its number in the JSON of one crate."""

    crate: "Crate"
    number: int

    @property
    def json(self) -> Json:
        return self.crate.index[str(self.number)]

    @property
    def is_described(self) -> bool:
        """False for the items of other crates, and for those that their crate does not export."""
        return str(self.number) in self.crate.index and self.json["crate_id"] == 0

    @property
    def kind(self) -> str:
        return tagged(self.json["inner"])[0] if self.is_described else self.crate.paths[str(self.number)]["kind"]

    @property
    def inner(self) -> Json:
        return tagged(self.json["inner"])[1]

    @property
    def definition(self) -> tuple[str, ...]:
        """The path of its definition, which may lead through private modules."""
        return tuple(self.crate.paths[str(self.number)]["path"])

    @property
    def has_definition(self) -> bool:
        """False for items without a path of their own, such as an `impl` or a `use`."""
        return str(self.number) in self.crate.paths

    @property
    def file(self) -> str | None:
        """None for an item that the compiler has made, such as an implementation of `Send`."""
        return str(self.json["span"]["filename"]) if self.json["span"] else None

    @property
    def location(self) -> str:
        return f"{self.file}:{self.json['span']['begin'][0]}" if self.file else "an unknown line"

    def parts(self, numbers: list[int]) -> list["Item"]:
        return [Item(self.crate, number) for number in numbers]


@dataclass(frozen=True)
class Export:
    """A public path."""

    path: str
    # The modules and the `pub use` declarations through which the path leads, and then its item.
    route: tuple[Item, ...]

    @property
    def item(self) -> Item:
        return self.route[-1]


class Crate:
    def __init__(self, file: Path) -> None:
        try:
            content = json.loads(file.read_bytes())
            self.format: int = content["format_version"]
            if self.format < FORMAT_MIN:
                raise Unreadable(f"{file} has rustdoc's format {self.format}; use Rust 1.95 or later")
            self.index: dict[str, Json] = content["index"]
            self.paths: dict[str, Json] = content["paths"]
            self.root = Item(self, content["root"])
            self.name: str = self.root.json["name"]
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise Unreadable(f"{file} cannot be read as rustdoc's JSON: {error!r}") from error


def document(root: Path, private: bool = False) -> list[Path]:
    """Runs rustdoc on a workspace, either with its lints or with private items. Returns the file of each library."""
    flags = f"{FLAGS} --document-private-items --cap-lints allow" if private else f"{FLAGS} -D warnings"

    def cargo(*arguments: str) -> bytes:
        variables = {"RUSTDOC": str(Path(__file__).resolve().with_name("rustdoc_json")), "RUSTDOCFLAGS": flags}
        command = [*os.environ.get("CARGO", "cargo").split(), *arguments, "--no-deps", "--quiet"]
        ended = subprocess.run(command, cwd=root, env=os.environ | variables, stdout=subprocess.PIPE, check=False)
        if ended.returncode != 0:
            raise Unreadable(f"`cargo {arguments[0]}` has failed in {root}")
        return ended.stdout

    metadata = json.loads(cargo("metadata", "--format-version=1"))
    targets = [target for package in metadata["packages"] for target in package["targets"]]
    names = [target["name"] for target in targets if "lib" in target["kind"]]
    files = [Path(metadata["target_directory"], "doc", f"{name}.json") for name in names]
    # No verdict may rest on the file of an earlier run.
    for file in files:
        file.unlink(missing_ok=True)
    cargo("doc", "--workspace", *["--lib"] * private)
    return files


class Crates:
    """The libraries of one workspace, which export each other's items."""

    def __init__(self, files: list[Path]) -> None:
        self.by_name = {crate.name: crate for crate in map(Crate, files)}
        items = (Item(crate, int(number)) for crate in self.by_name.values() for number in crate.paths)
        self.definitions = {(item.definition, item.kind): item for item in items if item.is_described}

    def resolve(self, crate: Crate, number: int) -> Item:
        """The item as its own crate describes it, if that is one of the workspace."""
        item = Item(crate, number)
        return item if item.is_described else self.definitions.get((item.definition, item.kind), item)

    def exports(self) -> Iterator[Export]:
        for name, crate in self.by_name.items():
            yield from self.below(Export(name, (crate.root,)), ())

    def below(self, export: Export, outer: tuple[Item, ...]) -> Iterator[Export]:
        yield export
        item = export.item
        if item.is_described and item.kind == "module" and item not in outer:
            for (name, _), route in self.members(item, ()).items():
                yield from self.below(Export(f"{export.path}::{name}", export.route + route), (*outer, item))

    def members(self, scope: Item, importers: tuple[Item, ...]) -> dict[tuple[str, str], tuple[Item, ...]]:
        """The routes to the public members of a module or an enum, by name and namespace."""
        if not scope.is_described:
            raise Unreadable(f"`pub use {'::'.join(scope.definition)}::*` exports unknown items; name each of them")
        named: dict[tuple[str, str], tuple[Item, ...]] = {}
        by_glob: dict[tuple[str, str], tuple[Item, ...]] = {}
        for item in scope.parts(scope.inner["items" if scope.kind == "module" else "variants"]):
            if item.kind != "use":
                named[item.json["name"], NAMESPACES.get(item.kind, "type")] = (item,)
                continue
            member = self.resolve(item.crate, item.inner["id"])
            if not item.inner["is_glob"]:
                named[item.inner["name"], NAMESPACES.get(member.kind, "type")] = (item, member)
            elif member not in importers:
                imported = self.members(member, (*importers, scope))
                by_glob |= {key: (item, member, *route) for key, route in imported.items()}
        return by_glob | named
