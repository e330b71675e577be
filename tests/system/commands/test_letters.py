"""Producing, counting and replaying records at the limits of their topics."""

import json
import os
import uuid

import pytest
from confluent_kafka import Producer

from messaging import client
from messaging.admin.scan import scan
from tests.support import letters

LIMIT = 100_000


@pytest.fixture
def messaging(platform):
    """Runs `messaging` and returns its stdout, or its stderr with `fails=True`."""

    def run(*words, fails=False, **options):
        done = platform.command("messaging", *words, check=not fails, **options)
        assert (done.code != 0) == fails, done.text
        return done.err if fails else done.out

    return run


@pytest.fixture
def topic(messaging):
    """Makes a topic with these settings."""
    names = []

    def make(*settings, name=""):
        names.append(name or f"l-{uuid.uuid4().hex[:8]}")
        more = (word for setting in settings for word in ("-c", setting))
        messaging("topic", "create", names[-1], "-p", "1", *more)
        return names[-1]

    yield make
    messaging("topic", "delete", *names, "--yes")


@pytest.fixture
def producer(platform):
    return Producer({"bootstrap.servers": f"localhost:{platform.port(9092)}", "message.max.bytes": 3_000_000})


def test_replay_sends_a_dead_letter_at_the_size_limit_of_its_stream(messaging, producer, topic):
    stream = topic(f"max.message.bytes={LIMIT}")
    queue = topic(f"max.message.bytes={LIMIT + 16_384}", name=f"{stream}.dlq")
    largest = os.urandom(LIMIT - 80)
    producer.produce(stream, largest)
    for value in (*(os.urandom(LIMIT // 5) for _ in range(20)), largest):
        producer.produce(queue, value, headers=[("dlq.group", b"billing")])
        producer.flush()

    messaging("dlq", "replay", stream, "--execute")

    (about,) = json.loads(messaging("topic", "describe", stream, "-o", "json"))
    assert about["messages"] == 22
    assert about["settings"]["max.message.bytes"] == str(LIMIT)


def test_dead_letters_are_chosen_by_position_and_dismissed_ones_are_never_replayed(
    platform, messaging, topic
):
    stream = topic()
    queue = topic(name=f"{stream}.dlq.processing_error")
    letters.write(platform, stream, 4)

    def values(*command):
        return [json.loads(line)["value"] for line in messaging(*command, "-o", "json").splitlines()]

    def purge():
        result = json.loads(messaging("dlq", "purge", stream, "--replayed", "--yes", "-o", "json"))
        return result["deleted"], result["stoppedAt"]

    assert values("dlq", "show", stream, "--offset", "1:3") == ["1", "2"]
    assert values("dlq", "show", stream, "--offset", "@-1h", "--max", "1") == ["3"]
    assert values("dlq", "show", stream, "--max", str(2**64)) == ["0", "1", "2", "3"]
    assert values("topic", "consume", queue, "--tail", str(2**64)) == ["0", "1", "2", "3"]
    messaging("dlq", "replay", stream, "--offset", "1:2", "-p", "0", "--execute")
    shown = messaging("dlq", "show", stream, "-o", "json").splitlines()
    assert [json.loads(line)["done"] for line in shown] == [False, True, False, False]
    plan = json.loads(messaging("dlq", "dismiss", stream, "--offset", ":3", "-o", "json"))
    assert plan[0]["offsets"] == "partition 0: 0, 2"
    assert "5:2" in messaging("dlq", "dismiss", stream, "--offset", "5:2", "--execute", fails=True)
    assert "--key" in messaging("dlq", "dismiss", stream, "--key", "", "--execute", fails=True)
    assert purge() == (0, [f"{queue} 0:0"])
    messaging("dlq", "dismiss", stream, "--offset", ":3", "--execute")
    assert purge() == (3, [f"{queue} 0:3"])
    messaging("dlq", "dismiss", stream, "--where", "no such device", "--execute", fails=True)
    letters.write(platform, stream, 1)
    messaging("dlq", "dismiss", stream, "--offset", "4", "--execute")
    messaging("dlq", "replay", stream, "--execute")

    assert values("topic", "consume", stream) == ["1", "3"]
    assert purge() == (2, [])


def test_produce_writes_small_messages_whose_total_exceeds_the_topics_limit(messaging, topic):
    name = topic("max.message.bytes=2000")
    lines = "\n".join(os.urandom(400).hex() for _ in range(50))

    messaging("topic", "produce", name, text=lines)

    (about,) = json.loads(messaging("topic", "describe", name, "-o", "json"))
    assert about["messages"] == 50


@pytest.mark.parametrize(
    ("setting", "invalid"),
    [(f"max.message.bytes={LIMIT}", None), ("cleanup.policy=compact", 100)],
    ids=["too large", "one without a key"],
)
def test_a_key_keeps_its_order_after_a_refused_batch(platform, topic, setting, invalid):
    name = topic(setting)
    kafka = {"bootstrap.servers": f"localhost:{platform.port(9092)}"}
    values = [os.urandom(1000) for _ in range(3000)]
    with client.Producer(kafka) as producer:
        producer.send_bytes(name, b"first", b"k").result(30)
        sent = [
            producer.send_bytes(name, value, None if at == invalid else b"k")
            for at, value in enumerate(values)
        ]
        if invalid:
            assert isinstance(sent.pop(invalid).exception(30), client.InvalidMessage)
            del values[invalid]

    assert [delivery.result(0) for delivery in sent] == list(range(1, len(values) + 1))
    assert [record.value for record in scan(kafka, {(name, 0): 1}, {(name, 0): 10_000})] == values


def test_producing_to_a_compacted_topic_without_a_key_is_refused(messaging, topic):
    name = topic("cleanup.policy=compact")

    error = messaging("topic", "produce", name, "-v", "1", fails=True)

    assert name in error
    assert "--key" in error


def test_topic_describe_counts_only_committed_messages(platform, messaging, topic):
    name = topic()
    producer = Producer({"bootstrap.servers": f"localhost:{platform.port(9092)}", "transactional.id": name})
    producer.init_transactions(30)
    for end in (producer.commit_transaction, producer.abort_transaction, producer.commit_transaction):
        producer.begin_transaction()
        producer.produce(name, b"1")
        producer.flush()
        end(30)

    (about,) = json.loads(messaging("topic", "describe", name, "-o", "json"))

    assert (about["messages"], about["messagesCounted"]) == (2, True)


def test_health_reports_no_lag_for_replay_groups(messaging, producer, topic):
    stream = topic()
    queue = topic(name=f"{stream}.dlq")
    messaging("group", "reset-offsets", f"messaging-replay.{queue}", "--to", "0", "-t", queue, "--execute")
    producer.produce(queue, b"new")
    producer.flush()

    health = json.loads(messaging("health", "-o", "json"))

    assert not any(name.startswith("messaging-replay") for name in health["lag"])


def test_replay_lists_the_keys_that_a_part_selects_and_an_exact_key_selects_one(platform, messaging, topic):
    stream = topic()
    topic(name=f"{stream}.dlq.processing_error")
    letters.write(platform, stream, 11)

    plan = platform.command("messaging", "dlq", "replay", stream, "--key", "letter-1")
    shown = messaging("dlq", "show", stream, "--exact-key", "letter-1", "-o", "json")
    messaging("dlq", "replay", stream, "--exact-key", "letter-1", "--execute")

    assert '"letter-1" (1), "letter-10" (1)' in plan.err
    assert "--exact-key" in plan.err
    for lines in (shown, messaging("topic", "consume", stream, "-o", "json")):
        assert [json.loads(line)["key"] for line in lines.splitlines()] == ["letter-1"]
