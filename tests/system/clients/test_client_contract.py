"""Both clients behave alike on a real broker: partitions, timestamps, injected headers, and `stop`."""

from contextlib import closing

import confluent_kafka
import pytest
from kafka.partitioner import murmur2

from tests.support import contract, harness
from tests.support.contract import HOUR, Stored
from tests.support.course import PARTITIONS, Stream
from tests.support.kafka_relay import FirstWriteFails, LeaderChange

pytestmark = harness.needs("node", "npm")


@pytest.fixture
def stream(platform):
    with Stream(f"localhost:{platform.port(9092)}", f"http://localhost:{platform.port(8081)}") as created:
        yield created


@pytest.fixture(params=contract.COMMANDS)
def run(request, stream):
    variables = {"KAFKA_BOOTSTRAP_SERVERS": stream.brokers, "SCHEMA_REGISTRY_URL": stream.registry}
    return lambda action, job: contract.run(request.param, action, job, variables)


@pytest.fixture
def send(run, stream):
    def send(bursts, **options):
        results = run("send", contract.sending(stream.name, bursts, **options))["results"]
        records = [
            Stored(
                record.partition(),
                record.offset(),
                record.timestamp()[1],
                [(name, text.decode()) for name, text in record.headers()],
            )
            for record in stream.records(stream.name)
        ]
        return results, sorted(records, key=lambda record: record.number)

    return send


class TestProducer(contract.ProducerContract):
    pass


@pytest.mark.parametrize("key", ["k", None])
@pytest.mark.parametrize("bad", [{10}, {0, 10, 11, 250}], ids=["one", "several"])
def test_timestamp_that_kafka_refuses_leaves_the_rest_of_its_batch_written_once_and_in_order(send, bad, key):
    """The valid timestamps are as far from the present as the invalid ones: only Kafka knows which."""
    began = contract.now()
    messages = [
        {
            "bytes": "x",
            "key": key,
            "partition": 1 + number % 2 * 3,
            "timestamp": began + (2 if number - 2 in bad else -2) * HOUR + number,
        }
        for number in range(600)
    ]
    written = [number for number in range(600) if number - 2 not in bad]

    results, records = send([messages[:2], messages[2:]], kafka={"batch.num.messages": 50, "linger.ms": 100})

    assert contract.errors_of(results) == [
        None if number in written else "InvalidMessage" for number in range(600)
    ]
    assert all(str(messages[number + 2]["timestamp"]) in results[number + 2]["text"] for number in bad)
    assert [(record.number, record.partition, record.timestamp, record.offset) for record in records] == [
        (number, messages[number]["partition"], messages[number]["timestamp"], results[number])
        for number in written
    ]
    for partition in (1, 4):
        offsets = [record.offset for record in records if record.partition == partition]
        assert offsets == list(range(len(offsets)))


def test_refused_first_batch_of_one_partition_repeats_nothing_of_its_key_in_another(send):
    messages = [{"partition": 0}, {"partition": 0, "timestamp": contract.now() + 2 * HOUR}, {"partition": 1}]

    results, records = send([messages], kafka={"linger.ms": 100})

    assert contract.errors_of(results) == [None, "InvalidMessage", None]
    assert [(record.number, record.partition) for record in records] == [(0, 0), (2, 1)]


@pytest.mark.parametrize("refusals", [2, 3])
def test_each_message_is_written_once_if_a_leader_dies_before_it_answers(platform, send, refusals):
    """With five requests in flight, a later batch would overtake the refused ones, and repeat value-1."""
    messages = [{"bytes": f"value-{number}", "key": "k"} for number in range(6)]
    kafka = {"max.in.flight.requests.per.connection": 5, "batch.num.messages": 1}

    with LeaderChange(platform.port(9092), b"value-1", refusals) as relay:
        _, records = send([messages[:1], messages[1:]], kafka=kafka | {"bootstrap.servers": relay.brokers})

    assert not relay.refusals_left
    assert [(record.number, record.offset) for record in records] == [(number, number) for number in range(6)]


def test_first_batch_that_kafka_refuses_is_not_acknowledged_because_a_later_one_is(platform, send):
    """The keys differ, so that no producer holds a message back, but they share a partition."""
    keys = (f"key-{number}" for number in range(300))
    messages = [
        {"bytes": key, "key": key} for key in keys if (murmur2(key.encode()) & 0x7FFFFFFF) % PARTITIONS == 0
    ]

    with FirstWriteFails(platform.port(9092), is_stored=False) as relay:
        results, records = send(
            [messages], kafka={"batch.num.messages": 1, "bootstrap.servers": relay.brokers}
        )

    assert results == [record.offset for record in records] == [*range(len(messages))]


def test_partition_of_a_missing_topic_is_reported_as_a_missing_topic(run, stream):
    kafka = {"topic.metadata.propagation.max.ms": 100}
    job = contract.sending(f"{stream.name}-absent", [[{"bytes": "x", "partition": 1}]] * 2, kafka=kafka)

    results = run("send", job)["results"]

    assert contract.errors_of(results) == ["SettingsError"] * 2
    assert all("no topic" in result["text"] for result in results)


@pytest.mark.parametrize("fails", [False, True], ids=["handled", "failed"])
@pytest.mark.parametrize("size", [0, 5], ids=["messages", "batches"])
def test_stop_ends_the_calls_of_the_handler_and_commits_only_what_it_handled(run, send, stream, size, fails):
    send([[{"partition": 0}] * 200])
    step = size or 1

    calls = run("stop", {"topic": stream.name, "size": size, "at": 9, "fails": fails})

    assert calls == [list(range(first, first + step)) for first in range(0, 10, step)]
    settings = {"bootstrap.servers": stream.brokers, "group.id": stream.name}
    with closing(confluent_kafka.Consumer(settings)) as consumer:
        (committed,) = consumer.committed([confluent_kafka.TopicPartition(stream.name, 0)], 30)
    assert committed.offset == (10 - step if fails else 10)
    assert not stream.records(f"{stream.name}.dlq.processing_error")
