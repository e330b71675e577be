"""Unpacks dataclasses, pydantic models and enum members, so that a schema can decide their form. Pure.

A member's value goes before its name: the encoders take a `StrEnum` or `IntEnum` in a plain dict as its
value, and looking for those would slow down every message.
"""

import dataclasses
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from enum import Enum
from functools import lru_cache
from typing import Any

_JSON_SCALARS = (str, int, float, type(None))
SCALARS = frozenset({str, int, float, bool, bytes, type(None)})
"""The most common types of values that hold no object."""
_SAME = object()
"""Stands for the JSON of a value that has no other form in JSON."""


class Record(dict[str, Any]):
    """An Avro record that remembers how it was read, so that it can be written the same way."""

    __slots__ = ("branch", "data")

    def __init__(self, values: Mapping[str, Any], *, branch: str = "", data: bytes = b"") -> None:
        """`branch` is its type's full name in a union; `data` is the message that it was read from."""
        super().__init__(values)
        self.branch = branch
        self.data = data


class Instance:
    """The fields of a dataclass or a model. It is no mapping, so that no encoder overlooks its class."""

    def __init__(self, class_name: str, fields: dict[Any, Any]) -> None:
        self.class_name = class_name
        self.fields = fields


class Choice:
    """The forms of one value, of which its field gets the first that it takes."""

    def __init__(self, *forms: Any, member: Enum | None = None) -> None:
        self.forms = forms
        self.member = member

    def first(self, fits: Callable[[Any], bool], convert: Callable[[Any], Any]) -> Any:
        """The first converted form that fits; else the first of all, so that the encoder names the field."""
        for form in map(convert, self.forms):
            if fits(form):
                return form
        return convert(self.forms[0])


def _once_for_each_class[Result](find: Callable[[type], Result]) -> Callable[[type], Result]:
    return lru_cache(1024)(find)


def first_form(value: Any) -> Any:
    """An object as a dict of its Python values; any other value stays as it is.

    If a schema takes this, and ignores classes, it would choose the same among the forms of `unpacked`.
    """
    names, is_model = _kind_of_object(type(value))
    if names is not None:
        return {
            name: part if type(part := getattr(value, name)) in SCALARS else _with_first_forms(part)
            for name in names
        }
    return value.model_dump(mode="python", by_alias=True) if is_model else value


def _with_first_forms(value: Any) -> Any:
    if type(value) is list:
        return [part if type(part) in SCALARS else _with_first_forms(part) for part in value]
    if type(value) is dict:
        return {
            name: part if type(part) in SCALARS else _with_first_forms(part) for name, part in value.items()
        }
    return first_form(value)


@_once_for_each_class
def _kind_of_object(kind: type) -> tuple[tuple[str, ...] | None, bool]:
    """The names of a dataclass's fields, and whether it is a model. Encoders take a collection as it is."""
    if issubclass(kind, Enum | Collection):
        return None, False
    if dataclasses.is_dataclass(kind):
        return tuple(field.name for field in dataclasses.fields(kind)), False
    return None, hasattr(kind, "model_dump")


def members_of(value: Any) -> Any:
    """The fields of a dataclass or a model, which may hold objects; any other value is unpacked."""
    if names := _kind_of_object(type(value))[0]:
        return {name: getattr(value, name) for name in names}
    return fields_of(unpacked(value))


def unpacked(value: Any) -> Any:
    """The value with an `Instance` or a `Choice` for each object in it."""
    if type(value) in (dict, list):
        return _mapped(value, unpacked)
    if type(value) in SCALARS or isinstance(value, type):
        return value
    if isinstance(value, Enum):
        return Choice(unpacked(value.value), value.name, member=value)
    if dataclasses.is_dataclass(value):
        names = _kind_of_object(type(value))[0] or [field.name for field in dataclasses.fields(value)]
        return Instance(type(value).__name__, {name: unpacked(getattr(value, name)) for name in names})
    if hasattr(value, "model_dump"):
        as_json = _SAME
        with suppress(ValueError):  # such as bytes that are no text
            as_json = value.model_dump(mode="json", by_alias=True)
        return _of_dump(value.model_dump(mode="python", by_alias=True), as_json, value)
    return _mapped(value, unpacked)


def has_objects(value: Any) -> bool:
    """Whether an unpacked value holds an `Instance` or a `Choice`."""
    if type(value) in SCALARS:
        return False
    if isinstance(value, (Instance, Choice)):
        return True
    if isinstance(value, (list, tuple)):
        return any(map(has_objects, value))
    return isinstance(value, Mapping) and any(map(has_objects, (*value, *value.values())))


def fields_of(value: Any) -> Any:
    """The fields of an `Instance`; any other value stays as it is."""
    return value.fields if isinstance(value, Instance) else value


def without_schema(value: Any) -> Any:
    """The plain form of an unpacked value for which no schema decides: what JSON has goes first."""
    if type(value) in SCALARS:
        return value
    if isinstance(value, Choice):
        return value.first(lambda form: isinstance(form, (*_JSON_SCALARS, list, dict)), without_schema)
    return _mapped(fields_of(value), without_schema)


def _mapped(value: Any, convert: Callable[[Any], Any]) -> Any:
    """A collection with converted parts. It keeps what names the branch of an Avro union."""
    if isinstance(value, Mapping):
        members = {convert(name): convert(member) for name, member in value.items()}
        return Record(members, branch=value.branch) if isinstance(value, Record) else members
    if isinstance(value, tuple):
        return tuple(map(convert, value))
    return [*map(convert, value)] if isinstance(value, list | set | frozenset) else value


def _of_dump(dump: Any, as_json: Any, source: Any) -> Any:
    """Unpacks a part of a model's dump. Its `source` has the classes, and `as_json` has times as text."""
    if type(dump) in SCALARS and type(as_json) is type(dump) and as_json == dump:
        return dump
    if getattr(source, "__pydantic_root_model__", False):
        return _of_dump(dump, as_json, source.root)
    if isinstance(dump, dict):
        attributes = _attributes(source)
        sources = attributes or (source if isinstance(source, Mapping) else {})
        is_alike = isinstance(as_json, dict) and len(as_json) == len(dump)
        in_json = as_json.items() if is_alike else [(_SAME, _SAME)] * len(dump)
        fields = {
            _of_dump(name, json_name, None): _of_dump(member, json_member, sources.get(name))
            for (name, member), (json_name, json_member) in zip(dump.items(), in_json, strict=True)
        }
        return fields if attributes is None else Instance(type(source).__name__, fields)
    if isinstance(dump, list | tuple):
        items = _items(as_json, len(dump)), _items(source, len(dump))
        parts = [*map(_of_dump, dump, *items)]
        return tuple(parts) if isinstance(dump, tuple) else parts
    if isinstance(dump, Enum) or as_json is _SAME or (type(dump) is type(as_json) and dump == as_json):
        return unpacked(dump)
    return Choice(unpacked(dump), as_json)


def _items(items: Any, count: int) -> Any:
    return items if isinstance(items, list | tuple) and len(items) == count else [_SAME] * count


def _attributes(source: Any) -> dict[str, Any] | None:
    """The attributes of a model or dataclass, by their names in a dump; None for other values."""
    names = _attribute_names(type(source))
    if names is None:
        return None
    extra = getattr(source, "model_extra", None) or {}
    return {**extra, **{alias: getattr(source, name, None) for alias, name in names.items()}}


@_once_for_each_class
def _attribute_names(kind: type) -> dict[str, str] | None:
    if not (hasattr(kind, "model_fields") or dataclasses.is_dataclass(kind)):
        return None
    names = [field.name for field in dataclasses.fields(kind)] if dataclasses.is_dataclass(kind) else []
    declared = {
        **dict.fromkeys(names),
        **getattr(kind, "model_fields", getattr(kind, "__pydantic_fields__", {})),
        **getattr(kind, "model_computed_fields", {}),
    }
    return {
        getattr(field, "serialization_alias", None) or getattr(field, "alias", None) or name: name
        for name, field in declared.items()
    }
