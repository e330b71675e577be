"""The catalogue's model: one source for the reader, for editors and for the documentation."""

import json
from pathlib import Path
from typing import Any

import jsonschema
import yaml

from messaging.streams.catalogue import editor, keys

SCHEMAS = Path(__file__).resolve().parents[3] / "schemas"


def test_committed_json_schema_matches_the_keys() -> None:
    """If this fails, run `messaging docs`."""
    assert (SCHEMAS / "streams.schema.json").read_text() == json.dumps(editor.json_schema(), indent=2) + "\n"


def allows(schema: dict[str, Any], value: Any) -> bool:
    return bool(jsonschema.Draft7Validator(schema).is_valid(value))


def test_json_schema_accepts_the_projects_catalogue_and_rejects_invalid_entries() -> None:
    ours = yaml.safe_load((SCHEMAS / "streams.yaml").read_text())
    schema = editor.json_schema()

    assert allows(schema, ours)
    for key, wrong in (("volume", "huge"), ("owner", 7), ("key", "text"), ("unknown", "x"), ("value", None)):
        broken = {**ours["streams"]["metrics"], key: wrong}
        assert not allows(schema, {**ours, "streams": {**ours["streams"], "metrics": broken}}), key


def test_every_key_has_a_description_and_allowed_values() -> None:
    waiting = list(keys.CATALOGUE)
    for key in waiting:
        assert key.means
        assert key.rule.allowed
        waiting += key.rule.keys
    assert len(waiting) > 20
