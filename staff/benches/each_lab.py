"""Measures the CPU time that a student's `cargo test` takes for each lab of the working tree, without the build.

The tests have their default seeds. With a COMMIT, `ratio` is today's CPU time divided by that of the earlier suite,
which may have fewer tests.
"""

import tomllib

from comparison import Comparison, print_compact, timed
from lab_suites import suite_of
from planting import ROOT


def run(comparison: Comparison) -> None:
    trees = [comparison.clone("earlier", comparison.earlier).tree, ROOT] if comparison.earlier else [ROOT]
    for declaration in sorted([*ROOT.glob("*/lab.toml"), *ROOT.glob("labs-2026/*/lab.toml")]):
        directory = declaration.parent.relative_to(ROOT)
        suites = {tree / directory: suite_of(tree, directory.name) for tree in trees}
        for lab in tomllib.loads(declaration.read_text())["parts"]:
            cpu_s = [round(timed(crate, suite, f"_{lab}").cpu_s, 1) for crate, suite in suites.items()]
            beside = {"earlier_cpu_s": cpu_s[0], "ratio": round(cpu_s[1] / cpu_s[0], 2)} if comparison.earlier else {}
            print_compact(lab=lab, cpu_s=cpu_s[-1], **beside)
