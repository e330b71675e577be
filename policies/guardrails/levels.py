"""Checks the names in the files of levels. Pulumi ignores a policy or a threshold that it does not know."""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from difflib import get_close_matches
from pathlib import Path

from pulumi_policy import Policy

from messaging.guardrails.exceptions import MAX_MIB

_FILES = ("dev.json", "prod.json")


def report(folder: Path, policies: Sequence[Policy]) -> str:
    """Describes each key in the folder's files of levels that would have no effect; empty if none."""
    options = {"all": ["enforcementLevel"]} | {
        policy.name: ["enforcementLevel", *(policy.config_schema.properties if policy.config_schema else ())]
        for policy in policies
    }
    lines = []
    for file in (folder / name for name in _FILES):
        # Whoever applies the levels reports a file that cannot be read.
        with suppress(OSError, ValueError, RecursionError), file.open("rb") as stream:
            if faults := [*_faults(json.loads(stream.read(MAX_MIB * 2**20)), options)]:
                lines += [f"{file} cannot be used:", *(f"  {fault}" for fault in faults)]
    return "\n".join(lines)


def _faults(entries: object, options: Mapping[str, list[str]]) -> Iterator[str]:
    for name, entry in entries.items() if isinstance(entries, dict) else ():
        if name not in options:
            yield f"{name} is no policy. {_advice(name, [*options])}policies/README.md lists them"
        elif isinstance(entry, dict):
            valid = options[name]
            for key in (key for key in entry if key not in valid):
                yield f"{name}.{key} is not known. {_advice(key, valid)}Valid here: {', '.join(valid)}"


def _advice(given: str, names: Sequence[str]) -> str:
    by_lower_case = {name.lower(): name for name in names}
    close = get_close_matches(given[:100].lower(), by_lower_case, n=1)
    return f"Did you mean {by_lower_case[close[0]]}? " if close else ""
