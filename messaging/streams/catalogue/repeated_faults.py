"""Finds the faults of a catalogue that only repeat another one. Pure."""

import re
from collections.abc import Collection, Iterator

_Fault = tuple[str, int, str]
"""A file, a line and a problem."""
_UNKNOWN_TYPE = re.compile(r"has the type '(.+)', which is not defined$")
_UNKNOWN_FILE = re.compile(
    r"(?:imports|refers to) (.+), which is (the \$id of |neither .* of )?(?:no|a|not a) shared type"
)


def among(faults: Collection[_Fault], lacking: Collection[str]) -> Iterator[_Fault]:
    """Yields each use of a name that `types` is known to be `lacking`, and later uses of an unknown `$id`."""
    reported = {*lacking}
    for fault in sorted(faults):
        if match := _UNKNOWN_TYPE.search(fault[2]):
            if {match[1], match[1].rpartition(".")[2]} & reported:
                yield fault
        elif match := _UNKNOWN_FILE.search(fault[2]):
            if match[1] in reported:
                yield fault
            elif match[2]:
                reported.add(match[1])
