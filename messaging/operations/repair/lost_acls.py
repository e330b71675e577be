"""Takes ACLs out of the state, so that the next `pulumi up` creates them before the services that need them.

Kafka loses its ACLs with its controllers' volumes. A refresh cannot find that out while no broker runs, and
a Schema Registry never gets healthy without them. Creating an ACL that still exists changes nothing.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from messaging.stack import pulumi_cli


def without(deployment: Mapping[str, Any], urns: Collection[str]) -> dict[str, Any]:
    """Returns the state without these resources, and without the dependencies on them."""

    def others(dependencies: Iterable[str] | None) -> list[str]:
        return [urn for urn in dependencies or () if urn not in urns]

    def detached(resource: Mapping[str, Any]) -> dict[str, Any]:
        by_input = resource.get("propertyDependencies") or {}
        return {
            **resource,
            "dependencies": others(resource.get("dependencies")),
            "propertyDependencies": {name: others(needed) for name, needed in by_input.items()},
        }

    kept = (resource for resource in deployment["resources"] if resource["urn"] not in urns)
    return {**deployment, "resources": [*map(detached, kept)]}


def forget(stack: str, urns: Collection[str]) -> None:
    """Takes these ACLs out of the stack's state."""
    exported = pulumi_cli.export_state(stack)
    exported["deployment"] = without(exported["deployment"], {*urns})
    pulumi_cli.import_state(stack, exported)
