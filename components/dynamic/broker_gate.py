"""BrokerGate: lets a node's container be replaced only when that interrupts no client.

The gate runs whenever the running container differs from the declared one, so it runs again if an earlier
update passed it and then failed. If it refuses, the update stops and later nodes keep running. While it
waits, it moves partition leaders back to brokers that were already restarted
(:mod:`messaging.cluster.leadership`).

Its check validates new settings with the new image first (:mod:`messaging.components.dynamic.start_check`).
When a broker is removed for good, deleting its gate unregisters the broker from the cluster.

A node that moves to another host starts with an empty volume, so its gate also requires that the others have
all its data.
"""

import socket
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final, cast

from pulumi.dynamic import DiffResult

from messaging.cluster import observe, roll
from messaging.cluster.findings import Finding
from messaging.cluster.leadership import LeaderRebalance
from messaging.cluster.node_findings import judge_nodes
from messaging.cluster.release import kafka_release, older
from messaging.components.dynamic import advice, canary_report, restart_check, start_check
from messaging.components.dynamic.gate_nodes import (
    MOVES_FROM,
    addresses_by_name,
    engines_of,
    facts_of,
    former_engine,
    nodes_of,
    own_node,
)
from messaging.components.dynamic.inputs import GateInputs, NodeInCluster, NodeMove
from messaging.components.dynamic.provider import (
    FROM_SITE,
    PREVIEWING,
    DynamicResource,
    EmptyProvider,
    Refusal,
    addresses,
    notify,
    notify_waiting,
    show_status,
    stack_name,
    without_traceback,
)
from messaging.components.dynamic.restart_reasons import reasons
from messaging.config import site
from messaging.docker.docker_engine import DockerEngineError, NoAnswerError
from messaging.kafka import cluster
from messaging.kafka.model import View
from messaging.kafka.protocol import Address, NodeError, first_answer
from messaging.texts.phrases import join_phrases, phrase, stack_key
from messaging.texts.text import short_list
from messaging.waiting import until

TIMES_IN_A_ROW = 4
"""After a hard kill the others still count the node as in sync for a moment."""
PAUSE_SECONDS = 0.4
HOPELESS_SECONDS = 12.0
PROGRESS_SECONDS = 5.0
SHOWN_EFFECTS = 2
_NOT_SERVING = ("starting", "crashed", "hangs", "out-of-disk")
"""Kinds of findings about a node that is out of the cluster and answers no client."""

_REASON: Final = "restartedFor"
CHOSEN: Final = "chosen"
_checked: dict[str, GateInputs] = {}
"""The inputs of a gate of each cluster in this run, by the cluster's id."""
cleared: set[tuple[str, str]] = set()
"""The cluster's id and the name of each node for whose turn this run has waited, or is going to."""


class BrokerGateProvider(EmptyProvider):
    """Waits on create and update; unregisters the broker on delete."""

    id_format = "{node}"
    ignored_inputs = ("previous", "timeoutSeconds", MOVES_FROM)
    check_only = (PREVIEWING, CHOSEN, FROM_SITE)

    def check_inputs(self, olds: GateInputs, news: GateInputs) -> Iterator[str]:
        """Check that Kafka would start and be reachable, and report the changes that need a restart."""
        _checked[str(news.get("clusterId"))] = news
        previewing = news.get(PREVIEWING, False)
        chosen = news.get(CHOSEN, False)
        if refusal := _site_host_refusal(olds, news, news.get(FROM_SITE, {})):
            yield refusal
            return
        before = olds.get("settings", {})
        changed = reasons(before, news["settings"]) if olds else []
        if changed:
            (notify if previewing else show_status)(f"restarting {news['node']}: {short_list(changed)}")
        if olds and not news["previous"]:
            _report_new_release(before.get("image", ""), news["settings"]["image"])
        yield from _unknown_hosts(olds, news)
        if (former := former_engine(olds, news)) is not None:
            news[MOVES_FROM] = former
            yield from _move_refusals(olds, news)
        if previewing:
            yield from restart_check.refusals(olds, news, restarts=bool(changed))
        # An update need not check a new node: its start shows any fault.
        # Checking one broker and one controller covers all other nodes.
        own = own_node(news)
        first_of_kind = next(node for node in nodes_of(news) if node.broker == own.broker)
        if ((previewing and chosen) or olds) and (not news["previous"] or own == first_of_kind):
            yield from _start_refusals(news, before, pull=not previewing)

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Note a gate that is going to run, so that the node's guard need not wait, too."""
        result = super().diff(_id, _olds, _news)
        if result.changes and stack_name():
            cleared.add((str(_news.get("clusterId")), _news["node"]))
        return result

    def changed(self, olds: GateInputs, news: GateInputs) -> bool:
        """Whether the running container differs from the declared one."""
        if stack_name() and MOVES_FROM in news:
            return True  # a controller's container can be the same on both hosts
        own = own_node(news)
        running = observe.containers({own.name: engines_of(olds, news)[own.name]})[own.name]
        if running is None:
            return super().changed(olds, news)
        # The check has already reported the program's own changes. A refresh checks and restarts nothing.
        if stack_name() and not own.is_built(running) and olds.get("settings") == news["settings"]:
            notify(_difference(running, own, news["settings"], olds.get(_REASON, "")))
        return not own.is_built(running)

    def apply(self, olds: GateInputs, news: GateInputs) -> dict[str, Any]:
        """Wait until the node may stop; on create too, as its container may be older than its gate."""
        target = own_node(news)
        facts = wait_for_turn(olds, news, float(news["timeoutSeconds"]), moves_leaders=True)
        container = facts[target.name].container
        if container and container.runs and not target.is_built(container):
            canary_report.note_restart(str(news["clusterId"]))
        changed = reasons(olds["settings"], news["settings"]) if "settings" in olds else []
        return {_REASON: short_list(changed) or olds.get(_REASON, "")}

    @without_traceback
    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Unregister the removed broker, so that no new replicas are assigned to it."""
        props = cast("GateInputs", _props)
        own = next(node for node in props["nodes"] if node["name"] == props["node"])
        declared, _ = declared_nodes(str(props["clusterId"]))
        # With `--replace`, Pulumi deletes the old gate of a broker that stays.
        if not own["broker"] or any(node.name == own["name"] for node in declared):
            return
        others = {name: address for name, address in addresses_by_name(props).items() if name != own["name"]}
        engines = engines_of(None, props)
        candidates = observe.candidate_addresses(
            others, observe.containers({name: engines[name] for name in others})
        )

        def unregister(address: Address) -> None:
            cluster.check_cluster_id(address, str(props["clusterId"]))
            cluster.unregister(address, int(own["id"]))

        try:
            first_answer((address for options in candidates.values() for address in options), unregister)
        except NodeError as error:
            problem = (
                f"the container of {own['name']} is removed, but the cluster still lists the broker: {error}"
            )
            raise Refusal(f"{problem}. Run `pulumi up` again when the cluster answers") from None


class BrokerGate(DynamicResource, provider=BrokerGateProvider):
    """Guards the replacement of one node's container."""


def wait_for_turn(
    olds: NodeInCluster, news: NodeInCluster, timeout: float, *, moves_leaders: bool
) -> dict[str, roll.NodeFacts]:
    """Wait until the node may stop, or raise a Refusal. Return the last facts."""
    nodes = nodes_of(news)
    target = own_node(news)
    moves = MOVES_FROM in news
    decide = roll.decide_move if moves else roll.decide
    leaders = LeaderRebalance({node.name: node.id for node in nodes}, leaving=target.id)
    facts: dict[str, roll.NodeFacts] = {}

    def ask() -> roll.Verdict:
        current = facts_of(olds, news)
        facts.update(current)
        if moves and (refusal := roll.move_refusal(target, nodes, current)):
            raise Refusal(refusal)
        verdict = decide(target, nodes, current)
        if verdict.passes:
            return verdict
        answering = {node.id: address for node in nodes if (address := current[node.name].address)}
        views = [fact.view for fact in current.values() if isinstance(fact.view, View)]
        return decide(target, nodes, current, behind=observe.bytes_behind(answering, views))

    wait_until_safe(
        ask,
        target.name,
        timeout=timeout,
        prepare=lambda: moves_leaders and leaders.move_batch(facts),
        diagnose=lambda: judge_nodes(nodes, facts, stack=stack_name()),
        engine=engines_of(olds, news)[target.name][-1],
    )
    return facts


def early_refusals(moves: Sequence[NodeMove]) -> Iterator[str]:
    """Yield the gates' refusals of moves in advance: when a gate runs, the load balancers have changed."""
    is_first = True
    for move in moves:
        olds = move["olds"]
        news = move["news"].copy()
        if (former := former_engine(olds, news)) is None:
            continue
        news[MOVES_FROM] = former
        nodes = nodes_of(news)
        facts = facts_of(olds, news)
        if refusal := roll.move_refusal(own_node(news), nodes, facts):
            yield refusal
        elif is_first and not any(
            _gets_repaired(node, facts) for node in nodes if node.name in move["after"]
        ):
            try:
                wait_for_turn(olds, news, move["timeoutSeconds"], moves_leaders=False)
            except Refusal as error:
                yield str(error)
        is_first = False


def _gets_repaired(node: roll.RollNode, facts: Mapping[str, roll.NodeFacts]) -> bool:
    """Whether a node is down, and this update gives it a new container."""
    container = facts[node.name].container
    return container is not None and not container.runs and not node.is_built(container)


def _move_refusals(olds: GateInputs, news: GateInputs) -> Iterator[str]:
    """Refuse a move that would lose data, or else announce it."""
    own = own_node(news)
    facts = facts_of(olds, news)
    if not (facts[own.name].container or any(fact.answers for fact in facts.values())):
        notify(f"cannot check yet whether {own.name} may move to another host: nothing answers")
    elif refusal := roll.move_refusal(own, nodes_of(news), facts):
        yield refusal
    elif news.get(PREVIEWING):
        notify(f"moving {own.name} to an empty volume on another host, once the others have all its data")


def _report_new_release(old: str, new: str) -> None:
    """Report an upgrade of Kafka. The cluster's identity refuses a downgrade."""
    before = kafka_release(old)
    after = kafka_release(new)
    if older(before, after):
        notify(
            f"upgrading Kafka {before} -> {after}, one node after another: see "
            f"docs/runbooks/changes.md#upgrade. To stay on {before}, set messaging:images.kafka "
            f"(with KafkaPlatform: images.kafka) to {old}"
        )


def _difference(
    running: roll.NodeContainer, node: roll.RollNode, wanted: Mapping[str, str], last_reason: str
) -> str:
    """Say how a container differs from the declared one, when the gate's inputs do not show it.

    Pulumi itself notices a change by hand only with a refresh.
    """
    if running.state == roll.MISSING:
        reason = last_reason and f" ({last_reason})"
        return (
            f"{node.name} has no container. If a run was killed while restarting it{reason}, this update "
            "creates it again; otherwise run `messaging repair`"
        )
    if running.built_from == node.wanted:
        return f"`pulumi up --refresh` restarts {node.name}: CPU limit {running.cpus:g} -> {node.cpus:g}"
    actual = {name: running.settings.get(name, value) for name, value in wanted.items()}
    return f"restarting {node.name}: {short_list(reasons(actual, wanted)) or 'new options of its container'}"


def _site_host_refusal(olds: GateInputs, news: GateInputs, from_site: Mapping[str, str]) -> str:
    """Return a refusal if this machine's site file would change the advertised host; otherwise empty."""
    old, new = (
        next((node["host"] for node in props.get("nodes", ()) if node["name"] == news["node"]), "")
        for props in (olds, news)
    )
    if old in {"", new} or new != from_site.get(site.ADVERTISED_HOST):
        return ""
    return site.refusal(from_site, {site.ADVERTISED_HOST: old}, from_site["stack"])


def _unknown_hosts(olds: GateInputs, news: GateInputs) -> Iterator[str]:
    """Yield a refusal for each new advertised host that this machine cannot resolve."""
    known = {node["host"] for node in olds.get("nodes", ())}
    for host in sorted({address.host for address in addresses(news).values()} - known):
        try:
            socket.getaddrinfo(host, None)
        except OSError:
            yield phrase(
                f"this machine cannot resolve {host}, the address at which clients are to reach the "
                "brokers. Add it to /etc/hosts, or change ",
                stack_key("listeners.advertisedHost"),
                " or ",
                stack_key("cluster.nodes"),
            )


def _start_refusals(props: GateInputs, before: Mapping[str, str], *, pull: bool) -> list[str]:
    """Return Kafka's objections to a node's changed settings."""
    wanted = props["settings"]
    environment = {name: value for name, value in wanted.items() if name.isupper()}
    changed = {name for name, value in environment.items() if before.get(name) != value}
    if not changed and before.get("image") == wanted["image"]:
        return []
    try:
        return start_check.faults(props["dockerHost"], wanted["image"], environment, changed, pull=pull)
    except (DockerEngineError, start_check.InconclusiveError) as error:
        if pull and isinstance(error, DockerEngineError):
            return [f"{props['node']} was not restarted: {error}"]
        # The preflight check has already reported an engine that does not answer.
        reason = "" if isinstance(error, NoAnswerError) else f"{error}. "
        notify(
            f"{reason}These settings are not checked yet. `pulumi up` checks them before it restarts a broker"
        )
        return []


def declared_nodes(cluster_id: str) -> tuple[list[roll.RollNode], dict[str, tuple[str, ...]]]:
    """Return a cluster's nodes and their Docker engines, as its gates have declared them in this run."""
    props = _checked.get(cluster_id)
    return (nodes_of(props), engines_of(None, props)) if props else ([], {})


def _refusal(
    name: str, waited: float, verdict: roll.Verdict, findings: Sequence[Finding], engine: str
) -> str:
    """Return why a node was not restarted: first the faulty nodes with their fixes, then the effects."""
    at_fault = {finding.subject for finding in findings}
    effects = [reason for reason in verdict.reasons if verdict.nodes.get(reason) not in at_fault]
    if findings and len(effects) > SHOWN_EFFECTS:
        effects[SHOWN_EFFECTS:] = ["and more: `messaging health` shows all"]
    refused = f"{name} and the nodes after it were not restarted: that would interrupt clients now"
    lines = [
        f"{refused}. After {waited:.0f} s:",
        *(phrase("  - ", line) for line in (*(finding.text for finding in findings), *effects)),
        *([phrase(verdict.advice, ".")] if verdict.advice else []),
        "When the cluster has recovered, run `pulumi up` again: it continues here.",
    ]
    # Advise a manual stop only for a node that serves no clients; its gate then passes.
    if any(finding.subject == name and finding.kind in _NOT_SERVING for finding in findings):
        stop = f"{advice.docker(engine)} stop {name}"
        lines.append(f"If only this update can repair {name}: `{stop}`, then `pulumi up`.")
    return join_phrases("\n", lines)


def wait_until_safe(
    ask: Callable[[], roll.Verdict],
    name: str,
    *,
    timeout: float,
    prepare: Callable[[], bool],
    diagnose: Callable[[], Sequence[Finding]] = tuple,
    engine: str = "",
) -> None:
    """Wait until several verdicts in a row allow the node to stop, or raise a Refusal.

    After each passing verdict, ``prepare`` does one step of preparation and returns whether more may follow.
    """
    patience = roll.ProgressTimeout(seconds=timeout, hopeless_seconds=HOPELESS_SECONDS)
    passes = 0

    def is_safe(verdict: roll.Verdict) -> bool:
        nonlocal passes
        passes = passes + 1 if verdict.passes else 0
        # A verdict without progress did not depend on the cluster: the node is down, or stays as it is.
        return verdict.passes and (not verdict.progress or (not prepare() and passes >= TIMES_IN_A_ROW))

    def give_up(verdict: roll.Verdict, waited: float) -> None:
        if not verdict.passes and patience.is_over(verdict, waited):
            raise Refusal(_refusal(name, waited, verdict, diagnose(), engine))

    def progress(verdict: roll.Verdict, waited: float) -> None:
        if not verdict.passes:
            megabytes = verdict.progress[-1] / 1e6
            # One significant digit, so that the line changes a few times, not with every poll.
            behind = f"; about {float(f'{megabytes:.1g}'):,.0f} MB to copy" if megabytes >= 1 else ""
            notify_waiting(f"to restart {name}", waited, (verdict.summary or verdict.reasons[0]) + behind)

    verdict = until(
        ask, done=is_safe, pause=PAUSE_SECONDS, give_up=give_up, progress=progress, every=PROGRESS_SECONDS
    )
    for reason in verdict.reasons:
        notify(f"{name}: {reason}")
