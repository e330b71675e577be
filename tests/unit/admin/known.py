"""A codec and a registry without a server."""

import json

from messaging.admin import record
from messaging.admin.codec import TopicCodec
from messaging.admin.json_text import json_line
from messaging.admin.model import Record
from messaging.registry.client import RegisteredSchema


class Known(TopicCodec):
    """Has one schema for all ids, also for keys."""

    def __init__(self, schema):
        self._schema = schema

    def schema(self, number):
        return self._schema

    def has_key_schema(self, record):
        return True


class Registry:
    """An in-memory stand-in for RegistryClient."""

    def __init__(self):
        self._schemas = []
        self._subjects = {}

    def add(self, subject, schema, kind="AVRO"):
        """Adds a subject's newest version; returns the first five bytes of its messages."""
        text = schema if isinstance(schema, str) else json.dumps(schema)
        versions = self._subjects.setdefault(subject, [])
        added = RegisteredSchema(id=len(self._schemas) + 1, version=len(versions) + 1, text=text, kind=kind)
        versions.append(added)
        self._schemas.append(added)
        return b"\0" + len(self._schemas).to_bytes(4, "big")

    def subjects(self):
        return frozenset(self._subjects)

    def latest(self, subject):
        return self._subjects.get(subject, [None])[-1]

    def versions(self, subject):
        return [schema.version for schema in self._subjects.get(subject, [])]

    def version(self, subject, number):
        return self._subjects[subject][number - 1]

    def compiled(self, schema):
        return schema

    def by_id(self, number):
        return self._schemas[number - 1] if number <= len(self._schemas) else None


def consumed(registry, value=b"v", key=None, topic="t"):
    message = Record(topic=topic, partition=0, offset=0, key=key, value=value)
    return json.loads(json_line(record.document(message, TopicCodec(registry))))
