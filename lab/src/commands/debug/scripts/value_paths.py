"""Finds the value that a path such as `state.followers[3].next` names.

A path passes through `Arc`, locks, references and `Some` without naming them. It begins with a variable, or with any
field that can be reached from one.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass

import gdb

from rust_values import COLLECTIONS, Formatter, entries, fields, library_type, peel, sequence, type_name, variant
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
    """A value, and the way to it from the variable `name` on `stack`."""

    stack: Stack
    name: str
    root: gdb.Value
    steps: list[str]
    value: gdb.Value

    def path(self) -> str:
        return self.name + "".join(self.steps)

    def then(self, step: str, value: gdb.Value) -> Found:
        return Found(self.stack, self.name, self.root, [*self.steps, step], value)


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
            if key == (str(index) if its is None else formatter.format(its, "")):
                return item
    return child(inner["0"], step, formatter) if list(inner) == ["0"] else None


def walk(value: gdb.Value, steps: list[str], formatter: Formatter) -> list[gdb.Value]:
    """The value and those after each step, as far as they exist."""
    values = [value]
    try:
        for step in steps:
            if (inner := child(values[-1], step, formatter)) is None:
                break
            values.append(inner)
    except gdb.error:
        pass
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
            if (key := identity(value)) is None or key in seen:
                continue
            seen.add(key)
            if (items := sequence(value)) is not None and items[0].type.target().name != "u8":
                indexes = range(min(items[1], ITEMS_SEARCHED))
                queue.extend(found.then(f"[{index}]", (items[0] + index).dereference()) for index in indexes)
            elif formatter.is_open(value):
                queue.extend(found.then(f".{name}", inner) for name, inner in fields(value).items())
        except gdb.error:
            continue


def identity(value: gdb.Value) -> tuple[int, str] | None:
    try:
        value = peel(value)
        return None if value.address is None else (int(value.address), type_name(value))
    except gdb.error:
        return None


def roots_of(stacks: list[Stack]) -> list[Found]:
    """All variables of these stacks, the innermost first."""
    roots = []
    for stack in stacks:
        stack.thread.switch()
        for frame in stack.frames:
            roots += [Found(stack, name, value, [], value) for name, value in variables(frame).items()]
    return roots


def find(path: str, stacks: list[Stack], formatter: Formatter) -> Found:
    """The nearest value that the path fits."""
    nearest: Found | None = None
    roots = roots_of(stacks)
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
        raise gdb.GdbError(f"No variable or field here is called `{first[1:]}`. {ELSEWHERE}")
    text = formatter.format(nearest.value, nearest.path())
    raise gdb.GdbError(f"`{path}` does not exist here. The path fits as far as\n{nearest.path()} = {text}\n{ELSEWHERE}")


def from_state(found: Found, stacks: list[Stack], formatter: Formatter) -> Found:
    """The same value as a part of `self`, if it is one. That path stays true when a vector is replaced."""
    wanted = identity(found.value)
    states = [root for root in roots_of(stacks) if root.name == "self"]
    for root in reversed(states):
        for other in reachable([root], formatter):
            if wanted is not None and identity(other.value) == wanted:
                return other
    return found
