"""Reduces the event log of a service's scenario to what its picture shows, without the solution's own words.

Raft runs freely there, so nearly all of a log is heartbeats and queries. The picture takes the servers' state from
the lines that `lesson_truth.py` has written, and draws only a few calls of each move.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from lesson_logs import Line

# Only these kinds of lines stay, so that a kind which is added later shows nothing by accident.
KINDS = {
    *("start", "crash", "links", "state", "log", "entry", "store"),
    *("op", "op-end", "activity", "move", "failure", "end"),
}
FATES = {"deliver", "drop", "hold", "release"}
HEAD_FIELDS = ("schema", "version", "seed", "time", "servers", "left_out", "cast", "setup", "probed")
SEND_FIELDS = ("kind", "t", "n", "id", "call", "from", "to", "bytes")
STATE_FIELDS = ("role", "term", "commit", "first", "last")
FAILURE_FIELDS = ("kind", "t", "n", "core")
RAFT_CALLS = ("RequestVote", "AppendEntries", "InstallSnapshot")
# The procedures that the starter files name. Any other name is the solution's own.
GIVEN_CALLS = {"get", "put", "freeze", "install", "delete", "query", "change"}
# The clerk whose writes only fill a log: clerk S, by its name on the network.
FILLER = "clerk 18"
# A caller tries the servers of a group in turn, so one of its last three calls has reached the leader.
LAST_CALLS = 3
COMMIT = re.compile(r"(?:(?P<group>group \d+) commits|.* is committed) .*?at index (?P<index>\d+)")
# A refusal is quoted from the solution's reply.
REFUSALS = {
    "text": (r"^(group \d+) answers (.*) with .*", r"\1 refuses \2"),
    "zh": (r"^(.*)从(组 \d+) 得到回复 .*", r"\1被\2 拒绝"),
}


@dataclass
class Call:
    """A request with its reply, their copies, and the fates of all these."""

    request: Line
    # The word that the picture shows for it.
    name: str
    move: int
    lines: list[Line] = field(default_factory=list)

    @property
    def is_troubled(self) -> bool:
        return any(line["kind"] in ("hold", "duplicate") or line.get("why") == "Intercepted" for line in self.lines)


def reduced(name: str, lines: list[Line]) -> list[Line]:
    head, *events = lines
    groups = [actor.get("group") for actor in head["cast"]]
    # The picture has no log of the servers that keep the configurations for others.
    stores = {server for server, group in enumerate(groups) if not any(groups) or str(group).startswith("group ")}
    of_calls = {id(line): call for call in shown(calls(events), groups, stores) for line in call.lines}
    filling = {line["id"] for line in events if line["kind"] == "op" and line["client"] == FILLER}
    kept = [{key: head[key] for key in HEAD_FIELDS} | {"test": name, "build": "", "replay": "", "written": 0}]
    for line in events:
        if call := of_calls.get(id(line)):
            kept.append(renamed(line, call) if line["kind"] == "send" else line)
        elif line["kind"] in KINDS and operation_of(line) not in filling:
            kept += public(line, stores)
    return with_true_commits(with_short_setup(kept), groups)


def with_short_setup(lines: list[Line]) -> list[Line]:
    """The moves before the first one with a key only place the shards, so their effects are left out."""
    moves = [line for line in lines if line.get("kind") == "move"]
    uses_key = [move["statement"].split()[0] in ("get", "put", "append") for move in moves]
    for move in moves[: uses_key.index(True) if any(uses_key) else 0]:
        move["effects"] = []
    return lines


def with_true_commits(lines: list[Line], groups: list[str | None]) -> list[Line]:
    """The harness infers a commit from messages. Its sentence stays only if a server has made it by the move's end."""
    highest: dict[str | None, int] = {}
    after_moves: list[tuple[Line, dict[str | None, int]]] = []
    for line in lines[1:]:
        if line["kind"] == "move":
            highest = dict(highest)
            after_moves.append((line, highest))
        elif line["kind"] == "state":
            group = groups[line["server"]]
            highest[group] = max(highest.get(group, 0), line.get("commit", 0))
    for move, commits in after_moves:
        move["effects"] = [effect for effect in move["effects"] if not is_ahead(effect["text"], commits)]
    return lines


def is_ahead(sentence: str, commits: dict[str | None, int]) -> bool:
    claim = COMMIT.match(sentence)
    return claim is not None and int(claim["index"]) > commits[claim["group"]]


def operation_of(line: Line) -> int | None:
    return line.get("id") if line["kind"] in ("op", "op-end") else line.get("op")


def calls(events: list[Line]) -> list[Call]:
    """The calls that are not Raft's, from the first move on."""
    by_number: dict[int, Call] = {}
    by_message: dict[int, Call] = {}
    operations: dict[str, str] = {}
    move = 0
    for line in events:
        call = None
        if line["kind"] == "move":
            move = line["number"]
        elif line["kind"] == "op":
            operations[line["client"]] = line["op"]
        elif line["kind"] == "send":
            if move > 0 and not line["type"].startswith(RAFT_CALLS) and not line["type"].endswith("Reply"):
                name = line["type"] if line["type"] in GIVEN_CALLS else operations.get(line["from"], "request")
                by_number[line["call"]] = Call(line, name, move)
            call = by_number.get(line["call"])
        elif line["kind"] in FATES or line["kind"] == "duplicate":
            call = by_message.get(line["of" if "of" in line else "id"])
        if call:
            by_message[line["id"]] = call
            call.lines.append(line)
    return list(by_number.values())


def shown(all_calls: list[Call], groups: list[str | None], stores: set[int]) -> Iterator[Call]:
    """For each move, caller, group and procedure: the first few calls that had trouble, and the last few."""
    series: dict[tuple[object, ...], list[Call]] = {}
    for call in all_calls:
        caller, server = call.request["from"], call.request["to"]
        is_poll = isinstance(caller, int) and server not in stores and not call.is_troubled
        if not is_poll and caller != FILLER:
            party = groups[caller] if isinstance(caller, int) else caller
            series.setdefault((call.move, party, groups[server], call.name), []).append(call)
    for one in series.values():
        yield from [call for call in one if call.is_troubled][:LAST_CALLS]
        yield from one[-LAST_CALLS:]


def renamed(send: Line, call: Call) -> Line:
    suffix = "Reply" if send["type"].endswith("Reply") else ""
    return {key: send[key] for key in SEND_FIELDS} | {"type": call.name + suffix}


def public(line: Line, stores: set[int]) -> list[Line]:
    """The line without quotations and unused fields. The list is empty if nothing is left of it."""
    match line["kind"]:
        case "log" | "entry" if line["server"] not in stores:
            return []
        case "activity" if line.get("lane", "").startswith("rule "):
            # The filter by which the harness controls the network, with its location.
            return []
        case "state":
            changed = {key: line[key] for key in STATE_FIELDS if key in line}
            return [{key: line[key] for key in ("kind", "t", "n", "server")} | changed] if changed else []
        case "move":
            move = {key: value for key, value in line.items() if key not in ("decisive", "reading")}
            return [move | {"effects": [without_quotation(effect) for effect in line.get("effects", [])]}]
        case "failure":
            # The picture marks a wrong answer only in a run that has failed.
            return [{key: line[key] for key in FAILURE_FIELDS if key in line} | {"text": ""}]
    return [line]


def without_quotation(effect: Line) -> Line:
    return {language: re.sub(*REFUSALS[language], text) for language, text in effect.items()}
