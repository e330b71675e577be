"""Builds validators that give the same verdicts as those of the Node.js client (`json/validation.ts`)."""

import json
import math
import re
import sys
from copy import deepcopy
from enum import Enum, auto
from fractions import Fraction
from typing import Any

import jsonschema_rs

from messaging.languages import time_limit
from messaging.languages.json_schema import patterns
from messaging.languages.json_schema.document import DRAFT, JsonFile, parts

_BASE = "messaging:///"
_TOLERANCE = 1e-9
"""The tolerance of `multipleOf`, as a fraction of its step."""
_ROUNDING = 2 * sys.float_info.epsilon
_ESCAPE = re.compile(r"\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)|\\.", re.IGNORECASE)
"""Matches JSON escapes; group 1 captures a lone surrogate."""
_CONTENT = {"contentEncoding": "base64", "contentMediaType": "application/json"}
_AFTER_DRAFT_4 = ("const", "contains", "propertyNames", "if", "then", "else", *_CONTENT)


class Dialect(Enum):
    """Rules of validation. A writer follows the current ones; a reader takes what any of them allows."""

    CURRENT = auto()
    EXACT = auto()
    """The Python client's rules up to 0.4: exact `multipleOf`, checked content, Unicode word boundaries."""
    DOUBLES = auto()
    """The Node.js client's rules up to 0.4: each number is a double, and `__proto__` has no schema."""


def validator(whole: JsonFile, dialect: Dialect = Dialect.CURRENT, *, is_limited: bool = False) -> Any:
    """A whole schema's validator; raises a ValueError. It fetches nothing, and `format` is only a hint.

    `is_limited` is for large messages from devices. Its verdict is valid only if the time limit has not
    passed.
    """
    files = {name.removeprefix("./"): file for name, file in whole.types.items()}

    def prepared(file: JsonFile) -> Any:
        document = judged(json.dumps(file.document), dialect)
        draft = str(document.get("$schema")) if isinstance(document, dict) else ""
        for _, node in parts(document):
            if "/draft-04/" in draft:
                _upgrade(node)
            _prepare(node, dialect)
        return document | {"$schema": draft if "/draft/20" in draft else DRAFT} if draft else document

    class MultipleOf:
        def __init__(self, parent_schema: dict[str, Any], value: Any, schema_path: list[str | int]) -> None:
            del parent_schema, schema_path
            self._step = value if isinstance(value, int) else float(value)

        def validate(self, instance: Any) -> None:
            if is_limited:
                time_limit.check()
            if type(instance) in (int, float) and not is_multiple(instance, self._step, dialect):
                raise ValueError(f"{instance} is not a multiple of {self._step}")

    keywords: dict[str, Any] = {"uniqueItems": _UniqueItems} if is_limited else {}
    return jsonschema_rs.validator_for(
        prepared(whole),
        validate_formats=False,
        retriever=lambda address: prepared(files[address.removeprefix(_BASE)]),
        base_uri=_BASE,
        keywords={"multipleOf": MultipleOf, **keywords},
    )


class _UniqueItems:
    """Replaces the validator's own check, which compares all pairs of numbers that round to one double."""

    def __init__(self, parent_schema: dict[str, Any], value: Any, schema_path: list[str | int]) -> None:
        del parent_schema, schema_path
        self._is_on = value is True

    def validate(self, instance: Any) -> None:
        if self._is_on and isinstance(instance, list):
            time_limit.check()
            if len(set(map(_canonical, instance))) < len(instance):
                raise ValueError("it has non-unique elements")


def _canonical(value: Any) -> bytes:
    """A key that is equal for equal JSON values: 1.0 equals 1, but true does not."""
    if isinstance(value, dict):
        return b"{%b}" % b",".join(
            sorted(b"%a:%b" % (name, _canonical(member)) for name, member in value.items())
        )
    if isinstance(value, list):
        return b"[%b]" % b",".join(map(_canonical, value))
    is_double = type(value) in (int, float) and _double(value) == value
    return b"%a" % (value + 0.0 if is_double else value)


def check(whole: JsonFile) -> None:
    """Raises a ValueError unless a whole schema is valid draft-07."""
    document = deepcopy(whole.document)
    for _, node in parts(document):
        _spell_patterns(node, Dialect.CURRENT)
    jsonschema_rs.meta.validate(document)
    validator(whole)


def judged(text: str, dialect: Dialect) -> Any:
    """Parses JSON for a validator, replacing lone surrogates and infinite numbers, which it cannot take."""
    sanitized = _ESCAPE.sub(lambda escape: r"\ufffd" if escape[1] else escape[0], text)
    return json.loads(
        sanitized, parse_float=_double, parse_int=_rounded if dialect is Dialect.DOUBLES else int
    )


def is_multiple(number: float, step: float, dialect: Dialect) -> bool:
    """Whether a number is a multiple of a step. Rounding errors are tolerated unless both are integers."""
    steps = _double(number) / _double(step)
    distance = abs(steps - round(steps)) if math.isfinite(steps) else math.nan
    if dialect is Dialect.DOUBLES:
        return not distance > _TOLERANCE
    is_near = distance <= max(_TOLERANCE, abs(steps) * _ROUNDING)
    if dialect is Dialect.CURRENT and is_near and (number % 1 or step % 1):
        return True
    if dialect is Dialect.EXACT and not number % 1:
        number = int(number)
    if isinstance(number, int) and isinstance(step, int):
        return number % step == 0
    return Fraction(str(number)) % Fraction(str(step)) == 0


def _prepare(node: dict[str, Any], dialect: Dialect) -> None:
    node.pop("$id", None)  # references go by the names of files
    node.pop("$schema", None)
    for keyword, checked in _CONTENT.items():
        if dialect is not Dialect.EXACT or node.get(keyword) != checked:
            node.pop(keyword, None)
    if node.get("nullable") is True and "type" in node and "null" not in node["type"]:  # in others' schemas
        node["type"] = [*node["type"], "null"] if isinstance(node["type"], list) else [node["type"], "null"]
    _spell_patterns(node, dialect)
    if dialect is Dialect.DOUBLES:
        for keyword in ("properties", "dependencies"):
            if isinstance(node.get(keyword), dict):
                node[keyword].pop("__proto__", None)


def _spell_patterns(node: dict[str, Any], dialect: Dialect) -> None:
    if isinstance(node.get("pattern"), str):
        node["pattern"] = _pattern(node["pattern"], dialect)
    if isinstance(node.get("patternProperties"), dict):
        by_pattern: dict[str, Any] = {}
        for pattern, part in node["patternProperties"].items():
            spelled = _pattern(pattern, dialect)
            by_pattern[spelled] = {"allOf": [by_pattern[spelled], part]} if spelled in by_pattern else part
        node["patternProperties"] = by_pattern


def _upgrade(node: dict[str, Any]) -> None:
    """Rewrites a draft-04 node in place as the equivalent draft-07."""
    for keyword in _AFTER_DRAFT_4:
        node.pop(keyword, None)
    for limit, exclusive in (("minimum", "exclusiveMinimum"), ("maximum", "exclusiveMaximum")):
        if isinstance(node.get(exclusive), bool) and node.pop(exclusive) and limit in node:
            node[exclusive] = node[limit]


def _pattern(pattern: str, dialect: Dialect) -> str:
    meant = patterns.without_properties(pattern) if dialect is Dialect.DOUBLES else pattern
    return patterns.for_validator(meant, has_unicode_words=dialect is Dialect.EXACT)


def _double(number: str | float) -> float:
    parsed = float(number) if isinstance(number, str) else number
    return float(max(-sys.float_info.max, min(parsed, sys.float_info.max)))


def _rounded(digits: str) -> int:
    return int(_double(digits))
