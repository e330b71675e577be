"""A restore gives back each message once, moves no group past one, and touches only what it was asked for."""

import os

import pytest
from confluent_kafka import TopicPartition

from messaging.admin.alter import groups
from messaging.admin.alter import topics as alter
from messaging.admin.timed_reads import Deadline
from messaging.backup import checkpoints, quotas
from messaging.backup.archive import records, snapshot
from messaging.backup.log.writer import LogWriter
from messaging.conventions.naming import RESTORE_GROUP
from messaging.errors import MessagingError
from messaging.kafka import cluster as nodes
from messaging.kafka import configs
from messaging.kafka.model import Metadata
from tests.support import harness
from tests.support.backups import killed_after, rewritten

pytestmark = pytest.mark.filterwarnings("ignore:(read|open)_text is deprecated")  # kafka-python's
ALL = ("topics", "records", "offsets")


@pytest.fixture
def restore(platform):
    def command(*words):
        done = platform.command("messaging", "restore", *map(str, words), "--execute", check=False)
        assert "Traceback" not in done.text
        return done

    return command


def write(kafka, topic, numbers, partition=0, size=0):
    values = [b"%d " % number + os.urandom(size) for number in numbers]
    kafka.write(
        topic, [{"value": value, "partition": partition} for value in values], {"batch.size": 100_000}
    )


def numbers(kafka, topic, partition=0):
    return [int(value.partition(b" ")[0]) for _, _, value, _ in kafka.stored(topic, partition)]


def trim(kafka, topic, offset, partition=0):
    (future,) = kafka.admin.delete_records([TopicPartition(topic, partition, offset)]).values()
    future.result(30)


def offset_of(kafka, group, topic):
    return kafka.cluster.committed([group], Deadline(20))[group].get((topic, 0))


@pytest.fixture
def half(kafka):
    """A topic and its backup. The restore was killed in the first partition, before it began the last."""
    topic = kafka.topic(partitions=6)
    for partition in range(5):
        write(kafka, topic, range(40), partition, size=10_000)
    write(kafka, topic, range(10), 5)
    groups.commit(kafka.cluster, topic, {(topic, 0): 1})
    file = kafka.back_up(topic)
    kafka.delete(topic)
    with killed_after(4), pytest.raises(KeyboardInterrupt):
        kafka.restore(file, parts=ALL)
    assert 0 < len(numbers(kafka, topic)) < 40
    assert not numbers(kafka, topic, 5)
    return topic, file


@pytest.mark.parametrize(("partition", "count"), [(0, 1), (0, 100), (5, 3), (5, 10)])
def test_resuming_a_restore_is_refused_if_an_application_wrote_in_between(kafka, half, partition, count):
    topic, file = half
    write(kafka, topic, range(1000, 1000 + count), partition)
    before = numbers(kafka, topic, partition)

    with pytest.raises(MessagingError, match=f"{topic}-{partition}"):
        kafka.restore(file, parts=ALL)

    assert numbers(kafka, topic, partition) == before
    trim(kafka, topic, -1, partition)
    kafka.restore(file, parts=ALL)
    assert [numbers(kafka, topic, number) for number in range(6)] == [[*range(40)]] * 5 + [[*range(10)]]


def test_a_restore_fails_if_another_client_writes_meanwhile(kafka, monkeypatch):
    topic = kafka.topic()
    append = LogWriter.write
    write(kafka, topic, range(40), size=10_000)
    file = kafka.back_up(topic)
    kafka.delete(topic)
    monkeypatch.setattr(LogWriter, "write", lambda *given: write(kafka, topic, [99]) or append(*given))

    with pytest.raises(MessagingError, match="by others"):
        kafka.restore(file)


def test_a_trim_between_two_runs_is_named_and_no_group_is_left_before_the_start(kafka, half, restore):
    topic, file = half
    trim(kafka, topic, 2)

    done = restore(file, "-t", topic)

    assert done.code == 3
    assert f"{topic}-0" in done.err.splitlines()[-1]
    assert (numbers(kafka, topic), offset_of(kafka, topic, topic)) == ([*range(2, 40)], 2)


def test_another_archive_does_not_continue_a_restore(kafka, half):
    _, file = half
    other = rewritten(file, snapshot.PLATFORM, lambda about: about | {"madeAt": about["madeAt"] + 1})

    with pytest.raises(MessagingError, match="partly restored"):
        kafka.restore(other)


@pytest.mark.parametrize("is_of_earlier_release", [False, True])
def test_restoring_another_topic_keeps_the_checkpoints_of_an_interrupted_restore(
    kafka, half, is_of_earlier_release
):
    topic, file = half
    other = kafka.topic()
    for partition, note in checkpoints.read(kafka.cluster).items() if is_of_earlier_release else ():
        groups.commit(kafka.cluster, RESTORE_GROUP, {partition: note.start_offset}, str(note.producer))
    write(kafka, other, [1])
    own = kafka.back_up(other)
    kafka.delete(other)

    kafka.restore(own, parts=ALL)
    assert {name for name, _ in checkpoints.read(kafka.cluster)} & {topic, other} == {topic}
    kafka.restore(file, parts=ALL)

    assert numbers(kafka, topic) == [*range(40)]
    assert topic not in {name for name, _ in checkpoints.read(kafka.cluster)}


def test_a_restored_topic_has_its_offsets_and_is_usable_while_the_next_is_unfinished(kafka):
    first, second = sorted(kafka.topic() for _ in range(2))
    for topic in (first, second):
        write(kafka, topic, range(5))
        groups.commit(kafka.cluster, first, {(topic, 0): 2})
    file = kafka.back_up(first, second)
    kafka.delete(first, second)
    with killed_after(2), pytest.raises(KeyboardInterrupt):
        kafka.restore(file, parts=ALL)
    assert offset_of(kafka, first, first) == 2
    write(kafka, first, [5])
    groups.commit(kafka.cluster, first, {(first, 0): 6})

    kafka.restore(file, parts=ALL)

    assert (numbers(kafka, first), numbers(kafka, second)) == ([*range(6)], [*range(5)])
    assert (offset_of(kafka, first, first), offset_of(kafka, first, second)) == (6, 2)


@pytest.fixture
def trimmed(kafka):
    """A topic that begins at 4, whose group has read up to 5; and its backup."""
    topic = kafka.topic()
    write(kafka, topic, range(10))
    trim(kafka, topic, 4)
    groups.commit(kafka.cluster, topic, {(topic, 0): 5})
    return topic, kafka.back_up(topic)


def test_restoring_only_offsets_translates_them_once_and_is_refused_afterwards(kafka, trimmed):
    topic, file = trimmed
    kafka.delete(topic)
    kafka.restore(file)

    kafka.restore(file, parts=["offsets"])
    assert offset_of(kafka, topic, topic) == 1

    with pytest.raises(MessagingError, match=f"{topic}-0"):
        kafka.restore(file, parts=["offsets"])
    assert offset_of(kafka, topic, topic) == 1


def test_restoring_only_offsets_into_the_original_topic_keeps_their_values(kafka, trimmed):
    topic, file = trimmed
    write(kafka, topic, [10])
    groups.delete_if_exists(kafka.cluster, topic)

    kafka.restore(file, parts=["offsets"])

    assert offset_of(kafka, topic, topic) == 5


@pytest.mark.parametrize("own", [None, 3])
def test_restored_offsets_skip_no_new_message_of_a_topic_that_was_empty_in_the_backup(kafka, own):
    topic = kafka.topic()
    write(kafka, topic, range(7))
    trim(kafka, topic, 7)
    groups.commit(kafka.cluster, topic, {(topic, 0): 7})
    file = kafka.back_up(topic)
    kafka.delete(topic)
    harness.wait_for(lambda: offset_of(kafka, topic, topic) is None, "the end of the old offset")
    write(kafka, kafka.topic(name=topic), range(9))
    if own:
        groups.commit(kafka.cluster, topic, {(topic, 0): own})

    kafka.restore(file, parts=ALL)

    assert offset_of(kafka, topic, topic) == (own or 0)


def test_a_compacted_topic_takes_its_old_records_without_a_key_and_keeps_its_settings(kafka):
    topic = kafka.topic()
    settings = {"cleanup.policy": "compact", "retention.ms": "1"}
    write(kafka, topic, range(3))
    nodes.configure(kafka.cluster.addresses(Deadline(20))[0], configs.TOPIC, {topic: settings})
    harness.wait_for(lambda: kafka.settings(topic) == settings, "the settings")
    file = kafka.back_up(topic)
    kafka.delete(topic)

    kafka.restore(file)

    assert (numbers(kafka, topic), kafka.settings(topic)) == ([0, 1, 2], settings)


def test_restore_writes_a_record_that_is_larger_than_the_topics_segment_size(kafka):
    topic = kafka.topic({"max.message.bytes": "3000000"})
    settings = {"segment.bytes": "1048576"}
    kafka.write(topic, [{"value": os.urandom(2_000_000)}], {"message.max.bytes": 3_000_000})
    alter.configure(kafka.admin, topic, settings)
    harness.wait_for(lambda: "segment.bytes" in kafka.settings(topic), "the setting")
    before = (kafka.stored(topic), kafka.settings(topic))
    file = kafka.back_up(topic)
    kafka.delete(topic)

    kafka.restore(file)

    assert (kafka.stored(topic), kafka.settings(topic)) == before


def test_restoring_under_another_name_changes_no_live_topic_group_or_quota(kafka, trimmed, restore):
    topic, file = trimmed
    entity = {"client-id": topic}
    beside = f"{topic}-restored"
    file = rewritten(
        file, snapshot.QUOTAS, lambda _: [{"entity": entity, "limits": {"producer_byte_rate": 9.0}}]
    )
    kafka.names.append(beside)
    write(kafka, topic, [10])
    groups.commit(kafka.cluster, topic, {(topic, 0): 11})

    assert restore(file, "-t", f"{topic}:{beside}").code == 0

    assert (numbers(kafka, beside), numbers(kafka, topic)) == ([*range(4, 10)], [*range(4, 11)])
    assert kafka.cluster.committed([topic], Deadline(20)) == {topic: {(topic, 0): 11}}
    assert entity not in [quota["entity"] for quota in quotas.read(kafka.cluster)]


def test_the_rest_of_a_damaged_archive_is_restored_on_request(kafka, restore, monkeypatch):
    topic = kafka.topic()
    for number in range(3):
        kafka.write(topic, [{"value": b"%d " % number + b"marked-%d" % number * 30_000}])
    groups.commit(kafka.cluster, topic, {(topic, 0): 2})
    monkeypatch.setattr(records, "MEMBER_BYTES", 1)
    monkeypatch.setattr("messaging.backup.log.brokers.BYTES", 1024)
    file = kafka.back_up(topic)
    file.write_bytes(file.read_bytes().replace(b"marked-1", b"Marked-1", 1))
    kafka.delete(topic)

    assert "--skip-damaged" in restore(file, "-t", topic).err
    done = restore(file, "-t", topic, "--skip-damaged")

    assert done.code == 3
    assert f"offsets 1 to 1 of {topic}-0" in done.err
    assert (numbers(kafka, topic), offset_of(kafka, topic, topic)) == ([0, 2], 1)


def test_a_partition_whose_leader_is_just_being_elected_is_in_the_archive(kafka, monkeypatch):
    topic = kafka.topic(partitions=2)
    write(kafka, topic, [1], partition=1)
    during_election = [None] * 3
    elected = Metadata.leader

    def leader(layout, partition):
        is_electing = partition == (topic, 1) and during_election
        return during_election.pop() if is_electing else elected(layout, partition)

    with monkeypatch.context() as patch:
        patch.setattr(Metadata, "leader", leader)
        file = kafka.back_up(topic)
    assert not during_election
    kafka.delete(topic)

    kafka.restore(file)

    assert numbers(kafka, topic, 1) == [1]
