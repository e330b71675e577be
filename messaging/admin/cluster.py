"""Reads one Kafka cluster and returns plain values; nothing here changes anything in Kafka.

Each call has a time limit and turns the client's exceptions into ReadError. Other modules derive lag, dead
letters and a topic's health from these values.
"""

import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from contextlib import closing, suppress
from typing import Any

from confluent_kafka import IsolationLevel, KafkaError, KafkaException, TopicCollection, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, ConfigSource, OffsetSpec, ResourceType

from messaging.admin import coordinators, model
from messaging.admin.model import Described, Offsets, Settings, Watermarks
from messaging.admin.scan import scan
from messaging.admin.timed_reads import Deadline, NotFoundError, ReadError
from messaging.conventions.naming import OFFSETS_TOPIC
from messaging.kafka import configs
from messaging.kafka.model import Broker, Metadata, PartitionId, PartitionMetadata, ShareStart, TopicMetadata
from messaging.kafka.progress_note import Progress
from messaging.kafka.protocol import Address, NodeConnection, NodeError, first_answer, import_library
from messaging.security.credentials import Credentials
from messaging.security.oauth import tokens_of
from messaging.texts.text import short_list

CALL_SECONDS = 2.5
METADATA_SECONDS = 1.0
SLACK_SECONDS = 0.2
OPTIONAL_SECONDS = 1.0
"""How long a page waits for optional data."""
_CATCH_UP_SECONDS = 0.1
"""How long a broker that does not know a new topic gets before it is asked again."""
_RETRY_SECONDS = 0.5
"""A read that failed is repeated only if this much time is left."""
_BROKER_LOST = ("_TRANSPORT", "_TIMED_OUT", "_DESTROY_BROKER")
"""The broker that was asked has closed the connection, hangs, or has left the cluster."""
_LIST_OFFSETS = 2
_WITH_MAX_TIMESTAMP = 7
_TAIL = 20
"""Offsets at the end of a partition that are read for its latest timestamp."""

_PAGE_READS = {
    "fetch.wait.max.ms": 10,
    "fetch.max.bytes": 1024 * 1024,
    "max.partition.fetch.bytes": 1024 * 1024,
    "queued.max.messages.kbytes": 4 * 1024,
}


class KafkaReader:
    """A Kafka cluster, read only. Methods are thread-safe and raise ReadError."""

    def __init__(
        self, bootstrap: str, login: Credentials | None = None, *, call_seconds: float = CALL_SECONDS
    ) -> None:
        """Does not connect yet; `bootstrap` is a comma-separated list of ``host:port``."""
        self.login = login
        """The credentials, for callers that send requests of their own."""
        self.client: dict[str, Any] = {
            "bootstrap.servers": bootstrap,
            "client.id": "console",
            "socket.connection.setup.timeout.ms": 2000,
            "reconnect.backoff.ms": 1,  # applies to the first connection, too
            "reconnect.backoff.max.ms": 1000,  # a restarted broker is found quickly
            "metadata.recovery.strategy": "none",  # a client that lost all brokers is replaced
            "topic.metadata.refresh.interval.ms": -1,  # metadata are requested when a page needs them
            "log_level": 0,  # errors are shown on the page instead
            "log.connection.close": False,
            **(login.librdkafka() if login else {}),
        }
        """librdkafka's settings to connect to the cluster."""
        self._call_seconds = call_seconds
        self._lock = threading.Lock()
        self._admin: AdminClient | None = None
        self._has_max_timestamp: bool | None = None
        self._known: tuple[float, Metadata | None] = (0.0, None)

    def metadata(self, deadline: Deadline, *, fresh: bool = False) -> Metadata:
        """Brokers and topics, at most METADATA_SECONDS old, or `fresh`."""
        until, known = self._known
        if fresh or known is None or until < time.monotonic():
            was_connected = self._admin is not None
            try:
                known = self._read_metadata(deadline)
            except ReadError:
                # The client's broker may hang. And after an answer without brokers, as from one that was just
                # unfrozen, the client finds none again. A new client starts from the bootstrap list.
                self._admin = None
                if not was_connected or deadline.left() < _RETRY_SECONDS:
                    raise
                return self.metadata(deadline, fresh=True)
            self._known = (time.monotonic() + METADATA_SECONDS, known)
        return known

    def leaders(self, topic: str, deadline: Deadline) -> dict[PartitionId, str]:
        """Returns the address of each partition's leader, empty for none, as a random broker knows it.

        `metadata` asks the same broker each time, even one that is cut off from the others.
        """
        (future,) = self._ask("describe_topics", deadline, TopicCollection([topic])).values()
        return {
            (topic, partition.id): f"{leader.host}:{leader.port}" if leader and leader.host else ""
            for partition in _answer(future, deadline).partitions
            for leader in [partition.leader]
        }

    def topic_config(self, topic: str, deadline: Deadline) -> Settings:
        """Return the effective configuration of `topic`, by name; a NotFoundError if no broker knows it."""
        self.metadata(deadline)  # a cluster that does not answer at all is not asked again
        while True:
            try:
                return self._configs(ResourceType.TOPIC, [topic], deadline)[topic]
            except ReadError as error:
                if _code(error) == "UNKNOWN_TOPIC_OR_PART":
                    # Brokers learn of a new topic one by one, and the one that answered may be behind.
                    if not self._any_broker_knows(topic, deadline):
                        raise NotFoundError(f"the cluster has no topic {topic!r}") from None
                elif _code(error) in _BROKER_LOST and deadline.left() >= _RETRY_SECONDS:
                    self.metadata(deadline, fresh=True)  # names the broker that the client asks next
                else:
                    raise
            time.sleep(_CATCH_UP_SECONDS)

    def broker_configs(self, brokers: Iterable[int], deadline: Deadline) -> dict[int, Settings]:
        """Return the effective configuration of each broker; brokers that do not answer are left out."""
        return self._configs(ResourceType.BROKER, brokers, deadline)

    def watermarks(
        self, partitions: Sequence[PartitionId], deadline: Deadline
    ) -> dict[PartitionId, Watermarks]:
        """Return first and next offset of each partition; partitions that do not answer are left out."""
        lows = self._offsets(partitions, OffsetSpec.earliest(), deadline)
        highs = self._offsets(partitions, OffsetSpec.latest(), deadline)
        return {key: Watermarks(low=lows[key].offset, high=highs[key].offset) for key in highs if key in lows}

    def stable_ends(self, partitions: Sequence[PartitionId], deadline: Deadline) -> Offsets:
        """Return the last stable offset of each partition that answers: consumers get nothing from it on."""
        level = IsolationLevel.READ_COMMITTED
        answers = self._offsets(partitions, OffsetSpec.latest(), deadline, isolation_level=level)
        return {partition: answer.offset for partition, answer in answers.items()}

    def newest(self, partitions: Sequence[PartitionId], deadline: Deadline) -> dict[PartitionId, int]:
        """Return latest timestamp (ms since 1970) of each partition that has records."""
        if not partitions or self._offers_max_timestamp(deadline):
            answers = self._offsets(partitions, OffsetSpec.max_timestamp(), deadline)
            return {partition: answer.timestamp for partition, answer in answers.items()}
        marks = self.watermarks(partitions, deadline)
        begin = {partition: max(mark.low, mark.high - _TAIL) for partition, mark in marks.items()}
        end = {partition: mark.high for partition, mark in marks.items()}
        records = sorted(
            (record.timestamp or 0, (record.topic, record.partition))
            for record in self.scan(begin, end, deadline, float("inf"))
        )
        return {partition: timestamp for timestamp, partition in records}

    def offsets_at(
        self, partitions: Sequence[PartitionId], timestamp: int, deadline: Deadline
    ) -> dict[PartitionId, int]:
        """Return first offset at or after `timestamp` (ms since 1970) of each partition that has one."""
        answers = self._offsets(partitions, OffsetSpec.for_timestamp(timestamp), deadline)
        return {partition: answer.offset for partition, answer in answers.items()}

    def groups(self, deadline: Deadline) -> Described:
        """Return all groups that read topics, without their members, and what could not be read."""
        groups, problems = coordinators.listed(self.addresses(deadline), deadline)
        # No broker answers for the groups of a partition without a leader, and none reports them as missing.
        if (store := self.metadata(deadline).topics.get(OFFSETS_TOPIC)) and store.offline:
            silent = [
                f"{OFFSETS_TOPIC}-{partition.id}"
                for partition in store.partitions
                if partition.leader is None
            ]
            problems.append(f"no leader answers for {short_list(silent)}, so groups may be missing")
        if problems and not groups:
            raise ReadError(problems[0])
        return groups, problems

    def addresses(self, deadline: Deadline) -> list[Address]:
        """Return the address of each broker."""
        brokers = self.metadata(deadline).brokers
        return [Address(host=broker.host, port=broker.port, login=self.login) for broker in brokers]

    def ask_brokers[Answer](
        self,
        ask: Callable[[Address], Answer],
        deadline: Deadline,
        enough: int | None = None,
        *,
        seconds: float = OPTIONAL_SECONDS,
    ) -> dict[int, Answer]:
        """Asks all brokers at once; returns the answers within `seconds`, by broker, at most `enough`."""
        brokers = self.metadata(deadline).brokers
        import_library()
        threads = ThreadPoolExecutor(len(brokers), thread_name_prefix="broker")
        asked = {
            threads.submit(ask, Address(host=broker.host, port=broker.port, login=self.login)): broker.id
            for broker in brokers
        }
        threads.shutdown(wait=False)
        answers = {}
        with suppress(TimeoutError):
            for future in as_completed(asked, min(seconds, deadline.left())):
                with suppress(NodeError):
                    answers[asked[future]] = future.result()
                if len(answers) == enough:
                    break
        return answers

    def describe(self, groups: Sequence[str], deadline: Deadline) -> Described:
        """Return these groups with their members, and what could not be read; an unknown group is dead."""
        return coordinators.describe(self.addresses(deadline), groups, deadline) if groups else ([], [])

    def committed(self, groups: Sequence[str], deadline: Deadline) -> dict[str, Offsets]:
        """Return committed offsets of each group; groups whose coordinator does not answer are left out."""
        return coordinators.committed(self.addresses(deadline), groups, deadline) if groups else {}

    def progress(self, groups: Sequence[str], deadline: Deadline) -> dict[str, dict[PartitionId, Progress]]:
        """Like `committed`, with what each commit's note says is finished beyond its offset."""
        return coordinators.progress(self.addresses(deadline), groups, deadline) if groups else {}

    def share_offsets(
        self, groups: Sequence[str], deadline: Deadline
    ) -> dict[str, dict[PartitionId, ShareStart] | None]:
        """Return where each share group goes on; None if Kafka is too old. Silent groups are left out."""
        return coordinators.share_offsets(self.addresses(deadline), groups, deadline) if groups else {}

    def group_settings(self, groups: Sequence[str], deadline: Deadline) -> dict[str, dict[str, str]]:
        """Return each group's own settings; groups that may not be described are left out."""
        from messaging.kafka import cluster as nodes  # loaded late: short commands do not need it

        def ask(broker: Address) -> dict[str, dict[str, str]]:
            return nodes.group_settings(broker, groups, timeout=max(0.1, deadline.left() / 2))

        return first_answer(self.addresses(deadline), ask)

    def notes(self, group: str, deadline: Deadline) -> dict[PartitionId, str]:
        """Return the metadata that was committed with the offsets of a group."""
        return coordinators.notes(self.addresses(deadline), group, deadline)

    def scan(
        self, begin: Offsets, end: Offsets, deadline: Deadline, most: float, *, committed: bool = False
    ) -> Iterator[model.Record]:
        """Return the records of partitions, as :func:`scan` reads them, with small buffers.

        With `committed`, only those that consumers get. A read that begins beyond `stable_ends` then waits.
        """
        isolation = {"isolation.level": "read_committed" if committed else "read_uncommitted"}
        return scan(self.client | _PAGE_READS | isolation, begin, end, deadline, most)

    def _any_broker_knows(self, topic: str, deadline: Deadline) -> bool:
        from messaging.kafka import cluster as nodes  # loaded late: short commands do not need it

        answers = self.ask_brokers(
            lambda broker: nodes.configuration(broker, configs.TOPIC, [topic]), deadline
        )
        return any(answers.values())

    def _offers_max_timestamp(self, deadline: Deadline) -> bool:
        def ask(broker: Address) -> bool:
            with closing(NodeConnection(broker, max(0.1, deadline.left() / 4))) as connection:
                return _WITH_MAX_TIMESTAMP in connection.offered.get(_LIST_OFFSETS, ())

        if self._has_max_timestamp is None:
            import_library()
            try:
                self._has_max_timestamp = first_answer(self.addresses(deadline), ask)
            except NodeError as error:
                raise ReadError(str(error)) from None
        return self._has_max_timestamp

    def _read_metadata(self, deadline: Deadline) -> Metadata:
        # Always all topics: a request for a single name may create the topic.
        listed = self._call("list_topics", deadline, seconds="timeout")
        if not listed.brokers:
            raise ReadError(f"Kafka named no broker (bootstrap {self.client['bootstrap.servers']})")
        return Metadata(
            cluster_id=listed.cluster_id or "",
            brokers=tuple(
                Broker(id=at.id, host=at.host, port=at.port) for _, at in sorted(listed.brokers.items())
            ),
            topics={name: _topic(topic) for name, topic in sorted(listed.topics.items())},
            login=self.login,
        )

    def _configs(self, kind: ResourceType, names: Iterable[Any], deadline: Deadline) -> dict[Any, Settings]:
        # Each broker knows only its own configuration, so all are asked, at the same time.
        futures = {}
        for name in names:
            answers = self._ask("describe_configs", deadline, [ConfigResource(kind, str(name))])
            (futures[name],) = answers.values()
        return {name: _entries(answer) for name, answer in _answers(futures, deadline).items()}

    def _offsets(
        self, partitions: Sequence[PartitionId], spec: OffsetSpec, deadline: Deadline, **options: Any
    ) -> dict[PartitionId, Any]:
        """Return the answers that arrived; the client uses a negative offset for those that did not."""
        requests = {TopicPartition(*partition): spec for partition in partitions}
        futures = self._ask("list_offsets", deadline, requests, **options) if requests else {}
        answers = _answers(futures, deadline)
        valid = ((partition, answer) for partition, answer in answers.items() if answer.offset >= 0)
        return {(partition.topic, partition.partition): answer for partition, answer in valid}

    def _ask(self, method: str, deadline: Deadline, *arguments: Any, **options: Any) -> Any:
        """Calls a `method` of the admin client, if the cluster answers at all."""
        self.metadata(deadline)
        return self._call(method, deadline, *arguments, **options)

    def _call(
        self, name: str, deadline: Deadline, *arguments: Any, seconds: str = "request_timeout", **options: Any
    ) -> Any:
        """Calls a method of the admin client; `seconds` is the name of its timeout."""
        # The client must give up before the deadline, to return the answers that arrived until then.
        left = min(self._call_seconds, deadline.left() - SLACK_SECONDS)
        if left <= 0:
            raise ReadError("no answer in time")
        try:
            with self._lock:
                if self._admin is None:  # an idle client is falsy
                    self._admin = AdminClient(self.client)
                admin = self._admin
            return getattr(admin, name)(*arguments, **options, **{seconds: left})
        except KafkaException as error:
            if self.login and self.login.oauth and (cause := tokens_of(self.login.oauth.grant).failure):
                raise ReadError(f"there is no token for Kafka: {cause}") from error
            raise ReadError(f"{_failure(error)} (bootstrap {self.client['bootstrap.servers']})") from error


def _topic(topic: Any) -> TopicMetadata:
    partitions = (
        PartitionMetadata(
            id=partition.id,
            leader=partition.leader if partition.leader >= 0 else None,
            replicas=tuple(partition.replicas),
            isr=tuple(sorted(partition.isrs)),
        )
        for _, partition in sorted(topic.partitions.items())
    )
    return TopicMetadata(name=topic.topic, partitions=tuple(partitions))


def _entries(answer: Mapping[str, Any]) -> Settings:
    return tuple(
        model.ConfigEntry(
            name=entry.name,
            value=None if entry.is_sensitive else entry.value,
            source=ConfigSource(entry.source).name.lower().replace("_", " "),
            default=bool(entry.is_default),
            read_only=bool(entry.is_read_only),
        )
        for _, entry in sorted(answer.items())
    )


def _answer(future: Future[Any], deadline: Deadline) -> Any:
    try:
        return future.result(timeout=deadline.left())
    except KafkaException as error:
        raise ReadError(_failure(error)) from error
    except TimeoutError as error:
        raise ReadError("Kafka gave no answer in time") from error


def _answers(futures: Mapping[Any, Future[Any]], deadline: Deadline) -> dict[Any, Any]:
    """Return the answers that arrived; a ReadError if there is none."""
    answers = {}
    error = None
    for key, future in futures.items():
        try:
            answers[key] = _answer(future, deadline)
        except ReadError as failed:
            error = failed
    if error is not None and not answers:
        raise error
    return answers


def _code(error: ReadError) -> str:
    """Return the client's name for the cause of an error; empty if the client did not raise it."""
    cause = error.__cause__
    return str(cause.args[0].name()) if isinstance(cause, KafkaException) else ""


def _failure(error: KafkaException | KafkaError) -> str:
    return f"Kafka did not answer: {error_text(error)}"


def error_text(error: KafkaException | KafkaError) -> str:
    """Return Kafka's message for an error."""
    cause = error.args[0] if isinstance(error, KafkaException) else error
    return str((isinstance(cause, KafkaError) and cause.str()) or cause).rstrip(".")
