"""Asks the brokers for their disks and quotas, on connections that stay open."""

from collections.abc import Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import replace
from typing import Any

from kafka.protocol import admin, metadata

from messaging.conventions.disk_guard import PRODUCE_RATE, Entity
from messaging.kafka.protocol import Address, ClosedError, NodeConnection, NodeError, error_name, first_answer
from messaging.services.disk_guard.disks import Disk

_ANSWER_SECONDS = 8.0
"""Long, because a broker that is flooded answers slowly."""
_STRAGGLERS_SECONDS = 0.5


class Brokers:
    """The cluster's brokers. Methods raise ``NodeError`` if none of them answers."""

    def __init__(self, bootstrap: Sequence[Address]) -> None:
        self._bootstrap = bootstrap
        self._addresses: dict[int, Address] = {}
        self._connections: dict[tuple[Address, str], NodeConnection] = {}
        self._disk_requests: dict[int, Future[list[Any]]] = {}
        self._preferred = bootstrap[0]
        """The address that has answered last, so that a silent broker delays only one request."""
        self._pool = ThreadPoolExecutor(64)

    def close(self) -> None:
        """Ends its threads and connections."""
        self._pool.shutdown()
        while self._connections:
            self._connections.popitem()[1].close()

    def disks(self) -> dict[int, Disk | None]:
        """Returns the disk of each broker that is in the cluster; None if it has not said yet.

        A slow broker delays no other: a later call returns its answer.
        """
        request = metadata.MetadataRequest(topics=[], allow_auto_topic_creation=False, version=7)
        answer = self._ask_any(request, metadata.MetadataResponse)
        self._addresses = {
            broker.node_id: replace(self._bootstrap[0], host=broker.host, port=broker.port)
            for broker in answer.brokers
        }
        pending = self._disk_requests = {
            broker: self._disk_requests.get(broker) or self._pool.submit(self._folders, address, [])
            for broker, address in self._addresses.items()
        }
        wait(pending.values(), return_when=FIRST_COMPLETED)
        done, _ = wait(pending.values(), _STRAGGLERS_SECONDS)
        return {
            broker: _fullest(pending.pop(broker).result()) if pending[broker] in done else None
            for broker in self._addresses
        }

    def topic_sizes(self) -> dict[str, int]:
        """Returns the bytes of each topic, without its copies."""
        partitions: dict[tuple[str, int], int] = {}
        for folders in self._pool.map(lambda address: self._folders(address, None), self._addresses.values()):
            for topic in (topic for folder in folders for topic in folder.topics):
                for partition in topic.partitions:
                    key = (topic.name, partition.partition_index)
                    partitions[key] = max(partitions.get(key, 0), partition.partition_size)
        sizes: dict[str, int] = {}
        for (name, _), size in partitions.items():
            sizes[name] = sizes.get(name, 0) + size
        return sizes

    def produce_rates(self) -> dict[Entity, float]:
        """Returns the quotas for producers."""
        request = admin.DescribeClientQuotasRequest(components=[], strict=False, version=0)
        answer = self._ask_any(request, admin.DescribeClientQuotasResponse)
        if answer.error_code:
            raise NodeError(f"the quotas cannot be read: {error_name(answer.error_code)}")
        return {
            Entity.of({part.entity_type: part.entity_name for part in entry.entity}): limit.value
            for entry in answer.entries or ()
            for limit in entry.values
            if limit.key == PRODUCE_RATE
        }

    def change(self, rates: Mapping[Entity, float | None]) -> None:
        """Sets quotas for producers, and removes those with None. Their other limits stay."""
        entries = [
            (entity.parts(), [(PRODUCE_RATE, rate or 0.0, rate is None)]) for entity, rate in rates.items()
        ]

        def send(address: Address) -> None:
            request = admin.AlterClientQuotasRequest(entries=entries, validate_only=False, version=0)
            answer = self._ask(address, request, admin.AlterClientQuotasResponse)
            for entry in answer.entries:
                if entry.error_code:
                    raise NodeError(
                        f"a quota was refused: {entry.error_message or error_name(entry.error_code)}"
                    )
            self._preferred = address  # a broker that is cut off from the controller has old quotas

        first_answer(self._candidates(), send)

    def _folders(self, address: Address, topics: list[Any] | None) -> list[Any]:
        """Returns a broker's log folders with these topics, or with all; none if it does not answer."""
        request = admin.DescribeLogDirsRequest(topics=topics, version=4)
        with suppress(NodeError):
            return list(self._ask(address, request, admin.DescribeLogDirsResponse).results)
        return []

    def _candidates(self) -> list[Address]:
        return list(dict.fromkeys((self._preferred, *self._addresses.values(), *self._bootstrap)))

    def _ask_any(self, request: Any, response: Any) -> Any:
        def ask(address: Address) -> Any:
            answer = self._ask(address, request, response)
            self._preferred = address
            return answer

        return first_answer(self._candidates(), ask)

    def _ask(self, address: Address, request: Any, response: Any) -> Any:
        """Sends a request on a connection that no other thread uses meanwhile."""
        key = (address, request.name)
        if connection := self._connections.pop(key, None):
            with suppress(ClosedError):  # the broker may have restarted, or closed an idle connection
                return self._ask_on(connection, key, request, response)
        return self._ask_on(NodeConnection(address, _ANSWER_SECONDS), key, request, response)

    def _ask_on(
        self, connection: NodeConnection, key: tuple[Address, str], request: Any, response: Any
    ) -> Any:
        try:
            answer = connection.ask(request, response)
        except NodeError:
            connection.close()
            raise
        if self._connections.setdefault(key, connection) is not connection:
            connection.close()
        return answer


def _fullest(folders: Sequence[Any]) -> Disk | None:
    disks = (Disk(folder.usable_bytes, folder.total_bytes) for folder in folders if folder.total_bytes > 0)
    return min(disks, key=lambda disk: disk.free, default=None)
