"""Our readers never pass a damaged batch, and find added partitions."""

import json
import re
import shlex
import time
from contextlib import ExitStack, closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import NewPartitions

from tests.support import cluster, harness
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


def diagnosed(site):
    health = ("messaging", "health", "--stack", site.workspace.stack, "--output=json")
    return json.loads(site.workspace.command(*health, check=False).out)["findings"]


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


@pytest.mark.parametrize(
    ("first", "moved_to", "stop"),
    [(57, 121, 57), (27, 65563, 27), (27, 31, 27), (27, 25, 24)],
    ids=["newest", "beyond the end", "overlaps the next", "back"],
)
def test_readers_stop_at_a_changed_base_offset_and_go_on_when_it_is_intact(site, first, moved_to, stop):
    topic = site.topic()
    site.write(topic, 0, payments(0))
    batch = next(each for each in files.batches(site.broker(1), f"{topic}-0") if each.offsets[0] == first)
    damage = files.change_base_offset(batch, moved_to)

    readers = site.readers(topic)
    consume = ("messaging", "--brokers", site.servers["bootstrap.servers"], "topic", "consume", topic)
    run = site.workspace.command(*consume, "-o", "json", check=False)

    named = f"{topic}-0 has a damaged batch at offset {first} on broker 1"
    assert (run.code, run.out.count('"offset":')) == (1, stop), run.text
    assert named in " ".join(run.err.split())
    for reader in readers:
        harness.wait_for(lambda: named in reader.log(), f"{reader.group}'s error", 90)  # noqa: B023
        harness.wait_for(lambda: site.committed(reader, topic, 0) == stop, "a commit")  # noqa: B023
    wait_for_values(readers, payments(0)[:stop])
    harness.wait_for(lambda: any(f"{topic}-0" in each["cause"] for each in diagnosed(site)), "a finding", 120)

    damage.undo()

    wait_for_values(readers, payments(0))


def test_readers_take_the_gaps_of_transactions_and_compaction_for_no_damage(site):
    topic = site.topic(
        config={"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"}
    )
    producer = Producer(site.servers | cluster.QUIET | {"transactional.id": topic})
    producer.init_transactions(60)
    kept = []
    for number in range(12):
        values = [f"{number}:{index}" for index in range(900)]
        producer.begin_transaction()
        for index, value in enumerate(values):
            if index % 7 == 0:
                producer.produce(topic, "replaced", key=value)
            producer.produce(topic, value, key=value)
        assert not producer.flush(60)
        (producer.commit_transaction if number % 3 else producer.abort_transaction)(60)
        kept += values if number % 3 else []
    folder = files.data_folder(site.broker(1))
    harness.wait_for(lambda: topic in (folder / "cleaner-offset-checkpoint").read_text(), "compaction", 120)

    readers = site.readers(topic)
    consume = ("messaging", "--brokers", site.servers["bootstrap.servers"], "topic", "consume", topic)
    run = site.workspace.command(*consume, "-o", "json")

    printed = [json.loads(line)["value"] for line in run.out.splitlines()]
    assert [value for value in printed if value != "replaced"] == kept
    for reader in readers:
        harness.wait_for(lambda: kept[-1] in reader.values(), f"{reader.group}'s last value", 90)  # noqa: B023
        assert [value for value in reader.values() if value != "replaced"] == kept
        assert "damaged" not in reader.log()


def test_health_names_a_group_beyond_the_end_and_its_advice_skips_nothing(site):
    topic = site.topic()
    values = payments(0)
    site.write(topic, 0, values[:30])
    with closing(Consumer(site.servers | {"group.id": f"{topic}-python"})) as consumer:
        consumer.commit(offsets=[TopicPartition(topic, 0, 45)], asynchronous=False)

    def findings():
        return [finding for finding in diagnosed(site) if finding["subject"] == f"{topic}-python"]

    harness.wait_for(findings, "a finding", 120)
    (finding,) = findings()
    assert (finding["kind"], finding["status"]) == ("group-beyond-end", "degraded")
    site.write(topic, 0, values[30:])
    site.workspace.command(*shlex.split(re.search("`(.+?)`", finding["advice"])[1]))

    assert not findings()
    wait_for_values(site.readers(topic, ["python"]), values)


def test_health_names_the_expired_offsets_of_a_group_and_its_advice_skips_nothing_else(site):
    topic = site.topic()
    values = payments(0)
    site.write(topic, 0, values)
    with closing(Consumer(site.servers | {"group.id": f"{topic}-python"})) as consumer:
        consumer.commit(offsets=[TopicPartition(topic, 0, 5)], asynchronous=False)
    site.admin.delete_records([TopicPartition(topic, 0, 21)]).popitem()[1].result()

    def findings():
        return [finding for finding in diagnosed(site) if finding["subject"] == f"{topic}-python"]

    harness.wait_for(findings, "a finding", 120)
    (finding,) = findings()
    assert (finding["kind"], finding["status"]) == ("group-expired", "degraded")
    assert f"5 to 20 of {topic}-0" in finding["cause"]
    site.workspace.command(*shlex.split(re.search("`(.+?)`", finding["advice"])[1]))

    assert not findings()
    wait_for_values(site.readers(topic, ["python"]), values[21:])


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
