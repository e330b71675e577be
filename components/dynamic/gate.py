"""The last gate: everything that needs a running cluster waits for this resource.

It waits when it is made and whenever a broker's container is another than before: until the cluster is
complete, then until it serves its partitions. One that stays without a leader fails the run; one below its
minimum is waited for and then only named, because an update must be able to end a repair. What is lost is
named at once.

A gate that failed is not in the state, or is there with its old inputs, so the next run begins with it again.
What to do about a partition is left to people.
"""

import itertools
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from components.dynamic.broker_guard import why_kept
from components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, Wait, addresses, tell
from messaging.kafka import cluster, observe
from messaging.kafka.availability import Problems, missing, unserved
from messaging.kafka.cluster import View
from messaging.kafka.protocol import Address, NodeError

TIMES_IN_A_ROW = 3
"""A cluster that is still forming may look complete for a moment; a single node knows."""
PAUSE_SECONDS = 0.3
WORD_SECONDS = 5.0
"""A cluster that comes up as fast as usual is not worth a line."""
KNOWN_SECONDS = 20.0
_KEPT = {"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
GRACE_SECONDS = 10.0
"""Longer than an election, and than an answer that did not come: neither fails a run that was nearly over."""


class ClusterReadyProvider(EmptyProvider):
    """Waits whenever a node or container is another one; another timeout alone does not count."""

    ignoring = ("timeoutSeconds", "topics")

    def faults(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Why the stack cannot lose a broker: it has replicas."""
        before = {int(node["id"]): node["name"] for node in olds.get("nodes", ())}
        gone = {broker: before[broker] for broker in before.keys() - addresses(news)}
        with suppress(NodeError):
            return why_kept(gone, olds) if gone else []
        return []

    def named(self, props: Mapping[str, Any]) -> str:
        """It is called after its nodes."""
        return "-".join(str(node["name"]) for node in props["nodes"])

    def do(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Waits until the cluster is complete."""
        names = [str(node["name"]) for node in news["nodes"]]
        brokers, voters = addresses(news), [int(voter) for voter in news["voters"]]
        places = {name: (address,) for name, address in zip(names, brokers.values(), strict=True)}
        turns = itertools.count()

        def lack() -> Problems:
            facts = observe.facts(places, None, names, cluster_id=str(news["clusterId"]))
            views = [fact.view for fact in facts.values() if isinstance(fact.view, View)]
            # Another one each time: a node that has just come back may know less than the others.
            view = views[next(turns) % len(views)] if views else None
            quorums = {name: fact.quorum for name, fact in facts.items()}
            reasons = missing(quorums, view.broker_ids if view else brokers, brokers=brokers, voters=voters)
            return (
                unserved(view.partitions, brokers=brokers)
                if view and not reasons
                else Problems(blocking=reasons)
            )

        wait_until_complete(lack, names, timeout=float(news["timeoutSeconds"]))
        if topics := news.get("topics"):
            _make_known(topics, list(brokers.values()))


class ClusterReady(DynamicResource, provider=ClusterReadyProvider):
    """Stands for a complete cluster: a leader, voters caught up, brokers let in, partitions served."""


def _make_known(topics: Sequence[str], brokers: Sequence[Address]) -> None:
    """Creates topics for one who writes to a new one before all brokers know it, and then waits for ever."""
    wait = Wait(WORD_SECONDS)
    try:
        cluster.create(brokers[0], topics, _KEPT)
        while wait.seconds < KNOWN_SECONDS:
            seen = [{partition.topic for partition in cluster.look(each).partitions} for each in brokers]
            if all(known.issuperset(topics) for known in seen):
                return
            wait.go_on(PAUSE_SECONDS)
    except NodeError as error:
        tell(f"warning: the Schema Registry creates its topics itself, which takes longer: {error}")


def wait_until_complete(ask: Callable[[], Problems], containers: Sequence[str], *, timeout: float) -> None:
    """Asks until nothing has been lacking several times in a row, and says meanwhile what is."""
    wait = Wait(WORD_SECONDS)
    complete, enough = 0, TIMES_IN_A_ROW if len(containers) > 1 else 1
    while True:
        lack = ask()
        reasons = [*lack.blocking, *lack.temporary]
        complete = 0 if reasons else complete + 1
        if lack.blocking and wait.seconds > timeout + GRACE_SECONDS:
            raise Refusal(_refusal(lack.blocking, containers, timeout))
        if complete >= enough or (reasons and not lack.blocking and wait.seconds > timeout):
            for left in (*lack.temporary, *lack.permanent):
                tell(f"warning: the Kafka cluster is ready, but for {left}. `messaging health` shows them")
            return
        wait.go_on(PAUSE_SECONDS, "waiting for the Kafka cluster" if reasons else "", "; ".join(reasons))


def _refusal(reasons: Sequence[str], containers: Sequence[str], timeout: float) -> str:
    missing_lines = "".join(f"\n  - {reason}" for reason in reasons)
    logs = "".join(f"\n  docker logs {name} --tail 50" for name in containers)
    return (
        f"the Kafka cluster was not ready within {timeout:.0f} s. Missing:{missing_lines}\n"
        f"The brokers' logs say why:{logs}\n"
        "Then run `pulumi up` again. A host that is only slow needs a longer messaging:cluster.readyTimeout. "
        "Where data is lost for good, `messaging repair` says what, and with --accept-loss goes on without "
        'it: docs/runbooks.md, "A partition has no leader".'
    )
