"""Finds the value that a path such as `state.followers[3].next` names.

A path passes through `Arc`, locks, references and `Some` without naming them. It begins with a variable, or with any
field that can be reached from one.
"""

from __future__ import annotations

import contextlib
import json
import re
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass

import gdb

from rust_values import (
    COLLECTIONS,
    READ_ERRORS,
    UNREADABLE,
    Formatter,
    bytes_of,
    entries,
    fields,
    library_type,
    peel,
    sequence,
    type_name,
    variant,
)
from stacks import Stack, variables

STEP = r'\.\w+|\[(?:"(?:[^"\\]|\\.)*"|[^\]"]+)\]'
# Limits of the search for a field: values in all, and items of one list.
SEARCHED, ITEMS_SEARCHED = 3000, 16
ELSEWHERE = (
    "--print shows the names; --server and --at choose another server and event (in gdb: `vars`, `event N SERVER`).\n"
    "A restart begins with new variables. For the writes before it, choose an event before the crash."
)


@dataclass
class Found:
    """A value, and the way to it from the variable `name`."""

    # The functions of libraries and the harness that have called the code with that variable.
    callers: list[str]
    name: str
    root: gdb.Value
    steps: list[str]
    value: gdb.Value

    def path(self) -> str:
        return self.name + "".join(self.steps)

    def then(self, step: str, value: gdb.Value) -> Found:
        return Found(self.callers, self.name, self.root, [*self.steps, step], value)


def parse(path: str) -> list[str]:
    """Splits a path into steps of the forms `.name` and `[key]`."""
    dotted = "." + path.strip().lstrip("*&")
    if not re.fullmatch(f"(?:{STEP})+", dotted):
        raise gdb.GdbError(f'`{path}` is no path. Write one like state.log[3].term or data["key"].')
    return re.findall(STEP, dotted)


def content(value: gdb.Value) -> gdb.Value:
    """The value without its wrappers, or the present variant of an enum."""
    value = peel(value)
    present = variant(value)
    return value if present is None else present


def child(value: gdb.Value, step: str, formatter: Formatter) -> gdb.Value | None:
    """The field or item of a value, if it exists."""
    value = content(value)
    inner, key = fields(value), step[1:-1].strip()
    if step[0] == "." and step[1:] in inner:
        return inner[step[1:]]
    if step[0] == "[" and (items := sequence(value)) is not None:
        return (items[0] + int(key)).dereference() if key.isdecimal() and int(key) < items[1] else None
    if step[0] == "[" and library_type(value) in COLLECTIONS:
        for index, (its, item) in enumerate(entries(value)):
            if key in ([str(index)] if its is None else names_of(its, formatter)):
                return item
    return child(inner["0"], step, formatter) if list(inner) == ["0"] else None


def names_of(key: gdb.Value, formatter: Formatter) -> list[str]:
    """A key as it is shown, and in full if it is a string."""
    shown, whole = formatter.format(key, ""), bytes_of(peel(key))
    if shown == UNREADABLE:
        raise gdb.MemoryError("a key cannot be read")
    return [shown, json.dumps(whole.decode(errors="replace"), ensure_ascii=False)] if whole else [shown]


def walk(value: gdb.Value, steps: list[str], formatter: Formatter) -> list[gdb.Value]:
    """The value and those after each step, as far as they exist and can be read."""
    values = [value]
    with contextlib.suppress(*READ_ERRORS):
        for step in steps:
            if (inner := child(values[-1], step, formatter)) is None:
                break
            values.append(inner)
    return values


def reachable(roots: list[Found], formatter: Formatter) -> Iterator[Found]:
    """The roots and the values within them, the nearest first."""
    queue = deque(roots)
    seen: set[tuple[int, str]] = set()
    while queue and len(seen) < SEARCHED:
        found = queue.popleft()
        yield found
        try:
            value = content(found.value)
            if (key := identity(value)) in seen:
                continue
            if key is not None:
                seen.add(key)
            if (items := sequence(value)) is not None and items[0].type.target().name != "u8":
                indexes = range(min(items[1], ITEMS_SEARCHED))
                queue.extend(found.then(f"[{index}]", (items[0] + index).dereference()) for index in indexes)
            elif formatter.is_open(value):
                queue.extend(found.then(f".{name}", inner) for name, inner in fields(value).items())
        except READ_ERRORS:
            continue


def identity(value: gdb.Value) -> tuple[int, str] | None:
    try:
        value = peel(value)
        return None if value.address is None else (int(value.address), type_name(value))
    except READ_ERRORS:
        return None


def roots_of(stacks: list[Stack], handles: list[gdb.Value]) -> list[Found]:
    """The readable variables of these stacks, the innermost first, and then a server's handles."""
    roots = []
    for stack in stacks:
        stack.thread.switch()
        for frame in stack.frames:
            named = variables(frame).items()
            roots += [Found(stack.outer, name, it, [], it) for name, it in named if it is not None]
    return roots + [Found([], "self", value, [], value) for value in handles]


def find(path: str, roots: list[Found], formatter: Formatter) -> Found:
    """The nearest value that the path fits."""
    nearest: Found | None = None
    # A variable may stand for an index or a key.
    keys = {f"[{root.name}]": root.value for root in reversed(roots)}
    first, *rest = (f"[{formatter.format(keys[step], '')}]" if step in keys else step for step in parse(path))
    # Prefer the server's state to the fields of a message.
    states = [root for root in roots if root.name == "self"]
    for group in ([root for root in roots if "." + root.name == first], states, roots):
        for found in reachable(group, formatter):
            if [f".{found.name}", *found.steps][-1] != first:
                continue
            for step, value in zip(rest, walk(found.value, rest, formatter)[1:], strict=False):
                found = found.then(step, value)
            if found.path().endswith("".join([first[1:], *rest])):
                return found
            nearest = nearest or found
    if nearest is None:
        raise gdb.GdbError(f"The debugger finds no variable or field `{first[1:]}` here. {ELSEWHERE}")
    text = f"{nearest.path()} = {formatter.format(nearest.value, nearest.path())}"
    raise gdb.GdbError(f"`{path}` was not found here. The path fits as far as\n{text}\n{ELSEWHERE}")


def from_state(found: Found, roots: list[Found], formatter: Formatter) -> Found:
    """The same value as a part of `self`, if it is one. That path stays true when a vector is replaced."""
    wanted = identity(found.value)
    states = [root for root in roots if root.name == "self"]
    for root in reversed(states):
        for other in reachable([root], formatter):
            if wanted is not None and identity(other.value) == wanted:
                return other
    return found
