"""A listing has the facts about each public item on which a program may rely. A later release may only add facts.

Some additions break a program, so a fact excludes them: "only the fields", "only the variants" and "requires only".
A line of the file is a name and its facts, with tabs between them.

A *part* is what can be promised or internal by itself: `a::Type`, `a::Type::member`, `a::Type.field`, or
`a::Type impl Clone`.
"""

from pathlib import Path

from crates import Unreadable

Listing = dict[str, set[str]]

SAME_AS = "same as "
REQUIRES = "requires only:"


def text_of(listing: Listing) -> str:
    lines = ["\t".join([name, *sorted(facts)]) for name, facts in sorted(listing.items())]
    return "\n".join([*lines, f"{len(lines)} items", ""])


def read(file: Path, may_be_empty: bool = False) -> Listing:
    try:
        lines = file.read_text(encoding="utf-8").splitlines()
    except (OSError, ValueError) as error:
        raise Unreadable(f"{file}: {error}") from error
    listing: Listing = {}
    for number, line in enumerate(lines[:-1], 1):
        name, *facts = line.split("\t")
        if not facts:
            raise Unreadable(f"{file}:{number}: expected a name, a tab and a fact")
        listing[name] = set(facts)
    if not (listing or may_be_empty) or lines[-1:] != [f"{len(listing)} items"]:
        raise Unreadable(f"{file} is incomplete: its last line must count its items")
    return listing


def breaks(earlier: Listing, present: Listing) -> dict[str, str]:
    """Describes each item that has lost a fact."""
    found = {}
    for name, facts in sorted(earlier.items()):
        now = present.get(name, set())
        if lost := sorted(fact for fact in facts if not holds(fact, now)):
            gained = sorted(now - facts) if now else ["gone"]
            found[name] = "".join([f"    was: {fact}\n" for fact in lost] + [f"    now: {fact}\n" for fact in gained])
    return found


def holds(fact: str, facts: set[str]) -> bool:
    if fact.startswith(REQUIRES):
        return any(other.startswith(REQUIRES) and set(other.split()) <= set(fact.split()) for other in facts)
    return fact in facts


def merged(one: Listing, other: Listing) -> Listing:
    return {name: one.get(name, set()) | other.get(name, set()) for name in one.keys() | other.keys()}


def part_name(name: str, fact: str) -> str:
    """The part that a fact about an item describes: a field, the implementation of a trait, or the item itself."""
    if fact.startswith("."):
        return name + fact.partition(":")[0]
    return f"{name} {fact}" if fact.startswith("impl ") else name


def part_names(listing: Listing) -> set[str]:
    return {part_name(name, fact) for name, facts in listing.items() for fact in facts}


def only(listing: Listing, parts: set[str]) -> Listing:
    """The facts about these parts."""
    kept = {name: {fact for fact in facts if part_name(name, fact) in parts} for name, facts in listing.items()}
    return {name: facts for name, facts in kept.items() if facts}
