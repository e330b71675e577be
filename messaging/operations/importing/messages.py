"""Compares the newest message of an imported topic with the topic's schemas."""

from collections.abc import Iterable, Iterator
from contextlib import suppress

from messaging.admin import lookup
from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.admin.model import Record
from messaging.kafka.model import TopicMetadata
from messaging.operations.importing.schemas import FoundSchemas
from messaging.registry.client import RegistryClient
from messaging.registry.wire import WireCodec, WireError, id_of

_IDS = 2**31
"""Registries have no larger ids, and may answer a request for one with an error."""


def newest_records(cluster: KafkaReader, topics: Iterable[TopicMetadata]) -> dict[str, Record]:
    """Return the newest message with a value, by topic."""
    marks = lookup.watermarks(cluster, [partition for topic in topics for partition in topic.partition_ids])
    ends = {partition: mark.high for partition, mark in marks.items() if mark.count}
    # Read two offsets: the last one may be a transaction marker.
    begins = {partition: max(marks[partition].low, end - 2) for partition, end in ends.items()}
    newest: dict[str, Record] = {}
    for record in cluster.scan(begins, ends, deadline(), 2):
        before = newest.get(record.topic)
        if record.value is not None and (
            before is None or (before.timestamp or 0) <= (record.timestamp or 0)
        ):
            newest[record.topic] = record
    return newest


def stream_remarks(
    registry: RegistryClient, schemas: FoundSchemas, record: Record, *, has_key_schema: bool
) -> Iterator[str]:
    """Yield what is wrong with the value and the key of a stream's message."""
    value_subject = f"{record.topic}-value"
    key_subject = f"{record.topic}-key"
    if not _is_version(registry, schemas, value_subject, id_of(record.value)):
        yield f"its newest message was not written with {value_subject}: clients may not be able to read it"
    elif record.value and (newest := WireCodec(registry).newest(value_subject)):
        with suppress(WireError):
            message = WireCodec(registry).schema(id_of(record.value) or 0).message_in(record.value)
            if message and newest.for_message(message).fields != newest.fields:
                yield f"its newest message is a {message}: set `message` to that"
    if record.key is None:
        return
    if not has_key_schema:
        if not _is_text(record.key):
            yield "its newest key is not text and has no schema: read keys as bytes"
    elif not _is_version(registry, schemas, key_subject, id_of(record.key)):
        yield f"its newest key was not written with {key_subject}"
    else:
        try:
            WireCodec(registry).decode(record.key)
        except WireError as error:
            yield f"its newest key does not fit {key_subject}, as windowed keys do not: {error}"


def plain_remark(registry: RegistryClient, record: Record) -> str:
    """Return a remark if a message of a topic without subjects has a schema, as with RecordNameStrategy."""
    number = id_of(record.value)
    if number is None or number >= _IDS or registry.by_id(number) is None:
        return ""
    return f"its newest message has the schema {number}, and a stream needs the subject {record.topic}-value"


def _is_version(registry: RegistryClient, schemas: FoundSchemas, subject: str, number: int | None) -> bool:
    """Whether a schema id is a version of the subject. Deleted versions count: messages can still be read."""
    if number == schemas.newest_id(subject):
        return True
    written = registry.by_id(number) if number and number < _IDS else None
    return bool(
        written and registry.find(subject, written.text, written.references, kind=written.kind, hidden=True)
    )


def _is_text(key: bytes) -> bool:
    try:
        return "\0" not in key.decode()
    except UnicodeDecodeError:
        return False
