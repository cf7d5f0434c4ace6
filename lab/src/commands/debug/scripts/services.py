"""Remembers the values that answer each server's calls.

A server without a thread is on no stack between two calls. But at its start, the harness passes its handle to
`into_service`. A copy of that handle leads to the state until the server crashes.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable

import gdb

from rust_values import READ_ERRORS, memory_of, type_name
from stacks import function_name
from symbols import locations


class Observer(gdb.Breakpoint):
    """Calls `action` at a place, and lets the run go on."""

    def __init__(self, location: str, action: Callable[[], None]) -> None:
        super().__init__(location, internal=True)
        self.action = action

    def stop(self) -> bool:
        self.action()
        return False


class Services:
    def __init__(self, crates: tuple[str, ...]) -> None:
        self.crates = crates
        self.handles: dict[int, list[gdb.Value]] = {}
        ends = [Observer(it, self.forget) for it in locations("delete_server", "labrpc")]
        # A handle that we cannot see end might lead to freed memory.
        for location in locations("into_service") if ends else []:
            Observer(location, self.remember)
        gdb.events.exited.connect(lambda _: self.handles.clear())

    def of(self, server: int | None) -> list[gdb.Value]:
        return [] if server is None else self.handles.get(server, [])

    def remember(self) -> None:
        # Optimised code may lack the variable.
        with contextlib.suppress(*READ_ERRORS):
            handle, server = gdb.newest_frame().read_var("self"), server_in("start")
            if server is not None and type_name(handle).startswith(self.crates):
                self.handles.setdefault(server, []).append(gdb.Value(memory_of(handle), handle.type))

    def forget(self) -> None:
        if (server := server_in("crash")) is None:
            self.handles.clear()
        else:
            self.handles.pop(server, None)


def server_in(function: str) -> int | None:
    """The argument `server` of this function of `harness/test-cluster/src/cluster`, if it is on the stack."""
    frame: gdb.Frame | None = gdb.newest_frame()
    with contextlib.suppress(*READ_ERRORS):
        while frame is not None:
            if (frame.name() or "").startswith("test_cluster::cluster::") and function_name(frame) == function:
                return int(frame.read_var("server"))
            frame = frame.older()
    return None
