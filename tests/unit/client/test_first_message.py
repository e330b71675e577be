"""An error at a first message names the way on."""

import pytest

from messaging.admin.codec import TopicCodec
from messaging.cli import messages
from messaging.client import InvalidMessage, SettingsError
from messaging.client.codec import Codec
from messaging.client.errors import Unreadable
from tests.unit.admin.known import Registry, consumed

VISIT = {"type": "record", "name": "Visit", "fields": [{"name": "id", "type": "int"}]}
CITY = {"name": "city", "type": "string", "default": ""}


@pytest.fixture
def registry():
    registry = Registry()
    registry.add("t-value", VISIT)
    return registry


def test_send_to_a_plain_topic_names_send_bytes(registry):
    with pytest.raises(SettingsError, match="send_bytes"):
        Codec(registry).write("plain", {"id": 1}, None)


def test_a_field_deployed_after_the_start_is_refused_with_the_version_in_use(registry):
    running = Codec(registry)
    running.write("t", {"id": 1}, None)
    registry.add("t-value", VISIT | {"fields": [*VISIT["fields"], CITY]})

    with pytest.raises(InvalidMessage, match=r"city.*version 1 of t-value.*deploy.*restart"):
        running.write("t", {"id": 1, "city": "Delft"}, None)

    assert Codec(registry).write("t", {"id": 1, "city": "Delft"}, None)


def test_avro_without_a_schema_id_is_unreadable_with_advice(registry):
    with pytest.raises(Unreadable, match=r"without a schema id.*serializer"):
        Codec(registry).value("t", b"\x02")


@pytest.mark.parametrize(("topic", "remarks"), [("t", 1), ("t.dlq.poison", 1), ("plain", 0)])
def test_consume_remarks_once_on_a_streams_values_without_a_schema_id(registry, capsys, topic, remarks):
    values = [b"\0\0\0\0\1\x02", None, b"\x02", b"\xfe\x01", b"\x04"]
    documents = [consumed(registry, value, topic=topic) for value in values]
    codec = TopicCodec(registry)
    printer = messages.MessagePrinter(codec)

    assert list(messages._noting_missing_id(iter(documents[:2]), codec, printer)) == documents[:2]
    assert not capsys.readouterr().err
    assert list(messages._noting_missing_id(iter(documents), codec, printer)) == documents
    assert capsys.readouterr().err.count("without a schema id") == remarks
