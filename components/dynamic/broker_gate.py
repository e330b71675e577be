"""BrokerGate: lets a node's container be replaced only when that interrupts no client.

The gate runs whenever the running container differs from the declared one, so it runs again if an earlier
update passed it and then failed. If it refuses, the update stops and later nodes keep running. While it
waits, it moves partition leaders back to brokers that were already restarted
(:mod:`messaging.kafka.leadership`).

Its check validates new settings with the new image first (:mod:`components.dynamic.start_check`). When a
broker is removed for good, deleting its gate unregisters the broker from the cluster.
"""

import re
import socket
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from components.dynamic.provider import (
    FROM_SITE,
    PREVIEWING,
    DynamicResource,
    EmptyProvider,
    Refusal,
    Wait,
    addresses,
    tell,
    without_traceback,
)
from messaging.config import site
from messaging.docker_engine import EngineError, NoAnswerError
from messaging.kafka import cluster, observe, roll
from messaging.kafka.cluster import View
from messaging.kafka.leadership import LeaderRebalance
from messaging.kafka.protocol import Address, NodeError, first
from messaging.text import some

TIMES_IN_A_ROW = 4
"""After a hard kill the others still count the node as in sync for a moment."""
PAUSE_SECONDS = 0.4
HOPELESS_SECONDS = 12.0
WORD_SECONDS = 5.0

_LONGEST = 100
"""Characters of a change that is told with both values."""
_DIGEST = re.compile(r"(@sha256:\w{8})\w+")
_HEAP = re.compile(r"-Xms\S+ -Xmx(?P<size>\S+)")

CHOSEN = "chosen"
"""An input that tells a check whether the stack has settings of its own for Kafka. It is not kept."""


class BrokerGateProvider(EmptyProvider):
    """Waits on create and update; there is nothing to read."""

    called = "{node}"
    ignoring = ("previous", "timeoutSeconds")

    def faults(self, olds: dict[str, Any], news: dict[str, Any]) -> Iterator[str]:
        """Whether Kafka would start with it, and be found; says what can only change with the container."""
        previewing, chosen = news.pop(PREVIEWING, False), news.pop(CHOSEN, False)
        if refusal := _readvertised(olds, news, news.pop(FROM_SITE, {})):
            yield refusal
            return
        before = olds.get("settings", {})
        if olds and (changed := changes(before, news["settings"])):
            tell(f"restarting {news['node']}: {some(changed)}")
        yield from _unknown_hosts(olds, news)
        # Whether a new node starts shows as soon without asking, and with the platform's settings it does.
        # Brokers differ in nothing that would keep one of them from starting, nor do controllers.
        if (olds or (previewing and chosen)) and _is_first(news):
            yield from _against(news, before, pull=not previewing)

    def changed(self, olds: dict[str, Any], news: dict[str, Any]) -> bool:
        """Whether the running container is another than the wanted one."""
        own = next(node for node in _nodes(news) if node.name == news["node"])
        running = observe.containers({own.name: _engines(olds, news)[own.name]})[own.name]
        return super().changed(olds, news) if running is None else not own.is_built(running)

    def do(self, olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Waits until the node may be stopped.

        A new gate waits, too: the container may be there already, made before there were gates.
        """
        nodes, wanted, engines = _nodes(news), _by_name(news), _engines(olds, news)
        names = [node.name for node in nodes]
        target = next(node for node in nodes if node.name == news["node"])
        leaders = LeaderRebalance({node.name: node.id for node in nodes}, leaving=target.id)
        facts: dict[str, roll.Fact] = {}

        def ask() -> roll.Verdict:
            containers = observe.containers(engines)
            found = observe.facts(
                observe.candidate_addresses(wanted, containers),
                containers,
                names,
                cluster_id=str(news["clusterId"]),
            )
            facts.update(found)
            verdict = roll.decide(target, nodes, found)
            if verdict.passes:
                return verdict
            answering = {node.id: address for node in nodes if (address := found[node.name].address)}
            views = [fact.view for fact in found.values() if isinstance(fact.view, View)]
            return roll.decide(target, nodes, found, behind=observe.bytes_behind(answering, views))

        wait_until_safe(
            ask, target.name, timeout=float(news["timeoutSeconds"]), settle=lambda: leaders.move_batch(facts)
        )

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Lets the cluster forget the broker, whose container is gone: new topics could be placed on it."""
        own = next(node for node in _props["nodes"] if node["name"] == _props["node"])
        if not own["broker"]:
            return
        others = {name: address for name, address in _by_name(_props).items() if name != own["name"]}
        engines = _engines({}, _props)
        found = observe.candidate_addresses(
            others, observe.containers({name: engines[name] for name in others})
        )

        def forget(address: Address) -> None:
            cluster.confirm(address, str(_props["clusterId"]))
            cluster.unregister(address, int(own["id"]))

        try:
            first((place for places in found.values() for place in places), forget)
        except NodeError as error:
            told = (
                f"the container of {own['name']} is removed, but the cluster still lists the broker: {error}"
            )
            raise Refusal(f"{told}. Run `pulumi up` again when the cluster answers") from None


class BrokerGate(DynamicResource, provider=BrokerGateProvider):
    """Stands before one node's container.

    Each of its ``nodes`` has ``id``, ``name``, ``host``, ``port``, ``broker``, ``voter``, ``cpus`` and
    ``wanted``, the hash of what its container is built from. ``previous`` is the id of the container that is
    replaced before this one, ``settings`` what that is built from, so that a preview can say what changes.
    """


def changes(olds: Mapping[str, str], news: Mapping[str, str]) -> list[str]:
    """What differs between two nodes' settings, each as ``name`` with the old and the new value.

    First what people set by itself, then Kafka's own. Of a long value, the name is enough.
    """
    olds, news = _described(olds), _described(news)
    names = [name for name in sorted({*olds, *news}, key=str.swapcase) if olds.get(name) != news.get(name)]
    texts = {name: f"{olds.get(name, 'default')} -> {news.get(name, 'default')}" for name in names}
    return [f"{name} {text}" if len(text) <= _LONGEST else name for name, text in texts.items()]


def _described(settings: Mapping[str, str]) -> dict[str, str]:
    """A node's settings, with the heap taken out of its start command, and short digests of images."""
    command, image = settings.get("command", ""), settings.get("image", "")
    described = {**settings, "image": _DIGEST.sub(r"\1", image)}
    if heap := _HEAP.search(command):
        described |= {"heap": heap["size"], "command": _HEAP.sub("", command)}
    return described


def _is_first(props: Mapping[str, Any]) -> bool:
    """Whether a node is the first of its kind, or the first that is replaced."""
    own = next(node for node in props["nodes"] if node["name"] == props["node"])
    return not props["previous"] or own is next(
        node for node in props["nodes"] if node["broker"] == own["broker"]
    )


def _readvertised(olds: Mapping[str, Any], news: Mapping[str, Any], from_site: Mapping[str, str]) -> str:
    """Why this machine must not give a node its own advertised host; empty if it would not."""
    old, new = (
        next((node["host"] for node in props.get("nodes", ()) if node["name"] == news["node"]), "")
        for props in (olds, news)
    )
    if old in {"", new} or new != from_site.get(site.ADVERTISED_HOST):
        return ""
    return site.refusal(from_site, {site.ADVERTISED_HOST: old}, from_site["stack"])


def _unknown_hosts(olds: Mapping[str, Any], news: Mapping[str, Any]) -> Iterator[str]:
    """What is wrong with brokers' new names, if they could never be reached from here."""
    known = {node["host"] for node in olds.get("nodes", ())}
    for host in sorted({address.host for address in addresses(news).values()} - known):
        try:
            socket.getaddrinfo(host, None)
        except OSError:
            yield (
                f"this machine cannot resolve {host}, the address at which clients are to reach the "
                "brokers. Add it to /etc/hosts, or change messaging:listeners.advertisedHost or "
                "messaging:cluster.nodes"
            )


def _against(props: Mapping[str, Any], before: Mapping[str, str], *, pull: bool) -> list[str]:
    """What Kafka says against a node's settings that are others than before."""
    from components.dynamic import start_check  # most runs change nothing that Kafka would have to judge

    wanted = props["settings"]
    environment = {name: value for name, value in wanted.items() if name.isupper()}
    changed = {name for name, value in environment.items() if before.get(name) != value}
    if not changed and before.get("image") == wanted["image"]:
        return []
    try:
        return start_check.faults(props["dockerHost"], wanted["image"], environment, changed, pull=pull)
    except (EngineError, start_check.InconclusiveError) as error:
        if pull and isinstance(error, EngineError):
            return [f"{props['node']} was not restarted: {error}"]
        # That no engine answers has been said by who looks at the host.
        reason = "" if isinstance(error, NoAnswerError) else f"{error}. "
        tell(
            f"{reason}These settings are not checked yet. `pulumi up` checks them before it restarts a broker"
        )
        return []


def _nodes(props: Mapping[str, Any]) -> list[roll.Node]:
    told = ("name", "broker", "voter", "wanted", "cpus")
    return [roll.Node(id=int(node["id"]), **{key: node[key] for key in told}) for node in props["nodes"]]


def _engines(olds: Mapping[str, Any], news: Mapping[str, Any]) -> dict[str, tuple[str, ...]]:
    """The Docker engines on which each node may be: where it is wanted, and where it was before."""

    def places(props: Mapping[str, Any]) -> dict[str, str]:
        return {node["name"]: str(node.get("dockerHost", props["dockerHost"])) for node in props["nodes"]}

    before = places(olds) if olds else {}
    return {
        name: tuple(dict.fromkeys((place, before.get(name, place)))) for name, place in places(news).items()
    }


def _by_name(props: Mapping[str, Any]) -> dict[str, Address]:
    """Where the program wants the brokers."""
    names = {int(node["id"]): str(node["name"]) for node in props["nodes"]}
    return {names[broker]: address for broker, address in addresses(props).items()}


def wait_until_safe(
    ask: Callable[[], roll.Verdict], name: str, *, timeout: float, settle: Callable[[], bool]
) -> None:
    """Asks until the node may be stopped several times in a row, and says meanwhile why it may not.

    While it may, ``settle`` does a part of what is to be done before, and says whether there may be more.
    """
    wait = Wait(WORD_SECONDS)
    patience = roll.Patience(seconds=timeout, hopeless_seconds=HOPELESS_SECONDS)
    passed = 0
    while True:
        verdict = ask()
        if verdict.passes:
            passed += 1
            # What is down already, nobody has looked at the cluster for.
            looked = bool(verdict.progress)
            busy = looked and settle()
            if not busy and (passed >= TIMES_IN_A_ROW or not looked):
                for reason in verdict.reasons:
                    tell(f"{name}: {reason}")
                return
            wait.go_on(PAUSE_SECONDS)
            continue
        passed = 0
        if patience.is_over(verdict, wait.seconds):
            raise Refusal(_refusal(name, verdict, wait.seconds))
        progress = f"; {verdict.progress[-1] / 1e6:.1f} MB to copy" if verdict.progress[-1] else ""
        wait.go_on(PAUSE_SECONDS, f"waiting to restart {name}", "; ".join(verdict.reasons[:3]) + progress)


def _refusal(name: str, verdict: roll.Verdict, waited: float) -> str:
    reasons = "".join(f"\n  - {reason}" for reason in verdict.reasons)
    advice = f"{verdict.advice}.\n" if verdict.advice else ""
    return (
        f"{name} and the nodes after it were not restarted: that would interrupt clients now. After "
        f"{waited:.0f} s:{reasons}\n{advice}When the cluster has recovered, run `pulumi up` again: it "
        f"continues here. If {name} itself will never recover: `docker stop {name}`, then `pulumi up`."
    )
