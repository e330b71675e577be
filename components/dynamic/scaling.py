"""BrokerDrain and Rebalance: move replicas when the number of brokers changes.

The drain runs before anything else changes, while the load balancer still serves the brokers that leave.
Kafka places new topics on every registered broker, so the drain also stops and unregisters them; Pulumi
deletes their containers at the end of the update. The rebalance runs once new brokers are ready.

Both find the brokers by their containers, because the state of an earlier release has neither resource. A
killed update leaves their old inputs in the state, so the next one continues the moves.
"""

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from messaging.admin.formats import size
from messaging.cluster import observe
from messaging.components.dynamic import canary
from messaging.components.dynamic.inputs import ScalingInputs
from messaging.components.dynamic.provider import (
    DynamicResource,
    EmptyProvider,
    Refusal,
    addresses,
    notify,
    show_status,
)
from messaging.components.dynamic.topics import LOOK_SECONDS
from messaging.docker.docker_engine import DockerEngineError, connected
from messaging.errors import MessagingError
from messaging.kafka import cluster
from messaging.kafka.model import NO_LEADER, Broker
from messaging.kafka.protocol import ANSWER_SECONDS, NodeError
from messaging.operations.rebalance import moves, throttle
from messaging.operations.rebalance.placement import Move
from messaging.stack.containers import GRACE_SECONDS, KafkaNodes
from messaging.texts.phrases import phrase, stack_key
from messaging.texts.text import counted, short_list
from messaging.waiting import until

LAST_CHANGE: Final = "lastChange"
_ATTEMPTS = 5
"""How often the moves are tried. They restart if Kafka stops answering, or a leaving broker gets a topic."""
_NODE_ID = "KAFKA_NODE_ID="
_OPTIONS = ("nodes", "clusterId", "engines", "labels", "moves", "rate", "timeoutSeconds")


@dataclass(frozen=True, slots=True)
class _Deployed:
    """The brokers that have a container."""

    nodes: KafkaNodes
    engines: Mapping[str, str]
    """The Docker engine of each broker, by the broker's name."""

    def start(self, name: str) -> None:
        """Start a broker, unless it runs."""
        with connected(self.engines[name]) as client:
            client.start(name)


class BrokerDrainProvider(EmptyProvider):
    """Empties, stops and unregisters the brokers beyond ``count``."""

    id_format = "drain"
    ignored_inputs = _OPTIONS

    def check_inputs(self, olds: ScalingInputs, news: ScalingInputs) -> list[str]:
        """Say what will move, and refuse a removal that cannot work."""
        deployed = _deployed(olds, news)
        last = olds.get(LAST_CHANGE) or {"serial": 0}
        before = olds.get("count") or max(deployed.nodes.ids.values(), default=news["count"])
        is_same = olds.get("count") == news["count"]
        news[LAST_CHANGE] = last if is_same else {"serial": last["serial"] + 1, "from": before}
        if not (leaving := _leaving(olds, news, deployed)):
            return []
        if not deployed.engines:
            notify(f"cannot count what moves away from {_listed(leaving)}: Docker shows no broker")
            return []
        try:
            _check_removal(deployed.nodes, leaving, news)
            if news["moves"]:
                _announce(deployed.nodes, _goal(news, leaving), f"to empty {_listed(leaving)}", news)
        except NodeError as error:
            advice = "Run `messaging repair` first"
            return [f"{_listed(leaving)} cannot be removed while Kafka does not answer: {error}. {advice}"]
        except MessagingError as error:
            return [phrase(f"{_listed(leaving)} cannot be removed: ", str(error))]
        return []

    def changed(self, olds: ScalingInputs, news: ScalingInputs) -> bool:
        """Whether ``count`` has changed, or a broker with a higher id still runs."""
        return super().changed(olds, news) or bool(_leaving(olds, news, _deployed(olds, news)))

    def apply(self, olds: ScalingInputs, news: ScalingInputs) -> None:
        """Take the brokers that leave out of the cluster."""
        deployed = _deployed(olds, news)
        nodes = deployed.nodes
        leaving = _leaving(olds, news, deployed)
        for name, broker in nodes.ids.items():
            # A failed update may have stopped this broker, and the count has since been raised again.
            if olds and olds["count"] < broker <= news["count"]:
                deployed.start(name)
        if leaving and deployed.engines:
            _resuming(partial(_drain, deployed, leaving, news), nodes, news)


class BrokerDrain(DynamicResource, provider=BrokerDrainProvider):
    """A cluster without more brokers than ``count``."""


class RebalanceProvider(EmptyProvider):
    """Gives new brokers their share, and removes a throttle that an interrupted run has left."""

    id_format = "rebalance"
    ignored_inputs = _OPTIONS

    def check_inputs(self, olds: ScalingInputs, news: ScalingInputs) -> list[str]:
        """Say what will move."""
        if not (joining := _joining(olds, news)):
            return []
        if not news["moves"]:
            notify(f"no replicas move to {_listed(joining)} until you run `messaging rebalance --execute`")
            return []
        expected = [
            Broker(id=int(node["id"]), rack=node["rack"] or None)
            for node in news["nodes"]
            if node["id"] in joining
        ]
        try:
            _announce(
                _deployed(olds, news).nodes,
                replace(_goal(news), expected=expected),
                f"to fill {_listed(joining)}",
                news,
            )
        except MessagingError as error:
            # This update may repair the cluster before the moves begin.
            notify(f"cannot count what moves to {_listed(joining)} yet: {error}")
        return []

    def changed(self, olds: ScalingInputs, news: ScalingInputs) -> bool:
        """Whether the number of brokers has changed, or a replication throttle was left behind."""
        if super().changed(olds, news):
            return True
        if throttled := throttle.left_behind(addresses(news), news["clusterId"], timeout=LOOK_SECONDS):
            notify("removing the replication throttle that an interrupted move has left")
        return bool(throttled)

    def apply(self, olds: ScalingInputs, news: ScalingInputs) -> None:
        """Move replicas to the new brokers."""
        if news["moves"] and _joining(olds, news):
            nodes = _deployed(olds, news).nodes
            _resuming(partial(_move, nodes, _goal(news), news), nodes, news)
        elif throttled := throttle.left_behind(addresses(news), news["clusterId"], timeout=ANSWER_SECONDS):
            throttle.remove(throttled)


class Rebalance(DynamicResource, provider=RebalanceProvider):
    """A cluster whose new brokers have their share of replicas and leaders. It has the drain's inputs."""


def _deployed(olds: ScalingInputs, news: ScalingInputs) -> _Deployed:
    """Find the brokers' containers on the engines that answer. If a broker has two, take the running one."""
    labels = [f"{name}={value}" for name, value in news["labels"].items()]
    ids = {}
    containers = {}
    engines = {}
    # The only engine of a stack cannot change, but its address may differ between operators.
    former = olds.get("engines", ()) if len(olds.get("engines", ())) > 1 else ()
    for engine in dict.fromkeys((*news["engines"], *former)):
        with suppress(DockerEngineError), connected(engine) as client:
            for listed in client.containers(all=True, filters={"label": labels}):
                details = client.inspect_container(listed["Id"])
                name = details["Name"].removeprefix("/")
                container = observe.container(details, engine)
                if name not in containers or container.runs:
                    (variable,) = (entry for entry in details["Config"]["Env"] if entry.startswith(_NODE_ID))
                    ids[name] = int(variable.removeprefix(_NODE_ID))
                    containers[name] = container
                    engines[name] = engine
    in_order = {name: containers[name] for name in sorted(ids, key=ids.__getitem__)}
    return _Deployed(KafkaNodes(ids=ids, containers=observe.prefer_operator_listener(in_order)), engines)


def _leaving(olds: ScalingInputs, news: ScalingInputs, deployed: _Deployed) -> dict[int, str]:
    """Return the names of the brokers above ``count``, by id. After a drain, only running ones are listed."""
    nodes = deployed.nodes
    names = {int(node["id"]): str(node["name"]) for node in olds.get("nodes", ())}
    names |= {id_: name for name, id_ in nodes.ids.items() if not olds or nodes.containers[name].runs}
    return {id_: names[id_] for id_ in sorted(names) if id_ > news["count"]}


def _joining(olds: ScalingInputs, news: ScalingInputs) -> dict[int, str]:
    """Return the names of the new brokers, by id."""
    change = news.get(LAST_CHANGE)  # a preview may not know it
    if not isinstance(change, Mapping) or change == olds.get(LAST_CHANGE):
        return {}
    before = min(change["from"], olds.get("count", change["from"]))
    return {int(node["id"]): str(node["name"]) for node in news["nodes"] if node["id"] > before}


def _listed(brokers: Mapping[int, str]) -> str:
    return ", ".join(brokers.values())


def _goal(props: ScalingInputs, leaving: Collection[int] = ()) -> moves.Goal:
    hosts = {int(node["id"]): str(node["dockerHost"]) for node in props["nodes"]}
    return moves.Goal(without=set(leaving), hosts=hosts)


def _check_removal(nodes: KafkaNodes, leaving: Mapping[int, str], props: ScalingInputs) -> None:
    """Raise a Refusal if one of the brokers is a controller, or has replicas that may not move."""
    address, view = nodes.look()
    cluster.check_cluster_id(address, props["clusterId"])
    if voters := sorted(leaving.keys() & cluster.quorum(address).voters):
        raise Refusal(
            phrase(
                f"{leaving[voters[-1]]} is a controller, and Kafka cannot take one out of a static quorum. "
                "Keep ",
                stack_key("cluster.brokers"),
                f" at {voters[-1]} or more",
            )
        )
    held = [part.name for part in view.partitions if not part.is_canary and leaving.keys() & part.replicas]
    if held and not props["moves"]:
        options = "".join(f" --without {name}" for name in leaving.values())
        raise Refusal(
            phrase(
                f"{counted(len(held), 'partition')} ({short_list(held)}) would lose replicas, because ",
                stack_key("cluster.moveReplicas"),
                f" is false. Move them first: `messaging rebalance{options} --execute`",
            )
        )


def _copied(planned: Collection[Move]) -> str:
    """Count the partitions that get a new replica; the other moves only change the preferred leader."""
    return counted(sum(bool(move.joining) for move in planned), "partition")


def _announce(nodes: KafkaNodes, goal: moves.Goal, purpose: str, props: ScalingInputs) -> None:
    planned = moves.plan(nodes, goal)
    notify(
        f"moving {_copied(planned)} ({size(moves.bytes_to_copy(nodes, planned))}) {purpose}, "
        f"at up to {size(int(props['rate']))}/s for each broker"
    )


def _resuming(work: Callable[[], None], nodes: KafkaNodes, props: ScalingInputs) -> None:
    """Run ``work``, and resume it if Kafka stops answering, as during the election of a controller."""
    staying = {int(node["id"]) for node in props["nodes"]}

    def has_recovered() -> bool:
        with suppress(NodeError):
            address, view = nodes.look()
            return staying <= {*view.broker_ids} and cluster.quorum(address).leader_id != NO_LEADER
        return False

    for attempts_left in reversed(range(_ATTEMPTS)):
        try:
            return work()
        except NodeError as error:
            show_status(f"waiting for Kafka: {error}")
            if not (attempts_left and until(has_recovered, seconds=float(props["timeoutSeconds"]), times=2)):
                advice = "`messaging health` says why. Then `pulumi up` continues here"
                raise Refusal(f"the moves have stopped: {error}. {advice}") from None
    return None


def _drain(deployed: _Deployed, leaving: Mapping[int, str], props: ScalingInputs) -> None:
    for _ in range(_ATTEMPTS):
        _check_removal(deployed.nodes, leaving, props)
        if props["moves"]:
            _move(deployed.nodes, _goal(props, leaving), props)
        else:
            _move_canary(deployed.nodes, leaving)
        if all(_retire(deployed, broker, name, props) for broker, name in leaving.items()):
            return
    raise Refusal(
        f"{_listed(leaving)} cannot be removed: applications keep creating topics there. "
        "Run `pulumi up` again when they have finished"
    )


def _move(nodes: KafkaNodes, goal: moves.Goal, props: ScalingInputs) -> None:
    rate = int(props["rate"])
    patience = float(props["timeoutSeconds"])
    if done := moves.carry_out(nodes, goal, rate=rate, report=show_status, patience=patience):
        notify(f"moved {_copied(done)}")


def _move_canary(nodes: KafkaNodes, leaving: Collection[int]) -> None:
    """Move the canary's partitions off these brokers, even where no other replica may move."""
    address, view = nodes.look()
    probed = [partition.replicas for partition in view.partitions if partition.is_canary]
    if any(broker in leaving for replicas in probed for broker in replicas):
        staying = [broker for broker in view.brokers if broker.id not in leaving]
        canary.spread(address, staying, min(map(len, probed)))


def _retire(deployed: _Deployed, broker: int, name: str, props: ScalingInputs) -> bool:
    """Stop and unregister an empty broker. Return False, and leave it running, if it has replicas."""
    nodes = deployed.nodes

    def is_empty() -> bool:
        return not any(broker in partition.replicas for partition in nodes.look()[1].partitions)

    def is_fenced() -> bool:
        return broker not in nodes.look()[1].broker_ids

    if not is_empty():
        return False
    if name in deployed.engines:
        with connected(deployed.engines[name]) as client:
            client.stop(name, timeout=GRACE_SECONDS)
    if not until(is_fenced, seconds=float(props["timeoutSeconds"])):
        raise Refusal(f"{name} is empty, but still runs on a host whose Docker engine does not answer")
    cluster.unregister(nodes.anyone(), broker)
    if is_empty():
        notify(f"{name} is empty, stopped and unregistered")
        return True
    # An application has created a topic at the last moment.
    if name in deployed.engines:
        deployed.start(name)
        until(lambda: not is_fenced(), seconds=float(props["timeoutSeconds"]))
    return False
