"""Finds functions of the test binary by their symbols.

gdb's name for a function depends on how much debug information its crate has. Its symbol does not.
"""

from __future__ import annotations

import contextlib
import mmap
import re

import gdb


def locations(function: str, crate: str = "") -> list[str]:
    """A place for a breakpoint in each function with this name, and in each instance of a generic one."""
    # Both of Rust's mangling schemes write a name after its length. A closure's symbol has the name too.
    part = f"{len(function)}{function}".encode()
    pattern = re.compile(rb"_ZN[\w$.]*%s17h[\w.]+|_RNv\w*%s(?![\ds])[\w.]*" % (part, part))
    with open(gdb.progspaces()[0].filename or "", "rb") as file:
        with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            starts = [it.start() for it in re.finditer(part, data)]
            names = {data[data.rfind(b"\0", 0, at) + 1 : data.find(b"\0", at)] for at in starts}
    found = []
    for location in (f"'{it.decode()}'" for it in names if pattern.fullmatch(it) and crate.encode() in it):
        # The debug information also names functions that the linker has removed.
        with contextlib.suppress(gdb.error):
            gdb.decode_line(location)
            found.append(location)
    return found
