"""Asks the brokers about all topics at once, with one request for each broker.

Nothing here waits for a partition that has no leader: it is left out of the answer, so that it cannot hold up
the others.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from kafka.protocol import admin, consumer

from messaging.admin.cluster import KafkaReader
from messaging.admin.timed_reads import Deadline
from messaging.backup.log import fetched as answers
from messaging.backup.log import hidden, survey
from messaging.backup.log.connections import Connections
from messaging.backup.log.fetched import Fetched
from messaging.backup.log.views import Layout
from messaging.kafka.model import PartitionId
from messaging.kafka.protocol import Address, NodeConnection, NodeError, error_name, first_answer

__all__ = [
    "BYTES",
    "NO_EPOCH",
    "SECONDS",
    "Brokers",
    "Ends",
    "FetchPosition",
    "Fetched",
    "Layout",
    "TopicSettings",
]

SECONDS = 10.0
BYTES = 4 * 1024 * 1024
"""Limit of one response, and so of a piece; a larger batch still comes as a whole."""
NO_EPOCH = -1
_SURVEY_SECONDS = 4.0
"""How long a broker that hangs holds up the comparison of all views."""
_FEWEST_BYTES = 1024
_EARLIEST = -2
_LATEST = -1
_UNCOMMITTED = 0
_COMMITTED = 1
_BY_ID = 13
"""The first version of Fetch that names topics by their ids."""
_TOPIC, _OF_TOPIC = 2, 1
"""Kafka's numbers for a topic as a resource, and as the source of a setting."""


class Ends(NamedTuple):
    """The offsets of a partition."""

    low: int
    stable: int
    """Where the first open transaction begins."""
    high: int
    is_confirmed: bool = True
    """Whether the broker that gave them is known to be the leader still."""


class FetchPosition(NamedTuple):
    """Where to continue reading a partition."""

    offset: int
    epoch: int = NO_EPOCH
    """The leader epoch of the batch before the offset. Kafka uses it to detect log truncation."""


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
        self._surveyed = Connections(min(seconds, _SURVEY_SECONDS), retries_slow=False)
        self._bytes = BYTES
        self._next_bases: dict[PartitionId, int | None] = {}
        """The batch that each partition's last answer ended before."""

    def close(self) -> None:
        """Close the connections."""
        self._connections.close()
        self._surveyed.close()

    def layout(self) -> Layout:
        """Return all topics that this client may see, as the broker with the newest metadata has them."""
        addresses = self.cluster.addresses(Deadline(self._seconds))
        unasked = list(addresses)

        def view(broker: Address) -> tuple[Address, Layout]:
            unasked.remove(broker)
            return broker, self.view(broker)

        return survey.newest(self._surveyed.ask, *first_answer(addresses, view), unasked)

    def view(self, broker: Address) -> Layout:
        """Return the same as one broker has it, which may be outdated."""
        return survey.view(self.ask, broker)

    def settings(self, layout: Layout, topics: Iterable[str]) -> dict[str, TopicSettings]:
        """Return the settings of topics, without the topics that were deleted or may not be described."""
        resources = [(_TOPIC, name, None) for name in topics]
        if not resources:
            return {}
        fields = {"resources": resources, "include_synonyms": False, "include_documentation": False}

        def ask(broker: Address) -> Any:
            request = admin.DescribeConfigsRequest(**fields, version=4)
            return self.ask(broker, request, admin.DescribeConfigsResponse).results

        return {
            topic.resource_name: TopicSettings(
                own={entry.name: entry.value for entry in topic.configs if entry.config_source == _OF_TOPIC},
                effective={entry.name: entry.value for entry in topic.configs},
            )
            for topic in first_answer(layout.brokers.values(), ask)
            if not topic.error_code
        }

    def groups(self, layout: Layout) -> dict[str, str]:
        """Return the groups of all brokers that answer, each with its kind."""
        kinds: dict[str, str] = {}
        for broker in layout.brokers.values():
            with suppress(NodeError):
                answer = self.ask(broker, admin.ListGroupsRequest(version=2), admin.ListGroupsResponse)
                kinds |= {group.group_id: group.protocol_type for group in answer.groups}
        return kinds

    def ends(self, layout: Layout, partitions: Iterable[PartitionId]) -> dict[PartitionId, Ends]:
        """Return the offsets of the partitions whose leaders answer."""
        ends = {}
        for leader, led in layout.by_leader(partitions).items():
            with suppress(NodeError):
                lows = self._offsets(leader, led, _EARLIEST, _UNCOMMITTED)
                stables = self._offsets(leader, led, _LATEST, _COMMITTED)
                highs = self._offsets(leader, led, _LATEST, _UNCOMMITTED)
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
        layout: Layout,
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
        self, layout: Layout, leader: Address, partition: PartitionId, offset: int, answer: Fetched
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
        in_sync = {layout.brokers.get(number) for number in known.isr} if known else set()
        followers = [broker for broker in in_sync if broker and broker != leader]
        if not followers or answer.stored[0].head.base_offset < offset:
            return ""
        settings = self.settings(layout, partition[:1]).get(partition[0])
        is_whole = settings and settings.effective.get("cleanup.policy") == "delete"
        return hidden.by_replicas(answer, of_followers()) if is_whole else ""

    def _fetch(
        self, layout: Layout, leader: Address, positions: Mapping[PartitionId, FetchPosition], most: int
    ) -> dict[PartitionId, Fetched]:
        kind = consumer.FetchRequest.FetchTopic
        topics = [
            kind(
                topic=name,
                topic_id=layout.ids[name],
                partitions=[
                    kind.FetchPartition(
                        partition=number,
                        fetch_offset=positions[name, number].offset,
                        last_fetched_epoch=positions[name, number].epoch,
                        partition_max_bytes=self._bytes,
                    )
                    for number in numbers
                ],
            )
            for name, numbers in _by_topic(positions).items()
        ]
        has_ids = all(layout.ids[name] for name, _ in positions)
        request = consumer.FetchRequest(
            max_wait_ms=0,
            min_bytes=1,
            max_bytes=min(most, self._bytes),
            isolation_level=_COMMITTED,
            topics=topics,
            version=_BY_ID if has_ids else _BY_ID - 1,
        )
        answer = self.ask(leader, request, consumer.FetchResponse)
        if answer.error_code:
            raise NodeError(f"{leader} does not return records: {error_name(answer.error_code)}")
        # Kafka drops a whole response that is above the quota, so a smaller one passes sooner.
        wanted = self._bytes + self._bytes // 8 if answer.responses else self._bytes // 2
        self._bytes = max(_FEWEST_BYTES, min(wanted, BYTES))
        if request.version >= _BY_ID:
            names = {layout.ids[name]: name for name, _ in positions}
            by_name = {names[topic.topic_id]: topic for topic in answer.responses}
        else:  # the name may belong to another topic by now
            ids = self.view(leader).ids
            by_name = {topic.topic: topic for topic in answer.responses}
            if changed := [name for name in by_name if ids.get(name) != layout.ids[name]]:
                raise NodeError(f"{', '.join(changed)}: deleted while it was read")
        return {
            (name, partition.partition_index): answers.of_answer(
                partition, positions[name, partition.partition_index].offset
            )
            for name, topic in by_name.items()
            for partition in topic.partitions
        }

    def _offsets(
        self, leader: Address, partitions: Iterable[PartitionId], timestamp: int, isolation: int
    ) -> dict[PartitionId, int]:
        kind = consumer.ListOffsetsRequest.ListOffsetsTopic
        topics = [
            kind(
                name=name,
                partitions=[
                    kind.ListOffsetsPartition(partition_index=number, timestamp=timestamp)
                    for number in numbers
                ],
            )
            for name, numbers in _by_topic(partitions).items()
        ]
        request = consumer.ListOffsetsRequest(
            replica_id=-1, isolation_level=isolation, topics=topics, version=5
        )
        return {
            (topic.name, partition.partition_index): partition.offset
            for topic in self.ask(leader, request, consumer.ListOffsetsResponse).topics
            for partition in topic.partitions
            if not partition.error_code and partition.offset >= 0
        }

    def connection(self, broker: Address) -> NodeConnection | None:
        """Return the connection on which a broker last answered. A restart of the broker changes it."""
        return self._connections.get(broker)

    def ask(self, broker: Address, request: Any, response: Any) -> Any:
        """Return a broker's response. The request may reach it twice."""
        return self._connections.ask(broker, request, response)


def _by_topic(partitions: Iterable[PartitionId]) -> dict[str, list[int]]:
    numbers = defaultdict(list)
    for name, number in partitions:
        numbers[name].append(number)
    return numbers
