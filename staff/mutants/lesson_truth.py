"""Replaces what an event log infers about the servers by what their probes have logged."""

import json
from collections.abc import Iterator

from lesson_logs import Line

INFERRED_KINDS = {"log", "compact", "entry", "snapshot", "lacks"}
RAFT_FIELDS = ("role", "term", "voted_for", "commit", "first", "last")
# The part of a key by which the writes that only fill a log are recognised.
FILLER = "-fill-"


def with_true_state(lines: list[Line]) -> list[Line]:
    """In the result, the lines `state`, `log`, `entry` and `store` are the servers' own."""
    head, *events = lines
    if any(events[-1]["left_out"].values()):
        raise ValueError("the run is too long: its log has left out its beginning")
    servers = Servers()
    kept = [head | {"probed": True}]
    # A probe's line belongs to the event before it.
    moment = {"t": 0, "n": 0}
    for line in with_whole_probes(events):
        if line["kind"] == "probe":
            kept += [{"kind": made["kind"]} | moment | {"server": line["server"]} | made for made in servers.read(line)]
            continue
        if line["kind"] not in ("variables", "line", "save", "activity"):
            moment = {"t": line["t"], "n": line["n"]}
        servers.notice(line)
        if line["kind"] == "state":
            kept += observed_part(line)
        elif line["kind"] not in INFERRED_KINDS:
            kept.append(line)
    return kept


def with_whole_probes(events: list[Line]) -> Iterator[Line]:
    """Joins the pieces of each probe's text, and parses it."""
    pieces: dict[str, str] = {}
    for line in events:
        if line["kind"] != "line" or line["target"] != "probe":
            yield line
            continue
        text = pieces.pop(line["thread"], "") + line["text"]
        if text.endswith("\\"):
            pieces[line["thread"]] = text[:-1]
        else:
            yield {"kind": "probe", "server": line["server"], "says": json.loads(text)}


def observed_part(state: Line) -> list[Line]:
    """The harness itself sees a crash, and what a Raft applies."""
    fields = {key: value for key, value in state.items() if key == "applied" or (key, value) == ("role", "dead")}
    return [{key: state[key] for key in ("kind", "t", "n", "server")} | fields] if fields else []


class Servers:
    """Turns the probes' words into lines, and names commands and clerks as the rest of the log does."""

    def __init__(self) -> None:
        self.states: dict[int, Line] = {}
        # The servers that have started without a snapshot, and have not been probed since.
        self.bare_starts: set[int] = set()
        # The operations that have begun, and the meaning of each service's command by its name.
        self.operations: list[Line] = []
        self.commands: dict[str, Line] = {}
        # The number of each clerk by the id that it has drawn.
        self.clerks: dict[int, int] = {}

    def notice(self, line: Line) -> None:
        if line["kind"] == "op":
            self.operations.append(line)
        elif line["kind"] == "start":
            self.states.pop(line["server"], None)
            if line["snapshot_bytes"] == 0:
                self.bare_starts.add(line["server"])

    def read(self, probe: Line) -> list[Line]:
        says = dict(probe["says"])
        match says.pop("is"):
            case "raft":
                return self.raft(probe["server"], says)
            case "store":
                return [self.store(says)]
            case "command":
                self.commands[says.pop("name")] = self.meaning(says)
                return []
            case unknown:
                raise ValueError(f"no probe is called {unknown}")

    def raft(self, server: int, says: Line) -> list[Line]:
        before = self.states.get(server, {})
        state = {field: says[field] for field in RAFT_FIELDS}
        if state["first"] != before.get("first"):
            # A log that begins after index 1 needs a snapshot, and the disk had none.
            state["snapshot_lost"] = state["first"] > 1 and server in self.bare_starts
        self.bare_starts.discard(server)
        self.states[server] = before | state
        lines: list[Line] = []
        if says["entries"]:
            entries = [[index, term, None if name[0] == "#" else f"`{name}`"] for index, term, name in says["entries"]]
            lines.append({"kind": "log", "from": entries[0][0], "entries": entries})
        for index, term, name in says["entries"]:
            if meaning := self.commands.pop(name, None):
                lines.append({"kind": "entry", "index": index, "term": term} | meaning)
        changed = {field: value for field, value in state.items() if field not in before or before[field] != value}
        return [*lines, {"kind": "state"} | changed] if changed else lines

    def meaning(self, command: Line) -> Line:
        """The `op` of a clerk's command. Any other command keeps its fields."""
        if "key" not in command:
            return command
        if FILLER in command["key"]:
            return {"does": "fill"}
        call = (command["does"], command["key"], command.get("value"))
        # No lesson has two equal operations under way at once.
        operation = next(op for op in reversed(self.operations) if (op["op"], op["key"], op.get("value")) == call)
        if "client" in command:
            self.clerks[command["client"]] = int(operation["client"].removeprefix("clerk "))
        return {"op": operation["id"]}

    def store(self, says: Line) -> Line:
        parts = [part for part in says.get("parts", []) if part["values"]]
        for part in parts:
            if "requests" in part:
                requests = part.pop("requests")
                part["clerks"] = sorted(self.clerks[client] for client, _ in requests if client in self.clerks)
        return {"kind": "store"} | says | {"parts": parts}
