"""Finds all statements in a folder of reports."""

import gzip
import json
from collections.abc import Iterator
from pathlib import Path

from . import blame, effects, events, messages, operations, picture, states, table
from .claims import Statement
from .collect import SCREEN, TABS, Mutant
from .passages import Passage, Runs, of_page, of_report
from .truth import Run


def statements_of(folder: Path) -> list[Statement]:
    """A sentence that several displays repeat counts once."""
    return list(dict.fromkeys(all_statements(folder)))


def statements_of_lesson(recording: Path) -> list[Statement]:
    logs = json.loads(gzip.decompress(recording.read_bytes()))
    statements = [*statements_of_log(logs["flawed"]), *statements_of_log(logs["corrected"])]
    if Run(logs["flawed"]).is_of_service:
        # Its recording lacks the messages of Raft, which prove the rest. `lesson_runs` audits the whole runs.
        return [statement for statement in statements if statement.topic == "operation"]
    return statements


def statements_of_log(log: str) -> list[Statement]:
    return [*sentences([*of_page(Run(log))])]


def all_statements(folder: Path) -> Iterator[Statement]:
    mutant, runs = Mutant.read(folder), Runs(folder)
    for report in sorted((*folder.glob(f"*{SCREEN}"), *folder.glob("*.report.txt"))):
        passages = list(of_report(report.read_text(encoding="utf-8", errors="replace"), runs))
        yield from sentences(passages)
        yield from table.statements(passages)
        yield from blame.causes(passages, mutant)
    for run in runs.all():
        yield from sentences(list(of_page(run)))
        yield from blame.marks(run, mutant)
    if (folder / TABS).exists():
        yield from picture.statements(folder / TABS, runs)


def sentences(passages: list[Passage]) -> Iterator[Statement]:
    for passage in passages:
        for claims in (states.CLAIMS, messages.CLAIMS, events.CLAIMS, effects.CLAIMS, operations.CLAIMS, blame.CLAIMS):
            yield from claims.statements(passage)
