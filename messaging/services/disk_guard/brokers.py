"""Asks the brokers for their disks and quotas, on connections that stay open."""

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import replace
from functools import partial

from messaging.conventions.disk_guard import PRODUCE_RATE, Entity
from messaging.kafka import logs, metadata, quotas
from messaging.kafka.connections import Connections
from messaging.kafka.logs import LogFolder
from messaging.kafka.protocol import (
    Address,
    ClosedError,
    Node,
    NodeError,
    error_name,
    first_answer,
    import_library,
)
from messaging.services.disk_guard.disks import Disk

_ANSWER_SECONDS = 8.0
"""Long, because a broker that is flooded answers slowly."""
_STRAGGLERS_SECONDS = 0.5


class Brokers:
    """The cluster's brokers. Methods raise ``NodeError`` if none of them answers."""

    def __init__(self, bootstrap: Sequence[Address]) -> None:
        import_library()  # before its threads need it
        self._bootstrap = bootstrap
        self._addresses: dict[int, Address] = {}
        self._connections = {
            kind: Connections(_ANSWER_SECONDS, retries=lambda error: isinstance(error, ClosedError))
            for kind in ("metadata", "folders", "quotas", "changes")
        }
        """Each kind of request has its own, so that a slow or throttled one holds up no other."""
        self._disk_requests: dict[int, Future[list[LogFolder]]] = {}
        self._preferred = bootstrap[0]
        """The address that has answered last, so that a silent broker delays only one request."""
        self._pool = ThreadPoolExecutor(64)

    def close(self) -> None:
        """Ends its threads and connections."""
        self._pool.shutdown()
        for connections in self._connections.values():
            connections.close()

    def disks(self) -> dict[int, Disk | None]:
        """Returns the disk of each broker that is in the cluster; None if it has not said yet.

        A slow broker delays no other: a later call returns its answer.
        """
        answer = self._ask_any("metadata", lambda node: metadata.read(node, []))
        self._addresses = {
            broker.id: replace(self._bootstrap[0], host=broker.host, port=broker.port)
            for broker in answer.brokers
        }
        pending = self._disk_requests = {
            broker: self._disk_requests.get(broker)
            or self._pool.submit(self._folders, address, with_logs=False)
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
        for folders in self._pool.map(partial(self._folders, with_logs=True), self._addresses.values()):
            for key, size, _ in (log for folder in folders for log in folder.logs):
                partitions[key] = max(partitions.get(key, 0), size)
        sizes: dict[str, int] = {}
        for (name, _), size in partitions.items():
            sizes[name] = sizes.get(name, 0) + size
        return sizes

    def produce_rates(self) -> dict[Entity, float]:
        """Returns the quotas for producers."""
        answer = self._ask_any("quotas", quotas.describe)
        if answer.code:
            raise NodeError(f"the quotas cannot be read: {error_name(answer.code)}")
        return {
            Entity.of(entity): limits[PRODUCE_RATE]
            for entity, limits in answer.value
            if PRODUCE_RATE in limits
        }

    def change(self, rates: Mapping[Entity, float | None]) -> None:
        """Sets quotas for producers, and removes those with None. Their other limits stay."""
        changes = [(dict(entity.parts()), {PRODUCE_RATE: rate}) for entity, rate in rates.items()]

        def send(node: Node) -> None:
            if (answer := quotas.alter(node, changes)).code:
                raise NodeError(f"a quota was refused: {answer.reason}")

        # The broker that accepts it is asked next: one that is cut off from the controller has old quotas.
        self._ask_any("changes", send)

    def _folders(self, address: Address, *, with_logs: bool) -> list[LogFolder]:
        """Returns a broker's log folders; none if it does not answer."""
        with suppress(NodeError):
            return logs.folders(
                self._connections["folders"].node(address), with_logs=with_logs, with_disks=True
            )
        return []

    def _ask_any[Answer](self, kind: str, request: Callable[[Node], Answer]) -> Answer:
        def ask(address: Address) -> Answer:
            answer = request(self._connections[kind].node(address))
            self._preferred = address
            return answer

        return first_answer(
            dict.fromkeys((self._preferred, *self._addresses.values(), *self._bootstrap)), ask
        )


def _fullest(folders: Sequence[LogFolder]) -> Disk | None:
    disks = (Disk(folder.free, folder.total) for folder in folders if folder.total > 0)
    return min(disks, key=lambda disk: disk.free, default=None)
