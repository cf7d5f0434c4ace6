"""Finds the items that are marked as internal: by `#[doc(hidden)]`, and a line of documentation with `Internal:`."""

import re
from collections.abc import Iterable

from crates import Crate, Crates, Item

HIDDEN = {"other": "#[doc(hidden)]"}
NOTICE = re.compile(r"^\s*Internal:", re.MULTILINE)


def has_mark(item: Item) -> bool:
    return item.is_described and HIDDEN in item.json["attrs"] and NOTICE.search(item.json["docs"] or "") is not None


class InternalModules:
    """The marked modules and those inside them. Private ones count too, so the crates must describe private items."""

    def __init__(self, crates: Iterable[Crate]) -> None:
        self.paths: set[tuple[str, ...]] = set()
        self.files: set[str] = set()
        for crate in crates:
            self.search(crate.root, (), None)

    def search(self, module: Item, outer: tuple[str, ...], outer_file: str | None) -> None:
        path, file = (*outer, module.json["name"]), module.file
        if has_mark(module) or outer in self.paths:
            self.paths.add(path)
            if file is not None and file != outer_file:
                self.files.add(file)
        for item in module.parts(module.inner["items"]):
            if item.is_described and item.kind == "module":
                self.search(item, path, file)

    def contain(self, item: Item) -> bool:
        # Rustdoc does not say which module has an `impl` or an exported macro, so we go by the file.
        return item.file in self.files or (item.has_definition and item.definition[:-1] in self.paths)


class Marks:
    def __init__(self, crates: Crates, modules: InternalModules) -> None:
        self.crates = crates
        self.modules = modules

    def cover(self, item: Item) -> bool:
        """Whether the item has a mark, or the module or the enum that defines it."""
        if not item.is_described:
            return False
        enum = self.crates.definitions.get((item.definition[:-1], "enum")) if item.kind == "variant" else None
        return has_mark(item) or self.modules.contain(item) or (enum is not None and self.cover(enum))
