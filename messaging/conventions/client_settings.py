"""The settings that keep a Kafka client from losing, skipping or misplacing messages, by librdkafka's names.

The platform's clients use them, and `messaging client-config` prints them for other libraries. A test keeps
clients/node/src/settings.ts equal to them.
"""

from collections.abc import Mapping

from messaging.conventions.client_timeouts import FETCH_BYTES

type Setting = str | int | bool

PRODUCER: Mapping[str, Setting] = {
    "acks": "all",
    "enable.idempotence": True,
    # Java's partitioner: with librdkafka's default, a key would go to two partitions.
    "partitioner": "murmur2_random",
    # librdkafka's maximum: the topic's limit applies instead.
    "message.max.bytes": 1_000_000_000,
    "linger.ms": 5,
}
ONE_IN_FLIGHT: Mapping[str, Setting] = {"max.in.flight.requests.per.connection": 1}
"""With more, librdkafka reports a refused first batch as written once the second one is, and repeats batches
after a change of leader. Kafka handles a connection's requests one at a time anyway."""
CONSUMER: Mapping[str, Setting] = {
    "check.crcs": True,
    # With the default, a group without offsets skips all messages that wait for it.
    "auto.offset.reset": "earliest",
    # The default of librdkafka. Java's delivers the messages of aborted transactions.
    "isolation.level": "read_committed",
    # What was processed since the last commit is processed again after a crash.
    "auto.commit.interval.ms": 1000,
    # A single message may be larger than the limit of a fetch.
    "receive.message.max.bytes": 2_147_483_647,
}
FETCHES: Mapping[str, Setting] = {"fetch.max.bytes": FETCH_BYTES}
"""librdkafka refuses this beside a larger `message.max.bytes`."""
STORE_AFTER_PROCESSING: Mapping[str, Setting] = {"enable.auto.offset.store": False}
"""By default, librdkafka commits a message once it has handed it out, so a crash in a handler loses it."""
PLAIN_PRODUCER: Mapping[str, Setting] = {
    **PRODUCER,
    **ONE_IN_FLIGHT,
    "retries": 2_147_483_647,
    # The topics' codec: brokers store such batches as they are.
    "compression.type": "snappy",
}
"""For a producer without the platform's client, which checks each delivery report itself."""
