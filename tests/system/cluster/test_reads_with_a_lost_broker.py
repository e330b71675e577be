"""A command that is under way goes on reading if one of three brokers hangs or dies."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from messaging.admin.cluster import KafkaReader
from messaging.admin.lookup import deadline
from messaging.stack.connection import CALL_SECONDS
from tests.support import cluster, hanging, harness

pytestmark = pytest.mark.timeout(900)

TOPIC = "sensor-data"
READERS = 16
"""Each client asks a broker of its own choice, so some of them will ask the one that is lost."""


@pytest.fixture(scope="module")
def platform(tmp_path_factory):
    workspace = hanging.three_brokers(tmp_path_factory.mktemp("lost"))
    try:
        workspace.up("--skip-preview", timeout=cluster.UP_SECONDS)
        yield workspace
    finally:
        workspace.remove()


@contextmanager
def killed(container):
    container.kill()
    try:
        yield
    finally:
        container.start()


def settings(reader):
    return reader.topic_config(TOPIC, deadline())


def partitions(reader):
    return [each.id for each in reader.metadata(deadline(), fresh=True).topics[TOPIC].partitions]


@pytest.mark.parametrize("read", [settings, partitions])
@pytest.mark.parametrize("lost", [hanging.paused, killed])
def test_another_broker_answers_in_place_of_the_lost_one(platform, lost, read):
    readers = [KafkaReader(cluster.bootstrap(platform), call_seconds=CALL_SECONDS) for _ in range(READERS)]

    def is_in_sync():
        topic = readers[0].metadata(deadline(), fresh=True).topics[TOPIC]
        return all(len(partition.isr) == 3 for partition in topic.partitions)

    harness.wait_for(is_in_sync, "replicas in sync", 180, pause=1)
    before = [read(reader) for reader in readers]

    with lost(platform.container(hanging.BROKERS[2])), ThreadPoolExecutor(READERS) as threads:
        assert [*threads.map(read, readers)] == before
