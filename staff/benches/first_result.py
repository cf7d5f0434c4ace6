"""Measures how long a new student waits for the first result of lab 2A, by way of lab 0, in three ways: from the
sources, with a prebuilt command, and in the students' image. Also measures `cargo test 2B` in a clone without a build.
Prints seconds and CPU time of each command, and then the sum of each way with its ratio to the first.

With COMMIT, the first way is that release from its sources. LAB_CONTAINER names the engine, by default Podman.
"""

import argparse
import os
import re
import shlex
import sys
import tempfile
from pathlib import Path

from comparison import Comparison, Timed, print_compact, timed
from planting import Clone, call

ENGINE = os.environ.get("LAB_CONTAINER") or "podman"
TAG = "localhost/raft-labs:bench"
# The steps after the installation: the directory, and the arguments of Cargo.
STEPS = {
    "new": (".", ("lab", "new", "tree")),
    "doctor": ("tree", ("lab", "doctor")),
    "lab 0": ("tree", ("lab", "run", "L0", "--seeds", "1")),
    "lab 2A": ("tree", ("lab", "run", "2A", "--seeds", "1")),
}
# Exit code 1 is a result, because the tests of a new tree fail.
RESULTS = (0, 1)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--image", metavar="TAG", help="an image from `make image`, instead of building one")


def shown(place: str, step: str, used: Timed) -> Timed:
    print_compact(place=place, step=step, seconds=round(used.seconds, 1), cpu_s=round(used.cpu_s, 1))
    return used


def from_sources(clone: Clone, place: Path) -> list[Timed]:
    """The installation and the later steps, in the empty directory `place`."""
    # The first is the directory of the package in earlier releases.
    package = next(path for path in (clone.tree / "lab/installed", clone.tree / "lab") if path.is_dir())
    call(package, "cargo", "fetch", "--quiet")
    variables = {"PATH": f"{place / 'installed/bin'}{os.pathsep}{os.environ['PATH']}", "LAB_CONTAINER": "no"}
    install = ("install", "--locked", "--path", str(package), "--root", str(place / "installed"))
    return [
        shown(clone.commit[:8], name, timed(place / directory, "cargo", *words, variables=variables, codes=RESULTS))
        for name, (directory, words) in {"install": (".", install), **STEPS}.items()
    ]


def make_image(clone: Clone, package: Path) -> str:
    variables = {"LAB_CONTAINER": ENGINE}
    timed(clone.tree, "make", "package", f"DIR={package}", variables=variables)
    timed(clone.tree, "make", "image", f"PACKAGE={package}", f"TAG={TAG}", variables=variables)
    return TAG


def in_image(image: str, place: Path) -> list[Timed]:
    """The steps in a new container without a network. Its shell measures them, because they are no children of ours."""
    options = ("--detach", "--init", "--network=none", "--security-opt=seccomp=unconfined")
    container = call(place, ENGINE, "run", *options, image, "sleep", "infinity").strip()
    steps = []
    try:
        for name, (directory, words) in STEPS.items():
            script = f"cd /home/{directory} && TIMEFORMAT='%R %U %S' && {{ time cargo {shlex.join(words)}; }} 2>&1"
            said = timed(place, ENGINE, "exec", container, "bash", "-c", script, codes=RESULTS).stdout
            seconds, user_s, system_s = map(float, said.splitlines()[-1].split())
            steps.append(shown("image", name, Timed(seconds, user_s + system_s, said)))
    finally:
        call(place, ENGINE, "rm", "--force", container)
    return steps


def result(steps: list[Timed]) -> tuple[str, ...]:
    """The numbers of all, passed and failed tests of lab 2A. Exits if the last step has printed none."""
    row = re.search(r"(?m)^2A +(\d+) +(\d+) +(\d+) ", steps[-1].stdout)
    return row.groups() if row else sys.exit(f"Lab 2A has no result:\n{steps[-1].stdout}")


def run(comparison: Comparison) -> None:
    scratch = comparison.scratch
    # Fail now if there is no engine, and not after the first builds.
    call(scratch, ENGINE, "info")
    *earlier, head = comparison.fresh_clones()
    ways = {}
    for clone in earlier:
        ways[f"{comparison.earlier} from the sources"] = from_sources(clone, Path(tempfile.mkdtemp(dir=scratch)))
    ways["from the sources"] = from_sources(head, Path(tempfile.mkdtemp(dir=scratch)))
    # A prebuilt command is the program that the first step has installed, so the other steps are the same.
    ways["with the prebuilt command"] = ways["from the sources"][1:]
    for clone in (*earlier, head):
        shown(clone.commit[:8], "cargo test 2B", timed(clone.tree, "cargo", "test", "2B"))
    ways["in the image"] = in_image(comparison.options.image or make_image(head, scratch / "package"), scratch)
    if result(ways["in the image"]) != result(ways["from the sources"]):
        sys.exit(f"The image gives another result:\n{ways['in the image'][-1].stdout}")
    sums = {
        way: (sum(step.seconds for step in steps), sum(step.cpu_s for step in steps)) for way, steps in ways.items()
    }
    first_seconds, first_cpu_s = next(iter(sums.values()))
    for way, (seconds, cpu_s) in sums.items():
        print_compact(
            way=way,
            seconds=round(seconds),
            ratio=round(seconds / first_seconds, 2),
            cpu_s=round(cpu_s),
            cpu_ratio=round(cpu_s / first_cpu_s, 2),
        )
