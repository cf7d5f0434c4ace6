"""Measures how long a new student waits from `cargo install` to the first result of lab 0. Prints seconds and CPU time
of each command, for an earlier release and for the last commit, and then their sums.
"""

import os
import tempfile
from dataclasses import replace
from pathlib import Path

from comparison import Comparison, Timed, print_compact, timed
from planting import Clone, call

USUAL_EARLIER = "d803b68"


def measure(clone: Clone, place: Path) -> list[Timed]:
    """Installs the command in the empty directory `place`, and makes a student's tree there."""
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

    return [
        step("install", place, "install", "--locked", "--path", package, "--root", place / "installed"),
        step("new", place, "lab", "new", "tree"),
        step("doctor", place / "tree", "lab", "doctor"),
        step("first result", place / "tree", "lab", "run", "L0", "--seeds", "1"),
    ]


def run(comparison: Comparison) -> None:
    clones = replace(comparison, earlier=comparison.earlier or USUAL_EARLIER).fresh_clones()
    releases = [measure(clone, Path(tempfile.mkdtemp(dir=comparison.scratch))) for clone in clones]
    earlier_seconds, seconds = (sum(step.seconds for step in steps) for steps in releases)
    earlier_cpu_s, cpu_s = (sum(step.cpu_s for step in steps) for steps in releases)
    print_compact(
        seconds=[round(earlier_seconds), round(seconds)],
        ratio=round(seconds / earlier_seconds, 2),
        cpu_s=[round(earlier_cpu_s), round(cpu_s)],
        cpu_ratio=round(cpu_s / earlier_cpu_s, 2),
    )
