"""Appends record batches to partitions, each once, and waits for leaders."""

import logging
from collections.abc import Callable
from typing import Any

from kafka.protocol.producer import (
    InitProducerIdRequest,
    InitProducerIdResponse,
    ProduceRequest,
    ProduceResponse,
)

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline, ReadError
from messaging.backup.log import batches
from messaging.backup.log.brokers import Brokers
from messaging.backup.log.fetched import TEMPORARY
from messaging.backup.log.reader import ANSWER_SECONDS, RETRY_SECONDS
from messaging.kafka.model import PartitionId
from messaging.kafka.protocol import Address, NodeError, error_name
from messaging.waiting import until

log = logging.getLogger(__name__)

SEQUENCES = 1 << 31
"""After so many records, a producer's sequence numbers begin at 0 again."""
OUT_OF_ORDER, TOO_LARGE, ABOVE_SEGMENT, WRONG_TIME, INVALID_RECORD = 45, 10, 18, 32, 87
"""Kafka's errors for a batch that a topic does not take."""
_ALL = -1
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
        records = [(partition[0], [(partition[1], batches.signed(data, producer, sequence % SEQUENCES))])]
        timeout_ms = int(ANSWER_SECONDS * 1000)
        request = ProduceRequest(acks=_ALL, timeout_ms=timeout_ms, topic_data=records, version=8)

        def ask() -> tuple[Any, int]:
            if (leader := self._leader(*partition)) is None:
                return None, _NO_LEADER
            (answer,) = self._brokers.ask(leader, request, ProduceResponse).responses[0].partition_responses
            return answer, answer.error_code

        return int(self._retry(f"{partition[0]}-{partition[1]}", ask).base_offset)

    def new_producer(self) -> int:
        """Return a new producer id."""

        def ask() -> tuple[Any, int]:
            broker = self._cluster.addresses(Deadline(ANSWER_SECONDS))[0]
            request = InitProducerIdRequest(transactional_id=None, transaction_timeout_ms=60_000, version=1)
            answer = self._brokers.ask(broker, request, InitProducerIdResponse)
            return answer, answer.error_code

        return int(self._retry("a producer's id", ask).producer_id)

    @staticmethod
    def _retry(what: str, ask: Callable[[], tuple[Any, int]]) -> Any:
        """Return a response without an error. Temporary errors and broken connections are retried."""

        def attempt() -> tuple[Any, str | None]:
            try:
                answer, code = ask()
            except (NodeError, ReadError) as error:
                return None, str(error)
            if code and code not in TEMPORARY:
                raise RefusedError(what, code)
            return answer, error_name(code) if code else None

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
