"""Finishes an upgrade of Kafka: raises the cluster's features to the levels of its release."""

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from messaging.cluster.release import unfinalized_features
from messaging.errors import CommandError
from messaging.kafka import cluster
from messaging.kafka.cluster import METADATA_VERSION
from messaging.kafka.model import Features
from messaging.stack.containers import KafkaNodes, StackContainers

_VERSION_MAPPING = ["kafka-features", "--bootstrap-server", "localhost:29092", "version-mapping"]
_TOOL_JVM = {
    "KAFKA_HEAP_OPTS": "-Xmx64m",
    "KAFKA_JVM_PERFORMANCE_OPTS": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1",
}
"""The tool runs beside a broker. Without the second variable, public images add a garbage collector."""
_NEVER_RAISED = "kraft.version"
"""At level 1, a controller that lost its volume would come back without a vote."""


def finish(
    containers: StackContainers,
    nodes: KafkaNodes,
    *,
    dry_run: bool,
    confirm: Callable[[Collection[str]], None] = lambda _: None,
) -> dict[str, Any]:
    """Raises all features to the levels of the brokers' release; returns the levels before and after.

    `confirm` gets their names first, if there are any, and refuses by raising an error.
    """
    # Every broker must answer, so that no level is finalized that one of them does not support.
    features = {name: cluster.features(address) for name, address in nodes.addresses.items()}
    levels = unfinalized_features([*features.values()], released_levels(containers.run, features))
    if levels:
        confirm(levels)
        cluster.finalize(nodes.anyone(), {name: new for name, (_, new) in levels.items()}, dry_run=dry_run)
    before = max(broker.finalized[METADATA_VERSION] for broker in features.values())
    changes = {name: {"before": old, "after": new} for name, (old, new) in levels.items()}
    after = levels.get(METADATA_VERSION, (before, before))[1]
    return {"before": before, "after": after, "dryRun": dry_run, "features": changes}


def released_levels(
    run: Callable[[str, Sequence[str], Mapping[str, str]], str], features: Mapping[str, Features]
) -> dict[str, int]:
    """Asks Kafka's tool on the oldest broker for the levels of its release; empty if none can be raised."""
    if not any(
        broker.finalized.get(name, 0) < level
        for broker in features.values()
        for name, level in broker.supported.items()
        if name != _NEVER_RAISED
    ):
        return {}
    oldest = min(features, key=lambda name: features[name].supported[METADATA_VERSION])
    text = run(oldest, _VERSION_MAPPING, _TOOL_JVM)
    if not (levels := re.findall(r"^([a-z.]+)=(\d+)", text, re.MULTILINE)):
        raise CommandError(f"{oldest} did not list the features of its Kafka release: {text.strip()}")
    return {name: int(level) for name, level in levels if name != _NEVER_RAISED}
