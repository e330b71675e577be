"""Requests to a single Kafka node about its cluster, and changes that it passes to the controllers.

Each function asks the given node and raises ``NodeError`` if it does not answer or refuses. Kafka-python's
own client would choose a node by itself, perhaps the one that is down.
"""

import struct
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

from messaging.kafka import access, configs, logs, metadata, quotas
from messaging.kafka.configs import BROKER, TOPIC
from messaging.kafka.model import Features, Metadata, Partition, Quorum, View
from messaging.kafka.protocol import (
    ANSWER_SECONDS,
    Address,
    Node,
    NodeError,
    UnknownRequestError,
    ask,
)
from messaging.kafka.raw import by_topic, call, reply
from messaging.kafka.topics import EXISTS, UNKNOWN, NewTopic
from messaging.kafka.topics import create as create_topics

WHOLE_CLUSTER = ""
"""Used instead of a broker's id for settings that apply to all brokers."""
METADATA_VERSION = "metadata.version"
_IDLE_RECORD_MS = 500
"""An idle active controller writes a record this often: Kafka's ``metadata.max.idle.interval.ms``."""
MIN_IN_SYNC = "min.insync.replicas"
COPIES = "default.replication.factor"

_NOT_AUTHORIZED = 31
_NOT_REGISTERED = 102
_INVALID = (40, 42)
"""Kafka reports a wrong setting as an invalid config or as an invalid request."""
_DYNAMIC_SOURCES = {TOPIC: (configs.OF_TOPIC,), BROKER: (configs.OF_ONE_BROKER, configs.OF_ALL_BROKERS)}
_UPGRADE = 1


def read_view(address: Address, *, cluster_id: str = "") -> View:
    """Return brokers and partitions as a node sees them; it must belong to `cluster_id`, if given."""
    answer = _metadata(address, None, cluster_id, ANSWER_SECONDS)
    # A topic that was deleted in the meantime has none.
    least = configuration(address, TOPIC, answer.topics.keys() - set(answer.failed), keys=[MIN_IN_SYNC])
    partitions = (
        Partition(
            topic=name,
            number=partition.id,
            leader=answer.unlisted_leaders[name, partition.id]
            if partition.leader is None
            else partition.leader,
            replicas=partition.replicas,
            in_sync=partition.isr,
            min_in_sync=int(values[MIN_IN_SYNC]),
            epoch=answer.epochs[name, partition.id],
        )
        for name, values in least.items()
        for partition in answer.topics[name].partitions
    )
    return View(
        cluster_id=answer.cluster_id,
        brokers=tuple(sorted(answer.brokers, key=lambda broker: broker.id)),
        partitions=tuple(sorted(partitions)),
    )


def quorum(address: Address) -> Quorum:
    """The controllers' quorum; the node passes the question to the active controller."""
    answer = _describe_quorum(Node.at(address))
    _raise(address, "has no answer about the quorum yet", answer)
    partition = answer.topics[0].partitions[0]
    _raise(address, "has no answer about the quorum yet", partition)
    return Quorum(
        leader_id=partition.leader_id, voters=_caught_up_at(partition), epoch=partition.leader_epoch
    )


def reaches_controller(node: Node) -> bool | None:
    """Return whether the active controller answers through a broker; None if this client cannot ask that."""
    try:
        answer = _describe_quorum(node)
    except UnknownRequestError:
        return None
    except NodeError:
        return False
    if answer.error_code == _NOT_AUTHORIZED:
        return None
    return not (answer.error_code or answer.topics[0].partitions[0].error_code)


def _describe_quorum(node: Node) -> Any:
    # Version 1 (Kafka 3.4) is the first with the time when a voter last caught up.
    return call(node, "DescribeQuorum", topics=[("__cluster_metadata", [(0,)])], version=1)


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


def _metadata(address: Address, topics: list[str] | None, cluster_id: str, timeout: float) -> Metadata:
    """The node's metadata of these topics; of all topics for None."""
    answer = metadata.read(Node.at(address, timeout), topics)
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
    if not (asked := sorted(names)):
        return {}
    return {
        name: _values(
            result.checked(address, "cannot describe its configuration"),
            _DYNAMIC_SOURCES[kind] if dynamic else None,
        )
        for name, result in configs.describe(Node.at(address, timeout), kind, asked, keys).items()
        if result.code != UNKNOWN
    }


def group_settings(
    address: Address, groups: Iterable[str], *, timeout: float = ANSWER_SECONDS
) -> dict[str, dict[str, str]]:
    """Return the settings that each group has of its own, without the groups that may not be described."""
    described = configs.describe(Node.at(address, timeout), configs.GROUP, groups)
    return {
        name: _values(result.value, [configs.OF_GROUP])
        for name, result in described.items()
        if not result.code
    }


def own_settings(address: Address, broker: int, *, timeout: float = ANSWER_SECONDS) -> dict[str, str]:
    """Return the dynamic settings of this broker alone, which override those of the whole cluster."""
    (result,) = configs.describe(Node.at(address, timeout), BROKER, [str(broker)]).values()
    return _values(result.checked(address, "cannot describe its configuration"), [configs.OF_ONE_BROKER])


def _values(settings: Iterable[configs.Setting], sources: Collection[int] | None) -> dict[str, str]:
    return {
        entry.name: entry.value
        for entry in settings
        if entry.value is not None and (sources is None or entry.source in sources)
    }


def configure(address: Address, kind: int, changes: Mapping[str, Mapping[str, str | None]]) -> None:
    """Changes settings while Kafka runs, without touching others; None removes a setting."""
    if wanted := {name: values for name, values in changes.items() if values}:
        for name, result in configs.alter(Node.at(address, 20), kind, wanted).items():
            result.checked(address, f"refuses settings of {name or 'all brokers'}")


def settings_rejection(address: Address, values: Mapping[str, str]) -> str:
    """Why brokers would reject these common settings; empty if they would accept them, or do not answer."""
    with suppress(NodeError):
        (result,) = configs.alter(Node.at(address), BROKER, {WHOLE_CLUSTER: values}, dry_run=True).values()
        if result.code in _INVALID:
            return result.reason.removeprefix("requirement failed: ").removesuffix(".")
    return ""


def clients_with_quota(address: Address, *, timeout: float = ANSWER_SECONDS) -> set[str]:
    """Client ids with a quota of their own."""
    answer = quotas.describe(Node.at(address, timeout), ("client-id", quotas.ANY_NAMED, None))
    listed = answer.checked(address, "cannot list the quotas")
    return {name for quota in listed for name in quota.entity.values() if name is not None}


def quota_limits(address: Address) -> set[tuple[str, str, str]] | None:
    """Entity type, name (empty for the default) and key of each limit; None if the cluster hides them."""
    try:
        answer = quotas.describe(Node.at(address))
    except UnknownRequestError:
        return None
    if answer.code in quotas.HIDDEN:
        return None
    return {
        (kind, name or "", key)
        for entity, limits in answer.checked(address, "cannot list the quotas")
        if len(entity) == 1
        for kind, name in entity.items()
        for key in limits
    }


def users_with_password(address: Address, *, timeout: float = ANSWER_SECONDS) -> set[str]:
    """Users with a SCRAM credential."""
    users = access.scram_users(Node.at(address, timeout)).checked(address, "cannot list the users")
    return {user for user, has_password in users.items() if has_password}


def log_sizes(address: Address) -> dict[tuple[str, int], int]:
    """Size of each partition's log on the node, in bytes."""
    return {
        partition: size
        for folder in logs.folders(Node.at(address), with_logs=True, with_disks=False)
        if not folder.code
        for partition, size, is_future in folder.logs
        if not is_future
    }


def features(address: Address) -> Features:
    """The features that the node supports and those that are finalized."""
    answer = call(
        Node.at(address),
        "ApiVersions",
        client_software_name="messaging",
        client_software_version="1",
        version=4,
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
    answer = call(Node.at(address, 25), "UpdateFeatures", **fields, version=1)
    _raise(address, "refuses to finish the upgrade", answer)
    for result in answer.results:
        _raise(address, f"refuses {result.feature} {levels[result.feature]}", result)


def reassignments(address: Address) -> dict[tuple[str, int], tuple[int, ...]]:
    """Return the partitions that are being reassigned, with their target brokers."""
    answer = call(Node.at(address, 10), "ListPartitionReassignments", timeout_ms=5000, topics=None, version=0)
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
    topics = by_topic((key, (key[1], list(replicas))) for key, replicas in sorted(brokers.items()))
    fields = {"timeout_ms": 20_000, "topics": topics}
    answer = call(Node.at(address, 25), "AlterPartitionReassignments", **fields, version=0)
    _raise(address, "refuses to move partitions", answer)
    for topic in answer.responses:
        for partition in topic.partitions:
            _raise(address, f"refuses to move {topic.name}-{partition.partition_index}", partition)


def elect(address: Address, partitions: Iterable[tuple[str, int]], *, unclean: bool = False) -> None:
    """Makes each partition's preferred replica its leader again, where that is possible.

    An ``unclean`` election may choose a replica that lacks messages, which are then lost.
    """
    topics = by_topic((key, key[1]) for key in sorted(set(partitions)))
    fields = {"election_type": int(unclean), "topic_partitions": topics, "timeout_ms": 5000}
    answer = call(Node.at(address, 10), "ElectLeaders", **fields, version=2)
    _raise(address, "refuses to elect leaders", answer)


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
        answer = call(Node.at(address), "DescribeTopicPartitions", topics=query, cursor=cursor, version=0)
        for topic in answer.topics:
            for partition in topic.partitions:
                yield (topic.name, partition.partition_index), partition
        if answer.next_cursor is None:
            break
        cursor = (answer.next_cursor.topic_name, answer.next_cursor.partition_index)


def create(address: Address, topics: Iterable[str], config: Mapping[str, str]) -> None:
    """Creates topics with one partition and the brokers' default replication; existing topics stay."""
    wanted = dict.fromkeys(topics, NewTopic(config, partitions=1))
    for name, result in create_topics(Node.at(address, 15), wanted, timeout_ms=10_000).items():
        if result.code != EXISTS:
            result.checked(address, f"refuses to create {name}")


def unregister(address: Address, broker: int) -> None:
    """Removes a stopped broker from the cluster; an unknown broker is no error."""
    answer = ask(address, _Unregister(broker), _Unregister)
    if answer.error_code != _NOT_REGISTERED:
        _raise(address, f"refuses to unregister broker {broker}", answer)


def _raise(address: Address, problem: str, result: Any) -> None:
    reply(result, None).checked(address, problem)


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
