"""Checks, completes and compares inputs by a plugin's ``schema.json``, as the official plugin does. Pure."""

from collections.abc import Collection, Iterator, Mapping
from typing import Any, TypedDict

from messaging.plugins.provider.values import UNKNOWN, Values


class Property(TypedDict, total=False):
    """A property."""

    type: str
    """``string``, ``integer``, ``boolean``, ``list``, ``set`` (a list whose order means nothing), ``map`` (of
    strings) or ``object``."""
    items: "Property"
    properties: Mapping[str, "Property"]
    replace: bool
    """Whether a change replaces the resource."""
    computed: bool
    """Whether the system chooses a missing value. Removing it from the program changes nothing."""
    default: Any


class ResourceType(TypedDict):
    """A type of resource."""

    version: int
    """Version of its layout in the state, as in the official provider."""
    properties: Mapping[str, Property]


class Schema(TypedDict):
    """A package: its name, its provider's configuration, and its resource types by token."""

    package: str
    provider: Mapping[str, Property]
    resources: Mapping[str, ResourceType]


Failure = tuple[str, str]
"""The path of an invalid input, and the reason."""


_INSTEAD = {
    "docker:index/remoteImage:RemoteImage": "Give the image's name to the container, which pulls it",
    "Container.workingDir": 'Set WORKDIR in the image, or run ["sh", "-c", "cd DIR && exec PROGRAM"]',
    "Container.networksAdvanced.aliases": "Leave it out, and let other containers use this container's name",
}


def unsupported(what: str, key: str) -> str:
    """Says that this plugin lacks a type or property, and what to do instead."""
    return (
        f"the project's plugin, which stands in for Pulumi's official one here, does not support {what}. "
        f"{_INSTEAD.get(key, 'Leave it out')}. Or put the official plugin, pulumi-resource-docker or "
        "pulumi-resource-kafka, on PATH"
    )


def check(properties: Mapping[str, Property], values: Values, owner: str, at: str = "") -> Iterator[Failure]:
    """Reports properties that this plugin does not support, and would silently ignore.

    The SDK checks types and required properties; resources have further rules of their own.
    """
    for name, value in values.items():
        path = f"{at}{name}"
        if name not in properties:
            yield path, unsupported(f"'{path}' of a {owner}", f"{owner}.{path}")
            continue
        inner = properties[name].get("items", properties[name])
        parts = value if isinstance(value, list) else [value]
        for part in parts:
            if "properties" in inner and isinstance(part, dict):
                yield from check(inner["properties"], part, owner, f"{path}.")


def completed(properties: Mapping[str, Property], values: Values) -> Values:
    """Inputs with defaults for missing ones."""
    defaults = {name: schema["default"] for name, schema in properties.items() if "default" in schema}
    return defaults | {name: _completed(properties[name], value) for name, value in values.items()}


def _completed(schema: Property, value: Any) -> Any:
    if "items" in schema and isinstance(value, list):
        return [_completed(schema["items"], item) for item in value]
    if "properties" in schema and isinstance(value, dict):
        return completed(schema["properties"], value)
    return value


def diff(
    properties: Mapping[str, Property], olds: Values, news: Values, ignored: Collection[str] = ()
) -> dict[str, bool]:
    """The properties that differ, each with whether the resource must be replaced.

    Computed values that the program omits are not a difference, nor is an empty value instead of a missing
    one. In a map, whose keys the program chooses, a key with an empty value does differ from a missing key.
    """
    return {
        name: schema.get("replace", False)
        for name, schema in properties.items()
        if name not in ignored and _differs(schema, olds.get(name), news.get(name))
    }


def _differs(schema: Property, old: Any, new: Any) -> bool:
    # neither declared nor set to false or zero: the system's choice
    left_out = new is None or new in ("", [], {})
    if _empty(schema, new) and (_empty(schema, old) or (schema.get("computed") and left_out)):
        return False
    if UNKNOWN in (old, new) or None in (old, new):
        return True
    if "properties" in schema:
        members = schema["properties"].items()
        return any(_differs(member, old.get(name), new.get(name)) for name, member in members)
    if "items" not in schema:
        return bool(old != new)
    left = list(old)
    for index, item in enumerate(new):
        candidates = left if schema["type"] == "set" else old[index : index + 1]
        same = next((had for had in candidates if not _differs(schema["items"], had, item)), None)
        if same is None:
            return True
        left.remove(same)
    return bool(left)


def _empty(schema: Property, value: Any) -> bool:
    """Whether a property's value is empty: none, false, zero, or an object of such values."""
    if "properties" in schema and isinstance(value, dict):
        return all(_empty(member, value.get(name)) for name, member in schema["properties"].items())
    return not value
