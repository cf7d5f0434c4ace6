"""Brings the run to any of its events, and stops in the student's code there.

The run is deterministic, so going back means starting it again. It calls `labsim_stop` at the one event that we
name, and runs at full speed until then. The field `stop` of an event says how to get from there to the code:

    (none)    the code is on a stack already
    handler   a request arrives: go on to the first line of its handler
    caller    a reply arrives: go on to the code that receives it
    return    a reply leaves, so its handler is gone: run it once to find its last line, and again to stop there
    start     a server starts: go on to the next event, by which it has threads
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import TypedDict

import gdb

from rust_values import Formatter
from stacks import Line, Sources, Stack
from symbols import locations

# The argument of labrpc's `hand_over` for a request.
REQUEST = 2**64 - 1
# A message that has not reached the student's code after so many more events, or steps, never does.
EVENTS_TO_ARRIVE, STEPS_TO_ARRIVE = 300, 60


class Event(TypedDict, total=False):
    """A line of `stops.ndjson`, which `harness/failure-report/src/output/eventlog/stops.rs` describes."""

    t: int
    trace: int
    text: str
    server: int
    own: bool
    stop: str
    begun: int
    call: int
    table: str


@dataclass
class Thread:
    # 0 unless the thread is alive.
    kernel_id: int
    # The time on its node's clock, in nanoseconds since the run began.
    clock: int
    node: str
    name: str


@dataclass
class Facts:
    """The facts that `harness/labsim/src/platform/runtime/debugger.rs` passes to `labsim_stop`."""

    trace: int
    epoch: int
    stop_at: int
    passed: int
    clock: int
    running: int
    threads: list[Thread]

    @staticmethod
    def read() -> Facts:
        text = bytes(gdb.selected_inferior().read_memory(argument(0), argument(1))).decode()
        head, *rows = text.rstrip("\n").split("\n")
        trace, epoch, stop_at, passed, clock, running = (int(word, 0) for word in head.split())
        threads = [Thread(int(it[0]), int(it[1]), it[2], it[3]) for it in (row.split("\t") for row in rows)]
        return Facts(trace, epoch, stop_at, passed, clock, running, threads)

    def name(self, thread: int) -> str:
        return self.threads[thread].name if thread < len(self.threads) else "(just started)"

    def of_server(self, server: int | None) -> list[Thread]:
        return [it for it in self.threads if it.kernel_id and it.node == f"server {server}"]


def argument(place: int) -> int:
    """An argument of the C function that was just entered."""
    frame = gdb.newest_frame()
    names = ("x0", "x1") if "aarch64" in frame.architecture().name() else ("rdi", "rsi")
    return int(frame.read_register(names[place])) % 2**64


def read_number(address: int, size: int = 8) -> int:
    return int.from_bytes(bytes(gdb.selected_inferior().read_memory(address, size)), "little")


def is_running() -> bool:
    return gdb.selected_inferior().pid != 0


def check_restart() -> None:
    """VS Code ends its session when the process ends, so `.vscode/launch.json` sets this variable."""
    if gdb.convenience_variable("lab_no_restart") is not None:
        raise gdb.GdbError(
            "This needs a restart of the run, which would end the editor's session. "
            "Use `cargo lab debug` in a terminal."
        )


class Marks(gdb.Breakpoint):
    """Stops at the event `target`. A new process stops at event 0, to be told the target."""

    def __init__(self) -> None:
        super().__init__("labsim_stop", internal=True)
        self.silent = True
        self.target = 0
        self.facts = Facts(0, 0, 0, 0, 0, 0, [])

    def aim(self, target: int) -> None:
        self.target = target
        if is_running() and self.facts.stop_at:
            gdb.selected_inferior().write_memory(self.facts.stop_at, target.to_bytes(8, "little"))

    def stop(self) -> bool:
        self.facts = Facts.read()
        self.aim(self.target)
        return read_number(self.facts.passed) == self.target + 1


class HandOver(gdb.Breakpoint):
    """Stops just before the student's code gets the result of `call`."""

    def __init__(self, location: str, call: int) -> None:
        super().__init__(location, internal=True)
        self.call = call

    def stop(self) -> bool:
        return argument(0) == self.call


@dataclass
class Stop:
    """The moment that stands for an event."""

    number: int
    # The lines that the handler has run, if the event is its reply.
    lines: list[Line] = field(default_factory=list)
    # How many events had happened. It differs once the user has let the run go on.
    passed: int = 0


class Traveller:
    def __init__(self, events: list[Event], sources: Sources) -> None:
        self.events, self.sources = events, sources
        self.end = len(events) - 1
        self.marks = Marks()
        self.hand_over = next(iter(locations("hand_over", "labrpc")), None)
        self.stop = Stop(0)
        self.is_travelling = False
        self.last_stop: gdb.StopEvent | None = None
        self.stopped_thread: gdb.InferiorThread | None = None
        gdb.events.stop.connect(self.note_stop)

    def note_stop(self, event: gdb.StopEvent) -> None:
        self.last_stop, self.stopped_thread = event, gdb.selected_thread()

    def formatter(self) -> Formatter:
        return Formatter(self.sources.crates(), self.marks.facts.epoch)

    def passed(self) -> int:
        """How many events have happened."""
        return read_number(self.marks.facts.passed) if is_running() and self.marks.facts.passed else 0

    def position(self) -> int:
        """The number of the present event."""
        if not is_running():
            return self.end
        return self.stop.number if self.passed() == self.stop.passed else max(self.passed() - 1, 0)

    @contextlib.contextmanager
    def travelling(self) -> Iterator[None]:
        """Hides the stops on the way, and lets the run pass the user's breakpoints."""
        theirs = [it for it in gdb.breakpoints() if it.visible and it.enabled]
        self.switch(theirs, travelling=True)
        try:
            yield
        finally:
            self.switch(theirs, travelling=False)
            self.marks.aim(self.end)

    def switch(self, theirs: list[gdb.Breakpoint], travelling: bool) -> None:
        self.is_travelling = travelling
        gdb.execute(f"set suppress-cli-notifications {'on' if travelling else 'off'}")
        gdb.execute(f"skip {'disable' if travelling else 'enable'}")
        for breakpoint in theirs:
            if breakpoint.is_valid():
                breakpoint.enabled = not travelling

    def resume(self, command: str = "continue") -> list[gdb.Breakpoint]:
        """Lets the run go on. Returns the breakpoints at which it stops: none after a step, or if it has ended."""
        self.last_stop = None
        gdb.execute(command, to_string=True)
        if isinstance(self.last_stop, gdb.SignalEvent):
            raise gdb.GdbError(f"The run was stopped by {self.last_stop.stop_signal}.")
        return list(self.last_stop.breakpoints) if isinstance(self.last_stop, gdb.BreakpointEvent) else []

    def check_trace(self, number: int) -> None:
        if is_running() and self.marks.facts.trace == self.events[number]["trace"]:
            return
        if is_running():
            gdb.execute("kill", to_string=True)
        raise gdb.GdbError(
            f"The run under gdb has left the recorded one before event {number}. If you have changed a variable, "
            "repeat the command. Otherwise the code may depend on something outside the run: try LAB_CHECK=1."
        )

    def to_mark(self, number: int) -> None:
        """Stops at the moment at which the event is recorded."""
        if self.passed() > number:
            check_restart()
        self.marks.aim(number)
        self.resume("continue" if 0 < self.passed() <= number else "run")
        self.check_trace(number)

    def go(self, number: int) -> None:
        if not 0 <= number <= self.end:
            raise gdb.GdbError(f"This run has the events 0 to {self.end}.")
        event, stop = self.events[number], Stop(number)
        with self.travelling():
            if event.get("stop") == "return":
                stop.lines = self.to_return(event["begun"], number)
            elif event.get("stop") in ("handler", "caller"):
                if not self.to_receiver(number):
                    self.to_mark(number)
            else:
                self.to_mark(min(number + (event.get("stop") == "start"), self.end))
        stop.passed = self.passed()
        self.stop = stop

    def to_receiver(self, number: int) -> bool:
        """Stops in the code that gets the message of this event. Returns whether there is such code."""
        if self.hand_over is None:
            raise gdb.GdbError("The debugger cannot follow messages: this build lacks labrpc's `hand_over`.")
        self.to_mark(number)
        # The code may run after the failure, which is the last event.
        limit = number + EVENTS_TO_ARRIVE
        self.marks.aim(limit if limit < self.end else self.end + 1)
        hand_over = HandOver(self.hand_over, self.events[number].get("call", REQUEST))
        try:
            if hand_over.call == REQUEST:
                hand_over.thread = gdb.selected_thread().global_num
            if hand_over not in self.resume():
                return False
        finally:
            hand_over.delete()
        stack = self.sources.stack(gdb.selected_thread(), "")
        if hand_over.call != REQUEST and not any("::on_reply::" in name for name in stack.inner):
            # The code waits for the reply.
            return bool(stack.frames) and self.run_to(stack.frames[0].pc())
        for _ in range(STEPS_TO_ARRIVE):
            self.resume("step")
            if not is_running():
                break
            if self.sources.line(gdb.newest_frame().find_sal()) is not None:
                return True
        return False

    def run_to(self, address: int) -> bool:
        """Lets the selected thread reach an address. Returns whether it did."""
        place = self.breakpoint(address)
        try:
            return place in self.resume()
        finally:
            place.delete()

    @staticmethod
    def breakpoint(address: int) -> gdb.Breakpoint:
        place = gdb.Breakpoint(f"*{address:#x}", internal=True)
        place.thread = gdb.selected_thread().global_num
        return place

    def to_return(self, begun: int, number: int) -> list[Line]:
        """Stops at the last line of the handler that began at the event `begun`, and returns the lines that it ran."""
        check_restart()
        # An `async` handler also returns whenever it waits.
        if not self.to_receiver(begun) or "{async" in (gdb.newest_frame().name() or ""):
            self.to_mark(number)
            return []
        lines = self.lines_of_function()
        path = self.follow(lines, number)
        # A closing brace stands for the drops at the end of a scope, after which its variables are gone.
        written = [at for at in path if self.sources.text(lines[at]).strip("}); ")] or path[:1]
        last = written[-1]
        following = next((at for at in sorted(lines) if at > last), last + 1)
        instructions = gdb.selected_inferior().architecture().disassemble(last, following - 1)
        if any(is_call(str(it["asm"])) for it in instructions):
            # The line ends with a call, which may do all the work.
            last = path[min(path.index(last) + 1, len(path) - 1)]
        if not self.to_receiver(begun) or gdb.newest_frame().pc() != last and not self.run_to(last):
            self.to_mark(number)
            return []
        return [lines[at] for at in written]

    def lines_of_function(self) -> dict[int, Line]:
        """The addresses at which the present function begins a line or an expression."""
        frame = gdb.newest_frame()
        block, place = frame.block(), frame.find_sal()
        while block.function is None and block.superblock is not None:
            block = block.superblock
        file = (self.sources.line(place) or Line("", 0)).file
        table = place.symtab.linetable()
        lines = {it.pc: Line(file, it.line) for it in table if block.start <= it.pc < block.end and it.line}
        return {frame.pc(): Line(file, place.line), **lines}

    def follow(self, lines: dict[int, Line], number: int) -> list[int]:
        """Runs on to an event. Returns the addresses that the selected thread reaches, each once and in order."""
        path = [gdb.newest_frame().pc()]
        waiting = {at: self.breakpoint(at) for at in lines if at not in path}
        self.marks.aim(number)
        try:
            while (hit := self.resume()) and self.marks not in hit:
                path.append(gdb.newest_frame().pc())
                waiting.pop(path[-1]).delete()
        finally:
            for place in waiting.values():
                place.delete()
        self.check_trace(number)
        return path

    def running_stack(self) -> Stack | None:
        """The stack of the thread that has the turn, if it is in the student's code."""
        if self.stopped_thread is None:
            return None
        facts = self.marks.facts
        stack = self.sources.stack(self.stopped_thread, facts.name(read_number(facts.running, 4)))
        return stack if stack.frames else None

    def stacks_of(self, server: int) -> list[Stack]:
        """The threads of a server that are in the student's code."""
        names = {it.kernel_id: it.name for it in self.marks.facts.of_server(server)}
        threads = sorted(gdb.selected_inferior().threads(), key=lambda it: it.num)
        stacks = (self.sources.stack(it, names[it.ptid[1]]) for it in threads if it.ptid[1] in names)
        return [stack for stack in stacks if stack.frames]


def is_call(instruction: str) -> bool:
    # Rust 1.97 has renamed the function that drops a value.
    is_drop = any(name in instruction for name in ("drop_in_place", "drop_glue"))
    return instruction.startswith(("call", "bl\t", "blr")) and not is_drop
