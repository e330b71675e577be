"""Finds the entries of a client's file that are meant for the connection, but would be ignored.

A file may have many settings that no command needs, so an unknown name alone is no fault. One that resembles
a setting of the connection is: without that setting, a command could connect without TLS or without a login.

A real setting is never a typo. ``known_settings.txt`` has the names of Kafka 4.4 (clients, Streams, Connect's
workers), of librdkafka, and of Confluent's serializers and registry clients.
"""

import difflib
import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple

from messaging.security.properties_file import Entry

REGISTRY = "schema.registry."
"""The prefix of the registry's settings."""

_PROTOCOL = "security.protocol"
_NAME = re.compile(r"[\w.\[\]/-]+", re.ASCII)
_OF_PART = re.compile(
    r"(?:(?:main\.|restore\.|global\.)?consumer|producer|admin|override|ksql(?:\.streams)?|(?:key|value|header)\.converter"
    r"|listeners\.https|(?:source|target)\.cluster|confluent\.(?:monitoring\.interceptor|topic|license))\."
)
"""The prefixes by which Streams, Connect and Confluent's plugins give a setting to one of their clients."""
_ASKS_FOR_TLS = re.compile(r"(?i)((use|enable)[._-]?)?(ssl|tls)([._-]?enabled?)?")
_SECURE_PROTOCOL = re.compile(r"(?i)ssl|sasl_ssl|sasl_plaintext")
_SIMILARITY = 0.9
_SHORT_NAME = 10
_SIMILARITY_IF_SHORT = 0.87
"""Allows for one wrong letter in the shortest name."""
_LONGEST_NAME = 200


class Ignored(NamedTuple):
    """What is wrong with a file's lines, by their numbers."""

    faults: dict[int, str]
    warnings: dict[int, str]


def ignored(entries: Iterable[Entry], read: Sequence[str], given: Mapping[str, str]) -> Ignored:
    """Judge the names of a file's entries. ``read`` are those that count, and ``given`` what it sets."""
    by_letters = {_letters(name): name for name in read}
    result = Ignored({}, {})
    for entry in entries:
        if entry.name in read:
            continue
        is_name = _NAME.fullmatch(entry.name) and len(entry.name) <= _LONGEST_NAME
        if is_name and is_known(entry.name):
            if (needed := _for_commands(entry.name, read)) and needed not in given:
                result.warnings[entry.line] = f"is not used by commands. If they need it, also set {needed}"
        elif is_name and (meant := _meant(entry.name, by_letters)):
            if meant not in given:
                result.faults[entry.line] = _misspelled(f"{meant}=...")
            elif given[meant] != entry.value.strip():
                result.warnings[entry.line] = f"is ignored: commands use {meant}, which has another value"
        elif is_name and _PROTOCOL not in given and _asks_for_security(entry):
            result.faults[entry.line] = _misspelled(f"{_PROTOCOL}=SSL, or with SASL_SSL or SASL_PLAINTEXT")
        elif not is_name or not (entry.has_equals_sign or "." in entry.name):
            result.faults[entry.line] = (
                "does not start with the name of a setting. Write it as name=value, such as "
                f"{_PROTOCOL}=SSL, or start a comment with #"
            )
    return result


def is_known(name: str) -> bool:
    """Whether a client of Kafka or Confluent has this setting."""
    return _without_part(name) in _known()


@cache
def _known() -> frozenset[str]:
    names = Path(__file__).with_name("known_settings.txt").read_text(encoding="ascii").split()
    return frozenset(prefix + name for name in names for prefix in ("", REGISTRY))


def _without_part(name: str) -> str:
    while name not in _known() and (prefix := _OF_PART.match(name)):
        name = name[prefix.end() :]
    return name


def _for_commands(name: str, read: Sequence[str]) -> str:
    """Return the name under which commands would read a real setting; empty if they never do."""
    plain = _without_part(name)
    return next((each for each in (plain, REGISTRY + plain) if each in read), "")


def _misspelled(right: str) -> str:
    return (
        "would be ignored, because its name is not one of a Kafka client. If it is not about this "
        f"connection, start the line with #. Otherwise write it as {right}"
    )


def _asks_for_security(entry: Entry) -> bool:
    value = entry.value.strip()
    is_switch = _ASKS_FOR_TLS.fullmatch(entry.name) and value.lower() != "false"
    return bool(is_switch or _SECURE_PROTOCOL.fullmatch(value))


def _meant(name: str, by_letters: Mapping[str, str]) -> str:
    """Return the setting of the connection that a name resembles; empty if another one is closer."""
    letters = _letters(name)
    if endings := [ending for ending in by_letters if letters.endswith(ending)]:
        return by_letters[max(endings, key=len)]
    if len(cut_short := [whole for whole in by_letters if whole.startswith(letters)]) == 1 and "." in name:
        return by_letters[cut_short[0]]

    def similarity(other: str) -> float:
        return difflib.SequenceMatcher(None, other, letters).ratio()

    cutoff = _SIMILARITY if len(letters) > _SHORT_NAME else _SIMILARITY_IF_SHORT
    if not (matches := difflib.get_close_matches(letters, by_letters, 1, cutoff)):
        return ""
    least = similarity(matches[0])
    rivals = difflib.get_close_matches(letters, _known_letters(), 1, least)
    return "" if rivals and similarity(rivals[0]) > least else by_letters[matches[0]]


@cache
def _known_letters() -> frozenset[str]:
    return frozenset(map(_letters, _known()))


def _letters(name: str) -> str:
    """Return what Spring's, a variable's and Kafka's spelling of a name have in common."""
    return re.sub(r"[^a-z]", "", name.lower())
