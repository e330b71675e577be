"""Which of the platform's resources `--replace` or a taint may replace. Pure.

Pulumi checks such a resource without its old inputs. Unless it is `delete_before_replace`, Pulumi creates it
again and then deletes the old one, which Docker and Kafka know by the same name.
"""

from collections import defaultdict
from collections.abc import Sequence

from messaging.conventions import tokens
from messaging.texts.text import short_list
from messaging.wrapper.graph import Graph, Resource

_HARMLESS = frozenset(
    {
        *(tokens.CONTAINER, tokens.ACL, tokens.CREDENTIAL, tokens.QUOTA),
        *(tokens.PASSWORD, tokens.CERTIFICATE, tokens.CLUSTER_READY, tokens.CONTAINER_HEALTHY),
        *(tokens.CONTAINER_FILES, tokens.SECRET_FILES, tokens.LOAD_BALANCER_CONFIG),
        *(tokens.HOST_IMAGES, tokens.HOST_NAMES, tokens.LOG_LEVEL),
    }
)
_HARMS = {
    (tokens.VOLUME, tokens.DATA_FOLDER, tokens.KEPT_VOLUMES): (
        "that would delete the data. For a lost volume, see docs/runbooks/disks.md#a-volume-is-lost"
    ),
    (tokens.TOPIC, f"{tokens.DYNAMIC_PREFIX}CanaryTopic", f"{tokens.DYNAMIC_PREFIX}ExistingCanaryTopic"): (
        "a topic cannot be replaced without losing its messages"
    ),
    (tokens.SUBJECT,): "Pulumi would register the schema again, and then delete the subject",
    (tokens.NETWORK,): "all containers need it to reach each other",
    (tokens.AUTHORITY,): "nobody would trust the new one. docs/security.md has the steps of a rotation",
    (tokens.PROVIDER_PREFIX, tokens.COMPONENT_PREFIX): (
        "that restarts nothing, and can replace resources that belong to it"
    ),
    (tokens.DYNAMIC_PREFIX,): "a new check or gate would not know what is deployed, and could guard nothing",
}
"""What a replacement would do, by the beginnings of types. The first match applies."""


def refusals(graph: Graph, replaced: Sequence[Resource], *, is_repair: bool) -> list[str]:
    """Returns why these resources may not be replaced, however healthy the cluster is."""
    providers = {resource.provider for resource in graph.resources if resource.is_ours}
    # A repair makes the preflight check forget the engine of a host that was replaced.
    allowed = _HARMLESS | {tokens.PREFLIGHT} if is_repair else _HARMLESS
    names: dict[str, list[str]] = defaultdict(list)
    for resource in replaced:
        if (resource.is_ours or resource.urn in providers) and resource.type not in allowed:
            harm = next((harm for types, harm in _HARMS.items() if resource.type.startswith(types)), "")
            names[harm].append(resource.name)
    reasons = [f"cannot replace {short_list(named)}: {harm}" for harm, named in names.items() if harm]
    nodes = [resource.object_name for resource in replaced if resource.is_node]
    if len(nodes) > 1:
        reasons.append(f"cannot replace {short_list(nodes)} in one update: name only one Kafka node")
    return reasons
