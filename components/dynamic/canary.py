"""The canary's topic, in the stack's own cluster or in an existing one.

Neither resource fails an update or a removal: the platform works without its canary. They warn instead, and
the next update tries again.
"""

from collections.abc import Mapping
from contextlib import suppress
from operator import not_
from typing import Any

from messaging.cluster import canary_topic
from messaging.components.dynamic import existing
from messaging.components.dynamic.provider import (
    DynamicResource,
    EmptyProvider,
    addresses,
    notify,
    notify_once,
)
from messaging.components.dynamic.topics import LOOK_SECONDS
from messaging.conventions.naming import CANARY_TOPIC
from messaging.kafka import cluster
from messaging.kafka.model import Broker
from messaging.kafka.protocol import ANSWER_SECONDS, Address, NodeError, first_answer
from messaging.waiting import until

_UNFINISHED = "unfinished"
"""An output: whether the last attempt failed."""
_MOVE_SECONDS = 30.0


class CanaryTopicProvider(EmptyProvider):
    """Gives each broker a partition to lead."""

    id_format = CANARY_TOPIC
    ignored_inputs = ("nodes", "clusterId")

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether brokers or replicas have changed, or partitions are missing.

        Replicas that `messaging rebalance --without` has moved are not a change: a rebalance puts them back.
        """
        if olds.get(_UNFINISHED) or super().changed(olds, news):
            return True
        with suppress(NodeError):
            timeout = LOOK_SECONDS / len(news["nodes"])
            return len(
                canary_topic.describe(_first_answering_broker(news, timeout), timeout=timeout)[1]
            ) < len(news["racks"])
        return False

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> dict[str, Any]:
        """Create the topic, or add and move its partitions."""
        brokers = [Broker(id=int(id_), rack=rack or None) for id_, rack in news["racks"].items()]
        try:
            spread(_first_answering_broker(news), brokers, int(news["replicationFactor"]))
        except NodeError as error:
            notify(f"warning: the canary does not probe every broker: {error}. Run `pulumi up` again later")
            return {_UNFINISHED: True}
        return {_UNFINISHED: False}

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Delete the topic."""
        try:
            canary_topic.delete(_first_answering_broker(_props))
        except NodeError as error:
            notify(f"warning: the topic {CANARY_TOPIC} stays, and is no longer used: {error}")


class CanaryTopic(DynamicResource, provider=CanaryTopicProvider):
    """The canary's topic. ``racks`` has the rack of each broker, by its id."""


def spread(address: Address, brokers: list[Broker], copies: int) -> None:
    """Spread the topic over these brokers, wait for its moves, and let each broker lead its partition."""

    def problem() -> str:
        # Retrying is safe, and a broker that has just started may be slow or have stale metadata.
        try:
            wanted = canary_topic.spread(address, brokers, copies)
            if canary_topic.describe(address)[1] != wanted:
                return f"the partitions of {CANARY_TOPIC} have not moved after {_MOVE_SECONDS:.0f} s"
        except NodeError as error:
            return str(error)
        with suppress(NodeError):  # if this fails, Kafka elects the preferred leaders some minutes later
            cluster.elect(address, [(CANARY_TOPIC, number) for number in wanted])
        return ""

    if reason := until(problem, done=not_, seconds=_MOVE_SECONDS):
        raise NodeError(reason)


def _first_answering_broker(props: Mapping[str, Any], timeout: float = ANSWER_SECONDS) -> Address:
    """Return the first broker of the cluster that answers."""

    def confirmed(address: Address) -> Address:
        cluster.check_cluster_id(address, str(props["clusterId"]), timeout=timeout)
        return address

    return first_answer(addresses(props).values(), confirmed)


class ExistingCanaryTopicProvider(EmptyProvider):
    """Creates as many partitions as an existing cluster has brokers, if the login may.

    The topic is never deleted: the canaries of other stacks may use it, too.
    """

    id_format = CANARY_TOPIC

    def check_inputs(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Warn if the cluster would refuse to create the topic or its partitions."""
        _create_missing_partitions(news, dry_run=True)

    def changed(self, _olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether partitions are missing and can be created. A refusal is not drift."""
        return _create_missing_partitions(news, dry_run=True)

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Create the missing partitions."""
        _create_missing_partitions(news, dry_run=False)

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Say that the topic stays."""
        notify(f"the topic {CANARY_TOPIC} stays in the cluster. Delete it if no other stack's canary uses it")


class ExistingCanaryTopic(DynamicResource, provider=ExistingCanaryTopicProvider):
    """The canary's topic in the cluster at ``brokers``. The settings in ``without`` are never sent."""


def _create_missing_partitions(props: Mapping[str, Any], *, dry_run: bool) -> bool:
    """Create the missing partitions. Return True if some were missing and Kafka accepted the request."""
    try:
        address = existing.find(props["brokers"], props["login"], set()).controller
        brokers, present = canary_topic.describe(address, timeout=existing.ANSWER_SECONDS)
    except NodeError:
        return False  # the cluster's identity reports it
    if len(present) >= len(brokers):
        return False
    try:
        if present:
            canary_topic.add_partitions(address, len(brokers), dry_run=dry_run)
        else:
            _create(address, len(brokers), props, dry_run=dry_run)
    except NodeError as error:
        notify_once(
            f"warning: the canary cannot probe {'every' if present else 'any'} broker. {error}. Ask the "
            f"cluster's operators for that topic with a partition for each broker ({len(brokers)}), and for "
            "the rights to write and read it. Or set messaging:canary.enabled to false"
        )
        return False
    return True


def _create(address: Address, partitions: int, props: Mapping[str, Any], *, dry_run: bool) -> None:
    wanted = int(props["replicationFactor"])
    settings = {name: value for name, value in canary_topic.SETTINGS.items() if name not in props["without"]}
    # `partitions` counts only the brokers that are up. Kafka also gives replicas to those that are down.
    for copies in range(wanted, min(wanted, partitions) - 1, -1):
        with suppress(NodeError):
            canary_topic.create(address, partitions, copies, settings, dry_run=dry_run)
            return
    # Hosted clusters have their own limits for these settings and for replicas.
    canary_topic.create(address, partitions, -1, {}, dry_run=dry_run)
