"""Measures the CPU time of the labs' tests in the working tree, with one seed each.

`labs_2A_to_2D` has the 28 tests that labs elsewhere have too, `labs_2A_to_2D_all` all tests of 2A to 2D. `lab_3` has
the 24 tests that labs elsewhere have too, lab 4 all tests. Lab 2 is measured with the default latency of the network,
and with 1 to 10 ms, as in labs elsewhere.

Prints the median and the minimum of the rounds, the RPCs and switches of all rounds, and the CPU time for each of
those. Each round has its own seed, and the rounds of several suites alternate. With a COMMIT, the second line of each
pair has `ratio`: today's CPU time divided by that of the earlier suite.
"""

import argparse
import json
import re
import sys
from pathlib import Path
from statistics import median_low

from comparison import Comparison, Timed, print_compact, timed
from planting import ROOT, call

ROUNDS = 7
FIRST_SEED = 100
# A test may exceed its limits with the longer latency. Its time still counts.
TESTS_FAILED = 101
FILTERS = {
    "labs_2A_to_2D": "lab_2a:: lab_2b:: lab_2c:: lab_2d:: --skip promises_on_disk_2C",
    "labs_2A_to_2D_all": "_2A _2B _2C _2D",
    "lab_3": "lab_3a:: lab_3b::",
    "lab_4A": "_4A",
    "lab_4B": "_4B",
}


def add_options(parser: argparse.ArgumentParser) -> None:
    about = "measures only this test program of lab 2; may be given several times"
    parser.add_argument("--suite", type=Path, action="append", default=[], help=about)


def suite_of(tree: Path, package: str) -> Path:
    build = ("--quiet", "--package", package, "--test", "suite", "--no-run", "--message-format=json-render-diagnostics")
    messages = map(json.loads, call(tree, "cargo", "test", *build).splitlines())
    return next(Path(built["executable"]) for built in messages if built.get("executable") and built["profile"]["test"])


def measure(suite: Path, name: str, latency_ms: str | None, seed: int) -> Timed:
    variables = {"LAB_TIME": "sim", "LAB_RUNS": "1", "LAB_SEED": str(seed)}
    if latency_ms:
        variables["LABS_BENCH_LATENCY_MS"] = latency_ms
    arguments = ("--nocapture", "--test-threads=1", *FILTERS[name].split())
    return timed(ROOT, suite, *arguments, variables=variables, codes=(0, TESTS_FAILED))


def figures_of(rounds: list[Timed]) -> dict[str, float]:
    cpu_ms = [round(1000 * used.cpu_s) for used in rounds]
    passed = "\n".join(line for used in rounds for line in used.stdout.replace(",", "").splitlines() if " ok; " in line)
    rpcs, switches = (sum(map(int, re.findall(count, passed))) for count in (r"(\d+) RPCs", r"switches=(\d+)"))
    if not (rpcs and switches):
        sys.exit(f"{rounds[0].stdout}no test has passed and printed its counts")
    return {
        "cpu_ms": median_low(cpu_ms),
        "cpu_ms_least": min(cpu_ms),
        "rpcs": rpcs,
        "switches": switches,
        "cpu_us_per_rpc": round(1000 * sum(cpu_ms) / rpcs, 1),
        "cpu_us_per_switch": round(1000 * sum(cpu_ms) / switches, 1),
    }


def compare_suites(comparison: Comparison, suites: list[Path], name: str, latency_ms: str | None = None) -> None:
    seeds = range(FIRST_SEED, FIRST_SEED + comparison.options.rounds)
    rounds = [[measure(suite, name, latency_ms, seed) for suite in suites] for seed in seeds]
    results = [figures_of(list(of_suite)) for of_suite in zip(*rounds, strict=True)]
    if comparison.earlier:
        earlier, head = results
        head["ratio"] = round(head["cpu_ms"] / earlier["cpu_ms"], 2)
    for suite, figures in zip(suites, results, strict=True):
        print_compact(name=name, suite=suite.name, latency_ms=latency_ms or "0.5-1.5", **figures)


def run(comparison: Comparison) -> None:
    given = [suite.resolve() for suite in comparison.options.suite]
    if given and comparison.earlier:
        sys.exit("give a COMMIT or --suite, not both")
    trees = [comparison.clone("earlier", comparison.earlier).tree, ROOT] if comparison.earlier else [ROOT]
    suites = given or [suite_of(tree, "raft") for tree in trees]
    for name in ("labs_2A_to_2D", "labs_2A_to_2D_all"):
        for latency_ms in (None, "1-10"):
            compare_suites(comparison, suites, name, latency_ms)
    if given:
        return
    packages = {"lab_3": "kvraft"}
    # Lab 4 has no fixed set of tests to compare with an earlier release.
    if not comparison.earlier:
        packages |= {"lab_4A": "shardctrler", "lab_4B": "shardkv"}
    for name, package in packages.items():
        compare_suites(comparison, [suite_of(tree, package) for tree in trees], name)
