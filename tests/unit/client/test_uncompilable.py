"""A schema that the client cannot compile stops it, and makes no dead letter."""

from contextlib import closing
from types import SimpleNamespace

import pytest

from messaging.client.breaker import Breaker
from messaging.client.codec import Codec
from messaging.client.errors import Abandoned, SettingsError
from messaging.client.processor import Processor
from messaging.client.reading import Reading
from messaging.client.rules import Rules
from messaging.client.steps import Work
from messaging.client.testing.messages import FakeRecord

GOOD, ODD = 1, 2
DATA = b" " + b"1" * 16
"""A string in Avro, and a number in JSON."""


@pytest.fixture(params=[("JSON", "{}", '{"pattern": "("}'), ("AVRO", '"string"', '{"type": "record"}')])
def codec_of(request, registry):
    """Returns the codec of a stream whose newest schema has the given id."""
    kind, *texts = request.param
    for number, text in enumerate(texts, 1):
        schema = {"id": number, "version": number, "schemaType": kind, "schema": text}
        registry.instead[f"/schemas/ids/{number}"] = 200, schema

    def create(newest):
        registry.instead["/subjects/t-value/versions/latest"] = registry.instead[f"/schemas/ids/{newest}"]
        return Codec(client)

    with closing(registry.client()) as client:
        yield create


def test_a_producer_gets_a_settings_error(codec_of):
    with pytest.raises(SettingsError, match="t-value: schema 2 cannot be used"):
        codec_of(ODD).write("t", "text", None)


@pytest.mark.parametrize(("newest", "offset"), [(ODD, 0), (GOOD, 1)])
def test_a_consumer_ends_at_the_first_message_that_needs_the_schema(codec_of, newest, offset):
    records = [
        FakeRecord(number.to_bytes(5) + DATA, None, [], ("t", 0, number - 1)) for number in (GOOD, ODD)
    ]
    finished = []
    work = Work(
        rules=Rules(handle=len, group="g", batch_size=2),
        breaker=Breaker(5),
        read=Reading(codec_of(newest), plain=False).message,
        begin=lambda _: None,
        watch=lambda event: pytest.fail(str(event)),
        write_dead_letter=None,
    )

    with pytest.raises(Abandoned) as ended:
        Processor(work, SimpleNamespace(is_revoked=False, finish=finished.extend)).process(records)

    assert isinstance(ended.value.__cause__, SettingsError)
    assert f"t 0:{offset}" in str(ended.value.__cause__)
    assert finished == records[:offset]
