"""Appends record batches to partitions, each once, and waits for leaders."""

import logging
from collections.abc import Callable

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.backup.log.brokers import Brokers
from messaging.backup.log.fetched import TEMPORARY
from messaging.backup.log.reader import ANSWER_SECONDS, RETRY_SECONDS
from messaging.kafka import batches, logs
from messaging.kafka.model import PartitionId
from messaging.kafka.protocol import Address, NodeError, Reply, error_name
from messaging.waiting import until

log = logging.getLogger(__name__)

SEQUENCES = 1 << 31
"""After so many records, a producer's sequence numbers begin at 0 again."""
OUT_OF_ORDER, TOO_LARGE, ABOVE_SEGMENT, WRONG_TIME, INVALID_RECORD = 45, 10, 18, 32, 87
"""Kafka's errors for a batch that a topic does not take."""
_NO_LEADER = 5
_TOO_FEW_IN_SYNC = (19, 20)


class RefusedError(NodeError):
    """Kafka has refused a request with an error that is not retriable."""

    def __init__(self, what: str, code: int) -> None:
        super().__init__(f"{what}: {error_name(code)}")
        self.code = code


class LogWriter:
    """The partitions of one cluster, for one thread."""

    def __init__(self, cluster: KafkaReader) -> None:
        self._cluster = cluster
        self._brokers = Brokers(cluster, ANSWER_SECONDS)

    def close(self) -> None:
        """Closes the connections."""
        self._brokers.close()

    def write(self, partition: PartitionId, data: bytes, producer: int, sequence: int) -> int:
        """Appends one batch, acknowledged by all in-sync replicas, and returns its first offset.

        Kafka recognizes a batch that it already has by its producer and sequence number.
        """
        batch = batches.signed(data, producer, sequence % SEQUENCES)
        timeout_ms = int(ANSWER_SECONDS * 1000)

        def ask() -> Reply[int]:
            if (leader := self._leader(*partition)) is None:
                return Reply(-1, _NO_LEADER)
            return logs.produce(self._brokers.node(leader), partition, batch, timeout_ms=timeout_ms)

        return self._retry(f"{partition[0]}-{partition[1]}", ask)

    def new_producer(self) -> int:
        """Return a new producer id."""

        def ask() -> Reply[int]:
            return logs.new_producer(self._brokers.node(self._cluster.addresses(Deadline(ANSWER_SECONDS))[0]))

        return self._retry("a producer's id", ask)

    @staticmethod
    def _retry(what: str, ask: Callable[[], Reply[int]]) -> int:
        """Return an answer without an error. Temporary errors and broken connections are retried."""

        def attempt() -> tuple[int, str | None]:
            try:
                reply = ask()
            except (NodeError, ReadError) as error:
                return -1, str(error)
            if reply.code and reply.code not in TEMPORARY:
                raise RefusedError(what, reply.code)
            return reply.value, error_name(reply.code) if reply.code else None

        answer, problem = until(
            attempt,
            seconds=RETRY_SECONDS,
            done=lambda result: result[1] is None,
            progress=lambda result, _: log.info("waiting for %s: %s", what, result[1]),
        )
        if problem is not None:
            if problem in map(error_name, _TOO_FEW_IN_SYNC):
                problem += ": fewer replicas are in sync than the topic's min.insync.replicas"
            raise NodeError(
                f"{what}: {problem}. The restore is not complete. Bring back the brokers that "
                "`messaging health` names, then run the same command again: it continues where it stopped"
            )
        return answer

    def _leader(self, topic: str, number: int) -> Address | None:
        metadata = self._cluster.metadata(Deadline(ANSWER_SECONDS))
        partitions = metadata.topics[topic].partitions if topic in metadata.topics else ()
        leaders = {partition.leader for partition in partitions if partition.id == number}
        for broker in metadata.brokers:
            if broker.id in leaders:
                return Address(host=broker.host, port=broker.port, login=self._cluster.login)
        return None
