"""Claims about the location in the code, and about the server that goes wrong."""

import re
from collections.abc import Iterator
from itertools import pairwise

from .claims import Claims, Clause, Statement
from .collect import Mutant
from .passages import Passage
from .truth import Line, Run, Span

CLAIMS = Claims()
OCCASION = r"[^(]*\(server <server> at <time>\)"
LOCATION = re.compile(r"\s+(?:caused at )?([\w/.-]+\.rs):(\d+)(?::\d+)?(?:: | in )`\w+`")
CAUSE_HEADING = re.compile(r"the cause in your code|also found in your code|(also found, the )?first wrong action")
# The longest time from an input to the output of the same action, in microseconds.
REACTION_MAX = 2000
# The variables of a line of the event log that belong to a name in a report.
WRITTEN = {"log": ("log", "snapshot"), "snapshot": ("log", "snapshot")}


@CLAIMS.add("time", rf"`\w+` (?:\(a guess\) )?(?:gave (?:this|the) reply|answered){OCCASION}")
def replied_then(clause: Clause) -> bool | None:
    sent = clause.run.select("send", clause.now)
    return clause.found(
        clause.now, (line for line in sent if line["from"] == clause.server and "Reply" in line["type"])
    )


@CLAIMS.add("time", rf"`\w+` (?:\(a guess\) )?(?:handled|got the request|accepted the message){OCCASION}")
def received_then(clause: Clause) -> bool | None:
    return clause.sent(clause.now, {"to": clause.server}, "deliver")


@CLAIMS.add("time", rf"`\w+` made the (?:message|ApplyMsg) that broke the rule{OCCASION}")
def broke_rule_then(clause: Clause) -> bool | None:
    evidence = clause.run.failure.get("evidence") or [line["n"] for line in clause.run.kinds["apply"][-1:]]
    cited = [line for line in clause.run.lines if line["n"] in evidence and line["kind"] != "hidden-variables"]
    origins = (clause.run.messages.get(line.get("id"), line) for line in cited)
    return any(map(clause.now.has, origins)) if cited else None


@CLAIMS.add(
    "time", rf"`\w+` wrote (?P<name>current_term|voted_for|role|commit_index|last_applied|log|\w+_index)\b{OCCASION}"
)
def wrote_then(clause: Clause) -> bool | None:
    states = clause.run.states(clause.server, clause.now)
    names = WRITTEN.get(clause.text("name").removesuffix("_index"), (clause.text("name"),))
    return None if states is None else len({tuple(getattr(state, name) for name in names) for state in states}) > 1


@CLAIMS.add("time", r"^\s*the bug showed at (?P<place>[\w/.-]+\.rs:\d+)$")
def showed_in_last_move(clause: Clause) -> bool | None:
    """Below a counterexample. Its log says when the code of the location ran."""
    run, places = clause.run, clause.run.failure.get("places", [])
    same = (place for place in places if f"{place['at']}:".startswith(clause.text("place") + ":"))
    return next((ran_at_witness(run, place) for place in same), None)


def ran_at_witness(run: Run, place: Line) -> bool | None:
    """Whether a location's code ran in the wrong action, or else in the action that the failure is about."""
    dated = re.search(r" at (\d+\.\d+) s", place.get("call", {}).get("occasion", ""))
    # The log has no event for a panic, and a test may notice one much later.
    if not dated or place["at"] == run.failure.get("place") and "panicked" in run.failure["text"]:
        return None
    wrong = re.match(r"first wrong \w+: at (\d+\.\d+) s", run.diagnosis.get("text", ""))
    witness = Span.around(wrong[1]) if wrong else run.span_of_failure
    return Span.around(dated[1]).last + REACTION_MAX >= witness.first


def is_cause(mutant: Mutant, file: str, line: int, deed: str) -> bool | None:
    """A thread that waits for good has a partner, and the mutant may have changed either of them."""
    return mutant.has_fault_at(file, line) or (None if re.search(r"is where thread \S+ stopped", deed) else False)


def causes(passages: list[Passage], mutant: Mutant) -> Iterator[Statement]:
    """The first location below a heading that calls it the cause, and each one that follows `caused at`."""
    for above, passage in pairwise(passages):
        location = LOCATION.match(passage.text)
        if location and (CAUSE_HEADING.match(above.text) or "caused at" in passage.text):
            is_true = is_cause(mutant, location[1], int(location[2]), passage.text)
            yield Statement("cause", location[0].strip(), is_true, f"{above.text[:150]} / {passage.text.strip()}")


def marks(run: Run, mutant: Mutant) -> Iterator[Statement]:
    """The location that the page calls the cause, and the server that it marks."""
    places, headline = run.failure.get("places"), run.diagnosis.get("sentence") or run.failure.get("text", "")
    if places and run.failure["clear"]:
        file, line = places[0]["at"].split(":")[:2]
        is_true = is_cause(mutant, file, int(line), places[0]["did"])
        yield Statement("cause", f"{file}:{line} `{places[0]['function']}`", is_true, headline)
    for place in places or []:
        if place.get("showed"):
            yield Statement("time", f"the bug showed at {place['at']}", ran_at_witness(run, place), headline)
    if run.diagnosis.get("wrong_step") and (subject := re.match(r"server (\d+)", headline)):
        marked = run.diagnosis.get("server")
        yield Statement("mark", f"server {marked}", marked == int(subject[1]), headline)
    # Without a wrong action, the page says only that the bug shows on a server of the failure.
    failure, suspects = run.failure.get("text", "").partition("\n")[0], run.failure.get("servers")
    named = set(map(int, re.findall(r"[Ss]erver (\d+)", failure)))
    if named and suspects and not run.is_of_service:
        yield Statement("mark", f"servers {suspects}", not named.isdisjoint(suspects), failure)
