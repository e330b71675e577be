"""Asks the brokers for their disks and quotas, on connections that stay open."""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from typing import Any

from kafka.protocol import admin, metadata

from messaging.conventions.disk_guard import PRODUCE_RATE, Entity
from messaging.kafka.protocol import Address, NodeConnection, NodeError, error_name, first_answer
from messaging.services.disk_guard.disks import Disk

_ANSWER_SECONDS = 2.0
_CHANGE_SECONDS = 5.0


class Brokers:
    """The cluster's brokers. Methods raise ``NodeError`` if none of them answers."""

    def __init__(self, bootstrap: Sequence[Address]) -> None:
        self._bootstrap = bootstrap
        self._addresses: dict[int, Address] = {}
        self._connections: dict[Address, NodeConnection] = {}
        self._preferred = bootstrap[0]
        """The address that has answered last, so that a silent broker delays only one request."""
        self._pool = ThreadPoolExecutor(8)

    def disks(self) -> dict[int, Disk | None]:
        """Returns the disk of each broker that is in the cluster; None if it does not say."""
        request = metadata.MetadataRequest(topics=[], allow_auto_topic_creation=False, version=7)
        answer = self._ask_any(request, metadata.MetadataResponse)
        self._addresses = {
            broker.node_id: replace(self._bootstrap[0], host=broker.host, port=broker.port)
            for broker in answer.brokers
        }
        return {broker: _fullest(folders) for broker, folders in self._folders([]).items()}

    def topic_sizes(self) -> dict[str, int]:
        """Returns the bytes of each topic, without its copies."""
        partitions: dict[tuple[str, int], int] = {}
        for folders in self._folders(None).values():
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
            # The broker waits for the controller, which takes longer than its own answers.
            connection = NodeConnection(address, _CHANGE_SECONDS)
            try:
                answer = connection.ask(request, admin.AlterClientQuotasResponse)
            finally:
                connection.close()
            for entry in answer.entries:
                if entry.error_code:
                    raise NodeError(
                        f"a quota was refused: {entry.error_message or error_name(entry.error_code)}"
                    )
            self._preferred = address  # a broker that is cut off from the controller has old quotas

        first_answer(self._candidates(), send)

    def _folders(self, topics: list[Any] | None) -> dict[int, list[Any]]:
        """Returns the log folders of each broker; none for one that does not answer."""

        def ask(address: Address) -> list[Any]:
            request = admin.DescribeLogDirsRequest(topics=topics, version=4)
            with suppress(NodeError):
                return list(self._ask(address, request, admin.DescribeLogDirsResponse).results)
            return []

        return dict(zip(self._addresses, self._pool.map(ask, self._addresses.values()), strict=True))

    def _candidates(self) -> list[Address]:
        return list(dict.fromkeys((self._preferred, *self._addresses.values(), *self._bootstrap)))

    def _ask_any(self, request: Any, response: Any) -> Any:
        def ask(address: Address) -> Any:
            answer = self._ask(address, request, response)
            self._preferred = address
            return answer

        return first_answer(self._candidates(), ask)

    def _ask(self, address: Address, request: Any, response: Any) -> Any:
        connection = self._connections.pop(address, None) or NodeConnection(address, _ANSWER_SECONDS)
        try:
            answer = connection.ask(request, response)
        except NodeError:
            connection.close()
            raise
        self._connections[address] = connection
        return answer


def _fullest(folders: Sequence[Any]) -> Disk | None:
    disks = (Disk(folder.usable_bytes, folder.total_bytes) for folder in folders if folder.total_bytes > 0)
    return min(disks, key=lambda disk: disk.free, default=None)
