"""A compatible change rejects no device: its payload is written with the version that it fits."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from messaging import languages
from messaging.admin.codec import TopicCodec
from messaging.admin.model import Record
from messaging.languages.interface import WireError, id_of
from messaging.messages.replay.payloads import Payloads
from messaging.services.bridge.schemas import StreamSchemas
from tests.support import builds
from tests.support.builds import KINDS, flat
from tests.support.device_payloads import ARRIVED_TEXT, routed
from tests.unit.admin.known import Registry

DOOR = '{"door": "open"}'


class Fleet:
    """A stream whose schema has had some versions."""

    def __init__(self, kind, *versions, **mqtt):
        schemas = builds.schemas_of(kind, versions)
        self.coders = [languages.of_kind(kind).coder(*each) for each in enumerate(schemas, 1)]
        stream = routed(builds.text_of(kind, versions[-1]), **mqtt)
        self.stream = stream._replace(of_value=self.coders[-1], earlier=self.coders[-2::-1])

    def written(self, payload):
        """The version and the value of a payload's record, and the count of its ignored fields."""
        (record,), ignored = self.stream.convert(payload)
        version = id_of(record.value)
        return version, self.coders[version - 1].read(record.value), ignored


@pytest.mark.parametrize("kind", KINDS)
def test_a_removed_field_is_kept_and_an_unknown_one_or_a_mix_of_versions_is_rejected(kind):
    fleet = Fleet(kind, flat("door"), flat(), flat("battery"))

    assert fleet.written(DOOR) == (1, {"id": "a", "door": "open"}, 0)
    assert fleet.written('{"battery": "low"}')[0] == 3
    for payload in ('{"door": "open", "dor": "x"}', '{"door": "open", "battery": "low"}'):
        with pytest.raises(WireError, match="door"):
            fleet.written(payload)


@pytest.mark.parametrize("kind", KINDS)
def test_ignoring_unknown_fields_keeps_a_removed_one_but_never_at_the_cost_of_a_present_one(kind):
    fleet = Fleet(kind, flat("door", "window"), flat(), flat("battery"), unknown_fields="ignore")

    assert fleet.written('{"door": "open", "window": "shut", "x": 1}')[::2] == (1, 1)
    assert fleet.written('{"door": "open", "window": "shut", "battery": "low"}')[::2] == (3, 2)
    with pytest.raises(WireError, match="battery"):
        fleet.written('{"battery": 5}')


@pytest.mark.parametrize("kind", KINDS)
def test_a_removed_field_is_counted_as_ignored_if_the_route_fills_a_field_that_its_version_lacks(kind):
    fleet = Fleet(kind, flat("door"), flat(), flat("time"), arrival_time="time")

    assert fleet.written(DOOR) == (3, {"id": "a", "time": ARRIVED_TEXT}, 1)
    with pytest.raises(WireError, match="dor"):
        fleet.written('{"dor": "open"}')


@pytest.mark.parametrize("unknown_fields", ["reject", "ignore"])
def test_binary_protobuf_keeps_a_removed_field(unknown_fields):
    versions = flat("door", "window"), flat(), flat("battery")
    fleet = Fleet("PROTOBUF", *versions, payload="protobuf", unknown_fields=unknown_fields)
    old = fleet.coders[0].write({"door": "open", "window": "shut"})[6:]

    assert fleet.written(old) == (1, {"id": "a", "door": "open", "window": "shut"}, 0)
    if unknown_fields == "ignore":
        mixed = old + fleet.coders[2].write({"battery": "low"})[6:]
        assert fleet.written(mixed) == (3, {"id": "a", "battery": "low"}, 2)


@pytest.mark.parametrize("door", ["open", "x" * 20_000], ids=["small", "large"])
def test_a_payload_is_rejected_if_consumers_could_not_read_its_version(door):
    fleet = Fleet("AVRO", flat("door"), flat())
    schema = json.loads(builds.text_of("AVRO", flat()))
    schema["fields"].append({"name": "unit", "type": "string"})
    fleet.stream = routed(json.dumps(schema))._replace(earlier=fleet.coders)

    with pytest.raises(WireError, match="unit"):
        fleet.written(json.dumps({"door": door}))


def test_the_bridge_fetches_each_version_once_and_drops_a_deleted_one(registry):
    texts = [builds.text_of("AVRO", fields) for fields in (flat("door"), flat("window"), flat())]
    registry.versions["s-value"] = texts
    client = registry.client()

    def earlier_ids():
        schemas.renew()
        background.submit(int).result()
        return [coder.id for coder in schemas.newest().earlier]

    with ThreadPoolExecutor(1) as background:
        schemas = StreamSchemas(routed(texts[-1]).route, client, background)
        assert earlier_ids() == [2, 1]
        texts[1] = ""
        assert earlier_ids() == [1]
    client.close()

    assert registry.requests.count("GET /subjects/s-value/versions/1") == 1


def test_a_replay_writes_a_payload_that_was_rejected_for_a_removed_field():
    registry = Registry()
    header, _ = (registry.add("s-value", builds.text_of("AVRO", each)) for each in (flat("door"), flat()))
    route = routed(builds.text_of("AVRO", flat())).route
    letter = Record(**route.dead_letter("d/a", DOOR.encode(), "", 1)._asdict(), partition=0, offset=0)

    decision = Payloads("s", lambda: route, TopicCodec(registry), 10_000).decide(letter)

    assert [message["value"][:5] for message in decision.messages] == [header]
