"""Encodes values as Avro data exactly: values that do not fit their type are refused, never converted.

Each type becomes a function once, which is also faster than fastavro's writer. Fastavro would write true for
"false", and choose the first record of a union with the same fields.
"""

from __future__ import annotations

import copy
import difflib
from collections.abc import Callable, Collection, Container, Mapping
from itertools import islice
from typing import Any

from messaging.languages import time_limit
from messaging.languages.avro import logical, scalars
from messaging.languages.avro.defaults import Defaults
from messaging.languages.avro.fit import Fit, fit_of, python_type
from messaging.languages.avro.scalars import (
    Encode,
    MisfitError,
    definition,
    misfit,
    name_of,
    varint,
    write_integer,
)
from messaging.languages.objects import Record

_MOST_FAULTS = 100
"""The maximum number of faults that one record reports."""
_LONGEST_NAME = 200
_NAMING = (dict, tuple)
_NOT_LISTS = (str, bytes, bytearray, memoryview, Mapping)


class Encoder:
    """Creates functions that encode values of the types of a schema."""

    def __init__(self, named: Mapping[str, Any]) -> None:
        """``named`` are the named types by full name."""
        self._named = named
        self._defaults = Defaults(named)
        self._known: dict[tuple[str, Fit], Encode] = {}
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

    def _record(self, type_: Mapping[str, Any]) -> Encode:
        names = [field["name"] for field in type_["fields"]]
        parts: list[tuple[str, Encode, bytes | None]] = []
        is_trial = self._fit is not Fit.ANY
        known = frozenset(names)
        needed = {f["name"] for f in type_["fields"] if self._fit is Fit.COMPLETE or "default" not in f}

        def encode(out: bytearray, value: Any) -> None:
            is_mapping = type(value) is dict or isinstance(value, Mapping)
            if is_trial and not (is_mapping and needed <= set(value) <= known):
                raise MisfitError
            if not is_mapping:
                raise misfit(value, type_)
            faults: list[tuple[str, str]] = []
            written = 0
            for name, encode_part, default in parts:
                if name in value:
                    written += 1
                    try:
                        encode_part(out, value[name])
                    except MisfitError as error:
                        if is_trial:
                            raise
                        faults += error.at(name)
                elif default is None:
                    faults.append((name, "is missing"))
                else:
                    out += default
            if written < len(value):
                unknown = (str(name)[:_LONGEST_NAME] for name in value if name not in names)
                faults += [(name, _unknown(name, names)) for name in islice(unknown, _MOST_FAULTS)]
            if faults:
                time_limit.check()
                raise MisfitError(*faults[:_MOST_FAULTS])

        # cached before its fields are compiled, since they may contain the record itself
        self._known[type_["name"], self._fit] = encode
        for field in type_["fields"]:
            parts.append((field["name"], self.of(field["type"]), self._defaults.of(field)))  # noqa: PERF401
        return encode

    def _array(self, type_: Mapping[str, Any]) -> Encode:
        encode_item = self.of(type_["items"])

        def encode(out: bytearray, value: Any) -> None:
            if type(value) is not list and (
                isinstance(value, _NOT_LISTS) or not isinstance(value, Collection)
            ):
                raise misfit(value, type_)
            if len(value):
                write_integer(out, len(value))
                for number, item in enumerate(value):
                    try:
                        encode_item(out, item)
                    except MisfitError as error:
                        raise MisfitError(*error.at(number)) from None
            out.append(0)

        return encode

    def _map(self, type_: Mapping[str, Any]) -> Encode:
        encode_name = self.of("string")
        encode_value = self.of(type_["values"])

        def encode(out: bytearray, value: Any) -> None:
            if type(value) is not dict and not isinstance(value, Mapping):
                raise misfit(value, type_)
            if len(value):
                write_integer(out, len(value))
                for name, inner in value.items():
                    try:
                        encode_name(out, name)
                        encode_value(out, inner)
                    except MisfitError as error:
                        raise MisfitError(*error.at(str(name)[:_LONGEST_NAME])) from None
            out.append(0)

        return encode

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
