"""ClusterReady: waits for the cluster. Every resource that needs running brokers depends on it.

Whenever a broker's container changes, it waits until the cluster is complete and serves its partitions. A
partition without a leader fails the update. One below min.insync.replicas only gets a warning after the
timeout, so that an update can finish a repair. A failed wait is repeated by the next update.

The gate before a node's restart is in `broker_gate`. This module keeps its name for existing states.
"""

import itertools
from collections.abc import Callable, Sequence

from messaging.cluster import observe
from messaging.cluster.availability import Problems, missing, unserved
from messaging.cluster.findings import Finding
from messaging.cluster.node_findings import judge_nodes
from messaging.components.dynamic import canary_report
from messaging.components.dynamic.broker_gate import declared_nodes
from messaging.components.dynamic.inputs import ReadyInputs
from messaging.components.dynamic.provider import (
    DynamicResource,
    EmptyProvider,
    Refusal,
    addresses,
    notify,
    notify_waiting,
    stack_name,
)
from messaging.kafka import cluster
from messaging.kafka.model import View
from messaging.kafka.protocol import Address, NodeError
from messaging.texts.phrases import phrase, stack_key
from messaging.waiting import until

TIMES_IN_A_ROW = 3
"""A cluster of several nodes may look complete for a moment while it forms."""
PAUSE_SECONDS = 0.3
PROGRESS_SECONDS = 5.0
KNOWN_SECONDS = 20.0
_KEEP_FOREVER = {"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
GRACE_SECONDS = 10.0
"""Longer than an election or a request's timeout, so that neither fails a nearly finished wait."""


class ClusterReadyProvider(EmptyProvider):
    """Waits whenever a node or its container changes."""

    ignored_inputs = ("timeoutSeconds", "topics", "canary")

    def resource_id(self, props: ReadyInputs) -> str:
        """Return the nodes' names."""
        return "-".join(str(node["name"]) for node in props["nodes"])

    def apply(self, _olds: ReadyInputs, news: ReadyInputs) -> None:
        """Waits until the cluster is complete."""
        names = [str(node["name"]) for node in news["nodes"]]
        brokers = addresses(news)
        voters = [int(voter) for voter in news["voters"]]
        candidates = {name: (address,) for name, address in zip(names, brokers.values(), strict=True)}
        turns = itertools.count()

        def find_problems() -> Problems:
            facts = observe.facts(candidates, None, names, cluster_id=str(news["clusterId"]))
            views = [fact.view for fact in facts.values() if isinstance(fact.view, View)]
            # Rotate through the nodes: one that has just restarted may have stale metadata.
            view = views[next(turns) % len(views)] if views else None
            quorums = {name: fact.quorum for name, fact in facts.items()}
            reasons = missing(quorums, view.broker_ids if view else brokers, brokers=brokers, voters=voters)
            return (
                unserved(view.partitions, brokers=brokers)
                if view and not reasons
                else Problems(blocking=reasons)
            )

        def diagnose() -> list[Finding]:
            nodes, engines = declared_nodes(str(news["clusterId"]))
            facts = observe.facts(
                candidates, observe.containers(engines), engines, cluster_id=str(news["clusterId"])
            )
            return judge_nodes(nodes, facts, stack=stack_name())

        wait_until_complete(find_problems, names, timeout=float(news["timeoutSeconds"]), diagnose=diagnose)
        if topics := news.get("topics"):
            _create_topics(topics, list(brokers.values()))
        if "canary" in news and (line := canary_report.report(str(news["clusterId"]), news["canary"])):
            notify(line)


class ClusterReady(DynamicResource, provider=ClusterReadyProvider):
    """A complete cluster: the quorum has caught up, all brokers are registered, all partitions are served."""


def _create_topics(topics: Sequence[str], brokers: Sequence[Address]) -> None:
    """Create the registry's topics in advance: it hangs if it writes to a topic that a broker lacks yet."""

    def are_known() -> bool:
        views = map(cluster.read_view, brokers)
        return all({partition.topic for partition in view.partitions} >= {*topics} for view in views)

    try:
        cluster.create(brokers[0], topics, _KEEP_FOREVER)
        until(are_known, seconds=KNOWN_SECONDS, pause=PAUSE_SECONDS)
    except NodeError as error:
        notify(f"warning: the Schema Registry creates its topics itself, which takes longer: {error}")


def wait_until_complete(
    ask: Callable[[], Problems],
    containers: Sequence[str],
    *,
    timeout: float,
    diagnose: Callable[[], Sequence[Finding]] = tuple,
) -> None:
    """Wait until the cluster has no problems several times in a row, or raise a Refusal."""
    problems = until(
        ask,
        done=lambda now: not now.pending,
        times=TIMES_IN_A_ROW if len(containers) > 1 else 1,
        pause=PAUSE_SECONDS,
        give_up=lambda now, waited: waited > timeout + (GRACE_SECONDS if now.blocking else 0),
        progress=lambda now, waited: notify_waiting(
            "for the Kafka cluster", waited, now.summary or "; ".join(now.pending)
        ),
        every=PROGRESS_SECONDS,
    )
    if problems.blocking:
        findings = diagnose()
        reasons = "".join(f"\n  - {reason}" for reason in problems.blocking)
        logs = "".join(f"\n  docker logs {name} --tail 50" for name in containers)
        causes = phrase(*(phrase("\n  - ", finding.text) for finding in findings))
        why = (
            phrase("The nodes at fault:", causes)
            if findings
            else f"The brokers' logs say why. On each one's host, run:{logs}"
        )
        raise Refusal(
            phrase(
                f"the Kafka cluster was not ready within {timeout:.0f} s. Missing:{reasons}\n",
                why,
                "\nThen run `pulumi up` again. A host that is only slow needs a longer ",
                stack_key("cluster.readyTimeout"),
                ". If data is lost for good, `messaging repair` lists it, and continues with --accept-loss: "
                "docs/runbooks/partitions.md#a-partition-has-no-leader",
            )
        )
    for problem in (*problems.temporary, *problems.permanent):
        notify(f"warning: the Kafka cluster is ready, except for {problem}. `messaging health` shows them")
