"""Adds the statements of `lessons/probes.toml` to a solution, so that it logs its own state."""

import tomllib
from pathlib import Path

PROBES = Path("staff/mutants/lessons/probes.toml")


def probed_files(tree: Path, probes: Path) -> dict[Path, str]:
    """The new text of each file that gets a probe. Raises `ValueError` if a probe has no single place in its file."""
    texts: dict[Path, str] = {}
    for probe in tomllib.loads(probes.read_text(encoding="utf-8"))["probes"]:
        path = tree / probe["file"]
        lines = (texts.get(path) or path.read_text(encoding="utf-8")).splitlines()
        places = [number + 1 for number, line in enumerate(lines) if line.strip() == probe.get("after")]
        if "after" in probe and len(places) != 1:
            raise ValueError(f"{PROBES}: {probe['file']} has {len(places)} lines `{probe['after']}`, expected one")
        lines.insert(places[0] if places else len(lines), probe["code"])
        texts[path] = "\n".join(lines) + "\n"
    return texts


def add_probes(tree: Path) -> None:
    for path, text in probed_files(tree, tree / PROBES).items():
        path.write_text(text, encoding="utf-8")
