"""Looks up the schemas for a page of messages, within the page's time."""

from functools import cache

from messaging.admin.codec import TopicCodec
from messaging.admin.decode import SchemaLookup, TopicSchemas
from messaging.admin.model import Record
from messaging.admin.timed_reads import Deadline, attempt
from messaging.registry.client import RegistryClient
from messaging.registry.wire import HEADER, Coder, id_of

REGISTRY_SECONDS = 2.0
"""Time limit of each request to a Schema Registry."""


def page_schemas(registry: RegistryClient, deadline: Deadline) -> TopicSchemas:
    """Return lookups that report a problem instead of raising it."""
    codec = TopicCodec(registry)

    @cache
    def look_up(number: int) -> tuple[Coder | None, str | None]:
        # Start no registry request that could outlast the page's deadline.
        if deadline.left() < REGISTRY_SECONDS:
            return None, f"schema {number} could not be read in time"
        return attempt(lambda: codec.schema(number))

    looked_up: set[bytes] = set()
    problem = None

    def of_key(record: Record) -> SchemaLookup | None:
        nonlocal problem
        if not (record.key and id_of(record.key)):
            return None
        if problem is None and deadline.left() < REGISTRY_SECONDS and record.key[:HEADER] not in looked_up:
            problem = "the schema of the key could not be read in time"
        looked_up.add(record.key[:HEADER])
        if problem is None:  # after a failure, further requests would only take time
            has_schema, problem = attempt(lambda: codec.has_key_schema(record))
            if problem is None:
                return look_up if has_schema else None
        return lambda _: (None, problem)

    return TopicSchemas(of_key=of_key, of_values=look_up)
