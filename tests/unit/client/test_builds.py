"""After drawn compatible changes, the builds of all versions restart and read each other's messages."""

import json
import random
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from messaging.client import InvalidMessage
from messaging.client.codec import Codec
from messaging.client.handle_codec import HandleCodec
from messaging.registry.client import RegistryClient
from messaging.services.bridge.schemas import StreamSchemas
from messaging.streams.devices.route import Route
from messaging.streams.mqtt import Pattern
from tests.fakes import confluent_registry
from tests.support import builds, seeds
from tests.support.course import build_node_client
from tests.support.harness import ROOT

CHANGES = 4


class Stream:
    """A stream whose versions are all registered, with a build for each."""

    def __init__(self, registry, kind, seed, prefix="builds"):
        self.registry = registry
        self.kind = kind
        self.topic = f"{prefix}-{kind.lower()}-{seed}"
        self.versions = builds.drawn(random.Random(f"{kind} {seed}"), CHANGES)  # noqa: S311
        self.values = [builds.value_of(fields) for fields in self.versions]
        self.handles = []
        registry.set_compatibility(f"{self.topic}-value", "NONE")  # each change has a level of its own
        for number, schema in enumerate(builds.schemas_of(kind, self.versions), 1):
            registry.register(f"{self.topic}-value", schema.text, kind=kind)
            self.handles.append(builds.handle_of(self.topic, schema, number))

    def restarted(self, handle=None):
        return HandleCodec(Codec(self.registry), handle) if handle else Codec(self.registry)

    def written(self, *, by_handle):
        """A message of each build."""
        return [
            self.restarted(handle if by_handle else None).write(self.topic, value, "k")[0]
            for handle, value in zip(self.handles, self.values, strict=True)
        ]

    def read(self, messages, handle=None):
        codec = self.restarted(handle)
        return [codec.value(self.topic, data) for data in messages]

    def expected(self, reader=None):
        """What a handler gets of each build's message: by the handle of a version, or else by name."""
        return [
            builds.as_read(self.kind, written, reader or self.versions[-1], is_whole=not reader)
            for written in self.versions
        ]

    def assert_read(self, messages):
        """Each build gets its own fields, and a handler by name gets all that was written."""
        for handle, fields in zip(self.handles, self.versions, strict=True):
            assert self.read(messages, handle) == self.expected(fields)
        assert self.read(messages) == self.expected()

    def assert_delivered(self, messages):
        """Each build finds its own value in its message, whichever version that was written with."""
        by_name = self.read(messages)
        for handle, value, data, whole in zip(self.handles, self.values, messages, by_name, strict=True):
            assert self.read([data], handle) == [value]
            assert contains(whole, value)


def contains(whole, value):
    if isinstance(value, dict):
        return all(name in whole and contains(whole[name], part) for name, part in value.items())
    if isinstance(value, list):
        return all(contains(*pair) for pair in zip(whole, value, strict=True))
    return whole == value


@pytest.fixture(scope="module")
def registry_url():
    with confluent_registry.running() as registry:
        yield registry.url


@pytest.fixture(scope="module")
def streams(registry_url):
    registry = RegistryClient(registry_url)
    yield {kind: [Stream(registry, kind, seed) for seed in seeds.chosen(1)] for kind in builds.KINDS}
    registry.close()


@pytest.fixture(params=builds.KINDS)
def of_language(request, streams):
    return streams[request.param]


def test_builds_with_handles_read_each_other_with_their_own_fields(of_language):
    for stream in of_language:
        stream.assert_read(stream.written(by_handle=True))


def test_builds_with_names_write_their_values_and_can_send_on_what_they_read(of_language):
    for stream in of_language:
        messages = stream.written(by_handle=False)
        stream.assert_delivered(messages)
        forwarder = stream.restarted()

        stream.assert_delivered(
            [forwarder.write(stream.topic, value, "k")[0] for value in stream.read(messages)]
        )
        for value in stream.values:
            with pytest.raises(InvalidMessage, match="never"):
                forwarder.write(stream.topic, value | {"never": ""}, "k")


def test_the_bridge_writes_the_payloads_of_all_versions(of_language):
    for stream in of_language:
        route = Route(stream=stream.topic, pattern=Pattern("d/{id}"), queue="q", limit=2**20)
        with ThreadPoolExecutor(1) as background:
            schemas = StreamSchemas(route, stream.registry, background)
            schemas.renew()
        coders = schemas.newest()
        payloads = (json.dumps(value).encode() for value in stream.values)

        stream.assert_delivered(
            [route.convert("d/of id", each, 0, *coders).records[0].value for each in payloads]
        )


def test_builds_in_node_and_python_read_each_other(registry_url, streams):
    if not shutil.which("npm"):
        pytest.skip("needs Node.js")
    build_node_client()
    drawn = [stream for of_language in streams.values() for stream in of_language]
    given = [
        {
            "topic": stream.topic,
            "builds": [
                {"definition": handle.definition, "value": value}
                for handle, value in zip(stream.handles, stream.values, strict=True)
            ],
            "messages": [data.hex() for data in stream.written(by_handle=True)],
        }
        for stream in drawn
    ]
    command = ["node", ROOT / "tests/applications/builds.js", registry_url]

    results = json.loads(subprocess.check_output(command, input=json.dumps(given), text=True, timeout=100))

    for stream, result in zip(drawn, results, strict=True):
        assert result["readByName"] == stream.expected()
        assert result["readByHandle"] == [stream.expected(fields) for fields in stream.versions]
        stream.assert_read([*map(bytes.fromhex, result["writtenByHandle"])])
        stream.assert_delivered([*map(bytes.fromhex, result["writtenByName"])])
