"""Recognizes a platform in the state, also under a new name. Pure.

A platform's first name is the prefix of its resources' logical names, and stays so after a rename. So a
rename changes one URN, and cannot stop halfway.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from messaging.components.moves.inventory import PLATFORM_TYPES, Cluster, Inventory
from messaging.conventions import tokens
from messaging.conventions.urns import Urn
from messaging.streams.model import StreamEntry

PREFIX_OUTPUT = "namePrefix"
"""An output of a platform whose prefix does not follow from its name."""
_PREFLIGHT = "docker-preflight"


@dataclass(frozen=True, kw_only=True, slots=True)
class Platform:
    """A platform of the running program."""

    name: str
    """The component's name; empty if the platform is the whole stack."""
    prefix: str
    cluster: Cluster
    streams: Callable[[], Sequence[StreamEntry]]
    """Returns the streams that the program has declared on it so far."""
    deleted: Collection[str]
    """The streams and dead letter queues that may be deleted with their messages."""
    overrides: Collection[str] = ()
    elsewhere: Mapping[str, str] = field(default_factory=dict)
    """For each entry that only other stacks have, the item of `deleted` that deletes it in this one."""

    @property
    def label(self) -> str:
        """Names the platform in messages; empty if it is the whole stack."""
        is_shared = self.cluster.provider[0] == tokens.SHARED_PLATFORM
        return self.name and f"{'SharedPlatform' if is_shared else 'KafkaPlatform'} {self.name!r}"


def prefix_of(state: Inventory, platform: Urn) -> str:
    """Returns the prefix of a deployed platform component."""
    return str(state.outputs[platform].get(PREFIX_OUTPUT, f"{platform.name}-"))


def find_prefix(state: Inventory, name: str, *, instance: str | None, former_names: Iterable[str]) -> str:
    """Returns a platform's prefix. ``instance`` identifies one with containers, whatever its name."""
    for prefix, deployed_instance in _instances(state).items():
        if deployed_instance == instance:
            return prefix
    if instance is not None and (kept := _prefix_after_loss(state, instance)) is not None:
        return kept
    recorded = {urn.name: prefix_of(state, urn) for type_ in PLATFORM_TYPES for urn in state.by_type[type_]}
    in_use = {cluster.prefix for cluster in state.clusters.values()} | _instances(state).keys()
    prefixes = (recorded.get(known, f"{known}-") for known in (name, *former_names))
    return next((prefix for prefix in prefixes if prefix in in_use), f"{name}-")


def prefix_outputs(name: str, prefix: str) -> dict[str, str]:
    """Returns the output by which a renamed platform finds its prefix once its alias is removed."""
    return {} if prefix == f"{name}-" else {PREFIX_OUTPUT: prefix}


def replacement_refusals(state: Inventory, declared: Collection[Platform]) -> Iterator[str]:
    """Refuses to delete one platform's brokers in the update that creates another's: that may be a rename."""
    instances = _instances(state)
    with_brokers = {urn.name.removesuffix("kafka-identity") for urn in state.by_type[tokens.CLUSTER_IDENTITY]}
    leaving = sorted((with_brokers & instances.keys()) - {platform.prefix for platform in declared})
    if not leaving:
        return
    for platform in declared:
        if platform.cluster.provider[0] != tokens.KAFKA_CLUSTER or platform.prefix in with_brokers:
            continue
        arguments = " or ".join(f'instance="{instances[prefix]}"' for prefix in leaving)
        fix = f"give it the argument {arguments}" if platform.name else "keep its KafkaPlatform"
        yield (
            f"{platform.label or 'this program'} would start a new, empty cluster, and the deployed one "
            f"would be deleted with its messages. If it is the same platform, {fix}. If it is another one, "
            "add it in one update, and remove the old one in the next"
        )


def _prefix_after_loss(state: Inventory, instance: str) -> str | None:
    """Returns the prefix of a platform of which the state has kept only the components and the secrets."""
    if state.by_type[tokens.RECOVERY]:  # it has one platform, whose outputs the backup's copy may lack
        for urn in state.by_type[tokens.CERTIFICATES]:
            return urn.name.removesuffix("certificates")
    for urn in state.by_type[tokens.KAFKA_PLATFORM]:
        if state.outputs[urn].get("instance") == instance:
            return prefix_of(state, urn)
    return None


def _instances(state: Inventory) -> dict[str, str]:
    """Returns the instance of each deployed platform with containers, by prefix."""
    return {
        urn.name.removesuffix(_PREFLIGHT): outputs["instance"]
        for urn in state.by_type[tokens.PREFLIGHT]
        if urn.name.endswith(_PREFLIGHT) and "instance" in (outputs := state.outputs[urn])
        if "checkedWith" not in outputs  # only the first host's logical name has no suffix
    }
