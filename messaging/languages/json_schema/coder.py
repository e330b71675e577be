"""JSON in the wire format: after the schema's id comes UTF-8 text, which is validated in both directions."""

import json
from collections.abc import Mapping
from decimal import Decimal
from functools import cached_property
from itertools import islice
from typing import Any, Self

import jsonschema_rs

from messaging.documents import load_json
from messaging.errors import ResolutionError
from messaging.languages.interface import HEADER, JSON, Coder, ContentError, WireError
from messaging.languages.json_schema.document import DRAFT, DRAFTS, JsonFile, parts
from messaging.text import shown

MAX_DEPTH = 100
"""Of a message."""
_BASE = "messaging:///"


def validator(whole: JsonFile, *, is_open: bool = False) -> Any:
    """The validator of a whole schema; raises a ValueError. It fetches nothing, and `format` is only a hint.

    With `is_open`, it takes properties that the schema does not know.
    """

    def prepared(file: JsonFile) -> Any:
        document = json.loads(file.text)
        for _, node in parts(document):
            node.pop("$id", None)  # references go by the names of files
            if is_open and node.get("additionalProperties") is False:
                del node["additionalProperties"]
        if isinstance(document, dict) and DRAFTS.fullmatch(str(document.get("$schema", DRAFT))):
            document["$schema"] = DRAFT
        return document

    def retrieve(address: str) -> Any:
        return prepared(whole.types[address.removeprefix(_BASE)])

    return jsonschema_rs.validator_for(
        prepared(whole), validate_formats=False, retriever=retrieve, base_uri=_BASE
    )


class JsonCoder(Coder):
    """Shows any JSON, so that people can see what is wrong with a message; programs get only valid ones."""

    kind = JSON

    def __init__(self, number: int, schema: JsonFile) -> None:
        super().__init__(number)
        self._schema = schema
        try:
            root = schema.follow(schema.document, "")[0]
            self.fields = list(root["properties"])
        except (LookupError, TypeError):
            self.fields = None

    @cached_property
    def _validator(self) -> Any:
        try:
            return validator(self._schema)
        except ValueError as error:
            raise WireError(f"schema {self.id} cannot be used: {first_line(error)}") from None

    @cached_property
    def _open_validator(self) -> Any:
        return self._validator and validator(self._schema, is_open=True)

    def read(self, data: bytes, reader: Self | None = None, *, logical: bool = True) -> Any:
        """A reader takes properties that it does not know: a newer version may have added them."""
        try:
            text = data[HEADER:].decode()
            is_flat = text.count("{") + text.count("[") <= MAX_DEPTH
            value = _DECODER.decode(text) if is_flat and logical else _loaded(text, is_valid=logical)
        except ValueError as error:
            raise WireError(f"no JSON, though schema {self.id} is a JSON Schema: {error}") from None
        if logical:
            self._check(value)
        if reader and reader is not self and not reader.takes(value):
            raise ResolutionError
        return value

    def takes(self, value: Any) -> bool:
        """Whether a value is valid, but for properties that the schema does not know."""
        return bool(self._validator.is_valid(value) or self._open_validator.is_valid(value))

    def write(self, value: Any) -> bytes:
        """Validates what a reader gets, and not the value that became it."""
        try:
            data = self._header + _ENCODER.encode(value).encode()
        except (TypeError, ValueError, RecursionError) as error:
            raise WireError(f"the message is no JSON: {error}") from None
        self.read(data)
        return data

    def _check(self, value: Any) -> None:
        try:
            if self._validator.is_valid(value):
                return
            errors = islice(self._validator.iter_errors(value), 20)
            faults = [
                f"{'.'.join(map(str, e.instance_path)) or 'the message'}: {e.message[:200]}" for e in errors
            ]
        except ValueError as error:  # half of a character
            faults = [first_line(error)]
        raise ContentError("; ".join(faults))


def first_line(error: Exception) -> str:
    """A validator's message, without the schema that follows it."""
    return str(error).partition("\n")[0][:300]


def _loaded(text: str, *, is_valid: bool) -> Any:
    return load_json(text, depth=MAX_DEPTH, parse_constant=_refuse) if is_valid else load_json(text)


def _refuse(name: str) -> None:
    raise ValueError(f"JSON has no {name}")


def _plain(value: Any) -> Any:
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Decimal):
        return float(value)
    raise TypeError(f"it has {shown(value)}, and JSON has no {type(value).__name__}")


_DECODER = json.JSONDecoder(parse_constant=_refuse)
_ENCODER = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False, default=_plain)
