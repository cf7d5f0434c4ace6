"""The values that some lines use, for `cargo lab explain`."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator
from typing import TypedDict

import gdb

from rust_values import READ_ERRORS, UNREADABLE
from stacks import Line, variables
from travel import Traveller, is_running, read_number
from value_paths import parse, walk

# A variable with its fields and items, without a method at the end.
PATH = re.compile(r"(?<![\w.])[a-z_]\w*(?:\.\w+\b(?!\()|\[[\w.]+\])*")
VALUES, VALUE_WIDTH, WIDTH = 14, 44, 76


class Stop(TypedDict):
    event: int
    thread: int
    line: int


class Wanted(TypedDict):
    file: str
    function: str
    stop: Stop
    # The most important first.
    lines: list[int]


def describe(wanted: Wanted, traveller: Traveller) -> Iterator[str]:
    place = Line(wanted["file"], wanted["stop"]["line"])
    if not reach(place, wanted["stop"], traveller):
        yield f"\nThe values are missing: the build with variables does not stop at {place} in this call."
        return
    frames = traveller.sources.stack(gdb.selected_thread(), "").frames
    # A closure sees only the variables that it uses.
    named = {name: value for frame in reversed(frames[:2]) for name, value in variables(frame).items()}
    if frames and "{closure" not in (frames[0].name() or ""):
        named = variables(frames[0])
    code = (traveller.sources.text(Line(place.file, number)).partition("//")[0] for number in wanted["lines"])
    paths = dict.fromkeys(path for text in code for path in PATH.findall(text))
    texts = ((path, value_of(path, named, traveller)) for path in paths)
    shown = [f"{path} = {text}" for path, text in texts if text and len(text) <= VALUE_WIDTH][:VALUES]
    yield f"\nthe values in `{wanted['function']}`, just before line {place.number}:"
    shown = shown or ["none fits in a line"]
    row = ""
    for item in shown:
        if row and len(row) + len(item) > WIDTH:
            yield row.rstrip()
            row = ""
        row += f"  {item}  "
    yield from [row.rstrip()] if row else []


def reach(place: Line, stop: Stop, traveller: Traveller) -> bool:
    """Stops where the thread reaches the line directly before the event. Returns whether it does."""
    with traveller.travelling():
        traveller.to_mark(stop["event"] - 1)
        traveller.marks.aim(stop["event"])
        line = gdb.Breakpoint(source=place.file, line=place.number, internal=True)
        while line in traveller.resume() and is_running():
            if read_number(traveller.marks.facts.running, 4) == stop["thread"]:
                return True
    return False


def value_of(path: str, named: dict[str, gdb.Value | None], traveller: Traveller) -> str | None:
    """The value on one line. `None` if the path names none, or a part of it cannot be read."""
    first, *steps = parse(path)
    root, formatter = named.get(first[1:]), traveller.formatter()
    steps = [f"[{value_of(it[1:-1], named, traveller) or it[1:-1]}]" if it[0] == "[" else it for it in steps]
    with contextlib.suppress(*READ_ERRORS):
        if root is not None and len(values := walk(root, steps, formatter)) > len(steps):
            text = " ".join(formatter.format(values[-1], path).split())
            return None if UNREADABLE in text or "<optimised out>" in text or text.endswith("{ .. }") else text
    return None
