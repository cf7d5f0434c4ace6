"""Plants mutants in a clone of any commit, and runs its tests. The scripts here and in `../benches` share it."""

import csv
import json
import os
import random
import re
import resource
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RAFT_LABS = ("2A", "2B", "2C", "2D")
PLACE = r"([\w/.-]+\.rs):(\d+)(?::\d+)?"

Line = tuple[str, int]


@dataclass(frozen=True)
class Bug:
    name: str
    lab: str
    group: str
    # Its patch or record.
    text: str

    def variables(self) -> dict[str, str]:
        """The environment of its runs. A record may stand for a solution without `Inspect`."""
        return {"LABREPORT_INSPECT": "never"} if "\nInspect: no\n" in self.text else {}


def call(directory: Path, *command: str | Path, stdin: str = "") -> str:
    return subprocess.run(command, cwd=directory, check=True, input=stdin, stdout=subprocess.PIPE, text=True).stdout


def built(tree: Path, *arguments: str) -> str:
    """Runs Cargo, and returns the program that it has built last."""
    messages = call(tree, "cargo", *arguments, "--quiet", "--message-format", "json-render-diagnostics")
    return [str(path) for line in messages.splitlines() if (path := json.loads(line).get("executable"))][-1]


@cache
def helper() -> str:
    """The program of `staff/labmutants` that converts records and variants into patches, and starts scenarios."""
    return built(ROOT, "build", "--profile", "tools", "--package", "labmutants", "--bin", "mutant-helper")


def cpu_s_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def all_mutants(tree: Path) -> dict[str, Bug]:
    """The bugs that should fail a test, by name."""
    bugs = bugs_of({path.stem: path.read_text(encoding="utf-8") for path in tree.glob("staff/mutants/*.patch")})
    # The name of a lab's folder begins with a digit or a capital. Older commits have no such folders.
    for path in (*tree.glob("staff/mutants/*.records"), *tree.glob("staff/mutants/[0-9A-Z]*/*.records")):
        bugs += records(path)
    return {bug.name: bug for bug in bugs}


def variants(tree: Path) -> dict[str, Path]:
    """The file or directory of each correct variant, by name. Older commits keep them among the mutants."""
    paths = [*tree.glob("staff/solutions/*"), *tree.glob("staff/mutants/correct/*")]
    return {path.stem: path for path in sorted(paths) if path.name != "README.md"}


def crate_of(tree: Path, lab: str) -> Path:
    """The directory of the crate with this lab."""
    steps = f"steps/{lab.lower()}.toml"
    return [*tree.glob(f"*/{steps}"), *tree.glob(f"labs-2026/*/{steps}")][0].parents[1]


def records(path: Path) -> list[Bug]:
    parts = re.split(r"(?m)^Mutant: (.*)\n", path.read_text(encoding="utf-8"))
    return bugs_of(dict(zip(parts[1::2], parts[2::2])))


def bugs_of(texts: dict[str, str]) -> list[Bug]:
    bugs = []
    for name, text in texts.items():
        lab, variant = re.findall(r"(?m)^Labs: (\w+)", text)[0], name.partition("@")[2]
        if re.search(r"(?m)^(Kind: equivalent|Warning:)", text):
            continue
        if lab in RAFT_LABS:
            bugs.append(Bug(name, lab, variant or "reference", text))
        elif lab in ("L0", "2E"):
            bugs.append(Bug(name, lab, "no-counterexamples", text))
        else:
            bugs.append(Bug(name, lab, "other-services" if variant else "services", text))
    return bugs


def half_of_sample(groups: dict[str, int], seed: int, is_first: bool) -> list[Bug]:
    """The halves are the two ends of a random order. So a new bug in the catalogue replaces at most one in each."""
    order = sorted(all_mutants(ROOT).values(), key=lambda bug: random.Random(f"{seed} {bug.name}").random())
    half = []
    for group, count in groups.items():
        bugs = [bug for bug in order if bug.group == group]
        if len(bugs) < 2 * count:
            sys.exit(f"the group {group} has {len(bugs)} bugs, and two halves need {2 * count}")
        half += sorted(bugs[:count] if is_first else bugs[-count:], key=lambda bug: bug.lab)
    return half


def killing_test(bug: Bug) -> str | None:
    """The test that the kill matrix names for a bug."""
    with (ROOT / "docs/kill-matrix.csv").open(encoding="utf-8") as file:
        tests = {row["name"]: row["test"] for row in csv.DictReader(file)}
    return tests.get(bug.name) or tests.get(bug.name.partition("@")[0])


def working_tree() -> str:
    """A commit of the files as they are now. It is on no branch, and git's index stays as it is."""
    if not call(ROOT, "git", "status", "--porcelain"):
        return "HEAD"
    with tempfile.TemporaryDirectory() as directory:
        git = ("env", f"GIT_INDEX_FILE={directory}/index", "git", "-c", "user.name=check", "-c", "user.email=check")
        call(ROOT, *git, "read-tree", "HEAD")
        call(ROOT, *git, "add", "--all")
        return call(ROOT, *git, "commit-tree", "-p", "HEAD", "-m", "now", call(ROOT, *git, "write-tree").strip()).strip()


class Clone:
    """A clone that stays between calls, so that Cargo only builds the crates that have changed."""

    def __init__(self, work: Path, commit: str) -> None:
        self.commit = call(ROOT, "git", "rev-parse", "--verify", f"{commit}^{{commit}}").strip()
        self.tree, self.outputs = work / "clone", work / "outputs"
        self.outputs.mkdir(parents=True, exist_ok=True)
        if not self.tree.exists():
            call(ROOT, "git", "clone", "--quiet", "--shared", "--no-checkout", ".", self.tree)
        self.use("reference")
        self.bugs = all_mutants(self.tree)
        self.has_inspect = (self.tree / "labnode/src/inspect.rs").exists()

    def use(self, solution: str) -> None:
        call(self.tree, "git", "checkout", "--quiet", "--force", "--detach", self.commit)
        call(self.tree, "git", "clean", "--quiet", "-fd")
        if solution != "reference":
            variant = variants(self.tree).get(solution) or sys.exit(f"{self.commit} has no variant {solution}")
            call(self.tree, "git", "apply", stdin=call(self.tree, helper(), "variant", variant))
        call(self.tree, "git", "add", "--all")

    def plant(self, bug: Bug) -> list[Line]:
        """Returns the changed lines. A deletion counts as the line that follows it."""
        self.use(bug.name.partition("@")[2] or "reference")
        # The commit's own version of a bug fits its sources.
        text = self.bugs.get(bug.name, bug).text
        patch = call(self.tree, helper(), "record", stdin=text) if "\nIn: " in text else text
        call(self.tree, "git", "apply", stdin=patch)
        changed: list[Line] = []
        for part in call(self.tree, "git", "diff", "--unified=0", "--no-prefix").split("\n+++ ")[1:]:
            for start, count in re.findall(r"(?m)^@@ \S+ \+(\d+),?(\d*) @@", part):
                lines = [int(start) + 1] if count == "0" else range(int(start), int(start) + int(count or 1))
                changed += [(part.split()[0], line) for line in lines]
        return changed

    def run(self, name: str, command: Sequence[str], variables: dict[str, str]) -> tuple[bool, str]:
        """Returns whether the command has succeeded, and its output, which is also kept under `name`."""
        path = self.outputs / f"{name}.txt"
        with path.open("wb") as file:
            code = subprocess.call(command, cwd=self.tree, env=os.environ | variables, stdout=file, stderr=file)
        return code == 0, path.read_text(encoding="utf-8", errors="replace")

    def cargo_test(self, lab: str) -> list[str]:
        """The command that runs the suite with this lab."""
        return ["cargo", "test", "--package", crate_of(self.tree, lab).name, "--test", "suite"]

    def test(self, name: str, lab: str, filters: list[str], seeds: int, **variables: str) -> str:
        """Runs tests one at a time, so that their causes have a fixed order. Returns the output."""
        command = [*self.cargo_test(lab), "--quiet", "--", *filters]
        variables = {"LAB_SEED": "1", "LAB_RUNS": str(seeds), "RUST_TEST_THREADS": "1"} | variables
        has_passed, output = self.run(name, command, variables)
        if not (re.search(r"test result: ok\. [1-9]", output) if has_passed else failed_tests(output)):
            sys.exit(f"{output}\n{name}: the tests gave no result")
        return output


def failed_tests(output: str) -> list[str]:
    return "".join(re.findall(r"\nfailures:\n((?:    \S+\n)+)", output)).split()


def reported_run(output: str) -> tuple[str, str] | None:
    """The test and the seed of the report that comes last. The name of its file has both."""
    files = re.findall(r"(?m)^the full report: .*/([\w.]+)-seed-(\d+)\.report\.txt$", output)
    return (files[-1][0].replace(".", "::"), files[-1][1]) if files else None


def shard(text: str) -> tuple[int, int]:
    part, parts = map(int, text.split("/"))
    if not 1 <= part <= parts:
        raise ValueError(text)
    return part, parts


def clear_environment() -> None:
    """Removes the user's settings that would change a run or its report."""
    for name in list(os.environ):
        if name.startswith(("LAB_", "LABREPORT_")) or name in ("CARGO_TARGET_DIR", "RUST_BACKTRACE", "COLUMNS"):
            del os.environ[name]
