"""Claims about what a server has applied or returned, and about the times of its actions."""

import re

from .claims import Claims, Clause, negated
from .truth import Span

CLAIMS = Claims()


@CLAIMS.add(
    "commit",
    r"<S> (?P<verb>applies|applied) (?P<command>`[^`]*`(?: \(\d+ bytes\))?) at index <index>(?: at <time>)?",
    r"<S> (?P<verb>applied) entry <index>",
)
def applies(clause: Clause) -> bool | None:
    span = clause.tense
    lines = clause.run.select("apply", span, server=clause.server, index=clause["index"])
    # The log keeps less of a long command than a failure shows.
    shown = re.sub(r"^(`.{20}).*(?=\.\.\.` \()", r"\1", clause.text("command"))
    return clause.found(span, (line for line in lines if shown in ("", line["command"])))


def last_applied(clause: Clause, before: int, server: int) -> int:
    """The index of the last entry or snapshot that the server has applied in its present life."""
    kinds = (clause.run.select(kind, clause.past, server=server) for kind in ("start", "apply", "apply-snapshot"))
    lines = sorted((line for lines in kinds for line in lines if line["n"] < before), key=lambda line: line["n"])
    return int(lines[-1].get("index", 0)) if lines else 0


@CLAIMS.add("commit", r"at index <wrong> out of order: it last applied index <index>")
def applied_before(clause: Clause) -> bool | None:
    wrong = clause.run.select("apply", clause.past, server=clause.server, index=clause["wrong"])
    return any(last_applied(clause, line["n"], clause.server) == clause["index"] for line in wrong) if wrong else None


@CLAIMS.add(
    "commit",
    r"has applied (?:it only up to|nothing beyond) index <index>",
    r"server <server> applied up to index <index>",
)
def applied_only(clause: Clause) -> bool | None:
    has_applier = clause.run.kinds["apply"] and clause.run.covers(clause.past)
    return last_applied(clause, clause.run.failure["n"] + 1, clause.server) == clause["index"] if has_applier else None


@CLAIMS.add("commit", r"\(index <index>\) was not applied .*: servers? (?P<servers>[\d, and]+) applied it")
def applied_by(clause: Clause) -> bool | None:
    """A snapshot may have brought the entry."""
    end = clause.run.failure["n"] + 1
    return all(last_applied(clause, end, server) >= clause["index"] for server in clause.numbers("servers"))


@CLAIMS.add("commit", r"no server has applied index <index>")
def nobody_applied(clause: Clause) -> bool | None:
    return negated(clause.found(clause.past, clause.run.select("apply", clause.past, index=clause["index"])))


@CLAIMS.add(
    "message",
    r"<S> accept(?:s|ed) (?:it|`[^`]*`) at index <index> (?:as leader of|in) term <term>",
    r"<S> returned index <index> and term <term> from `start`",
)
def accepts_command(clause: Clause) -> bool | None:
    accepted = clause.run.select(
        "accept", clause.past, server=clause.server, index=clause["index"], term=clause["term"]
    )
    return clause.found(clause.past, accepted)


@CLAIMS.add(
    "message",
    r"<S> returned term <term>(?P<leads> and `is_leader`)? from `state`",
    r"<S> (?:says|said) that it (?P<leads>leads) term <term>",
    r"`state` of server <server> returned \(term <term>, (?:(?P<leads>leader)|not leader)\)",
)
def returned_state(clause: Clause) -> bool | None:
    role = {"is_leader": True} if clause.text("leads") else {}
    said = clause.run.select("says", clause.past, server=clause.server, term=clause["term"], **role)
    return clause.found(clause.past, said)


@CLAIMS.add("commit", r"<S> (?P<verb>applies|applied) a snapshot up to index <index>")
def applied_snapshot(clause: Clause) -> bool | None:
    applied = clause.run.select("apply-snapshot", clause.tense, server=clause.server, index=clause["index"])
    return clause.found(clause.tense, applied)


@CLAIMS.add("time", r"^<S> (?P<verb>crashes|starts with)")
def crashes_or_starts(clause: Clause) -> bool | None:
    kind = "crash" if clause.text("verb") == "crashes" else "start"
    return clause.found(clause.now, clause.run.select(kind, clause.now, server=clause.server))


@CLAIMS.add("time", r" failed after <time>")
def fails_then(clause: Clause) -> bool | None:
    # A check after the run may follow, and moves the failure of the log to the end.
    return bool(clause.now.first <= clause.run.failure["t"]) if clause.run.failure else None


@CLAIMS.add("time", r"\bat <time>, server <server>")
def acts_then(clause: Clause) -> bool | None:
    times = [line["t"] for line in clause.run.actions[clause.server]] + [
        state.t for state in clause.run.samples.get(clause.server, [])
    ]
    return clause.found(clause.now, (time for time in times if clause.now.first <= time <= clause.now.last))


@CLAIMS.add(
    "message",
    r"server <server> handled .*?\b<count> (?P<type>AppendEntries|RequestVote) .*from <time> (?P<all>until the bug)",
    r"suspects among server <server>'s inputs since <time>: .*?\b<count> (?P<type>AppendEntries|RequestVote)",
)
def handled_requests(clause: Clause) -> bool | None:
    """A count of all requests includes the one at which the bug showed. Suspects are only some of them."""
    periods = Span(clause.now.last, clause.run.span_of_failure.first), Span(clause.now.first, clause.run.failure["t"])
    least, most = (
        sum((line["to"], line["type"]) == (clause.server, clause.text("type")) for line in delivered)
        for delivered in (clause.run.messages_with("deliver", period) for period in periods)
    )
    is_enough = not clause.text("all") or clause["count"] >= least
    return is_enough and clause["count"] <= most if clause.run.covers(periods[1]) else None


@CLAIMS.add("time", r"first wrong action: at <time>, server \d+ applied")
def logs_were_right(clause: Clause) -> bool | None:
    """Knows one earlier wrong action: a follower's log has grown beyond all messages that it got."""
    run, before = clause.run, Span(0, clause.now.first)
    if not run.covers(before):
        return None
    for server, states in run.samples.items():
        led = {line["term"] for line in run.select("send", run.whole, type="AppendEntries") if line["from"] == server}
        for state in (state for state in states if state.t < before.last and state.end[1] not in led):
            got = (line for line in run.messages_with("deliver", Span(0, state.t)) if line["to"] == server)
            if state.end[0] > max((line.get("last_index", 0) for line in got), default=0):
                return False
    return None
