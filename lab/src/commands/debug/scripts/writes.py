"""Lists the earlier changes of a value.

Addresses are the same in every run, so we run again from the start of the server, with hardware watchpoints. A value
may move, as when its vector is replaced. So we also watch the collections on its path, and follow the path anew after
each write.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

import gdb

from rust_values import code, fields, layers, length_of, library_type, peel, pointer_of, sequence, type_name, variant
from stacks import Line, function_name
from travel import Traveller, read_number
from value_paths import Found, content, walk

# Processors watch four aligned words.
WATCHPOINTS, WORD = 4, 8
# Each write costs a stop of some milliseconds.
WRITES_MAX = 10_000
# A list that needs more characters is shown by its last item.
SHORT = 40
ABSENT = "(absent)"
NO_HARDWARE = (
    "This machine has no hardware watchpoints, which the list of writes needs. Some virtual machines and emulators "
    "lack them. Compare the value at several events instead."
)


@dataclass
class Change:
    # The time in microseconds, and the number of events before it.
    time: int
    passed: int
    thread: int
    # The student's innermost lines, with their functions.
    places: list[tuple[Line, str]]
    old: str
    new: str

    def is_continued_by(self, other: Change) -> bool:
        """Whether both are writes of one statement, such as the words of a struct."""
        return (self.passed, self.thread, self.places, self.time) == (
            other.passed,
            other.thread,
            other.places,
            other.time,
        )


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


def words_of(value: gdb.Value) -> list[int]:
    """The words that change with a value. For a collection, this is its length; for a large enum, its variant."""
    value = peel(value)
    if (length := length_of(value)) is not None:
        return words_at(length)
    if is_large_enum(value):
        return discriminant(value)
    if code(value) == gdb.TYPE_CODE_STRUCT and variant(value) is None:
        return [word for it in fields(value).values() for word in words_at(reference_in(it)) or words_of(it)]
    return words_at(value)


class Watched:
    """A path from an anchor: a value that stays at its address while the server lives."""

    def __init__(self, found: Found, traveller: Traveller) -> None:
        self.traveller = traveller
        values = walk(found.root, found.steps, traveller.formatter())
        # The variable itself is often a handle on a short-lived stack.
        direct = next((at for at, step in enumerate(found.steps) if step[0] == "["), len(found.steps)) + 1
        shared = (at for at, value in enumerate(values[:direct]) if "Arc" in map(library_type, layers(value)))
        start = next(shared, 0)
        anchor = peel(values[start])
        if anchor.address is None:
            raise gdb.GdbError(f"`{found.path()}` is not in memory here.")
        is_borrowed = any(name.startswith(("labrpc::", "labcluster::")) for name in found.stack.outer)
        if start == 0 and anchor.address == found.root.address and is_borrowed:
            raise gdb.GdbError(f"`{found.name}` lives only during this call. Name a part of the server's state.")
        self.address, self.steps = int(anchor.address), found.steps[start:]
        # The type of a value that gdb has read knows only the present variants of its enums.
        self.type = gdb.lookup_type(type_name(anchor)) if fields(anchor) else anchor.type
        if len(self.read()[1]) > WATCHPOINTS:
            raise gdb.GdbError(f"`{found.path()}` is too large for the processor to watch. Name one of its fields.")

    def read(self) -> tuple[str, list[int], list[int]]:
        """The value as text, the words on which it depends, and further words on its path."""
        anchor = gdb.Value(self.address).cast(self.type.pointer()).dereference()
        values = walk(anchor, self.steps, self.traveller.formatter())
        exists = len(values) > len(self.steps)
        needed, further = [], []
        try:
            for value in reversed(values[:-1] if exists else values):
                if (length := length_of(content(value))) is not None:
                    needed += words_at(pointer_of(content(value)))
                    further += words_at(length)
                further += discriminant(peel(value)) + words_at(reference_in(value))
            if exists:
                needed = words_of(values[-1]) + needed
                further += words_at(pointer_of(peel(values[-1]))) + words_at(reference_in(values[-1]))
        except gdb.error:
            exists = False
        return self.text(values[-1]) if exists else ABSENT, list(dict.fromkeys(needed)), further

    def text(self, value: gdb.Value) -> str:
        """The value on one line. Of a collection or a large enum, it shows the part that we watch."""
        inner, formatter = peel(value), self.traveller.formatter()
        if is_large_enum(inner):
            return type_name(content(inner)).rsplit("::", 1)[-1]
        text = formatter.format(value, "")
        items = sequence(inner)
        if items is not None and items[1] > 1 and len(text) > SHORT and text.startswith("["):
            last = self.traveller.formatter().format((items[0] + items[1] - 1).dereference(), "")
            text = f"[.. {items[1] - 1} more, {last}]"
        return re.sub(r",?\n *([\])}])", r" \1", text).replace("\n", " ").replace("    ", "")


class Watchpoints:
    def __init__(self) -> None:
        self.set: dict[int, gdb.Breakpoint] = {}

    def move(self, words: list[int]) -> None:
        wanted = list(dict.fromkeys(words))[:WATCHPOINTS]
        for word in set(self.set) - set(wanted):
            self.set.pop(word).delete()
        for word in wanted:
            if word not in self.set:
                self.set[word] = gdb.Breakpoint(f"*(unsigned long *) {word:#x}", gdb.BP_WATCHPOINT, internal=True)
                if self.set[word].type != gdb.BP_HARDWARE_WATCHPOINT:
                    raise gdb.GdbError(NO_HARDWARE)


def changes(watched: Watched, first: int, last: int) -> list[Change]:
    """The changes between two events."""
    traveller, watchpoints = watched.traveller, Watchpoints()
    with traveller.travelling():
        gdb.execute("set language c", to_string=True)
        try:
            traveller.to_mark(first - 1)
            # Some machines accept watchpoints and never report a write. The number of events must change.
            watchpoints.move([traveller.marks.facts.passed])
            traveller.marks.aim(first)
            try:
                works = traveller.marks not in traveller.resume()
            except gdb.error:
                works = False
            if not works:
                raise gdb.GdbError(NO_HARDWARE)
            watchpoints.move([])
            traveller.resume()
            return collect(watched, watchpoints, last) if first < last else []
        finally:
            watchpoints.move([])
            gdb.execute("set language auto", to_string=True)


def collect(watched: Watched, watchpoints: Watchpoints, last: int) -> list[Change]:
    traveller = watched.traveller
    facts = traveller.marks.facts
    offset = traveller.events[traveller.passed() - 1]["t"] - read_number(facts.clock) // 1000
    found: list[Change] = []
    old, needed, further = watched.read()
    traveller.marks.aim(last)
    for _ in range(WRITES_MAX):
        watchpoints.move(needed + further)
        hit = traveller.resume()
        if not hit or traveller.marks in hit:
            traveller.check_trace(last)
            return [change for change in found if change.old != change.new]
        new, needed, further = watched.read()
        if new != old:
            time, thread = read_number(facts.clock) // 1000 + offset, read_number(facts.running, 4)
            change = Change(time, traveller.passed(), thread, places(traveller), old, new)
            if found and found[-1].is_continued_by(change):
                found[-1].new = new
            else:
                found.append(change)
            old = new
    raise gdb.GdbError(f"The value is written more than {WRITES_MAX} times. Choose an earlier event, or a simpler run.")


def places(traveller: Traveller) -> list[tuple[Line, str]]:
    """The line that has just written, and the line that called its function."""
    found = []
    for frame in traveller.sources.stack(gdb.selected_thread(), "").frames[:2]:
        # A watchpoint stops after the instruction, which may be the last of its line.
        before = gdb.find_pc_line(frame.pc() - 1) if frame == gdb.newest_frame() else frame.find_sal()
        if line := traveller.sources.line(before) or traveller.sources.line(frame.find_sal()):
            found.append((line, function_name(frame)))
    return found


def describe(found: Found, server: int, number: int, traveller: Traveller) -> Iterator[str]:
    """Lists the changes of a server's value before an event. Leaves the run at that event's mark."""
    events = traveller.events
    own = [at for at in range(number + 1) if events[at].get("server") == server and events[at].get("own")]
    start = max((at for at in own if events[at].get("stop") == "start"), default=0)
    watched = Watched(found, traveller)
    now, inner = watched.text(found.value), peel(found.value)
    is_partly_watched = is_large_enum(inner) or length_of(inner) is not None and not now.startswith(('"', 'b"'))
    listed = changes(watched, min(start + 1, traveller.end), number)
    yield f"{found.path()} of server {server} is {now}"
    count = {0: "It has not changed", 1: "It has changed once"}.get(len(listed), f"It has changed {len(listed)} times")
    yield f"{count} since the server started at event {start}{':' if listed else '.'}"
    for change in listed:
        event = max((at for at in own if at < change.passed), default=start)
        yield ""
        yield f"{change.time / 1e6:.3f} s  {change.old} -> {change.new}"
        where = ", called at ".join(f"{line} in {function}" for line, function in change.places)
        yield f"    thread `{traveller.marks.facts.name(change.thread)}`, {where or 'outside your code'}"
        yield from (f"      | {traveller.sources.text(line)}" for line, _ in change.places[:1])
        yield f"    the server's last event before it was {event}: {events[event]['text']}"
    if own and own[0] < start:
        yield "\nWrites before this restart are not listed. To see those, choose an event before the crash."
    if is_partly_watched:
        yield "\nChanges within an item or a variant are not listed. To see those, name the item or the field."
