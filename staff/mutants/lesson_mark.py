"""Derives the mark "goes wrong" of a lesson from its two runs.

The mark belongs to the first move that ends differently without the rule, and to the party that is the first to act
differently in that move. Until then, every party has had the same inputs, so that one has run the changed line.
"""

import json
import re
from dataclasses import dataclass, field

from lesson_logs import Line

Party = int | str

RAFT_CALLS = ("RequestVote", "AppendEntries", "InstallSnapshot")
# These fields say when something happened, or give it a number. A harmless change of timing alters them too.
INCIDENTAL = {"t", "n", "id", "call", "op", "place", "bytes", "notes", "time_left"}
# Clocks stop between the moves, so a timer that changes by more than this has been restarted.
TIMER_DRIFT_MICROS = 1000
# The id that a clerk has drawn.
RANDOM_ID = re.compile(r"\d{10,}")


@dataclass
class Move:
    line: Line
    # What the lesson shows after the move.
    outcome: dict[tuple[object, ...], object]
    # The time left on each server's election timer, and each server's role.
    timers: dict[int, int]
    roles: dict[Party, str]
    # What each party did in the move, with the time since its beginning at which it first did that.
    actions: dict[tuple[Party, str], int] = field(default_factory=dict)

    def act(self, party: Party, line: Line) -> None:
        essence = json.dumps({name: value for name, value in line.items() if name not in INCIDENTAL})
        self.actions.setdefault((party, RANDOM_ID.sub("", essence)), line["t"] - self.line["t"])

    def read_raft(self, line: Line) -> None:
        match line["kind"]:
            case "variables":
                names = line.keys() - INCIDENTAL
                self.outcome |= {(line["server"], name): line[name] for name in names}
                self.act(line["server"], line)
                before = self.timers.get(line["server"], 0)
                self.timers[line["server"]] = now = line.get("time_left") or before
                if abs(now - before) > TIMER_DRIFT_MICROS:
                    self.act(line["server"], {"t": line["t"], "kind": "timer"})
            case "apply" | "apply-snapshot" | "start":
                self.act(line["server"], line)
            case "send":
                self.act(line["from"], line)

    def read_service(self, line: Line, clients: dict[int, str]) -> None:
        """Raft runs freely below a service, so its own messages do not count. Nor do the refusals of followers."""
        match line["kind"]:
            case "store":
                self.outcome["store", line["server"]] = (line["parts"], line.get("owners"))
                self.act(line["server"], line)
            case "state" if "role" in line:
                self.roles[line["server"]] = line["role"]
            case "entry":
                self.act(line["server"], line)
            case "op-end":
                self.outcome["result", clients[line["id"]]] = line["value"]
                self.act(clients[line["id"]], line)
            case "send" if not line["type"].startswith(RAFT_CALLS) and self.roles.get(line["from"]) != "follower":
                self.act(line["from"], line)


def with_mark(flawed: list[Line], corrected: list[Line]) -> list[Line]:
    """The flawed run, in which one `move` has the party that breaks the rule as its `breaker`."""
    for move, right in zip(moves_of(flawed), moves_of(corrected)):
        if move.outcome != right.outcome:
            breaker = first_to_differ(move, right)
            return [line | {"breaker": breaker} if line is move.line else line for line in flawed]
    raise ValueError("every move ends as it does with the rule")


def first_to_differ(move: Move, right: Move) -> Party:
    """The party of the first action that only one of the runs has. An omission shows in the run with the rule."""
    actions = [*move.actions.items(), *right.actions.items()]
    different = [(time, action[0]) for action, time in actions if (action in move.actions) != (action in right.actions)]
    return min(different, key=lambda pair: pair[0])[1]


def moves_of(lines: list[Line]) -> list[Move]:
    head, *events = lines
    is_service = "lab " in head.get("setup", "")
    clients = {line["id"]: line["client"] for line in events if line["kind"] == "op"}
    teardown = events[-1].get("teardown", events[-1]["n"])
    moves = [Move({"t": 0}, {}, {}, {})]
    for line in events:
        if line["kind"] == "move":
            # The sentences of Raft also tell what no variable shows, such as a restart of the timer.
            words = {} if is_service else {("words",): (line["text"], line.get("effects"))}
            moves.append(Move(line, moves[-1].outcome | words, moves[-1].timers, moves[-1].roles))
        elif line["n"] > teardown:
            break
        elif is_service:
            moves[-1].read_service(line, clients)
        else:
            moves[-1].read_raft(line)
    return moves[1:]
