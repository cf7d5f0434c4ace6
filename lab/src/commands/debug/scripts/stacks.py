"""Finds the student's frames on the stacks of threads, with their lines and variables."""

from __future__ import annotations

import linecache
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass

import gdb

from rust_values import READ_ERRORS, Formatter, peel

# How many frames of a stack are searched, and how many of the student's are shown.
SEARCHED, SHOWN = 400, 6
# A value that takes no more characters is only a handle to the state.
HANDLE = 160


@dataclass(frozen=True)
class Line:
    file: str
    number: int

    def __str__(self) -> str:
        return f"{self.file}:{self.number}"


@dataclass
class Stack:
    """A thread, with the student's frames on its stack, innermost first."""

    thread: gdb.InferiorThread
    name: str
    frames: list[gdb.Frame]
    # The functions of libraries and the harness that those frames have called, and that have called them.
    inner: list[str]
    outer: list[str]


@dataclass
class Sources:
    """The student's files: those in `directories` of the tree at `root`."""

    root: str
    directories: tuple[str, ...]

    def crates(self) -> tuple[str, ...]:
        return tuple(path.split("/")[-2].replace("-", "_") + "::" for path in self.directories)

    def text(self, line: Line) -> str:
        return linecache.getline(os.path.join(self.root, line.file), line.number).strip()

    def line(self, place: gdb.Symtab_and_line) -> Line | None:
        """The line, if the student wrote it. Code from `service!` and `derive` does not count."""
        if place.symtab is None:
            return None
        line = Line(place.symtab.filename.removeprefix(self.root + "/"), place.line)
        if not line.file.startswith(tuple(path + "/" for path in self.directories)):
            return None
        return None if self.text(line).startswith(("labrpc::service!", "service!", "#[derive")) else line

    def stack(self, thread: gdb.InferiorThread, name: str) -> Stack:
        """Reads a stack, and leaves its thread selected."""
        thread.switch()
        stack = Stack(thread, name, [], [], [])
        frame: gdb.Frame | None = gdb.newest_frame()
        for _ in range(SEARCHED):
            if frame is None:
                break
            if self.line(frame.find_sal()) is not None:
                stack.frames.append(frame)
                stack.outer.clear()
            else:
                (stack.outer if stack.frames else stack.inner).append(frame.name() or "")
            frame = frame.older()
        return stack

    def describe(self, stack: Stack, formatter: Formatter, only_new: bool = False) -> Iterator[str]:
        """The lines that show a stack. With `only_new`, these are its innermost line and state not yet shown."""
        stack.thread.switch()
        for place, frame in enumerate(stack.frames[:SHOWN]):
            line = self.line(frame.find_sal())
            named, formatter.line = variables(frame), str(line)
            if 0 < place == len(stack.frames) - 1 and "{closure" in (frame.name() or ""):
                # A closure that starts a thread has moved its variables on, and they would look like old state.
                named = {}
            if only_new:
                named = {name: value for name, value in named.items() if name == "self" and is_new(value, formatter)}
            if line is not None and (named or place == 0 or not only_new):
                yield f"{line} in {function_name(frame)}"
                yield f"  | {self.text(line)}"
            for name, value in named.items():
                yield from assignment(name, value, formatter)
        if len(stack.frames) > SHOWN:
            yield f"({len(stack.frames) - SHOWN} more frames)"


def assignment(name: str, value: gdb.Value | None, formatter: Formatter) -> list[str]:
    return ["    " + line for line in f"{name} = {formatter.format(value, name)}".split("\n")]


def is_new(value: gdb.Value | None, formatter: Formatter) -> bool:
    """Whether a value has more to show than handles and state that was shown already."""
    try:
        if value is None or formatter.has_shown(peel(value)):
            return False
    except READ_ERRORS:
        return False
    return len(Formatter(formatter.crates, formatter.epoch, dict(formatter.shown)).format(value, "")) > HANDLE


def function_name(frame: gdb.Frame) -> str:
    """`raft::raft::{impl#2}::send::{closure#0}` becomes `a closure in send`."""
    name, count = frame.name() or "?", 1
    while count:
        name, count = re.subn("<[^<>]*>", "", name.replace("->", ""))
    parts = name.split("::")
    name = next((part for part in reversed(parts) if not part.startswith("{")), "?")
    return f"a closure in {name}" if parts[-1].startswith("{closure") else name


def variables(frame: gdb.Frame) -> dict[str, gdb.Value | None]:
    """The variables in scope, in the order of their declarations. Those that gdb cannot read are `None`."""
    blocks = []
    block: gdb.Block | None = frame.block()
    while block is not None:
        blocks.append(block)
        block = None if block.function is not None else block.superblock
    found: dict[str, gdb.Value | None] = {}
    for symbol in (symbol for block in reversed(blocks) for symbol in block):
        if (symbol.is_variable or symbol.is_argument) and symbol.addr_class != gdb.SYMBOL_LOC_STATIC:
            try:
                found[symbol.name] = symbol.value(frame)
            except READ_ERRORS:
                found[symbol.name] = None
    return found
