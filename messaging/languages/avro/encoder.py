"""Encodes values as Avro data exactly: values that do not fit their type are refused, never converted.

Each record, array and map becomes one function. Fastavro would write true for "false", and choose
the first record of a union with the same fields.
"""

from __future__ import annotations

import copy
import difflib
from collections.abc import Callable, Collection, Container, Mapping
from itertools import islice
from typing import Any

from messaging.languages import time_limit, varints
from messaging.languages.avro import common_cases, logical, scalars
from messaging.languages.avro.defaults import Defaults
from messaging.languages.avro.fit import Fit, fit_of, python_type
from messaging.languages.avro.scalars import (
    Encode,
    MisfitError,
    definition,
    misfit,
    name_of,
    varint,
)
from messaging.languages.objects import Record
from messaging.languages.source import Case, Lines, Source, Unrolling, first_of, function

_MOST_FAULTS = 100
"""The maximum number of faults that one record reports."""
_LONGEST_NAME = 200
_NAMING = (dict, tuple)
_NOT_LISTS = (str, bytes, bytearray, memoryview, Mapping)
_RECORD = """\
def encode(out, value):
    $check
    faults = []
    absent = 0
    $fields
    if faults or len(value) + absent > $count:
        $refuse(value, faults)"""
_FIELD = """\
if $name in value:
    part = value[$name]
    try:
        $encoding
    except $misfit as error:
        $on_misfit
else:
    absent += 1
    $on_absence"""
_ARRAY = """\
def encode(out, value):
    if type(value) is not list:
        $check(value)
    if len(value):
        out += $varint(len(value) << 1)
        for place, part in enumerate(value):
            try:
                $encoding
            except $misfit as error:
                raise $misfit(*error.at(place)) from None
    out.append(0)"""
_MAP = """\
def encode(out, value):
    if type(value) is not dict:
        $check(value)
    if len(value):
        out += $varint(len(value) << 1)
        for name, inner in value.items():
            try:
                part = name
                $name_encoding
                part = inner
                $encoding
            except $misfit as error:
                raise $misfit(*error.at(str(name)[:$longest])) from None
    out.append(0)"""


class Encoder:
    """Creates functions that encode values of the types of a schema."""

    def __init__(self, named: Mapping[str, Any]) -> None:
        """``named`` are the named types by full name."""
        self._named = named
        defaults = Defaults(named)
        self._defaults = {
            name: [defaults.of(field) for field in type_["fields"]]
            for name, type_ in named.items()
            if type_["type"] == "record"
        }
        """Encoded now: the rest is built at a record's first use, which may be in several threads at once."""
        self._known: dict[tuple[str, Fit], Encode] = {}
        self._unrolling = Unrolling()
        self._fit = Fit.ANY
        """How well values must fit; stricter only while a union looks for its best branch."""

    def of(self, type_: Any) -> Encode:
        """The function that encodes values of a type."""
        if isinstance(type_, list):
            return self._union(type_)
        type_ = definition(type_, self._named)
        if type_["type"] == "record":
            return self._known.get((type_["name"], self._fit)) or self._record(type_)
        if type_["type"] in {"array", "map"}:
            return self._array(type_) if type_["type"] == "array" else self._map(type_)
        encode = self._defined(type_)
        return encode if self._fit is Fit.ANY else _strict(fit_of(type_), self._fit, encode)

    def _defined(self, type_: Mapping[str, Any]) -> Encode:
        """The function that encodes a scalar type."""
        if scalars.is_decimal(type_):
            return scalars.decimal(type_)
        encode = scalars.BY_TYPE[type_["type"]](type_)
        prepare = logical.from_python(type_)
        return prepared(type_, prepare, encode) if prepare else encode

    def _with_fit(self, fit: Fit) -> Encoder:
        """A copy of this encoder that accepts only values that fit at least as well as `fit`."""
        encoder = copy.copy(self)
        encoder._fit = fit  # noqa: SLF001 - a copy of itself
        return encoder

    def _common_cases(self, type_: Any) -> list[Case]:
        """The values of a type that need no call of its function."""
        if self._fit is not Fit.ANY:
            return []
        if isinstance(type_, list):
            return common_cases.of_union([definition(branch, self._named) for branch in type_], self.of)
        return common_cases.of_scalar(definition(type_, self._named))

    def _encoding(self, type_: Any, encode: Encode) -> Source:
        return first_of(self._common_cases(type_), Source("$encode(out, part)", encode=encode))

    def _record(self, type_: Mapping[str, Any]) -> Encode:
        names = [field["name"] for field in type_["fields"]]
        is_trial = self._fit is not Fit.ANY
        known = frozenset(names)
        needed = {f["name"] for f in type_["fields"] if self._fit is Fit.COMPLETE or "default" not in f}

        def check_names(value: Any) -> None:
            if not ((type(value) is dict or isinstance(value, Mapping)) and needed <= set(value) <= known):
                raise MisfitError

        def refuse(value: Any, faults: list[tuple[str, str]]) -> None:
            unknown = (str(name)[:_LONGEST_NAME] for name in value if name not in names)
            faults += [(name, _unknown(name, names)) for name in islice(unknown, _MOST_FAULTS)]
            if faults:
                time_limit.check()
                raise MisfitError(*faults[:_MOST_FAULTS])

        def source() -> Source:
            check = (
                Source("$check(value)", check=check_names)
                if is_trial
                else Source("if type(value) is not dict:\n    $check(value)", check=_mapping_check(type_))
            )
            return Source(_RECORD, check=check, fields=self._fields(type_), count=len(names), refuse=refuse)

        return self._known.setdefault((type_["name"], self._fit), function(source))

    def _fields(self, record: Mapping[str, Any]) -> Source:
        """The statements for a record's fields."""
        types = [field["type"] for field in record["fields"]]
        names = [field["name"] for field in record["fields"]]
        parts = list(zip(names, map(self.of, types), self._defaults[record["name"]], strict=True))
        is_trial = self._fit is not Fit.ANY

        def field(name: str | Source, encoding: Source, on_absence: Source) -> Source:
            on_misfit = Source("raise" if is_trial else "faults += error.at($name)", name=name)
            return Source(
                _FIELD,
                name=name,
                encoding=encoding,
                misfit=MisfitError,
                on_misfit=on_misfit,
                on_absence=on_absence,
            )

        def absence(name: str | Source, default: bytes | Source | None) -> Source:
            template = "faults.append(($name, 'is missing'))" if default is None else "out += $default"
            return Source(template, name=name, default=default)

        if not is_trial and self._unrolling.take(len(parts)):
            return Lines(
                [
                    field(name, self._encoding(type_, encode), absence(name, default))
                    for type_, (name, encode, default) in zip(types, parts, strict=True)
                ]
            )
        each_name = Source("name")
        either = Source(
            "if default is None:\n    $missing\nelse:\n    $default",
            missing=absence(each_name, None),
            default=absence(each_name, Source("default")),
        )
        each_field = field(each_name, Source("encode_part(out, part)"), either)
        return Source("for name, encode_part, default in $parts:\n    $field", parts=parts, field=each_field)

    def _array(self, type_: Mapping[str, Any]) -> Encode:
        encode_item = self.of(type_["items"])

        def check(value: Any) -> None:
            if isinstance(value, _NOT_LISTS) or not isinstance(value, Collection):
                raise misfit(value, type_)

        return function(
            lambda: Source(
                _ARRAY,
                check=check,
                varint=varints.varint,
                encoding=self._encoding(type_["items"], encode_item),
                misfit=MisfitError,
            )
        )

    def _map(self, type_: Mapping[str, Any]) -> Encode:
        encode_name = self.of("string")
        encode_value = self.of(type_["values"])
        return function(
            lambda: Source(
                _MAP,
                check=_mapping_check(type_),
                varint=varints.varint,
                name_encoding=self._encoding("string", encode_name),
                encoding=self._encoding(type_["values"], encode_value),
                misfit=MisfitError,
                longest=_LONGEST_NAME,
            )
        )

    def _branch_finder(self, types: list[Any]) -> Callable[[Any], tuple[str, Any]]:
        """The function that finds the branch that a value names, as `named_branch` does."""
        names = set(map(name_of, types))
        return lambda value: named_branch(value, names, self._named)

    def _union(self, types: list[Any]) -> Encode:
        """Encodes with the branch that the value names, or else with the first branch that fits best."""
        names = {name_of(branch): number for number, branch in enumerate(types)}
        find_branch = self._branch_finder(types)
        null = varint(names["null"]) if "null" in names else None
        indexes = [varint(number) for number in range(len(types))]
        python_types = [python_type(definition(branch, self._named)) for branch in types]
        has_choice = len(types) - ("null" in names) > 1
        fits = [fit for fit in Fit if fit is self._fit or (has_choice and fit < self._fit)]
        rounds = [list(map((self if fit is self._fit else self._with_fit(fit)).of, types)) for fit in fits]
        orders: dict[type, list[tuple[int, Encode]]] = {}

        def order(kind: type) -> list[tuple[int, Encode]]:
            """Orders the branches for a Python type: in each round the closest first, float after double."""
            mro = kind.__mro__
            distances = [
                (mro.index(python) if python in mro else len(mro), name_of(branch) == "float")
                for python, branch in zip(python_types, types, strict=True)
            ]
            numbers = sorted(set(range(len(types))) - {names.get("null")}, key=lambda n: (distances[n], n))
            return [(number, encoders[number]) for encoders in rounds for number in numbers]

        def encode(out: bytearray, value: Any) -> None:
            if value is None and null is not None:
                out += null
                return None
            kind = type(value)
            if kind not in orders:
                orders[kind] = order(kind)
            before = len(out)
            misfits = {}
            named_branch_error = None
            name, inner = find_branch(value) if isinstance(value, _NAMING) else ("", value)
            if name:
                try:
                    out += indexes[names[name]]
                    return rounds[-1][names[name]](out, inner)
                except MisfitError as error:
                    del out[before:]
                    if kind is not dict:  # only in a plain dict could the name be a field or a map key
                        raise
                    named_branch_error = error
            for number, encode_branch in orders[kind]:
                try:
                    out += indexes[number]
                    return encode_branch(out, value)
                except MisfitError as error:
                    del out[before:]
                    time_limit.check()  # unions inside each other multiply their attempts
                    misfits[number] = error.with_traceback(None)
            same_type_errors = [
                error for number, error in misfits.items() if isinstance(value, python_types[number])
            ]
            reasons = (
                [named_branch_error] if named_branch_error else same_type_errors or list(misfits.values())
            )
            raise reasons[0] if len(reasons) == 1 else misfit(value, types)

        return encode


def named_branch(value: Any, names: Container[str], named: Mapping[str, Any]) -> tuple[str, Any]:
    """The branch that a value names, and the value itself; empty if it names none.

    Avro's JSON has ``{"full.Name": {...}}``, fastavro ``("full.Name", {...})``.
    """
    if isinstance(value, Record) and value.branch in names:
        return value.branch, value
    if isinstance(value, tuple) and len(value) == 2 and isinstance(value[0], str) and value[0] in names:  # noqa: PLR2004
        return value
    if isinstance(value, dict) and len(value) == 1:
        ((name, inner),) = value.items()
        if name in names and named.get(name, {}).get("type") == "record":
            return name, inner
    return "", value


def _mapping_check(type_: Mapping[str, Any]) -> Callable[[Any], None]:
    def check(value: Any) -> None:
        if not isinstance(value, (dict, Mapping)):
            raise misfit(value, type_)

    return check


def _strict(fit_of_value: Callable[[Any], Fit], needed: Fit, encode: Encode) -> Encode:
    def encode_fitting(out: bytearray, value: Any) -> None:
        if fit_of_value(value) > needed:
            raise MisfitError
        encode(out, value)

    return encode_fitting


def prepared(type_: Mapping[str, Any], prepare: Callable[[Any], Any], encode: Encode) -> Encode:
    """Converts a value, such as a time or a UUID, before it is encoded."""
    is_number = type_["type"] != "string"

    def encode_logical(out: bytearray, value: Any) -> None:
        try:
            plain = value if is_number and type(value) is int else prepare(value)
        except (ValueError, TypeError, OverflowError):
            raise misfit(value, type_) from None
        encode(out, plain)

    return encode_logical


def _unknown(name: str, names: list[str]) -> str:
    near = difflib.get_close_matches(name, names, n=1)
    hint = f"Did you mean {near[0]}?" if near else f"There are: {', '.join(names)}"
    return f"is not a field. {hint}"
