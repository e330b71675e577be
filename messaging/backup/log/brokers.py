"""Asks the brokers about all topics at once, with one request for each broker.

Nothing here waits for a partition that has no leader: it is left out of the answer, so that it cannot hold up
the others.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.backup.log import fetched as answers
from messaging.backup.log import hidden, survey
from messaging.backup.log.fetched import Fetched
from messaging.kafka import configs, groups, logs, metadata
from messaging.kafka.connections import Connections
from messaging.kafka.logs import FetchPosition
from messaging.kafka.model import Metadata, PartitionId
from messaging.kafka.protocol import (
    Address,
    Node,
    NodeConnection,
    NodeError,
    SlowError,
    error_name,
    first_answer,
)

__all__ = [
    "BYTES",
    "SECONDS",
    "Brokers",
    "Ends",
    "Fetched",
    "TopicSettings",
]

SECONDS = 10.0
BYTES = 4 * 1024 * 1024
"""Limit of one response, and so of a piece; a larger batch still comes as a whole."""
_SURVEY_SECONDS = 4.0
"""How long a broker that hangs holds up the comparison of all views."""
_FEWEST_BYTES = 1024


class Ends(NamedTuple):
    """The offsets of a partition."""

    low: int
    stable: int
    """Where the first open transaction begins."""
    high: int
    is_confirmed: bool = True
    """Whether the broker that gave them is known to be the leader still."""


class TopicSettings(NamedTuple):
    """The settings of a topic."""

    own: dict[str, str | None]
    effective: dict[str, str | None]


class Brokers:
    """Connections to the brokers of a cluster, for one thread."""

    def __init__(self, cluster: KafkaReader, seconds: float = SECONDS) -> None:
        """Does not connect yet. A broker has `seconds` for each answer."""
        self.cluster = cluster
        self._seconds = seconds
        self._connections = Connections(seconds)
        self._surveyed = Connections(
            min(seconds, _SURVEY_SECONDS), retries=lambda error: not isinstance(error, SlowError)
        )
        self._bytes = BYTES
        self._next_bases: dict[PartitionId, int | None] = {}
        """The batch that each partition's last answer ended before."""

    def close(self) -> None:
        """Close the connections."""
        self._connections.close()
        self._surveyed.close()

    def layout(self) -> Metadata:
        """Return all topics that this client may see, as the broker with the newest metadata has them."""
        addresses = self.cluster.addresses(Deadline(self._seconds))
        unasked = list(addresses)

        def view(broker: Address) -> tuple[Address, Metadata]:
            unasked.remove(broker)
            return broker, self.view(broker)

        return survey.newest(self._surveyed.node, *first_answer(addresses, view), unasked)

    def view(self, broker: Address) -> Metadata:
        """Return the same as one broker has it, which may be outdated."""
        return metadata.read_with_ids(self.node(broker))

    def settings(self, layout: Metadata, topics: Iterable[str]) -> dict[str, TopicSettings]:
        """Return the settings of topics, without the topics that were deleted or may not be described."""
        if not (names := list(topics)):
            return {}
        described = first_answer(
            layout.addresses.values(),
            lambda broker: configs.describe(self.node(broker), configs.TOPIC, names),
        )
        return {
            name: TopicSettings(
                own={entry.name: entry.value for entry in topic.value if entry.source == configs.OF_TOPIC},
                effective={entry.name: entry.value for entry in topic.value},
            )
            for name, topic in described.items()
            if not topic.code
        }

    def groups(self, layout: Metadata) -> dict[str, str]:
        """Return the groups of all brokers that answer, each with its kind."""
        kinds: dict[str, str] = {}
        for broker in layout.addresses.values():
            with suppress(NodeError):
                listed = groups.listed(self.node(broker), with_states=False).value
                kinds |= {group.id: group.protocol for group in listed}
        return kinds

    def ends(self, layout: Metadata, partitions: Iterable[PartitionId]) -> dict[PartitionId, Ends]:
        """Return the offsets of the partitions whose leaders answer."""
        ends = {}
        for leader, led in layout.by_leader(partitions).items():
            with suppress(NodeError):
                lows = self._offsets(leader, led, logs.EARLIEST)
                stables = self._offsets(leader, led, logs.LATEST, committed=True)
                highs = self._offsets(leader, led, logs.LATEST)
                for partition in lows.keys() & stables.keys() & highs.keys():
                    ends[partition] = Ends(
                        lows[partition],
                        stables[partition],
                        highs[partition],
                        partition not in layout.unconfirmed,
                    )
        return ends

    def fetch(
        self,
        layout: Metadata,
        leader: Address,
        positions: Mapping[PartitionId, FetchPosition],
        most: int = BYTES,
    ) -> dict[PartitionId, Fetched]:
        """Read partitions of one leader, in their order, until the response has `most` bytes or one batch.

        The answer is empty while a quota throttles the client. It has no batch that is damaged, or that
        follows one.
        """
        fetched = self._fetch(layout, leader, positions, most)
        # Kafka returns at least one batch of the first partition that has some, however large it is.
        is_empty = not any(each.stored or each.damaged for each in fetched.values())
        for partition, answer in fetched.items():
            offset = positions[partition].offset
            fault = hidden.NOTHING if is_empty and offset < answer.stable else ""
            # A request for a single batch names an offset inside it, and does not continue a copy.
            if most > 1 and answer.stored and answer.stored[0].head.base_offset != offset:
                fault = self._hidden_damage(layout, leader, partition, offset, answer)
            if fault:
                fetched[partition] = answer.damaged_at(offset, fault)
            self._next_bases[partition] = fetched[partition].next_base
        return fetched

    def _hidden_damage(
        self, layout: Metadata, leader: Address, partition: PartitionId, offset: int, answer: Fetched
    ) -> str:
        """Return why an answer that does not begin at `offset` is wrong; empty if it is right."""

        def read(at: int, broker: Address = leader, most: int = BYTES) -> Fetched:
            return self._fetch(layout, broker, {partition: FetchPosition(at)}, most).get(partition, Fetched())

        def of_followers() -> Iterator[Fetched]:
            for follower in followers:
                with suppress(NodeError):
                    yield read(offset, follower, 1)

        if fault := hidden.by_neighbours(answer, offset, read, self._next_bases.get(partition)):
            return fault
        known = layout.partition(partition)
        in_sync = {layout.addresses.get(number) for number in known.isr} if known else set()
        followers = [broker for broker in in_sync if broker and broker != leader]
        if not followers or answer.stored[0].head.base_offset < offset:
            return ""
        settings = self.settings(layout, partition[:1]).get(partition[0])
        is_whole = settings and settings.effective.get("cleanup.policy") == "delete"
        return hidden.by_replicas(answer, of_followers()) if is_whole else ""

    def _fetch(
        self, layout: Metadata, leader: Address, positions: Mapping[PartitionId, FetchPosition], most: int
    ) -> dict[PartitionId, Fetched]:
        answer = logs.fetch(
            self.node(leader),
            positions,
            most=min(most, self._bytes),
            most_of_each=self._bytes,
            committed=True,
            ids=layout.ids,
        )
        if answer.code:
            raise NodeError(f"{leader} does not return records: {error_name(answer.code)}")
        # Kafka drops a whole response that is above the quota, so a smaller one passes sooner.
        wanted = self._bytes + self._bytes // 8 if answer.pieces else self._bytes // 2
        self._bytes = max(_FEWEST_BYTES, min(wanted, BYTES))
        if not answer.is_by_id:
            ids = self.view(leader).ids
            names = dict.fromkeys(name for name, _ in answer.pieces)
            if changed := [name for name in names if ids.get(name) != layout.ids[name]]:
                raise NodeError(f"{', '.join(changed)}: deleted while it was read")
        return {key: answers.of_answer(piece, positions[key].offset) for key, piece in answer.pieces.items()}

    def _offsets(
        self, leader: Address, partitions: Iterable[PartitionId], timestamp: int, *, committed: bool = False
    ) -> dict[PartitionId, int]:
        offsets = logs.list_offsets(self.node(leader), partitions, timestamp, committed=committed)
        return {key: offset.value for key, offset in offsets.items() if not offset.code and offset.value >= 0}

    def connection(self, broker: Address) -> NodeConnection | None:
        """Return the connection on which a broker last answered. A restart of the broker changes it."""
        return self._connections.get(broker)

    def node(self, broker: Address) -> Node:
        """Return a broker for requests, each of which may reach it twice."""
        return self._connections.node(broker)
