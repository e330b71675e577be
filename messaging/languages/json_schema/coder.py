"""JSON in the wire format: after the schema's id comes UTF-8 text, which is validated in both directions."""

import json
import math
import re
import secrets
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from functools import cached_property
from itertools import islice
from typing import Any, Self

import jsonschema_rs

from messaging.errors import ResolutionError
from messaging.languages import time_limit
from messaging.languages.interface import (
    HEADER,
    JSON,
    Coder,
    CompileError,
    ContentError,
    OutdatedError,
    WireError,
)
from messaging.languages.json_schema.document import JsonFile
from messaging.languages.json_schema.forms import opened
from messaging.languages.json_schema.objects import JsonObjects
from messaging.languages.json_schema.shape import Shapes
from messaging.languages.json_schema.validation import Dialect, judged, validator
from messaging.languages.shape import Shape, is_declared, remove_unknown, unknown_paths
from messaging.texts.documents import load_json
from messaging.texts.numbers import LongNumber
from messaging.texts.text import shown

MAX_DEPTH = 100
"""How deeply a message may be nested."""
_DIGITS = secrets.token_hex(16)
"""Begins the string that stands for a number while JSON is written."""
_MARKED = re.compile(f'"{_DIGITS}([^"]+)"')
_OUTLINE = bytes.maketrans(b"123456789+E[", b"0000000000e{")
"""Makes all digits alike, and all brackets. A search is then faster than a check of each number."""
_MANY_DIGITS = b"0" * 200
"""A number with fewer digits is finite, unless its exponent has three."""
_LONGEST_PART = 200
"""Of a name or a number in an error message."""
_EXPLAINED_BYTES = 4096
"""If a device's message is larger than this, only its first fault is reported."""


class JsonCoder(Coder):
    """Decodes any JSON for display, so that people can see what is wrong. Programs get only valid JSON."""

    kind = JSON

    def __init__(self, number: int, schema: JsonFile) -> None:
        super().__init__(number)
        self._schema = schema
        self._for_reading: dict[tuple[Dialect, bool], Any] = {}
        properties = [part.get("properties") for part, _ in schema.with_all_of(schema.document, "")]
        named = [names for names in properties if isinstance(names, dict)]
        self.fields = list(dict.fromkeys(name for names in named for name in names)) if named else None

    def compiled(self) -> Self:
        """Builds the validator, which showing a message does not need."""
        _ = self._validator
        return self

    @cached_property
    def _validator(self) -> Any:
        return self._new_validator(is_limited=False)

    @cached_property
    def _limited_validator(self) -> Any:
        return self._new_validator(is_limited=True)

    def _new_validator(self, *, is_limited: bool) -> Any:
        try:
            return validator(self._schema, is_limited=is_limited)
        except ValueError as error:
            raise CompileError(self.kind, self.id, first_line(error)) from None

    @cached_property
    def _shapes(self) -> Shapes:
        try:
            return Shapes(self._schema)
        except (ValueError, TypeError, AttributeError, RecursionError) as error:  # of any registered text
            raise CompileError(self.kind, self.id, first_line(error)) from None

    @cached_property
    def shape(self) -> Shape:
        """Members count as unknown only in an object with `"additionalProperties": false`."""
        return self._shapes.message

    def misfit(self, name: str, value: Any) -> str:
        """Leaves out the faults of the object around the field."""
        errors = self._validator.iter_errors({name: value})
        return "; ".join(_described(error) for error in errors if error.instance_path)

    def read(self, data: bytes, reader: Self | None = None, *, logical: bool = True) -> Any:
        """A reader takes properties that it does not know: a newer version may have added them."""
        text, value, checked = self._parsed(data, is_valid=logical)
        if logical and not self.accepts(text, checked):
            raise self._faults(checked)
        if reader and reader is not self and not reader.accepts(text, checked, is_open=True):
            raise ResolutionError
        return value

    def read_exactly(self, data: bytes, reader: Self) -> Any:
        """Removes the properties that the reader's `"additionalProperties": false` refuses."""
        if reader._schema == self._schema:
            return self.read(data)
        value = self.read(data, reader)
        remove_unknown(value, [reader.shape])
        return value

    def refuse_unreadable(self, data: bytes, newest: Self) -> None:
        """An open object of this version must not let in a misspelt property that the newest refuses."""
        text, value, checked = self._parsed(data, is_valid=True)
        for path in unknown_paths(value, [newest.shape]):
            if not is_declared(path, self.shape):
                raise WireError(f"that does not declare {'.'.join(map(str, path))}")
        if time_limit.is_set() and newest.shape.is_costly:
            newest._shapes.rehearse(checked)
        if not newest.accepts(text, checked, is_open=True):
            raise OutdatedError("it breaks a rule of that version")

    def accepts(self, text: str, checked: Any, *, is_open: bool = False) -> bool:
        """Whether JSON is valid in any dialect. `is_open` also allows properties that the schema lacks."""
        if self._validator.is_valid(checked):
            return True
        for dialect in Dialect:
            value = judged(text, dialect) if dialect is Dialect.DOUBLES else checked
            if any(self._validator_of(dialect, is_open=each).is_valid(value) for each in {is_open, False}):
                return True
        return False

    def write(self, value: Any) -> bytes:
        """Validates the encoded JSON, which is what a reader gets, and not the Python value."""
        data = self._encoded(value, errors="strict")
        checked = self._parsed(data, is_valid=True)[2]
        if time_limit.is_set() and (len(data) > _EXPLAINED_BYTES or self.shape.is_costly):
            self._check_within_limit(checked)
        elif not self._validator.is_valid(checked):
            raise self._faults(checked)
        return data

    @cached_property
    def ignores_classes(self) -> bool:
        """Not if there are alternatives: an object's None is left out to fit the first of them."""
        return not self._objects.has_alternatives()

    def plain(self, value: Any) -> Any:
        """Validates each object's forms against its own part of the schema."""
        return self._objects.plain(value)

    @cached_property
    def _objects(self) -> JsonObjects:
        return JsonObjects(self._schema, _json)

    def _check_within_limit(self, checked: Any) -> None:
        if self.shape.is_costly:
            self._shapes.rehearse(checked)
        is_valid = self._limited_validator.is_valid(checked)
        time_limit.check()
        if not is_valid:
            raise self._first_fault(checked)

    def write_saved(self, value: Any) -> bytes:
        """Accepts whatever `read` accepts, so that every readable message can be copied."""
        data = self._encoded(value, errors="backslashreplace")
        self.read(data)
        return data

    def _validator_of(self, dialect: Dialect, *, is_open: bool) -> Any:
        if (dialect, is_open) not in self._for_reading:
            try:
                schema = opened(self._schema) if is_open else self._schema
                self._for_reading[dialect, is_open] = validator(schema, dialect)
            except ValueError:  # the schema is invalid in this dialect, so no client has used that
                self._for_reading[dialect, is_open] = self._validator
        return self._for_reading[dialect, is_open]

    def _encoded(self, value: Any, errors: str) -> bytes:
        try:
            return self._header + _json(value).encode(errors=errors)
        except (TypeError, ValueError, RecursionError) as error:
            reason = str(error)
        with suppress(RecursionError):  # it contains itself, or is too deep
            reason = next(_unwritable(value, (), errors), reason)
        raise WireError(f"the message is not valid JSON: {reason}")

    def _parsed(self, data: bytes, *, is_valid: bool) -> tuple[str, Any, Any]:
        """The text of a message, its value, and that value for a validator."""
        try:
            text = data[HEADER:].decode()
            outline = data.translate(_OUTLINE)
            may_overflow = b"0e000" in outline or _MANY_DIGITS in outline
            try:
                if is_valid and not may_overflow and outline.count(b"{") <= MAX_DEPTH:
                    value = _DECODER.decode(text)
                else:
                    value = _loaded(text, _finite if may_overflow else float, is_valid=is_valid)
            except OverflowError:
                return text, _loaded(text, float, is_valid=is_valid), judged(text, Dialect.CURRENT)
        except ValueError as error:
            raise WireError(f"not valid JSON, though schema {self.id} is a JSON Schema: {error}") from None
        return text, value, judged(text, Dialect.CURRENT) if r"\ud" in text or r"\uD" in text else value

    def _faults(self, checked: Any) -> ContentError:
        errors = islice(self._validator.iter_errors(checked), 20)
        return ContentError("; ".join(map(_described, errors)))

    def _first_fault(self, checked: Any) -> ContentError:
        """Reports one fault, as listing all is costly. With alternatives, even one covers every branch."""
        try:
            if not self._shapes.has_choices or self._shapes.has_few_checks(checked):
                self._limited_validator.validate(checked)
        except jsonschema_rs.ValidationError as error:
            return ContentError(_described(error))
        return ContentError(f"it does not fit schema {self.id}. `messaging topic produce` names the fields")


def _described(error: Any) -> str:
    return f"{'.'.join(map(str, error.instance_path)) or 'the message'}: {error.message[:200]}"


def first_line(error: Exception) -> str:
    """A validator's message, without the schema that follows it."""
    return str(error).partition("\n")[0][:300]


def _loaded(text: str, parse_float: Callable[[str], float], *, is_valid: bool) -> Any:
    if is_valid:
        return load_json(text, depth=MAX_DEPTH, parse_constant=_refuse, parse_float=parse_float)
    return load_json(text, parse_float=parse_float)


def _finite(digits: str) -> float:
    if math.isinf(number := float(digits)):
        raise OverflowError
    return number


def _refuse(name: str) -> None:
    raise ValueError(f"JSON has no {name}")


def _json(value: Any) -> str:
    """Writes a Decimal with all its digits, which Python's encoder can do only as a string."""
    text = _ENCODER.encode(value)
    return _MARKED.sub(r"\1", text) if _DIGITS in text else text


def _unwritable(value: Any, path: tuple[Any, ...], errors: str) -> Iterator[str]:
    """Names the parts that JSON in UTF-8 cannot hold. The encoder does not say where it has failed."""
    time_limit.check()
    if isinstance(value, Mapping):
        for name, member in value.items():
            if problem := _problem({name: None}, errors):
                yield f"a name in {_dotted(path)} {problem}"
            yield from _unwritable(member, (*path, name), errors)
    elif isinstance(value, list | tuple):
        for index, item in enumerate(value):
            yield from _unwritable(item, (*path, index), errors)
    elif problem := _problem(value, errors):
        yield f"{_dotted(path)} {problem}"


def _problem(value: Any, errors: str) -> str:
    """Why a single value cannot be written; empty if it can."""
    try:
        _json(value).encode(errors=errors)
    except UnicodeEncodeError:
        return "has half of a character, which UTF-8 cannot hold"
    except (TypeError, ValueError) as error:
        if isinstance(value, float | Decimal):
            return f"is {str(value)[:_LONGEST_PART]}, and JSON has only finite numbers"
        return f"cannot be written: {error}"
    return ""


def _dotted(path: tuple[Any, ...]) -> str:
    names = ".".join(str(name)[:_LONGEST_PART] for name in path)
    return names.encode(errors="backslashreplace").decode() or "the message"


def _plain(value: Any) -> Any:
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Decimal):
        number = float(value)
        is_double = Decimal(repr(number)) == value or (
            isinstance(value, LongNumber) and value.is_printed_double
        )
        return number if is_double or not math.isfinite(number) else f"{_DIGITS}{value}"
    raise TypeError(f"it has {shown(value)}, and JSON has no {type(value).__name__}")


_DECODER = json.JSONDecoder(parse_constant=_refuse)
_ENCODER = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False, default=_plain)
