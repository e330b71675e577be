"""The JSON schema with which editors check and complete the files of a catalogue. Pure.

It follows the catalogue's own `stacks` and `defaults`, so that an editor marks a misspelled stack, and asks
only for the keys that have no default.
"""

import json
from collections.abc import Collection
from typing import Any

from messaging.config.rules import object_schema
from messaging.streams.catalogue.keys import CATALOGUE, ENVIRONMENTS, FOR_ANCHORS, SETTINGS


def json_schema(stacks: Collection[str] = (), defaults: Collection[str] = ()) -> dict[str, Any]:
    """The schema for a catalogue with these further stacks, and with defaults for these keys."""
    schema = json.loads(json.dumps(object_schema(CATALOGUE)))  # a copy, whose parts are not shared
    top = schema["properties"]
    names = [*ENVIRONMENTS, *stacks]
    entries = [top[key]["additionalProperties"] for key in ("streams", "topics")]
    for entry in (*entries, top["defaults"]):
        keys = entry["properties"]
        for owner in (keys, keys["environments"]["additionalProperties"]["properties"]):
            described = {"description": owner["settings"]["description"]}
            owner["settings"] = described | {"allOf": [{"$ref": "#/definitions/settings"}]}
        _name_stacks(keys["environments"], names)
        if "deadLetters" in keys:
            _name_stacks(keys["deadLetters"]["properties"]["retention"], names)
    for entry in entries:
        entry["required"] = [key for key in entry["required"] if key not in defaults]
        entry["properties"]["stacks"] |= {"items": {"enum": names}, "minItems": 1}
        if "environments" not in defaults:
            sizes = {name: {"required": ["partitions"]} for name in ENVIRONMENTS}
            entry["if"] = {"required": ["stacks"]}
            entry["else"] = {"properties": {"environments": {"required": [*sizes], "properties": sizes}}}
    return {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "Stream catalogue",
        "description": "The streams of the platform: topics, dead letters, schemas. See docs/streams.md.",
        **schema,
        "patternProperties": {f"^{FOR_ANCHORS}": {"description": "Holds YAML anchors, and has no effect."}},
        "definitions": {"settings": SETTINGS.schema},
    }


def _name_stacks(mapping: dict[str, Any], names: Collection[str]) -> None:
    """Turns a mapping by any name into one by these names."""
    value = {key: rule for key, rule in mapping["additionalProperties"].items() if key != "required"}
    del mapping["propertyNames"]
    mapping["properties"] = {name: {"description": f"In {name}.", **value} for name in names}
    mapping["additionalProperties"] = False
