"""Reads the table of servers. A value needs no proof if the report marks it as inferred."""

import re
from collections.abc import Callable, Iterator
from itertools import takewhile

from .claims import Statement
from .passages import Passage
from .states import has_log
from .truth import FOREVER, ROUNDING, Span, State

HEADING = re.compile(r"server +state +term +vote +commit")
ROW = re.compile(
    r"(?P<server>\d+) +(?P<role>~?(?:follower|candidate|leader|not leader))(?:, [a-z ,]+?)?"
    r" +(?P<term>~?\d+) +(?P<vote>~?(?:\d+|-)) +(?P<commit>~?\d+)(?: +\d+(?= |$))? *(?P<log>.*)"
)
COLUMNS: dict[str, Callable[[State, str], bool]] = {
    "role": lambda state, shown: state.role in (None, shown) or shown == "not leader" and state.role != "leader",
    "term": lambda state, shown: state.current_term == int(shown),
    "vote": lambda state, shown: state.voted_for == (None if shown == "-" else int(shown)),
    "commit": lambda state, shown: state.commit_index == int(shown),
    "log": has_log,
}


def statements(passages: list[Passage]) -> Iterator[Statement]:
    for position, passage in enumerate(passages):
        if HEADING.match(passage.heading) and (row := ROW.match(passage.text)):
            below = takewhile(lambda later: not later.text.startswith("what led"), passages[position:])
            legend = next((later.text for later in below if later.text.startswith("(")), "")
            for column in claimed_columns(row, legend):
                clause = f"table: {column} {row[column].strip()}"
                yield Statement(column, clause, is_true(passage, row, column), passage.text)


def claimed_columns(row: re.Match[str], legend: str) -> list[str]:
    # Before the mark `~`, the legend named the inferred columns, and never these two.
    if "~" not in legend + row[0] and "inferred" in legend:
        return ["role", "term"]
    return [column for column in COLUMNS if not row[column].startswith("~")]


def is_true(passage: Passage, row: re.Match[str], column: str) -> bool | None:
    server, failure = int(row["server"]), passage.run.failure
    # `state` is called after the failure. A message or a timeout may have changed its answer since.
    for answer in (answer for answer in failure.get("answers", []) if answer["server"] == server):
        if column == "term" and answer["term"] == int(row["term"]):
            return True
        if column == "role" and row["role"] == ("leader" if answer["is_leader"] else "not leader"):
            return True
    states = passage.run.states(server, Span(failure.get("t", 0) - ROUNDING, FOREVER))
    return any(COLUMNS[column](state, row[column]) for state in states) if states else None
