"""Translates errors of Kafka into messages that say what to do.

Each is also a KafkaException; its first argument is the original error.
"""

from collections.abc import Iterable, Mapping
from datetime import UTC, datetime
from typing import Any

from confluent_kafka import KafkaError, KafkaException

from messaging.client.delivery import Delivery
from messaging.client.errors import InvalidMessage, SettingsError, Unavailable
from messaging.errors import MessagingError
from messaging.streams import dead_letters

CATALOGUE = "the catalogue in schemas/"
"""A client cannot know which of its files has an entry."""
_IF_DELETED = "If it was deleted, `messaging health` says how to get it back"
_UNLESS_RECOVERING = (
    "If `messaging health` shows a recovery or restore, change nothing, and wait for its end. Otherwise"
)
"""A recovery withholds rights, topics and schemas. Kafka answers as if they had never been declared."""
OF_BATCH = (
    KafkaError.MSG_SIZE_TOO_LARGE,
    KafkaError.INVALID_RECORD,
    KafkaError.INVALID_TIMESTAMP,
    KafkaError._INVALID_DIFFERENT_RECORD,  # noqa: SLF001 - librdkafka's own codes begin like this
)
"""Errors of a whole batch, in which other messages may be valid."""
MISSING = (
    KafkaError.UNKNOWN_TOPIC_OR_PART,
    KafkaError._UNKNOWN_TOPIC,  # noqa: SLF001 - librdkafka's own codes begin like this
    KafkaError._UNKNOWN_PARTITION,  # noqa: SLF001
)
_INTERRUPTED = (
    KafkaError._INCONSISTENT,  # noqa: SLF001 - part of a batch has timed out while it waited for a retry
    KafkaError.OUT_OF_ORDER_SEQUENCE_NUMBER,
    KafkaError.UNKNOWN_PRODUCER_ID,
)
"""Errors with which librdkafka gives up after an outage. The next producer can send the same messages."""


class _Refusal(KafkaException):  # type: ignore[misc]  # the library has no types
    def __init__(self, error: Any, message: str = "") -> None:
        super().__init__(error)
        self.sentence = message

    def __str__(self) -> str:
        return self.sentence

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.args[0]!r}, {self.sentence!r})"


class Refused(_Refusal, MessagingError):
    """Kafka did not accept a message."""


class RefusedContent(_Refusal, InvalidMessage):
    """The message can never be accepted."""


class RefusedForNow(_Refusal, Unavailable):
    """No broker accepted the message in time."""


class RefusedClient(_Refusal, SettingsError):
    """An operator must remove the cause."""


class RefusedPartition(RefusedClient):
    """The topic exists, but lacks the partition that the application gave."""


def of_message(
    error: Any, delivery: Delivery, value: bytes | None, key: bytes | None, settings: Mapping[str, Any]
) -> _Refusal:
    """Returns the exception that says why a message was not written."""
    code = error.code()
    topic = delivery.topic
    partition = delivery.placement.partition
    timestamp = delivery.placement.timestamp
    if code == KafkaError.MSG_SIZE_TOO_LARGE:
        size = len(value or b"")
        message = (
            f"{topic} takes no message of {size} bytes: send less, or raise the topic's max.message.bytes"
        )
        return RefusedContent(error, message)
    if code == KafkaError.INVALID_RECORD:
        invalid = f"Kafka calls a message for {topic} invalid: the broker's log says why"
        return RefusedContent(error, key_missing(topic) if key is None else invalid)
    if code == KafkaError.INVALID_TIMESTAMP:
        return _of_timestamp(error, topic, timestamp)
    if code == KafkaError._UNKNOWN_PARTITION and partition is not None:  # noqa: SLF001
        return RefusedPartition(error, _partition_missing(topic, partition))
    if code == KafkaError._MSG_TIMED_OUT or code in _INTERRUPTED or delivery.is_behind_gap:  # noqa: SLF001
        where = settings.get("bootstrap.servers")
        cause = f", so send it again: {error.str()}" if code in _INTERRUPTED else ""
        late = f"Kafka at {where} did not take a message for {topic} in time{cause}"
        held = f"a message for {topic} was held back, because an earlier one was refused"
        return RefusedForNow(error, held if delivery.is_behind_gap else late)
    if code in (KafkaError.TOPIC_AUTHORIZATION_FAILED, KafkaError.CLUSTER_AUTHORIZATION_FAILED):
        return RefusedClient(error, topic_refused(topic, "write to", settings))
    if code in MISSING:
        return RefusedClient(error, topics_missing([topic]))
    return Refused(error, f"Kafka did not take a message for {topic}: {error.str()}")


def is_missing(error: BaseException) -> bool:
    """Whether a message was refused because its topic does not exist."""
    return type(error) is RefusedClient and error.args[0].code() in MISSING


def of_consumer(error: Any, topics: Iterable[str], settings: Mapping[str, Any]) -> RefusedClient | None:
    """The error that ends a consumer, because an operator must act; None for a temporary error."""
    group = settings["group.id"]
    user = settings.get("sasl.username")
    names = f"{user} or begin with {user}-" if user else "like its user, or begin with the user's name and -"
    messages = {
        KafkaError.GROUP_AUTHORIZATION_FAILED: f"Kafka refuses the group {group} to "
        f"{f'the user {user}' if user else 'this client'}. {_UNLESS_RECOVERING} "
        f"its consumer groups must be called {names}. "
        f"Or add the group to the service's `groups`, under `services` in {CATALOGUE}, and run `pulumi up`",
        KafkaError.TOPIC_AUTHORIZATION_FAILED: topic_refused(" and ".join(topics), "read", settings),
        **dict.fromkeys(
            (KafkaError.FENCED_INSTANCE_ID, KafkaError.UNRELEASED_INSTANCE_ID),
            f"another member of the group {group} has the group.instance.id "
            f"{settings.get('group.instance.id')}, too: give each member its own",
        ),
        KafkaError.INVALID_GROUP_ID: f"Kafka allows no group to be called {group!r}",
        KafkaError.INVALID_SESSION_TIMEOUT: "Kafka does not allow session.timeout.ms="
        f"{settings.get('session.timeout.ms')}: group.min.session.timeout.ms and "
        "group.max.session.timeout.ms of the brokers say what it allows",
    }
    for code, message in messages.items():
        # the cause of a fatal error is only in its text
        if error.code() == code or KafkaError(code).str() in error.str():
            return RefusedClient(error, message)
    return None


def key_missing(topic: str) -> str:
    """The message for a missing key in a compacted topic."""
    return f"{topic} is compacted, so each of its messages needs a key: give this one a key"


def _of_timestamp(error: Any, topic: str, timestamp: int | None) -> _Refusal:
    if timestamp is None:  # a clock is wrong, not the message
        return Refused(error, _clock_refused(topic))
    return RefusedContent(error, _timestamp_refused(topic, timestamp))


def _timestamp_refused(topic: str, timestamp: int) -> str:
    time = datetime.fromtimestamp(timestamp // 1000, UTC)
    refused = f"{topic} takes no message with the timestamp {timestamp} ({time:%Y-%m-%dT%H:%M:%SZ})"
    if time > datetime.now(UTC):
        return (
            f"{refused}, which is too far ahead of the broker's clock: correct it, or raise the topic's "
            "message.timestamp.after.max.ms (by default an hour)"
        )
    return (
        f"{refused}, which is older than its message.timestamp.before.max.ms. By default that is the topic's "
        "retention, which would delete the message at once. Correct the timestamp, leave it out to get the "
        "present time, or raise the retention"
    )


def _clock_refused(topic: str) -> str:
    """The message for a refused timestamp that the producer has set itself."""
    return (
        f"{topic} refuses the time of this machine's clock: it is too far from the broker's, or the message "
        "has waited longer than the topic's retention. Correct the clock if it is wrong, and send it again"
    )


def _partition_missing(topic: str, partition: int) -> str:
    return (
        f"{topic} has no partition {partition}: give one that `messaging topic describe {topic}` lists, or "
        "leave it out. A running producer finds new partitions within topic.metadata.refresh.interval.ms"
    )


def topics_missing(names: Iterable[str]) -> str:
    """The message for topics that do not exist."""
    missing = [*names]
    queues = [name for name in missing if dead_letters.stream_of(name)]
    if len(queues) == len(missing):
        return (
            f"there is no dead letter queue {', '.join(queues)}. {_UNLESS_RECOVERING} "
            "set deadLetters.queues of the stream in "
            f"{CATALOGUE} and run `pulumi up`, or consume with dead_letters=False, as a plain topic needs. "
            f"{_IF_DELETED}"
        )
    return (
        f"there is no topic {', '.join(missing)}. {_UNLESS_RECOVERING} "
        f"correct the name, or add its stream to {CATALOGUE} and run `pulumi up`. "
        "If the topic was deleted, restore it before anything creates it again: "
        "see docs/restore.md#a-topic-was-deleted"
    )


def schema_missing(subject: str) -> str:
    """The message for a stream without a schema."""
    return (
        f"there is no schema {subject}. {_UNLESS_RECOVERING} "
        f"correct the name, or add its stream to {CATALOGUE} and run `pulumi up`. {_IF_DELETED}"
    )


def login_refused(error: Any, settings: Mapping[str, Any]) -> str:
    """The message for a login that all brokers reject."""
    where = settings.get("bootstrap.servers")
    user = settings.get("sasl.username")
    if user and error.code() == KafkaError._AUTHENTICATION:  # noqa: SLF001
        return f"Kafka at {where} refuses the login of {user}: correct sasl.username and sasl.password"
    if error.code() == KafkaError._AUTHENTICATION:  # noqa: SLF001
        advice = "check the sasl settings, and a token's audience"
        return f"the login to Kafka at {where} failed: {advice} ({error.str()})"
    return (
        f"Kafka at {where} and this client do not trust each other: correct its certificates ({error.str()})"
    )


def topic_refused(name: str, action: str, settings: Mapping[str, Any]) -> str:
    """The message for a topic that this client may not use."""
    return (
        f"Kafka does not let {settings.get('sasl.username') or 'this client'} {action} {name}. "
        f"{_UNLESS_RECOVERING} give it access to the stream in {CATALOGUE} and run `pulumi up`"
    )
