"""Compares a resource's last outputs with its declared inputs. Pure.

The rules are the official provider's: computed values that the program leaves out are no difference, nor is
an empty value instead of a missing one. In a map, whose keys the program chooses, a key with an empty value
does differ from a missing key.
"""

from collections.abc import Collection, Mapping
from typing import Any

from plugins.provider.schema import Property
from plugins.provider.values import UNKNOWN, Values


def diff(
    properties: Mapping[str, Property], olds: Values, news: Values, ignored: Collection[str] = ()
) -> dict[str, bool]:
    """The properties that differ, each with whether the resource must be replaced."""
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
