"""Lists a catalogue's faults, so that one slip in hundreds of entries fits on one screen. Pure."""

import re
from collections.abc import Iterable, Iterator, Mapping

from messaging.texts.text import short_list

Fault = tuple[str, int, str]
"""A file, a line and a problem."""
_MOST_ALIKE = 4
"""Up to so many faults of one kind are all shown."""
_EXAMPLES = 2
_NAMED_BY_USER = ("environments", "quotas", "constants", "retention")


def lines(folder: str, faults: Iterable[Fault], paths: Mapping[Fault, tuple[str, ...]]) -> Iterator[str]:
    """Yields the lines of the list. `paths` has the key of each fault that is about one.

    Repeated faults come last, because a single one may be their cause.
    """
    kinds: dict[tuple[str, ...], list[Fault]] = {}
    for fault in sorted(faults):
        kinds.setdefault(_kind(paths.get(fault, ()), fault[2]), []).append(fault)
    single = sorted(fault for alike in kinds.values() if len(alike) <= _MOST_ALIKE for fault in alike)
    yield from (_line(folder, fault) for fault in single)
    for alike in kinds.values():
        if len(alike) > _MOST_ALIKE:
            first, second = (_line(folder, fault) for fault in alike[:_EXAMPLES])
            yield from (first, second.partition(" Valid here: ")[0])
            places = [*dict.fromkeys(f"{folder}/{file}:{line}" for file, line, _ in alike[_EXAMPLES:])]
            yield f"{len(alike) - _EXAMPLES} more like these: {short_list(places, shown=3)}."


def _line(folder: str, fault: Fault) -> str:
    file, line, problem = fault
    return f"{folder}/{file}:{line}: {problem}."


def _kind(path: tuple[str, ...], problem: str) -> tuple[str, ...]:
    """The key within an entry, without the names that users choose; or else the problem's first words."""
    if path[2:] and path[0] != "defaults":
        steps = zip(("", *path[2:]), path[2:], strict=False)
        return tuple("*" if parent in _NAMED_BY_USER else key for parent, key in steps)
    words = re.findall(r"(?<!\S)[a-z]+(?![^\s,])", problem)
    return (*path[1:], *words[:4]) if path[:1] == ("defaults",) else tuple(words[:4])
