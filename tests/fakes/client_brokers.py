"""librdkafka's mock broker in this process, which speaks Kafka's protocol and fails on request."""

import ctypes
import time
from pathlib import Path

import confluent_kafka
from confluent_kafka import TopicPartition

_LIBRARY = ctypes.CDLL(
    str(next((Path(confluent_kafka.__file__).parents[1] / "confluent_kafka.libs").glob("librdkafka*.so*")))
)
_BROKER = 1
_PRODUCE = 0
_FETCH = 1


def _call(name, handle, *args):
    function = getattr(_LIBRARY, name)
    function.restype = ctypes.c_void_p
    return function(ctypes.c_void_p(handle), *args)


def _handle(client):
    """Returns the pointer to librdkafka's client, which follows the Python object's 16-byte header."""
    return ctypes.cast(id(client) + 16, ctypes.POINTER(ctypes.c_void_p))[0]


def fail(client, code, reason="made up"):
    """Raises a fatal error in a client of confluent-kafka, as librdkafka does itself."""
    _call("rd_kafka_test_fatal_error", _handle(client), code, reason.encode())


class Broker:
    """A mock broker. It creates a topic on first use, with four partitions."""

    def __init__(self):
        self._owner = confluent_kafka.Producer({"test.mock.num.brokers": _BROKER, "log_level": 0})
        self._cluster = _call("rd_kafka_handle_mock_cluster", _handle(self._owner))
        _call("rd_kafka_mock_group_initial_rebalance_delay_ms", self._cluster, 0)
        (broker,) = self._owner.list_topics(timeout=10).brokers.values()
        self.kafka = {
            "bootstrap.servers": f"{broker.host}:{broker.port}",
            "reconnect.backoff.ms": 10,
            "reconnect.backoff.max.ms": 100,
        }

    def create(self, topic, partitions=1):
        """Creates a topic before its first use."""
        _call("rd_kafka_mock_topic_create", self._cluster, topic.encode(), partitions, 1)

    def advertise(self, address):
        """Sends clients to another address, such as a relay's."""
        host, _, port = address.rpartition(":")
        _call("rd_kafka_mock_broker_set_host_port", self._cluster, _BROKER, host.encode(), int(port))

    def stop(self):
        """Closes the broker's connections, and refuses new ones."""
        _call("rd_kafka_mock_broker_set_down", self._cluster, _BROKER)

    def start(self):
        """Accepts connections again."""
        _call("rd_kafka_mock_broker_set_up", self._cluster, _BROKER)

    def delay(self, milliseconds):
        """Delays each answer."""
        _call("rd_kafka_mock_broker_set_rtt", self._cluster, _BROKER, milliseconds)

    def allow_missing_leaders(self):
        """Offers no request whose answer names the leader: the mock crashes without one. Call it first."""
        for request, newest in ((_PRODUCE, 9), (_FETCH, 11)):
            _call("rd_kafka_mock_set_apiversion", self._cluster, request, 0, newest)

    def leave_metadata(self):
        """Answers that the cluster has no brokers, as the last one may while it shuts down."""
        _call("rd_kafka_mock_broker_remove_from_metadata", self._cluster, _BROKER)

    def add_successor(self, topic, group):
        """Adds a broker that takes over a topic and a group. The first one still tells clients about it."""
        successor = _BROKER + 1
        _call("rd_kafka_mock_broker_add", self._cluster, successor)
        _call("rd_kafka_mock_partition_set_leader", self._cluster, topic.encode(), 0, successor)
        _call("rd_kafka_mock_coordinator_set", self._cluster, b"group", group.encode(), successor)

    def refuse(self, request, *codes):
        """Fails the next requests with the API key `request`, one for each error code."""
        errors = (ctypes.c_int * len(codes))(*codes)
        _call("rd_kafka_mock_push_request_errors_array", self._cluster, request, len(codes), errors)

    def count_requests(self):
        """Returns a function that says how many requests with an API key have arrived from now on."""
        _call("rd_kafka_mock_start_request_tracking", self._cluster)

        def count(request):
            size = ctypes.c_size_t()
            array = _call("rd_kafka_mock_get_requests", self._cluster, ctypes.byref(size))
            requests = ctypes.cast(array, ctypes.POINTER(ctypes.c_void_p))[: size.value] if array else []
            keys = [(_call("rd_kafka_mock_request_api_key", each) or 0) & 0xFFFF for each in requests]
            _call("rd_kafka_mock_request_destroy_array", array, size)
            return keys.count(request)

        return count

    def throttle(self, milliseconds):
        """Takes the next write, and then ignores its connection for so long, as under a quota."""
        which = (_BROKER, _PRODUCE, ctypes.c_size_t(1))
        _call("rd_kafka_mock_broker_push_request_throttle", self._cluster, *which, milliseconds)

    def values(self, topic, count, partition=0):
        """Returns the values of the first `count` messages."""
        return [record.value() for record in self.records(topic, count, partition)]

    def records(self, topic, count, partition=0):
        """Returns the first `count` messages; fails if they do not arrive within 10 s."""
        consumer = confluent_kafka.Consumer({**self.kafka, "group.id": "reader"})
        consumer.assign([TopicPartition(topic, partition, 0)])
        records = []
        deadline = time.monotonic() + 10
        while len(records) < count and time.monotonic() < deadline:
            records += [
                record for record in consumer.consume(count - len(records), 0.1) if not record.error()
            ]
        consumer.close()
        assert len(records) == count
        return records

    def all_records(self, topic, partitions):
        """Returns the messages of each partition."""
        consumer = confluent_kafka.Consumer({**self.kafka, "group.id": "reader"})
        ends = [consumer.get_watermark_offsets(TopicPartition(topic, each))[1] for each in range(partitions)]
        consumer.close()
        return [self.records(topic, end, partition) for partition, end in enumerate(ends)]
