"""Stream: a topic with its dead letter queues and schemas, declared in a user's own program."""

from collections.abc import Mapping, Sequence
from os import PathLike
from typing import Any, Literal, Required, TypedDict, Unpack, overload

import pulumi

from messaging.components.declarations import PlatformComponent, after, declarations_of, refusal
from messaging.components.dynamic.stream_check import StreamCheck
from messaging.components.event_stream import EventStream, EventStreamArgs
from messaging.components.runtime import calls, unknown
from messaging.streams import overruled
from messaging.streams.arguments import read_stream
from messaging.texts.phrases import for_stream

Schema = str | PathLike[str]
"""The text of a schema in Avro, Protobuf or JSON Schema, or the path of its file."""
Compatibility = Literal[
    "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"
]
"""The Schema Registry's compatibility levels.

BACKWARD: the new schema reads what the previous version wrote. FORWARD: the previous version reads what the
new schema writes. FULL: both. The TRANSITIVE levels compare with all earlier versions. NONE checks nothing.
"""


class DeadLetterArgs(TypedDict, total=False):
    """A stream's dead letter queues."""

    queues: Literal["all", "general", "none"]
    """``all`` (the default): a queue for each class of errors. ``general``: one queue. ``none``: no queue."""
    partitions: int
    """The number of partitions of each queue. Default: as many as the stream has."""
    retention: str
    """How long dead letters are kept, such as ``"30d"``. Default and minimum: the stream's retention."""


class MqttArgs(TypedDict, total=False):
    """Which MQTT messages the bridge writes to a stream, and how it turns their payloads into records."""

    topic: Required[str]
    """The MQTT topics, such as ``"devices/{sensor_id}/readings"``. A name in braces fills that field."""
    payload: Literal["json", "protobuf"]
    """What devices send: JSON (the default), or the stream's message in binary Protobuf."""
    field: str
    """The field that gets a payload of only a number or a word, such as ``21.5`` or ``ON``."""
    split: bool
    """Whether a JSON array becomes one record for each element. Default: False."""
    arrival_time: str
    """The field that gets the time of arrival at the bridge, unless the payload has it."""
    time_unit: Literal["seconds", "milliseconds", "microseconds", "nanoseconds"]
    """The unit of the numbers that devices send for timestamps and for the field of ``arrival_time``."""
    time_zone: str
    """The zone of the times that devices send as text without one, such as ``"Europe/Berlin"``."""
    constants: Mapping[str, Any]
    """Values for fields that the payload lacks, such as ``{"unit": "celsius"}``."""
    unknown_fields: Literal["reject", "ignore"]
    """What happens if a payload has a field that the schema lacks.

    ``reject`` (the default) makes the payload a dead letter. ``ignore`` drops the field and counts it.
    """


class QuotaArgs(TypedDict, total=False):
    """Kafka's quota for one service or ``client.id``. It applies on each broker, to all topics."""

    produce: str
    """The bytes that the client may write per second, such as ``"10m"`` for 10 MiB."""
    consume: str
    """The bytes that the client may read per second, such as ``"10m"`` for 10 MiB."""


class SharedTypeArgs(TypedDict, total=False):
    """A schema that other schemas refer to by name."""

    schema: Required[Schema]
    """The type's schema, as text or as the ``Path`` of its file."""
    name: str
    """The file in a Protobuf ``import`` or a JSON Schema ``$ref``. Default: ``schema``'s file name.

    For JSON Schemas in folders, give each type's path from the folder that holds them all.
    """
    compatibility: Compatibility
    """The compatibility level of the type's subject. Default: BACKWARD."""
    version: int
    """The version to reference, if somebody else registers the type. The stack then does not register it."""
    subject: str
    """With ``version``, or for a JSON Schema: the type's subject. Default: it follows from its name."""


class StreamArgs(TypedDict, total=False):
    """The arguments of a :class:`Stream`. All are plain values, not Outputs."""

    platform: Required[PlatformComponent]
    """The ``KafkaPlatform`` or ``SharedPlatform`` on which the stream is created."""
    name: str
    """The topic's name. Default: the component's name."""
    owner: Required[str]
    """The name of the team that is responsible for the stream."""
    purpose: Required[str]
    """One sentence that says what the stream is for."""
    value: Schema
    """The schema of the messages' values: Avro, Protobuf or JSON Schema, as text or as a ``Path``.

    Without it, the stream is a plain topic, which has no schemas and no dead letter queues.
    """
    message: str
    """The name of the Protobuf message to use, if ``value`` defines several."""
    key: Schema
    """The Avro schema of the messages' keys. Default: ``"string"``, which is UTF-8 text without a schema."""
    compatibility: Compatibility
    """The compatibility level that each new version of ``value`` must meet. Default: BACKWARD."""
    key_compatibility: Compatibility
    """The compatibility level that each new version of ``key`` must meet. Default: FULL."""
    types: Sequence[Schema | SharedTypeArgs]
    """The shared types that the schemas refer to. Several streams may name the same one."""
    partitions: int | None
    """The number of partitions. It can be raised later, but not lowered. Default: 1."""
    retention: str | None
    """How long messages are kept: a duration such as ``"30d"``, or ``"forever"``. Default: ``"7d"``.

    Kafka refuses a message whose timestamp is older. To shorten the retention of a topic that has messages,
    confirm the change in the platform's ``overrides``.
    """
    replicas: int | None
    """The replication factor: how many brokers store each partition. Default: the platform's."""
    min_insync_replicas: int | None
    """How many replicas must be in sync for a write with ``acks=all`` to succeed. Default: the platform's."""
    volume: Literal["low", "high"]
    """How much traffic the stream has. Default: ``low``.

    With ``low``, Kafka closes a log segment each day, so that the messages of a quiet topic expire on time.
    With ``high``, it closes segments by size.
    """
    cleanup: Literal["delete", "compact", "compact,delete", "delete,compact"]
    """Kafka's cleanup policy. Default: ``delete``.

    ``delete`` removes messages after the retention. ``compact`` keeps the newest message of each key.
    """
    settings: Mapping[str, str | int | float | bool]
    """Further topic settings by Kafka's names, such as ``{"compression.type": "zstd"}``."""
    inherit: Sequence[
        Literal[
            "cleanup.policy",
            "compression.type",
            "min.insync.replicas",
            "retention.ms",
            "message.timestamp.before.max.ms",
        ]
    ]
    """The topic settings for which the cluster's defaults apply, instead of the platform's values."""
    quotas: Mapping[str, QuotaArgs]
    """Throughput limits by service or ``client.id``, such as ``{"checkout": {"produce": "10m"}}``."""
    dead_letters: DeadLetterArgs
    """The dead letter queues. Default: four queues, each with the stream's partitions and retention."""
    mqtt: MqttArgs
    """The MQTT messages that the bridge writes to this stream. The ``KafkaPlatform`` needs ``mqtt``, too."""


class Stream(EventStream):
    """A topic with its dead letter queues and schemas.

    Pass the keys of :class:`StreamArgs` as keywords, or as one dictionary:
    ``Stream("orders", platform=kafka, owner="shop", purpose="Orders as placed.", value=Path("order.avsc"))``.
    ``opts`` takes Pulumi's resource options.

    Removing a stream deletes its messages, so it is refused until the platform's ``deleted`` names it.
    """

    topic: pulumi.Output[str]
    """The topic's name. It resolves once the stream's topics and schemas exist."""
    dead_letter_topics: pulumi.Output[list[str]]
    """The topic names of the dead letter queues; empty for a plain topic. It resolves with :attr:`topic`."""

    @overload
    def __init__(self, name: str, args: StreamArgs, opts: pulumi.ResourceOptions | None = None) -> None: ...

    @overload
    def __init__(
        self, label: str, /, opts: pulumi.ResourceOptions | None = None, **keywords: Unpack[StreamArgs]
    ) -> None: ...

    def __init__(  # type: ignore[misc]
        self, label: str | None = None, /, args: Any = None, opts: Any = None, **keywords: Any
    ) -> None:
        # The keyword `name` names the topic. Without a positional name, it names the component, too.
        name = str(keywords.pop("name", "")) if label is None else label
        args, opts = calls.arguments(f"Stream {name!r}", args, opts, keywords)
        self.declarations = declarations = declarations_of("Stream", name, args)
        if outputs := unknown.outputs_in(args):
            reason = "is an Output. It must be a plain value, so that a preview can check it"
            raise refusal("Stream", name, [f"{key} {reason}" for key in outputs])
        topic = args.get("name") or name
        self._declared, faults = read_stream(str(topic), args)
        topics, conflicts = declarations.plan(self._declared)
        if faults or conflicts:
            raise refusal("Stream", name, [*faults, *conflicts])
        (self.entry,) = self._declared.entries
        declarations.streams[self.entry.name] = self.entry
        if not declarations.promises.has_other_topics:
            for setting, value in self.entry.overruled(declarations.environment).items():
                pulumi.log.warn(for_stream(overruled.message(self.entry.name, setting, value)))
        target = declarations.target
        super().__init__(
            name, EventStreamArgs(stream=self.entry, topics=topics, target=target, topic=topic), opts
        )
        declarations.guarded.append(self)
        declarations.stream_resources[self.entry.name] = self.resources
        self.topic = after(self.resources, self.entry.name)
        self.dead_letter_topics = after(self.resources, list(self.entry.topic_names[1:]))

    def _declare_first(
        self, name: str, args: EventStreamArgs, /
    ) -> tuple[Sequence[pulumi.Resource], Sequence[pulumi.Resource]]:
        declarations = self.declarations
        inputs = declarations.check_of(self._declared, args.topics) | {"label": f"Stream {name!r}"}
        options = pulumi.ResourceOptions(parent=self, depends_on=declarations.ready, protect=False)
        # The check is named after the topic, so that it keeps its old inputs when the component is renamed.
        check = StreamCheck(f"{args.target.prefix}{args.stream.name}-check", inputs, options)
        return [check], declarations.shared_types(self._declared.types, check)
