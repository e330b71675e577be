"""ClusterIdentity: represents the cluster's data, and refuses changes that would lose it.

Its check compares old and new inputs in every preview, which no policy can do. It allows anything until a
broker has written data. Topics and subjects are ``deleted_with`` it, so destroying the platform needs no
running broker.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from messaging.cluster.release import older
from messaging.cluster.shrinking import shrinks
from messaging.components.dynamic.broker_gate import early_refusals
from messaging.components.dynamic.inputs import IdentityInputs, TopicSize
from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, notify_verbatim
from messaging.config.security import PLAIN, STEPS
from messaging.docker.docker_engine import DockerEngineError, connected
from messaging.texts.phrases import override_example, phrase, stack_key

RETAINED: Final = "retained"
TO_RETAIN: Final = "toRetain"
_START_OVER = "If the data may go: `pulumi state unprotect --all`, `pulumi destroy`, then `pulumi up`"
_RENAMED = phrase(
    "project, stack and ",
    stack_key("instance"),
    " are part of the cluster's identity, and the existing volumes belong to the old one. Change them back, "
    "or create a new stack",
)
RENAME_REFUSAL = phrase(_RENAMED, f". {_START_OVER}")


class ClusterIdentityProvider(EmptyProvider):
    """Compares old and new inputs. It looks for data on the volumes only if it would refuse a change."""

    id_format = "{clusterId}"
    check_only = ("dockerHost", "otherEngines", "moves")

    def check_inputs(self, olds: IdentityInputs, news: IdentityInputs) -> list[str]:
        """Refuse changes that the cluster's data would not survive."""
        if (volumes := _volumes_to_retain(olds, news)) or olds.get(TO_RETAIN):
            news[TO_RETAIN] = volumes
        engines = [str(news.get("dockerHost", "")), *news.get("otherEngines", ())]
        reasons = list(refusals(olds, news)) if olds else []
        if reasons and any(_holds_data(olds, engine) for engine in engines):
            return reasons
        return list(early_refusals(news.get("moves", ())))


class ClusterIdentity(DynamicResource, provider=ClusterIdentityProvider):
    """The facts of a cluster that its data depends on."""


def _volumes_to_retain(olds: IdentityInputs, news: IdentityInputs) -> dict[str, str]:
    """Return the volumes of leaving brokers that the old state does not mark as retained.

    Pulumi would delete these volumes, or fail because they are protected.
    """
    if "spread" in olds:
        return {}
    return {
        broker: volume
        for broker, name in olds.get("brokers", {}).items()
        if broker not in news["brokers"] and broker not in olds.get(RETAINED, ())
        for volume in olds["data"][name].values()
    }


def _holds_data(facts: IdentityInputs, engine: str) -> bool:
    """Whether a node has written data; True if that cannot be determined."""
    if facts.get("hasFolders"):  # Docker does not measure such volumes
        return True
    volumes = {volume for folders in facts["data"].values() for volume in folders.values()}
    return has_data(volumes, engine)


def has_data(volumes: set[str], engine: str) -> bool:
    """Whether any of these plain volumes has data; True if that cannot be determined."""
    try:
        with connected(engine) as client:
            usage = client.df()
    except DockerEngineError:
        return True
    if "Volumes" not in usage:  # newer versions of Docker's API do not list them
        return True
    # Docker reports no size for the volumes of other drivers, so those count as filled.
    filled = {
        volume["Name"] for volume in usage["Volumes"] or () if (volume.get("UsageData") or {}).get("Size", -1)
    }
    return not volumes.isdisjoint(filled)


def refusals(olds: IdentityInputs, news: IdentityInputs) -> Iterator[str]:
    """Yield the reasons to refuse a change."""
    yield from (phrase(problem, f". {_START_OVER}") for problem in _another_cluster(olds, news))
    for steps, key, page in (
        ((olds.get("security", PLAIN), news.get("security", PLAIN)), "security.transition", "security.md"),
        ((olds.get("spread", PLAIN), news.get("spread", PLAIN)), "listeners.transition", "hosts.md"),
    ):
        before, after = map(STEPS.index, steps)
        if abs(after - before) > 1 and len(olds["data"]) > 1:
            following = STEPS[before + (1 if after > before else -1)]
            yield phrase(
                "this change skips a step: nodes restart one after another, and the restarted ones would "
                "share no listener with the others. First set ",
                stack_key(key),
                f" to {following} and run `pulumi up`: docs/{page} has all steps",
            )
    old = olds.get("authorities")
    new = news.get("authorities")
    # The new signer must have been trusted before, and the old signer must still be trusted.
    if old and new and not (new[0] in old and old[0] in new):
        yield (
            f"authorities were {', '.join(old)} and would become {', '.join(new)}: applications that trust "
            "the old ones would reject the new ones. Go step by step, each with `pulumi up`: "
            f"{[old[0], new[0]]}, then {[new[0], old[0]]}, then {[new[0]]}"
        )
    yield from overridable_refusals(_overridable(olds, news), news["overrides"])


def overridable_refusals(changes: Iterable[tuple[str, str]], overrides: Mapping[str, str]) -> Iterator[str]:
    """Yield a refusal for each change, given with its problem, that no override allows."""
    for change, problem in changes:
        if reason := overrides.get(change):
            notify_verbatim(f"accepted by messaging:overrides: {change}, because {reason}")
        else:
            yield phrase(problem, ". If you want this one change, allow it: ", override_example(change))


def _another_cluster(olds: IdentityInputs, news: IdentityInputs) -> Iterator[str]:
    """Yield the changes that a cluster with data can never make."""
    old = olds["voters"]
    new = news["voters"]
    if olds["clusterId"] != news["clusterId"]:
        yield _RENAMED
    # The voters' ports may change, as they do in a transition to another security profile.
    elif [voter.rpartition(":")[0] for voter in old] != [voter.rpartition(":")[0] for voter in new]:
        yield (
            f"the controllers are {', '.join(old)} and would become {', '.join(new)}. Kafka never "
            "changes the members of a static quorum: the metadata could be lost"
        )
    elif changed := [
        f"broker {broker} is {name} and would become {after}"
        for broker, name in olds["brokers"].items()
        if (after := news["brokers"].get(broker, name)) != name
    ]:
        yield phrase(
            f"{', '.join(changed)}: its volume is named after it, so it would start with an empty one. Put ",
            stack_key("environment"),
            " and ",
            stack_key("cluster.brokers"),
            " back",
        )
    old = olds["imageSource"]
    new = news["imageSource"]
    if old != new:
        yield phrase(
            f"images come from {old!r} and would come from {new!r}. The new Schema Registry cannot read the "
            "schemas that the old one has stored. Set ",
            stack_key("images"),
            f" to source: {old}",
        )
    elif "registryProduct" in olds and olds["registryProduct"] != news["registryProduct"]:
        yield phrase(
            f"the Schema Registry is {olds['registryProduct']}'s and would be {news['registryProduct']}'s, "
            "which cannot read the stored schemas. Put ",
            stack_key("images.schemaRegistry"),
            " back, or restore a backup into a new stack",
        )


def _overridable(olds: IdentityInputs, news: IdentityInputs) -> Iterator[tuple[str, str]]:
    """Yield the changes that an override can allow, each with its problem."""
    old = olds["kafkaRelease"]
    new = news["kafkaRelease"]
    if older(new, old):
        problem = (
            f"brokers run Kafka {old} and would run {new}. Once `messaging upgrade-metadata` has finished an "
            f"upgrade, brokers of an older line do not start any more. Put the image of {old} back, unless "
            "`messaging health` says that the upgrade is not finished"
        )
        yield f"Kafka {old} -> {new}", problem
    yield from shrinking_topics(olds["topics"], news["topics"])


def shrinking_topics(
    olds: Mapping[str, TopicSize], news: Mapping[str, TopicSize]
) -> Iterator[tuple[str, str]]:
    """Yield each loss of partitions or replicas, with its problem."""
    for topic in sorted(olds.keys() & news.keys()):
        for shrink in shrinks(topic, olds[topic], news[topic]):
            yield shrink.override, f"{shrink.problem}. Put {shrink.before} back"
