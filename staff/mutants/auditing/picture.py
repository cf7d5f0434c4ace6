"""Checks what each tab of a page shows when it opens. The page's own model says that, without a browser."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

from . import calls
from .claims import Statement
from .passages import Runs
from .truth import FOREVER, ROUNDING, Line, Run, Span, State, frozen

# The topic of each value in the picture, and its variable.
VALUES = {
    "role": ("role", "role"),
    "term": ("term", "current_term"),
    "voted_for": ("vote", "voted_for"),
    "commit": ("commit", "commit_index"),
    "log": ("log", "log"),
}
SUBJECT = re.compile(r"(?:`\w+` (?:says that|of|on) )?[Ss]erver (\d+)")
OF_MESSAGE = re.compile(
    r"Server \d+ (sent|replied|voted|granted|asked for votes|(accepted|rejected) (server|a message))"
)


def statements(tabs: Path, runs: Runs) -> Iterator[Statement]:
    for tab in map(json.loads, tabs.read_text(encoding="utf-8").splitlines()):
        test, counterexample = runs.of_log(tabs.with_name(Path(tab["page"]).name.replace(".timeline.html", ".ndjson")))
        run = counterexample if tab["log"] == "counterexample" and counterexample else test
        for topic, clause, is_true in (*of_headline(tab, run), *of_servers(tab, run), *calls.of_tab(tab, run)):
            yield Statement(topic, f"tab {tab['tab']}: {clause}", is_true, tab["headline"])


def of_headline(tab: Line, run: Run) -> Iterator[tuple[str, str, bool | None]]:
    headline = tab["headline"]
    own = (run.failure.get("text", ""), run.diagnosis.get("text", ""))
    yield "mark", "the headline is that of this tab's run", any(headline[1:60].rstrip(".") in text for text in own)
    if run.diagnosis.get("wrong_step") and run.diagnosis.get("event", FOREVER) < run.head["left_out"]:
        yield "mark", "an action that the log has left out has no mark", not tab["marked"]
        return
    if re.match(r"At \d+\.\d+ s, ", headline):
        moments = map(Span.around, re.findall(r"[Aa]t (\d+\.\d+) s", headline))
        yield "time", f"the picture is that of {tab['t']} µs", any(moment.has(tab) for moment in moments)
    if not (subject := SUBJECT.match(headline)):
        return
    if tab["marked"] and tab["marked"]["label"] == "goes wrong":
        yield "mark", f"server {tab['marked']['server']} goes wrong", tab["marked"]["server"] == int(subject[1])
    if OF_MESSAGE.match(headline) and not run.is_of_service:
        drawn = [run.messages[number] for number in tab["messages"] if number in run.messages]
        is_drawn = any(int(subject[1]) in (line["from"], line["to"]) for line in drawn)
        yield "mark", "the headline's message is drawn", is_drawn


def of_servers(tab: Line, run: Run) -> Iterator[tuple[str, str, bool | None]]:
    for shown in tab["servers"]:
        states = run.states(shown["server"], Span(tab["t"], tab["t"]))
        for name, (topic, variable) in VALUES.items():
            value = frozen(shown[name]["value"])
            if not shown[name]["inferred"] and shown["role"]["value"] != "dead":
                is_true = has_value(states, variable, value)
                if is_true is False and is_answer_of_state(run, tab, shown, name):
                    is_true = None
                yield topic, f"server {shown['server']} has {name} {value}", is_true


def is_answer_of_state(run: Run, tab: Line, shown: Line, name: str) -> bool:
    """Without variables, the picture has the term and role that `state` has just returned, even if that is the bug."""
    answers = {"term": {"term": shown["term"]["value"]}, "role": {"is_leader": shown["role"]["value"] == "leader"}}
    span = Span(tab["t"] - ROUNDING, tab["t"])
    return name in answers and bool(run.select("says", span, server=shown["server"], **answers[name]))


def has_value(states: list[State] | None, variable: str, value: object) -> bool | None:
    if not states or variable == "role" and states[-1].role is None:
        return None
    return any(getattr(state, variable) == value for state in states)
