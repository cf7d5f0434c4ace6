"""Measures how long a new student waits from `cargo install` to the first result of lab 2A, by way of lab 0. Then
measures `cargo test 2B` in the clone, which has no build of the labs yet. Prints seconds and CPU time of each command,
for an earlier release and for the last commit, and then the sums and ratios of both ways.
"""

import os
import tempfile
from dataclasses import replace
from pathlib import Path

from comparison import Comparison, Timed, print_compact, timed
from planting import Clone, call

USUAL_EARLIER = "e1e9471f"


def measure(clone: Clone, place: Path) -> dict[str, list[Timed]]:
    """The commands of each way. Installs the command in the empty directory `place`, and makes a project there."""
    release = call(clone.tree, "git", "rev-parse", "--short", "HEAD").strip()
    # The first is the directory of the package in earlier releases.
    package = next(path for path in (clone.tree / "lab/installed", clone.tree / "lab") if path.is_dir())
    call(package, "cargo", "fetch", "--quiet")
    variables = {"PATH": f"{place / 'installed/bin'}{os.pathsep}{os.environ['PATH']}"}

    def step(name: str, directory: Path, *arguments: str | Path) -> Timed:
        # Exit code 1 is a result, because the tests of a new tree fail.
        used = timed(directory, "cargo", *arguments, variables=variables, codes=(0, 1))
        print_compact(release=release, step=name, seconds=round(used.seconds, 1), cpu_s=round(used.cpu_s, 1))
        return used

    return {
        "from the installation to lab 2A": [
            step("install", place, "install", "--locked", "--path", package, "--root", place / "installed"),
            step("new", place, "lab", "new", "tree"),
            step("doctor", place / "tree", "lab", "doctor"),
            step("lab 0", place / "tree", "lab", "run", "L0", "--seeds", "1"),
            step("lab 2A", place / "tree", "lab", "run", "2A", "--seeds", "1"),
        ],
        "cargo test 2B in a fresh clone": [step("cargo test 2B", clone.tree, "test", "2B")],
    }


def run(comparison: Comparison) -> None:
    clones = replace(comparison, earlier=comparison.earlier or USUAL_EARLIER).fresh_clones()
    releases = [measure(clone, Path(tempfile.mkdtemp(dir=comparison.scratch))) for clone in clones]
    for way in releases[0]:
        earlier_seconds, seconds = (sum(step.seconds for step in ways[way]) for ways in releases)
        earlier_cpu_s, cpu_s = (sum(step.cpu_s for step in ways[way]) for ways in releases)
        print_compact(
            way=way,
            seconds=[round(earlier_seconds), round(seconds)],
            ratio=round(seconds / earlier_seconds, 2),
            cpu_s=[round(earlier_cpu_s), round(cpu_s)],
            cpu_ratio=round(cpu_s / earlier_cpu_s, 2),
        )
