"""Measures the README's two commands in a fresh clone: `cargo test 2B`, and then `make test`. Another clone runs those
of the COMMIT. Without a COMMIT, its second command is `make test_all`. Prints both times and their ratio, for each.
"""

from dataclasses import replace

from comparison import Comparison, print_compact, timed


def run(comparison: Comparison) -> None:
    earlier, head = replace(comparison, earlier=comparison.earlier or "HEAD").fresh_clones()
    pairs = [("cargo test 2B", "cargo test 2B"), ("make test", "make test" if comparison.earlier else "make test_all")]
    for command, other_command in pairs:
        now = timed(head.tree, *command.split())
        other = timed(earlier.tree, *other_command.split())
        print_compact(
            command=command,
            seconds=int(now.seconds),
            other_seconds=int(other.seconds),
            ratio=round(now.seconds / other.seconds, 2),
            cpu_s=int(now.cpu_s),
            cpu_ratio=round(now.cpu_s / other.cpu_s, 2),
        )
