"""Topics: created, grown, configured and deleted."""

from collections.abc import Collection, Sequence
from contextlib import suppress
from decimal import Decimal, InvalidOperation
from typing import Any

from messaging.cluster.shrinking import PARTITIONS, shrinks
from messaging.conventions.naming import THROTTLES
from messaging.kafka import cluster
from messaging.kafka.protocol import NodeError, first_answer
from messaging.plugins.kafka.cluster import SECONDS, Cluster, Entry
from messaging.plugins.provider import schema
from messaging.plugins.provider.resource import ProviderError, imitates_official
from messaging.plugins.provider.values import Values
from messaging.waiting import until

_ABSENT = "UNKNOWN_TOPIC_OR_PART"
_PRESENT = "TOPIC_ALREADY_EXISTS"
_GROWN = "INVALID_PARTITIONS"
"""Kafka's error for a topic that already has this many partitions."""


class Topic(Entry):
    """The resource ``kafka:index/topic:Topic``."""

    def __init__(self, type_: schema.ResourceType, system: Cluster) -> None:
        super().__init__(type_, system)
        self._requested: set[str] = set()
        """The topics that this run has asked Kafka to create."""

    def diff(self, olds: Values, news: Values, ignored: Collection[str] = ()) -> dict[str, bool]:
        """Returns the differences. Fewer partitions replace the topic."""
        changes = super().diff(olds, news, ignored)
        return changes | (
            {"partitions": True} if "partitions" in changes and _loses_partitions(olds, news) else {}
        )

    def refusal(self, declared: Values, olds: Values, news: Values) -> str:
        """Protects a topic that got partitions by hand: only the program's own change may replace it."""
        if not _loses_partitions(olds, news) or declared.get("partitions") != news["partitions"]:
            return ""
        name = news["name"]
        has = olds["partitions"]
        return (
            f"topic {name} was given {has} partitions, and for {news['partitions']} it would be deleted with "
            f"its messages. Raise its stream's partitions in schemas/streams.yaml to {has} (with a Stream, "
            "in its arguments); or, if you no longer need the messages, "
            f"run `messaging topic delete {name}` and `pulumi refresh`"
        )

    def identify(self, inputs: Values) -> str:
        """Its name."""
        return str(inputs["name"])

    def request_change(self, olds: Values, news: Values) -> None:
        """Creates the topic or takes over one of an interrupted run; otherwise changes what differs."""
        from confluent_kafka.admin import NewPartitions, NewTopic  # not needed by previews

        name = news["name"]
        partitions = news["partitions"]
        if olds:
            # Like the official plugin, this sends all settings, but adds partitions by what the state says.
            self._configure(name, olds.get("config", {}), news.get("config", {}))
            if news["replicationFactor"] != olds["replicationFactor"]:
                self._reassign(name, news["replicationFactor"])
            if partitions > olds["partitions"]:
                if len(self._describe(name) or ()) >= partitions:
                    raise ProviderError(
                        f"topic {name} has {partitions} partitions already: run `pulumi up` again"
                    )
                more = [NewPartitions(name, partitions)]
                self.system.ask(
                    f"cannot add partitions to topic {name}", "create_partitions", more, unless=_GROWN
                )
            return
        topic = NewTopic(name, partitions, news["replicationFactor"], config=news.get("config", {}))
        # The official plugin adopts nothing. But our client may repeat a request, and meet its own topic.
        may_adopt = not imitates_official() or self._is_first_request(name)
        is_new = self.system.ask(f"cannot create topic {name}", "create_topics", [topic], unless=_PRESENT)
        # Kafka does not show a topic's owner. It is safe to adopt one that never had a message.
        if not is_new and not (may_adopt and self._is_unused(news)):
            raise ProviderError(
                f"topic {name} exists already, and this stack does not know it. If a killed run has left "
                "it, run `messaging repair`. Otherwise add it to kafka.adopt, which keeps its messages"
            )

    def is_applied(self, identifier: str, inputs: Values) -> bool:
        """Whether all partitions have a leader and its settings apply; other settings do not matter."""
        partitions = self._describe(identifier) or ()
        if len(partitions) != inputs["partitions"] or None in (partition.leader for partition in partitions):
            return False
        config = self._config(identifier) or {}
        # A throttle in the state may have been removed since, at the end of its reassignment.
        return all(
            key in THROTTLES or _same(config.get(key), value)
            for key, value in inputs.get("config", {}).items()
        )

    def read(self, identifier: str, known: Values) -> Values | None:
        """Reads partitions, replicas, and the topic's own settings, without undeclared throttles."""
        partitions = self._describe(identifier)
        if partitions is None:
            return None
        wanted = known.get("config", {})
        # Values that Kafka spells differently keep their known form.
        config = {
            key: wanted[key] if _same(value, wanted.get(key)) else value
            for key, value in (self._config(identifier) or {}).items()
            if key in wanted or key not in THROTTLES
        }
        outputs: Values = {
            "name": identifier,
            "partitions": len(partitions),
            # While replicas move, a partition has the old and the new ones.
            "replicationFactor": min(len(partition.replicas) for partition in partitions),
        }
        return outputs | ({"config": config} if config or "config" in known else {})

    def request_deletion(self, identifier: str, outputs: Values) -> None:  # noqa: ARG002 - its id is its name
        """Deletes the topic."""
        self.system.ask(f"cannot remove topic {identifier}", "delete_topics", [identifier], unless=_ABSENT)

    def _is_first_request(self, name: str) -> bool:
        """Returns whether the topic is absent, and no other resource of this run is creating it."""
        if name in self._requested:
            return False
        self._requested.add(name)
        with suppress(ProviderError):  # the request to create it names the problem
            return self._describe(name) is None
        return False

    def _is_unused(self, declared: Values) -> bool:
        """Whether an existing topic is as declared and never had a message.

        The client repeats a request that takes long, so the topic may be too new for some brokers to know it.
        Those of an overloaded cluster learn of it late.
        """
        name = declared["name"]

        def judge() -> bool | None:
            existing = self.read(name, declared)
            if not existing:
                return None
            if declared.get("config") and not existing.get("config"):
                return False if self._config(name) == {} else None
            return not self.diff(existing, declared) and self._is_empty(name, declared["partitions"])

        verdict = until(judge, seconds=SECONDS, pause=0.1, done=lambda verdict: verdict is not None)
        if verdict is None:
            raise ProviderError(
                f"the controller has topic {name}, but some brokers do not know it after {SECONDS} s: "
                "see `messaging health`"
            )
        return verdict

    def _is_empty(self, name: str, partitions: int) -> bool | None:
        """Whether the topic never had a message; None if a partition's leader does not know it yet."""
        from confluent_kafka import TopicPartition
        from confluent_kafka.admin import OffsetSpec

        query = {TopicPartition(name, index): OffsetSpec.latest() for index in range(partitions)}
        answers = self.system.ask(f"cannot look into topic {name}", "list_offsets", query, unless=_ABSENT)
        return None if answers is None else not any(answer.offset for answer in answers.values())

    def _configure(self, name: str, previous: dict[str, str], config: dict[str, str]) -> None:
        """Sets the declared keys and removes those that were declared; settings of others stay."""
        from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType

        changes = {
            key: config.get(key)
            for key in {**previous, **config}
            if key not in THROTTLES or previous.get(key) != config.get(key)
        }
        if not changes:
            return
        kind = AlterConfigOpType
        entries = [
            ConfigEntry(key, value, incremental_operation=kind.DELETE if value is None else kind.SET)
            for key, value in changes.items()
        ]
        resource = ConfigResource(ResourceType.TOPIC, name, incremental_configs=entries)
        self.system.ask(f"cannot configure topic {name}", "incremental_alter_configs", [resource])

    def _reassign(self, name: str, count: int) -> None:
        """Gives each partition this many replicas. Like the official plugin: no throttle, and any rack."""
        problem = f"cannot give topic {name} {count} replicas"
        brokers = sorted(node.id for node in self.system.ask(problem, "describe_cluster").nodes)

        def unfinished() -> dict[int, list[int]]:
            partitions = (part for part in self._describe(name) or () if len(part.replicas) != count)
            return {part.id: [node.id for node in part.replicas] for part in partitions}

        moves = {
            (name, number): _resized(replicas, count, brokers, number)
            for number, replicas in unfinished().items()
        }
        if not moves:
            return
        if any(len(replicas) != count for replicas in moves.values()):
            raise ProviderError(f"{problem}: with the brokers that run, 1 to {len(brokers)} are possible")

        def is_done() -> bool:
            moving = first_answer(self.system.addresses, cluster.reassignments)
            return moves.keys().isdisjoint(moving) and not unfinished()

        try:
            first_answer(self.system.addresses, lambda broker: cluster.move(broker, moves))
            if not until(is_done, seconds=SECONDS, pause=0.2):
                raise ProviderError(f"{problem} within {SECONDS} s. Kafka goes on moving its partitions")
        except NodeError as error:
            raise ProviderError(f"{problem}: {error}") from None

    def _describe(self, name: str) -> Sequence[Any] | None:
        from confluent_kafka import TopicCollection

        query = TopicCollection([name])
        topics = self.system.ask(f"cannot describe topic {name}", "describe_topics", query, unless=_ABSENT)
        return topics and topics[name].partitions  # type: ignore[no-any-return]

    def _config(self, name: str) -> dict[str, str] | None:
        """The topic's own settings; None if the broker does not know the topic yet."""
        from confluent_kafka.admin import ConfigResource, ConfigSource, ResourceType

        resource = ConfigResource(ResourceType.TOPIC, name)
        problem = f"cannot read the configuration of topic {name}"
        configs = self.system.ask(problem, "describe_configs", [resource], unless=_ABSENT)
        if configs is None:
            return None
        return {
            key: entry.value
            for key, entry in sorted(configs[resource].items())
            if ConfigSource(entry.source) is ConfigSource.DYNAMIC_TOPIC_CONFIG
        }


def _resized(replicas: Sequence[int], count: int, brokers: Sequence[int], partition: int) -> tuple[int, ...]:
    """A partition's first replicas, filled up with other brokers in turn."""
    others = [broker for broker in brokers if broker not in replicas]
    start = partition % len(others) if others else 0
    return (*replicas, *others[start:], *others[:start])[:count]


def _loses_partitions(olds: Values, news: Values) -> bool:
    """Whether a topic loses partitions, so that it must be replaced."""
    return any(shrink.key == PARTITIONS for shrink in shrinks("", olds, news))


def _same(shown: str | None, wanted: str | None) -> bool:
    """Whether Kafka's value equals the declared one, which may be spelled differently."""
    return shown == wanted or (None not in (shown, wanted) and _value(str(shown)) == _value(str(wanted)))


def _value(text: str) -> Decimal | list[str]:
    try:
        return Decimal(text)
    except InvalidOperation:
        return [word.strip() for word in text.lower().split(",")]
