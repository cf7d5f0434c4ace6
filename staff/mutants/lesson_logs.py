"""Turns the event log of a run into that of a lesson: small, with moves, and without a trace of the solution's code."""

import json
from typing import Any

Line = dict[str, Any]

# Only these kinds of lines stay, so that a kind which is added later shows nothing by accident.
KINDS = {
    *("start", "crash", "links", "send", "deliver", "drop", "duplicate", "hold", "release", "state", "log", "compact"),
    *("progress", "apply", "apply-snapshot", "accept", "says", "variables", "move", "end"),
}
HEAD_FIELDS = {"schema", "version", "time", "servers", "left_out", "probed"}
# A message's `text` has the solution's own fields, and `more_fields` says that there are some.
PRIVATE_FIELDS = {"place", "notes", "more_fields"}
# A move in which the cluster runs may have thousands of RPCs. The page shows only its end.
CALLS_OF_A_MOVE_MAX = 12


def parse(log: str) -> list[Line]:
    return [json.loads(line) for line in log.splitlines()]


def failure_of(lines: list[Line]) -> Line | None:
    return next((line for line in lines if line.get("kind") == "failure"), None)


def published(name: str, lines: list[Line]) -> str:
    head = {field: value for field, value in lines[0].items() if field in HEAD_FIELDS}
    head |= {"test": name, "seed": lines[0]["seed"], "build": "", "replay": "", "written": 0}
    kept = [public(line) for line in without_long_traffic(lines[1:]) if line["kind"] in KINDS]
    return written([head, *kept])


def written(lines: list[Line]) -> str:
    return "".join(json.dumps(line, ensure_ascii=False, separators=(",", ":")) + "\n" for line in lines)


def public(line: Line) -> Line:
    private = PRIVATE_FIELDS | ({"text"} if line["kind"] == "send" else set())
    return {field: value for field, value in line.items() if field not in private}


def without_long_traffic(lines: list[Line]) -> list[Line]:
    """Keeps the RPCs that moves act on, and the first few of each move. After those, a change of a timer goes too."""
    call_of = {line["id"]: line["call"] for line in lines if line["kind"] == "send"}
    call_of |= {line["id"]: call_of.get(line["of"]) for line in lines if line["kind"] == "duplicate"}
    wanted = {call_of[line["message"]] for line in lines if line["kind"] == "move" and "message" in line}
    calls_of_move: set[int] = set()
    kept = []
    for line in lines:
        if line["kind"] == "move":
            calls_of_move = set()
        elif line["kind"] == "send" and len(calls_of_move) < CALLS_OF_A_MOVE_MAX and is_request(line):
            calls_of_move.add(line["call"])
            wanted.add(line["call"])
        is_of_message = "id" in line
        is_only_timer = line["kind"] == "variables" and set(line) <= {"kind", "t", "n", "server", "time_left"}
        is_unwanted = is_of_message and call_of.get(line["id"]) not in wanted
        if not is_unwanted and not (is_only_timer and len(calls_of_move) >= CALLS_OF_A_MOVE_MAX):
            kept.append(line)
    return kept


def is_request(line: Line) -> bool:
    return not line["type"].endswith("Reply")
