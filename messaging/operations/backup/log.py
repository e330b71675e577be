"""Reads and writes record batches of partitions, each at the broker that leads it."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from operator import not_
from typing import Any, NamedTuple

from kafka.protocol.consumer import FetchRequest, FetchResponse
from kafka.protocol.producer import (
    InitProducerIdRequest,
    InitProducerIdResponse,
    ProduceRequest,
    ProduceResponse,
)

from messaging.admin.cluster import KafkaReader
from messaging.admin.model import PartitionId, Watermarks
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.kafka.protocol import CLIENT_ID, Address, Connection, NodeError, error_name
from messaging.operations.backup import batches
from messaging.operations.backup.batches import Batch
from messaging.waiting import until

BYTES = 16 * 1024 * 1024
"""Limit of one response; a larger batch still comes as a whole."""
ANSWER_SECONDS = 30.0
RETRY_SECONDS = 60.0
"""How long to wait for a partition without a leader."""
THROTTLED_SECONDS = 300.0
"""How long to wait for one batch that a quota holds back."""
_FEWEST_BYTES = 1024
_COMMITTED = 1
_ALL = -1
_MOVED = frozenset({3, 5, 6, 7, 9, 14, 15, 16, 19, 20, 74, 75, 76, 78})
"""Temporary errors: no leader, a new leader, or not enough in-sync replicas."""
_NO_LEADER = 5
_SEQUENCES = 1 << 31


class GoneError(NodeError):
    """The log no longer has this offset."""


class TooLargeError(NodeError):
    """The batch is above the topic's ``max.message.bytes``."""


class TimestampError(NodeError):
    """A timestamp is further from now than the topic allows."""


_REFUSALS = {1: GoneError, 10: TooLargeError, 32: TimestampError}


class Fetched(NamedTuple):
    """A piece of a partition."""

    batches: list[Batch]
    """Those that consumers see: no aborted ones, no markers."""
    following: int
    """The next offset to read."""
    stable: int
    """The last stable offset, where the first open transaction begins."""
    is_compacted: bool
    """Whether compaction removed records from this piece."""


def watermarks(cluster: KafkaReader, partitions: Sequence[PartitionId]) -> dict[PartitionId, Watermarks]:
    """Return first and next offset of all these partitions; waits while one has no leader."""
    marks: dict[PartitionId, Watermarks] = {}

    def read_missing() -> list[str]:
        with suppress(ReadError):
            unread = [partition for partition in partitions if partition not in marks]
            marks.update(cluster.watermarks(unread, Deadline(ANSWER_SECONDS)))
        return [f"{topic}-{number}" for topic, number in partitions if (topic, number) not in marks]

    if missing := until(read_missing, seconds=RETRY_SECONDS, done=not_):
        raise NodeError(f"no leader answers for {', '.join(missing)}. Run the same command again")
    return marks


class Log:
    """The partitions of one cluster."""

    def __init__(self, cluster: KafkaReader, throttled_seconds: float = THROTTLED_SECONDS) -> None:
        self._cluster, self._throttled_seconds = cluster, throttled_seconds
        self._connections: dict[Address, Connection] = {}
        self._bytes = BYTES

    def close(self) -> None:
        """Closes the connections."""
        for connection in self._connections.values():
            connection.close()
        self._connections.clear()

    def read(self, partition: PartitionId, offset: int) -> Fetched:
        """Return the committed batches from an offset on; waits while a quota holds them back."""

        def fetch() -> Any:
            if (answer := self._fetch(partition, offset)) is None:
                # Kafka drops a whole response that is above the quota, so a smaller one passes sooner.
                self._bytes = max(self._bytes // 2, _FEWEST_BYTES)
            return answer

        answer = until(fetch, seconds=self._throttled_seconds, pause=0.05, done=lambda got: got is not None)
        if answer is None:
            raise NodeError(
                f"{partition[0]}-{partition[1]}: a quota lets nothing through at offset {offset}. Raise "
                f"consumer_byte_rate for this user or the client id {CLIENT_ID}, and run it again"
            )
        self._bytes = min(self._bytes + self._bytes // 8, BYTES)
        stored = list(batches.split(bytes(answer.records or b"")))
        aborted = [
            (transaction.producer_id, transaction.first_offset)
            for transaction in answer.aborted_transactions or ()
        ]
        return Fetched(
            batches=list(batches.committed(stored, aborted)),
            following=stored[-1].head.next_offset if stored else offset,
            stable=answer.last_stable_offset,
            is_compacted=batches.lack_offsets(stored, offset),
        )

    def _fetch(self, partition_id: PartitionId, offset: int) -> Any:
        topics = FetchRequest.FetchTopic
        partition = topics.FetchPartition(
            partition=partition_id[1], fetch_offset=offset, partition_max_bytes=self._bytes
        )
        request = FetchRequest(
            max_wait_ms=100,
            min_bytes=1,
            max_bytes=self._bytes,
            isolation_level=_COMMITTED,
            topics=[topics(topic=partition_id[0], partitions=[partition])],
            version=11,
        )
        return self._ask_leader(partition_id, request, FetchResponse)

    def write(self, partition: PartitionId, data: bytes, producer: int, sequence: int) -> None:
        """Appends one batch, acknowledged by all in-sync replicas.

        Kafka recognizes a batch that it already has by its producer and sequence number.
        """
        signed = batches.signed(data, producer, sequence % _SEQUENCES)
        records = [(partition[0], [(partition[1], signed)])]
        timeout_ms = int(ANSWER_SECONDS * 1000)
        request = ProduceRequest(acks=_ALL, timeout_ms=timeout_ms, topic_data=records, version=8)
        self._ask_leader(partition, request, ProduceResponse)

    def new_producer(self) -> int:
        """Return a new producer id."""

        def ask() -> tuple[Any, int]:
            broker = self._cluster.addresses(Deadline(ANSWER_SECONDS))[0]
            request = InitProducerIdRequest(transactional_id=None, transaction_timeout_ms=60_000, version=1)
            answer = self._connection(broker).ask(request, InitProducerIdResponse)
            return answer, answer.error_code

        return int(self._retry("a producer's id", ask).producer_id)

    def _ask_leader(self, partition: PartitionId, request: Any, response: Any) -> Any:
        """The response of the partition's leader, None if it is throttled; waits while there is no leader."""

        def ask() -> tuple[Any, int]:
            leader = self._leader(*partition)
            if leader is None:
                return None, _NO_LEADER
            whole = self._connection(leader).ask(request, response)
            if not whole.responses:
                return None, getattr(whole, "error_code", 0)
            (topic,) = whole.responses
            (answer,) = getattr(topic, "partitions", None) or topic.partition_responses
            return answer, answer.error_code

        return self._retry(f"{partition[0]}-{partition[1]}", ask)

    def _retry(self, what: str, ask: Callable[[], tuple[Any, int]]) -> Any:
        """Return a response without an error. Temporary errors and broken connections are retried."""

        def attempt() -> tuple[Any, str | None]:
            try:
                answer, code = ask()
            except (NodeError, ReadError) as error:
                self.close()
                return None, str(error)
            if code and code not in _MOVED:
                raise _REFUSALS.get(code, NodeError)(f"{what}: {error_name(code)}")
            return answer, error_name(code) if code else None

        answer, problem = until(attempt, seconds=RETRY_SECONDS, done=lambda result: result[1] is None)
        if problem is not None:
            raise NodeError(f"{what}: {problem}")
        return answer

    def _connection(self, address: Address) -> Connection:
        if address not in self._connections:
            self._connections[address] = Connection(address, ANSWER_SECONDS)
        return self._connections[address]

    def _leader(self, topic: str, number: int) -> Address | None:
        metadata = self._cluster.metadata(Deadline(ANSWER_SECONDS))
        partitions = metadata.topics[topic].partitions if topic in metadata.topics else ()
        leaders = {partition.leader for partition in partitions if partition.id == number}
        for broker in metadata.brokers:
            if broker.id in leaders:
                return Address(host=broker.host, port=broker.port, login=self._cluster.login)
        return None
