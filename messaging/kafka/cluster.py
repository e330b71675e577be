"""Requests to a single Kafka node about its cluster, and changes that it passes to the controllers.

Each function asks the given node and raises ``NodeError`` if it does not answer or refuses. Kafka-python's
own client would choose a node by itself, perhaps the one that is down.
"""

import struct
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

from messaging.kafka.model import Broker, Features, Partition, Quorum, View
from messaging.kafka.protocol import (
    ANSWER_SECONDS,
    Address,
    NodeError,
    UnknownRequestError,
    ask,
    call,
    error_name,
)

TOPIC = 2
BROKER = 4
GROUP = 32
WHOLE_CLUSTER = ""
"""Used instead of a broker's id for settings that apply to all brokers."""
METADATA_VERSION = "metadata.version"
_IDLE_RECORD_MS = 500
"""An idle active controller writes a record this often: Kafka's ``metadata.max.idle.interval.ms``."""
MIN_IN_SYNC = "min.insync.replicas"
COPIES = "default.replication.factor"

_UNKNOWN_TOPIC = 3
_TOPIC_EXISTS = 36
_NOT_REGISTERED = 102
_INVALID = (40, 42)
"""Kafka reports a wrong setting as an invalid config or as an invalid request."""
_DYNAMIC_SOURCES = {TOPIC: (1,), BROKER: (2, 3)}
_OF_ONE_BROKER = 2
_OF_GROUP = 8
_SET = 0
_DELETE = 1
_UPGRADE = 1
_HIDDEN = (31, 35)
"""CLUSTER_AUTHORIZATION_FAILED and UNSUPPORTED_VERSION."""
_ANY_NAMED = 2


def read_view(address: Address, *, cluster_id: str = "") -> View:
    """Return brokers and partitions as a node sees them; it must belong to `cluster_id`, if given."""
    answer = _metadata(address, None, cluster_id, ANSWER_SECONDS)
    topics = {topic.name: topic.partitions for topic in answer.topics if not topic.error_code}
    # A topic that was deleted in the meantime has none.
    least = configuration(address, TOPIC, topics, keys=[MIN_IN_SYNC])
    partitions = (
        Partition(
            topic=name,
            number=partition.partition_index,
            leader=partition.leader_id,
            replicas=tuple(partition.replica_nodes),
            in_sync=tuple(partition.isr_nodes),
            min_in_sync=int(values[MIN_IN_SYNC]),
            epoch=partition.leader_epoch,
        )
        for name, values in least.items()
        for partition in topics[name]
    )
    return View(
        cluster_id=answer.cluster_id or "",
        brokers=tuple(
            Broker(id=broker.node_id, rack=broker.rack)
            for broker in sorted(answer.brokers, key=lambda broker: broker.node_id)
        ),
        partitions=tuple(sorted(partitions)),
    )


def quorum(address: Address) -> Quorum:
    """The controllers' quorum; the node passes the question to the active controller."""
    # Version 1 (Kafka 3.4) is the first with the time when a voter last caught up.
    answer = call(address, "DescribeQuorum", topics=[("__cluster_metadata", [(0,)])], version=1)
    _raise(address, "has no answer about the quorum yet", answer)
    partition = answer.topics[0].partitions[0]
    _raise(address, "has no answer about the quorum yet", partition)
    return Quorum(
        leader_id=partition.leader_id, voters=_caught_up_at(partition), epoch=partition.leader_epoch
    )


def _caught_up_at(partition: Any) -> dict[int, int]:
    """When each voter last caught up, by the leader's clock.

    Kafka never lowers these times. After the leader's clock was set back, they lie in its future and stand
    still, whether the voter runs or not. The voter's offset then decides.
    """
    voters = sorted(partition.current_voters, key=lambda voter: voter.replica_id)
    times = {voter.replica_id: voter.last_caught_up_timestamp for voter in voters}
    now = times.get(partition.leader_id)
    for voter in voters:
        if now is not None and times[voter.replica_id] > now:
            missing_records = max(partition.high_watermark - voter.log_end_offset, 0)
            times[voter.replica_id] = now - missing_records * _IDLE_RECORD_MS
    return times


def check_cluster_id(address: Address, cluster_id: str, *, timeout: float = ANSWER_SECONDS) -> None:
    """Raise a NodeError unless a node of this cluster answers; any cluster will do without an id."""
    _metadata(address, [], cluster_id, timeout)


def _metadata(address: Address, topics: list[str] | None, cluster_id: str, timeout: float) -> Any:
    """The node's metadata of these topics; of all topics for None."""
    answer = call(
        address, "Metadata", topics=topics, allow_auto_topic_creation=False, version=7, timeout=timeout
    )
    if cluster_id and answer.cluster_id != cluster_id:
        raise NodeError(
            f"{address} belongs to another Kafka cluster: its id is {answer.cluster_id or 'unknown'}, "
            f"this one's {cluster_id}"
        )
    return answer


def configuration(
    address: Address,
    kind: int,
    names: Iterable[str],
    *,
    keys: list[str] | None = None,
    dynamic: bool = False,
    timeout: float = ANSWER_SECONDS,
) -> dict[str, dict[str, str]]:
    """Return settings of topics, brokers or the :data:`WHOLE_CLUSTER` by name, without unknown names.

    Only a broker itself knows its own settings. ``dynamic`` leaves out static settings and defaults.
    """
    resources = [(kind, name, keys) for name in sorted(names)]
    if not resources:
        return {}
    fields = {"resources": resources, "include_synonyms": False, "include_documentation": False}
    settings = {}
    for result in call(address, "DescribeConfigs", **fields, version=4, timeout=timeout).results:
        if result.error_code != _UNKNOWN_TOPIC:
            _raise(address, "cannot describe its configuration", result)
            settings[result.resource_name] = {
                entry.name: entry.value
                for entry in result.configs
                if entry.value is not None and (not dynamic or entry.config_source in _DYNAMIC_SOURCES[kind])
            }
    return settings


def group_settings(
    address: Address, groups: Iterable[str], *, timeout: float = ANSWER_SECONDS
) -> dict[str, dict[str, str]]:
    """Return the settings that each group has of its own, without the groups that may not be described."""
    resources = [(GROUP, name, None) for name in groups]
    fields = {"resources": resources, "include_synonyms": False, "include_documentation": False}
    return {
        result.resource_name: {
            entry.name: entry.value
            for entry in result.configs
            if entry.value is not None and entry.config_source == _OF_GROUP
        }
        for result in call(address, "DescribeConfigs", **fields, version=4, timeout=timeout).results
        if not result.error_code
    }


def own_settings(address: Address, broker: int, *, timeout: float = ANSWER_SECONDS) -> dict[str, str]:
    """Return the dynamic settings of this broker alone, which override those of the whole cluster."""
    resources = [(BROKER, str(broker), None)]
    fields = {"resources": resources, "include_synonyms": False, "include_documentation": False}
    (result,) = call(address, "DescribeConfigs", **fields, version=4, timeout=timeout).results
    _raise(address, "cannot describe its configuration", result)
    return {
        entry.name: entry.value
        for entry in result.configs
        if entry.value is not None and entry.config_source == _OF_ONE_BROKER
    }


def configure(address: Address, kind: int, changes: Mapping[str, Mapping[str, str | None]]) -> None:
    """Changes settings while Kafka runs, without touching others; None removes a setting."""
    resources = [
        (kind, name, [(key, _DELETE if value is None else _SET, value) for key, value in values.items()])
        for name, values in sorted(changes.items())
        if values
    ]
    if resources:
        fields = {"resources": resources, "validate_only": False}
        for result in call(address, "IncrementalAlterConfigs", **fields, version=1, timeout=20).responses:
            _raise(address, f"refuses settings of {result.resource_name or 'all brokers'}", result)


def settings_rejection(address: Address, values: Mapping[str, str]) -> str:
    """Why brokers would reject these common settings; empty if they would accept them, or do not answer."""
    resources = [(BROKER, WHOLE_CLUSTER, [(key, _SET, value) for key, value in values.items()])]
    with suppress(NodeError):
        answer = call(address, "IncrementalAlterConfigs", resources=resources, validate_only=True, version=1)
        (result,) = answer.responses
        if result.error_code in _INVALID:
            return str(result.error_message).removeprefix("requirement failed: ").removesuffix(".")
    return ""


def clients_with_quota(address: Address, *, timeout: float = ANSWER_SECONDS) -> set[str]:
    """Client ids with a quota of their own."""
    of_clients = [("client-id", _ANY_NAMED, None)]
    answer = call(
        address, "DescribeClientQuotas", components=of_clients, strict=True, version=0, timeout=timeout
    )
    _raise(address, "cannot list the quotas", answer)
    return {part.entity_name for entry in answer.entries or () for part in entry.entity}


def quota_limits(address: Address) -> set[tuple[str, str, str]] | None:
    """Entity type, name (empty for the default) and key of each limit; None if the cluster hides them."""
    try:
        answer = call(address, "DescribeClientQuotas", components=[], strict=False, version=0)
    except UnknownRequestError:
        return None
    if answer.error_code in _HIDDEN:
        return None
    _raise(address, "cannot list the quotas", answer)
    return {
        (entry.entity[0].entity_type, entry.entity[0].entity_name or "", limit.key)
        for entry in answer.entries or ()
        if len(entry.entity) == 1
        for limit in entry.values
    }


def users_with_password(address: Address, *, timeout: float = ANSWER_SECONDS) -> set[str]:
    """Users with a SCRAM credential."""
    answer = call(address, "DescribeUserScramCredentials", users=None, version=0, timeout=timeout)
    _raise(address, "cannot list the users", answer)
    return {result.user for result in answer.results if result.credential_infos}


def log_sizes(address: Address) -> dict[tuple[str, int], int]:
    """Size of each partition's log on the node, in bytes."""
    return {
        (topic.name, partition.partition_index): partition.partition_size
        for folder in call(address, "DescribeLogDirs", topics=None, version=2).results
        if not folder.error_code
        for topic in folder.topics
        for partition in topic.partitions
        if not partition.is_future_key
    }


def features(address: Address) -> Features:
    """The features that the node supports and those that are finalized."""
    answer = call(
        address, "ApiVersions", client_software_name="messaging", client_software_version="1", version=4
    )
    _raise(address, "cannot list its features", answer)
    return Features(
        supported={feature.name: feature.max_version for feature in answer.supported_features},
        finalized={feature.name: feature.max_version_level for feature in answer.finalized_features},
    )


def finalize(address: Address, levels: Mapping[str, int], *, dry_run: bool) -> None:
    """Finalizes features up to these levels, all or none; `dry_run` only asks whether that is possible."""
    updates = [(feature, level, _UPGRADE) for feature, level in sorted(levels.items())]
    fields = {"timeout_ms": 20_000, "feature_updates": updates, "validate_only": dry_run}
    answer = call(address, "UpdateFeatures", **fields, version=1, timeout=25)
    _raise(address, "refuses to finish the upgrade", answer)
    for result in answer.results:
        _raise(address, f"refuses {result.feature} {levels[result.feature]}", result)


def reassignments(address: Address) -> dict[tuple[str, int], tuple[int, ...]]:
    """Return the partitions that are being reassigned, with their target brokers."""
    answer = call(address, "ListPartitionReassignments", timeout_ms=5000, topics=None, version=0, timeout=10)
    _raise(address, "cannot list the partition reassignments", answer)
    return {
        (topic.name, partition.partition_index): tuple(
            broker for broker in partition.replicas if broker not in partition.removing_replicas
        )
        for topic in answer.topics
        for partition in topic.partitions
    }


def move(address: Address, brokers: Mapping[tuple[str, int], tuple[int, ...]]) -> None:
    """Start reassigning partitions to these brokers, the preferred leader first."""
    topics = _by_topic({key: (key[1], list(replicas)) for key, replicas in brokers.items()})
    fields = {"timeout_ms": 20_000, "topics": topics}
    answer = call(address, "AlterPartitionReassignments", **fields, version=0, timeout=25)
    _raise(address, "refuses to move partitions", answer)
    for topic in answer.responses:
        for partition in topic.partitions:
            _raise(address, f"refuses to move {topic.name}-{partition.partition_index}", partition)


def elect(address: Address, partitions: Iterable[tuple[str, int]], *, unclean: bool = False) -> None:
    """Makes each partition's preferred replica its leader again, where that is possible.

    An ``unclean`` election may choose a replica that lacks messages, which are then lost.
    """
    topics = _by_topic({key: key[1] for key in partitions})
    fields = {"election_type": int(unclean), "topic_partitions": topics, "timeout_ms": 5000}
    answer = call(address, "ElectLeaders", **fields, version=2, timeout=10)
    _raise(address, "refuses to elect leaders", answer)


def _by_topic(partitions: Mapping[tuple[str, int], Any]) -> list[tuple[str, list[Any]]]:
    """Groups data of partitions by topic, as requests need it."""
    topics: dict[str, list[Any]] = {}
    for (topic, _), content in sorted(partitions.items()):
        topics.setdefault(topic, []).append(content)
    return list(topics.items())


def eligible(address: Address, topics: Iterable[str]) -> dict[tuple[str, int], tuple[int, ...]]:
    """Brokers that may become leaders although they are not in sync, by topic and partition.

    These are the replicas that have every message; if Kafka knows of none, the last leader.
    """
    return {
        key: tuple(partition.eligible_leader_replicas or partition.last_known_elr or ())
        for key, partition in _described(address, topics)
    }


def complete_replicas(address: Address, topics: Iterable[str]) -> dict[tuple[str, int], tuple[int, ...]]:
    """Returns the brokers with every acknowledged message: those in sync, and the eligible leaders."""
    return {
        key: (*partition.isr_nodes, *(partition.eligible_leader_replicas or ()))
        for key, partition in _described(address, topics)
    }


def _described(address: Address, topics: Iterable[str]) -> Iterator[tuple[tuple[str, int], Any]]:
    query = [(name,) for name in sorted(topics)]
    cursor = None
    while query:
        answer = call(address, "DescribeTopicPartitions", topics=query, cursor=cursor, version=0)
        for topic in answer.topics:
            for partition in topic.partitions:
                yield (topic.name, partition.partition_index), partition
        if answer.next_cursor is None:
            break
        cursor = (answer.next_cursor.topic_name, answer.next_cursor.partition_index)


def create(address: Address, topics: Iterable[str], config: Mapping[str, str]) -> None:
    """Creates topics with one partition and the brokers' default replication; existing topics stay."""
    entries: list[Any] = [(name, 1, -1, [], list(config.items())) for name in sorted(topics)]
    fields = {"topics": entries, "timeout_ms": 10_000, "validate_only": False}
    for result in call(address, "CreateTopics", **fields, version=5, timeout=15).topics:
        if result.error_code != _TOPIC_EXISTS:
            _raise(address, f"refuses to create {result.name}", result)


def unregister(address: Address, broker: int) -> None:
    """Removes a stopped broker from the cluster; an unknown broker is no error."""
    answer = ask(address, _Unregister(broker), _Unregister)
    if answer.error_code != _NOT_REGISTERED:
        _raise(address, f"refuses to unregister broker {broker}", answer)


def _raise(address: Address, problem: str, result: Any) -> None:
    if result.error_code:
        reason = getattr(result, "error_message", None) or error_name(result.error_code)
        raise NodeError(f"{address} {problem}: {reason}")


class _Unregister:
    """Kafka-python does not have this request, so it and its response are coded here."""

    name = "UnregisterBrokerRequest"
    API_KEY = 64
    version = 0

    def __init__(self, broker: int) -> None:
        self._broker = broker

    def with_header(self, *, correlation_id: int, client_id: str) -> None:
        name = client_id.encode()
        self._header = struct.pack(">hhih", self.API_KEY, self.version, correlation_id, len(name)) + name

    def encode(self, **_: bool) -> bytes:
        content = self._header + b"\0" + struct.pack(">i", self._broker) + b"\0"
        return struct.pack(">i", len(content)) + content

    @staticmethod
    def decode(content: bytes, **_: object) -> SimpleNamespace:
        """Skips correlation id, tags and throttle time."""
        return SimpleNamespace(error_code=struct.unpack_from(">h", content, 9)[0])
