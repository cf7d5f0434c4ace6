"""What is promised: a closed baseline, and the parts that a list adds to it. Every other part must be internal."""

from pathlib import Path

from crates import Unreadable
from interface import Interface
from listing import Listing, breaks, merged, only, part_names, read, text_of

BASELINE = "released.tsv"
LIST = "promised.txt"
RECORD = "promised.tsv"

CHANGED = "{count} promised items have changed. Keep what each one was, and add a new item instead."
MARKED = "{count} promised or listed items are internal. Remove the mark, or move them out of what is marked."
UNDECIDED = f"""{{count}} new public items are neither internal nor listed. For each, do the first that fits:
  1. Make it `pub(crate)`, if no other crate needs it.
  2. Mark it, or the module, type, trait or `impl` that contains it, if only our own crates need it:
         /// Internal: may change in any release.
         #[doc(hidden)]
  3. Add its name to staff/interface/{LIST}, if students, hidden tests or users of a library need it.
     Then run `staff/interface/check_interface --write`. It can never change afterwards."""
EXPOSING = "{count} listed items depend on internal ones. Promise those too, or do not list these."
UNKNOWN = f"{{count}} lines of {LIST} name no public item. Write each name as this check prints it."
UNLISTED = f"{{count}} items of {RECORD} are not in {LIST}. A promise stays, so put their lines back."
UNRECORDED = "{count} listed items are not recorded. Run `staff/interface/check_interface --write`."

# Advice, with the names that it is about. Each name has indented lines of details.
Findings = dict[str, dict[str, str]]


def read_list(file: Path) -> set[str]:
    try:
        lines = file.read_text(encoding="utf-8").splitlines()
    except (OSError, ValueError) as error:
        raise Unreadable(f"{file}: {error}") from error
    return {line.strip() for line in lines if line.strip() and not line.lstrip().startswith("#")}


class Promise:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.baseline = read(directory / BASELINE)
        self.recorded = read(directory / RECORD, may_be_empty=True)
        self.listed = read_list(directory / LIST)

    @property
    def listing(self) -> Listing:
        return merged(self.baseline, self.recorded)

    def unrecorded(self) -> set[str]:
        return self.listed - part_names(self.listing)

    def findings(self, present: Interface) -> Findings:
        """Everything that is wrong, apart from a missing record."""
        promised = part_names(self.listing)
        wanted = promised | self.listed
        joining = self.unrecorded() & present.parts.keys()
        # A derived or automatic implementation cannot be marked, so new implementations need no decision.
        public = {name for name, part in present.parts.items() if not part.is_internal and not part.is_impl}
        internal = {name for name, part in present.parts.items() if part.is_internal}
        exposed = {name: present.internal_needs(name) for name in joining - internal}
        # A type brings its implementations along.
        unlisted = {name for name in part_names(self.recorded) - self.listed if " impl " not in name}

        def located(names: set[str]) -> dict[str, str]:
            return {name: f"    at {present.parts[name].location}\n" for name in names}

        return {
            CHANGED: breaks(self.listing, present.listing),
            MARKED: located(internal & wanted),
            UNDECIDED: located(public - wanted),
            EXPOSING: {name: f"    internal: {', '.join(needs)}\n" for name, needs in exposed.items() if needs},
            UNKNOWN: dict.fromkeys(self.unrecorded() - joining, ""),
            UNLISTED: dict.fromkeys(unlisted, ""),
        }

    def record(self, present: Interface) -> None:
        """Adds the facts of the newly listed parts to the record. The facts that it has already stay as they are."""
        joining = self.unrecorded()
        impls = {name for name, part in present.parts.items() if part.is_impl and not part.is_internal}
        of_new_types = {name for name in impls if name.partition(" impl ")[0] in joining}
        self.recorded = merged(self.recorded, only(present.listing, joining | of_new_types))
        (self.directory / RECORD).write_text(text_of(self.recorded), encoding="utf-8")
