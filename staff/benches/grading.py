"""Measures the CPU time for grading one submission and for its build, in the last commit and in COMMIT.

Each round begins with the builds of the starter files, as a fresh container does. Both graders then work at the same
time, so that a noisy machine disturbs them alike.
"""

import argparse
import json
import re
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from comparison import Comparison, timed
from planting import call

ROUNDS = 2
BUILDS, PREPARED_BUILDS, RESULTS = "target/grade", "target/grade.prepared", "lab-output/grade"


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--labs", default="2A,2B,2C,2D,3A,3B", help="default: %(default)s")
    parser.add_argument("--seeds", type=int, default=10, help="for each test; default: %(default)s")


def grade(tree: Path, policy: Path, *arguments: str | Path) -> float:
    return timed(tree, tree / "target/debug/labgrade", "grade", "--policy", policy, *arguments).cpu_s


def prepare(tree: Path, policy: Path) -> None:
    """Builds the grader and the starter files as the image does."""
    for left_over in (BUILDS, PREPARED_BUILDS, RESULTS):
        shutil.rmtree(tree / left_over, ignore_errors=True)
    call(tree, "cargo", "build", "--quiet", "--locked", "--package", "labgrade")
    grade(tree, policy, "--prepare")
    call(tree, "cp", "-a", BUILDS, PREPARED_BUILDS)


def measure(policy: Path, submission: Path, tree: Path) -> tuple[float, float]:
    """The CPU time of grading, and the part of it for the build."""
    shutil.rmtree(tree / BUILDS)
    call(tree, "cp", "-a", PREPARED_BUILDS, BUILDS)
    cpu_s = grade(tree, policy, "--submission", submission, "--format", "gradescope,json")
    results = (tree / RESULTS / "grade.json").read_text(encoding="utf-8")
    return cpu_s, float(re.findall(r'"build_cpu_s": *([\d.]+)', results)[0])


def run(comparison: Comparison) -> None:
    if not comparison.earlier:
        sys.exit("grading needs a COMMIT to compare with")
    options, trees = comparison.options, [clone.tree for clone in comparison.clones()]
    policy, submission = comparison.scratch / "policy.toml", comparison.scratch / "submission"
    seeds = f"{{ published = {{ first = 1, count = {options.seeds} }}, derived = 0 }}"
    policy.write_text(f"labs = {json.dumps(options.labs.split(','))}\nseeds = {seeds}\n", encoding="utf-8")
    for sources in ("raft/src", "kvraft/src"):
        shutil.copytree(trees[-1] / sources, submission / sources)
    for tree in trees:
        prepare(tree, policy)
    for _ in range(options.rounds):
        with ThreadPoolExecutor() as threads:
            (earlier, earlier_build), (now, build) = threads.map(partial(measure, policy, submission), trees)
        figures = {
            "cpu_s": round(now),
            "earlier_cpu_s": round(earlier),
            "ratio": round(now / earlier, 2),
            "build_cpu_s": round(build, 1),
            "earlier_build_cpu_s": round(earlier_build, 1),
            "build_ratio": round(build / earlier_build, 2),
        }
        print(json.dumps(figures), flush=True)
