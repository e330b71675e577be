"""The schema languages. Each is one module behind :class:`Language`, and is loaded when it is first used."""

import re
from contextlib import suppress
from functools import cache
from typing import Any

from messaging.errors import SchemaError
from messaging.languages.interface import AVRO, JSON, PROTOBUF, Language, MissingLibraryError
from messaging.texts.documents import load_json

TITLES = {AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema"}
SUFFIXES = {AVRO: ".avsc", PROTOBUF: ".proto", JSON: ".json"}
_ANY_PATH = r"((?!\.\.?/)[^/\\]+/)*[^/\\]+"
FILE = re.compile(rf"{_ANY_PATH}\.(avsc|json)|([A-Za-z0-9_][A-Za-z0-9_.-]*/)*[A-Za-z0-9_.-]+\.proto")
"""A schema's path inside the schemas' folder."""
KEY_FILE = re.compile(rf"{_ANY_PATH}\.avsc")
"""A key's bytes choose its partition, and only Avro gives equal values equal bytes."""
_OF_JSON_SCHEMA = {"$schema", "properties", "$ref", "$defs", "definitions", "allOf", "anyOf", "oneOf"}
_JSON_TYPES = ("object", "integer", "number")
_LIKE_PROTOBUF = re.compile(r'(?m)^[ \t]*(syntax\s*=|edition\s*=|package\s+\w|message\s+\w|import\s+")')


@cache
def of_kind(kind: str) -> Language[Any]:
    """The language with a registry's ``schemaType``; raises a SchemaError or a MissingLibraryError."""
    try:
        if kind == AVRO:
            from messaging.languages.avro.language import Avro

            return Avro()
        if kind == PROTOBUF:
            from messaging.languages.protobuf import Protobuf

            return Protobuf()
        if kind == JSON:
            from messaging.languages.json_schema import JsonSchema

            return JsonSchema()
    except ModuleNotFoundError as error:
        extra = f"iot-platform-messaging-client[{kind.lower()}]"
        problem = f"the schema is {TITLES[kind]}, which needs the module {error.name}: install {extra}"
        raise MissingLibraryError(kind, problem) from None
    raise SchemaError([(1, f"its language is {kind}, and only {', '.join(TITLES.values())} are known")])


def of_file(name: str) -> Language[Any]:
    """The language of a file, by its suffix."""
    return of_kind(next((kind for kind, suffix in SUFFIXES.items() if name.endswith(suffix)), AVRO))


def of_text(text: str, file: str = "") -> Language[Any]:
    """The language of a schema outside the catalogue, where a ``.json`` file may hold Avro."""
    if file.endswith((SUFFIXES[AVRO], SUFFIXES[PROTOBUF])):
        return of_file(file)
    with suppress(ValueError):
        document = load_json(text)
        is_avro = not isinstance(document, dict) or document.keys() & {"fields", "symbols", "values", "size"}
        is_json = not is_avro and (document.keys() & _OF_JSON_SCHEMA or document.get("type") in _JSON_TYPES)
        return of_kind(JSON if is_json else AVRO)
    if _LIKE_PROTOBUF.search(text):
        return of_kind(PROTOBUF)
    return of_kind(JSON if '"$schema"' in text else AVRO)
