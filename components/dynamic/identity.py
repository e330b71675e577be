"""ClusterIdentity: stands for the cluster's data, so that nothing can be done to it by accident.

It is never replaced and deletes nothing. Topics and subjects are ``deleted_with`` it, so a removal of the
whole platform need not ask a broker that may be down. Its check sees the old inputs beside the new ones, in
every preview, and refuses what no policy can see: a change that would lose data or that Kafka cannot follow.
Until a broker has written something, the cluster may still become any other.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from components.dynamic.provider import DynamicResource, EmptyProvider, tell
from messaging.config.security import PLAIN, STEPS
from messaging.docker_engine import EngineError, connected
from messaging.kafka.release import older

_AFRESH = "If the data may go: `pulumi state unprotect --all`, `pulumi destroy`, then `pulumi up`"
_ONLY_GROWING = (
    (
        "partitions",
        "partitions",
        "Kafka cannot remove partitions, so the topic would be deleted with its messages",
    ),
    ("replicationFactor", "replicas", "fewer brokers would have each message"),
)


class ClusterIdentityProvider(EmptyProvider):
    """Remembers the facts and compares them; it asks for data only where it would refuse."""

    called = "{clusterId}"

    def faults(self, olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
        """Which changes the cluster's data would not survive."""
        # Not kept: it is where to look for data.
        engines = [str(news.pop("dockerHost", "")), *news.pop("otherEngines", ())]
        found = list(refusals(olds, news)) if olds else []
        return found if found and any(_holds_data(olds, engine) for engine in engines) else []


class ClusterIdentity(DynamicResource, provider=ClusterIdentityProvider):
    """The facts of a cluster that its data depends on.

    ``data`` has by node its folders, each with its volume; ``imageSource`` decides which product keeps the
    schemas, and in what form; ``overrides`` say by change, in the words of a refusal, why it is made
    nevertheless, and stay in the state, where they can be read later.
    """


def _holds_data(facts: Mapping[str, Any], engine: str) -> bool:
    """Whether any node has written something, as far as anybody can tell."""
    volumes = {volume for places in facts["data"].values() for volume in places.values()}
    try:
        with connected(engine) as client:
            usage = client.df()
    except EngineError:
        return True
    if "Volumes" not in usage:  # newer versions of Docker's API do not list them
        return True
    # Docker does not tell the size of those that another driver keeps.
    filled = {
        volume["Name"] for volume in usage["Volumes"] or () if (volume.get("UsageData") or {}).get("Size", -1)
    }
    return not volumes.isdisjoint(filled)


def refusals(olds: Mapping[str, Any], news: Mapping[str, Any]) -> Iterator[str]:
    """What is forbidden about a change."""
    yield from (f"{problem}. {_AFRESH}" for problem in _another_cluster(olds, news))
    for what, key, page in (
        ("security", "security.transition", "security.md"),
        ("spread", "listeners.transition", "hosts.md"),
    ):
        before, after = (STEPS.index(one.get(what, PLAIN)) for one in (olds, news))
        if abs(after - before) > 1 and len(olds["data"]) > 1:
            following = STEPS[before + (1 if after > before else -1)]
            yield (
                f"nodes are replaced one after another, and those at {STEPS[before]} have no listener in "
                f"common with those at {STEPS[after]}. First set messaging:{key} to {following} and run "
                f"`pulumi up`: docs/{page} has all steps"
            )
    old, new = olds.get("authorities"), news.get("authorities")
    # The one that signs was trusted before, and the one that has signed is trusted still.
    if old and new and not (new[0] in old and old[0] in new):
        yield (
            f"authorities were {', '.join(old)} and would become {', '.join(new)}: applications that trust "
            "the ones would not trust the others. Go step by step, each with `pulumi up`: "
            f"{[old[0], new[0]]}, then {[new[0], old[0]]}, then {[new[0]]}"
        )
    # What may be meant takes a reason.
    for change, problem in _less(olds, news):
        if reason := news["overrides"].get(change):
            tell(f"accepted by messaging:overrides: {change}, because {reason}")
        else:
            way = f"messaging:overrides: {{'{change}': {{reason: ..., approvedBy: ...}}}}"
            yield f"{problem}. If you want this one change, allow it: {way}"


def _another_cluster(olds: Mapping[str, Any], news: Mapping[str, Any]) -> Iterator[str]:
    """What no cluster with data can become."""
    old, new = olds["voters"], news["voters"]
    if olds["clusterId"] != news["clusterId"]:
        yield (
            "project, stack and messaging:instance are part of the cluster's identity, and the "
            "existing volumes belong to the old one. Change them back, or create a new stack"
        )
    # Their ports may change, as they do on the way to another security profile.
    elif [one.rpartition(":")[0] for one in old] != [one.rpartition(":")[0] for one in new]:
        yield (
            f"the controllers are {', '.join(old)} and would become {', '.join(new)}. Kafka never "
            "changes the members of a static quorum: the metadata could be lost"
        )
    elif changed := [
        f"broker {broker} is {name} and would become {after}"
        for broker, name in olds["brokers"].items()
        if (after := news["brokers"].get(broker, name)) != name
    ]:
        yield (
            f"{', '.join(changed)}: its volume is called after it, so that it would begin with an empty one. "
            "A single broker's name has no number: keep one broker, or several"
        )
    old, new = olds["imageSource"], news["imageSource"]
    if old != new:
        yield (
            f"images come from {old!r} and would come from {new!r}. The Schema Registry of the one cannot "
            f"read the schemas that the other's has kept. Set messaging:images to source: {old}"
        )


def _less(olds: Mapping[str, Any], news: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """What may be meant: the change, and what is wrong with it."""
    old, new = olds["kafkaRelease"], news["kafkaRelease"]
    if older(new, old):
        problem = (
            f"brokers run Kafka {old} and would run {new}. Once `messaging upgrade-metadata` has finished an "
            f"upgrade, brokers of an older line do not start any more. Put the image of {old} back, unless "
            "`messaging health` says that the upgrade is not finished"
        )
        yield f"Kafka {old} -> {new}", problem
    for topic in olds["topics"].keys() & news["topics"].keys():
        for fact, noun, consequence in _ONLY_GROWING:
            before, after = int(olds["topics"][topic][fact]), int(news["topics"][topic][fact])
            if after < before:
                told = f"{topic} has {before} {noun} and would have {after}: {consequence}"
                yield f"{topic} {noun} {before} -> {after}", f"{told}. Put {before} back"
