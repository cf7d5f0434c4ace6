"""What has really happened in a run: the observed lines of its event log, and the servers' own variables.

The log's inferred lines are not read, because a report may have taken its mistakes from them.
"""

import base64
import json
import re
import zlib
from bisect import bisect_left, bisect_right
from collections import defaultdict
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any

Line = dict[str, Any]

# Reports print times in milliseconds, and logs in microseconds.
ROUNDING = 1000
FOREVER = 1 << 62
# The kinds of event in which a failure can show.
CITED_KINDS = ("send", "deliver", "drop", "apply", "apply-snapshot", "says", "accept")


@dataclass(frozen=True)
class Span:
    """A period of a run in microseconds, with both ends."""

    first: int
    last: int

    @staticmethod
    def around(seconds: str) -> "Span":
        time = round(float(seconds) * 1_000_000)
        return Span(time - ROUNDING, time + ROUNDING)

    def has(self, line: Line) -> bool:
        return bool(self.first <= line["t"] <= self.last)

    def and_before(self) -> "Span":
        return Span(0, self.last)


@dataclass(frozen=True)
class State:
    """A server's variables at a moment at which its threads rest."""

    t: int = 0
    n: int = 0
    current_term: int = 0
    voted_for: int | None = None
    role: str | None = None
    commit_index: int = 0
    last_applied: int = 0
    snapshot: tuple[int, int] = (0, 0)
    # The last index and the term of each series of entries with one term.
    log: tuple[tuple[int, int], ...] = ()
    next_index: tuple[int, ...] = ()
    match_index: tuple[int, ...] = ()

    @property
    def end(self) -> tuple[int, int]:
        index, term = self.log[-1] if self.log else self.snapshot
        return index, term

    def term_at(self, index: int) -> int | None:
        if index <= self.snapshot[0]:
            return self.snapshot[1] if index == self.snapshot[0] else None
        return next((term for last, term in self.log if index <= last), None)

    def has(self, index: int, term: int) -> bool:
        return index < self.snapshot[0] or self.term_at(index) == term


class Run:
    def __init__(self, log: str) -> None:
        self.head, *self.lines = map(json.loads, log.splitlines())
        self.kinds: dict[str, list[Line]] = defaultdict(list)
        for line in self.lines:
            self.kinds[line["kind"]].append(line)
        for line in self.kinds["send"]:
            if "prev_log_index" in line or "last_included_index" in line:
                line["last_index"] = line.get("last_included_index") or line.get("prev_log_index", 0) + line.get(
                    "count", 0
                )
        self.failure: Line = next(iter(self.kinds["failure"]), {})
        self.diagnosis: Line = next(iter(self.kinds["diagnosis"]), {})
        self.is_of_service = "cast" in self.head
        self.whole = Span(0, FOREVER)

    @staticmethod
    def of_counterexample(page: Path) -> "Run | None":
        packed = re.search(r'<script type="text/plain" id="counterexample"[^>]*>([^<]+)<', page.read_text("utf-8"))
        return Run(zlib.decompress(base64.b64decode(packed[1])).decode()) if packed else None

    def covers(self, span: Span) -> bool:
        """A long run has lost its first events, and the page of a counterexample has only the beginning of a hang."""
        if span.first > self.lines[-1]["t"]:
            return False
        return not self.head["left_out"] or bool(span.first > self.lines[0]["t"])

    def select(self, kind: str, span: Span, **fields: object) -> list[Line]:
        lines = self.kinds[kind]
        first = bisect_left(lines, span.first, key=lambda line: line["t"])
        last = bisect_right(lines, span.last, key=lambda line: line["t"])
        return [line for line in lines[first:last] if all(line.get(name) == fields[name] for name in fields)]

    @cached_property
    def messages(self) -> dict[int, Line]:
        """The line that has sent each message or its original, by id."""
        sent = {line["id"]: line for line in self.kinds["send"]}
        for copy in self.kinds["duplicate"]:
            if copy["of"] in sent:
                sent[copy["id"]] = sent[copy["of"]]
        return sent

    @cached_property
    def requests(self) -> dict[int, Line]:
        return {line["call"]: line for line in self.kinds["send"] if not line["type"].endswith("Reply")}

    def messages_with(self, fate: str, span: Span) -> list[Line]:
        """The messages that have a line of this kind within the span, such as `send` or `deliver`."""
        return [self.messages[line["id"]] for line in self.select(fate, span) if line["id"] in self.messages]

    @cached_property
    def actions(self) -> dict[object, list[Line]]:
        """For each server, the lines in which it receives, sends, saves, applies or returns something."""
        actions: dict[object, list[Line]] = defaultdict(list)
        for line in self.lines:
            if line["kind"] == "send":
                actions[line["from"]].append(line)
            elif line["kind"] == "deliver" and line["id"] in self.messages:
                actions[self.messages[line["id"]]["to"]].append(line)
            elif line["kind"] in ("start", "save", "apply", "apply-snapshot", "accept"):
                actions[line["server"]].append(line)
        return actions

    @cached_property
    def samples(self) -> dict[int, list[State]]:
        samples: dict[int, list[State]] = defaultdict(list)
        for line in self.kinds["variables"] + self.kinds["hidden-variables"]:
            own = samples[line["server"]]
            fields = {name: frozen(value) for name, value in line.items() if name in State.__dataclass_fields__}
            own.append(replace(own[-1] if own else State(), **fields))
        return samples

    def states(self, server: int, span: Span) -> list[State] | None:
        """The server's states during the span. `None` if they are unknown, as when a thread has kept its lock."""
        samples = self.samples.get(server, [])
        first = bisect_left(samples, span.first, key=lambda state: state.t)
        last = bisect_right(samples, span.last, key=lambda state: state.t)
        if not samples or not self.covers(span):
            return None
        sampled = (samples[last - 1].t, samples[last - 1].n) if last else (0, 0)
        if any(sampled <= (line["t"], line["n"]) and line["t"] <= span.last for line in self.actions[server]):
            # The action that was under way ends with the next sample.
            if last == len(samples):
                return None
            last += 1
        return samples[max(first - 1, 0) : last]

    def is_stalled(self, server: int, span: Span) -> bool:
        """Whether the span ends within an action for several messages. The states between those are unknown."""
        times = [state.t for state in self.samples[server]]
        begun = max((time for time in times if time < span.last), default=0)
        ended = min((time for time in times if time >= span.last), default=FOREVER)
        return bool(sum(line["kind"] == "deliver" and begun < line["t"] <= ended for line in self.actions[server]) > 1)

    def span_of_moves(self, first: int, last: int) -> Span | None:
        begins = {line["number"]: line["t"] for line in self.kinds["move"]}
        ends = [time for number, time in begins.items() if number > last]
        return Span(begins[first], min(ends, default=FOREVER)) if first in begins else None

    @cached_property
    def span_of_failure(self) -> Span:
        """From the departure of the failure's last message to the failure."""
        last = max(self.failure.get("evidence") or [self.lines[-1]["n"]])
        times = [self.failure.get("t", self.lines[-1]["t"])]
        for line in self.lines:
            if line["n"] == last and line["kind"] in CITED_KINDS:
                times.append(self.messages.get(line.get("id"), line)["t"])
        return Span(min(times), FOREVER)


def frozen(value: Any) -> Any:
    return tuple(map(frozen, value)) if isinstance(value, list) else value
