"""Tells what somebody meant by a refused word, name, duration or size. Pure.

Nothing here is taken in silence: a message offers it. If the meaning is unclear, there is no offer.
"""

import re
from collections.abc import Collection
from dataclasses import dataclass
from difflib import get_close_matches

from messaging.texts import spellings
from messaging.texts.spellings import DURATION_SECONDS, SIZE_MIB, format_amount
from messaging.texts.text import LONGEST_SHOWN

_SHORTEST_STEM = 3
_COUNTED = re.compile(r"([0-9]{1,19}) ?([a-z]*)")
_ISO_DURATION = re.compile(r"p((?:[0-9]+[ywd])*)(?:t((?:[0-9]+[hms])+))?")


@dataclass(frozen=True, slots=True)
class Meaning:
    """A value that may have been meant."""

    value: object
    condition: str = ""
    """What it assumes, such as ``if it counts milliseconds``."""


def squashed(name: str) -> str:
    """A name without its case and separators: the same for ``portOffset`` and ``PORT_OFFSET``."""
    return re.sub(r"[\W_]", "", name).lower()


def is_typo(given: str, right: str) -> bool:
    """Whether two names differ by at most one added, lost, changed or swapped letter."""
    given, right = squashed(given), squashed(right)
    same = next((n for n, (a, b) in enumerate(zip(given, right, strict=False)) if a != b), None)
    if same is None:
        return abs(len(given) - len(right)) <= 1
    given, right = given[same:], right[same:]
    swapped = given[1::-1] + given[2:]
    return right in (given[1:], swapped) or right[1:] in (given, given[1:])


def word(given: str, words: Collection[str]) -> str:
    """The only one of ``words`` that fits, as ``prod`` for ``production``; empty if there is none."""
    name = squashed(given)

    def parts(text: str) -> list[str]:
        return sorted(re.findall("[a-z0-9]+", text.lower()))

    def shares_stem(other: str) -> bool:
        stem, whole = sorted((name, squashed(other)), key=len)
        return given.isalpha() and len(stem) >= _SHORTEST_STEM and whole.startswith(stem)

    for fitting in (
        [other for other in words if squashed(other) == name],
        [other for other in words if parts(other) == parts(given)],
        [other for other in words if is_typo(given, other)],
        [other for other in words if shares_stem(other)],
    ):
        if fitting:
            return fitting[0] if len(fitting) == 1 else ""
    return ""


def closest(given: str, names: Collection[str]) -> str:
    """The name that is most like the given one, whatever its case and separators; empty if none is."""
    given = given[:LONGEST_SHOWN]
    by_letters = {squashed(name): name for name in sorted(names)}
    similar = get_close_matches(squashed(given), by_letters, n=1)
    return word(given, names) or (by_letters[similar[0]] if similar else "")


def texts(given: object) -> list[str]:
    """Other spellings of a value that must be a text, the least changed one first."""
    if isinstance(given, list) and len(given) == 1:
        given = given[0]
    if isinstance(given, bool) or not isinstance(given, str | int):
        return []
    text = str(given).strip()
    start, separator, rest = text.partition("://")
    return [text, start.lower() + separator + rest]


def durations(given: str) -> list[Meaning]:
    """What ``1.5h``, ``7M``, ``604800000`` or ``PT1H`` may mean."""
    text = given.strip().lower()
    if iso := _ISO_DURATION.fullmatch(text):
        return [Meaning(spellings.suggest_duration(iso[1] + (iso[2] or "")))]
    counted = _COUNTED.fullmatch(text)
    if counted and not counted[2]:
        return _without_unit(int(counted[1]))
    if counted and re.fullmatch("ms(ecs?)?|millis(econds?)?", counted[2]):
        amount, rest = divmod(int(counted[1]), 1000)
        return [] if rest else [Meaning(format_amount(amount, DURATION_SECONDS))]
    as_given = spellings.suggest_duration(given)
    in_minutes = spellings.suggest_duration(text)
    if as_given == in_minutes:
        return [Meaning(as_given)]
    return [Meaning(in_minutes, "for minutes"), Meaning(as_given, "for months")]


def _without_unit(number: int) -> list[Meaning]:
    """The rounder of its two usual meanings. A small number may as well count days or hours."""
    if number < DURATION_SECONDS["h"]:
        return []
    meanings = [
        Meaning(format_amount(amount, DURATION_SECONDS), f"if it counts {unit}")
        for unit, amount, step in (("milliseconds", number // 1000, 1000), ("seconds", number, 60))
        if not number % step
    ]
    return sorted(meanings, key=lambda meaning: int(str(meaning.value)[:-1]))[:1]


def sizes(given: str) -> list[Meaning]:
    """What ``1.5g``, ``536870912`` or ``524288k`` may mean."""
    counted = _COUNTED.fullmatch(given.strip().lower())
    if not counted or not re.fullmatch("ki?b?|b(ytes)?|", counted[2]):
        return [Meaning(spellings.suggest_size(given))]
    amount, rest = divmod(int(counted[1]), 2**10 if counted[2].startswith("k") else 2**20)
    condition = "" if counted[2] else "if it counts bytes"
    return [] if rest else [Meaning(format_amount(amount, SIZE_MIB), condition)]
