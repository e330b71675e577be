"""Turns an entry of the catalogue into the definition of a stream handle: plain JSON for both clients."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

from messaging.errors import MessagingError
from messaging.languages.interface import Schema
from messaging.registry.subject import Subject
from messaging.streams import age_limit, model, schema_history

_CHECKED_BY_BROKERS = (
    "cleanup.policy",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.type",
)
"""The settings by which a broker refuses or changes a message, beside the age limit."""


def definition(entry: model.StreamEntry, version: int) -> dict[str, Any]:
    """The definition of an entry whose value's schema has this version in the history."""
    topics = {
        stack: model.topics(entry, stack, min_insync_replicas=1, replication_factor=1)[0]
        for stack in entry.sizes
    }
    main = topics.get("prod") or next(iter(topics.values()))
    settings = {name: main.config[name] for name in _CHECKED_BY_BROKERS if name in main.config}
    if all(age_limit.SETTING in topic.config for topic in topics.values()):
        settings[age_limit.SETTING] = max(
            (topic.config[age_limit.SETTING] for topic in topics.values()), key=int
        )
    value = subject_of(entry, "value")
    key = subject_of(entry, "key")
    return {
        "name": entry.name,
        "version": version,
        "value": value and _of_subject(value),
        "key": key and _of_subject(key),
        "queues": list(entry.topic_names[1:]),
        "partitions": max(topic.partitions for topic in topics.values()),
        "settings": settings,
    }


def recorded_definitions(folder: Path, entries: Iterable[model.StreamEntry]) -> dict[str, dict[str, Any]]:
    """The definition of each entry, by its name. Raises a MessagingError if a schema is not recorded."""
    definitions = {}
    unrecorded = []
    for entry in entries:
        history = {subject.name: schema_history.versions(folder, subject.name) for subject in entry.subjects}
        unrecorded += [
            f"{subject.name} ({folder.name}/{subject.file})"
            for subject in entry.subjects
            if not schema_history.is_recorded(subject, history[subject.name])
        ]
        definitions[entry.name] = definition(entry, len(history.get(f"{entry.name}-value", ())))
    if unrecorded:
        raise MessagingError(
            f"these schemas have no recorded version yet: {', '.join(unrecorded)}. A handle names a recorded "
            "version, so run `messaging schema record` in the catalogue's project first"
        )
    return definitions


def subject_of(entry: model.StreamEntry, part: str) -> Subject | None:
    """The subject of an entry's `value` or `key`; None if that has no schema."""
    return next((subject for subject in entry.subjects if subject.name == f"{entry.name}-{part}"), None)


def _of_subject(subject: Subject) -> dict[str, Any]:
    """As in the registry, the references are all types that the schema needs, each after those it uses."""
    references = [
        {"name": name, "subject": subject.pins[name].subject if name in subject.pins else name}
        | _of_schema(schema, "", [])
        for name, schema in subject.references.items()
    ]
    message = subject.message or next(iter(subject.language.messages(subject.schema)), "")
    return _of_schema(subject.schema, message, references)


def _of_schema(schema: Schema, message: str, references: list[dict[str, Any]]) -> dict[str, Any]:
    return {"type": schema.kind, "schema": schema.text, "message": message, "references": references}
