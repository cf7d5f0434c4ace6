"""Measures `cargo test 2B` for the last commit: in a fresh clone, its run, and its build after each of eight ordinary
edits to the solution `plain`. Given a commit, it measures that too.

Prints a JSON line for each step, with the medians of the CPU times and of their ratios.
"""

import json
import shutil
import sys
from collections import defaultdict
from pathlib import Path
from statistics import mean, median

from comparison import Comparison, timed
from planting import ROOT

ROUNDS = 3
PLAIN = ROOT / "staff/solutions/plain/raft/src"
# How often the run is measured in a round, and its seeds for each test. Both commits get the same seeds.
RUNS, SEEDS = 6, 5

# Each edit replaces texts, and `{}` stands for the replaced one. The edits build on each other.
EDITS = {
    "a comment": {"const HEARTBEAT": "// A remark.\n{}"},
    "a constant": {"from_millis(800)": "from_millis(790)"},
    "a condition": {"if committed > state.commit_index": "{} && last_new > 0"},
    "a log line": {"let prev = args.prev_log_index;": 'log::debug!("{:?} {:?}", state.role, state.voted_for);\n{}'},
    "a field of the state": {"    waiting: bool,": "{}\n_acknowledged: Vec<u64>,"},
    "a closure": {"matches.sort_unstable_by": "matches.retain(|&index| index < u64::MAX);\n{}"},
    "a function": {
        "self.followers.len() / 2": "self.size() / 2",
        "fn majority(": "fn size(&self) -> usize {\nself.followers.len()\n}\n\n{}",
    },
    "a field of a message": {
        "pub struct RequestVoteReply {": "{}\npub voter: usize,",
        "RequestVoteReply { term": "RequestVoteReply { voter: 0, term",
    },
}


def edit(clone: Path, replacements: dict[str, str]) -> None:
    for old, new in replacements.items():
        files = [file for file in clone.glob("raft/src/**/*.rs") if old in file.read_text(encoding="utf-8")]
        if not files:
            sys.exit(f"`plain` no longer contains: {old}")
        for file in files:
            file.write_text(file.read_text(encoding="utf-8").replace(old, new.replace("{}", old)), encoding="utf-8")


def measure(clones: list[Path], times: dict[str, list[list[float]]]) -> None:
    """Adds one round to `times`: for each step, the CPU time of each commit."""

    def step(name: str, *arguments: str, **variables: str) -> None:
        # The clones take turns to go first, so that a machine that is slowing down favours neither.
        order = clones if sum(map(len, times.values())) % 2 else clones[::-1]
        used = {clone: timed(clone, "cargo", "test", "2B", *arguments, variables=variables).cpu_s for clone in order}
        times[name].append([used[clone] for clone in clones])

    step("a fresh clone")
    for number in range(RUNS):
        step("the run", LAB_SEED=str(1 + number * SEEDS), LAB_RUNS=str(SEEDS))
    for clone in clones:
        shutil.rmtree(clone / "raft/src")
        shutil.copytree(PLAIN, clone / "raft/src", copy_function=shutil.copyfile)
    step("another solution", "--no-run")
    for name, replacements in EDITS.items():
        for clone in clones:
            edit(clone, replacements)
        step(name, "--no-run")
    edits = list(zip(*(times[name][-1] for name in EDITS), strict=True))
    times["the mean of the edits"].append([mean(of_commit) for of_commit in edits])
    times["the worst edit"].append([max(of_commit) for of_commit in edits])


def run(comparison: Comparison) -> None:
    times: dict[str, list[list[float]]] = defaultdict(list)
    for _ in range(comparison.options.rounds):
        measure([clone.tree for clone in comparison.fresh_clones()], times)
    for name, rows in times.items():
        figures = {"cpu_s": round(median(row[-1] for row in rows), 1)}
        if comparison.earlier:
            figures["earlier_cpu_s"] = round(median(earlier for earlier, _ in rows), 1)
            figures["cpu_ratio"] = round(median(now / earlier for earlier, now in rows), 2)
        print(json.dumps({"step": name, **figures}))
