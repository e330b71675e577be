"""Helpers that write a stream catalogue, change its valid entry, and return its faults."""

import json
from copy import deepcopy
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from messaging.streams.catalogue import loading

if TYPE_CHECKING:
    from pathlib import Path

ENTRY: dict[str, Any] = {
    "owner": "telemetry",
    "purpose": "Readings.",
    "key": "string",
    "value": "readings.avsc",
    "compatibility": "BACKWARD",
    "volume": "low",
    "environments": {
        "dev": {"partitions": 1, "retention": "7d"},
        "prod": {"partitions": 6, "retention": "30d"},
    },
    "deadLetters": {"retention": {"dev": "14d", "prod": "60d"}},
}


def write(folder: Path, entries: dict[str, Any]) -> None:
    (folder / loading.FILE).write_text(yaml.safe_dump({"streams": entries}))


def changed(*path: str, value: Any) -> dict[str, Any]:
    """The valid entry with one value changed; an ellipsis removes it."""
    entry = deepcopy(ENTRY)
    section = entry
    for key in path[:-1]:
        section = section[key]
    if value is ...:
        del section[path[-1]]
    else:
        section[path[-1]] = value
    return entry


def refusal(folder: Path) -> str:
    with pytest.raises(loading.CatalogueError) as refused:
        loading.load(folder)
    return str(refused.value)


def evolve(folder: Path, recorded: list[Any], now: Any, level: str = "BACKWARD_TRANSITIVE") -> None:
    """Writes a stream whose only field had the recorded types."""
    (folder / "history/readings-value").mkdir(parents=True, exist_ok=True)
    files = {f"history/readings-value/{number}.avsc": type_ for number, type_ in enumerate(recorded, 1)}
    for name, type_ in (files | {"readings.avsc": now}).items():
        schema = {"type": "record", "name": "Reading", "fields": [{"name": "a", "type": type_}]}
        (folder / name).write_text(json.dumps(schema))
    write(folder, {"readings": ENTRY | {"compatibility": level}})


TOPIC: dict[str, Any] = {key: ENTRY[key] for key in ("owner", "purpose", "environments")}


def save(folder: Path, files: dict[str, Any]) -> None:
    """Writes files of a catalogue, from texts or from documents."""
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        text = content if isinstance(content, str) else yaml.safe_dump(content, sort_keys=False)
        (folder / name).write_text(text)
