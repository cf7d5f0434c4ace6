"""Measures what plain `cargo test LAB` costs a student whose code is wrong. Given a commit, it compares with that.

Draws one known safety bug for each lab and design below, and plants it in a clone of each commit. Seeds are random,
as they are for students. Two commits meet each bug in turn, so that a change of the machine's speed affects both.

  first_place_s  from the end of the build to the first location in the solution on the screen
  cpu_s          CPU time of the tests, without the build
  lines          lines of output, besides those of Cargo and the lists of the test runner

Prints a JSON line for each run to standard error, and the totals to standard output. Run it on an idle machine.
"""

import argparse
import json
import math
import random
import re
import subprocess
import sys
import time
from dataclasses import asdict, dataclass
from statistics import median

from comparison import Comparison
from planting import (
    PLACE,
    ROOT,
    Bug,
    Clone,
    all_mutants,
    call,
    clear_environment,
    cpu_s_of_children,
    failed_tests,
)

# The labs for each group of mutants. Those of one design follow each other, because a change of design builds more.
DRAWS = {"reference": ("2A", "2B", "2C", "2D"), "services": ("3A",), "plain": ("2A", "2B", "2C", "2D")}
PASSING_LABS = ("2A", "2B")
# A line of a report, or of an announcement, that names a location with its function.
NAMES_PLACE = re.compile(rf" +((caused |perhaps caused |showed |also found )?at )?{PLACE}(: | in )`")
OF_RUNNER = re.compile(
    r"test \S+ (\.\.\. |has been running)|running \d+ tests?$|failures:$|    \S+::\S+$|test result: "
    r"| +(Finished|Running) |error: test failed"
)


@dataclass
class Cost:
    commit: str
    bug: str
    failed_tests: int
    first_place_s: float
    cpu_s: float
    lines: int


def drawn_bugs(seed: int) -> list[Bug]:
    safety = [bug for bug in all_mutants(ROOT).values() if "\nKind: safety" in f"\n{bug.text}"]
    safety.sort(key=lambda bug: random.Random(f"{seed} {bug.name}").random())
    draws = ((group, lab) for group, labs in DRAWS.items() for lab in labs)
    return [next(bug for bug in safety if (bug.group, bug.lab) == draw) for draw in draws]


def measure(clone: Clone, name: str, lab: str) -> Cost:
    """Builds and runs one lab of the solution that the clone has now."""
    call(clone.tree, *clone.cargo_test(lab), "--quiet", "--no-run")
    cpu_s_before, begun = cpu_s_of_children(), time.monotonic()
    first_place_s = math.inf
    lines: list[str] = []
    command = [*clone.cargo_test(lab), lab]
    tests = subprocess.Popen(command, cwd=clone.tree, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    with tests:
        assert tests.stdout
        for line in tests.stdout:
            if line.lstrip().startswith("Running tests/"):
                # Cargo has printed the compiler's warnings again. They are no part of the tests' output.
                begun, lines = time.monotonic(), []
            if NAMES_PLACE.match(line):
                first_place_s = min(first_place_s, time.monotonic() - begun)
            lines.append(line)
    cpu_s = cpu_s_of_children() - cpu_s_before
    output = "".join(lines)
    (clone.outputs / f"{name}.wrong-code.txt").write_text(output, encoding="utf-8")
    if "test result: " not in output:
        sys.exit(f"{output}\n{name}: the tests gave no result")
    own_lines = sum(not OF_RUNNER.match(line) for line in lines)
    cost = Cost(clone.commit[:8], name, len(failed_tests(output)), round(first_place_s, 2), round(cpu_s, 1), own_lines)
    print(json.dumps(finite(asdict(cost))), file=sys.stderr)
    return cost


def finite(figures: dict[str, object]) -> dict[str, object]:
    """JSON has no infinity, so a location that never came is `null`."""
    return {name: None if value == math.inf else value for name, value in figures.items()}


def totals(wrong: list[Cost], passing: list[Cost]) -> dict[str, float]:
    return {
        "bugs_that_failed": sum(cost.failed_tests > 0 for cost in wrong),
        "median_first_place_s": median(cost.first_place_s for cost in wrong),
        "median_lines": median(cost.lines for cost in wrong),
        "max_lines": max(cost.lines for cost in wrong),
        "failing_cpu_s": round(sum(cost.cpu_s for cost in wrong), 1),
        "passing_cpu_s": round(sum(cost.cpu_s for cost in passing), 1),
    }


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--seed", type=int, default=1, help="draws the bugs")


def run(comparison: Comparison) -> None:
    clear_environment()
    clones = comparison.clones()
    passing: dict[Clone, list[Cost]] = {clone: [] for clone in clones}
    wrong: dict[Clone, list[Cost]] = {clone: [] for clone in clones}
    for lab in PASSING_LABS:
        for clone in clones:
            passing[clone].append(measure(clone, f"none-{lab}", lab))
    for bug in drawn_bugs(comparison.options.seed):
        for clone in clones:
            clone.plant(bug)
            wrong[clone].append(measure(clone, bug.name, bug.lab))
    results = [totals(wrong[clone], passing[clone]) for clone in clones]
    for clone, figures in zip(clones, results):
        print(json.dumps(finite({"commit": clone.commit[:8], **figures})))
    if comparison.earlier:
        (earlier, head), cpu_times = results, ("failing_cpu_s", "passing_cpu_s")
        print(json.dumps({f"ratio_{name}": round(head[name] / earlier[name], 2) for name in cpu_times}))
