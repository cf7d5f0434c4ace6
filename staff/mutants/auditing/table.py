"""Reads the table of servers. A value needs no proof if the report marks it as inferred."""

import re
from collections.abc import Callable, Iterator
from itertools import takewhile

from .claims import Statement
from .collect import Mutant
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


def statements(passages: list[Passage], mutant: Mutant) -> Iterator[Statement]:
    for position, passage in enumerate(passages):
        if HEADING.match(passage.heading) and (row := ROW.match(passage.text)):
            below = takewhile(lambda later: not later.text.startswith("what led"), passages[position:])
            legend = next((later.text for later in below if later.text.startswith("(")), "")
            for column in claimed_columns(row, legend):
                clause = f"table: {column} {row[column].strip()}"
                yield Statement(column, clause, is_true(passage, row, column, legend, mutant), passage.text)


def claimed_columns(row: re.Match[str], legend: str) -> list[str]:
    # Before the mark `~`, the legend named the inferred columns, and never these two.
    if "~" not in legend + row[0] and "inferred" in legend:
        return ["role", "term"]
    return [column for column in COLUMNS if not row[column].startswith("~")]


def is_true(passage: Passage, row: re.Match[str], column: str, legend: str, mutant: Mutant) -> bool | None:
    states = passage.run.states(int(row["server"]), Span(passage.run.failure.get("t", 0) - ROUNDING, FOREVER))
    if not states:
        return None
    if any(COLUMNS[column](state, row[column]) for state in states):
        return True
    # The event log ends before `state` is called. A message or a panic may have changed its answer since.
    is_faulty = any(name == "state" for _, name, _, _ in mutant.faulty)
    is_later = "roles and terms from `state`" in legend or "`state`" in legend and is_faulty
    return None if is_later and column in ("role", "term") else False
