"""The clones and the stopwatch that all workloads of `compare` use."""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Container, Mapping
from dataclasses import dataclass
from pathlib import Path

from planting import Clone, call


@dataclass
class Comparison:
    earlier: str | None
    # The directory of the clones, which may be left from an earlier run.
    work: Path
    # A new directory, which is removed at the end.
    scratch: Path
    options: argparse.Namespace

    def clone(self, name: str, commit: str) -> Clone:
        """A clone with its dependencies downloaded. It keeps the builds of an earlier run."""
        clone = Clone(self.work / name, commit)
        call(clone.tree, "cargo", "fetch", "--quiet")
        return clone

    def clones(self) -> list[Clone]:
        """A clone of the earlier commit if there is one, and then a clone of the last."""
        commits = {"earlier": self.earlier, "head": "HEAD"}
        return [self.clone(name, commit) for name, commit in commits.items() if commit]

    def fresh_clones(self) -> list[Clone]:
        """The same without any build."""
        clones = self.clones()
        for clone in clones:
            call(clone.tree, "git", "clean", "--quiet", "-ffdx")
        return clones


@dataclass
class Timed:
    seconds: float
    # User and system time of the command and its children.
    cpu_s: float
    stdout: str


def timed(
    directory: Path, *command: str | Path, variables: Mapping[str, str] | None = None, codes: Container[int] = (0,)
) -> Timed:
    """Runs a command. If its exit code is not among `codes`, shows its output and exits. Threads may call this."""
    environment = {**os.environ, **(variables or {})}
    with tempfile.TemporaryFile() as stdout, tempfile.TemporaryFile() as stderr:
        begun = time.monotonic()
        process = subprocess.Popen(command, cwd=directory, env=environment, stdout=stdout, stderr=stderr)
        _, status, usage = os.wait4(process.pid, 0)
        seconds = time.monotonic() - begun
        process.returncode = os.waitstatus_to_exitcode(status)
        stdout.seek(0)
        stderr.seek(0)
        printed, errors = (file.read().decode(errors="replace") for file in (stdout, stderr))
    if process.returncode not in codes:
        sys.exit(f"{printed}{errors}`{' '.join(map(str, command))}` ended with {process.returncode} in {directory}")
    return Timed(seconds, usage.ru_utime + usage.ru_stime, printed)


def print_compact(**figures: object) -> None:
    print(json.dumps(figures, separators=(",", ":")), flush=True)
