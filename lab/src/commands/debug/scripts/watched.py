"""Reads a value again and again, and tells which words of memory must be watched for its next change.

A value may move, as when its vector is replaced. So these words include the collections on its path, and each
reading follows the path anew.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field

import gdb

import rust_values
from rust_values import READ_ERRORS, UNREADABLE, code, fields, layers, length_of, peel, pointer_of, variant
from travel import Traveller, read_number
from value_paths import Found, child, content, walk

# Processors watch four aligned words.
WATCHPOINTS, WORD = 4, 8
# A list that needs more characters is shown by its last item.
SHORT = 40
ABSENT = "(absent)"


@dataclass
class Reading:
    """A value at one moment. Two readings are equal if their values are."""

    text: str = ABSENT
    # The bytes of its numbers and strings, because the text is rounded and shortened.
    exact: list[bytes] = field(default_factory=list)
    # The contents of its own watched words.
    contents: list[int] = field(default_factory=list, compare=False)
    # The words to watch, and how many watchpoints the value needs at least.
    words: list[int] = field(default_factory=list, compare=False)
    needed: int = field(default=0, compare=False)
    # Whether the value can change without a write to a watched word.
    is_partial: bool = field(default=False, compare=False)


def words_at(value: gdb.Value | None) -> list[int]:
    if value is None or value.address is None:
        return []
    start = int(value.address)
    return list(range(start - start % WORD, start + value.type.sizeof, WORD))


def reference_in(value: gdb.Value) -> gdb.Value | None:
    """The pointer, if the value is a reference, a `Box` or an `Arc`."""
    return next((it for it in layers(value) if code(it) == gdb.TYPE_CODE_PTR), None)


def discriminant(value: gdb.Value) -> list[int]:
    """The words that tell the variant, if the value is an enum with data."""
    tags = [it for it in value.type.fields() if it.artificial] if variant(value) is not None else []
    return [word for it in tags for word in words_at(value[it])]


def is_large_enum(value: gdb.Value) -> bool:
    return variant(value) is not None and value.type.sizeof > 2 * WORD


def add_parts(value: gdb.Value, reading: Reading) -> list[int]:
    """Adds a value's words and bytes to a reading. Returns those words that are only pointers to items."""
    if (length := length_of(value)) is not None:
        reading.words += words_at(length) + words_at(pointer_of(value))
        reading.exact.append(rust_values.bytes_of(value) or b"")
        reading.is_partial = True
        return words_at(pointer_of(value))
    if is_large_enum(value):
        reading.words += discriminant(value)
        reading.is_partial = True
    elif code(value) == gdb.TYPE_CODE_STRUCT:
        reading.words += discriminant(value)
        # The state of a lock is no part of the value.
        parts = (peel(it) if reference_in(it) is None else reference_in(it) for it in fields(value).values())
        return [word for it in parts if it is not None for word in add_parts(it, reading)]
    elif (items := rust_values.sequence(value)) is not None and value.type.sizeof <= WATCHPOINTS * WORD:
        return [word for at in range(items[1]) for word in add_parts(value[at], reading)]
    elif value.type.sizeof:
        reading.words += words_at(value)
        reading.exact.append(rust_values.memory_of(value))
        reading.is_partial |= code(value) in (gdb.TYPE_CODE_PTR, gdb.TYPE_CODE_UNION)
    return []


class Watched:
    """A path from an anchor: a value that stays at its address."""

    def __init__(self, found: Found, traveller: Traveller) -> None:
        self.traveller, path = traveller, found.path()
        values = walk(found.root, found.steps, traveller.formatter())
        # The variable itself is often a handle on a short-lived stack.
        direct = next((at for at, step in enumerate(found.steps) if step[0] == "["), len(found.steps)) + 1
        kinds = ([rust_values.library_type(it) for it in layers(value)] for value in values[:direct])
        shared = next((at for at, its in enumerate(kinds) if "Arc" in its), None)
        self.is_shared, start = shared is not None, shared or 0
        anchor = peel(values[start])
        if anchor.address is None:
            raise gdb.GdbError(f"`{path}` is not in memory here.")
        is_borrowed = any(name.startswith(("labrpc::", "test_cluster::")) for name in found.callers)
        if start == 0 and anchor.address == found.root.address and is_borrowed:
            raise gdb.GdbError(f"`{found.name}` lives only in this call. Name a part of the server's state.")
        self.address, self.steps = int(anchor.address), found.steps[start:]
        # The type of a value that gdb has read knows only the present variants of its enums.
        self.type = gdb.lookup_type(rust_values.type_name(anchor)) if fields(anchor) else anchor.type
        now = self.read()
        if now.text in (UNREADABLE, ABSENT) or traveller.formatter().is_opaque(peel(found.value)):
            raise gdb.GdbError(f"The debugger cannot read `{path}`, so it cannot list its changes.")
        if now.needed > WATCHPOINTS:
            raise gdb.GdbError(f"`{path}` is too large for the processor to watch. Name one of its fields.")

    def read(self) -> Reading:
        reading, formatter = Reading(), self.traveller.formatter()
        pointers: list[int] = []
        lengths: list[int] = []
        further: list[int] = []
        own: dict[int, int] = {}
        try:
            value = gdb.Value(self.address).cast(self.type.pointer()).dereference()
            for step in self.steps:
                for layer in passed_by(value, step):
                    further[:0] = discriminant(peel(layer)) + words_at(reference_in(layer))
                    if (length := length_of(content(layer))) is not None:
                        pointers[:0], lengths[:0] = words_at(pointer_of(content(layer))), words_at(length)
                if (inner := child(value, step, formatter)) is None:
                    break
                value = inner
            else:
                further += words_at(reference_in(value))
                optional = add_parts(peel(value), reading)
                reading.needed = len({*reading.words, *pointers} - {*optional})
                own, reading.text = {it: read_number(it) for it in reading.words}, self.text(value)
        except READ_ERRORS:
            # This is usual in the middle of a write.
            reading.text, reading.is_partial = UNREADABLE, True
        # If we cannot see every change of a value, we prefer to see it replaced or removed.
        first = list(own)[: 2 if reading.is_partial else None]
        words = list(dict.fromkeys([*first, *pointers, *lengths, *own, *further]))
        reading.words = words[:WATCHPOINTS]
        reading.contents = [own[it] for it in reading.words if it in own]
        reading.is_partial |= len(words) > WATCHPOINTS
        return reading

    def text(self, value: gdb.Value) -> str:
        """The value on one line. Of a long list or a large enum, it shows the part that we watch."""
        inner, formatter = peel(value), self.traveller.formatter()
        if is_large_enum(inner):
            return rust_values.type_name(content(inner)).rsplit("::", 1)[-1]
        text = formatter.format(value, "")
        items = rust_values.sequence(inner)
        if items is not None and items[1] > 1 and len(text) > SHORT and text.startswith("["):
            last = self.traveller.formatter().format((items[0] + items[1] - 1).dereference(), "")
            text = f"[.. {items[1] - 1} more, {last}]"
        return re.sub(r"\n *", " ", re.sub(r",?\n *([\])}])", r" \1", text))


def passed_by(value: gdb.Value, step: str) -> list[gdb.Value]:
    """The value, and those inside it that a step passes without naming them, as in `Some(Log(vector))`."""
    inner = fields(content(value))
    return [value, *passed_by(inner["0"], step)] if list(inner) == ["0"] and step != ".0" else [value]
