"""The keys of a stack's file as arguments of a component, in snake case."""

import re
from collections.abc import Mapping
from typing import Any

from messaging.config.keys import KEYS


def to_keys(args: Mapping[str, Any], path: tuple[str, ...] = ()) -> dict[str, Any]:
    """Return the arguments with the keys of a stack's file."""
    paths = [tuple(key.path.split(".")) for key in KEYS]
    known = {key[len(path)] for key in paths if key[: len(path)] == path and len(key) > len(path)}
    names = {re.sub("[A-Z]", lambda upper: f"_{upper[0].lower()}", key): key for key in known}
    return {
        names.get(name, name): to_keys(value, (*path, "N" if "N" in known else names.get(name, name)))
        if isinstance(value, Mapping)
        else value
        for name, value in args.items()
        if value is not None
    }
