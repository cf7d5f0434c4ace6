"""Claims about the effects of a move of Raft. Each compares the server before the move with the server after it."""

import re
from collections.abc import Callable

from .claims import Check, Claims, Clause, all_of
from .truth import Span, State

CLAIMS = Claims()

Change = Callable[[Clause, State, State], bool]


def of_change(holds: Change) -> Check:
    """Makes a check from a test of the server's variables at the beginning and at the end of the move."""

    def check(clause: Clause) -> bool | None:
        moves = clause.run.kinds["move"]
        is_its = [clause.passage.text in (effect["text"] for effect in move.get("effects", [])) for move in moves]
        begins = [move["n"] for move, its in zip(moves, is_its) if its and move["t"] == clause.now.first]
        samples = clause.run.samples.get(clause.server, [])
        if not begins or not samples:
            return None
        end = min((move["n"] for move in moves if move["t"] > clause.now.first), default=samples[-1].n)
        # An action without an event has the number of the next event, so its time must decide.
        before = [state for state in samples if state.n <= begins[0] and state.t <= clause.now.first]
        after = [state for state in samples if state.n <= end]
        return holds(clause, before[-1], after[-1]) if before else None

    return check


@CLAIMS.add("commit", r"^<S> .*\bapplies (?P<entries>\w+ at index \d+(?:(?:, | and )\w+ at index \d+)*)$")
def applies(clause: Clause) -> bool | None:
    def is_applied(name: str, index: str) -> bool | None:
        lines = clause.run.select("apply", clause.now, server=clause.server, index=int(index), command=f"`{name}`")
        return clause.found(clause.now, lines)

    entries = re.findall(r"(\w+) at index (\d+)", clause.text("entries"))
    return None if clause.run.is_of_service else all_of(is_applied(*entry) for entry in entries)


@CLAIMS.add("commit", r"^<S> commits and applies .* index <index>$", r"^<S> raises commitIndex to <index>")
@of_change
def commits(clause: Clause, before: State, after: State) -> bool:
    return before.commit_index < after.commit_index == clause["index"]


@CLAIMS.add("commit", r"^<S> commits nothing$", r"^<S> leaves commitIndex at \d+$")
@of_change
def commits_nothing(_: Clause, before: State, after: State) -> bool:
    return before.commit_index == after.commit_index


@CLAIMS.add("log", r"^<S> (?:deletes|replaces) .* (?:at|from) index <index>")
@of_change
def deletes(clause: Clause, before: State, after: State) -> bool:
    return before.term_at(clause["index"]) not in (None, after.term_at(clause["index"]))


@CLAIMS.add("log", r"^<S> (?P<verb>lowers|leaves) nextIndex for server <peer> (?:to|at) <index>$")
@of_change
def backs_up(clause: Clause, before: State, after: State) -> bool:
    old, new = before.next_index[clause["peer"]], after.next_index[clause["peer"]]
    return new == clause["index"] and (new < old if clause.text("verb") == "lowers" else new == old)


@CLAIMS.add("role", r"^<S> wins term <term>$")
def wins(clause: Clause) -> bool | None:
    return clause.some_role(clause.now, "leader", clause["term"])


@CLAIMS.add("role", r"^<S> steps down$")
@of_change
def steps_down(clause: Clause, before: State, after: State) -> bool:
    """The variables of a stalled server are read only after a later move, but `state` may have answered."""
    says_so = clause.run.select("says", clause.now, server=clause.server, is_leader=False)
    has_ended = after.role != "leader" or after.current_term != before.current_term or bool(says_so)
    answers = clause.run.select("says", Span(before.t, clause.now.first), server=clause.server)
    has_led = before.role in ("leader", None) or any(answer["is_leader"] for answer in answers[-1:])
    return has_led and has_ended


@CLAIMS.add("role", r"^<S> (?:becomes|remains) a (?P<role>follower|candidate) in term <term>$")
@of_change
def ends_as(clause: Clause, before: State, after: State) -> bool:
    return (before.role, after.role, after.current_term) == ("candidate", clause.text("role"), clause["term"])


@CLAIMS.add("term", r"^<S> is back in term <term>$")
@of_change
def loses_term(clause: Clause, before: State, after: State) -> bool:
    return before.current_term > after.current_term == clause["term"]


@CLAIMS.add("vote", r"^<S> has lost its vote for server <peer>$")
@of_change
def loses_vote(clause: Clause, before: State, after: State) -> bool:
    return (before.voted_for, after.voted_for) == (clause["peer"], None)


@CLAIMS.add("log", r"^<S> has lost (?!its )")
@of_change
def loses_entries(_: Clause, before: State, after: State) -> bool:
    return not after.has(*before.end)


@CLAIMS.add("log", r"^<S> stores \w+ at index <index>, although")
@of_change
def stores(clause: Clause, before: State, after: State) -> bool:
    return after.term_at(clause["index"]) not in (None, before.term_at(clause["index"]))


@CLAIMS.add("log", r"^<S> still has its term, vote")
@of_change
def keeps_state(_: Clause, before: State, after: State) -> bool:
    old, new = ((state.current_term, state.voted_for, state.snapshot, state.log) for state in (before, after))
    return old == new


@CLAIMS.add("snapshot", r"^<S> installs the snapshot, (?:and hands it to|but) its service")
@of_change
def installs(clause: Clause, before: State, after: State) -> bool:
    is_handed = bool(clause.run.select("apply-snapshot", clause.now, server=clause.server))
    return before.snapshot < after.snapshot and is_handed == ("hands" in clause.match[0])


@CLAIMS.add("role", r"^<S> adopts term <term>, and goes on leading$")
@of_change
def keeps_leading(clause: Clause, before: State, after: State) -> bool:
    """A stalled server may lead for only a part of the move. Then `state` has shown that, but no variable has."""
    says_so = clause.run.select("says", clause.now, server=clause.server, term=clause["term"], is_leader=True)
    leads = after.role in ("leader", None) or bool(says_so)
    return leads and before.current_term < after.current_term == clause["term"]
