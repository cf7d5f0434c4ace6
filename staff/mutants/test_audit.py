"""Shows the audit true and false sentences about one small run, and about lessons: python3 staff/mutants/test_audit.py"""

import gzip
import json
import tempfile
import unittest
from pathlib import Path

from auditing.truth import Line
from auditing.verdicts import statements_of, statements_of_lesson, statements_of_log


def line(kind: str, ms: int, n: int, **fields: object) -> Line:
    return {"kind": kind, "t": ms * 1000, "n": n, **fields}


def send(ms: int, n: int, call: int, sender: int, to: int, name: str, **fields: object) -> Line:
    return line("send", ms, n, id=n, call=call, to=to, type=name, **{"from": sender}, **fields)


def variables(ms: int, n: int, server: int, **fields: object) -> Line:
    return line("hidden-variables", ms, n, server=server, **fields)


APPEND = {"prev_log_index": 0, "prev_log_term": 0, "count": 1, "leader_commit": 0}
PLACES = [
    {"at": "a.rs:5:1", "call": {"occasion": "server 0 at 0.310 s"}},
    {"at": "a.rs:7:1", "call": {"occasion": "server 0 at 0.120 s"}},
]
# Server 0 wins term 1 and commits an entry. Then it becomes a follower of term 2, and still sends AppendEntries.
# Server 1 votes in term 2 without entering it. A clerk's put returns `Maybe`.
ANSWER = {"server": 2, "term": 3, "is_leader": True}
LOG = [
    {"servers": 3, "left_out": 0},
    *(variables(0, 0, server, role="follower") for server in range(3)),
    send(100, 1, 1, 0, 1, "RequestVote", term=1, last_log_index=0, last_log_term=0),
    variables(100, 2, 0, role="candidate", current_term=1, voted_for=0),
    line("deliver", 110, 2, id=1),
    send(110, 3, 1, 1, 0, "RequestVoteReply", term=1, vote_granted=True),
    variables(110, 4, 1, current_term=1, voted_for=0),
    line("deliver", 120, 4, id=3),
    send(120, 5, 2, 0, 1, "AppendEntries", term=1, **APPEND),
    variables(120, 6, 0, role="leader", log=[[1, 1]]),
    line("deliver", 130, 6, id=5),
    send(130, 7, 2, 1, 0, "AppendEntriesReply", term=1, success=True),
    variables(130, 8, 1, log=[[1, 1]]),
    line("deliver", 140, 8, id=7),
    line("apply", 140, 9, server=0, index=1, command="`a`"),
    variables(140, 10, 0, commit_index=1, last_applied=1),
    line("apply", 145, 10, server=0, index=2, command=f"`{'b' * 20}...` (99 bytes)"),
    line("op", 150, 10, id=10, client="clerk 0", op="put", key="k", value="x"),
    line("op-end", 160, 11, id=10, value="Maybe at version 1"),
    line("op", 170, 11, id=11, client="clerk 0", op="put", key="j", value="y"),
    line("op", 170, 11, id=12, client="clerk 0", op="put", key="j", value="z"),
    line("op", 180, 11, id=13, client="clerk 1", op="get", key="j"),
    line("op-end", 190, 11, id=13, value="wz"),
    send(200, 12, 3, 2, 1, "RequestVote", term=2, last_log_index=1, last_log_term=1),
    variables(200, 13, 2, role="candidate", current_term=2, voted_for=2),
    line("deliver", 210, 13, id=12),
    send(210, 14, 3, 1, 2, "RequestVoteReply", term=1, vote_granted=True),
    variables(210, 15, 1, voted_for=2),
    variables(300, 15, 0, role="follower", current_term=2, voted_for=None),
    send(310, 15, 4, 0, 1, "AppendEntries", term=2, **APPEND),
    variables(310, 16, 0),
    line("failure", 310, 16, text="", evidence=[15], core=[10], clear=False, places=PLACES, answers=[ANSWER]),
]
TABLE = "server  state              term  vote  commit  log: index(term)\n{}\n(~ inferred from messages)"
# Each pair is a true sentence and a false one.
PAIRS = [
    ("    0.120 s  server 0 leads term 1", "server 0 leads term 2 without an election"),
    ("server 0 sent AppendEntries with term 2 to server 1", "server 0 sent AppendEntries with term 2 to server 2"),
    ("server 0 failed, although it was already in term 2", "server 1 failed, although it was already in term 2"),
    (
        "server 1 granted server 2 its vote for term 2 in a reply with term 1",
        "server 1 granted server 0 its vote for term 2",
    ),
    ("server 1 accepted server 0's AppendEntries of term 1", "server 1 rejected server 0's AppendEntries of term 1"),
    ("server 1 has entry 1 of term 1", "server 2 has entry 1 of term 1"),
    ("server 0 has committed index 1", "server 1 has committed index 1"),
    ("    0.140 s  server 0 applies `a` at index 1", "    0.130 s  server 0 applies `a` at index 1"),
    (
        f"server 0 applied `{'b' * 24}...` (99 bytes) at index 2",
        f"server 0 applied `{'c' * 24}...` (99 bytes) at index 2",
    ),
    ("clerk A's put(k, x) returned Maybe", "clerk A's put(k, x) returned Ok"),
    ("    0.150 s  clerk A's put(k, x) begins", "    0.150 s  clerk B's put(k, x) begins"),
    ("clerk B's get(j) lacks clerk A's put(j, y)", "clerk B's get(j) lacks clerk A's put(j, z)"),
    ("clerk A's put(k, x) was uncertain", 'not linearizable: on "k"'),
    (
        "  a.rs:5:1: `vote` gave this reply (server 1 at 0.210 s)",
        "  a.rs:5:1: `vote` gave this reply (server 1 at 0.200 s)",
    ),
    (
        "  a.rs:5:1: `send` made the message that broke the rule (server 0 at 0.310 s)",
        "  a.rs:5:1: `send` made the message that broke the rule (server 0 at 0.120 s)",
    ),
    ("  the bug showed at a.rs:5", "  the bug showed at a.rs:7"),
    (
        "suspects among server 1's inputs since 0.105 s: 1 RequestVote",
        "server 1 handled 1 RequestVote of term 1 from 0.105 s until the bug showed",
    ),
    ("the cause in your code:\n  a.rs:5:1: `vote` ran", "the cause in your code:\n  a.rs:50:1: `observe_term` ran"),
    (TABLE.format("0       follower  2  ~-  ~0 ~-"), TABLE.format("0       leader  2  ~-  ~0 ~-")),
    (TABLE.format("1       ~leader  ~2  2  0  1(1)"), TABLE.format("1       ~leader  ~2  2  0  1-2(1)")),
    ("in all 3 runs that fail, server 0 led term 1", "in all 3 runs that fail, a former leader is elected again"),
]
NO_CLAIMS = [
    "rule a-rule: server 0 leads term 2",
    "usual causes: server 0 leads term 2",
    "server 2 has a log up to index 9 (inferred from messages)",
    "the bug showed here, and its cause may be in other code:\n  a.rs:50:1: `observe_term` ran",
]

# A lesson, an effect in its run without the rule, and a false sentence in place of that effect.
EFFECTS = [
    ("figure-8", "server 0 commits and applies x at index 1", "server 0 commits nothing"),
    ("figure-8", "server 0 commits and applies x at index 1", "server 0 commits and applies y at index 1"),
    ("figure-8", "server 1 steps down", "server 2 steps down"),
    ("step-down", "server 0 adopts term 2, and goes on leading", "server 0 adopts term 3, and goes on leading"),
    ("late-append", "server 1 deletes x at index 1", "server 0 deletes x at index 1"),
    ("leader-commit", "server 1 leaves commitIndex at 0", "server 1 raises commitIndex to 1"),
    ("next-index", "server 1 leaves nextIndex for server 2 at 2", "server 1 lowers nextIndex for server 2 to 2"),
    ("candidate-yields", "server 1 remains a candidate in term 1", "server 1 becomes a follower in term 1"),
    ("candidate-yields", "server 1 wins term 2", "server 2 wins term 2"),
    ("saved-term", "server 2 is back in term 0", "server 2 still has its term, vote and log"),
    ("saved-vote", "server 2 has lost its vote for server 0", "server 2 has lost its vote for server 1"),
    ("saved-log", "server 1 has lost x", "server 0 has lost x"),
    ("prev-log-index", "server 2 stores y at index 1,", "server 2 stores y at index 2,"),
    ("restored-state", "but its service does not get it", "and hands it to its service"),
]


def verdicts_of_lesson(name: str, old: str, new: str) -> set[bool | None]:
    """The verdicts on the sentences that have the text `new` in place of `old`."""
    logs = json.loads(gzip.decompress((Path(__file__).parent / f"lessons/{name}.json.gz").read_bytes()))
    with tempfile.TemporaryDirectory() as folder:
        changed = Path(folder) / "lesson.json.gz"
        changed.write_bytes(gzip.compress(json.dumps(logs | {"flawed": logs["flawed"].replace(old, new)}).encode()))
        return {statement.is_true for statement in statements_of_lesson(changed) if new in statement.sentence}


def verdicts_of_stepping_down(*before: Line) -> set[bool | None]:
    """The verdicts on an effect of a move at 0.2 s, in which server 0 is found a follower without an event."""
    effect = "server 0 steps down"
    log = [
        LOG[0],
        *before,
        line("move", 200, 3, number=1, text="time passes", effects=[{"text": effect}]),
        variables(250, 3, 0, role="follower"),
    ]
    statements = statements_of_log("\n".join(map(json.dumps, log)))
    return {statement.is_true for statement in statements if statement.sentence == effect}


def verdicts_of_location(cited: Line, ran_at: str) -> set[bool | None]:
    """The verdicts on a location of a failure that cites one event, and that the test has noticed only at 0.9 s."""
    places = [{"at": "a.rs:5:1", "call": {"occasion": f"server 0 at {ran_at} s"}}]
    failure = line("failure", 900, 2, text="", evidence=[cited["n"]], clear=False, places=places)
    return verdicts("  the bug showed at a.rs:5", log=[LOG[0], cited, failure])


def verdicts(report: str = "", tab: Line | None = None, log: list[Line] = LOG) -> set[bool | None]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "mutant.json").write_text(json.dumps({"name": "", "lab": "2B", "faulty": [["a.rs", "vote", 1, 9]]}))
        (folder / "lab.one_2B-seed-1.ndjson").write_text("\n".join(map(json.dumps, log)))
        (folder / "screen.txt").write_text(f"one_2B FAILED with seed 1:\n{report}")
        if tab:
            (folder / "tabs.jsonl").write_text(json.dumps(tab))
        return {statement.is_true for statement in statements_of(folder)}


def tab(role: str, is_inferred: bool) -> Line:
    values = {name: {"value": None, "inferred": True} for name in ("term", "voted_for", "commit", "log")}
    server = {"server": 0, "role": {"value": role, "inferred": is_inferred}, **values}
    page = {"page": "lab.one_2B-seed-1.timeline.html", "log": "data", "tab": "failure", "headline": ""}
    return page | {"t": 310_000, "marked": None, "messages": [], "servers": [server]}


class Audit(unittest.TestCase):
    def test_true_sentences_pass_and_false_ones_are_found(self) -> None:
        for true, false in PAIRS:
            with self.subTest(true):
                self.assertEqual(verdicts(true), {True})
            with self.subTest(false):
                self.assertIn(False, verdicts(false))

    def test_a_false_effect_of_a_move_is_found(self) -> None:
        for lesson, true, false in EFFECTS:
            with self.subTest(true):
                self.assertEqual(verdicts_of_lesson(lesson, true, true), {True})
            with self.subTest(false):
                self.assertIn(False, verdicts_of_lesson(lesson, true, false))

    def test_only_a_server_that_led_before_the_move_steps_down(self) -> None:
        leader, candidate = (variables(100, 1, 0, role=role, current_term=1) for role in ("leader", "candidate"))
        leads, follows = (line("says", 150, 2, server=0, term=1, is_leader=answer) for answer in (True, False))
        self.assertEqual(verdicts_of_stepping_down(leader), {True})
        self.assertEqual(verdicts_of_stepping_down(candidate, leads), {True})
        self.assertEqual(verdicts_of_stepping_down(candidate), {False})
        self.assertEqual(verdicts_of_stepping_down(candidate, follows), {False})
        self.assertEqual(verdicts_of_stepping_down(leader, variables(150, 3, 0, role="follower")), {False})

    def test_code_that_ran_before_a_cited_snapshot_is_not_where_the_bug_showed(self) -> None:
        applied = line("apply-snapshot", 500, 1, server=0, index=5, term=1)
        self.assertEqual(verdicts_of_location(applied, ran_at="0.500"), {True})
        self.assertIn(False, verdicts_of_location(applied, ran_at="0.100"))

    def test_rules_advice_and_marked_inferences_are_no_statements(self) -> None:
        for text in NO_CLAIMS:
            with self.subTest(text):
                self.assertEqual(verdicts(text), set())

    def test_only_a_later_answer_of_state_may_differ_from_the_variables(self) -> None:
        self.assertEqual(verdicts(TABLE.format("2       leader  3  ~-  ~0 ~-")), {True})
        for row in ("2       leader  4  ~-  ~0 ~-", "2       follower  3  ~-  ~0 ~-", "0       leader  3  ~-  ~0 ~-"):
            with self.subTest(row):
                self.assertIn(False, verdicts(TABLE.format(row)))

    def test_a_picture_may_show_a_wrong_role_only_as_inferred(self) -> None:
        self.assertEqual(verdicts(tab=tab("follower", is_inferred=False)), {True})
        self.assertEqual(verdicts(tab=tab("leader", is_inferred=True)), {True})
        self.assertIn(False, verdicts(tab=tab("leader", is_inferred=False)))

    def test_a_page_lists_and_points_to_calls_as_they_were(self) -> None:
        row = {"call": 2, "t": 130_000, "reply": 7, "times": 1}
        pairs: list[tuple[str, object, object]] = [
            ("rpcs", [row], [row | {"reply": 3}]),
            ("rpcs", [row], [row | {"times": 2}]),
            ("pointed", 15, 5),
        ]
        for name, true, false in pairs:
            with self.subTest(name):
                self.assertEqual(verdicts(tab=tab("follower", is_inferred=False) | {name: true}), {True})
                self.assertIn(False, verdicts(tab=tab("follower", is_inferred=False) | {name: false}))


if __name__ == "__main__":
    unittest.main()
