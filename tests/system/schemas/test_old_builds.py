"""Builds of earlier versions work against the real registry, which stores schemas in its own way."""

import uuid
from contextlib import closing, suppress

import pytest

from messaging.client.codec import Codec
from messaging.client.handle_codec import HandleCodec
from messaging.registry.client import RegistryClient, RegistryError
from tests.schema_cases.trips import Trips
from tests.support import builds
from tests.unit.client.test_builds import Stream


@pytest.fixture
def url(platform):
    return f"http://localhost:{platform.port(8081)}"


@pytest.fixture
def prefix(url):
    """The start of the test's subjects, which are deleted after it."""
    name = f"builds{uuid.uuid4().hex[:8]}"
    yield name
    with closing(RegistryClient(url)) as registry:
        own = [subject for subject in registry.subjects() if subject.startswith(name)]
        for subject in sorted(own, key=lambda subject: not subject.endswith("-value")):
            with suppress(RegistryError):
                registry.delete(subject)


@pytest.mark.parametrize("kind", builds.KINDS)
def test_builds_of_all_versions_read_each_other(url, prefix, kind):
    with closing(RegistryClient(url)) as registry:
        stream = Stream(registry, kind, 1, prefix)

        stream.assert_read(stream.written(by_handle=True))
        stream.assert_delivered(stream.written(by_handle=False))


@pytest.mark.parametrize("kind", builds.KINDS)
def test_a_handle_finds_the_version_with_its_shared_type_also_after_a_rollback(url, prefix, kind):
    trips = Trips(url, kind, prefix)

    def assert_written_as(data, *fields):
        handle = builds.handle_of_subject(trips.subjects(*fields)[1])
        codec = HandleCodec(Codec(trips.registry), handle)
        assert codec.write(trips.topic, trips.written[data], "k")[0] == data

    trips.deploy("lat")
    trips.deploy("lat", "lon")
    for data, fields in zip(trips.written, (["lat"], ["lat", "lon"]), strict=True):
        assert_written_as(data, *fields)
    trips.deploy("lat")
    assert_written_as([*trips.written][-1], "lat")
