"""Finds the files that the patterns of a catalogue's `include` match. Pure.

Case matters on every system, so that a laptop and CI read the same files. The test kit for Node.js has the
same rules in ``testing/document.ts``.
"""

import re
from collections.abc import Iterable

from messaging.streams.catalogue import schema_paths

RULE = r"(\./)*(?!(.*/)?\.)[^/\\:\[\]{}!]+(/[^/\\:\[\]{}]+)*"
"""No part begins with a dot, so a pattern cannot leave the folder."""
ALLOWED = (
    "paths below the catalogue's folder, with `/`, without `..`, and with `*`, `?` or `**/` as wildcards"
)
_WILDCARDS = {"**/": "(?:[^/]+/)*", "**": ".*", "*": "[^/]*", "?": "[^/]"}


def is_yaml(file: str) -> bool:
    """Whether a file's name is that of a YAML file."""
    return file.lower().endswith((".yaml", ".yml"))


def has_wildcard(pattern: str) -> bool:
    """Whether a pattern is more than the name of one file."""
    return "*" in pattern or "?" in pattern


def matching(pattern: str, files: Iterable[str]) -> list[str]:
    """The files that a pattern matches, in the order of their paths."""
    parts = re.split(r"(\*\*/|\*\*|\*|\?)", schema_paths.plain(pattern))
    expression = re.compile("".join(_WILDCARDS.get(part) or re.escape(part) for part in parts))
    return sorted(filter(expression.fullmatch, files))


def nearly_matching(pattern: str, files: Iterable[str]) -> list[str]:
    """The files that a pattern would match, but for their case or for .yml in place of .yaml."""
    return [file for file in files if matching(_loosely(pattern), [_loosely(file)])]


def _loosely(path: str) -> str:
    return re.sub(r"\.yml$", ".yaml", path.lower())
