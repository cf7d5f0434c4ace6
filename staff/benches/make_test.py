"""Measures `make test` in a fresh clone, and then `make test_all` in another. With a COMMIT, the second is `make test`
of that release. Prints both times and their ratio.
"""

from dataclasses import replace

from comparison import Comparison, print_compact, timed


def run(comparison: Comparison) -> None:
    earlier, head = replace(comparison, earlier=comparison.earlier or "HEAD").fresh_clones()
    now = timed(head.tree, "make", "test")
    other = timed(earlier.tree, "make", "test" if comparison.earlier else "test_all")
    print_compact(
        seconds=int(now.seconds),
        other_seconds=int(other.seconds),
        ratio=round(now.seconds / other.seconds, 2),
        cpu_ratio=round(now.cpu_s / other.cpu_s, 2),
    )
