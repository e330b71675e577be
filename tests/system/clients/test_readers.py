"""Our readers never pass a damaged batch, and find added partitions."""

import time
from contextlib import ExitStack

import pytest
from confluent_kafka.admin import NewPartitions

from tests.support import harness
from tests.support.course import build_node_client
from tests.support.faults import files
from tests.support.printing_readers import COMMAND, CONSUMERS
from tests.support.reader_site import (
    BATCH_SIZE,
    DAMAGES,
    PROMISED_SECONDS,
    Site,
    damaged_topic,
    payments,
    wait_for_values,
)

pytestmark = harness.needs("node", "npm", root=True)


@pytest.fixture
def site(platform, tmp_path):
    build_node_client()
    with ExitStack() as stack:
        yield Site(platform, ["kafka-dev"], tmp_path, stack)


@pytest.mark.parametrize("damage", DAMAGES)
def test_readers_stop_at_a_damaged_batch_and_go_on_when_it_is_intact(site, damage):
    topic, batch = damaged_topic(site, damage)
    first = batch.offsets[0]

    readers = site.readers(topic)
    consume = ("messaging", "--brokers", site.servers["bootstrap.servers"], "topic", "consume", topic)
    run = site.workspace.command(*consume, "-p", "0", check=False)

    def names_the_batch(text):
        return all(
            part in text for part in (f"{topic}-0", f"offset {first} ", "broker 1", "a-batch-is-damaged")
        )

    assert (run.code, len(run.out.splitlines())) == (1, first), run.text
    assert names_the_batch(run.err), run.err
    wait_for_values(readers, payments(1), "1:")
    for reader in readers:
        harness.wait_for(lambda: names_the_batch(reader.log()), f"{reader.group}'s error", 90)  # noqa: B023
        harness.wait_for(lambda: site.committed(reader, topic, 0) == first, "a commit")  # noqa: B023
    wait_for_values(readers, payments(0)[:first], "0:")

    files.change_bit(batch.segment, batch.position + DAMAGES[damage][1])

    wait_for_values(readers, payments(0), "0:")


def test_readers_read_an_added_partition_from_its_beginning(site):
    topic = site.topic()
    readers = site.readers(topic, (*CONSUMERS, COMMAND), **{"auto.offset.reset": "latest"})
    while not all(reader.values() for reader in readers):
        site.write(topic, 0, ["old"] * BATCH_SIZE)

    site.admin.create_partitions([NewPartitions(topic, 2)])[topic].result()
    added = time.monotonic()
    site.write(topic, 1, payments(1))

    wait_for_values(readers, payments(1), "1:")
    assert time.monotonic() - added < PROMISED_SECONDS
